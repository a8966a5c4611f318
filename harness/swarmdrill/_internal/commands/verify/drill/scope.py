"""Say what a run covered: the files of the backup that its restore opened, and the checks that passed."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime

from pydantic import ConfigDict
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.serialization import RedactedText
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile, Matches
from swarmdrill._internal.judge.expectation_model import DatabaseAccess, Expectations, QueryOutcome, VolumeContent
from swarmdrill._internal.judge.observation import Observation


@dataclass(frozen=True, config=ConfigDict(extra="forbid"))
class OpenedFile:
    """The watched files of one pattern that the restore opened, and the newest one's time.

    Earlier versions stored a path as `name`, and no `count`.
    """

    name: RedactedText
    written: datetime
    count: int = 0


def describe_opened(files: Iterable[BackupFile], all_matches: Iterable[Matches]) -> list[OpenedFile]:
    """Group the files by pattern, the newest first. Their own names may be users'."""
    locations = {file: matches.location for matches in all_matches for file in matches.files}
    groups = defaultdict[Message, list[BackupFile]](list)
    for file in sorted(files, key=lambda file: file.written, reverse=True):
        groups[locations.get(file) or message("other files in {path}", path=file.public_directory)].append(file)
    opened = []
    for name, members in groups.items():
        opened.append(OpenedFile(name, datetime.fromtimestamp(members[0].written, UTC), len(members)))
    return opened


def list_passed_checks(now: Observation, failed_subjects: Iterable[str]) -> Iterator[Message]:
    """Yield the checks of services, probes and data that passed in the last observation."""
    if now.expectations is None:
        return
    failed = set(failed_subjects)
    running = {name for name, service in (now.services or {}).items() if service.running}
    runnable = {name for name, expected in now.expectations.services.items() if not expected.lacks}
    if services := sorted((running & runnable) - failed):
        yield message("These services run: {names:,}", names=services)
    for name, probe in (now.probes or {}).items():
        if name not in failed and probe.good >= max(probe.wanted, 1):
            yield message("The probe `{probe}` passes", probe=name)
    yield from dict.fromkeys(_list_passed_data_checks(now.expectations, failed))


def _list_passed_data_checks(expectations: Expectations, failed: set[str]) -> Iterator[Message]:
    for volume in expectations.volumes or ():
        if volume.content is VolumeContent.RESTORED_FILES and volume.name not in failed:
            yield message("{name} holds restored files on {machine}", name=volume.name, machine=volume.machine)
    for database in expectations.databases:
        is_open = database.access is DatabaseAccess.OPEN and not database.is_unusable
        if is_open and database.rows and database.service not in failed:
            name = message("database {name}", name=database.service)
            yield message("{name} has rows, and no check of it found damage", name=name)
    for query in expectations.queries or ():
        if query.outcome is QueryOutcome.MET and query.name not in failed:
            yield message("The query `{query}` in {service} meets its limits", query=query.name, service=query.service)
