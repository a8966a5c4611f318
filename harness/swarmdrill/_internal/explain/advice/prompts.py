"""Advise on a failed restore whose script seems to have asked a question, and got no answer."""

from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.explain.advice.diagnosis import join_sentences
from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.shell.advice import advise_on_prompt
from swarmdrill._internal.request.shell.calls import read_step_code
from swarmdrill._internal.request.shell.needs import guess_answer, seems_to_prompt


def describe_unanswered_prompt(runs: Sequence[StepRun], drill: LoadedDrill) -> Message | None:
    """Return the advice for the first restore step that seems to prompt, and has no input."""
    for run in runs:
        if run.phase == "restore" and not (run.step.stdin or run.step.stdin_file):
            code = read_step_code(run.step.run, () if run.service else list_carried_files(drill))
            if seems_to_prompt(code):
                subject = message("The {phase} step `{line}`", phase=run.phase, line=run.title)
                advice = advise_on_prompt(guess_answer(code))
                return message("{step} seems to ask a question. {advice}", step=subject, advice=advice)
    return None


def add_prompt_advice(findings: Sequence[Reason], advice: Message | None) -> list[Reason]:
    """Put `advice` before that of each failure after the restore. A script may exit 0 when it is cancelled."""
    failures = [finding for finding in without_warnings(findings) if finding.at_fault != "backup"]

    def advise(finding: Reason) -> Reason:
        return replace(finding, specific_advice=join_sentences([*filter(None, [advice, finding.specific_advice])]))

    return [advise(finding) if advice and finding in failures else finding for finding in findings]
