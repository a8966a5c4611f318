"""What is done with whole machines: kept as they are, put back to that, and given another engine."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from pretended.world.daemon import Container, Part
from pretended.world.deaths import Death
from pretended.world.files import Files
from pretended.world.lies import Lie
from pretended.world.raft import Replica
from pretended.world.world import World
from swarmdrill.machines.build.releases import EngineRelease


@dataclass(frozen=True)
class Kept:
    """A machine as it was: its disk, its containers, and its engine's part in the swarm, memory included.

    `leader` is whom its manager followed, by the id in Raft.
    """

    disk: Files
    containers: dict[str, Container]
    part: Part | None
    leader: str


class PretendedLab:
    """What `members.upgrade` asks of a lab, of its provider and of Vagrant."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._version = ""

    def can(self, capability: str) -> tuple[bool, str]:
        """As a provider of a lab: its machines can do nothing but what all can."""
        return False, f"no {capability} in a pretended world"

    def prepare(self, release: EngineRelease) -> str:
        """As a provider's."""
        return f"an image with {release.version}"

    def plan_engine(self, names: Sequence[str], version: str, made_from: str) -> None:
        """As a lab's."""
        self._version = version

    def exchange(self, names: Sequence[str]) -> None:
        """Machines of the same names and disks, with the engine that is planned."""
        for name in names:
            daemon = self._world.daemons[name]
            daemon.version, daemon.exchanged = self._version, True
            self._world.start(daemon)


class PretendedHypervisor:
    """As `machines.hypervisor.LabHypervisor`."""

    there = True

    def __init__(self, world: World) -> None:
        self.lab = PretendedLab(world)
        self._world = world
        self._kept: dict[tuple[str, str], Kept] = {}

    def save(self, name: str, machines: Sequence[str]) -> None:
        """As the real one's."""
        for machine in machines:
            daemon = self._world.daemons[machine]
            replica = daemon.part.replica if daemon.part else None
            leader = self._world.raft.leader_of(replica) if replica else None
            self._kept[name, machine] = Kept(
                daemon.files.as_they_are(), dict(daemon.containers), _copy(daemon.part), leader.id if leader else ""
            )

    def restore(self, name: str, machines: Sequence[str]) -> None:
        """Put machines back. All together go on as they were.

        One alone hears nobody, since its connections are of another time: it stands for election in vain, and has a
        higher term than the others when they hear of each other. If it led, it goes on in its term at first
        (docs/findings.md).
        """
        world, raft = self._world, self._world.raft
        if Lie.ROLLING_BACK_CHANGES_NOTHING in world.lies:
            return
        back: dict[str, Replica] = {}
        for machine in machines:
            daemon, kept = world.daemons[machine], self._kept[name, machine]
            if daemon.part and daemon.part.replica:
                raft.running.remove(daemon.part.replica)
            daemon.files, daemon.containers = kept.disk.as_they_are(), dict(kept.containers)
            # A lab that has died stays dead (`World.die`): the host has no room for this disk either.
            daemon.files.full |= world.dead.get(machine) is Death.FULL_DISK
            daemon.part = _copy(kept.part)
            if daemon.part and (replica := daemon.part.replica):
                raft.running.append(replica)
                back[replica.id] = replica
        for machine in machines:
            part = world.daemons[machine].part
            if part and part.replica:
                alone = len(back) < len(raft.running)
                if alone and self._kept[name, machine].leader == part.replica.id:
                    self._write_on(part.replica)
                part.replica.leader = None if alone else back.get(self._kept[name, machine].leader)
                part.replica.term = max(each.term for each in raft.running) + 1 if alone else part.replica.term
        raft.review(world.now)

    def _write_on(self, leader: Replica) -> None:
        """It writes what a leader always writes, that a node is ready, where the others have another entry by now."""
        world = self._world
        if Lie.TERMS_END_WITH_A_ROLLBACK in world.lies or any(each.term > leader.term for each in world.raft.running):
            return
        node = leader.store.ids("node")[0]
        leader.leader = leader
        world.raft.change(leader, [("node", node, leader.store.get("node", node))], world.now)


def _copy(part: Part | None) -> Part | None:
    """The same part in a swarm; a manager has a log and a memory of its own."""
    if part is None or part.replica is None:
        return part and replace(part)
    old = part.replica
    new = replace(old, entries=list(old.entries), matches=dict(old.matches), store=type(old.store)(), leader=None)
    return replace(part, replica=new)
