"""Add advice to the findings on a real backup. It quotes nothing, and changes no verdict."""

from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.absent_paths import advise_on_absent_path
from swarmdrill._internal.commands.verify.drill.layout import BackupPart
from swarmdrill._internal.commands.verify.drill.privacy import DAMAGED, Concealer, paraphrase_error
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.explain.advice.diagnosis import advise_on_errors, join_sentences
from swarmdrill._internal.explain.advice.prompts import add_prompt_advice, describe_unanswered_prompt
from swarmdrill._internal.judge.expectation_model import QueryOutcome
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.request.drill_file import LoadedDrill

# The advice that differs from that of `certify`, which has a baseline and shows the steps' output.
_ADVICE = {
    Cause.STEP_FAILED: message(
        "Search the private log for FAILED STEP to read its output. Pass real passwords with --env."
    ),
    Cause.NOTHING_BACKED_UP: message("Check that the backup job runs, and that this is a copy of its destination."),
    Cause.STALE_BACKUP: message("Check that the backup job runs, and that this is a copy of its destination."),
    Cause.DATA_STALE: message(
        "Check that each backup writes a new archive or dump, and that the restore picks the newest. If nobody has "
        "written since then, as over a weekend, replace the query with a pattern under data.backup_files."
    ),
    Cause.DATA_EMPTY: message(
        "Check that the backup has this data, and that the restore puts it on the node where its service runs."
    ),
    Cause.QUERY_MISMATCH: message(
        "Read the query's output in the private log. Check that the backup has the data that it reads."
    ),
}
_DAMAGE_ADVICE = message(
    "The private log has the error. Check that the copy is complete, and that the backup job reports failures: "
    "a pipe needs `set -o pipefail`."
)


def advice_for(cause: Cause) -> Message:
    return _ADVICE.get(cause, cause.advice)


def explain_findings(
    findings: Sequence[Reason], runs: Sequence[StepRun], now: Observation | None, parts: Sequence[BackupPart]
) -> list[Reason]:
    """Return the findings, with the advice that the steps' errors and the last observation give."""
    return [replace(finding, specific_advice=_advise(finding, runs, now, parts)) for finding in findings]


def advise_on_prompts(
    findings: Sequence[Reason], runs: Sequence[StepRun], drill: LoadedDrill, concealer: Concealer
) -> list[Reason]:
    """Add the advice for a step that got no answer. That comes from the drill's scripts, so it is public."""
    advice = describe_unanswered_prompt(runs, drill)
    if advice:
        concealer.declare_public(advice)
    return add_prompt_advice(findings, advice)


def _advise(
    finding: Reason, runs: Sequence[StepRun], now: Observation | None, parts: Sequence[BackupPart]
) -> Message | None:
    if finding.cause in (Cause.STEP_FAILED, Cause.STEP_TIMED_OUT):
        return _advise_on_step(finding, runs, parts)
    if now and _may_look_for_test_data(finding, now):
        hint = message("If it looks for test data, mark it with `test_only: true`.")
        return join_sentences([finding.specific_advice or advice_for(finding.cause), hint])
    return finding.specific_advice


def _advise_on_step(finding: Reason, runs: Sequence[StepRun], parts: Sequence[BackupPart]) -> Message | None:
    """The restore ends at its first failure, so that is the last run on the finding's machine."""
    run = next((run for run in reversed(runs) if run.machine == finding.machine), None)
    if run is None or finding.allowed:
        return None
    if run.succeeded or paraphrase_error(run.result.output_tail) == DAMAGED:
        return _DAMAGE_ADVICE
    known_fix = advise_on_absent_path(run.result.output_tail, parts) or advise_on_errors(run)
    return join_sentences([known_fix, advice_for(finding.cause)]) if known_fix else None


def _may_look_for_test_data(finding: Reason, now: Observation) -> bool:
    queries = (now.expectations.queries if now.expectations else None) or ()
    found_nothing = {
        query.name for query in queries if query.outcome in (QueryOutcome.NO_TABLE, QueryOutcome.NO_OUTPUT)
    }
    return finding.subject in found_nothing or finding.subject in (now.probes or ())
