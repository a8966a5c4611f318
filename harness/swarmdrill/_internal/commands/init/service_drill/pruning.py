"""Find backup services that prune each other's archives. No drill shows that, because no archive in a lab is old."""

from collections.abc import Iterator, Sequence
from itertools import permutations

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.service_drill.destinations import Destinations
from swarmdrill._internal.request.backup_services.recognition import BackupService
from swarmdrill._internal.request.backup_services.tool_settings import ToolSettings


def describe_shared_pruning(backups: Sequence[BackupService], destinations: Destinations) -> Iterator[Message]:
    for pruner, other in permutations([each.settings for each in backups if each.settings], 2):
        if destinations.is_shared(pruner.service, other.service) and _prunes_early(pruner, other):
            yield message(
                "{name} also prunes the backups of {other}, which shares its destination. The drill cannot show "
                "this. Give each its own directory or pruning prefix.",
                name=pruner.service.name,
                other=other.service.name,
            )


def _prunes_early(pruner: ToolSettings, other: ToolSettings) -> bool:
    """Return whether one service would delete archives that the other still keeps."""
    prefix = "".join(each.text for each in pruner.read(pruner.tool.pruning.prefix))
    matches = any(each.text.startswith(prefix) for each in other.read(other.tool.pruning.file_name))
    return matches and _retention_days(pruner) < _retention_days(other)


def _retention_days(settings: ToolSettings) -> float:
    values = settings.read(settings.tool.pruning.days)
    return min((float(each.text) for each in values if each.text.isdecimal()), default=float("inf"))
