"""Measure how long a swarm stays unhealthy after a backup, which probes alone may not show."""

import time
from collections.abc import Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.judge.checks import Check, assess
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.pipeline.outcome import Disruption

# The task that tests scheduling is created at the first observation, and a healthy swarm needs this long to start it.
_SCHEDULING_SECONDS = 10


@dataclass
class DisruptionTimer:
    """Keeps the last failure that was observed after the moment `since`."""

    baseline: Baseline
    checks: Sequence[Check]
    since: float
    watched_since: float = 0.0  # long after `since`, if the lab first had to download a large backup
    disruption: Disruption | None = None

    def record(self, observation: Observation) -> None:
        if time.time() - self.watched_since < _SCHEDULING_SECONDS:
            observation = replace(observation, scheduling="")
        at_any_age = replace(self.baseline, stable_seconds=0)  # a task that the lab is still watching already serves
        if failures := assess(at_any_age, observation, self.checks).failures:
            self.disruption = Disruption(round(time.time() - self.since, 1), failures[0].text)
