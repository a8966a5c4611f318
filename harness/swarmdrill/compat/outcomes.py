"""Legacy API: collect drill outcomes in pytest sessions that are started with `swarmdrill_drill_file`."""

import json

import pytest

from swarmdrill._internal.base.serialization import restore_messages
from swarmdrill._internal.pipeline.outcome import MESSAGE_KEYS_PROPERTY, OUTCOME_PROPERTY, STORED_OUTCOME, DrillOutcome


class Outcomes:
    """A pytest plugin that collects each drill's outcome from its report, whichever worker ran the drill."""

    def __init__(self) -> None:
        self.outcomes: list[DrillOutcome] = []

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when != "call":
            return
        for name, value in report.user_properties:
            if name == OUTCOME_PROPERTY:
                message_keys = json.loads(str(dict(report.user_properties).get(MESSAGE_KEYS_PROPERTY, "[]")))
                document = restore_messages(json.loads(str(value)), message_keys)
                self.outcomes.append(STORED_OUTCOME.validate_python(document))
