"""Random sequences of operator actions, such as backups and restores: planning them, predicting them and running them.

An action is what the random generator asks for. `plan_steps` turns actions into steps that can really be run: it drops
pointless actions, and stops or starts the managers where an action needs that.

Each change or deployment creates a named object, a mark, such as "change-1". A swarm's state is identified by its
marks, and is called "nothing" if it has none.
"""

import random
from collections.abc import Mapping

import pytest

from fakes.simulated_subject import SimulatedSubject
from swarmdrill._internal.backup.raft.model import LogPosition, Prediction, predict as raft_model
from swarmdrill._internal.base.errors import ClaimRefuted
from swarmdrill._internal.scenario_support.sequences.actions import (
    Action,
    ActionKind,
    describe_steps,
    plan_steps,
    rolls_back_changes,
)
from swarmdrill._internal.scenario_support.sequences.expected_state import ExpectedStates, LeaderState, MarkBounds
from swarmdrill._internal.scenario_support.sequences.runner import Contradiction, run_sequence

MANAGERS = ("manager1", "manager2", "manager3")
# The Raft logs of a restored manager and of one that was not restored. The tracker fills in `state_name`.
OLD_LOG = LogPosition(term=2, last_term=2, last_index=24, commit=24, state_name="")
NEW_LOG = LogPosition(term=3, last_term=3, last_index=46, commit=46, state_name="")
RESTORED_MAJORITY = MANAGERS[:2]
TWO_OLD_LOGS = {"manager1": OLD_LOG, "manager2": OLD_LOG, "manager3": NEW_LOG}


def action(kind: ActionKind, *numbers: int) -> Action:
    """Return an action on the managers with these numbers."""
    return Action(kind, tuple(f"manager{number}" for number in numbers))


def describe_plan(*actions: Action, names: tuple[str, ...] = MANAGERS) -> str:
    """Convert the actions to steps for the managers in `names`, and return the description of the steps."""
    return describe_steps(plan_steps(actions, names))


def leader_state(leader: str, *marks: str) -> LeaderState:
    """Return the state in which `leader` leads and shows these marks."""
    return LeaderState(leader, frozenset(marks))


def leader_without_marks(leader: str) -> LeaderState:
    """Return the state in which `leader` leads and shows no mark, as in a backup from before the first change."""
    return leader_state(leader)


class TestSteps:
    def test_documented_example_is_converted_to_steps(self) -> None:
        actions = [
            action(ActionKind.DEPLOY),
            action(ActionKind.BACK_UP, 1, 2),
            action(ActionKind.CHANGE),
            action(ActionKind.RESTORE, 1),
        ]
        assert describe_plan(*actions) == (
            "deploy (deploy-1); back up manager1 and manager2; change (change-1); stop all; restore manager1; start all"
        )

    def test_managers_are_started_before_a_step_that_needs_a_leader(self) -> None:
        assert (
            describe_plan(action(ActionKind.STOP), action(ActionKind.CHANGE))
            == "stop all; start all; change (change-1)"
        )
        assert (
            describe_plan(action(ActionKind.STOP), action(ActionKind.RESTART_LEADER))
            == "stop all; start all; restart the leader"
        )

    def test_stopped_manager_can_be_backed_up(self) -> None:
        assert (
            describe_plan(action(ActionKind.STOP), action(ActionKind.BACK_UP, 2))
            == "stop all; back up manager2; start all"
        )

    @pytest.mark.parametrize(
        "actions",
        [
            pytest.param([], id="no action"),
            pytest.param([action(ActionKind.START)], id="start while running"),
            pytest.param([action(ActionKind.RESTORE, 1, 2)], id="restore without a backup"),
        ],
    )
    def test_pointless_actions_are_dropped(self, actions: list[Action]) -> None:
        assert describe_plan(*actions) == ""

    def test_only_managers_with_a_backup_are_restored(self) -> None:
        assert "restore manager2;" in describe_plan(
            action(ActionKind.BACK_UP, 2, 3), action(ActionKind.CHANGE), action(ActionKind.RESTORE, 1, 2)
        )

    @pytest.mark.parametrize(
        ("manager_count", "steps"),
        [(1, ""), (2, ""), (3, "restart the leader")],
        ids=["no other manager", "one of two is no majority", "two of three are a majority"],
    )
    def test_leader_is_restarted_only_if_the_others_are_a_majority(self, manager_count: int, steps: str) -> None:
        assert describe_plan(action(ActionKind.RESTART_LEADER), names=MANAGERS[:manager_count]) == steps

    def test_each_change_gets_a_unique_mark(self) -> None:
        assert describe_plan(action(ActionKind.CHANGE), action(ActionKind.DEPLOY), action(ActionKind.CHANGE)) == (
            "change (change-1); deploy (deploy-1); change (change-2)"
        )

    @pytest.mark.parametrize(
        ("actions", "expected"),
        [
            pytest.param(
                [action(ActionKind.BACK_UP, 1), action(ActionKind.CHANGE), action(ActionKind.RESTORE, 1)],
                True,
                id="change after the backup",
            ),
            pytest.param(
                [action(ActionKind.CHANGE), action(ActionKind.BACK_UP, 1), action(ActionKind.RESTORE, 1)],
                False,
                id="change before the backup",
            ),
            pytest.param(
                [
                    action(ActionKind.BACK_UP, 1),
                    action(ActionKind.CHANGE),
                    action(ActionKind.BACK_UP, 1),
                    action(ActionKind.RESTORE, 1),
                ],
                False,
                id="second backup has the change",
            ),
            pytest.param([action(ActionKind.BACK_UP, 1), action(ActionKind.CHANGE)], False, id="no restore"),
        ],
    )
    def test_rollback_needs_a_change_between_backup_and_restore(self, actions: list[Action], expected: bool) -> None:
        assert rolls_back_changes(plan_steps(actions, MANAGERS)) is expected


class TestExpectedStates:
    """An `ExpectedStates` (the tracker) follows a sequence, and raises ClaimRefuted if a leader shows impossible marks.

    For each manager, `tracker.directories[name].mark_bounds` has the marks that it must have and those that it may
    have. The tracker `is_consistent` while every manager's marks are known exactly. When all managers start,
    `tracker.predict` asks the Raft model which manager's state can win the election.

    `record_change` and the `check_after_*` methods take the state that the leader was then observed to have.
    A test without an assertion passes if none of them raises.
    """

    def make_tracker_after_majority_restore(self) -> ExpectedStates:
        """Return a tracker in which only manager3 has change-1, because the other two were restored to before it.

        No manager has started yet.
        """
        tracker = ExpectedStates(MANAGERS, leader="manager1")
        tracker.record_backup(RESTORED_MAJORITY)
        tracker.record_change("change-1", leader_state("manager1", "change-1"))
        tracker.record_restore(RESTORED_MAJORITY)
        return tracker

    def start_with_two_old_logs(self, tracker: ExpectedStates, observed: LeaderState) -> None:
        """Start two managers on the old log and one on the new. Raise ClaimRefuted if the model forbids `observed`."""
        prediction = tracker.predict(TWO_OLD_LOGS, raft_model)
        tracker.check_after_start(prediction, observed)

    def test_model_receives_the_state_of_each_log(self) -> None:
        """The tracker names each manager's state after its marks, and passes that name to the Raft model."""
        state_names: dict[str, str] = {}

        def recording_model(logs: Mapping[str, LogPosition]) -> Prediction:
            state_names.update({name: log.state_name for name, log in logs.items()})
            return raft_model(logs)

        self.make_tracker_after_majority_restore().predict(TWO_OLD_LOGS, recording_model)
        assert state_names == {"manager1": "nothing", "manager2": "nothing", "manager3": "change-1"}

    @pytest.mark.parametrize(
        "observed",
        [leader_without_marks("manager1"), leader_state("manager3", "change-1")],
        ids=["restored state", "newer state"],
    )
    def test_either_state_may_win(self, observed: LeaderState) -> None:
        """The two restored managers can elect each other, and can also vote for manager3's newer log."""
        self.start_with_two_old_logs(self.make_tracker_after_majority_restore(), observed)

    def test_any_other_state_is_refuted(self) -> None:
        with pytest.raises(ClaimRefuted, match=r"shows change-2; the model allows change-1; or nothing"):
            self.start_with_two_old_logs(
                self.make_tracker_after_majority_restore(), leader_state("manager3", "change-2")
            )

    def test_win_by_a_minority_of_old_logs_is_refuted(self) -> None:
        """Managers with a newer log do not vote for an older one, so a single restored manager cannot be elected."""
        tracker = self.make_tracker_after_majority_restore()
        tracker.directories["manager2"] = tracker.directories["manager3"]  # now only manager1 has the old state
        prediction = tracker.predict({"manager1": OLD_LOG, "manager2": NEW_LOG, "manager3": NEW_LOG}, raft_model)
        with pytest.raises(ClaimRefuted, match=r"shows nothing; the model allows change-1$"):
            tracker.check_after_start(prediction, leader_without_marks("manager1"))

    def test_followers_states_are_uncertain_after_the_old_state_wins(self) -> None:
        """manager3 has entries that the new leader lacks, and Raft may leave them in its log."""
        tracker = self.make_tracker_after_majority_restore()
        self.start_with_two_old_logs(tracker, leader_without_marks("manager1"))
        assert not tracker.is_consistent
        assert tracker.directories["manager1"].mark_bounds == MarkBounds.exactly(())
        assert tracker.directories["manager3"].mark_bounds.describe() == "nothing, and possibly change-1"
        # So manager3 may later lead with its former state, and without a newer change. Neither call raises.
        tracker.record_change("change-2", leader_state("manager1", "change-2"))
        tracker.check_after_election(leader_state("manager3", "change-1"), stopped_manager="manager1")

    def test_leaders_state_stays_certain_after_the_old_state_wins(self) -> None:
        """manager1 won without change-1, so it cannot show that mark later while it still leads."""
        tracker = self.make_tracker_after_majority_restore()
        self.start_with_two_old_logs(tracker, leader_without_marks("manager1"))
        with pytest.raises(ClaimRefuted):
            tracker.record_change("change-2", leader_state("manager1", "change-1", "change-2"))

    def test_unknown_state_after_a_leader_restart_is_refuted(self) -> None:
        tracker = self.make_tracker_after_majority_restore()
        self.start_with_two_old_logs(tracker, leader_state("manager3", "change-1"))
        with pytest.raises(ClaimRefuted):
            tracker.check_after_election(leader_state("manager1", "change-9"), stopped_manager="manager3")

    def test_restoring_all_managers_makes_their_states_certain_again(self) -> None:
        tracker = ExpectedStates(MANAGERS, leader="manager1")
        tracker.record_backup(MANAGERS)
        tracker.record_change("change-1", leader_state("manager1", "change-1"))
        tracker.record_restore(RESTORED_MAJORITY)
        # The old state wins, which makes the followers' states uncertain.
        self.start_with_two_old_logs(tracker, leader_without_marks("manager1"))
        tracker.record_restore(MANAGERS)
        assert tracker.is_consistent
        prediction = tracker.predict(dict.fromkeys(MANAGERS, OLD_LOG), raft_model)
        tracker.check_after_start(prediction, leader_without_marks("manager2"))
        assert tracker.is_consistent

    def test_lost_change_is_refuted(self) -> None:
        with pytest.raises(ClaimRefuted, match=r"shows nothing; the model allows change-1"):
            ExpectedStates(MANAGERS, leader="manager1").record_change("change-1", leader_without_marks("manager1"))

    def test_new_leader_must_show_the_same_state(self) -> None:
        tracker = ExpectedStates(MANAGERS, leader="manager1")
        tracker.record_change("change-1", leader_state("manager1", "change-1"))
        tracker.check_after_election(leader_state("manager2", "change-1"), stopped_manager="manager1")
        with pytest.raises(ClaimRefuted):
            tracker.check_after_election(leader_without_marks("manager3"), stopped_manager="manager2")


class TestRunSequence:
    def make_simulated_swarm(self, seed: int) -> SimulatedSubject:
        """Return a simulated swarm on which to run the steps."""
        return SimulatedSubject(MANAGERS, random.Random(seed))

    def test_contradiction_lists_the_steps_that_led_to_it(self) -> None:
        """The model allows no state, so the run fails at the first "start all", the third of its four steps."""

        def nothing_is_allowed(logs: Mapping[str, LogPosition]) -> Prediction:
            return Prediction(usual_outcomes=frozenset(), possible_outcomes=frozenset(), reasoning="")

        steps = plan_steps([action(ActionKind.CHANGE), action(ActionKind.STOP), action(ActionKind.CHANGE)], MANAGERS)
        with pytest.raises(Contradiction) as raised:
            run_sequence(steps, self.make_simulated_swarm(seed=1), nothing_is_allowed)
        assert str(raised.value).startswith("change (change-1); stop all; start all: the leader, manager")
        assert raised.value.steps == steps[:3]

    @pytest.mark.parametrize("seed", range(6))
    def test_model_allows_a_majority_restore_followed_by_a_new_leader(self, seed: int) -> None:
        actions = [
            action(ActionKind.BACK_UP, 1, 2),
            action(ActionKind.CHANGE),
            action(ActionKind.RESTORE, 1, 2),
            action(ActionKind.RESTART_LEADER),
        ]
        run_sequence(plan_steps(actions, MANAGERS), self.make_simulated_swarm(seed), raft_model)
