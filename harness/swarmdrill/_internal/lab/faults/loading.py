"""Load built-in faults and fault plugins by name."""

from collections.abc import Callable
from typing import cast

from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.interface import Fault

# The type of the `faults` fixture: it returns the named fault, provided that the lab supports it.
FaultLoader = Callable[[str], Fault]


def list_faults() -> list[str]:
    return sorted(plugins.find_entry_points(plugins.FAULTS))


def load_fault(name: str) -> Fault:
    """Instantiate the named fault. Raises UsageProblem if it is unknown, not importable, or not a `Fault`."""
    fault_class = cast(type[Fault], plugins.load_entry_point(plugins.FAULTS, name))
    fault = fault_class()
    if not all(hasattr(fault, each) for each in ("name", "available", "inject")):
        problem = message(
            "{group}: {name} is not a fault: it needs name, available(cluster) and inject(cluster, victims)",
            group=plugins.FAULTS,
            name=name,
        )
        raise UsageProblem(problem)
    return fault
