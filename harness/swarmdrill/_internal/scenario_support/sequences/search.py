"""Run random sequences of operator actions, and shrink the first sequence that contradicts the Raft model.

Hypothesis generates lists of actions (changes, backups, restores, stops and starts), and `plan_steps` turns each into
valid steps. A contradiction is a cluster state that the model does not allow. A sequence has a rollback if a restore
undoes a change. It ends early if the cluster stops working in a way that the model allows.
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from hypothesis import Phase, configuration, find, settings, strategies as st
from hypothesis.database import DirectoryBasedExampleDatabase, InMemoryExampleDatabase
from hypothesis.errors import NoSuchExample

from swarmdrill._internal.backup.raft.model import predict
from swarmdrill._internal.base import locations, trace
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.scenario_support.sequences.actions import (
    Action,
    ActionKind,
    describe_steps,
    plan_steps,
    rolls_back_changes,
)
from swarmdrill._internal.scenario_support.sequences.expected_state import RaftModel
from swarmdrill._internal.scenario_support.sequences.runner import Contradiction, SequenceSubject, run_sequence

# By default Hypothesis writes its cache to the working directory.
configuration.set_hypothesis_home_dir(locations.state_directory() / "hypothesis")

MAX_ACTIONS = 7
# The limit on generated sequences is far above `examples`, because most have no rollback and are skipped at no cost.
_BASE_GENERATED = 2000
_GENERATED_PER_EXAMPLE = 200
# Shrinking tries shorter variants. Hypothesis stops it after five minutes, and the next round resumes from there.
_SHRINK_ROUNDS = 10
_MAX_REPLAYED_CONTRADICTIONS = 2
_DATABASE_KEY = b"sequences"


@dataclass(frozen=True)
class SearchResult:
    sequence_count: int  # excludes the runs for shrinking
    contradiction: Message = NO_MESSAGE  # the shortest failing sequence, with the observed and the allowed states
    early_end_counts: Mapping[ActionKind, int] = field(default_factory=dict)  # by the kind of the last step that ran
    early_end_details: tuple[str, ...] = ()  # one line for each sequence that ended early

    def record_trial(self) -> None:
        """Record the search's outcome as a trial, which is one entry in the statistics across runs."""
        outcome = message("ended early") if self.early_end_counts else message("played to the end")
        if self.contradiction:
            outcome = message("contradiction")
        factors = {
            message("sequences played"): self.sequence_count,
            message("sequences that ended early"): sum(self.early_end_counts.values()),
        }
        trace.trial(outcome, factors, "\n".join(self.early_end_details))

    def describe(self) -> Message:
        if self.contradiction:
            return self.contradiction
        counts = self.early_end_counts
        if not counts:
            return message("{number} sequences ended as the model allows", number=self.sequence_count)
        return message(
            "{number} sequences ended as the model allows, {early} of them early: {steps:,}",
            number=self.sequence_count,
            early=sum(counts.values()),
            steps=[message("{number} after {step}", number=times, step=kind) for kind, times in counts.items()],
        )


def action_list_strategy(manager_names: Sequence[str]) -> st.SearchStrategy[list[Action]]:
    managers = st.frozensets(st.sampled_from(manager_names), min_size=1).map(lambda chosen: tuple(sorted(chosen)))
    managers_by_kind = {ActionKind.BACK_UP: managers, ActionKind.RESTORE: managers}  # other kinds name no managers
    actions = [st.builds(Action, st.just(kind), managers_by_kind.get(kind, st.just(()))) for kind in ActionKind]
    return st.lists(st.one_of(actions), max_size=MAX_ACTIONS)


def search(
    cluster_factory: Callable[[], SequenceSubject],
    manager_names: Sequence[str],
    *,
    examples: int,
    model: RaftModel = predict,
    database: Path | None = None,
    required_passes: int = 3,
    max_shrink_runs: int = 60,
) -> SearchResult:
    """Run `examples` random sequences, and shrink the first that contradicts the model.

    Sequences that roll back no change run only during shrinking. Results are cached, so that Hypothesis sees no
    flakiness. LabBroken, and any other error that says nothing about the model, ends the search and propagates.
    The random seed is pytest's `--hypothesis-seed`, if given.

    Args:
        cluster_factory: returns a cluster with an empty state on each call.
        required_passes: the number of runs that a sequence must pass during shrinking, because elections are random.
        database: a directory that stores a contradiction, which the next search replays first.
        max_shrink_runs: the limit on the runs that shrink a contradiction.
    """
    runner = _SequenceRunner(cluster_factory, manager_names, model, examples, required_passes, max_shrink_runs)
    store = DirectoryBasedExampleDatabase(database) if database else InMemoryExampleDatabase()

    def find_shortest(*phases: Phase, max_examples: int) -> list[Action]:
        """Run these Hypothesis phases, and return the shortest contradicting actions; empty if there are none."""
        options = settings(max_examples=max_examples, phases=phases, database=store, deadline=None, derandomize=False)
        try:
            return find(action_list_strategy(manager_names), runner, settings=options, database_key=_DATABASE_KEY)
        except NoSuchExample:
            return []
        except _StopSearch:
            return runner.shortest_failing

    def resume_shrinking() -> list[Action]:
        """Replay the stored contradiction, if any, and shrink it further."""
        if not any(store.fetch(_DATABASE_KEY)):
            return []
        return find_shortest(Phase.reuse, Phase.shrink, max_examples=_MAX_REPLAYED_CONTRADICTIONS)

    # First replay a contradiction from an earlier search. Without one, generate new sequences.
    runner.is_replaying = True
    failing_actions = resume_shrinking()
    runner.is_replaying = False
    if not failing_actions:
        max_generated = _BASE_GENERATED + _GENERATED_PER_EXAMPLE * examples
        failing_actions = find_shortest(Phase.generate, Phase.shrink, max_examples=max_generated)
    for _ in range(_SHRINK_ROUNDS):  # go on shrinking where Hypothesis's time limit ended it
        if not failing_actions or runner.lab_failure is not None:
            break
        runs_before = runner.run_count
        failing_actions = resume_shrinking() or failing_actions
        if runner.run_count == runs_before:  # no simpler variant was left to run
            break
    if runner.lab_failure is not None and not failing_actions:  # a contradiction is reported even if the lab broke
        raise runner.lab_failure
    contradiction = runner.contradiction_of(failing_actions)
    if runner.lab_failure:
        contradiction = message(
            "{contradiction}\nThe lab broke while shrinking the sequence: {problem}",
            contradiction=contradiction,
            problem=runner.lab_failure,
        )
    return SearchResult(runner.example_count, contradiction, runner.early_end_counts, tuple(runner.early_end_details))


class _StopSearch(BaseException):
    """Ends the search. It is not an Exception, because Hypothesis would treat that as a failure and shrink it."""


@dataclass(eq=False, repr=False)
class _SequenceRunner:
    """The predicate that Hypothesis calls for each list of actions. It runs their steps on a cluster, or skips them.

    It first replays any stored contradiction, then explores new sequences, and from the first contradiction on shrinks.
    """

    _cluster_factory: Callable[[], SequenceSubject]
    _manager_names: Sequence[str]
    _model: RaftModel
    _max_examples: int
    _required_passes: int
    _max_shrink_runs: int
    _pass_counts: Counter[tuple[Action, ...]] = field(default_factory=Counter)  # a pass counts for its prefixes too
    _contradictions: dict[tuple[Action, ...], Message] = field(default_factory=dict)  # by the steps that led to each
    shortest_failing: list[Action] = field(default_factory=list)  # the simplest contradicting actions so far
    is_replaying: bool = False  # True while a contradiction from an earlier search is tried
    run_count: int = 0  # all runs, including replays and shrinking
    example_count: int = 0  # the runs while exploring: one for each new sequence
    early_end_counts: Counter[ActionKind] = field(default_factory=Counter)
    early_end_details: list[str] = field(default_factory=list)
    lab_failure: Exception | None = None  # the error that ended the search, if any

    @property
    def _is_shrinking(self) -> bool:
        return bool(self._contradictions)

    def __call__(self, actions: Sequence[Action]) -> bool:
        """Return whether the sequence contradicts the model. Raises `_StopSearch` when the search is over."""
        is_exploring = not self._is_shrinking and not self.is_replaying
        if self.lab_failure is not None or (is_exploring and self.example_count == self._max_examples):
            raise _StopSearch
        contradiction = self.contradiction_of(actions) or self._run_until_contradiction(actions)  # run only if unknown
        if not contradiction:
            return False
        if not self.shortest_failing or _complexity(actions) < _complexity(self.shortest_failing):
            self.shortest_failing = list(actions)
        return True

    def _run_until_contradiction(self, actions: Sequence[Action]) -> Message:
        steps = plan_steps(actions, self._manager_names)
        for _ in range(self._plan_run_count(steps, _complexity(actions))):
            self._run(steps)
            if self.contradiction_of(actions):
                break
        return self.contradiction_of(actions)

    def contradiction_of(self, actions: Sequence[Action]) -> Message:
        """Return the known contradiction for the sequence or any prefix of it, or an empty message."""
        steps = plan_steps(actions, self._manager_names)
        known = (self._contradictions[each] for each in _prefixes(steps) if each in self._contradictions)
        return next(known, NO_MESSAGE)

    def _plan_run_count(self, steps: tuple[Action, ...], complexity: int) -> int:
        """Return how many more times to run a sequence, or 0 to skip it. A new example is counted here."""
        if not steps:
            return 0
        if self._is_shrinking:
            return self._shrink_runs_needed(steps, complexity)
        if self.is_replaying:  # elections are random, so one run may not reproduce the contradiction
            return self._required_passes
        # While exploring, a sequence runs once if it has a rollback and has not passed before, even as a prefix.
        if not rolls_back_changes(steps) or self.example_count >= self._max_examples or self._pass_counts[steps]:
            return 0
        self.example_count += 1
        return 1

    def _shrink_runs_needed(self, steps: tuple[Action, ...], complexity: int) -> int:
        """Return how many more times to run a variant of a contradiction: 0 unless it could be a simpler one."""
        rolls_back = rolls_back_changes(steps)
        # A variant without a rollback is worth running only if some known contradiction has no rollback either.
        may_contradict = rolls_back or any(not rolls_back_changes(known) for known in self._contradictions)
        is_longer = len(steps) > len(plan_steps(self.shortest_failing, self._manager_names))
        is_more_complex = complexity > _complexity(self.shortest_failing)
        is_over_limit = self.run_count - self.example_count >= self._max_shrink_runs  # exploring does not count
        if not may_contradict or is_longer or is_more_complex or is_over_limit:
            return 0
        passes_wanted = self._required_passes if rolls_back else 1  # without a rollback, any leader has the same state
        return passes_wanted - self._pass_counts[steps]

    def _run(self, steps: tuple[Action, ...]) -> None:
        self.run_count += 1
        description = describe_steps(steps)
        if self._is_shrinking:
            title = message("shorter sequence {number}: {steps}", number=self.run_count, steps=description)
        else:
            title = message("sequence {number}: {steps}", number=self.run_count, steps=description)
        try:
            with trace.titled_step(title, is_phase=True):
                early_end_step = run_sequence(steps, self._cluster_factory(), self._model)
        except Contradiction as problem:
            self._contradictions[problem.steps] = problem.message
        except Exception as problem:
            self.lab_failure = problem
            raise _StopSearch from None
        else:
            if early_end_step and not self._is_shrinking:  # steps are numbered from 1
                kind = steps[early_end_step - 1].kind
                self.early_end_counts[kind] += 1
                self.early_end_details.append(f"step {early_end_step} of {len(steps)}, {kind.name}: {description}")
            self._pass_counts.update(_prefixes(steps))


def _prefixes(steps: tuple[Action, ...]) -> list[tuple[Action, ...]]:
    return [steps[:length] for length in range(1, len(steps) + 1)]


def _complexity(actions: Sequence[Action]) -> int:
    """Estimate the measure that shrinking minimises: the number of random choices that generate the actions."""
    # Each action and each manager takes two choices, and the end of a set of managers takes one.
    return 2 * len(actions) + sum(2 * len(action.managers) + 1 for action in actions if action.managers)
