"""Say what a run covered: the files of the backup that its restore opened, and the checks that passed."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime

from pydantic import ConfigDict
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.serialization import RedactedText
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile, Matches, select
from swarmdrill._internal.commands.verify.drill.dated_stores import describe_swarm_state, list_dated_stores
from swarmdrill._internal.judge.expectation_model import DatabaseAccess, Expectations, QueryOutcome, VolumeContent
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.request.declared import DeclaredData


@dataclass(frozen=True, config=ConfigDict(extra="forbid"))
class OpenedFile:
    """A file of the backup that the restore opened. A name with a wildcard stands for several, of which the newest."""

    name: RedactedText
    written: datetime


def describe_opened(files: Sequence[BackupFile], declared: DeclaredData) -> list[OpenedFile]:
    """Name the files, the newest first. Those that only a wildcard matches may be users', so they get no own name."""
    names = {file: str(file.path) for file in files}
    for store in (*list_dated_stores(declared), describe_swarm_state(declared)):
        for pattern in store.patterns:
            matches = Matches(pattern, select(files, pattern))
            for file in matches.files:
                if (name := matches.describe(file)) != str(file.path):
                    names[file] = name
    opened: dict[str, OpenedFile] = {}
    for file in sorted(files, key=lambda file: file.written, reverse=True):
        opened.setdefault(names[file], OpenedFile(names[file], datetime.fromtimestamp(file.written, UTC)))
    return [*opened.values()]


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
