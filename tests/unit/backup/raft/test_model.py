"""The Raft model predicts whose state wins when managers start with different logs, and the fate of each log.

An outcome is the name of the state that wins, and the worst fate of any manager's log:

- ALIKE: it matches the leader's.
- LEFT_OUT: the winning log does not list the manager as a member.
- FROZEN: it has committed more than the leader has, so it counts as up to date and never receives another entry.
- DIVERGED: it has other entries than the leader under the same index and term, which Raft cannot detect.
- PANIC: the manager's engine crashes.
- LEADERLESS: no manager can be elected.

The model lists all possible outcomes (`allows` tests for one). The usual ones are those in which each election ends
before the next begins. Each rule is tested on the smallest cluster that shows it; `predict` gives the rules in full.

A manager votes only for a log that is at least as new as its own, by `last_term` (the term of the last entry) and then
`last_index`. `term` is the manager's current term, and a candidate campaigns in the next one.

So a manager restored to OLD (term 2) campaigns in term 3. If it is elected, the result depends on the newest log:

- Its last entry is from term 2: the old leader's entries of term 3 clash with none, and the newest log is FROZEN.
- It has entries of term 3: two different sets of entries share that term, and the logs are DIVERGED.
- Its term is 4 or more: the old leader hears of the higher term and steps down, and there is another election.
"""

from collections.abc import Mapping
from dataclasses import replace

import pytest

from swarmdrill._internal.backup.raft.live_restore import predict_live_restore
from swarmdrill._internal.backup.raft.model import LogPosition, ReplicaFate, StartOutcome, electable_managers, predict

OLD = LogPosition(term=2, last_term=2, last_index=24, commit=24, state_name="old")
# A cold backup restarts the managers, so there is one election between backup and restore.
NEWEST = LogPosition(term=3, last_term=3, last_index=46, commit=46, state_name="newest")


def logs_by_manager(*logs: LogPosition) -> dict[str, LogPosition]:
    """Return the log positions keyed by manager name, from manager1 on."""
    return {f"manager{number}": log for number, log in enumerate(logs, 1)}


def usual_outcomes_of(logs: Mapping[str, LogPosition]) -> set[tuple[str, ReplicaFate]]:
    """Return the winning state and the worst fate for each outcome that the model predicts as usual."""
    return {(outcome.state_name, outcome.fate) for outcome in predict(logs).usual_outcomes}


class TestAllStopped:
    """All managers start together: those with OLD were restored from a backup, and those with NEWEST were not."""

    @pytest.mark.parametrize(
        "logs",
        [
            logs_by_manager(OLD, NEWEST, NEWEST),
            logs_by_manager(OLD, OLD, NEWEST, NEWEST),
            logs_by_manager(OLD, OLD, NEWEST, NEWEST, NEWEST),
            logs_by_manager(OLD, OLD, OLD, NEWEST, NEWEST, NEWEST),
        ],
        ids=len,
    )
    def test_fewer_than_a_majority_of_old_logs_never_win(self, logs: Mapping[str, LogPosition]) -> None:
        prediction = predict(logs)
        assert prediction.possible_outcomes == {StartOutcome("newest", ReplicaFate.ALIKE)}
        assert not prediction.allows("old")

    def test_old_state_wins_if_all_are_restored(self) -> None:
        assert predict(logs_by_manager(OLD, OLD, OLD)).possible_outcomes == {StartOutcome("old", ReplicaFate.ALIKE)}

    def test_one_election_since_the_backup_lets_either_state_win(self) -> None:
        """The two old logs can elect one of themselves. It leads in term 3, in which NEWEST has other entries."""
        logs = logs_by_manager(OLD, OLD, NEWEST)
        assert usual_outcomes_of(logs) == {("newest", ReplicaFate.ALIKE), ("old", ReplicaFate.DIVERGED)}
        prediction = predict(logs)
        assert prediction.allows("old")
        assert prediction.allows("newest")
        # FROZEN is possible but not usual: it needs elections that overlap.
        assert prediction.allows(StartOutcome("old", ReplicaFate.FROZEN))
        assert not prediction.allows(StartOutcome("old", ReplicaFate.PANIC))
        assert not prediction.allows("something else")

    def test_managers_logs_never_converge_if_the_old_state_wins(self) -> None:
        """A manager that has committed more entries keeps them."""
        prediction = predict(logs_by_manager(OLD, OLD, NEWEST))
        # ALIKE would mean that manager3's log comes to match the old leader's.
        assert not prediction.allows(StartOutcome("old", ReplicaFate.ALIKE))
        assert f"old, {ReplicaFate.FROZEN}" in prediction.describe()

    def test_old_winner_freezes_a_follower_if_there_was_no_election_since_the_backup(self) -> None:
        """The old log leads in term 3, in which the newest log has no entries, so the two cannot diverge."""
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, replace(NEWEST, term=2, last_term=2))) == {
            ("newest", ReplicaFate.ALIKE),
            ("old", ReplicaFate.FROZEN),
        }

    def test_newest_state_wins_after_several_elections_since_the_backup(self) -> None:
        """An old log that leads in term 3 steps down on hearing of term 4. Its vote then gives `newest` a majority."""
        newest = replace(NEWEST, term=4, last_term=4)
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, newest)) == {("newest", ReplicaFate.ALIKE)}
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, OLD, newest, newest)) == {("newest", ReplicaFate.ALIKE)}

    def test_lone_newest_log_can_still_lose_against_many_old_ones(self) -> None:
        """The old leader steps down on hearing of term 4, and votes for `newest`.

        The other old managers still follow the old leader, so `newest` has only two votes of four or five. An old log
        can then be elected in term 5.
        """
        newest = replace(NEWEST, term=4, last_term=4)
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, OLD, newest)) == {
            ("newest", ReplicaFate.ALIKE),
            ("old", ReplicaFate.FROZEN),
        }
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, OLD, OLD, newest)) == {
            ("newest", ReplicaFate.ALIKE),
            ("old", ReplicaFate.FROZEN),
        }

    def test_a_term_without_entries_does_not_protect_the_newest_log(self) -> None:
        """An old log leads in term 3, writes an entry, and steps down on hearing of term 4.

        It then refuses its vote to `newest`, whose last entry is from term 2, and can be re-elected.
        """
        newest = replace(NEWEST, term=4, last_term=2)
        assert usual_outcomes_of(logs_by_manager(OLD, OLD, newest)) == {
            ("newest", ReplicaFate.ALIKE),
            ("old", ReplicaFate.FROZEN),
        }

    def test_only_the_newer_of_two_uneven_backups_can_be_elected(self) -> None:
        """manager1 gets only its own vote. manager2 also gets manager1's, and manager3 gets all three."""
        shorter = replace(OLD, last_index=22, commit=22)
        assert electable_managers(logs_by_manager(shorter, OLD, NEWEST)) == ("manager2", "manager3")

    def test_uncommitted_entries_are_overwritten(self) -> None:
        """Entries 25 and 26 are beyond the commit index, 24, so an old leader can replace them."""
        with_uncommitted_entries = replace(OLD, last_index=26, state_name="newest")
        assert ("old", ReplicaFate.ALIKE) in usual_outcomes_of(logs_by_manager(OLD, OLD, with_uncommitted_entries))

    def test_oldest_of_three_rolling_backups_cannot_win(self) -> None:
        """OLD gets only its own vote. If elected, `second` leads in term 4, in which `third` has other entries."""
        second = LogPosition(term=3, last_term=3, last_index=35, commit=35, state_name="second")
        third = LogPosition(term=4, last_term=4, last_index=46, commit=46, state_name="third")
        logs = logs_by_manager(OLD, second, third)
        assert electable_managers(logs) == ("manager2", "manager3")
        assert usual_outcomes_of(logs) == {("second", ReplicaFate.DIVERGED), ("third", ReplicaFate.ALIKE)}
        assert not predict(logs).allows("old")

    def test_single_manager_keeps_its_state(self) -> None:
        assert predict(logs_by_manager(OLD)).possible_outcomes == {StartOutcome("old", ReplicaFate.ALIKE)}

    def test_prediction_without_managers_raises(self) -> None:
        with pytest.raises(ValueError, match="no manager"):
            predict({})


class TestMembership:
    def test_no_leader_if_only_a_minority_starts(self) -> None:
        members = frozenset({"manager1", "manager2", "manager3"})
        prediction = predict({"manager1": replace(OLD, members=members)})
        assert prediction.possible_outcomes == {StartOutcome("", ReplicaFate.LEADERLESS)}

    def test_backup_of_two_members_excludes_the_third_manager(self) -> None:
        old_with_two_members = replace(OLD, members=frozenset({"manager1", "manager2"}))
        prediction = predict(logs_by_manager(old_with_two_members, old_with_two_members, NEWEST))
        assert prediction.allows(StartOutcome("old", ReplicaFate.LEFT_OUT))
        # The other two do not know manager3, so it gets only one vote of three.
        assert electable_managers(logs_by_manager(old_with_two_members, old_with_two_members, NEWEST)) == (
            "manager1",
            "manager2",
        )

    def test_a_backup_of_one_member_elects_itself(self) -> None:
        """manager1 is a majority of the members in its own log. The other two are a majority of three."""
        old_with_one_member = replace(OLD, members=frozenset({"manager1"}))
        assert electable_managers(logs_by_manager(old_with_one_member, NEWEST, NEWEST)) == (
            "manager1",
            "manager2",
            "manager3",
        )


class TestExplanation:
    def test_explanation_names_logs_terms_and_disagreeing_managers(self) -> None:
        reasoning = predict(logs_by_manager(OLD, OLD, NEWEST)).reasoning
        assert "manager3: newest, 46 entries up to term 3, 46 committed" in reasoning
        assert (
            "manager1 and manager2 can be elected. It leads in term 3, and no manager has a higher term." in reasoning
        )
        assert "The log of manager3 has different entries in that term" in reasoning

    def test_explanation_names_managers_that_cannot_be_elected(self) -> None:
        assert "manager1 cannot be elected" in predict(logs_by_manager(OLD, NEWEST, NEWEST)).reasoning


class TestWhileTheOthersRun:
    """Some managers are restored while the rest keep running.

    A match index is the last entry that the leader believes a follower to have: the end of its log before the restore.
    """

    MANAGER1_RESTORED = logs_by_manager(OLD, NEWEST, NEWEST)

    def test_a_follower_panics_until_the_leader_changes(self) -> None:
        """The leader believes that manager1 has 46 entries and tells it to commit them, but it has only 24."""
        prediction = predict_live_restore(
            self.MANAGER1_RESTORED, leader="manager3", restored=["manager1"], match_indexes={"manager1": 46}
        )
        assert prediction.usual_outcomes == {StartOutcome("newest", ReplicaFate.PANIC)}
        assert prediction.allows(StartOutcome("newest", ReplicaFate.ALIKE))
        assert "tocommit(46) is out of range [lastIndex(24)]" in prediction.reasoning
        assert "until the leader changes" in prediction.reasoning

    def test_follower_that_lost_no_entries_does_not_panic(self) -> None:
        prediction = predict_live_restore(
            self.MANAGER1_RESTORED, leader="manager3", restored=["manager1"], match_indexes={"manager1": 24}
        )
        assert prediction.possible_outcomes == {StartOutcome("newest", ReplicaFate.ALIKE)}

    def test_follower_that_lost_only_uncommitted_entries_does_not_panic(self) -> None:
        """The leader has committed only 24 entries, and the restored follower still has those."""
        logs = logs_by_manager(OLD, NEWEST, replace(NEWEST, commit=24))
        assert predict_live_restore(
            logs, leader="manager3", restored=["manager1"], match_indexes={"manager1": 46}
        ).usual_outcomes == {StartOutcome("newest", ReplicaFate.ALIKE)}

    def test_restored_leader_catches_up(self) -> None:
        prediction = predict_live_restore(
            self.MANAGER1_RESTORED, leader="manager1", restored=["manager1"], match_indexes={}
        )
        assert prediction.possible_outcomes == {StartOutcome("newest", ReplicaFate.ALIKE)}

    def test_too_many_restored_followers_make_the_leader_step_down(self) -> None:
        """Both followers panic, so the leader loses its majority. An old log can win the election that follows."""
        logs = logs_by_manager(OLD, OLD, NEWEST)
        match_indexes = {"manager1": 46, "manager2": 46}
        prediction = predict_live_restore(
            logs, leader="manager3", restored=list(match_indexes), match_indexes=match_indexes
        )
        assert StartOutcome("newest", ReplicaFate.PANIC) in prediction.usual_outcomes
        assert prediction.allows(StartOutcome("old", ReplicaFate.DIVERGED))
        assert "steps down" in prediction.reasoning

    def test_unknown_leader_raises(self) -> None:
        with pytest.raises(ValueError, match="manager9, the leader"):
            predict_live_restore(
                self.MANAGER1_RESTORED, leader="manager9", restored=["manager1"], match_indexes={"manager1": 46}
            )

    def test_missing_match_index_raises(self) -> None:
        with pytest.raises(ValueError, match="what manager1 had before"):
            predict_live_restore(self.MANAGER1_RESTORED, leader="manager3", restored=["manager1"], match_indexes={})
