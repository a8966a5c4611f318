"""One machine of a running swarm, as its processes, its files and its engine's log show it. Nothing there is changed.

Docker itself is not asked: that would start an engine that somebody has stopped, and a manager without a leader thinks
for 20 s before it says so. Its log and its disk say the same at once.
"""

from collections.abc import Mapping, Sequence
from concurrent.futures import Future
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import PurePosixPath
from threading import Thread
from typing import NamedTuple

from swarmdrill.backup.layout import DATA_ROOT, NAME, WAL
from swarmdrill.backup.log_entries import HeldLog
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.machines.ssh import CommandTimeout, MachineUnreachable
from swarmdrill.observe.logs_held import held_by
from swarmdrill.raft.elections import ElectionEvent, ElectionKind, events
from swarmdrill.swarm.machine import BOTH_LOGS, FIND_DATA_ROOT, Machine
from swarmdrill.training.board.holdings import objects_of

LOOK_SECONDS = 10
# An engine's first log line (moby cmd/dockerd/daemon.go). Lines before it come from an earlier engine process.
FIRST_WORDS = 'msg="Starting up"'
LAST_WORDS = 'msg="Daemon shutdown complete"'
# SwarmKit manager/manager.go, Stop: before each stop, and when a manager is demoted or leaves.
RESIGNS = 'msg="Manager shut down"'
# One line for each: whether the engine runs; how many containers do, and of each that listens on port 80 whether it
# answers; each log with a digest of when it was written; how long the engine's log is, and the time; then what that log
# says of Raft since the last look.
_LOOK = f"""
pgrep -x dockerd > /dev/null && echo runs || systemctl show docker.service --property=ActiveState --value
echo $(pgrep -c containerd-shim; for task in $(pgrep --parent "$(pgrep -d, containerd-shim)" 2> /dev/null); do
    grep --quiet --no-messages ':0050 0*:0000 0A' /proc/$task/net/tcp /proc/$task/net/tcp6 && {{
        nsenter --target $task --net curl --silent --noproxy '*' --max-time 1 --output /dev/null localhost &&
            echo good || echo bad
    }} &
done; wait)
echo $(for each in $(printf '%%s\\n' {DATA_ROOT}/*/{WAL} {FIND_DATA_ROOT}/*/{WAL} | sort --unique); do
    [ ! -d "$each" ] || echo "$each=$(stat --format='%%i %%.Y' "$each"/*.wal 2> /dev/null | md5sum | head --bytes=12)"
done)
read=%d
size=$({BOTH_LOGS} | wc --bytes)
[ "$size" -ge "$read" ] || read=0
echo "$size $(date +%%s.%%N)"
{BOTH_LOGS} | tail --bytes="+$((read + 1))" | head --bytes="$((size - read))" |
    grep --text --extended-regexp 'raft|panic|{FIRST_WORDS}|{LAST_WORDS}|{RESIGNS}'
true
"""


class SwarmRole(StrEnum):
    """What a machine is to its swarm."""

    LEADS = said("leads")
    FOLLOWS = said("follows")
    LEADERLESS = said("knows no leader")
    SILENT = said("takes no part: it starts, it is locked, or it cannot read its state")
    WORKS = said("is a worker, or in no swarm")
    STOPPED = said("docker does not run")
    UNREACHABLE = said("cannot be reached")


@dataclass(frozen=True)
class Sight:
    """A machine at a moment.

    Args:
        manages: whether it is one of the lab's managers, whatever it does now.
        leader: the Raft id, in hex, of the manager that it takes for the leader; empty where it knows none.
        term: that it has heard of last, 0 where it has said nothing of any.
        logs: its own, and those in copies of the state directory beside that, by the directory's name; None where one
            cannot be read.
        containers: how many run there.
        news: what the engine has said of Raft since the last look.
        objects: what each of `logs` comes to, as `holdings.objects_of` has it.
        probes: how many containers answer HTTP on port 80, and how many listen there.
        lines: the engine's own words of Raft, of its starts and of its ends; at the first look all that there are.
        clock: the machine's time, in seconds since the epoch.
    """

    machine: str
    part: SwarmRole
    manages: bool = True
    leader: str = ""
    term: int = 0
    logs: Mapping[str, HeldLog | None] = field(default_factory=dict)
    containers: int = 0
    news: Sequence[ElectionEvent] = ()
    objects: Mapping[str, Mapping[str, str] | None] = field(default_factory=dict)
    probes: tuple[int, int] = (0, 0)
    lines: Sequence[str] = ()
    clock: float = 0.0

    @property
    def log(self) -> HeldLog | None:
        """Its own log."""
        return self.logs.get(NAME)


class _Heard(NamedTuple):
    """What an engine's words since its start come to."""

    part: SwarmRole = SwarmRole.SILENT
    leader: str = ""
    term: int = 0

    def after(self, event: ElectionEvent) -> "_Heard":
        """The same after one more of them."""
        term = max(self.term, event.term)
        match event.kind:
            case ElectionKind.LEADER:
                return _Heard(SwarmRole.LEADS, event.node, term)
            case ElectionKind.ELECTED | ElectionKind.LEADER_CHANGED:
                return _Heard(SwarmRole.LEADS if event.other == event.node else SwarmRole.FOLLOWS, event.other, term)
            case ElectionKind.START | ElectionKind.CANDIDATE | ElectionKind.LEADER_LOST | ElectionKind.STEPPED_DOWN:
                return _Heard(SwarmRole.LEADERLESS, "", term)
        return self._replace(term=term)


class Watched:
    """A machine that is looked at again and again."""

    def __init__(self, machine: Machine) -> None:
        self.machine = machine
        self._manages = machine.node.role == "manager"
        self._read: int | None = None
        self._heard = _Heard()
        self._logs: dict[str, tuple[str, HeldLog | None]] = {}
        self._objects: dict[str, Mapping[str, str] | None] = {}
        self._going_on: Future[Sight] | None = None

    def begin(self) -> None:
        """Look in a thread, unless one does. Nobody waits for it, not even the end of this process."""
        if self._going_on is None:
            self._going_on = Future()
            Thread(target=self._look_for, args=(self._going_on,), daemon=True).start()

    def seen(self) -> Sight | None:
        """The result of the background look; None while it runs. An exception in its thread is raised again here."""
        if self._going_on is None or not self._going_on.done():
            return None
        ended, self._going_on = self._going_on, None
        return ended.result()

    def _look_for(self, somebody: Future[Sight]) -> None:
        try:
            somebody.set_result(self.look())
        except Exception as problem:
            somebody.set_exception(problem)

    def look(self) -> Sight:
        """See what it is now. One that does not answer is unreachable, and no error."""
        try:
            told = self.machine.shell.quietly(_LOOK % (self._read or 0), timeout=LOOK_SECONDS)
            state, tasks, places, end, *lines = told.splitlines()
            logs = dict(self._log_at(*each.split("=")) for each in places.split())
        except LabBroken:
            return Sight(self.machine.name, SwarmRole.UNREACHABLE, self._manages)
        (containers, *answers), (size, clock) = tasks.split(), end.split()
        # What was said before anybody looked is no news.
        is_first, self._read = self._read is None, int(size)
        news = list(self._listen(lines))
        part, leader, term = self._heard
        if state != "runs":
            part, leader = SwarmRole.STOPPED, ""
        elif NAME not in logs:
            part, leader = SwarmRole.WORKS, ""
        news = [] if is_first else news
        return Sight(
            self.machine.name,
            part,
            self._manages,
            leader,
            term,
            logs,
            int(containers),
            news,
            objects={directory: self._objects[directory] for directory, log in logs.items() if log},
            probes=(answers.count("good"), len(answers)),
            lines=lines,
            clock=float(clock),
        )

    def _listen(self, lines: Sequence[str]) -> Sequence[ElectionEvent]:
        found: list[ElectionEvent] = []
        for line in lines:
            if FIRST_WORDS in line:
                self._heard = _Heard()
            for event in events(line):
                self._heard = self._heard.after(event)
                found.append(event)
        return found

    def _log_at(self, path: str, written: str) -> tuple[str, HeldLog | None]:
        """What the log there holds, by the name of its directory. Raises LabBroken where nobody answers."""
        place = PurePosixPath(path).parents[1]
        directory = place.name
        known, held = self._logs.get(directory, ("", None))
        if held is None or known != written:
            try:
                held = held_by(self.machine, str(place))
                self._objects[directory] = objects_of(held, self.machine, str(place))
            except (MachineUnreachable, CommandTimeout):
                raise
            except LabBroken:  # it is damaged, half copied, or somebody has removed it meanwhile
                held = None
            self._logs[directory] = written, held
        return directory, held
