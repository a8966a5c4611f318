"""Record when each phase of a recovery, such as the election of a leader, was first seen to be over."""

import math
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base.events import Span
from swarmdrill._internal.base.messages import Message, as_message, join_messages
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.judge import checks
from swarmdrill._internal.judge.data import check_data
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.takeover import count_required_responses

_CHECKS_BY_PHASE: Mapping[Milestone, Sequence[checks.Check]] = {
    Milestone.LEADER: (checks.check_leader,),
    Milestone.NODES_READY: (checks.check_engines, checks.check_nodes),
    Milestone.SERVICES_RUN: (checks.check_services,),
    Milestone.PROBES_PASS: (checks.check_probes,),
    Milestone.DISCOVERY_WORKS: (checks.check_discovery,),
}


@dataclass
class RecoveryTimes:
    """A recovery's progress in Unix time: `spans` are the finished phases, and `problems` says what blocks the rest.

    `data_restored_at` is when destroyed data was first seen intact again; infinite while it is missing, and 0 if none
    was destroyed. It is timed separately because tasks restart on empty volumes even before the restore.
    """

    began: float
    spans: list[Span] = field(default_factory=list)
    problems: dict[str, Message] = field(default_factory=dict)
    _discovery_seen_failing: bool = False
    data_restored_at: float = 0.0
    pauses: list[tuple[float, float]] = field(default_factory=list)  # when the lab delayed it, to read the data
    is_network_broken: bool = False  # at the end; the tasks may all run, and still not serve
    required_responses: Mapping[str, int] = field(default_factory=dict)  # by probe; fewer after a node's removal

    def seconds_until(self, moment: float) -> float:
        """Return how long the recovery had taken by then, without the lab's pauses."""
        paused = sum(min(end, moment) - start for start, end in self.pauses if start < moment)
        return moment - self.began - paused

    def ended_at(self, phase: Milestone) -> float | None:
        """Return when a phase was first seen to be over. Discovery has a time only if it was seen failing."""
        return next((each.ended for each in self.spans if each.what == as_message(phase)), None)

    def record(self, baseline: Baseline, observation: Observation) -> None:
        """Check each phase against `observation`, and note the time of those that have just finished."""
        self.problems = {}
        self.required_responses = count_required_responses(baseline, observation)
        if observation.discovery:  # a description of a problem with service discovery
            self._discovery_seen_failing = True
        listed_stores = (store for store in baseline.data.stores if store.is_listed)  # checked by files or by a query
        if any(baseline.data.destroyed_copies(store) for store in listed_stores):
            self._record_data_restore(baseline, observation)
        for name, phase_checks in _CHECKS_BY_PHASE.items():
            if checks.check_probes in phase_checks and observation.probes == {}:  # the drill has no probes
                continue
            # Time discovery only if it was seen failing. It is tested late, so it may have recovered long before.
            if checks.check_discovery in phase_checks and not self._discovery_seen_failing:
                continue
            # Use stable_seconds=0, so that the wait for stable tasks is not counted as recovery time.
            problems = checks.assess(replace(baseline, stable_seconds=0), observation, phase_checks).problems
            if problems:
                self.problems[str(name)] = join_messages(problems)
            elif all(span.what != as_message(name) for span in self.spans):  # the phase has just finished
                began = self.spans[-1].ended if self.spans else self.began
                self.spans.append(Span(as_message(name), began, ended=time.time()))

    def _record_data_restore(self, baseline: Baseline, observation: Observation) -> None:
        has_read_data = observation.data is not None
        is_first_observation = self.data_restored_at == 0
        was_missing = math.isinf(self.data_restored_at)
        if has_read_data and checks.assess(baseline, observation, (check_data,)).failures:
            self.data_restored_at = math.inf
        elif is_first_observation or (has_read_data and was_missing):
            self.data_restored_at = time.time()
