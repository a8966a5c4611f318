"""`Restart` uses the managers' Raft log positions at their start to predict whether the old or the newest state wins,
and to record factors that may explain the result, such as which manager started first.

An outcome is the state that wins, and the managers' fate: PANIC if an engine panics, ALIKE if all end with one log.
`predict_single_restore` assumes that the leader writes one more entry, which all acknowledge, and that one manager is
then rolled back to its log at the start while the others keep running.
"""

import pytest

from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.backup.raft.elections import StartPosition
from swarmdrill._internal.backup.raft.model import ReplicaFate, StartOutcome
from swarmdrill._internal.observe.restart_analysis import Restart
from swarmdrill._internal.observe.state_markers import ManagerState


def start_position(*, last_index: int, last_term: int = 3, commit: int = 30, time: float = 0) -> StartPosition:
    """Return the position of a manager that started at `time` in term 3, with a Raft log that ends as given."""
    return StartPosition(time, raft_id="", term=3, commit=commit, last_index=last_index, last_term=last_term)


EQUAL_LOGS = Restart(
    positions={name: start_position(last_index=40, commit=40) for name in ("manager1", "manager2", "manager3")},
    first_candidate=None,
)


def test_restored_follower_usually_panics_and_the_newest_state_wins() -> None:
    """The leader tells the follower to commit entry 41, which the follower acknowledged but no longer has."""
    prediction = EQUAL_LOGS.predict_single_restore(leader="manager1", restored_manager="manager2")
    assert prediction.usual_outcomes == {StartOutcome(ManagerState.NEWEST, ReplicaFate.PANIC)}
    assert prediction.possible_outcomes == {
        StartOutcome(ManagerState.NEWEST, ReplicaFate.PANIC),
        StartOutcome(ManagerState.NEWEST, ReplicaFate.ALIKE),
    }
    assert "tocommit(41) is out of range [lastIndex(40)]" in prediction.reasoning


def test_restored_leader_usually_causes_no_panic() -> None:
    """The others elect a new leader, which assumes nothing about the restored manager's log."""
    prediction = EQUAL_LOGS.predict_single_restore(leader="manager1", restored_manager="manager1")
    assert prediction.possible_states == {ManagerState.NEWEST}
    assert StartOutcome(ManagerState.NEWEST, ReplicaFate.PANIC) not in prediction.usual_outcomes


def test_last_index_and_term_classify_a_manager_as_newest_or_old() -> None:
    newest_log = LogBuilder().entries(3, range(1, 41)).read()  # ends at index 40 in term 3
    positions = {
        "longer": start_position(last_index=41),
        "equal": start_position(last_index=40),
        "shorter": start_position(last_index=39),
        "longer in an older term": start_position(last_index=50, last_term=2),
    }
    assert Restart(positions, first_candidate=None).states_by_manager(newest_log) == {
        "longer": ManagerState.NEWEST,
        "equal": ManagerState.NEWEST,
        "shorter": ManagerState.OLD,
        "longer in an older term": ManagerState.OLD,
    }


@pytest.mark.parametrize(
    ("start_time", "expected"), [(10.0, "at the same time"), (11.6, "1.5 s after"), (9.0, "1.0 s before")]
)
def test_factors_record_when_the_manager_with_the_newest_log_started(start_time: float, expected: str) -> None:
    """Its start is compared with the earliest start of the others, at 10.2, and the difference is rounded to 0.5 s."""
    positions = {
        "newest": start_position(last_index=40, time=start_time),
        "old, early": start_position(last_index=30, time=10.2),
        "old, late": start_position(last_index=30, time=11.0),
    }
    factors = Restart(positions, first_candidate="newest").trial_factors(dict.fromkeys(positions, ManagerState.OLD))
    assert factors["Raft began on the newest log"] == expected


def test_start_order_is_not_compared_if_all_logs_are_equal() -> None:
    factors = EQUAL_LOGS.trial_factors(dict.fromkeys(EQUAL_LOGS.positions, ManagerState.NEWEST))
    assert factors["Raft began on the newest log"] == "as on all others"
