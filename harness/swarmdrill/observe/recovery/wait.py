"""The recovery wait: all checks together, under one deadline, stopping early once the verdict cannot change."""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import UNSAID, Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.judge.checks import ALL_CHECKS, Check, assess
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.reasons import Reason, verdict
from swarmdrill.judge.recording import Checkpoint
from swarmdrill.observe.observer import Observer

# An election and node registration take about 30 s, which leaves services 180 s.
RECOVERY_SECONDS = 210
# Seconds between complete observations, while the cheap checks pass and while they are still failing.
_SOON, _RARELY = 3, 15
_GLANCE_SECONDS = 1


def wait_for_recovery(
    stage: Message,
    observer: Observer,
    baseline: Baseline,
    checks: Sequence[Check] = ALL_CHECKS,
    *,
    seconds: float = RECOVERY_SECONDS,
    on_observation: Callable[[Observation], None] = lambda _: None,
) -> Checkpoint:
    """Observe until every check passes, the verdict is decided, or `seconds` (scaled) have passed.

    A failed recovery is not an error. The checkpoint's `assess()` has the findings.
    """
    wait = _Wait(observer, baseline, checks, on_observation)
    try:
        seen = observer.cluster.wait(said("the swarm has recovered"), wait.poll, seconds=seconds)
        stopped_early = bool(assess(baseline, seen, checks).failures)
    except ConditionNotMet:
        seen, stopped_early = observer.complete(observer.glance()), False
    if seen.leader:
        observer.scheduling.remove(observer.cluster.machine(seen.leader))
    checkpoint = Checkpoint(stage, baseline, seen, tuple(each.__name__ for each in checks), stopped_early)
    trace.observe(stage, in_turn(checkpoint.assess().problems, none=said("the swarm has recovered")))
    return checkpoint


@dataclass
class _Wait:
    observer: Observer
    baseline: Baseline
    checks: Sequence[Check]
    on_observation: Callable[[Observation], None]
    glanced_at: float = float("-inf")
    completed_at: float = float("-inf")
    # When each failure that can become conclusive was first seen without interruption.
    failing_since: dict[str, float] = field(default_factory=dict)
    why: Message = UNSAID

    def poll(self) -> Answer[Observation]:
        scaled = self.observer.cluster.clock.seconds
        # The swarm needs the processors more than its observer does.
        if time.monotonic() - self.glanced_at < scaled(_GLANCE_SECONDS):
            return NotYet(self.why)
        self.glanced_at, seen = time.monotonic(), self.observer.glance()
        self.on_observation(seen)
        failures = assess(self.baseline, seen, self.checks).failures
        is_starting = bool(failures) and not self.failing_since and not any(each.final_after for each in failures)
        if is_starting and self.completed_at == float("-inf"):
            self.completed_at = self.glanced_at - scaled(_SOON)
        if time.monotonic() - self.completed_at < scaled(_RARELY if is_starting else _SOON):
            self.why = in_turn((each.text for each in failures), none=self.why)
            return NotYet(self.why)
        seen = self.observer.complete(seen)
        self.completed_at = time.monotonic()
        self.on_observation(seen)
        found = assess(self.baseline, seen, self.checks)
        self.why = in_turn(found.problems)
        return Done(seen) if not found.problems or self._is_decided(found.failures) else NotYet(self.why)

    def _is_decided(self, failures: Sequence[Reason]) -> bool:
        """Whether the conclusive failures alone give the verdict that all failures would."""
        now, scaled = self.glanced_at, self.observer.cluster.clock.seconds
        final = [each for each in failures if each.final_after]
        self.failing_since = {each.key: self.failing_since.get(each.key, now) for each in final}
        have_lasted = all(now - self.failing_since[each.key] >= scaled(each.final_after or 0) for each in final)
        return bool(final) and have_lasted and verdict(final) is verdict(failures)
