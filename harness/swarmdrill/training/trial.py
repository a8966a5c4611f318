"""Try a challenge itself: its trouble is seen, its solution is enough, and nobody is told "solved" who is not done."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.members import membership
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.formation import form
from swarmdrill.training import stage
from swarmdrill.training.challenge import Challenge
from swarmdrill.training.checker import Outlook
from swarmdrill.training.judging import Judged, judge
from swarmdrill.training.kept import Begun
from swarmdrill.workload import services

SETTLED_SECONDS = 240


@dataclass(frozen=True)
class Tried:
    """One attempt: its description, and whether the checker gave the right answer."""

    what: Message
    right: bool
    said: Message


def tried(cluster: Cluster, begun: Begun) -> Iterator[Tried]:
    """Try a challenge that has just begun, one thing after another. Raises LabBroken, CommandFailed."""
    challenge = begun.challenge
    if challenge.steps:
        yield from _steps(cluster, challenge)
    else:
        yield _expect(cluster, begun, said("it is broken"), Outlook.WRONG)
        for deed in challenge.not_enough:
            stage.do(cluster, [deed])
            yield _expect(cluster, begun, said("this is not enough: {deed}", deed=deed.run.strip()), Outlook.WRONG)
        stage.do(cluster, challenge.solve)
    yield _expect(cluster, begun, said("its solution mends it"), Outlook.SOLVED)
    first, why = cluster.managers[0], said("mend it until the next boot only")
    first.run("systemctl mask docker.service", why=why)
    yield _expect(cluster, begun, said("mended until the next boot"), Outlook.WRONG)
    first.run("systemctl unmask docker.service", why=why)
    services.remove(first, stage.WEB.name)
    yield _expect(cluster, begun, said("well for `docker node ls`, without a service that was there"), Outlook.WRONG)
    cluster.on_each(membership.leave, cluster.machines)
    form(cluster)
    yield _expect(cluster, begun, said("a new, empty swarm"), Outlook.WRONG)


def _expect(cluster: Cluster, begun: Begun, what: Message, expected: Outlook) -> Tried:
    """Look until the swarm is not healing any more."""
    found = cluster.wait(said("the checker is certain"), _CheckerIsCertain(cluster, begun), seconds=SETTLED_SECONDS)
    return Tried(what, found.outlook is expected, _describe(found))


@dataclass
class _CheckerIsCertain:
    """The swarm is not healing any more; `begun` has what the checker remembers of its last look."""

    cluster: Cluster
    begun: Begun

    def __call__(self) -> Answer[Judged]:
        found = judge(self.cluster, self.begun)
        self.begun = found.begun
        return NotYet(_describe(found)) if found.outlook is Outlook.HEALING else Done(found)


def _describe(found: Judged) -> Message:
    return in_turn([each.what for each in found.findings], none=said("all is as it was"))


def _steps(cluster: Cluster, challenge: Challenge) -> Iterator[Tried]:
    """Do each step as the solution has it. One that is never seen undone could not be refused to anybody."""

    def undone() -> dict[int, tuple[str, ...]]:
        return {each: stage.undone(cluster, step) for each, step in enumerate(challenge.steps, 1)}

    refused = {each for each, machines in undone().items() if machines}
    for number, deed in enumerate(challenge.solve, 1):
        stage.do(cluster, [deed])
        found = undone()
        refused |= {each for each, machines in found.items() if machines}
        own = found[number]
        yield Tried(said("step {number} is seen done", number=number), not own, _on(own))
    for number in range(1, len(challenge.steps) + 1):
        once = number in refused
        yield Tried(
            said("step {number} can be refused", number=number), once, said("it was") if once else said("never")
        )


def _on(machines: Sequence[str]) -> Message:
    return said("undone on {machines}", machines=machines) if machines else said("done")
