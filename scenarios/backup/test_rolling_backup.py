"""Back up the managers one at a time, with changes between and during their backups."""

from collections.abc import Sequence

import pytest

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.raft.model import StartOutcome
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.objects import (
    configs,
    create_config_with_retry,
    wait_for_same_configs,
    wait_nowhere,
)
from swarmdrill._internal.observe import raft_logs, restart_analysis
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.procedures.force_new_cluster import ForceNewClusterProcedure
from swarmdrill._internal.procedures.rolling import RollingBackup
from swarmdrill._internal.pytestplugin.markers import scenario


def before(name: str) -> str:
    """Return the name of the config created before this manager is stopped for its backup."""
    return f"before-{name}"


def meanwhile(name: str) -> str:
    """Return the name of the config created while this manager is stopped."""
    return f"while-{name}"


def change_before(cluster: Cluster, machine: Machine) -> None:
    """Create a config named after the next manager to back up, and wait until every manager's log has it."""
    create_config_with_retry(cluster, cluster.managers[0], before(machine.name), "made before its backup")
    raft_logs.wait_for_replicated_log(cluster)


def change_while_stopped(cluster: Cluster, machine: Machine) -> None:
    """Create a config through another manager once the others have a leader, so that a majority has it."""
    other = next(manager for manager in cluster.managers if manager != machine)
    create_config_with_retry(cluster, other, meanwhile(machine.name), f"made while {machine.name} was stopped")


@scenario(
    id="rolling-backup",
    revision=1,
    title=message("Managers backed up one after another"),
    claims=("A12", "R3"),
    severity="critical",
    restarts=2,
)
def test_rolling_backup(cluster: Cluster) -> None:
    """Restore three backups taken at different times: all managers show every change that a majority had.

    Each manager's own log is read to check whether it also stores that state.

    The newest backup wins if its manager, or one with an equally new log, is elected. Managers with older backups can
    elect a leader only if they are a majority. Of three, the first to be backed up has the shortest log, so the others
    refuse to vote for it (Raft paper, section 5.4.1). Changes after the last backup are lost. Finally, one backup is
    checked alone: it contains the changes made before its manager was stopped, but not those made while it was down.
    """
    if len(cluster.managers) < 3:
        pytest.skip("needs three managers or more: with fewer, stopping one loses the quorum")
    order = [machine.name for machine in cluster.managers]
    procedure = RollingBackup(before_each=change_before, while_stopped=change_while_stopped)
    backup = procedure.backup(cluster)
    with phase("make one more change after the last backup"):
        create_config_with_retry(cluster, cluster.managers[0], "newest", "made after the last backup")
        raft_logs.wait_for_replicated_log(cluster)
        made = wait_for_same_configs(cluster)
    for name in order:
        was_made = {before(name), meanwhile(name)} <= made
        require(
            message("changes before and during {name}'s backup", name=name),
            holds=was_made,
            observed=message("{each:,}", each=sorted(made)),
        )

    mark = cluster.mark_logs(cluster.managers)
    with expecting(
        ("R3",), message("a leader is elected after the restore, and all managers show the same state")
    ) as seen:
        procedure.restore(cluster, backup)
        begun = restart_analysis.read_restart(mark)
        cluster.wait_ready()
        wait_nowhere(cluster, "config/newest")
        names = wait_for_same_configs(cluster)
        seen.append(message("all managers show {names:,}", names=sorted(names)))
    states = {name: message("the state of {has}'s backup", has=name) for name in order}
    shown = next((states[name] for name in reversed(order) if before(name) in names), message("no backup's state"))
    found = raft_logs.compare_settled_logs(cluster)
    trace.trial(
        shown,
        {message("first candidate"): begun.first_candidate or message("nobody"), message("logs after it"): found.fate},
    )
    expect(("R3",), message("all managers hold the same log"), holds=found.logs_match, observed=found.describe())
    allowed, observed = begun.predict(states), StartOutcome(shown, found.fate)
    trace.observe(message("what the model allows"), allowed.reasoning)
    expect(
        (),
        message("what the model allows: {possible:;}", possible=allowed.describe()),
        holds=allowed.allows(observed),
        observed=observed.describe(),
    )
    look_into_one(cluster, backup, cluster.managers[-1])
    # A leader needs a majority's votes, and no manager votes for a log shorter than its own.
    electable = order[len(order) // 2 :]
    expect(
        (),
        message(
            "the restored state matches the backup of an electable manager: {machines:or}",
            machines=electable,
        ),
        holds=names in [in_backup(order, name) for name in electable],
        observed=message("present: {names:,}", names=sorted(names) or message("nothing")),
    )


def in_backup(order: Sequence[str], name: str) -> frozenset[str]:
    """Return the configs created before the manager `name` was stopped for its backup."""
    earlier = order[: order.index(name)]
    return frozenset([before(name), *map(before, earlier), *map(meanwhile, earlier)])


def look_into_one(cluster: Cluster, backup: Backup, machine: Machine) -> None:
    """Force a new cluster from one manager's backup, and check what that backup contains."""
    ForceNewClusterProcedure().restore_one(cluster, backup, machine)
    held = frozenset(configs(machine.engine))
    wanted, unwanted = in_backup([manager.name for manager in cluster.managers], machine.name), meanwhile(machine.name)
    expect(
        ("A12",),
        message(
            "{machine}'s backup contains what was created before it stopped, but not {meanwhile}",
            machine=machine,
            meanwhile=unwanted,
        ),
        holds=wanted <= held and unwanted not in held,
        observed=message("in this backup: {held:,}", held=sorted(held) or message("nothing")),
    )
