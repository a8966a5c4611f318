"""The Python class that a drill names in the place of steps: one in a file beside it, or an entry point."""

import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any, Protocol

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.drill.request.drill_file import ReadDrill
from swarmdrill.swarm.cluster import Cluster


class CodedBackup(Protocol):
    """What is needed of a user's class: `procedures.interface.Procedure`, without what scenarios ask beside that.

    `restore` gets what the last `backup` returned.
    It may have `needs`: what the machines must be able to do, as in `machines.capabilities.NEEDS`.
    """

    def backup(self, cluster: Cluster) -> Any: ...

    def restore(self, cluster: Cluster, backup: Any) -> Any: ...


# Makes a procedure by its name among the entry points: `procedures.loading.named`.
ByName = Callable[[str], CodedBackup]


def coded_in(drill: ReadDrill, by_name: ByName) -> CodedBackup | None:
    """Make the procedure that the drill names; None where it has steps. Its module runs on this host.

    Raises UsageProblem, with the line of the drill, where there is none of that name or it cannot be made.
    """
    if (name := drill.drill.procedure) is None:
        return None
    file, _, called = name.rpartition(":")
    try:
        return _from_file(drill.path(file), called) if file else by_name(name)
    except UsageProblem as problem:
        raise drill.file.problem(("procedure",), problem.message) from None


def files_of(drill: ReadDrill, coded: CodedBackup | None) -> Mapping[str, Path]:
    """The file that the drill names, and that of the class where it is another."""
    if coded is None:
        return {}
    made, named = type(coded), str(drill.drill.procedure)
    own = {named: drill.path(named.rpartition(":")[0])} if ":" in named else {}
    file = Path(inspect.getfile(made))
    return own if file in own.values() else {**own, f"{made.__module__}:{made.__qualname__}": file}


def needs_of(coded: CodedBackup | None) -> Sequence[str]:
    """What the machines must be able to do for it."""
    return tuple(getattr(coded, "needs", ()))


def _from_file(path: Path, called: str) -> CodedBackup:
    if path.suffix != ".py" or not path.is_file():
        raise UsageProblem(said("there is no Python file {file}", file=path))
    module = sys.modules[f"drilled_{path.stem}"] = ModuleType(f"drilled_{path.stem}")
    module.__file__ = str(path)
    try:
        # Not imported: that may take bytecode of an earlier text, and the certificate has the digest of this one.
        exec(compile(path.read_bytes(), path, "exec"), vars(module))
        made: CodedBackup = getattr(module, called)()
    except (Exception, SystemExit) as problem:  # whatever the user's code raises is a mistake in the request
        why = f"{type(problem).__name__}: {problem}"
        raise UsageProblem(said("{file} cannot be loaded: {why}", file=path, why=why)) from problem
    if not all(callable(getattr(made, verb, None)) for verb in ("backup", "restore")):
        raise UsageProblem(said("{name} needs the methods backup(cluster) and restore(cluster, backup)", name=called))
    return made
