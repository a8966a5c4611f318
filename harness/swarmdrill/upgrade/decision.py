"""Go or no-go: what a drilled upgrade comes to, and what nobody knows after it."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import reduce

import swarmdrill
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.drill.docker_failures import is_transient
from swarmdrill.drill.recovery import not_checked
from swarmdrill.members.upgrade import LEADERLESS_SECONDS
from swarmdrill.upgrade.advice import ADVICE
from swarmdrill.upgrade.comparing import Harm
from swarmdrill.upgrade.load import EXACT_SECONDS, PER_SECOND, is_too_late, rarer
from swarmdrill.upgrade.mixed import OF_SERVICES
from swarmdrill.upgrade.moves import written
from swarmdrill.upgrade.outcome import FORMAT, Decision, StoredCheck, UpgradeOutcome, Way
from swarmdrill.upgrade.preflight.checks import FROM_VERSION, CheckResult
from swarmdrill.upgrade.request import Depth
from swarmdrill.upgrade.run import DrilledUpgrade

# A leader that hears no majority for so long gives up its office: SwarmKit's ten ticks. Less is a slow answer.
QUORUM_SECONDS = 10
NEVER_COVERED = (
    said("outages of services that no http probe asks for"),
    said("what your services do with their data when they are moved"),
    said("the times of your own machines: these are the lab's"),
)
ONLY_FULL = (
    said("the ways back from the steps before the last one (--depth=full)"),
    said("a backup that is made while versions are mixed or afterwards, on the old engine (--depth=full)"),
    said("an upgrade that is interrupted (--depth=full)"),
)
NO_CONFIGURATION = said("your configuration of the engines (--daemon-json)")


@dataclass(frozen=True)
class Decided:
    """A verdict with its reasons; `causes` are the ids of those that speak against the upgrade."""

    verdict: Decision
    reasons: Sequence[Message]
    causes: Sequence[str]


@dataclass(frozen=True)
class Circumstances:
    """What a report says beside what was found, as `UpgradeOutcome` has it."""

    lab: Mapping[str, str]
    repeat: str
    seconds: float
    engines: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    previous: str = ""


def decide(done: DrilledUpgrade, broke: Message = UNSAID) -> Decided:
    """`broke` is why the lab ended the drill, empty where it did not."""
    unknown, against = [broke] if broke else list(_unknown(done)), []
    for cause, harm, late in _against(done):
        # On a busy host waits run out, whatever the versions are. What was read stays true.
        if not harm.waited or not is_too_late(max(late, done.requests.late), done.pace):
            against.append((cause, harm))
        else:
            unknown += [harm.text] if _is_busy(done) or _busy(late) in unknown else [_busy(late), harm.text]
    # What was seen stays true when the lab breaks later.
    verdict = Decision.NO_GO if against else Decision.UNKNOWN if unknown else Decision.GO
    return Decided(verdict, [*(harm.text for _, harm in against), *unknown], sorted({cause for cause, _ in against}))


def outcome(done: DrilledUpgrade, decided: Decided, around: Circumstances) -> UpgradeOutcome:
    """Put together what was found."""
    request = done.request
    return UpgradeOutcome(
        format=FORMAT,
        name=said("Docker {versions:,}", versions=reduce(_then, request.versions)),
        verdict=decided.verdict,
        reasons=_texts(decided.reasons),
        causes=decided.causes,
        issued=datetime.now(UTC).replace(microsecond=0),
        swarmdrill=swarmdrill.__version__,
        versions=list(request.versions),
        engines=dict(around.engines),
        order=request.order,
        seed=request.seed,
        moves=written(request.moves),
        depth=request.depth.value,
        lab=dict(around.lab),
        files=dict(around.files),
        previous=around.previous,
        checks=[StoredCheck.stored(each) for each in done.checks],
        steps=done.steps,
        elections=sum(step.leaderless is not None for step in done.steps),
        requests=done.requests,
        compared=done.compared,
        changes=[each.text for each in done.changes],
        crowded=list(done.crowded),
        way_back=done.way_back,
        interruptions=done.interruptions,
        docker=_texts(done.docker),
        not_covered=_texts([*_not_covered(done), *NEVER_COVERED]),
        repeat=around.repeat,
        seconds=round(around.seconds, 1),
        unknown_causes=_texts(decided.reasons) if decided.verdict is Decision.UNKNOWN else [],
        not_checked=not_checked(done.checkpoints),
        services=done.upgraded.services() if done.upgraded else [],
        nodes=done.upgraded.nodes() if done.upgraded else [],
        advice={cause: ADVICE[cause] for cause in decided.causes},
    )


def _then(earlier: str, later: str) -> str:
    return said("{earlier} to {later}", earlier=earlier, later=later)


def _texts(messages: Sequence[Message]) -> list[str]:
    return [*messages]


def _not_covered(done: DrilledUpgrade) -> Iterator[Message]:
    if done.request.depth is not Depth.FULL:
        yield from ONLY_FULL
    elif not any(each.way is Way.LATER_BACKUP and each.after == len(done.steps) for each in done.way_back):
        yield said("the ways back and the interruptions that are not listed: the drill ended before them")
    yield from done.untried
    yield from (each.found for each in done.checks if each.id == FROM_VERSION)
    if not any(step.is_mixed for step in done.steps):
        yield said("what administrators do while versions are mixed")
    if not done.request.daemon_json:
        yield NO_CONFIGURATION


def _against(done: DrilledUpgrade) -> Iterator[tuple[str, Harm, float]]:
    """Why not to upgrade, each with its id, and by how many seconds requests were late in its step, if it has one."""
    for check in done.checks:
        if check.result is CheckResult.ERROR:
            yield "check", Harm(said("{check}: {found}", check=check.id, found=check.found)), 0
    for step in done.steps:
        who = said("{machines:,} to {version}", machines=step.machines, version=step.version)
        late = step.requests.late
        for cause, words in step.findings.items():
            yield cause, Harm(said("{who}: {problem}", who=who, problem=words), waited=cause != "members-changed"), late
        # Where half of the managers or more are upgraded at the same time, nobody manages the swarm meanwhile.
        managers = sum(name.startswith("manager") for name in step.machines)
        # An election by itself excuses nothing: a quorum that was lost ends with one too.
        limit = done.limit * (1 if step.led else QUORUM_SECONDS / LEADERLESS_SECONDS)
        if step.unmanaged > limit and 2 * managers < done.roster.managers:
            text = said("{who}: nobody managed the swarm for {seconds:.0f} s", who=who, seconds=step.unmanaged)
            yield "quorum-lost", Harm(text, waited=True), late
    yield from (("changed", each, 0) for each in done.changes)
    # Where a busy host can be why one of these did not work, the drill has ended with that (`fairness`).
    for way in done.way_back:
        if way.way is Way.BACKUP and not way.works:
            text = said("after step {n} there is no way back by the backup: {why}", n=way.after, why=way.found)
            yield "no-way-back", Harm(text), 0
    for each in done.interruptions:
        if each.problem:
            text = said("{case}, and it is not repaired: {why}", case=each.name, why=each.problem)
            yield "not-repaired", Harm(text), 0
    if _is_believed(done):
        late = max((step.requests.late for step in done.steps), default=0)
        yield from (("over-limit", Harm(each, waited=True), late) for each in _over_limits(done))


def _over_limits(done: DrilledUpgrade) -> Iterator[Message]:
    request, seen = done.request, done.requests
    if request.max_outage is not None and seen.longest - _blind(done) > request.max_outage:
        yield said(
            "nobody answered for {seconds:.1f} s, {most:g} s are allowed", seconds=seen.longest, most=request.max_outage
        )
    if request.max_failed is not None and seen.failed > request.max_failed:
        yield said("{number} requests failed, {most} are allowed", number=seen.failed, most=request.max_failed)


def _blind(done: DrilledUpgrade) -> float:
    """For how many seconds nobody asked, where that is more than outages are exact by anyway."""
    return _held_up(done) + (done.requests.gap if done.requests.gap > EXACT_SECONDS else 0.0)


def _held_up(done: DrilledUpgrade) -> float:
    """For how many seconds the sender was held up, where that is more than outages are exact by anyway."""
    return done.requests.latest if done.requests.latest > EXACT_SECONDS else 0.0


def _is_near_a_limit(done: DrilledUpgrade) -> bool:
    """Whether it decides what happened while nobody asked."""
    request, seen, blind, rate = done.request, done.requests, _blind(done), PER_SECOND / rarer(done.pace)
    outage = request.max_outage is not None and abs(seen.longest - request.max_outage) <= blind
    failed = request.max_failed is not None and 0 <= request.max_failed - seen.failed < _held_up(done) * rate
    return bool(blind) and (outage or failed)


def _is_believed(done: DrilledUpgrade) -> bool:
    """Whether requests were sent to the end, and in time: else nobody knows how many would have failed."""
    return not done.silent and not _is_busy(done)


def _is_busy(done: DrilledUpgrade) -> bool:
    return is_too_late(done.requests.late, done.pace)


def _busy(late: float) -> Message:
    return said("requests were late by {seconds:.2f} s: this host is too busy", seconds=late)


def _unknown(done: DrilledUpgrade) -> Iterator[Message]:
    """Why this run cannot say."""
    if len(done.steps) < len(done.request.moves):
        yield said("{number} of {planned} steps were done", number=len(done.steps), planned=len(done.request.moves))
    if not done.roster.is_finished_by(done.request.moves):
        yield said("these moves do not upgrade every machine")
    elif len(done.steps) == len(done.request.moves):
        # No later step cures that. It was tried once, so it may pass.
        for call in (each for each in done.steps[-1].calls if each.problem and each.name in OF_SERVICES):
            if not is_transient(call.problem):  # reported as Docker's failure; a later task has run since
                yield said("after the last step, {call}: {problem}", call=call.name, problem=call.problem)
    if not done.requests.sent:
        yield said("nobody sent a request while it was upgraded")
    if done.silent:
        yield said("these were not asked for to the end: {names:,}", names=done.silent)
    if not any(each.way is Way.BACKUP for each in done.way_back):
        yield said("the backup of before was not restored")
    if done.cut_short:
        yield said("--depth=full did not come to its end: {why}", why=done.cut_short)
    if _is_busy(done):
        yield _busy(done.requests.late)
    elif _is_near_a_limit(done):
        yield said(
            "no request was sent for {seconds:.1f} s: nobody knows whether your limit was kept", seconds=_blind(done)
        )
    yield from (said("{check}: {found}", check=each.id, found=each.found) for each in done.checks if each.is_unanswered)
