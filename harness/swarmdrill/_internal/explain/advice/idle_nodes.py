"""Say first of lost data that no step of the procedure ran on its node."""

from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.explain.advice.diagnosis import join_sentences
from swarmdrill._internal.judge.consequences import DATA_LOSSES
from swarmdrill._internal.judge.reasons import Reason, without_warnings


def advise_on_idle_nodes(findings: Sequence[Reason], runs: Sequence[StepRun], roles: MachineRoles) -> list[Reason]:
    """Begin the advice on each loss with that fact. A step on the client reaches every node, so it counts for all."""
    if not all(run.succeeded or run.step.allow_failure for run in runs):  # later steps were skipped
        return list(findings)
    nodes = {machine.name for machine in roles.cluster.machines}
    idle_nodes = {}
    for phase in ("backup", "restore"):
        used = {run.machine for run in runs if run.phase == phase}
        idle_nodes[phase] = nodes - used if used and roles.client.name not in used else set()
    losses = [finding for finding in without_warnings(findings) if finding.cause in DATA_LOSSES]
    advised = []
    for finding in findings:
        phases = [phase for phase, idle in idle_nodes.items() if finding.machine in idle]
        if phases and finding in losses:
            advice = join_sentences([_describe(phases, finding.machine), finding.advice])
            advised.append(replace(finding, specific_advice=advice))
        else:
            advised.append(finding)
    return advised


def _describe(phases: Sequence[str], machine: str) -> Message:
    if len(phases) > 1:
        fact = message("No backup or restore step ran on {machine}, which holds this data.", machine=machine)
    else:
        fact = message("No {phase} step ran on {machine}, which holds this data.", phase=phases[0], machine=machine)
    remedy = message(
        "The same volume name or path on another node does not reach that data. Run that part there, or over ssh."
    )
    return message("{first} {second}", first=fact, second=remedy)
