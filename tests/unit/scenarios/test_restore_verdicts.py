"""How the scenario `test_restore_some`, which restores only some managers and then forces a leader change, judges two
claims on a fake cluster. R1 says that the newest state wins. R2 says that managers that report the same state also
store the same state.
"""

import importlib.util
from collections.abc import Callable, Mapping
from types import ModuleType
from typing import Any
from unittest.mock import Mock

import pytest

from fakes import ROOT, cluster as fake
from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.backup.log_comparison import compare_with_leader
from swarmdrill._internal.backup.log_entries import RaftLog
from swarmdrill._internal.backup.raft.elections import StartPosition
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet, LabBroken
from swarmdrill._internal.base.events import Event, Outcome, TrialObserved, VerdictGiven
from swarmdrill._internal.base.messages import as_message, message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import raft_logs, restart_analysis, state_markers
from swarmdrill._internal.observe.raft_logs import LogComparison
from swarmdrill._internal.observe.restart_analysis import Restart
from swarmdrill._internal.observe.state_markers import NOBODY_LEADS, ManagerState, NextLeader

# `entries` takes a Raft term and the indexes of its entries.
OLD = LogBuilder().entries(1, range(1, 5)).read()
NEWEST = LogBuilder().entries(1, range(1, 5)).entries(2, range(5, 9)).read()
# An old log whose manager became leader in the same term as the newest log's last entries.
OLD_GOES_ON = LogBuilder().entries(1, range(1, 5)).entries(2, range(5, 11), size=77).read()
NAMES = ("manager1", "manager2", "manager3")


@pytest.fixture
def scenario() -> ModuleType:
    spec = importlib.util.spec_from_file_location("restore_some", ROOT / "scenarios/restore/test_restore_some.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class FakeProcedure:
    """A procedure whose restore succeeds if `leads` is true, and otherwise fails for lack of a leader."""

    def __init__(self, *, leads: bool) -> None:
        self._leads = leads

    def backup(self, _: Cluster) -> None:
        """Do nothing."""

    def restore(self, *_: object, **__: object) -> None:
        if not self._leads:
            raise ConditionNotMet(message("every manager reports the same leader"))


Play = Callable[..., Mapping[str, list[Outcome]]]


@pytest.fixture
def trials() -> list[str]:
    """The outcomes that the scenario records for the statistics across runs."""
    return []


@pytest.fixture
def play(scenario: ModuleType, monkeypatch: pytest.MonkeyPatch, trials: list[str]) -> Play:
    """A function that runs the scenario, restoring two of three managers, and returns each claim's outcomes."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    outcomes_by_claim: dict[str, list[Outcome]] = {}

    def record_event(event: Event) -> None:
        if isinstance(event, TrialObserved):
            trials.append(str(event.outcome))
        if isinstance(event, VerdictGiven):
            for claim in event.claims:
                outcomes_by_claim.setdefault(claim, []).append(event.outcome)

    trace.TRACE.subscribe(record_event)

    def run(
        logs: Mapping[str, RaftLog], shown: ManagerState, then: NextLeader, *, leads: bool = True
    ) -> dict[str, Any]:
        """Run the scenario with manager1 and manager2 restored, and manager1 as the leader afterwards.

        `logs` are the managers' final logs, `shown` is the state that all of them report, and `then` is the result of
        the forced leader change.
        """
        cluster = fake.cluster(*map(fake.machine, NAMES))
        states = iter([OLD, NEWEST])
        start_logs = {name: NEWEST if name == "manager3" else OLD for name in NAMES}
        positions = {
            name: StartPosition(0, name, log.last_term, log.last_index, log.last_index, log.last_term)
            for name, log in start_logs.items()
        }
        fates = {name: compare_with_leader(log, logs["manager1"], logs["manager1"]) for name, log in logs.items()}
        for name in ("make_old_state", "make_newest_state"):
            monkeypatch.setattr(scenario, name, lambda _: None)
        monkeypatch.setattr(scenario, "chosen", lambda cluster, _: cluster.managers[:2])
        monkeypatch.setattr(Cluster, "wait_ready", lambda _: None)
        monkeypatch.setattr(Cluster, "leader", lambda cluster: cluster.managers[0])
        monkeypatch.setattr(Cluster, "views", lambda _: {})
        monkeypatch.setattr(Cluster, "mark", lambda *_: None)
        monkeypatch.setattr(restart_analysis, "read_restart", lambda _: Restart(positions, "manager1"))
        monkeypatch.setattr(raft_logs, "wait_for_replicated_log", lambda _: next(states))
        monkeypatch.setattr(raft_logs, "compare_settled_logs", lambda _: LogComparison("manager1", logs, fates))
        monkeypatch.setattr(state_markers, "read_shown_states", lambda _: dict.fromkeys(NAMES, shown))
        monkeypatch.setattr(state_markers, "force_leader_change", lambda _: then)
        scenario.test_restore_some(cluster, FakeProcedure(leads=leads), "second follower")
        return outcomes_by_claim

    return run


def test_identical_logs_confirm_both_claims(play: Play) -> None:
    outcomes = play(
        dict.fromkeys(NAMES, NEWEST), ManagerState.NEWEST, NextLeader("manager2", as_message(ManagerState.NEWEST))
    )
    assert (outcomes["R1"][-1], outcomes["R2"]) == (Outcome.HELD, [Outcome.HELD])


DIVERGED = {"manager1": OLD_GOES_ON, "manager2": OLD_GOES_ON, "manager3": NEWEST}


def test_diverged_logs_refute_both_claims_even_if_every_leader_shows_the_same_state(play: Play) -> None:
    """The next leader is a restored manager too, so the visible state never changes."""
    outcomes = play(DIVERGED, ManagerState.OLD, NextLeader("manager2", as_message(ManagerState.OLD)))
    assert (outcomes["R1"][-1], outcomes["R2"]) == (Outcome.REFUTED, [Outcome.REFUTED])


def test_no_leader_after_the_forced_leader_change_is_recorded_as_the_trials_outcome(
    play: Play, trials: list[str]
) -> None:
    outcomes = play(DIVERGED, ManagerState.OLD, NextLeader("", NOBODY_LEADS))
    assert outcomes["R2"] == [Outcome.REFUTED]
    assert trials[-2:] == ["the old state", "the old state, and nobody leads after the change of leader"]


def test_no_leader_after_the_restore_refutes_that_the_newest_state_wins(play: Play, trials: list[str]) -> None:
    with pytest.raises(ClaimRefuted, match="R1 refuted"):
        play(DIVERGED, ManagerState.OLD, NextLeader("", NOBODY_LEADS), leads=False)
    assert trials[-1] == "nobody leads after the restore"


def test_broken_lab_records_no_trial(play: Play, trials: list[str], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FakeProcedure, "restore", Mock(side_effect=LabBroken(message("no answer"))))
    with pytest.raises(LabBroken):
        play(DIVERGED, ManagerState.OLD, NextLeader("", NOBODY_LEADS))
    assert trials == []


def test_scenario_fails_if_the_next_leader_shows_another_state_than_its_log_holds(play: Play) -> None:
    with pytest.raises(ClaimRefuted, match="the next leader, manager3"):
        play(DIVERGED, ManagerState.OLD, NextLeader("manager3", as_message(ManagerState.OLD)))


def test_old_state_on_all_managers_contradicts_the_model(play: Play) -> None:
    """According to the Raft model, manager3 cannot have replaced its newer log with the restored managers' log."""
    with pytest.raises(ClaimRefuted, match="what the model allows"):
        play(dict.fromkeys(NAMES, OLD_GOES_ON), ManagerState.OLD, NextLeader("manager2", as_message(ManagerState.OLD)))
