"""What the machines of a swarm are together: who holds the newest state, what has changed, what would come next."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from swarmdrill.backup.layout import NAME
from swarmdrill.backup.log_comparison import continues, in_both
from swarmdrill.backup.log_entries import HeldLog
from swarmdrill.base.messages import Message, as_message, said
from swarmdrill.raft.elections import ElectionEvent, ElectionKind
from swarmdrill.raft.model import Log, predict
from swarmdrill.report.chronicle.captions import election_told, probes_told
from swarmdrill.training.board.sight import Sight, SwarmRole

# How far a manager's log may be behind that of another one which was read a moment later.
LAG = 3
TAKE_PART = (SwarmRole.LEADS, SwarmRole.FOLLOWS, SwarmRole.LEADERLESS)


@dataclass(frozen=True)
class Row:
    """Something that is told of a machine.

    Args:
        share: of a log, how much of the newest one it has; None of anything else.
        newest: whether that is the newest state itself.
    """

    name: Message
    text: Message
    share: float | None = None
    newest: bool = False


@dataclass(frozen=True)
class Board:
    """All machines as they were seen last, by name."""

    sights: Mapping[str, Sight] = field(default_factory=dict)

    def after(self, sight: Sight) -> "Board":
        """The same with a newer look at one machine."""
        return Board({**self.sights, sight.machine: sight})

    @property
    def newest(self) -> HeldLog | None:
        """The newest log that a manager has as its own."""
        own = [sight.log for sight in self.sights.values() if sight.log]
        return max(own, key=lambda log: log.newness, default=None)

    def called(self, raft_id: str) -> str:
        """The name of the machine with that id in Raft, in hex; the id where nobody here has it."""
        ids = {sight.log.raft_id: name for name, sight in self.sights.items() if sight.log}
        return ids.get(int(raft_id or "0", 16), raft_id)

    def told(self, sight: Sight) -> Iterator[Row]:
        """What a room wants to know of a machine."""
        leader = self.called(sight.leader)
        part = said("follows {leader}", leader=leader) if sight.part is SwarmRole.FOLLOWS else as_message(sight.part)
        yield Row(said("swarm"), part)
        if sight.part is SwarmRole.UNREACHABLE:
            return
        if sight.term:
            yield Row(said("term"), said("{number}", number=sight.term))
        for directory, log in sorted(sight.logs.items(), key=lambda pair: pair[0] != NAME):
            yield self._standing(sight, directory, log)
        if sight.log:
            yield Row(said("committed"), said("{number}", number=sight.log.state.commit))
        yield Row(said("containers"), said("{number}", number=sight.containers))
        if sight.probes[1]:
            yield Row(said("probes"), probes_told(*sight.probes))

    def _standing(self, sight: Sight, directory: str, log: HeldLog | None) -> Row:
        """How far the log in a directory goes, and how that stands to the newest that a manager has as its own."""
        name, newest = said("{directory}/", directory=directory), self.newest
        if log is None:
            return Row(name, said("cannot be read"))
        entries = log.last_index
        if newest is None:
            return Row(name, said("{entries} entries", entries=entries), 1.0)
        share = min(entries / max(newest.last_index, 1), 1.0)
        if log.newness > newest.newness:
            return Row(name, said("{entries} entries, ahead of all managers", entries=entries), share)
        if not continues(newest, _committed(log)):
            return Row(name, said("{entries} entries, diverged", entries=entries), share)
        shared = max((one.index for one, other in in_both(log, newest) if one == other), default=entries)
        missing = newest.last_index - shared
        is_written = directory == NAME and sight.part in TAKE_PART
        if missing <= (LAG if is_written else 0):
            return Row(name, said("{entries} entries, the newest", entries=entries), share, newest=True)
        return Row(name, said("{entries} entries, {missing} behind", entries=entries, missing=missing), share)

    def news(self, sight: Sight) -> Iterator[Message]:
        """What has happened on a machine since the look before, a line each."""
        before = self.sights.get(sight.machine)
        for what in (*self._done_to(before, sight), *map(self._heard, sight.news)):
            if what:
                yield said("{machine}: {what}", machine=sight.machine, what=what)

    def _done_to(self, before: Sight | None, now: Sight) -> Iterator[Message]:
        """What somebody did there, as the files show it."""
        if before is None or SwarmRole.UNREACHABLE in (before.part, now.part):
            return
        if now.part is SwarmRole.STOPPED and before.part is not SwarmRole.STOPPED:
            yield said("Docker was stopped")
        elif before.part is SwarmRole.STOPPED and now.part is not SwarmRole.STOPPED:
            yield said("Docker was started")
        for directory in sorted(before.logs.keys() - now.logs.keys()):
            yield said("{directory}/ is gone", directory=directory)
        for directory, log in now.logs.items():
            # While it is copied it cannot be read.
            if log and not before.logs.get(directory):
                there = self._standing(now, directory, log).text
                yield said("{directory}/ appeared: {log}", directory=directory, log=there)
        if before.log and now.log and not continues(now.log, _committed(before.log)):
            there = self._standing(now, NAME, now.log).text
            yield said("{directory}/ changed: {log}", directory=NAME, log=there)

    def _heard(self, event: ElectionEvent) -> Message | None:
        """What its engine said, where a room can follow that."""
        match event.kind:
            case ElectionKind.LEADER_LOST:
                return said("has no leader now")
            case ElectionKind.PANIC:
                return said("its engine panics: {message}", message=event.message)
        return election_told(event.kind.name.lower(), event.term, self.called(event.other))

    def explained(self) -> Iterator[Message]:
        """Whether the swarm can decide; and where no manager runs, what starting all of them leads to, and why."""
        managers = {name: each for name, each in self.sights.items() if each.manages or each.log}
        yield said(
            "{running} of {managers} managers are active; the quorum is {needed}.",
            running=sum(each.part in TAKE_PART for each in managers.values()),
            managers=len(managers),
            needed=len(managers) // 2 + 1,
        )
        logs = {name: each.log for name, each in managers.items() if each.log}
        if not logs or any(each.part is not SwarmRole.STOPPED for each in managers.values()):
            return
        prediction = predict({name: self._model(log, frozenset(managers)) for name, log in logs.items()})
        yield said("If Docker is started on all managers now:")
        yield from sorted(outcome.describe() for outcome in prediction.usual)
        yield prediction.why

    def _model(self, log: HeldLog, members: frozenset[str]) -> Log:
        """A log for the model; those that end at the same place hold one state, which is called by its managers."""
        same = [name for name, each in self.sights.items() if each.log and each.log.newness == log.newness]
        state = said("the state of {names}", names=same)
        return Log(log.state.term, *log.newness, log.state.commit, state, members)


def _committed(log: HeldLog) -> HeldLog:
    """What a majority had acknowledged: the rest may be replaced, and nobody has lost anything by that."""
    return replace(log, entries=tuple(each for each in log.entries if each.index <= log.state.commit))
