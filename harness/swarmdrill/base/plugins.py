"""What installed packages add to this one, by entry points: procedures, providers of machines, faults.

A package adds a procedure with, in its `pyproject.toml`:

    [project.entry-points."swarmdrill.procedures"]
    nightly = "our_backups.drill:Nightly"
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said

if TYPE_CHECKING:
    from importlib.metadata import EntryPoint

PROCEDURES, PROVIDERS, FAULTS = "swarmdrill.procedures", "swarmdrill.providers", "swarmdrill.faults"

# Names by which the command and the plugin for pytest, which do not import each other, meet in a session.
# Plugins: the one that reports, and that of a controller whose workers are on other hosts.
REPORTING, ELSEWHERE = "swarmdrill-reporting", "swarmdrill-elsewhere"
# What a worker is told: the name of its host, and the file for what it has collected.
HOST, COLLECTED = "swarmdrill_host", "swarmdrill_collected"


def found(group: str) -> Mapping[str, "EntryPoint"]:
    """The entry points of a group by name; nothing is imported.

    Raises:
        UsageProblem: two packages add the same name, which names both.
    """
    from importlib.metadata import entry_points  # noqa: PLC0415  (most commands ask for none, and it loads `email`)

    by_name: dict[str, EntryPoint] = {}
    for point in entry_points(group=group):
        other = by_name.setdefault(point.name, point)
        if other.value != point.value:
            raise UsageProblem(
                said(
                    "{group}: {name} is defined by both {one} and {other}: uninstall one of the two packages",
                    group=group,
                    name=point.name,
                    one=other.value,
                    other=point.value,
                )
            )
    return by_name


def load(group: str, name: str) -> object:
    """Import what has that name in the group.

    Raises:
        UsageProblem: there is none, which says which there are, or it cannot be imported, which says why.
    """
    points = found(group)
    if name not in points:
        raise UsageProblem(
            said("{group}: {name} not found; available: {names:,}", group=group, name=name, names=sorted(points))
        )
    try:
        return points[name].load()
    except (ImportError, AttributeError) as problem:
        raise UsageProblem(
            said(
                "{group}: {name} cannot be loaded from {value}: {problem}",
                group=group,
                name=name,
                value=points[name].value,
                problem=str(problem),
            )
        ) from problem
