"""Collects the evidence that the certificate shows for each finding."""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import cached_property

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import Message, said
from swarmdrill.drill.backups import flaws
from swarmdrill.drill.course import Course
from swarmdrill.drill.docker_failures import EngineLog
from swarmdrill.drill.stage.cast import views
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.observe.observer import node_ids
from swarmdrill.raft.elections import starts
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.views import describe_members

MOST_LINES = 20
_GAVE_UP = re.compile("level=(panic|fatal)|swarm component could not be started")
# Lines with the name of the machine that they are of; no name where they are of the whole swarm.
_Lines = Sequence[tuple[str, Message]]
_WATCHED = {
    "up": said("Docker is running"),
    "down": said("docker does not run"),
    "crashed": said("the node booted after an unclean shutdown"),
    "hot": said("the state directory is read while Docker is running"),
    "cold": said("the state directory is read while Docker is stopped"),
}


class Evidence:
    """Collects evidence at the end of a drill, reading each source once. `logs` are the engine logs by machine."""

    def __init__(self, course: Course, logs: Mapping[str, EngineLog]) -> None:
        self._course, self._logs = course, {name: log.text for name, log in logs.items()}

    def of(self, reason: Reason) -> Sequence[str]:
        """Return a finding's own evidence, or else the last `MOST_LINES` relevant lines."""
        if reason.evidence:
            return reason.evidence[:MOST_LINES]
        lines: _Lines = ()
        with suppress(LabBroken):  # a procedure can cut a machine off; the reason stands without its evidence
            lines = self._of_kind(reason.cause)
        own = [each for each in lines if each[0] == reason.machine] or lines
        return [
            said("{machine}: {line}", machine=name, line=line) if name else line for name, line in own[-MOST_LINES:]
        ]

    def _of_kind(self, cause: Cause) -> _Lines:
        match cause:
            case Cause.HOT_COPY | Cause.QUORUM_LOST | Cause.NEWER_STILL_RAN | Cause.ENGINE_LEFT_STOPPED:
                return self._engines
            case Cause.NOTHING_BACKED_UP | Cause.STALE_BACKUP | Cause.INCOMPLETE_BACKUP:
                return [*self._kept()]
            case Cause.NESTED_COPY | Cause.NOT_RESTORED | Cause.WRONG_MACHINE | Cause.DIFFERENT_MOMENTS:
                return self._started
            case Cause.NOT_SERVING | Cause.TARGET_MISSED:
                return [*self._answers()]
        return self._views

    @cached_property
    def _reached(self) -> Cluster:
        cluster = self._course.cast.cluster
        return cluster.of_machines([machine for machine in cluster.machines if machine.name in self._logs])

    @cached_property
    def _engines(self) -> _Lines:
        """When each engine ran, and when its state directory was read."""
        watched = {**flaws.watched(self._reached)}
        # A machine that was rebuilt has forgotten the backups.
        seen = {(at, name, word) for of in (self._course.watched, watched) for name in of for at, word in of[name]}
        return [(name, said("{time} {what}", time=_time(at), what=_WATCHED[word])) for at, name, word in sorted(seen)]

    def _kept(self) -> Iterator[tuple[str, Message]]:
        """The files of the last backup."""
        for taken in self._course.backups[-1:]:
            for name, copy in taken.copies.items():
                for file in copy.files:
                    text = said(
                        "{path}, {size} bytes, modified {time}",
                        path=file.path,
                        size=file.size,
                        time=_time(file.changed),
                    )
                    yield name, text
            yield "", said("the last backup began at {time}", time=_time(taken.began))

    @cached_property
    def _started(self) -> _Lines:
        """Each manager's Raft position at each start, and its current node id."""
        found = []
        ids = node_ids(self._reached)
        for machine in self._reached.managers:
            for each in starts(self._logs[machine.name]):
                text = said(
                    "{time} Raft starts with {index} entries up to term {term}, {commit} of them committed",
                    time=_time(each.time),
                    index=each.last_index,
                    term=each.last_term,
                    commit=each.commit,
                )
                found.append((machine.name, text))
            found.append((machine.name, said("its node id is now {id}", id=ids.get(machine.name) or said("none"))))
        return found

    def _answers(self) -> Iterator[tuple[str, Message]]:
        """When each probe's result changed, and when the leader did."""
        pulse, changes = self._course.pulse, []
        for name, answers in {**pulse.samples(), "docker node ls": pulse.management}.items():
            earlier = (None, *(each.good for each in answers))
            changes += [(each.at, name, each) for was, each in zip(earlier, answers, strict=False) if was != each.good]
        for at, name, each in sorted(changes, key=lambda change: change[0]):
            what = said("{name}: {why}", name=name, why=each.problem or said("good"))
            yield "", said("{time} {what}", time=_time(at), what=what)

    @cached_property
    def _views(self) -> _Lines:
        """Each manager's node list and last fatal error."""
        found = []
        for view in views(self._reached):
            name = view.manager
            found.append(("", view.describe()))
            if view.nodes:
                found.append(("", said("{machine} lists {nodes}", machine=name, nodes=describe_members(view.nodes))))
            last = [line for line in self._logs[name].splitlines() if _GAVE_UP.search(line)]
            found += [("", said("{machine}: {line}", machine=name, line=line)) for line in last[-1:]]
        return found


def _time(at: float) -> str:
    """In UTC, to a tenth of a second."""
    return f"{datetime.fromtimestamp(at, UTC):%H:%M:%S.%f}"[:-5]
