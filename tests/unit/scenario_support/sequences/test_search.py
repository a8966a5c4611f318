"""The search runs random sequences of backups and restores, looking for a result that a Raft model does not allow (a
contradiction), and then for a shorter such sequence (shrinking). It must refute wrong models, but not the real one.

The cluster is simulated, so a search that needs half an hour on real machines takes a second. The random seed is fixed.

A model predicts which state wins when the managers start. The arguments of `search` are `examples` (how many random
sequences to run), `max_shrink_runs` (the limit on runs while shrinking) and `required_passes` (how often a shorter
sequence must pass before it is discarded, because elections are random). `sequence_count` counts the random sequences
that ran, without replays and shrinking.
"""

import random
import re
import time
from collections.abc import Callable, Mapping, Sequence
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import hypothesis
import pytest
from hypothesis.internal.conjecture import engine

from fakes.simulated_subject import SimulatedSubject
from swarmdrill._internal.backup.raft.model import LogPosition, Prediction, ReplicaFate, StartOutcome, predict
from swarmdrill._internal.base.errors import LabBroken, UnfaithfulCopy
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.scenario_support.sequences.runner import SequenceSubject
from swarmdrill._internal.scenario_support.sequences.search import SearchResult, search

MANAGERS = ("manager1", "manager2", "manager3")
ClusterFactory = Callable[[], SequenceSubject]


def simulated_clusters() -> ClusterFactory:
    """Return a factory of simulated clusters, each with a different random seed."""
    number = count()
    return lambda: SimulatedSubject(MANAGERS, random.Random(f"cluster {next(number)}"))


@pytest.fixture
def new_cluster() -> ClusterFactory:
    return simulated_clusters()


def newest_wins(logs: Mapping[str, LogPosition]) -> Prediction:
    """A wrong model in which the newest state always wins."""
    newest = max(logs.values(), key=lambda log: log.recency_key)
    outcomes = frozenset({StartOutcome(newest.state_name, ReplicaFate.ALIKE)})
    return Prediction(usual_outcomes=outcomes, possible_outcomes=outcomes, reasoning="the newest always wins")


def followers_always_match(logs: Mapping[str, LogPosition]) -> Prediction:
    """A wrong model that overlooks managers which follow the same leader but hold different states."""
    outcomes = frozenset(
        StartOutcome(outcome.state_name, ReplicaFate.ALIKE) for outcome in predict(logs).possible_outcomes
    )
    return Prediction(usual_outcomes=outcomes, possible_outcomes=outcomes, reasoning="all hold the leader's state")


@pytest.fixture(autouse=True)
def _seed(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Fix Hypothesis's seed, as `--hypothesis-seed` does. It is 1 unless `parametrize_seeds` gives others."""
    monkeypatch.setattr(hypothesis.core, "global_force_seed", getattr(request, "param", 1))


def steps_of(result: SearchResult) -> list[str]:
    """Return the steps of a contradiction, whose text is "STEP; STEP; ...: what was observed"."""
    sequence, _, _ = result.contradiction.partition(": ")
    return sequence.split("; ")


def parametrize_seeds(*numbers: int) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("_seed", numbers, indirect=True)


class TestWrongModels:
    @parametrize_seeds(0, 1, 2)
    def test_newest_wins_model_is_refuted_by_a_five_step_sequence(self, new_cluster: ClusterFactory) -> None:
        """Two restored managers are a majority, so they can elect a leader that lacks the change."""
        # Elections are random, so with three passes the shortest sequence can seem harmless by chance.
        result = search(new_cluster, MANAGERS, examples=100, model=newest_wins, required_passes=12, max_shrink_runs=500)
        # The pattern's \1 requires that the same two managers are backed up and restored.
        two_managers = r"(manager\d and manager\d)"
        assert re.fullmatch(
            rf"back up {two_managers}; change \(change-1\); stop all; restore \1; start all: "
            r"the leader, manager\d, shows nothing; the model allows change-1",
            result.contradiction,
        )

    @pytest.mark.nightly
    def test_hidden_divergence_is_found_after_a_change_of_leader(self, new_cluster: ClusterFactory) -> None:
        """Only the leader's state is observed, so the last step must be one that can make a follower the leader."""
        result = search(
            new_cluster, MANAGERS, examples=300, model=followers_always_match, required_passes=12, max_shrink_runs=500
        )
        steps = steps_of(result)
        assert len(steps) <= 8
        assert steps[-1].startswith(("restart the leader", "back up manager", "start all"))

    @pytest.mark.nightly
    def test_stored_contradiction_is_replayed_first(self, new_cluster: ClusterFactory, tmp_path: Path) -> None:
        first = search(new_cluster, MANAGERS, examples=100, model=newest_wins, database=tmp_path)
        replay = search(new_cluster, MANAGERS, examples=1, model=newest_wins, database=tmp_path, max_shrink_runs=3)
        # No random sequence ran: the contradiction came from the database.
        assert replay.sequence_count == 0
        assert steps_of(replay) == steps_of(first)

    @pytest.mark.nightly
    @parametrize_seeds(1, 2, 3, 4)
    def test_shrinking_resumes_after_the_hypothesis_time_limit(
        self, new_cluster: ClusterFactory, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """Hypothesis stops shrinking after five minutes, which is only five sequences on real machines."""
        elapsed_seconds = 0.0

        def new_cluster_after_a_minute() -> SequenceSubject:
            nonlocal elapsed_seconds
            elapsed_seconds += 60
            return new_cluster()

        monkeypatch.setattr(
            engine, "time", SimpleNamespace(perf_counter=lambda: elapsed_seconds, monotonic=time.monotonic)
        )
        # As above, three passes would leave the length to chance.
        result = search(
            new_cluster_after_a_minute,
            MANAGERS,
            examples=100,
            model=newest_wins,
            required_passes=12,
            max_shrink_runs=500,
        )
        steps_without_managers = [step.partition(" manager")[0] for step in steps_of(result)]
        assert steps_without_managers == ["back up", "change (change-1)", "stop all", "restore", "start all"]

    @pytest.mark.nightly
    def test_counterexample_has_more_steps_if_shrinking_is_disabled(self, new_cluster: ClusterFactory) -> None:
        result = search(new_cluster, MANAGERS, examples=100, model=newest_wins, max_shrink_runs=0)
        separators_of_five_steps = 4
        assert result.contradiction.count("; ") > separators_of_five_steps


class TestRealModel:
    @pytest.mark.parametrize("managers", [3, 5])
    def test_real_model_is_never_contradicted_by_simulated_managers(self, managers: int) -> None:
        names = tuple(f"manager{number}" for number in range(1, managers + 1))
        number = count()
        result = search(lambda: SimulatedSubject(names, random.Random(next(number))), names, examples=25)
        assert result == SearchResult(sequence_count=25)
        assert result.describe() == "25 sequences ended as the model allows"


class TestBrokenLab:
    def failing_factory(self, new_cluster: ClusterFactory, fail_at: int) -> tuple[ClusterFactory, list[int]]:
        """Return a factory that raises LabBroken from call number `fail_at` on, and the list of its calls."""
        calls: list[int] = []

        def factory() -> SequenceSubject:
            calls.append(len(calls) + 1)
            if len(calls) >= fail_at:
                raise LabBroken(message("the machine has gone"))
            return new_cluster()

        return factory, calls

    def test_lab_failure_is_raised_and_not_shrunk(self, new_cluster: ClusterFactory) -> None:
        factory, calls = self.failing_factory(new_cluster, fail_at=2)
        with pytest.raises(LabBroken, match="the machine has gone"):
            search(factory, MANAGERS, examples=20)
        assert calls == [1, 2]

    def test_lab_failure_while_shrinking_keeps_the_contradiction(self, new_cluster: ClusterFactory) -> None:
        """The first search only counts the runs until the contradiction. The second breaks two runs later."""
        unshrunk = search(simulated_clusters(), MANAGERS, examples=100, model=newest_wins, max_shrink_runs=0)
        factory, calls = self.failing_factory(new_cluster, fail_at=unshrunk.sequence_count + 2)
        result = search(factory, MANAGERS, examples=100, model=newest_wins)
        assert len(calls) == unshrunk.sequence_count + 2
        assert "shows " in result.contradiction
        assert result.contradiction.endswith("The lab broke while shrinking the sequence: the machine has gone")

    def test_corrupt_restore_is_raised_and_is_not_a_contradiction(self) -> None:
        class Unfaithful(SimulatedSubject):
            def restore(self, names: Sequence[str]) -> None:
                raise UnfaithfulCopy(message("manager1: corrupt"))

        with pytest.raises(UnfaithfulCopy):
            search(lambda: Unfaithful(MANAGERS, random.Random(1)), MANAGERS, examples=5)
