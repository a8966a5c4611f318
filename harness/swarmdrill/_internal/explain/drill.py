"""Add blame and advice to the judgement of a drill. Its verdict and the severity of its findings stay as they are."""

from dataclasses import replace

from swarmdrill._internal.data.databases.discovery import entries_by_name
from swarmdrill._internal.explain.advice.diagnosis import add_advice
from swarmdrill._internal.explain.advice.faults import add_fault_advice, add_faultless_advice
from swarmdrill._internal.explain.advice.idle_nodes import advise_on_idle_nodes
from swarmdrill._internal.explain.advice.prompts import add_prompt_advice, describe_unanswered_prompt
from swarmdrill._internal.explain.advice.volume_names import advise_on_volume_names, list_volumes
from swarmdrill._internal.explain.blame import assign_blame
from swarmdrill._internal.explain.scripts import read_commands
from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.faults.observation import FaultRecording
from swarmdrill._internal.judge.faults.properties import FaultJudgement
from swarmdrill._internal.judge.reasons import DrillVerdict, without_warnings
from swarmdrill._internal.judge.verdict import Judgement
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.request.drill_file import DisasterName


def explain(judgement: Judgement, context: DrillContext, disaster: DisasterName) -> Judgement:
    """Say which part of the procedure caused each failure, and how to fix it. This may read the lab."""
    findings = assign_blame(judgement.findings, context, is_conclusive=not judgement.doubts)
    if judgement.doubts or not without_warnings(findings):
        return replace(judgement, findings=findings)
    checkpoints, runs = context.journal.checkpoints, context.step_runner.runs
    commands = _read_commands(context, "backup", "restore")
    entries = entries_by_name(context.declared)
    findings = add_advice(findings, checkpoints, runs, commands, disaster.value, entries=entries)
    findings = add_prompt_advice(findings, describe_unanswered_prompt(runs, context.request.drill))
    if checkpoints and any(finding.cause in DATA_CAUSES for finding in findings):
        stores = checkpoints[-1].baseline.data.stores
        findings = advise_on_volume_names(findings, stores, list_volumes(context.cluster))
        findings = advise_on_idle_nodes(findings, runs, context.roles)
    return replace(judgement, findings=findings)


def explain_faults(
    judgement: FaultJudgement, recording: FaultRecording, context: DrillContext, disaster: DisasterName
) -> FaultJudgement:
    """Add the advice for the violations, and for the failures that needed no fault."""
    if judgement.verdict is DrillVerdict.RESTORES:
        return judgement
    judgement = add_fault_advice(judgement, _read_commands(context, "backup"))
    runs, commands = context.step_runner.runs, _read_commands(context, "backup", "restore")
    entries = entries_by_name(context.declared)
    judgement = add_faultless_advice(judgement, recording, runs, commands, disaster.value, entries=entries)
    prompt_advice = describe_unanswered_prompt(runs, context.request.drill)
    return replace(judgement, failures=tuple(add_prompt_advice(judgement.failures, prompt_advice)))


def _read_commands(context: DrillContext, *phases: str) -> str:
    runs = [run for run in context.step_runner.runs if run.phase in phases]
    stacks = [stack.file.data for stack in context.request.stacks.values()]
    return read_commands(context.request.drill, runs, stacks)
