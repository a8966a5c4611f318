"""Back up by copying the state directories while Docker runs and the swarm receives writes."""

from collections.abc import Set
from dataclasses import dataclass

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import leadership
from swarmdrill._internal.observe.assertions import (
    check_lab_if_negative,
    expect,
    expecting,
    require,
    treat_crash_as_failure,
)
from swarmdrill._internal.observe.state import ClusterState, read_healthy_state, wait_for_same_state
from swarmdrill._internal.procedures.rolling import HotBackup
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support import state_directory
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.recovery_timing import record_stale_interface_verdict, time_recovery
from swarmdrill._internal.scenario_support.write_load import CONFIG_NAME_PREFIX, continuous_writes, written_config_ids

COPIES = 3
# The name prefix of the write load's configs in a `ClusterState`.
LOAD = f"config/{CONFIG_NAME_PREFIX}"
# The load creates one config at a time, so with stopped engines at most one write could be in flight.
UNDER_WAY = 1


@dataclass(frozen=True)
class Restored:
    """The result of restoring one hot copy. `answer` describes it; if the restore failed, only that is set.

    `missing` lists the lost writes that were acknowledged before the copy began. `whole` is true if the state from
    before the load is intact. `undecided` counts the log entries whose survival depended on the election.
    """

    came_back: bool
    answer: Message
    missing: frozenset[str] = frozenset()
    whole: bool = False
    undecided: int = 0

    @property
    def usable(self) -> bool:
        """Whether the swarm recovered, served users and kept the state from before the load."""
        return self.came_back and self.whole

    @property
    def sound(self) -> bool:
        """Whether it is usable and has every write acknowledged before the copy began."""
        return self.usable and not self.missing


@scenario(
    id="hot-copies",
    revision=1,
    title=message("Hot copies under write load"),
    claims=("D4", "A11", "libnetwork#1765"),
    severity="critical",
    restarts=COPIES,
)
def test_hot_copies(cluster: Cluster) -> None:
    """Take three hot copies of all managers, restore each, and check its contents and that it is detected as hot.

    A copy must contain every write acknowledged before it began. A cold copy contains exactly those. A hot copy
    contains more, and the election after the restore decides how much survives, because the managers' logs were copied
    at different times and end at different entries. Every hot copy contains `0.tmp`, the log segment that a running
    engine preallocates.

    D4 and A11 say that a hot copy can work but may not. They are refuted only if no copy is usable; a single bad copy
    fails the scenario without refuting them. If no copy's result happens to depend on the election, that does not prove
    hot copies predictable, so A11 is unknown.
    """
    users = AvailabilityProbe.of(cluster)
    leader = cluster.leader()
    before = read_healthy_state(leader.engine)
    procedures = [HotBackup(f"/var/lib/docker/swarm-hot{number}") for number in range(COPIES)]
    backups, acknowledged = [], []
    with continuous_writes(cluster, leader):
        for procedure in procedures:
            acknowledged.append(written_config_ids(leader))
            backups.append(procedure.backup(cluster))
    with expecting((), message("users are still served after the hot copies")):
        users.service.wait_healthy(cluster)

    hot = sum(is_hot(cluster, backup) for backup in backups)
    restored = [
        bring_back(users, procedure, backup, known, before)
        for procedure, backup, known in zip(procedures, backups, acknowledged, strict=True)
    ]
    back = sum(each.came_back for each in restored)
    short = sum(bool(each.missing) for each in restored)
    open_ = sum(each.undecided > UNDER_WAY for each in restored)
    counts = message(
        "of {copies} hot copies, {back} restore, {short} lack acknowledged writes and {hot} are detected as hot; "
        "{each:;}",
        copies=COPIES,
        back=back,
        short=short,
        hot=hot,
        each=[each.answer for each in restored],
    )
    trace.trial(
        message("all come back") if back == COPIES else message("some do not"),
        {message("lack what was acknowledged"): short, message("leave more than one change to the election"): open_},
    )
    expect(
        ("D4", "A11"),
        message("at least one hot copy restores the state from before the load and serves users"),
        holds=any(each.usable for each in restored),
        observed=counts,
    )
    expect(
        (),
        message("every hot copy restores all writes acknowledged before the copy began"),
        holds=all(each.sound for each in restored),
        observed=counts,
    )
    expect(
        ("A11",),
        message("the survival of more than one change depends on which manager is elected"),
        holds=True if open_ else None,
        observed=counts,
    )
    expect((), message("every hot copy is recognised as hot"), holds=hot == COPIES, observed=counts)


def is_hot(cluster: Cluster, backup: Backup) -> bool:
    """Whether every manager's copy is detected as hot."""
    found = cluster.on_each(lambda machine: state_directory.is_hot_copy(machine, backup.directory), cluster.managers)
    return all(found.values())


def bring_back(
    users: AvailabilityProbe, procedure: HotBackup, backup: Backup, acknowledged: Set[str], before: ClusterState
) -> Restored:
    """Restore one hot copy on every manager. A swarm without a leader or service is a result, not an error."""
    cluster = users.cluster
    mark = cluster.mark_logs(cluster.managers)

    @treat_crash_as_failure()
    def restore() -> Message:
        with time_recovery(cluster, users.service, message("the restore")) as recovery:
            procedure.restore(cluster, backup)
        record_stale_interface_verdict(recovery)
        require(message("users are served"), holds=recovery.is_served, observed=recovery.describe())
        return message("restores")

    came_back, answer = check_lab_if_negative(try_wait(restore))
    if not came_back:
        return Restored(False, answer)
    undecided = leadership.count_undecided_entries(mark)
    there = written_config_ids(cluster.managers[0])
    missing = frozenset(acknowledged - there)
    answer = message(
        "{there} configs restored; missing: {missing} of the {number} acknowledged before the copy; {undecided} "
        "entries depended on the election",
        there=len(there),
        number=len(acknowledged),
        missing=len(missing),
        undecided=undecided,
    )
    whole = wait_for_same_state(cluster.client, before, without_load) == before
    return Restored(True, answer, missing, whole, undecided)


def without_load(state: ClusterState) -> ClusterState:
    """Return the state without the write load's configs."""
    load = {each.id for each in state.objects_with_prefix(LOAD)}
    return ClusterState(tuple(each for each in state.objects if each.id not in load))
