"""What every manager holds, read from its own log on its disk: a manager that is asked answers with its leader's state.

A running manager writes all the time, so one look at each log is not enough. A comparison waits until the logs are
alike. Only a difference that remains at the time limit is a finding.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill.backup.layout import SWARM_DIR, WAL
from swarmdrill.backup.log_comparison import continues, first_split, stands
from swarmdrill.backup.log_entries import HeldLog, read_log
from swarmdrill.backup.wal import DamagedLog, Segment, has_all_records
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, of_error, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.verdicts import expect
from swarmdrill.raft.model import Fate
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.files import read_enough
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineRefused
from swarmdrill.workload.objects import create_config_once_led

ALIKE_SECONDS = 30
# While an engine writes a record, a look at it can find half of it.
_LOOKS = 3


@dataclass(frozen=True)
class LogsHeld:
    """What all managers hold, by their names, and how each stands to the one that leads."""

    leader: str
    logs: Mapping[str, HeldLog]
    fates: Mapping[str, Fate]

    @property
    def fate(self) -> Fate:
        """The worst that is true of any manager."""
        return max(self.fates.values(), key=list(Fate).index)

    @property
    def alike(self) -> bool:
        """Whether all managers hold the same log."""
        return self.fate is Fate.ALIKE

    def all_continue(self, earlier: HeldLog) -> bool:
        """Whether every manager has all that a log had earlier."""
        return all(continues(log, earlier) for log in self.logs.values())

    def none_continues(self, earlier: HeldLog) -> bool:
        """Whether every manager lacks something that a log had earlier."""
        return not any(continues(log, earlier) for log in self.logs.values())

    def describe(self) -> Message:
        """One line: how far each log goes, and which managers do not hold the leader's."""
        each = [
            said(
                "{machine}'s log: {entries} entries up to term {term}",
                machine=name,
                entries=log.last_index,
                term=log.last_term,
            )
            for name, log in self.logs.items()
        ]
        others = [
            said("{machine}: {fate}", machine=name, fate=fate)
            for name, fate in self.fates.items()
            if fate is not Fate.ALIKE
        ]
        if not others:
            return said("{logs:,}; {fate}", logs=each, fate=Fate.ALIKE)
        return said("{logs:,}; {leader} leads; {others:;}", logs=each, leader=self.leader, others=others)


def held_by(machine: Machine, directory: str = SWARM_DIR) -> HeldLog:
    """The log in a machine's state directory or in a copy of it, whether its engine runs or not.

    Raises CommandFailed where there is none, LabBroken where it is damaged.
    """
    if directory == SWARM_DIR:  # the default stands for the machine's own
        directory = machine.swarm_dir()
    for look in range(_LOOKS):
        try:
            return read_log(_segments(machine, f"{directory}/{WAL}"))
        except DamagedLog as problem:
            if look == _LOOKS - 1:
                raise LabBroken(
                    said("{machine}'s log cannot be read: {problem}", machine=machine, problem=problem)
                ) from problem
    raise AssertionError


def _segments(machine: Machine, directory: str) -> list[Segment]:
    """The log's segments, each up to where nothing follows any more."""
    why = said("read the log's unencrypted metadata")
    found = read_enough(machine, directory, ".wal", has_all_records, why=why)
    return [Segment(name, content) for name, content in found.items()]


def compare(cluster: Cluster, leader: Machine, managers: Sequence[Machine]) -> LogsHeld:
    """Read the logs of these managers now, and the leader's before and after them."""
    before = held_by(leader)
    logs = cluster.on_each(held_by, [machine for machine in managers if machine != leader])
    after = held_by(leader)
    logs = {machine.name: logs.get(machine.name, after) for machine in managers}
    fates = {name: Fate.ALIKE if name == leader.name else stands(log, before, after) for name, log in logs.items()}
    return LogsHeld(leader.name, logs, fates)


def settled(cluster: Cluster) -> LogsHeld:
    """What all managers hold once they hold the same, or do not come to that within 30 s (scaled).

    The leader is told to make a config first, so that there is an entry to replicate. A manager that does not get it is
    FROZEN. A leader that can commit nothing for the time of several elections is STUCK. Raises ConditionNotMet where
    the managers name no leader.
    """
    writes = _writes(cluster)
    leader = cluster.leader()
    try:
        found = cluster.wait(
            said("all managers hold the same log"), partial(_are_alike_or_split, cluster, leader), seconds=ALIKE_SECONDS
        )
    except ConditionNotMet as problem:
        trace.observe(said("not all managers hold the same log"), of_error(problem))
        found = compare(cluster, cluster.leader(), cluster.managers)
    if not writes:
        found = LogsHeld(found.leader, found.logs, {**found.fates, found.leader: Fate.STUCK})
    trace.observe(said("contents of the managers' own logs"), found.describe())
    return found


def _are_alike_or_split(cluster: Cluster, leader: Machine) -> Answer[LogsHeld]:
    """All managers hold the leader's log, or one log has split from it for good."""
    found = compare(cluster, leader, cluster.managers)
    # Two entries that Raft takes for one are never mended.
    is_split = any(first_split(log, found.logs[leader.name]) for log in found.logs.values())
    return Done(found) if found.alike or is_split else NotYet(found.describe())


def wait_alike(cluster: Cluster) -> Message:
    """Wait until all managers hold the same log; return how far each goes.

    A manager answers with its leader's state, even when it no longer gets entries from the leader. Raises
    ConditionNotMet when the logs still differ after 30 s (scaled), the leader can commit nothing, or the managers do
    not agree on a leader.
    """
    found = settled(cluster)
    if not found.alike:
        raise ConditionNotMet(found.describe())
    return found.describe()


def expect_newest(cluster: Cluster, newest: HeldLog) -> LogsHeld:
    """The verdicts once one manager was restored: every one's own log has the newest state (D6), and all the same (R2).

    A manager that lagged when all were stopped can stay behind for good (R22); anything worse is unexpected. Returns
    the managers' logs.

    Raises ConditionNotMet when the managers do not agree on a leader, ClaimRefuted when a verdict is unexpectedly
    negative, and LabBroken when a machine does not vouch for itself.
    """
    found = settled(cluster)
    seen, has_newest = found.describe(), found.all_continue(newest)
    expect(("D6",), said("every manager's own log has all of the newest state"), holds=has_newest, observed=seen)
    expect_alike(found)
    return found


def expect_alike(found: LogsHeld) -> None:
    """Give the verdict on R2. Raises ClaimRefuted, without a claim, when a manager is worse off than left behind."""
    seen, well = found.describe(), found.fate in (Fate.ALIKE, Fate.FROZEN)
    expect((), said("every manager's log matches the leader's or is only behind it"), holds=well, observed=seen)
    expect(("R2",), said("all managers hold the same log"), holds=found.alike, observed=seen)


def _writes(cluster: Cluster) -> bool:
    """Whether one more config can be committed; its name is a new one each time.

    A leader can lose its office in the next moment: one refusal says nothing.
    """
    leader = cluster.leader()
    name = f"entry-{held_by(leader).last_index + 1}"
    try:
        create_config_once_led(cluster, leader, name, "something that all managers get")
    except EngineRefused:  # for another reason than a leader that it has not
        raise
    except ConditionNotMet as problem:
        trace.observe(said("the leader cannot commit a write"), of_error(problem))
        return False
    return True


def shared(cluster: Cluster) -> HeldLog:
    """Wait until every manager holds all that the leader has now, and return that log.

    What is in it no manager lacks, also if all are stopped at once the next moment. Raises ConditionNotMet with how far
    each log goes after 30 s (scaled).
    """
    leader = cluster.leader()
    return cluster.wait(
        said("all managers hold the same log"), partial(_are_alike, cluster, leader), seconds=ALIKE_SECONDS
    )


def _are_alike(cluster: Cluster, leader: Machine) -> Answer[HeldLog]:
    """All managers hold the leader's log; the value is the shortest of their logs."""
    found = compare(cluster, leader, cluster.managers)
    shortest = min(found.logs.values(), key=lambda log: log.last_index)
    return Done(shortest) if found.alike else NotYet(found.describe())
