"""The verdicts of the scenario `test_restore_some`, run on a fake cluster whose readings each test chooses.

The scenario backs up three managers (the old state), changes the swarm (the newest state), and restores only manager1
and manager2. It then compares the managers' Raft logs, and forces a leader change. It judges two claims:

- R1, "the newest state wins", gets two verdicts: first that a leader is elected at all, then that its state is newest.
- R2, "managers that report the same state also store the same state", gets one.

The old state is known to win at times, so that refutation is only recorded, as is R2's. Any other refuted check raises
ClaimRefuted. A trial is one run of the scenario, whose outcome is recorded for the statistics across runs.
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
from swarmdrill._internal.observe.state_markers import NO_LEADER, ManagerState, NextLeader

# `entries` takes a Raft term and the indexes of its entries.
OLD_LOG = LogBuilder().entries(1, range(1, 5)).read()
NEWEST_LOG = LogBuilder().entries(1, range(1, 5)).entries(2, range(5, 9)).read()
# The old log after a restored manager became leader and reused term 2. Its entries 5 to 8 have the same term and index
# as those of NEWEST_LOG, so Raft takes them to be equal. The arbitrary `size` gives them different content.
OLD_LOG_CONTINUED = LogBuilder().entries(1, range(1, 5)).entries(2, range(5, 11), size=77).read()
MANAGERS = ("manager1", "manager2", "manager3")
# The two restored managers continue the old log, while the third keeps the newest.
DIVERGED_LOGS = {"manager1": OLD_LOG_CONTINUED, "manager2": OLD_LOG_CONTINUED, "manager3": NEWEST_LOG}


@pytest.fixture
def scenario() -> ModuleType:
    """A fresh import of the scenario's module."""
    spec = importlib.util.spec_from_file_location("restore_some", ROOT / "scenarios/restore/test_restore_some.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


class FakeProcedure:
    """A procedure whose restore succeeds if `elects_leader` is true, and otherwise fails for lack of a leader."""

    def __init__(self, *, elects_leader: bool) -> None:
        self._elects_leader = elects_leader

    def backup(self, _: Cluster) -> None:
        """Do nothing."""

    def restore(self, *_: object, **__: object) -> None:
        if not self._elects_leader:
            raise ConditionNotMet(message("every manager reports the same leader"))


def next_leader_reporting(name: str, state: ManagerState) -> NextLeader:
    """Return the result of a forced leader change, after which `name` leads and the managers report `state`."""
    return NextLeader(name, as_message(state))


def start_positions() -> dict[str, StartPosition]:
    """Return the end of each manager's log when its engine starts after the restore. Only manager3 has the newest."""
    start_logs = {"manager1": OLD_LOG, "manager2": OLD_LOG, "manager3": NEWEST_LOG}
    return {
        name: StartPosition(
            time=0,
            raft_id=name,
            term=log.last_term,
            commit=log.last_index,
            last_index=log.last_index,
            last_term=log.last_term,
        )
        for name, log in start_logs.items()
    }


NEWEST_STATE_WINS = "R1"  # its first verdict is on whether anybody leads, and its last on which state won
STORED_STATES_AGREE = "R2"
NO_NEXT_LEADER = NextLeader("", NO_LEADER)
RunScenario = Callable[..., Mapping[str, list[Outcome]]]


@pytest.fixture
def trial_outcomes() -> list[str]:
    """The outcomes that the scenario records for the statistics across runs. Each one replaces the one before."""
    return []


@pytest.fixture
def run_scenario(scenario: ModuleType, monkeypatch: pytest.MonkeyPatch, trial_outcomes: list[str]) -> RunScenario:
    """A function that runs the scenario, restoring two of three managers, and returns each claim's outcomes."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    outcomes_by_claim: dict[str, list[Outcome]] = {}

    def record_event(event: Event) -> None:
        if isinstance(event, TrialObserved):
            trial_outcomes.append(str(event.outcome))
        if isinstance(event, VerdictGiven):
            for claim in event.claims:
                outcomes_by_claim.setdefault(claim, []).append(event.outcome)

    trace.TRACE.subscribe(record_event)

    def run(
        logs: Mapping[str, RaftLog],
        reported_state: ManagerState,
        next_leader: NextLeader,
        *,
        elects_leader: bool = True,
    ) -> dict[str, Any]:
        """Run the scenario with manager1 and manager2 restored, and manager1 as the leader afterwards.

        `logs` are the managers' final logs, and `reported_state` is the state that all of them report.
        `next_leader` has the leader after the forced change, and the state that it reports.
        """
        cluster = fake.cluster(*map(fake.machine, MANAGERS))
        replicated_logs = iter([OLD_LOG, NEWEST_LOG])  # the scenario reads the log once for each state
        positions = start_positions()
        leader_log = logs["manager1"]
        comparisons = {name: compare_with_leader(log, leader_log, leader_log) for name, log in logs.items()}
        # Replace each action on the lab with nothing, and each reading with the values above.
        for name in ("make_old_state", "make_newest_state"):
            monkeypatch.setattr(scenario, name, lambda _: None)
        monkeypatch.setattr(scenario, "chosen", lambda cluster, _: cluster.managers[:2])  # the managers to restore
        monkeypatch.setattr(Cluster, "wait_ready", lambda _: None)
        monkeypatch.setattr(Cluster, "leader", lambda cluster: cluster.managers[0])
        monkeypatch.setattr(Cluster, "views", lambda _: {})
        monkeypatch.setattr(Cluster, "mark_logs", lambda *_: None)
        monkeypatch.setattr(restart_analysis, "read_restart", lambda _: Restart(positions, "manager1"))
        monkeypatch.setattr(raft_logs, "wait_for_replicated_log", lambda _: next(replicated_logs))
        monkeypatch.setattr(raft_logs, "compare_settled_logs", lambda _: LogComparison("manager1", logs, comparisons))
        monkeypatch.setattr(state_markers, "read_shown_states", lambda _: dict.fromkeys(MANAGERS, reported_state))
        monkeypatch.setattr(state_markers, "force_leader_change", lambda _: next_leader)
        # The last argument would select the managers to restore, but `chosen` is replaced above.
        scenario.test_restore_some(cluster, FakeProcedure(elects_leader=elects_leader), "second follower")
        return outcomes_by_claim

    return run


def test_identical_logs_confirm_both_claims(run_scenario: RunScenario) -> None:
    outcomes = run_scenario(
        logs=dict.fromkeys(MANAGERS, NEWEST_LOG),
        reported_state=ManagerState.NEWEST,
        next_leader=next_leader_reporting("manager2", ManagerState.NEWEST),
    )
    assert outcomes[NEWEST_STATE_WINS][-1] == Outcome.HELD
    assert outcomes[STORED_STATES_AGREE] == [Outcome.HELD]


def test_diverged_logs_refute_both_claims_even_if_every_leader_shows_the_same_state(run_scenario: RunScenario) -> None:
    """The next leader is a restored manager too, so the visible state never changes."""
    outcomes = run_scenario(
        logs=DIVERGED_LOGS,
        reported_state=ManagerState.OLD,
        next_leader=next_leader_reporting("manager2", ManagerState.OLD),
    )
    assert outcomes[NEWEST_STATE_WINS][-1] == Outcome.REFUTED
    assert outcomes[STORED_STATES_AGREE] == [Outcome.REFUTED]


def test_no_leader_after_the_forced_leader_change_is_recorded_as_the_trials_outcome(
    run_scenario: RunScenario, trial_outcomes: list[str]
) -> None:
    outcomes = run_scenario(logs=DIVERGED_LOGS, reported_state=ManagerState.OLD, next_leader=NO_NEXT_LEADER)
    assert outcomes[STORED_STATES_AGREE] == [Outcome.REFUTED]
    # The scenario records the winning state first, and extends that outcome when the leader change fails.
    assert trial_outcomes[-2:] == ["the old state", "the old state, and nobody leads after the change of leader"]


def test_no_leader_after_the_restore_refutes_that_the_newest_state_wins(
    run_scenario: RunScenario, trial_outcomes: list[str]
) -> None:
    with pytest.raises(ClaimRefuted, match="R1 refuted"):
        run_scenario(
            logs=DIVERGED_LOGS, reported_state=ManagerState.OLD, next_leader=NO_NEXT_LEADER, elects_leader=False
        )
    assert trial_outcomes[-1] == "nobody leads after the restore"


def test_broken_lab_records_no_trial(
    run_scenario: RunScenario, trial_outcomes: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FakeProcedure, "restore", Mock(side_effect=LabBroken(message("no answer"))))
    with pytest.raises(LabBroken):
        run_scenario(logs=DIVERGED_LOGS, reported_state=ManagerState.OLD, next_leader=NO_NEXT_LEADER)
    assert trial_outcomes == []


def test_scenario_fails_if_the_next_leader_shows_another_state_than_its_log_holds(run_scenario: RunScenario) -> None:
    """The log of manager3 has the newest state, so as the leader it must not report the old one."""
    with pytest.raises(ClaimRefuted, match="the next leader, manager3"):
        run_scenario(
            logs=DIVERGED_LOGS,
            reported_state=ManagerState.OLD,
            next_leader=next_leader_reporting("manager3", ManagerState.OLD),
        )


def test_old_state_on_all_managers_contradicts_the_model(run_scenario: RunScenario) -> None:
    """The scenario also checks its result against a model of Raft, which predicts the possible outcomes of a restore.

    In that model, manager3 cannot have replaced its newer log with the restored managers' log.
    """
    with pytest.raises(ClaimRefuted, match="what the model allows"):
        run_scenario(
            logs=dict.fromkeys(MANAGERS, OLD_LOG_CONTINUED),
            reported_state=ManagerState.OLD,
            next_leader=next_leader_reporting("manager2", ManagerState.OLD),
        )
