"""Load built-in procedures and procedure plugins by name."""

from typing import cast

from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import PROCEDURES
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.interface import Procedure


def list_procedures() -> list[str]:
    return sorted(plugins.find_entry_points(plugins.PROCEDURES))


def load_procedure(name: str) -> Procedure:
    """Instantiate the named procedure. Raises UsageProblem if it is unknown, cannot be imported or lacks a method."""
    is_default = name == PROCEDURES[0]
    if is_default and name not in plugins.find_entry_points(plugins.PROCEDURES):
        return DocumentProcedure()  # a checkout that is not installed has no entry points
    procedure = cast(type[Procedure], plugins.load_entry_point(plugins.PROCEDURES, name))()
    if not all(callable(getattr(procedure, method, None)) for method in ("backup", "restore")):
        problem = message(
            "{group}: {name} is not a procedure: it needs backup(cluster) and restore(cluster, backup, only=None)",
            group=plugins.PROCEDURES,
            name=name,
        )
        raise UsageProblem(problem)
    return procedure
