"""The engine of one machine: it starts on what lies on the disk, runs containers, logs, and ends in several ways."""

import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta

from pretended.world import directory, wal
from pretended.world.directory import LOG_FILE, SWARM
from pretended.world.files import File, Files
from pretended.world.identity import BEGIN, MANAGER, Identity, hex_of
from pretended.world.lies import Lie
from pretended.world.raft import Raft, Replica

# Waits take a hundredth of their time, and so long is a second of a pretended world.
PACE = 0.01
IMAGE = "nginx:latest"
ENGINE_ID, SETTINGS = "/var/lib/docker/engine-id", "/etc/docker/daemon.json"
CANNOT_START = "manager stopped: can't initialize raft node: "
NINETY_DAYS = 90


@dataclass
class Container:
    """A container that runs, of a task or of nobody; `files` is what it sees at which path.

    One of nobody's has a `name`, and is on a `network`.
    """

    id: str
    labels: Mapping[str, str]
    files: Mapping[str, str] = field(default_factory=dict)
    name: str = ""
    network: str = ""
    registered: bool = True

    @property
    def process(self) -> int:
        """Its first process, by the id on the machine."""
        return int(self.id[:4], 16) + 2

    @property
    def address(self) -> str:
        """On its service's network: no other container has it."""
        return f"10.0.{int(self.id[:2], 16)}.{int(self.id[2:4], 16)}"


@dataclass
class Part:
    """An engine's part in a swarm. `replica` is there where it is a manager; `error` is why it takes no part."""

    identity: Identity
    since: float
    replica: Replica | None = None
    error: str = ""
    locked: bool = False
    unlocked: bool = False


class Daemon:
    """dockerd on one machine, and the machine's disk, addresses and clock."""

    def __init__(self, name: str, address: str, raft: Raft, lies: set[Lie]) -> None:
        self.name, self.address = name, address
        self.addresses, self.port = {address}, 2377
        self.files = Files()
        self.images = {IMAGE}
        self.volumes: set[str] = set()
        self.containers: dict[str, Container] = {}
        # By service: a container that waits for its start, and in which of the engine's lives it was created.
        self.prepared: dict[str, tuple[Container, int]] = {}
        # Networks of a swarm that it has left, until it starts anew.
        self.left: set[str] = set()
        self.log = ""
        self.runs = False
        self.starts, self.freed = 0, False
        self.version, self.exchanged = "26.1.5", False
        # systemd's words: loaded or masked; active, inactive or failed.
        self.unit, self.state = "loaded", "inactive"
        self.part: Part | None = None
        # By how many seconds the machine's clock is wrong.
        self.ahead = 0.0
        self._began = time.time()
        self.demoted = self.was_member = False
        # Who the engine was last, in which swarm.
        self.known: Identity | None = None
        self._raft, self._lies = raft, lies

    def says(self, message: str, now: float, level: str = "info") -> None:
        """Write a line into the log, as logrus does."""
        at = datetime.fromtimestamp(self.clock(now), UTC)
        self.log += f'time="{at:%Y-%m-%dT%H:%M:%S.%f}000Z" level={level} msg="{message}" module=node\n'

    def clock(self, now: float) -> float:
        """What the machine's clock says, in seconds since 1970; it goes as waits do."""
        return self._began + now * PACE + self.ahead

    def start(self, now: float) -> None:
        """Start, and take part in the swarm that the disk knows."""
        if self.runs or self.unit == "masked":
            return
        self.says("Starting up", now)
        if not self.files.free:
            self.says("failed to start daemon: mkdir /var/lib/docker/tmp: no space left on device", now, "fatal")
            self.state = "failed"
            return
        if words := self._cannot_start():
            self.log += f"{words}\n"
            self.state = "failed"
            return
        self.runs, self.state = True, "active"
        self.starts += 1
        self.left.clear()
        self.files.make_folder(SWARM)
        if self.starts > 1 and ENGINE_ID not in self.files and Lie.STATE_IS_NOT_ALL in self._lies:
            self.files.remove(f"{SWARM}/*")
        self.files.write(ENGINE_ID, File.of(self.name))
        if Lie.NESTED_COPIES_COUNT in self._lies:
            directory.take_nested(self.files)
        if directory.IN_A_SWARM in self.files:
            self.take_part(now)

    def _cannot_start(self) -> str:
        """What the engine ends with that finds it on its disk; empty where it starts."""
        if directory.IN_A_SWARM not in self.files:
            return ""
        if SETTINGS in self.files and Lie.SETTINGS_GO_TOGETHER not in self._lies:
            return 'level=fatal msg="--live-restore daemon configuration is incompatible with swarm mode"'
        tasks = self.files.read(directory.TASKS).content if directory.TASKS in self.files else b""
        if tasks not in (b"", directory.TASKS_WHOLE) and Lie.TASKS_ARE_SENT_ANEW not in self._lies:
            return "panic: invalid freelist page: 0, page type is meta"
        return ""

    def take_part(self, now: float, *, forced: bool = False, key: str = "") -> None:
        """Read the state directory. Without a certificate it is emptied, and there is no swarm.

        `key` unlocks it. Who is `forced` to make a new cluster renews a certificate that has expired.
        """
        identity = directory.identity(self.files, self.known, self._lies)
        if identity is None:
            self.files.remove(f"{SWARM}/*")
            return
        self.part = Part(identity, now, unlocked=bool(key))
        if identity.role != MANAGER:
            return
        days = int(self.ahead / 86400)
        if days > identity.day + NINETY_DAYS and Lie.CERTIFICATES_LAST not in self._lies:
            if not forced:
                self._fail(f"error while loading TLS certificate in {directory.IDENTITY}: certificate has expired", now)
                return
            if Lie.CERTIFICATES_STAY not in self._lies:
                self.certify(Identity(identity.node, identity.role, identity.root, days))
        if directory.is_locked(self.files, key, self._lies):
            self.part.locked = True
            return
        try:
            self._open(now)
        except wal.Unreadable as problem:
            self._fail(f"{CANNOT_START}{problem}", now)

    def _open(self, now: float) -> None:
        """Begin with the log that lies there; a manager that has none asks the others. Raises Unreadable."""
        assert self.part is not None
        if Lie.DEMOTED_FOR_GOOD in self._lies and self.demoted:
            raise wal.Unreadable("this node was demoted")
        if Lie.LOGS_ARE_OF_ONE_MACHINE in self._lies and directory.made_at(self.files) != self.address:
            raise wal.Unreadable(f"the log is not of {self.address}")
        if Lie.STATE_IS_OF_ONE_VERSION in self._lies and directory.begun_by(self.files) != self.version:
            raise wal.Unreadable("the log is of another version")
        if LOG_FILE in self.files:
            self.manage(directory.log(self.files, self._lies), now)
            return
        id_ = hex_of("raft", self.part.identity.node, letters=16)
        leader = next((each for each in self._raft.running if each.leads and id_ in each.members), None)
        if leader is None:
            raise wal.Unreadable("rpc error: code = Unavailable desc = connection error: connect: connection refused")
        if Lie.LOST_LOGS_ARE_NEW_MEMBERS in self._lies:
            self._begin_anew(id_, leader, now)
        self.manage(wal.Log([], 0, 0), now, leader.members)

    def _begin_anew(self, member: str, leader: Replica, now: float) -> None:
        """Become another node, beside the one that this was."""
        assert self.part is not None
        old = self.part.identity
        self.certify(Identity(hex_of("again", old.node, letters=25), old.role, old.root, old.day))
        new, node = self.part.identity.node, leader.store.get("node", old.node)
        address = {"Addr": leader.members[member]}
        added = hex_of("raft", new, letters=16)
        self._raft.change(leader, [("node", new, {**(node or {}), "ID": new}), ("member", added, address)], now)

    def _fail(self, error: str, now: float) -> None:
        assert self.part is not None
        self.part.error = error
        self.says(error, now, "error")

    def certify(self, identity: Identity) -> None:
        """Have this certificate from now on."""
        assert self.part is not None
        self.part.identity = self.known = identity
        directory.issue(self.files, identity)

    def manage(self, log: wal.Log, now: float, peers: Mapping[str, str] | None = None) -> None:
        """Be a manager from now on, with this log; `peers` are the members where it is empty."""
        assert self.part is not None
        replica = Replica(
            self.name,
            hex_of("raft", self.part.identity.node, letters=16),
            list(log.entries),
            log.term,
            log.commit,
            say=self.says,
            end=self.panic,
            peers=dict(peers or {}),
        )
        self.part.replica = replica
        self._raft.start(replica, now)

    def join(self, identity: Identity, now: float, address: str) -> None:
        """Become a node, with a certificate and an otherwise empty state directory."""
        self.part = Part(identity, now)
        self.demoted = False
        self.certify(identity)
        self.files.write(directory.IN_A_SWARM, File.of(address))
        self.files.write(directory.MANAGERS, File.of(self.version))
        self.files.write(directory.TASKS, File.of(directory.TASKS_WHOLE))

    def forget(self, now: float) -> None:
        """Leave the swarm: nothing of it is left."""
        self._end_part(now)
        self.was_member = True
        if Lie.NETWORKS_ARE_LEFT in self._lies:
            self.left = {each.network for each in self.containers.values() if each.network}
        self.containers.clear()
        self.files.remove(f"{SWARM}/*")

    def step_down(self, now: float) -> None:
        """Be a manager no more, but a node still: the log goes."""
        if self.part and self.part.replica:
            replica, self.part.replica = self.part.replica, None
            self._raft.stop(replica, now)
        if f"{SWARM}/raft" in self.files:
            self.files.remove(f"{SWARM}/raft")

    def stop_managing(self, now: float) -> None:
        """Be a manager no more until the next start, which finds the log."""
        self.save()
        if self.part and self.part.replica:
            replica, self.part.replica = self.part.replica, None
            self._raft.stop(replica, now)

    def save(self) -> None:
        """Have the log on the disk as far as it is written, which it always is."""
        if self.runs and self.part and self.part.replica:
            directory.save(self.files, self.part.replica, self.starts if Lie.KEYS_CHANGE in self._lies else 0)

    def stop(self, now: float) -> None:
        """End in good order, with all containers."""
        if not self.runs:
            return
        self.save()
        if directory.NEXT_SEGMENT in self.files:
            self.files.remove(directory.NEXT_SEGMENT)
        self.says("Processing signal 'terminated'", now)
        self._end("inactive", now)

    def kill(self, now: float) -> None:
        """End without a word."""
        if self.runs:
            self.save()
            self._end("failed", now)

    def panic(self, words: str, now: float) -> None:
        """End by itself."""
        self.says(words, now, "panic")
        self.kill(now)

    def wipe(self, now: float) -> None:
        """Be made anew, but for the images."""
        self._end("inactive", now)
        for name in self.files.names("/var/lib/docker"):
            if name.startswith("swarm"):
                self.files.remove(f"/var/lib/docker/{name}")
        self.volumes.clear()
        self.start(now)

    def _end(self, state: str, now: float) -> None:
        self.runs, self.state = False, state
        self.containers.clear()
        self._end_part(now)

    def _end_part(self, now: float) -> None:
        part, self.part = self.part, None
        if part and part.replica:
            self._raft.stop(part.replica, now)


def time_at(now: float) -> datetime:
    """The moment `now` of the pretended world."""
    return BEGIN + timedelta(seconds=now)
