"""A random sequence of operator actions ends early if the cluster stops working in a way that the Raft model allows.

The search records that in its trial (its entry in the statistics across runs), unless the lab may be the cause.
"""

from unittest.mock import Mock

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.scenario_support.sequences import runner
from swarmdrill._internal.scenario_support.sequences.search import search

MANAGER_NAMES = ("manager1", "manager2", "manager3")


@pytest.fixture(autouse=True)
def second_step_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the second step of a sequence end it early."""
    step_runner = Mock(run_step=Mock(side_effect=[None, runner._EarlyEnd(message("no leader"))]))
    monkeypatch.setattr(runner, "_StepRunner", lambda *_: step_runner)


def test_early_end_is_recorded_as_a_trial_with_its_step(monkeypatch: pytest.MonkeyPatch) -> None:
    trial = Mock()
    monkeypatch.setattr(trace, "trial", trial)
    search(Mock(), MANAGER_NAMES, examples=1).record_trial()
    outcome, factors, details = trial.call_args.args
    assert outcome == "ended early"
    played_count, ended_early_count = factors.values()
    assert played_count == ended_early_count == 1
    assert details.startswith("step 2 of ")


def test_early_end_in_an_unhealthy_lab_is_a_lab_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(runner, "require_conclusive_result", Mock(side_effect=LabBroken(message("no answer"))))
    with pytest.raises(LabBroken):
        search(Mock(), MANAGER_NAMES, examples=1)
