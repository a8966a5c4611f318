"""A fake backup inspector for simulated state directories, whose log payloads the real one cannot decode."""

from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from typing import cast

from fakes.simulator import state_directory
from fakes.simulator.files import File, FileSystem
from fakes.simulator.simulation import Simulation
from fakes.simulator.wal import Unreadable
from swarmdrill._internal.backup.inspector.findings import Finding, Weight
from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.backup.inspector.replay import StoredState
from swarmdrill._internal.backup.layout import SWARM_DIR, WAL
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.procedures.object_listing import COMPARED_KINDS, object_from_api


def simulated_inspector(world: Simulation) -> Callable[[Machine, str], Inspection]:
    """Return a replacement for `procedures.copy_checks.inspect_copy`."""

    def looked_into(machine: Machine, place: str) -> Inspection:
        files = world.daemons[machine.name].files
        hot = f"{place}/{WAL}/0.tmp" in files
        try:
            state, locked = _state(files, place)
            findings: tuple[Finding, ...] = ()
        except (Unreadable, KeyError) as problem:
            state, locked = None, False
            findings = (Finding(Weight.FATAL, str(problem), "it restores nothing"),)
        digest = _digest(files, place)
        return Inspection(machine.name, digest, datetime.now(UTC), None, "", "", hot, locked, None, state, findings)

    return looked_into


def _digest(files: FileSystem, place: str) -> str:
    """Return a digest of the names and contents of the files that the real inspector reads."""
    contents = files.below(place) if files.is_folder(place) else {}
    read = [path for path in contents if path.startswith("certificates/") or path.endswith((".json", ".wal"))]
    return File.of("".join(f"{path} {contents[path].digest}\n" for path in sorted(read))).digest


def _state(files: FileSystem, place: str) -> tuple[StoredState | None, bool]:
    """Return a copy's objects (None if it is locked), and whether it is locked."""
    copy = FileSystem()
    for path, file in files.below(place).items():
        copy.write(f"{SWARM_DIR}/{path}", file)
    if state_directory.LOG_FILE not in copy:
        raise KeyError("it has no log")
    if state_directory.keys(copy)[1]:
        return None, True
    objects: dict[tuple[str, str], StoredObject] = {}
    for entry in state_directory.log(copy, set()).entries:
        for kind, id_, found in entry.changes:
            objects.pop((kind, id_), None)
            if found is not None and kind in COMPARED_KINDS:
                # Docker lists a network without a Spec.
                document = {key: value for key, value in found.items() if (kind, key) != ("network", "Spec")}
                read = object_from_api(document, COMPARED_KINDS[ObjectKind(kind)][1])
                labels = dict.fromkeys(document.get("Spec", document).get("Labels") or (), "")
                what = cast("Mapping[str, str | int | bool]", read.attributes)
                objects[kind, id_] = StoredObject(ObjectKind(kind), id_, read.name, 0, None, None, labels, what)
    return StoredState(0, tuple(objects.values()), ()), False
