"""Change the Docker version of lab machines while keeping their state, all at once or one manager at a time."""

import time
from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.host.tools import parse_version
from swarmdrill._internal.lab.machines import registry, vagrant
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.planning import prepare_engine
from swarmdrill._internal.lab.swarm.api.lists import NODES
from swarmdrill._internal.lab.swarm.boot import require_version
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, short_error
from swarmdrill._internal.observe import heartbeat_race
from swarmdrill._internal.observe.leadership import LeaderWatch

# Covers stopping the leader (up to 11 s) and two SwarmKit election timeouts (10 to 20 s each), in case of a split vote.
LEADERLESS_SECONDS = 60


@dataclass(frozen=True)
class EngineChange:
    before: str
    after: str

    def describe(self) -> Message:
        return message("{before} to {after}", before=self.before, after=self.after)


def upgrade_to_newest(version: str) -> EngineChange:
    """Return the upgrade from `version` to the newest built-in release. Raises UsageProblem if `version` is unknown.

    For the newest release itself, the upgrade starts at its predecessor. A still newer `version` becomes the target.
    """
    *older, newest = releases.builtin_releases()
    releases.find_release(version)  # raises if it is unknown
    if parse_version(version) > parse_version(newest):
        return EngineChange(before=newest, after=version)
    return EngineChange(before=older[-1] if version == newest else version, after=newest)


def downgrade_from_newest(version: str) -> EngineChange:
    change = upgrade_to_newest(version)
    return EngineChange(before=change.after, after=change.before)


def upgrade_from_oldest(target: str, min_major_version: int = 0) -> EngineChange:
    """Return the upgrade from the oldest built-in release to `target`. Raises UsageProblem if `target` is unknown.

    If `target` is the oldest release or its major version is below `min_major_version`, upgrade instead to the first
    release after the oldest that has at least that major version.
    """
    oldest, *newer = releases.builtin_releases()
    releases.find_release(target)  # raises if it is unknown
    candidates = [version for version in newer if int(version.partition(".")[0]) >= min_major_version]
    is_target_usable = target in candidates or parse_version(target) > parse_version(newer[-1])
    return EngineChange(before=oldest, after=target if is_target_usable else candidates[0])


def prepare_engine_image(cluster: Cluster, version: str) -> str:
    """Build the machine image for a Docker version if it is missing, and return its name. Raises LabBroken."""
    provider = registry.provider_of_lab(cluster.lab)
    try:
        return prepare_engine(provider, releases.find_release(version))
    except UsageProblem as problem:
        reason = message("cannot create a node with Docker {version}: {problem}", version=version, problem=problem)
        raise LabBroken(reason) from problem


def change_engine(cluster: Cluster, machines: Sequence[Machine], version: str) -> None:
    """Stop Docker on `machines`, switch them to `version`, and wait until their engines answer.

    As with a package upgrade, the data root, images, names, addresses and engine logs are kept. Raises LabBroken if a
    machine cannot be recreated, and ConditionNotMet if an engine does not start on the existing state.
    """
    names = [machine.name for machine in machines]
    image = prepare_engine_image(cluster, version)
    with trace.phase("{names:,}: switch to Docker {version}", names=names, version=version):
        cluster.stop_docker(machines)
        logs = cluster.on_each(lambda machine: machine.saved_log(), machines)  # the machines are recreated below
        cluster.disconnect(machines)
        cluster.lab.plan_engine(names, version, image)  # tells Vagrant which image to boot
        vagrant.recreate_machines(cluster.lab, names, cluster.clock)
        cluster.on_each(lambda machine: machine.keep_log(logs[machine.name]), machines)
        for machine in machines:
            machine.taken.discard(InjectedFault.ENGINE)  # clear the record that Docker was stopped on purpose
        cluster.wait_engines(machines)
        cluster.on_each(lambda machine: require_version(machine.engine, version), machines)


@dataclass(frozen=True)
class ManagerUpgrade:
    """The result of upgrading one manager while the others run."""

    machine: str
    seconds: float  # from its stop until all managers were ready
    leaderless_seconds: float | None  # None if there was no election
    problem: Message  # the unmet condition; empty if the manager rejoined
    workarounds: tuple[Message, ...] = ()  # for Docker bugs that any restart can meet

    def is_stuck(self, max_leaderless_seconds: float) -> bool:
        """Return whether the manager did not rejoin, or the others had no leader for too long."""
        return bool(self.problem) or (self.leaderless_seconds or 0.0) > max_leaderless_seconds

    def describe(self) -> Message:
        return join_messages([self._describe_return(), *self.workarounds])

    def _describe_return(self) -> Message:
        election = message("no election")
        if self.leaderless_seconds is not None:
            election = message("new leader after {seconds:.1f} s", seconds=self.leaderless_seconds)
        machine, seconds = self.machine, self.seconds
        if self.problem:
            return message(
                "{machine} is not back after {seconds:.1f} s, {election}: {problem}",
                machine=machine,
                seconds=seconds,
                election=election,
                problem=self.problem,
            )
        return message(
            "{machine} is back after {seconds:.1f} s, {election}", machine=machine, seconds=seconds, election=election
        )


def upgrade_manager(cluster: Cluster, machine: Machine, version: str) -> ManagerUpgrade:
    """Switch one manager to `version` while the others run, and wait until all are ready again.

    Every manager must list it with the new version, which proves that it rejoined. Raises LabBroken if the machine
    cannot be recreated.
    """
    others = [manager for manager in cluster.managers if manager != machine]
    leader_watch = LeaderWatch.start(others)
    started = time.monotonic()
    workarounds: list[Message] = []

    def restart(each: Machine) -> None:
        workarounds.append(heartbeat_race.describe_workaround(each))
        each.stop_docker()
        each.start_docker()

    def switch_and_rejoin() -> Message:
        change_engine(cluster, [machine], version)
        wait_for_listed_version(cluster, machine, version)
        heartbeat_race.wait_ready_with_workaround(cluster, restart)
        return NO_MESSAGE

    _, problem = try_wait(switch_and_rejoin)  # NO_MESSAGE, or the condition that was not met
    seconds = time.monotonic() - started
    return ManagerUpgrade(machine.name, seconds, leader_watch.leaderless_seconds(), problem, tuple(workarounds))


def max_leaderless_seconds(cluster: Cluster) -> float:
    return cluster.clock.seconds(LEADERLESS_SECONDS)


def wait_for_listed_version(cluster: Cluster, machine: Machine, version: str) -> None:
    """Wait until all managers list the machine with `version`. Raises ConditionNotMet after 120 s (more if slow)."""

    def describe_mismatch(manager: Machine) -> Message:
        """Return what the manager lists instead of `version`, or NO_MESSAGE if it lists that."""
        why = message("read the engine version of {machine}", machine=machine)
        try:
            nodes = manager.engine.listed(NODES, why=why).rows()
        except DaemonError as problem:
            return message("{manager} reports: {words}", manager=manager, words=short_error(problem.stderr))
        listed_version = "".join(node["EngineVersion"] for node in nodes if node["Hostname"] == machine.name)
        if listed_version.split("+")[0] == version:  # ignores a suffix such as Debian's "+dfsg1"
            return NO_MESSAGE
        if not listed_version:
            return message("{manager} lists no version for {machine}", manager=manager, machine=machine)
        return message(
            "{manager} lists {machine} with {version}", manager=manager, machine=machine, version=listed_version
        )

    condition = message("every manager lists {machine} with Docker {version}", machine=machine, version=version)
    cluster.wait_for_each(condition, describe_mismatch, seconds=ELECTION_SECONDS, last_words=cluster.describe_views)
