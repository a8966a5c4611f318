"""Additional setups. Each refutes a verdict that the pairs in `verdict_checks.claims` do not."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.overrides import ReplyOverride
from fakes.simulator.docker.settings import HOUR, SECOND
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks.claims import combine_setups, with_deviations
from fakes.verdict_checks.runner import Setup
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.lab.swarm.cluster import Cluster


def with_reply(pattern: str, answer: str = "") -> Setup:
    """Return a setup in which matching Docker commands print `answer`."""
    return _instead(ReplyOverride(pattern, answer))


def with_refusal(pattern: str, words: str = "not here") -> Setup:
    """Return a setup in which matching Docker commands fail."""
    return _instead(ReplyOverride(pattern, words, refused=True))


def _instead(other: ReplyOverride) -> Setup:
    def happens(world: Simulation, _: Cluster) -> None:
        world.instead.append(other)

    return happens


def stop_all_containers(world: Simulation, _: Cluster) -> None:
    """Stop all containers on every engine."""
    for daemon in world.daemons.values():
        daemon.containers.clear()


def expiry_is_30_days(world: Simulation, _: Cluster) -> None:
    """Set the certificate lifetime to 30 days without the scenario's knowledge."""
    leader = next(each for each in world.raft.running if each.leads)
    swarm = leader.store.cluster
    spec = {**swarm["Spec"], "CAConfig": {"NodeCertExpiry": 30 * 24 * HOUR * SECOND}}
    world.change(leader, [("cluster", swarm["ID"], {**swarm, "Spec": spec})])


@dataclass(frozen=True)
class SetupAtVerdict:
    """A setup that is applied only when the scenario reaches the verdict whose expectation starts with `at`."""

    at: str
    happens: Setup

    def begin(self, watch: VerdictHooks) -> Setup:
        """Return the initial setup, which makes `watch` apply this one at that verdict."""

        def happens(world: Simulation, cluster: Cluster) -> None:
            def before(_: tuple[str, ...], expected: str) -> None:
                if expected.startswith(self.at):
                    self.happens(world, cluster)

            watch.before_verdict = before

        return happens


# By the drill's name.
EXTRA_SETUPS: Mapping[str, Sequence[Setup | SetupAtVerdict]] = {
    "added": [
        with_deviations(Deviation.EVERY_STOP_COSTS_THE_LEADER),
        with_deviations(Deviation.MINORITY_LEADS),
        with_deviations(Deviation.TASKS_END_WITH_THE_LEADER),
        SetupAtVerdict("{added} has no leader", with_deviations(Deviation.TASKS_END_WITH_THE_LEADER)),
        SetupAtVerdict("after leaving and rejoining", with_deviations(Deviation.NO_RETURN)),
    ],
    "all but the state": [SetupAtVerdict("the manager keeps its identity", with_deviations(Deviation.NOBODY_FOLLOWS))],
    "another manager's log": [SetupAtVerdict("{victim} has none", with_reply("config ls .*"))],
    "beyond compose": [with_deviations(Deviation.COPIES_LACK_SECRETS), with_deviations(Deviation.COPIES_LACK_OBJECTS)],
    "demoted": [
        with_deviations(Deviation.INTERFACES_STAY),
        SetupAtVerdict("{member} is a manager again", with_deviations(Deviation.TASKS_ARE_SILENT)),
        SetupAtVerdict(
            "{member} runs its task again",
            combine_setups(stop_all_containers, with_deviations(Deviation.TASKS_NEVER_START)),
        ),
    ],
    "deployed again": [SetupAtVerdict("the stack is back", with_deviations(Deviation.TASKS_ARE_SILENT))],
    "expired": [with_deviations(Deviation.COPIES_LACK_OBJECTS)],
    "follower alone": [
        SetupAtVerdict("the manager starts after", with_deviations(Deviation.FOLLOWERS_GET_NOTHING)),
        SetupAtVerdict("the manager starts after", with_deviations(Deviation.FOLLOWERS_CATCH_UP_ONCE)),
    ],
    "forced": [
        with_deviations(Deviation.ALL_IS_WELL),
        with_deviations(Deviation.ANYBODY_CAN_GO),
        SetupAtVerdict("{chosen} reports the state", with_refusal("service ls --quiet")),
        SetupAtVerdict("{chosen} is the only manager", with_refusal("node ls .*")),
        SetupAtVerdict("the others join", with_deviations(Deviation.TASKS_ARE_SILENT)),
    ],
    "full flow": [with_deviations(Deviation.NETWORKS_CHANGE)],
    "hot": [with_reply(r"config create load(?![1-5] ).*")],
    "key while down": [SetupAtVerdict("the old key", with_refusal("swarm unlock", "invalid key"))],
    "left network": [with_deviations(Deviation.COPIES_LACK_OBJECTS)],
    "lifetime": [expiry_is_30_days],
    "locked restart": [
        with_reply("node ls"),
        SetupAtVerdict("the key unlocks", with_refusal("swarm unlock", "invalid key")),
        SetupAtVerdict("the node joins without", with_refusal("swarm unlock-key .*")),
    ],
    "locked restore": [
        with_deviations(Deviation.COPIES_LACK_OBJECTS),
        SetupAtVerdict(
            "the unlock key is not in the backup", with_reply("info .*", '{"LocalNodeState": "active", "Error": ""}')
        ),
    ],
    "log cut off": [SetupAtVerdict("{victim} has none", with_reply("config ls .*"))],
    "lost log": [with_deviations(Deviation.NO_RETURN)],
    "majority": [
        with_deviations(Deviation.FORCE_RENAMES),
        with_deviations(Deviation.ANYBODY_CAN_GO),
        with_deviations(Deviation.ALL_IS_WELL),
        with_reply("node ls --quiet"),
    ],
    "minority": [
        SetupAtVerdict("once the managers return", with_refusal("config ls .*")),
        SetupAtVerdict("once the managers return", with_deviations(Deviation.TASKS_ARE_SILENT)),
    ],
    "nested copy": [with_deviations(Deviation.COPIES_LACK_OBJECTS)],
    "new port": [
        SetupAtVerdict(
            "{joining} is told to contact", with_reply("info .*", '[{"NodeID": "x", "Addr": "10.213.0.11:2378"}]')
        )
    ],
    "new root": [with_deviations(Deviation.NO_RETURN)],
    "no certificates": [SetupAtVerdict("{victim} has none", with_reply("config ls .*"))],
    "prepared task": [with_reply("service update .*")],
    "rebalance": [with_refusal("service update .*")],
    "reinstalled": [with_deviations(Deviation.ALL_IS_WELL)],
    "rejoin": [
        SetupAtVerdict("a node that is not down", with_reply("node rm manager2")),
        SetupAtVerdict("a manager cannot be removed", with_reply("node rm manager2")),
        SetupAtVerdict("a node that is not down", with_refusal("node rm --force .*", "is not down")),
        with_reply("swarm join .*"),
    ],
    "restore one": [
        SetupAtVerdict("every manager shows the newest state", with_deviations(Deviation.FOLLOWERS_GET_NOTHING)),
        SetupAtVerdict("every manager shows the newest state", with_deviations(Deviation.FOLLOWERS_CATCH_UP_ONCE)),
        SetupAtVerdict("restoring every manager", with_deviations(Deviation.NOBODY_FOLLOWS)),
        SetupAtVerdict("restoring every manager", with_deviations(Deviation.TASKS_ARE_SILENT)),
    ],
    "rolling": [SetupAtVerdict("a leader is elected after the restore", with_deviations(Deviation.NOBODY_FOLLOWS))],
    "served": [
        SetupAtVerdict("as soon as all nodes are ready", with_deviations(Deviation.NOBODY_FOLLOWS)),
        SetupAtVerdict("as soon as all nodes are ready", with_deviations(Deviation.TASKS_ARE_SILENT)),
        with_deviations(Deviation.INTERFACES_STAY),
    ],
    "snapshots of all": [
        SetupAtVerdict("rolling every manager back", with_reply("swarm join-token .*", "SWMTKN-1-another")),
        SetupAtVerdict("rolling every manager back", with_deviations(Deviation.TASKS_ARE_SILENT)),
    ],
    "some, the newest wins": [
        SetupAtVerdict("a leader is elected after the restore", with_deviations(Deviation.NOBODY_FOLLOWS))
    ],
    "two addresses": [with_deviations(Deviation.NOBODY_FOLLOWS)],
    # The drills of `verdict_checks.unpaired`, which only these setups refute.
    "changed services": [
        with_deviations(Deviation.COPIES_LACK_OBJECTS),
        with_deviations(Deviation.COPIES_LACK_SECRETS),
        SetupAtVerdict("everything matches the backup", with_reply("exec .* cat .*", "rotated since" * 2)),
    ],
    "damaged restore": [with_deviations(Deviation.PUTTING_BACK_LOSES_A_FILE)],
    "disk full": [
        with_deviations(Deviation.FULL_DISKS_GIVE_NO_REASON),
        with_deviations(Deviation.LOGS_ARE_MENDED),
        with_deviations(Deviation.COPIES_LACK_OBJECTS),
    ],
    "empty tasks": [
        SetupAtVerdict(
            "with an empty database", combine_setups(stop_all_containers, with_deviations(Deviation.TASKS_NEVER_START))
        )
    ],
    "even": [with_deviations(Deviation.NOBODY_FOLLOWS), with_deviations(Deviation.MINORITY_LEADS)],
    "for a while": [
        SetupAtVerdict("once the managers return", with_deviations(Deviation.TASKS_ARE_SILENT)),
        with_deviations(Deviation.NETWORKS_CHANGE),
    ],
    "leader alone": [
        with_deviations(Deviation.OLD_LOGS_WIN),
        SetupAtVerdict("all managers are ready although", with_deviations(Deviation.NOBODY_FOLLOWS)),
        SetupAtVerdict("all managers are ready although", with_deviations(Deviation.FOLLOWERS_CATCH_UP_ONCE)),
    ],
    "new root since": [
        SetupAtVerdict("the backup's join tokens", with_reply("swarm join-token .*", "SWMTKN-1-another")),
        with_deviations(Deviation.ALL_IS_WELL),
        with_deviations(Deviation.NO_RETURN),
    ],
    "new tokens": [
        SetupAtVerdict("the backup's join tokens", with_reply("swarm join-token .*", "SWMTKN-1-another")),
        SetupAtVerdict("every node is ready", with_reply("config ls .*")),
    ],
    "same paths": [with_deviations(Deviation.PUTTING_BACK_LOSES_A_FILE), with_deviations(Deviation.FORCE_RENAMES)],
    "served by size": [
        with_deviations(Deviation.NAMES_COME_LATE),
        SetupAtVerdict("after {restart} all nodes", with_deviations(Deviation.NOBODY_FOLLOWS)),
        with_deviations(Deviation.COPIES_LACK_OBJECTS),
    ],
    "snapshot of one": [
        with_deviations(Deviation.OLD_LOGS_WIN),
        SetupAtVerdict("every manager shows the newest state", with_deviations(Deviation.FOLLOWERS_GET_NOTHING)),
    ],
    "snapshots apart": [with_deviations(Deviation.ROLLING_BACK_CHANGES_NOTHING)],
    "with a backup": [with_deviations(Deviation.COPIES_LACK_OBJECTS)],
}
