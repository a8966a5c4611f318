"""Load a drill's Python procedure, from a file beside the drill or from an entry point."""

import inspect
import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any, Protocol

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.file_sizes import require_text_size


class ProcedureClass(Protocol):
    """A user's procedure class: `procedures.interface.Procedure` without the parts that only scenarios need.

    `restore` gets the result of the last `backup`. An optional `needs` lists the required capabilities of the machines
    (`lab.machines.capabilities.NEEDS`).
    """

    def backup(self, cluster: Cluster) -> Any: ...

    def restore(self, cluster: Cluster, backup: Any) -> Any: ...


# Creates a procedure from its entry point's name: `procedures.loading.load_procedure`.
ProcedureLoader = Callable[[str], ProcedureClass]


def load_python_procedure(drill: LoadedDrill, load_by_name: ProcedureLoader) -> ProcedureClass | None:
    """Create the drill's Python procedure; None if the drill has steps. Its module runs on this host.

    Raises UsageProblem, with the drill's line, if the class does not exist or cannot be instantiated.
    """
    name = drill.spec.procedure
    if name is None:
        return None
    file, _, class_name = name.rpartition(":")  # FILE:CLASS, or the name of an entry point
    try:
        return _load_from_file(drill.resolve_path(file), class_name) if file else load_by_name(name)
    except UsageProblem as problem:
        raise drill.file.error_at(("procedure",), problem.message) from None


def procedure_source_files(drill: LoadedDrill, procedure: ProcedureClass | None) -> Mapping[str, Path]:
    """Return the file that the drill names, and the class's own file if that differs."""
    if procedure is None:
        return {}
    reference = str(drill.spec.procedure)  # FILE:CLASS, or the name of an entry point
    files = {reference: drill.resolve_path(reference.rpartition(":")[0])} if ":" in reference else {}
    cls = type(procedure)
    class_file = Path(inspect.getfile(cls))
    return files if class_file in files.values() else {**files, f"{cls.__module__}:{cls.__qualname__}": class_file}


def required_capabilities(procedure: ProcedureClass | None) -> Sequence[str]:
    return tuple(getattr(procedure, "needs", ()))


def _load_from_file(path: Path, class_name: str) -> ProcedureClass:
    if path.suffix != ".py" or not path.is_file():
        raise UsageProblem(message("there is no Python file {file}", file=path))
    require_text_size(path)
    module = sys.modules[f"drilled_{path.stem}"] = ModuleType(f"drilled_{path.stem}")
    module.__file__ = str(path)
    try:
        # Compile the source instead of importing it: the certificate has its digest, and bytecode could be stale.
        exec(compile(path.read_bytes(), path, "exec"), vars(module))
        procedure: ProcedureClass = getattr(module, class_name)()
    except (Exception, SystemExit) as problem:  # whatever the user's code raises is a mistake in the request
        why = f"{type(problem).__name__}: {problem}"
        raise UsageProblem(message("{file} cannot be loaded: {why}", file=path, why=why)) from problem
    if not all(callable(getattr(procedure, method, None)) for method in ("backup", "restore")):
        text = message("{name} needs the methods backup(cluster) and restore(cluster, backup)", name=class_name)
        raise UsageProblem(text)
    return procedure
