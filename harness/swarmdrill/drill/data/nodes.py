"""Reads, marks and empties the volumes and bind mounts of one node."""

import json
import math
import os
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from importlib.resources import files
from itertools import groupby
from pathlib import Path
from uuid import uuid4

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import first_line_of, said
from swarmdrill.base.waiting import Answer, Clock, Done, NotYet, wait_until
from swarmdrill.judge.data_model import MARKER, NodeCopy, Store
from swarmdrill.observe.engine_state import processes
from swarmdrill.swarm.api.lists import CONTAINERS, Document
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError

READ_SECONDS = 1800
_KILL_SECONDS = 30
CACHE = "/var/lib/swarmdrill/checksums"
_SERVICE = "com.docker.swarm.service.name"


@dataclass(frozen=True)
class Scan:
    """A copy, its manifest on this host, and when the oldest task that mounts it was created."""

    copy: NodeCopy
    manifest: Path | None = None
    tasks_created: float = math.inf


@dataclass(frozen=True)
class Scanner:
    """Writes manifests to `directory`. Only the tasks of `services` count as the users of a store."""

    stores: Sequence[Store]
    services: Collection[str]
    ignore: Sequence[str]
    directory: Path
    _created: dict[str, float] = field(default_factory=dict)

    def scan(self, machine: Machine, marked: Collection[str] | None = None) -> list[Scan]:
        """Read every store. Errors are part of the result.

        With `marked`, first plant a new marker in those stores, and in the listed ones that a task here mounts.
        """
        try:
            return [*self._scan(machine, marked)]
        except (LabBroken, ConditionNotMet) as error:
            return [Scan(NodeCopy(each.name, machine.name, error=first_line_of(error))) for each in self.stores]

    def _scan(self, machine: Machine, marked: Collection[str] | None) -> Iterator[Scan]:
        tasks = [each for each in _tasks(machine) if each["Labels"][_SERVICE] in self.services]
        self._created.update(
            _creation_times(machine, [each["Id"] for each in tasks if each["Id"] not in self._created])
        )
        paths = [each.path for each in self.stores if each.is_compared]
        markers = {
            each.path: f"{uuid4()}\n"
            for each in self.stores
            if marked is not None
            and each.policy == "files"
            and (each.name in marked or any(_mounts(task, each) for task in tasks))
        }
        listed = run_on_files(machine, paths, self.directory, ignore=self.ignore, markers=markers) if paths else {}
        for store in self.stores:
            users = [each for each in tasks if _mounts(each, store)]
            status, manifest = listed.get(store.path, ("ok", None))
            is_read = status in ("ok", "absent")
            error = "" if is_read else said("{machine}: {line}", machine=machine.name, line=status)
            services = tuple(sorted({each["Labels"][_SERVICE] for each in users}))
            yield Scan(
                NodeCopy(store.name, machine.name, services, status != "absent", error=error),
                manifest if is_read else None,
                min((self._created.get(each["Id"], math.inf) for each in users), default=math.inf),
            )

    def wipe(self, machine: Machine, stores: Sequence[Store], clock: Clock) -> list[str]:
        """Empty the stores and kill the tasks that mount them. Return those that could not be emptied."""
        why = said("the disaster")
        tasks = [each["Id"] for each in _tasks(machine) if any(_mounts(each, store) for store in stores)]
        # Paused, they cannot write their data back. These commands also fail for a task that has just ended.
        if tasks:
            machine.engine.docker("pause", *tasks, why=why)
        listed = run_on_files(machine, [each.path for each in stores], self.directory, wipe=True)
        if tasks:
            machine.engine.docker("kill", *tasks, why=why)
            _wait_killed(machine, tasks, clock)
        return [each.name for each in stores if listed[each.path][0] not in ("ok", "absent")]


def run_on_files(
    machine: Machine,
    paths: Sequence[str],
    directory: Path,
    *,
    ignore: Sequence[str] = (),
    markers: Mapping[str, str] | None = None,
    wipe: bool = False,
) -> dict[str, tuple[str, Path]]:
    """Run `volume-files`. Return each path's status, and its manifest in `directory`. Raises LabBroken."""
    program = (files("swarmdrill.drill") / "on_machines" / "volume-files").read_text(encoding="utf-8")
    asked = {"paths": paths, "ignore": ignore, "markers": markers or {}, "wipe": wipe, "marker": MARKER, "cache": CACHE}
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    output, found = directory / machine.name, list[tuple[str, Path]]()
    try:
        command = f"python3 -ISc {shlex.quote(program)}"
        machine.shell.stream(command, stdin=json.dumps(asked), stdout=output, timeout=READ_SECONDS)
    except LabBroken as error:  # its message would quote the whole program
        raise LabBroken(said("The volumes on {machine} could not be read", machine=machine)) from error
    with output.open(encoding="utf-8") as lines:
        for is_status, group in groupby(lines, key=lambda line: line.startswith("#")):
            if is_status:
                found += [(line[1:].strip(), directory / uuid4().hex) for line in group]
            else:
                with found[-1][1].open("w", encoding="ascii") as manifest:
                    manifest.writelines(group)
    for _, path in found:
        path.touch()
    return dict(zip(paths, found, strict=True))


def _wait_killed(machine: Machine, containers: Collection[str], clock: Clock) -> None:
    """Docker can still list a container for a moment after `docker kill` has returned. Raises LabBroken."""
    problem = said("The tasks on {machine} could not be killed", machine=machine)

    def are_gone() -> Answer[None]:
        return NotYet(problem) if any(each["Id"] in containers for each in _tasks(machine)) else Done(None)

    try:
        wait_until(said("the killed tasks have stopped"), are_gone, timeout=_KILL_SECONDS, clock=clock)
    except ConditionNotMet:
        raise LabBroken(problem) from None


def _tasks(machine: Machine) -> list[Document]:
    """Return the running task containers that have mounts."""
    try:
        listed = machine.engine.listed(CONTAINERS.whole, why=said("read the data")).documents()
    except EngineError:
        if processes(machine):
            raise
        return []
    return [each for each in listed if each.get("Mounts") and _SERVICE in (each["Labels"] or {})]


def _mounts(task: Document, store: Store) -> bool:
    return any((each.get("Name") or os.path.normpath(each["Source"])) == store.name for each in task["Mounts"])


def _creation_times(machine: Machine, containers: Sequence[str]) -> dict[str, float]:
    """The container list rounds these to seconds, and a task can follow a restore sooner than that."""
    words = ("container", "inspect", "--format={{.Id}} {{.Created}}", *containers)
    found = machine.engine.docker(*words, why=said("read the data")).stdout.split() if containers else []
    return {id_: datetime.fromisoformat(time).timestamp() for id_, time in zip(found[::2], found[1::2], strict=True)}
