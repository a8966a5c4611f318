"""Find the reason why a known tool's standard restore would not work for a service."""

import re
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.service_drill.coverage import Coverage
from swarmdrill._internal.commands.init.service_drill.destinations import Destination, Destinations
from swarmdrill._internal.commands.init.service_drill.dumps import list_owners
from swarmdrill._internal.request.backup_services.tool_settings import UNREADABLE, ToolSettings
from swarmdrill._internal.request.stacks.stack_service import StackService

# The parts of an archive's name that change, as the tool's `extract` command treats them.
_NUMBER = re.compile("%[YymdHMSFs]")
_ANY_TEXT = re.compile(r"%.|\{\{[^}]*\}\}|\$\{?\w+\}?")


def why_no_restore(coverage: Coverage, destination: Destination) -> Message | None:
    """Return the first obstacle; None if there is none, or the tool is unknown."""
    settings = coverage.backup.settings
    return next(_find_obstacles(settings, coverage, destination), None) if settings else None


def why_archives_are_ambiguous(
    coverage: Coverage, coverages: Sequence[Coverage], destinations: Destinations
) -> Message | None:
    """Return an obstacle if the newest archive with a fitting name may hold another service's data."""
    service = coverage.backup.service
    patterns = [_ANY_TEXT.sub("*", _NUMBER.sub("[0-9]*", each)) for each in _archive_names(coverage)]
    for other in coverages:
        if {*coverage.copies} <= {*other.copies} or not destinations.is_shared(service, other.backup.service):
            continue
        names = (_NUMBER.sub("0", each) for each in _archive_names(other))
        if any(fnmatchcase(name, pattern) for name in names for pattern in patterns):
            return message(
                "There is no standard restore for {name}: {other} writes similarly named archives to the same place.",
                name=service.name,
                other=other.backup.service.name,
            )
    return None


def describe_hidden_account(settings: ToolSettings, servers: Sequence[StackService]) -> Iterator[Message]:
    """Yield an assumption if a secret hides whether the backup's account owns the databases."""
    users = {each.text for each in settings.read(settings.tool.database_users)}
    if servers and users and UNREADABLE in users | list_owners(settings, servers):
        yield message("The restore assumes that the account of {name} owns its databases.", name=settings.service.name)


def _find_obstacles(settings: ToolSettings, coverage: Coverage, destination: Destination) -> Iterator[Message]:
    name = settings.service.name
    if errors := settings.config_errors:
        yield message("The configuration of {name} cannot be read: {errors:;}", name=name, errors=errors)
    if settings.lacks_config:
        yield message(
            "The configuration of {name} cannot be read here. Mount it from a file in this project.", name=name
        )
    if not (coverage.copies or coverage.databases):
        yield message("{name} saves no data of these stacks. Also name the stacks that it backs up.", name=name)
    if settings.is_other_version:
        yield message("There is no standard restore for {name}: this version has other commands.", name=name)
    if untested := list(dict.fromkeys(_list_untested_settings(settings))):
        yield message("There is no standard restore for {name}, because it uses {names:,}.", name=name, names=untested)
    owners = list_owners(settings, coverage.databases)
    users = settings.read(settings.tool.database_users) if coverage.databases and UNREADABLE not in owners else []
    if limited := [each.name for each in users if each.text not in (*owners, UNREADABLE)]:
        yield message(
            "There is no standard restore for {name}: the account in {names:,} may only be able to read. "
            "Load the dump as the database's administrator.",
            name=name,
            names=limited,
        )
    needs_task = coverage.copies or destination.download
    if not destination.expression or (coverage.backup.is_on_demand and needs_task):
        yield message("There is no standard restore for {name}: no running task can read its backups.", name=name)


def _list_untested_settings(settings: ToolSettings) -> Iterator[str]:
    service, tool = settings.service, settings.tool
    yield from (value.name for each in tool.undrafted for value in settings.read(each))
    for value in settings.read(tool.options):
        if not (tool.drafted_options and tool.drafted_options.fullmatch(value.name.removesuffix("_FILE"))):
            yield value.name
    for directory in map(PurePosixPath, tool.undrafted_mounts):
        if service.mount_at(directory) or service.project_files(f"{directory}/*"):
            yield str(directory)
    yield from (each.path.name for each in settings.config_files[1:])


def _archive_names(coverage: Coverage) -> list[str]:
    settings = coverage.backup.settings
    return [each.text for each in settings.read(settings.tool.pruning.file_name)] if settings else []
