"""Try a challenge itself: its trouble is seen, its solution is enough, and nobody is told "solved" who is not done."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill.backup.inspector.identity import SETTINGS
from swarmdrill.backup.layout import SWARM_DIR
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.members import membership
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.formation import form
from swarmdrill.training import stage
from swarmdrill.training.challenge import Challenge, TrainingStep
from swarmdrill.training.judging import Judged, judge
from swarmdrill.training.kept import Begun
from swarmdrill.training.outlook import Outlook
from swarmdrill.workload import services

SETTLED_SECONDS = 240
_STATE = f"{SWARM_DIR}/{SETTINGS}"
# What an engine that runs does not notice; how it is undone; what the checker has to name.
UNTIL_THE_NEXT_START = (
    ("systemctl mask docker.service", "systemctl unmask docker.service", "masked"),
    (f"mv {_STATE} {_STATE}.aside", f"mv {_STATE}.aside {_STATE}", SETTINGS),
)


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
        yield _expect(cluster, begun, said("the fault is detected"), Outlook.WRONG)
        for deed in challenge.not_enough:
            stage.do(cluster, [deed])
            yield _expect(
                cluster, begun, said("a partial repair is rejected: {deed}", deed=deed.run.strip()), Outlook.WRONG
            )
        stage.do(cluster, challenge.solve)
    stage.free_networks(cluster)
    yield _expect(cluster, begun, said("the solution repairs the swarm"), Outlook.SOLVED)
    yield from _wrong_solutions(cluster, begun)


def _wrong_solutions(cluster: Cluster, begun: Begun) -> Iterator[Tried]:
    """Spoil a mended swarm in ways that `docker node ls` does not show. Each has to be refused for its own reason."""

    def is_seen_through(what: Message, reason: str) -> Tried:
        cluster.wait_ready()
        return _expect(cluster, begun, what, Outlook.WRONG, reason)

    first, why = cluster.managers[0], said("apply a repair that would not survive a reboot")
    for spoil, undo, reason in UNTIL_THE_NEXT_START:
        first.run(spoil, why=why)
        yield is_seen_through(said("a repair that would not survive a reboot"), reason)
        first.run(undo, why=why)
    services.remove(first, stage.WEB.name)
    yield is_seen_through(said("healthy nodes, but a missing service"), f"service/{stage.WEB.name}")
    cluster.on_each(membership.leave, cluster.machines)
    form(cluster)
    yield is_seen_through(said("a new, empty swarm"), "another swarm")


def _expect(cluster: Cluster, begun: Begun, what: Message, expected: Outlook, reason: str = "") -> Tried:
    """Look until the swarm is not healing any more. The checker's English words have to name the `reason`."""
    found = cluster.wait(
        said("the checker reaches a verdict"), _CheckerIsCertain(cluster, begun), seconds=SETTLED_SECONDS
    )
    told = _describe(found)
    right = found.outlook is expected and reason in str(told)
    return Tried(what, right, told if right else in_turn([each.describe() for each in found.findings], none=told))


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
    return in_turn([each.what for each in found.findings], none=said("the original state is restored"))


def _steps(cluster: Cluster, challenge: Challenge) -> Iterator[Tried]:
    """Do each step as the solution has it. One that is never seen undone could not be refused to anybody."""
    refused: set[int] = set()

    def note_refusals() -> None:
        left = [(each, step) for each, step in enumerate(challenge.steps, 1) if each not in refused]
        refused.update(each for each, step in left if stage.look_at(cluster, step).undone)

    note_refusals()
    for number, (step, deed) in enumerate(zip(challenge.steps, challenge.solve, strict=True), 1):
        stage.do(cluster, [deed])
        own = cluster.wait(
            said("the checker reaches a verdict"), partial(_is_answered, cluster, step), seconds=SETTLED_SECONDS
        )
        note_refusals()
        yield Tried(said("step {number} passes its check", number=number), not own, _on(own))
    for number in range(1, len(challenge.steps) + 1):
        once = number in refused
        yield Tried(
            said("the check of step {number} can fail", number=number),
            once,
            said("it failed at least once") if once else said("never"),
        )


def _is_answered(cluster: Cluster, step: TrainingStep) -> Answer[tuple[str, ...]]:
    """The step's script ends in time everywhere; the value is where the step is undone."""
    seen = stage.look_at(cluster, step)
    return NotYet(said("Docker does not answer yet")) if seen.late else Done(seen.undone)


def _on(machines: Sequence[str]) -> Message:
    return said("not done on {machines}", machines=machines) if machines else said("done")
