"""Engines that were killed, are silent or starve: by the host or by a procedure, and nobody can tell which."""

import time
from collections.abc import Mapping, Sequence

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.drill.stage.background import written
from swarmdrill.observe.engine_state import processes
from swarmdrill.observe.vouching import FIRST_WORDS, LAST_WORDS, TOLD_TO_END
from swarmdrill.swarm import listing
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import ENDED, Machine
from swarmdrill.swarm.replies import EngineError, EngineSilent

# Not scaled, as SwarmKit's time-outs are not. Emulated machines that lost their leader on a busy host took 4 s.
OVERLOADED_SECONDS = 2.0


def killed(cluster: Cluster) -> Sequence[str]:
    """The machines whose engines do not run, and ended without a word of their own; by name.

    An engine writes a line to its log when it is stopped, and when it fails. Unreachable machines are left out.
    """
    return [name for name, was in cluster.on_each(_was_killed, cluster.machines).items() if was]


def crashed(cluster: Cluster, earlier: Mapping[str, Sequence[tuple[float, str]]]) -> Sequence[str]:
    """The machines that went off without a shutdown, as their watchers say now or said `earlier`; by name.

    What an unreachable machine says now is left out.
    """

    def has_crashed(machine: Machine) -> bool:
        try:
            return any(line.endswith(" crashed") for line in written(machine, "watch-engine"))
        except LabBroken:
            return False

    now = {name for name, has in cluster.on_each(has_crashed, cluster.machines).items() if has}
    return sorted(now | {name for name, lines in earlier.items() if any(word == "crashed" for _, word in lines)})


def require_none(cluster: Cluster) -> None:
    """Raise LabBroken where an engine was killed: what is missing then is no fault of what was asked for."""
    if names := killed(cluster):
        raise LabBroken(said("the engines of {machines:,} were killed, by whom is not known", machines=names))


def silent(cluster: Cluster) -> Sequence[str]:
    """The machines whose engines run and do not say in time what they are in the swarm, which needs no leader."""

    def is_silent(machine: Machine) -> bool:
        try:
            listing.swarm(machine.engine, why=said("read its own part in the swarm"))
        except (EngineError, LabBroken) as problem:
            return is_late(problem)
        return False

    return [name for name, found in cluster.on_each(is_silent, cluster.machines).items() if found]


def overloaded(cluster: Cluster) -> Sequence[str]:
    """The machines that take seconds to list their processes, twice in turn: such managers lose their leader."""

    def is_slow(machine: Machine) -> bool:
        began = time.monotonic()
        try:
            processes(machine)
        except LabBroken:
            return False
        return time.monotonic() - began > OVERLOADED_SECONDS

    found = cluster.on_each(lambda machine: is_slow(machine) and is_slow(machine), cluster.machines)
    return [name for name, slow in found.items() if slow]


def is_late(problem: Exception) -> bool:
    """Whether an engine is there and did not answer. One that has gone without being killed gave up."""
    return isinstance(problem, EngineSilent) and not problem.is_gone


def _was_killed(machine: Machine) -> bool:
    try:
        if processes(machine):
            return False
        _, began, last = machine.engine_log(0).rpartition(FIRST_WORDS)
    except LabBroken:
        return False
    # An engine that fails early prints the reason without logrus's time. Go's own lines begin with the year.
    lines = last.partition("\n")[2].splitlines()
    gave_up = bool(lines) and not lines[-1].startswith(("time=", "20"))
    return bool(began) and not gave_up and not any(words in last for words in (TOLD_TO_END, ENDED, *LAST_WORDS))
