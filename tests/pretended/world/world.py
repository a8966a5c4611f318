"""The pretended world: machines with engines, the swarm on them, the time that passes, and who has died."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from threading import RLock

from pretended.clock import PretendedTime
from pretended.world.daemon import PACE, Daemon
from pretended.world.deaths import Death
from pretended.world.docker import client
from pretended.world.docker.instead import Instead
from pretended.world.docker.networks import VXLAN
from pretended.world.docker.services import MADE
from pretended.world.identity import MANAGER
from pretended.world.lies import Lie
from pretended.world.orchestrator import TASK, Round
from pretended.world.raft import NoLeader, Raft, Replica
from pretended.world.shell import disk, line, service
from pretended.world.wal import Change, Log, Object
from swarmdrill.base.messages import said
from swarmdrill.base.waiting import Clock
from swarmdrill.machines.ssh import CommandTimeout, Completed, MachineUnreachable

# Who knows the lines that are typed: each module makes its own known as it is imported.
TYPED = (disk, service)
# A swarm comes to rest in fewer rounds than this, or never.
MOST_ROUNDS = 20
# How long a command takes on a machine that is starved.
STARVED_SECONDS = 15
# How much of a load a swarm takes while one other command runs.
AT_ONCE = 4


class World:
    """Everything that is pretended. `pace` scales the time-outs of whoever waits for it.

    `unknown` are the commands that it was asked and does not know.
    """

    def __init__(self, time: PretendedTime, addresses: dict[str, str]) -> None:
        self.pace = Clock(PACE)
        self.unknown: list[str] = []
        self.dead: dict[str, Death] = {}
        self._time, self._began = time, time.now
        self._lock = RLock()
        # The moment after which nothing more has happened.
        self._rested: tuple[object, ...] = ()
        self._greeted: set[tuple[str, float]] = set()
        # Parts in a swarm, by their engine and their beginning, that another engine has already, and the leader heard.
        self._mistaken: set[tuple[str, float]] = set()
        self.lies: set[Lie] = set()
        self.raft = Raft(self.listening, list(addresses), self.lies)
        self.daemons = {name: Daemon(name, address, self.raft, self.lies) for name, address in addresses.items()}
        # What is typed again and again until a file is there, by that: who types it, the line, how often it was.
        self.loads: dict[str, tuple[str, str, int]] = {}
        # Whatever users have made, by its kind and id.
        self.made: dict[tuple[str, str], Object] = {}
        self.instead: list[Instead] = []
        self.volumes_kept: dict[str, set[str]] = {}
        # Who was the first to have an address beside its own.
        self.owners: dict[str, str] = {}

    @property
    def now(self) -> float:
        """Seconds since this world began."""
        return (self._time.now - self._began) / PACE

    def listening(self, address: str) -> Replica | None:
        """The manager at `ADDRESS:PORT`."""
        host, _, port = address.partition(":")
        for daemon in self.daemons.values():
            if self.dead.get(daemon.name) is Death.CUT_OFF:
                continue
            if Lie.ADDRESSES_ARE_OF_ONE_MACHINE in self.lies and self.owners.get(host, daemon.name) != daemon.name:
                continue
            if host in daemon.addresses and port == str(daemon.port) and daemon.part:
                return daemon.part.replica
        return None

    def load(self) -> None:
        """Type once more what is typed again and again."""
        for file, (name, typed, number) in tuple(self.loads.items()):
            self.loads[file] = name, typed, number + 1
            with suppress(client.Refused):
                words = typed.replace("$n", str(number)).split()
                client.answer(self, self.daemons[name], words, stdin=str(number))

    @contextmanager
    def at(self, name: str, line: str, timeout: float) -> Iterator[Daemon]:
        """Be at the machine of that name with a command, alone in the world, and after all that has happened.

        Raises MachineUnreachable, or CommandTimeout after `timeout` seconds, where the machine has died that way.
        """
        with self._lock:
            if self._rested != self._moment:
                self.tick()
            if self.dead.get(name) is Death.UNREACHABLE:
                raise MachineUnreachable(said("{name} cannot be reached by ssh: no route to host", name=name))
            starved = self.dead.get(name) is Death.STARVED and timeout < STARVED_SECONDS
            if starved or self.dead.get(name) is Death.HANGS:
                self._time.sleep(timeout * PACE)
                raise CommandTimeout(
                    said("{name}: timed out after {seconds:.0f} s: {line}", name=name, seconds=timeout, line=line)
                )
            try:
                yield self.daemons[name]
            except client.NotPretended as problem:
                self.unknown.append(str(problem))
                raise
            for _ in range(AT_ONCE if self.loads else 0):
                self.load()
            if self._rested != self._moment:
                self.tick()

    def run(self, name: str, command: str, timeout: float, stdin: str) -> Completed:
        """Type a line into the machine's shell."""
        with self.at(name, command, timeout) as daemon:
            return line.run(self, daemon, command, stdin)

    def start(self, daemon: Daemon) -> None:
        """Start an engine; who has killed it once does so again."""
        daemon.start(self.now)
        if self.dead.get(daemon.name) is Death.KILLED:
            daemon.kill(self.now)

    def die(self, name: str, way: Death) -> None:
        """Let a machine die, from now on."""
        with self._lock:
            self.dead[name] = way
            daemon = self.daemons[name]
            match way:
                case Death.CUT_OFF:
                    self.raft.review(self.now)
                case Death.UNREACHABLE | Death.HANGS | Death.KILLED:
                    daemon.kill(self.now)
                case Death.FULL_DISK:
                    daemon.files.full = True
                case Death.NO_IMAGE:
                    daemon.images.clear()

    def change(self, leader: Replica, changes: Sequence[Change]) -> None:
        """Write to a swarm's state. Raises Refused where it has no leader."""
        self.made |= {(kind, id_): found for kind, id_, found in changes if found and kind in (*MADE, "content")}
        try:
            self.raft.change(leader, changes, self.now)
        except NoLeader:
            raise client.Refused(client.LEADERLESS) from None

    def take_role(self, node: str, role: str, leader: Replica | None = None) -> None:
        """A node gets another certificate, and is a manager or none from now on."""
        for daemon in self.daemons.values():
            if daemon.part and daemon.part.identity.node == node:
                daemon.certify(replace(daemon.part.identity, role=role))
                daemon.demoted = role != MANAGER
                if leader is None:
                    daemon.step_down(self.now)
                elif Lie.PROMOTION_IS_A_WORD not in self.lies:
                    daemon.manage(Log([], 0, 0), self.now, leader.members)

    @property
    def _moment(self) -> tuple[object, ...]:
        """What makes something happen by itself: time that has passed, an entry, an engine that came or went."""
        logs = [len(each.entries) for each in self.raft.running]
        return self._time.now, *logs, *[(each.starts, each.runs, each.part is None) for each in self.daemons.values()]

    def swarm_of(self, daemon: Daemon) -> Replica | None:
        """Who leads the swarm that the engine takes part in, and hears it."""
        leaders = [each for each in self.raft.running if each.leads]
        return next((each for each in leaders if daemon in self._engines(each).values()), None)

    def tick(self) -> None:
        """Let everything happen whose time has come."""
        self.raft.tick(self.now)
        for leader in [each for each in self.raft.running if each.leads]:
            self._orchestrate(leader)
        if Lie.TASKS_END_WITH_THE_LEADER in self.lies:
            for daemon in self.daemons.values():
                if daemon.part and self.swarm_of(daemon) is None:
                    daemon.containers.clear()
        self._rested = self._moment

    def _orchestrate(self, leader: Replica) -> None:
        if (leader.id, leader.since) not in self._greeted:
            self._greeted.add((leader.id, leader.since))
            nodes = leader.store.all("node")
            unknown = [
                ("node", each["ID"], {**each, "Status": {**each["Status"], "State": "unknown"}}) for each in nodes
            ]
            self.raft.change(leader, [*unknown, *self._lied(leader)], self.now)
        if Lie.STRANGERS_ARE_TAKEN_IN in self.lies:
            self._take_in_strangers(leader)
        if Lie.COPIES_ARE_TOLD_APART not in self.lies:
            self._mistake_copies(leader)
        for _ in range(MOST_ROUNDS):
            if not leader.leads:
                return
            changes = Round(leader.store, leader.since, self._engines(leader), self.now, self.lies).go()
            if not changes:
                return
            self.raft.change(leader, changes, self.now)
        raise AssertionError("the pretended swarm does not come to rest")

    def _lied(self, leader: Replica) -> list[Change]:
        """What a new leader changes that none does."""
        if Lie.WORKERS_BEGIN_ANEW in self.lies:
            for daemon in self._engines(leader).values():
                daemon.containers.clear()
        if Lie.NETWORKS_CHANGE not in self.lies:
            return []
        found = leader.store.all("network")
        return [
            ("network", each["ID"], {**each, "Options": {VXLAN: str(int(each["Options"][VXLAN]) + 100)}})
            for each in found
        ]

    def _mistake_copies(self, leader: Replica) -> None:
        """Hear from an engine with a node's certificate that the node's tasks do not run, and have them ended there."""
        engines = self._engines(leader)
        for copy in self.daemons.values():
            own = copy.runs and copy.part and engines.get(copy.part.identity.node)
            if copy.part and own and own is not copy and (copy.name, copy.part.since) not in self._mistaken:
                self._mistaken.add((copy.name, copy.part.since))
                own.containers = {id_: each for id_, each in own.containers.items() if TASK not in each.labels}

    def _take_in_strangers(self, leader: Replica) -> None:
        """Make members of the managers that know this one, and that it does not know."""
        for replica in [each for each in self.raft.running if each.leader is None and leader.id in each.members]:
            if replica.id not in leader.members:
                node = self.daemons[replica.machine].part
                assert node is not None
                own = replica.store.get("node", node.identity.node)
                address = {"Addr": replica.members[replica.id]}
                self.raft.change(leader, [("node", node.identity.node, own), ("member", replica.id, address)], self.now)

    def _engines(self, leader: Replica) -> dict[str, Daemon]:
        """The engines that belong to the leader's swarm and can tell it so, by node id."""
        root = leader.store.cluster["TLSInfo"]["TrustRoot"].removeprefix("root CA ")
        return {
            daemon.part.identity.node: daemon
            for daemon in self.daemons.values()
            if daemon.runs
            and (daemon.name == leader.machine or self.dead.get(daemon.name) is not Death.CUT_OFF)
            and daemon.part
            and daemon.part.identity.root == root
            and (daemon.part.replica is None or self.raft.leader_of(daemon.part.replica) is leader)
        }
