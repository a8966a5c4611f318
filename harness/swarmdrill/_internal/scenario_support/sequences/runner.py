"""Run a sequence of operator actions on a cluster, and compare its state with what the Raft model allows.
Each change creates one named object, its mark. The marks that a leader shows identify its state.
"""

from collections.abc import Mapping, Sequence
from typing import Protocol

from swarmdrill._internal.backup.raft.model import LogPosition, ReplicaFate
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet, LabBroken, SwarmdrillError
from swarmdrill._internal.base.messages import Message, message, message_from_error, quoted
from swarmdrill._internal.observe.assertions import require_conclusive_result
from swarmdrill._internal.scenario_support.sequences.actions import Action, ActionKind, describe_steps
from swarmdrill._internal.scenario_support.sequences.expected_state import ExpectedStates, LeaderState, RaftModel


class SequenceSubject(Protocol):
    """The cluster under test. It starts with an empty state and a leader.

    Methods that wait raise ConditionNotMet on a timeout, and LabBroken if the lab fails.
    """

    @property
    def names(self) -> tuple[str, ...]:
        """The names of all managers."""

    def look(self) -> LeaderState:
        """Wait until all managers are ready and agree; return the leader and the marks in their state."""

    def make(self, step: Action) -> None:
        """Create the object named by the step's mark, by deploying a stack or making a simple change."""

    def back_up(self, names: Sequence[str], running: bool) -> None:
        """Replace these managers' backups. If the swarm is `running`, stop them for the copy and restart them."""

    def stop(self) -> None:
        """Stop all managers."""

    def restore(self, names: Sequence[str]) -> None:
        """Restore these stopped managers from their backups."""

    def start(self) -> Mapping[str, LogPosition]:
        """Start all managers without waiting for a leader. Return their log positions, with `state_name` empty."""

    def panicked(self) -> str:
        """Return the managers' panic messages since the start, or an empty string."""

    def restart_leader(self) -> None:
        """Stop the leader, wait until the others elect a new one, and start it again."""


class Contradiction(ClaimRefuted):
    """After `steps`, the cluster was in a state that the model does not allow."""

    def __init__(self, steps: Sequence[Action], description: Message) -> None:
        self.steps = tuple(steps)
        super().__init__(message("{steps}: {seen}", steps=describe_steps(steps), seen=description))


class _EarlyEnd(SwarmdrillError):
    """The cluster is in a state that the model allows, but in which the sequence cannot continue."""


def run_sequence(steps: Sequence[Action], subject: SequenceSubject, model: RaftModel) -> int | None:
    """Run the steps, checking the cluster against the model after each one that starts managers.

    If the cluster stops working in a way that the model allows, returns the number of that step, from 1. Returns None
    if all steps ran. Raises Contradiction with the steps so far, or LabBroken if the lab failed or may be the cause.
    """
    runner = _StepRunner(subject, model)
    for number, step in enumerate(steps, 1):
        try:
            with trace.titled_step(step.describe(), is_phase=True):
                runner.run_step(step)
        except _EarlyEnd as end:
            require_conclusive_result(end.message)  # raises LabBroken if the lab may be the cause
            trace.observe(message("the sequence ends here"), end.message)
            return number
        except (ClaimRefuted, ConditionNotMet) as problem:
            # Check the lab's health now, because the next sequence resets the cluster.
            require_conclusive_result(message_from_error(problem), problem)
            raise Contradiction(steps[:number], message("{problem}", problem=problem)) from problem
    return None


class _StepRunner:
    def __init__(self, subject: SequenceSubject, model: RaftModel) -> None:
        self._subject, self._model = subject, model
        try:
            self._expected_states = ExpectedStates(subject.names, subject.look().leader)
        except ConditionNotMet as problem:  # no step has run yet
            raise LabBroken(message("the cluster is not ready to begin: {problem}", problem=problem)) from problem
        self._is_running = True

    def run_step(self, step: Action) -> None:
        try:
            self._apply(step)
        except ConditionNotMet as problem:
            if self._expected_states.is_consistent:  # only diverged logs could excuse the timeout
                raise
            reason = message("The managers' logs may have diverged at an earlier start. {problem}", problem=problem)
            raise _EarlyEnd(reason) from problem

    def _apply(self, step: Action) -> None:
        subject, expected = self._subject, self._expected_states
        match step.kind:
            case ActionKind.CHANGE | ActionKind.DEPLOY:
                subject.make(step)
                expected.record_change(step.mark, subject.look())  # `look` waits for the leader and reads its state
            case ActionKind.BACK_UP:
                expected.record_backup(step.managers)
                subject.back_up(step.managers, self._is_running)
                if self._is_running:  # the backup restarted managers, which may have caused an election
                    expected.check_after_election(subject.look())
            case ActionKind.STOP:
                subject.stop()
                self._is_running = False
            case ActionKind.RESTORE:
                subject.restore(step.managers)
                expected.record_restore(step.managers)
            case ActionKind.START:
                self._is_running = True
                self._start()
            case ActionKind.RESTART_LEADER:
                subject.restart_leader()
                observed = subject.look()
                expected.check_after_election(observed, stopped_manager=expected.last_observation.leader)

    def _start(self) -> None:
        prediction = self._expected_states.predict(self._subject.start(), self._model)
        trace.observe(message("what the model allows"), prediction.reasoning)
        try:
            observed = self._subject.look()
        except ConditionNotMet as problem:
            if panic := self._subject.panicked():  # report the panic rather than the timeout that it caused
                raise ConditionNotMet(quoted(panic), str(problem)) from problem
            # The model may predict that the leader can commit nothing. A timeout is then no contradiction.
            if ReplicaFate.STUCK in {outcome.fate for outcome in prediction.possible_outcomes}:
                reason = message("{fate}, as the model allows. {problem}", fate=ReplicaFate.STUCK, problem=problem)
                raise _EarlyEnd(reason) from problem
            raise
        self._expected_states.check_after_start(prediction, observed)
