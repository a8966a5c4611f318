"""Build `upgrade.json` from a rehearsal's results and the decision on them."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import reduce

import swarmdrill
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.upgrade.decision import ADVICE_BY_CAUSE, UpgradeVerdict
from swarmdrill._internal.commands.upgrade.failure_risks import describe_matching_risks
from swarmdrill._internal.commands.upgrade.images import describe_image_assumptions
from swarmdrill._internal.commands.upgrade.job import UpgradeNotes, UpgradeResults
from swarmdrill._internal.commands.upgrade.outcome import (
    FORMAT,
    Decision,
    Procedure,
    RollbackMethod,
    StoredCheck,
    UpgradeOutcome,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import FROM_VERSION_CHECK_ID
from swarmdrill._internal.commands.upgrade.request import Depth
from swarmdrill._internal.commands.upgrade.settled import is_settled
from swarmdrill._internal.judge.coverage import build_coverage_table
from swarmdrill._internal.lab.machines import daemon_json
from swarmdrill._internal.pipeline.recovery import list_not_checked

NEVER_COVERED = (
    message("failed requests to services without an HTTP probe").with_kind(NoteKind.OUT_OF_SCOPE),
    message("timing on your own hardware (all times are from the lab)").with_kind(NoteKind.OUT_OF_SCOPE),
)
_EARLIER_ROLLBACKS = message("rollback from earlier steps (--depth=full)").with_kind(NoteKind.FULL_DEPTH)
NEEDS_FULL_DEPTH = (
    _EARLIER_ROLLBACKS,
    message("restoring a mid-upgrade or post-upgrade backup on the old version (--depth=full)").with_kind(
        NoteKind.FULL_DEPTH
    ),
    message("interrupted upgrades (--depth=full)").with_kind(NoteKind.FULL_DEPTH),
)
DAEMON_JSON_NOT_COVERED = message("your daemon configuration (--daemon-json)").with_kind(NoteKind.OUT_OF_SCOPE)


@dataclass(frozen=True)
class RunMetadata:
    """A rehearsal's lab, inputs and duration. Each field is copied to the field of that name in `UpgradeOutcome`."""

    lab: Mapping[str, str]
    repeat: str
    seconds: float
    engines: Mapping[str, str] = field(default_factory=dict)
    files: Mapping[str, str] = field(default_factory=dict)
    previous: str = ""
    observations: str = ""
    procedure: Procedure = field(default_factory=Procedure)
    hosts: Mapping[str, str] = field(default_factory=dict)


def _collect_advice(results: UpgradeResults, decision: UpgradeVerdict) -> dict[str, str]:
    """Return the known risks of the failing services, then the advice for each cause of a NO-GO."""
    risks = describe_matching_risks(results) if decision.verdict is Decision.NO_GO else {}
    by_cause = {each: decision.advice.get(each, ADVICE_BY_CAUSE[each]) for each in decision.causes}
    return {**risks, **by_cause}


def build_outcome(results: UpgradeResults, decision: UpgradeVerdict, metadata: RunMetadata) -> UpgradeOutcome:
    request, notes = results.plan.request, results.notes
    upgrade_checkpoints = results.upgrade_checkpoints
    after_upgrade = upgrade_checkpoints[-1] if upgrade_checkpoints else None
    return UpgradeOutcome(
        format=FORMAT,
        name=message("Docker {versions:,}", versions=reduce(_format_version_change, request.versions)),
        verdict=decision.verdict,
        reasons=list(decision.reasons),
        causes=decision.causes,
        consequences=list(decision.consequences),
        issued=datetime.now(UTC).replace(microsecond=0),
        swarmdrill=swarmdrill.__version__,
        versions=list(request.versions),
        engines={name: _describe_engine(source, notes.runtimes.get(name)) for name, source in metadata.engines.items()},
        order=request.order,
        seed=request.seed,
        moves=request.describe_moves(),
        depth=request.depth.value,
        lab=dict(metadata.lab),
        files=dict(metadata.files),
        previous=metadata.previous,
        observations=metadata.observations,
        checks=[StoredCheck.from_check(check, settled=is_settled(check, results)) for check in results.checks],
        steps=results.steps,
        elections=sum(step.leaderless is not None for step in results.steps),  # `leaderless`: time without a leader
        requests=results.load.requests,
        compared=results.comparison.is_complete,
        changes=[each.text for each in results.changes],
        crowded=list(results.comparison.unbalanced_services),
        way_back=results.rollbacks,
        interruptions=results.interruptions,
        docker=list(notes.docker_failures),
        not_covered=[*_find_coverage_gaps(results), *NEVER_COVERED],
        repeat=metadata.repeat,
        seconds=round(metadata.seconds, 1),
        unknown_causes=list(decision.reasons) if decision.verdict is Decision.UNKNOWN else [],
        not_checked=list_not_checked(notes.checkpoints),
        services=after_upgrade.service_task_counts() if after_upgrade else [],
        nodes=after_upgrade.node_statuses() if after_upgrade else [],
        advice=_collect_advice(results, decision),
        coverage=[each for each in build_coverage_table(upgrade_checkpoints) if each.kind != "image"],
        assumptions=[*notes.assumptions, *describe_image_assumptions(notes.missing_images), *_describe_rejoins(notes)],
        missing_images=notes.missing_images,
        missing_proof=list(decision.missing_proof),
        tasks=notes.tasks,
        drill=notes.drill_name,
        baseline=notes.baseline,
        downtime=list(notes.downtime),
        commands=notes.commands,
        procedure_seconds=notes.procedure_seconds,
        window=notes.has_window,
        procedure=metadata.procedure,
        hosts=dict(metadata.hosts),
        state_backup=list(notes.state_backup),
        package_backup=list(notes.package_backup),
        rebooted=None if notes.rebooted is None else list(notes.rebooted),
        reboot_required=list(notes.reboot_required),
        stopped_step=results.stop.step_title if results.stop else "",
        warnings=list(decision.warnings),
    )


def _describe_engine(source: str, runtimes: str | None) -> str:
    return f"{source}, {runtimes}" if runtimes else source


def _format_version_change(earlier: str, later: str) -> str:
    return message("{earlier} to {later}", earlier=earlier, later=later)


def _find_coverage_gaps(results: UpgradeResults) -> Iterator[Message]:
    request = results.plan.request
    # A complete run at full depth ends by restoring a backup from after the last step. `after` is a step's number.
    steps_with_later_backup = [each.after for each in results.rollbacks if each.way is RollbackMethod.LATER_BACKUP]
    if results.stop:
        yield message("the rest of the upgrade, and the rollback (the rehearsal stopped at the failure)")
    elif request.depth is not Depth.FULL:
        yield from (each for each in NEEDS_FULL_DEPTH if each != _EARLIER_ROLLBACKS or len(request.moves) > 1)
    elif len(results.steps) not in steps_with_later_backup:
        yield message("the remaining rollbacks and interruptions (the drill ended early)")
    yield from results.notes.not_covered
    yield from (each.finding for each in results.checks if each.id == FROM_VERSION_CHECK_ID)
    if not any(step.tested_mixed_versions for step in results.steps):
        yield message("management commands on managers with different versions").with_kind(NoteKind.OUT_OF_SCOPE)
    if not request.daemon_json:
        yield DAEMON_JSON_NOT_COVERED
    yield from daemon_json.adapt_for_lab(request.daemon_json, request.versions[0]).dropped_keys_message


def _describe_rejoins(notes: UpgradeNotes) -> Iterator[Message]:
    if notes.has_built_in_rollback and notes.rejoined_workers:
        yield message(
            "assumes that you join and label {machines:,} again after a rollback from the backup, which does not "
            "have the node IDs that your steps created",
            machines=notes.rejoined_workers,
        )
