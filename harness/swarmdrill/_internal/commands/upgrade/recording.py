"""Write and read the `observations.json` of an upgrade, from which `decide` reaches its decision without a lab."""

from collections.abc import Iterable
from dataclasses import dataclass, replace

from pydantic import TypeAdapter

from swarmdrill._internal.base.serialization import escape_surrogates
from swarmdrill._internal.commands.upgrade.job import UpgradeResults
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Recording


@dataclass(frozen=True, kw_only=True)
class UpgradeRecording(Recording):
    """The results of a rehearsal, and the policy of its drill. The checkpoints are stored once, as in any recording."""

    upgrade: UpgradeResults
    policy: Policy


def dump_recording(results: UpgradeResults, policy: Policy) -> str:
    """Return the recording as JSON.

    It omits what may be private and the decision does not read: the text of daemon.json, and what the findings quote.
    """
    notes, plan = results.notes, results.plan
    saved_notes = replace(
        notes,
        checkpoints=[],
        step_failures={number: _without_evidence(failures) for number, failures in notes.step_failures.items()},
        incidents=[replace(incident, finding=replace(incident.finding, evidence=())) for incident in notes.incidents],
    )
    saved_plan = replace(plan, request=replace(plan.request, daemon_json="{}" if plan.request.daemon_json else ""))
    checks = [replace(check, source=escape_surrogates(check.source)) for check in results.checks]  # a file's name
    changes = _without_evidence(results.changes)
    saved = replace(results, plan=saved_plan, checks=checks, changes=changes, notes=saved_notes)
    return UpgradeRecording(tuple(notes.checkpoints), upgrade=saved, policy=policy).dump()


def _without_evidence(findings: Iterable[Reason]) -> list[Reason]:
    return [replace(finding, evidence=()) for finding in findings]


def read_recording(content: bytes) -> tuple[UpgradeResults, Policy]:
    """Return the arguments of `decide`. Raises pydantic's ValidationError for another version or damaged content.

    A file of an earlier release has only the checkpoints, which `judge.recording.read_recordings` reads.
    """
    (recording,) = TypeAdapter(list[UpgradeRecording]).validate_json(content)
    recording.upgrade.notes.checkpoints += recording.checkpoints
    return recording.upgrade, recording.policy
