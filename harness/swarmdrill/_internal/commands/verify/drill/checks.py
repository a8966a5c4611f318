"""Choose the checks of a restored real backup, and find the failures of its restore steps."""

import re
from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.damage import DAMAGE_PHRASES, shows_damage
from swarmdrill._internal.commands.verify.drill.privacy import (
    paraphrase_error,
    shows_unusable_backup,
)
from swarmdrill._internal.execution.steps import StepRun, title_of
from swarmdrill._internal.judge.checks import SWARM_CHECKS, check_probes
from swarmdrill._internal.judge.expectations import (
    check_expected_data,
    check_expected_services,
)
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.symptoms import Symptom

REAL_BACKUP_CHECKS = (*SWARM_CHECKS, check_expected_services, check_probes, check_expected_data)


def _describe_hidden_error(run: StepRun) -> Message:
    phase, line = run.phase, title_of(run.step)
    if re.search(DAMAGE_PHRASES, run.result.output_tail, re.MULTILINE):
        return message(
            "{phase}: `{line}` exited 0, but its output shows that the backup is damaged", phase=phase, line=line
        )
    return message("{phase}: `{line}` exited 0, but a program in it could not read a file", phase=phase, line=line)


def check_steps(runs: Sequence[StepRun]) -> Iterator[Reason]:
    """Report each step that failed, timed out or found damage. A known error is paraphrased; no output is quoted."""
    for run in runs:
        line = title_of(run.step)
        if run.succeeded:
            if not run.step.allow_failure and shows_damage(run.result.output_tail):
                text = _describe_hidden_error(run)
                yield Reason(Cause.STEP_FAILED, text, run.machine, symptoms=(Symptom.BACKUP_UNUSABLE,))
            continue
        status = run.result.exit_code  # None after a timeout
        if status is None or run.result.interruption:
            text = message("{phase}: `{line}`: {problem}", phase=run.phase, line=line, problem=run.result.interruption)
        else:
            text = message("{phase}: `{line}`: exit status {status}", phase=run.phase, line=line, status=status)
        known_error = paraphrase_error(run.result.output_tail)
        text = message("{text}: {words}", text=text, words=known_error) if known_error else text
        symptoms = (Symptom.BACKUP_UNUSABLE,) if shows_unusable_backup(run.result.output_tail) else ()
        cause = Cause.STEP_TIMED_OUT if status is None else Cause.STEP_FAILED
        yield Reason(cause, text, run.machine, allowed=run.step.allow_failure, symptoms=symptoms)


def list_absent_nodes(observation: Observation) -> list[str]:
    """Name the lab's machines that are not ready in the swarm, and the swarm's nodes that the lab does not have."""
    members = observation.members or ()
    ready_names_by_id = {each.id: each.hostname for each in members if each.is_ready}
    unready_machines = [name for name, host in observation.hosts.items() if host.node_id not in ready_names_by_id]
    lab_node_ids = {host.node_id for host in observation.hosts.values()}
    without_machine = {each.hostname for each in members if each.id not in lab_node_ids}
    # A node that joined again leaves its old entry behind, under the same host name.
    without_machine -= {*ready_names_by_id.values(), *unready_machines}
    return [*unready_machines, *sorted(without_machine)]
