"""Autolock: which key unlocks a manager after a restart, a key rotation or a restore."""

from functools import partial

import pytest

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import wait_everywhere, wait_nowhere
from swarmdrill._internal.members import autolock, membership
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state_markers import (
    BACKED_UP_MARKER,
    NEWEST_MARKER,
    make_newest_state,
    make_old_state,
)
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.steps import DocumentSteps
from swarmdrill._internal.pytestplugin.markers import case, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.unlocking import UnlockingSteps


@scenario(
    id="locked-manager-restarts",
    revision=1,
    title=message("A manager of a locked swarm restarts"),
    claims=("L1", "L2", "L3"),
    severity="critical",
)
def test_locked_manager_restarts(cluster: Cluster) -> None:
    """Restart a manager of a locked swarm: only the correct key unlocks it.

    A joining node needs no key. The key can be read only while there is a quorum.
    """
    leader, restarted, other = cluster.managers_leader_first()
    autolock.set_autolock(leader, enabled=True)
    key = autolock.read_unlock_key(leader)

    with phase("restart the engine of {restarted}", restarted=restarted):
        restarted.stop_docker()
        membership.wait_down(cluster, leader, restarted)
        restarted.start_docker()
        answer = autolock.wait_locked(cluster, [restarted])
    replies = autolock.try_management_commands(restarted)
    expect(
        ("L1",),
        message("reads and writes are refused until the manager is unlocked"),
        holds=all(reply.refused("unlock") for reply in replies),
        observed=message("{answer}; {replies:;}", answer=answer, replies=[reply.describe() for reply in replies]),
    )
    wrong = autolock.unlock(restarted, autolock.WRONG_KEY)
    expect(("L1",), message("a wrong key is refused"), holds=wrong.refused("invalid key"), observed=wrong.describe())
    with expecting(("L1",), message("the key unlocks the manager, and it works again")) as seen:
        seen.append(autolock.unlock(restarted, key).describe())
        autolock.wait_unlocked(cluster, [restarted])
        cluster.wait_ready()
        replies = autolock.try_management_commands(restarted)
        seen += [reply.describe() for reply in replies]
        require(
            message("requests are accepted again"),
            holds=all(reply.succeeded for reply in replies),
            observed=join_messages(seen),
        )

    with phase("{other} leaves the swarm and rejoins", other=other):
        membership.demote(other, through=leader).or_raise()
        membership.wait_until_worker(cluster, leader, other)
        membership.leave(other).or_raise()
        membership.remove(other.name, through=leader, force=True).or_raise()
        joined = membership.join_with_token(other, membership.read_join_tokens(leader).manager, leader)
    with expecting(("L2",), message("the node joins without an unlock key")) as seen:
        seen.append(joined.describe())
        cluster.wait_ready()

    told = autolock.request_unlock_key(leader)
    expect(("L3",), message("the key can be read with a quorum"), holds=told.succeeded, observed=told.describe())
    engines.kill_engines(cluster, [restarted, other])
    with expecting(("L3",), message("the key cannot be read without a quorum")) as seen:
        seen.append(autolock.wait_key_refused(cluster, leader))


@scenario(
    id="key-rotated-while-down", revision=1, title=message("The key is rotated while a manager is down"), claims=("L4",)
)
def test_key_rotated_while_down(cluster: Cluster) -> None:
    """Rotate the unlock key while a manager is down: that manager accepts the old key, not the new one."""
    leader, away = cluster.managers_leader_first()[:2]
    autolock.set_autolock(leader, enabled=True)
    old = autolock.read_unlock_key(leader)
    with phase("rotate the key while {away} is down", away=away):
        away.stop_docker()
        new = autolock.rotate_key(leader)
        membership.wait_down(cluster, leader, away)
        away.start_docker()
        autolock.wait_locked(cluster, [away])
    refused = autolock.unlock(away, new)
    expect(
        ("L4",), message("the new key is refused"), holds=refused.refused("invalid key"), observed=refused.describe()
    )
    with expecting(("L4",), message("the old key unlocks the manager")) as seen:
        seen.append(autolock.unlock(away, old).describe())
        autolock.wait_unlocked(cluster, [away])
        cluster.wait_ready()


@scenario(
    id="restore-locked",
    revision=1,
    title=message("Restore a locked swarm"),
    claims=("A10", "E5", "libnetwork#1765", "moby#34864"),
    severity="critical",
    restarts=2,
)
@pytest.mark.parametrize("key", ["same", "rotated"])
def test_restore_locked(cluster: Cluster, key: str) -> None:
    """Restore a locked swarm: it needs the unlock key from backup time, even if the key was rotated later.

    The key is not in the backup, so keeping only the newest key makes older backups unusable. Service availability is
    checked before the backup, after it and after the restore. Either unlock can trigger moby#34864.
    """
    leader = cluster.leader()
    autolock.set_autolock(leader, enabled=True)
    then = autolock.read_unlock_key(leader)
    procedure = DocumentProcedure(UnlockingSteps(DocumentSteps(), then))
    make_old_state(cluster)
    users = AvailabilityProbe.of(cluster)
    # Autolock stays on, because switching it off and on would create a new key.
    with users.served_after_unlock(message("the backup"), partial(autolock.unlock_managers, cluster, then)):
        backup = procedure.backup(cluster)
    make_newest_state(cluster)
    now = autolock.rotate_key(cluster.leader()) if key == "rotated" else then

    with phase("restore every manager"):
        procedure.replace_state_directories(cluster, backup)
        cluster.start_docker()
    with expecting(
        ("E5",), message("the unlock key is not in the backup: no file contains it, and every manager asks for it")
    ) as seen:
        held = cluster.on_each(
            lambda each: autolock.files_containing_key(each, backup.directory, then), cluster.managers
        )
        found = join_messages(
            (message("{machine}: {files:,}", machine=name, files=paths) for name, paths in held.items())
        )
        require(message("no file in the backup contains the key"), holds=not any(held.values()), observed=found)
        seen.append(message("no file in {directory} contains the key", directory=backup.directory))
        seen.append(answer := autolock.wait_locked(cluster, cluster.managers))
    wrong = autolock.unlock(cluster.managers[0], autolock.WRONG_KEY if now == then else now)
    expect(
        ("A10",),
        message("a made-up key is refused") if now == then else message("a key created after the backup is refused"),
        holds=wrong.refused("invalid key"),
        observed=message("{answer}; {wrong}", answer=answer, wrong=wrong.describe()),
    )
    # A10 is about the key. A service outage fails this scenario but refutes no claim (docs/docker-behaviour.md).
    with users.served_after_unlock(message("every manager was opened")):
        with expecting(
            ("A10",), message("the key from backup time unlocks every manager, and the old state is back")
        ) as seen:
            # Unlock all in parallel: an unlock returns only once there is a leader, which needs a majority.
            replies = cluster.on_each(lambda machine: autolock.unlock(machine, then), cluster.managers)
            seen += [reply.describe() for reply in replies.values()]
            cluster.wait_ready()
            wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
            wait_nowhere(cluster, f"config/{NEWEST_MARKER}")
        told = autolock.read_unlock_key(cluster.leader())
        # Removing stale overlay interfaces may restart an engine, which must then not be locked.
        autolock.set_autolock(cluster.leader(), enabled=False)
    expect(
        (),
        message("the restored swarm has the backup's unlock key again"),
        holds=told == then,
        observed=message("the key is the same") if told == then else message("the key is different"),
    )


@scenario(
    id="autolock-switched-after-the-backup",
    revision=1,
    title=message("Autolock is toggled after the backup"),
    claims=("A10", "A15"),
    restarts=2,
)
@pytest.mark.parametrize("later", [case("on", id="on", claims=("A15",)), case("off", id="off", claims=("A10",))])
def test_autolock_switched_after_the_backup(cluster: Cluster, procedure: DocumentProcedure, later: str) -> None:
    """Toggle autolock after the backup: the restore brings back the setting from backup time.

    When autolock is enabled, managers encrypt their logs with new keys (swarmkit manager/deks.go). After the restore
    they use the keys from backup time.
    """
    make_old_state(cluster)
    if later == "on":
        expect_open(cluster, procedure)
    else:
        expect_locked(cluster, procedure)


def expect_open(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Enable autolock after the backup. The restored swarm must be unlocked and use the backup's log keys."""
    before = cluster.on_each(autolock.raft_key_digest, cluster.managers)
    backup = procedure.backup(cluster)
    make_newest_state(cluster)
    autolock.set_autolock(cluster.leader(), enabled=True)
    with phase("restore every manager"):
        procedure.replace_state_directories(cluster, backup)
        cluster.start_docker()
    with expecting((), message("no manager asks for a key, because the backup predates autolock")) as seen:
        seen.append(autolock.wait_unlocked(cluster, cluster.managers))
        cluster.wait_ready()
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
    now = cluster.on_each(autolock.raft_key_digest, cluster.managers)
    changed = [name for name, digest in now.items() if digest != before[name]]
    expect(
        ("A15",),
        message("every manager's log is encrypted with the key that it had when the backup was made"),
        holds=not changed,
        observed=message("a different key on {machines:,}", machines=changed)
        if changed
        else message("the same key digest on {machines:,}", machines=now),
    )


def expect_locked(cluster: Cluster, procedure: DocumentProcedure) -> None:
    """Disable autolock after the backup. The restored swarm must be locked with the key from backup time."""
    leader = cluster.leader()
    autolock.set_autolock(leader, enabled=True)
    key = autolock.read_unlock_key(leader)
    backup = DocumentProcedure(UnlockingSteps(procedure.steps, key)).backup(cluster)
    make_newest_state(cluster)
    autolock.set_autolock(cluster.leader(), enabled=False)
    with phase("restore every manager"):
        procedure.replace_state_directories(cluster, backup)
        cluster.start_docker()
    with expecting(("A10",), message("every manager is locked and accepts the key from backup time")) as seen:
        seen.append(autolock.wait_locked(cluster, cluster.managers))
        replies = cluster.on_each(lambda machine: autolock.unlock(machine, key), cluster.managers)
        seen += [reply.describe() for reply in replies.values()]
        cluster.wait_ready()
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
