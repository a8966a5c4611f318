"""Decide whether a failed step is the fault of the procedure, of the lab or of a known Docker bug."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NoReturn

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import join_messages, message, quoted
from swarmdrill._internal.commands.upgrade.attribution import rollback_failures
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeStopped
from swarmdrill._internal.commands.upgrade.procedure.end_state import SwarmSettings
from swarmdrill._internal.commands.upgrade.watch import Sighting
from swarmdrill._internal.execution.health import read_drill_health, require_healthy_lab
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.attribution import DOCKER_FAILED, DockerFailure, is_explained_by_docker
from swarmdrill._internal.judge.checks import MISNAMED_NODE_BUG
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.pipeline.backup_checks import check_steps
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met

_STEP_CAUSES = frozenset({Cause.STEP_FAILED, Cause.STEP_TIMED_OUT})
_NEARBY_SECONDS = 10  # between a sighting of a bug and the end of a step that it may have failed
_AMBIGUOUS_NODE = re.compile(r"node (\S+) is ambiguous")


def blame_failed_step(
    context: DrillContext,
    runs: Sequence[StepRun],
    sightings: Sequence[Sighting],
    node_ids: Mapping[str, str],
    rebooted: Collection[str],
) -> NoReturn:
    """Raise UpgradeStopped if the procedure is at fault, UsageProblem if the drill is, and otherwise LabBroken.

    `runs` are the step's failed runs, `node_ids` those from before the procedure, and `rebooted` the nodes that have.
    """
    reasons = [*check_steps(runs)]
    texts = [*dict.fromkeys(reason.text for reason in reasons)]
    if any(run.result.connection_lost for run in runs) and not rebooted:
        raise LabBroken(join_messages(texts))
    require_step_needs_met(runs, context.declared, context.roles)
    require_healthy_lab(context.cluster, texts, reasons=rollback_failures(reasons))
    bugs = [*read_drill_health(context.cluster, reasons, runs).docker]
    bugs += [*_find_misnamed_nodes(runs, sightings, node_ids)] or _find_passing_duplicates(context, runs)
    if is_explained_by_docker({reason.cause for reason in reasons}, bugs):
        evidence = dict.fromkeys(quoted(bug.line) for bug in bugs if bug.explains)
        raise LabBroken(join_messages([DOCKER_FAILED, *evidence, *texts]))
    raise UpgradeStopped(StopCause.STEP_FAILED, texts)


def _find_misnamed_nodes(
    runs: Sequence[StepRun], sightings: Sequence[Sighting], node_ids: Mapping[str, str]
) -> Iterator[DockerFailure]:
    """Find the nodes that were listed under another node's name when the step failed."""
    failed_at = max(run.ended_at for run in runs)
    machine_by_id = {id_: name for name, id_ in node_ids.items()}
    for sighting in sightings:
        for node in sighting.nodes if abs(sighting.at - failed_at) <= _NEARBY_SECONDS else ():
            machine, listed = machine_by_id.get(node["ID"]), node["Hostname"]
            if machine and machine != listed and listed in node_ids:
                text = message(
                    "Docker lists {machine} under the name {other} ({bug})",
                    machine=machine,
                    other=listed,
                    bug=MISNAMED_NODE_BUG,
                )
                yield DockerFailure(text, _STEP_CAUSES)


def _find_passing_duplicates(context: DrillContext, runs: Sequence[StepRun]) -> Iterator[DockerFailure]:
    """Find the same bug if it passed between two sightings: a name was ambiguous although no old entry has it."""
    for run in runs:
        if found := _AMBIGUOUS_NODE.search(run.result.output_tail):
            with suppress(ConditionNotMet):
                name = context.roles.client.host_names.lab_name(found[1])
                if name not in SwarmSettings.read(context).list_stale_entries():
                    text = message(
                        "Docker listed another node under the name {machine} ({bug})",
                        machine=found[1],
                        bug=MISNAMED_NODE_BUG,
                    )
                    yield DockerFailure(text, _STEP_CAUSES)
