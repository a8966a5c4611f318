"""Replaying drills on real databases gives the expected verdicts. `--save-recordings` records them.

A case lists the ids of the findings that must be reported (`expect`), may be (`also`) and must not be (`absent`).
It also has the drill's exit code (`status`), the volumes whose data the drill cannot prove to be restored (`unproven`),
and statuses in the report's table of what was checked (`coverage`).

A recording has a checkpoint, which is an observation of the swarm with its baseline, after each backup and after the
restore. A finding is a `Reason`, and its id is its `cause`.
"""

import gzip
import shutil
from dataclasses import replace

import pytest

from nightly.databases.cases import RECORDINGS, cases
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.judge.coverage import build_coverage_table, find_unlisted_damage, find_unproven_data
from swarmdrill._internal.judge.data_warnings import find_data_warnings
from swarmdrill._internal.judge.database_results import list_delays
from swarmdrill._internal.judge.missing_proof import find_missing_proof, find_untested_data
from swarmdrill._internal.judge.objects import find_backup_side_effects
from swarmdrill._internal.judge.partial_losses import find_partial_losses
from swarmdrill._internal.judge.provenance import downgrade_disproved_findings
from swarmdrill._internal.judge.reasons import Reason, Severity
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.pipeline.backup_stage import findings_after_backup
from swarmdrill._internal.request.accept_rules import accepted_losses
from swarmdrill._internal.request.drill_file import read_drill

# A replay cannot give these findings, because exit codes of steps and engine logs are not part of a recording.
NOT_RECORDED = {"step-failed", "step-timed-out", "hot-copy", "quorum-lost-in-backup", "keep-path-empty"}
NOT_RECORDED |= {"change-failed", "task-killed", "nothing-backed-up"}


def replay_findings(recording, accepted=()):
    """Return the findings that `certify` derives from a recording's checkpoints."""
    checkpoints = recording.checkpoints
    reasons = [Reason(cause, NO_MESSAGE) for cause in recording.backup_flaws]  # found in the backup's files
    for backup_number, checkpoint in enumerate(checkpoints, 1):
        if checkpoint.stage == "restore":
            reasons += checkpoint.assess().failures
            continue
        reasons += findings_after_backup(checkpoint, backup_number)
        state_after_backup = checkpoint.observation.state  # the swarm's objects, if they could be read
        if state_after_backup:
            state_before_backup = checkpoint.baseline.seen.state
            reasons += find_backup_side_effects(state_before_backup, state_after_backup, backup_number)
    return [
        *downgrade_disproved_findings(reasons, checkpoints),  # a good restore disproves "empty backup", for example
        *find_unlisted_damage(checkpoints),
        *find_data_warnings(checkpoints),
        *find_partial_losses(checkpoints, accepted),
        *find_unproven_data(checkpoints),
    ]


def read_spec(case, directory):
    """Return the case's drill with its changes. The other files stay behind, since some are links out of the case."""
    shutil.copy(case.source / case.drill, directory)
    drill_only = replace(case, change=[change for change in case.change if change[0] == case.drill])
    return read_drill(drill_only.apply_changes(directory), check_files=False).spec


def replay_unproven(checkpoints):
    """Return the data that the verdict line names as not proven, including what the disaster did not destroy."""
    missing = [*find_missing_proof(checkpoints)]
    if checkpoints and checkpoints[-1].baseline.data.restore_has_begun:
        missing += find_untested_data(checkpoints[-1])
    names = {each.name for each in missing if not each.is_traffic}
    return names | {each.subject for each in find_unproven_data(checkpoints)}


@pytest.mark.parametrize("case", cases().values(), ids=lambda case: case.name)
def test_replay_gives_the_expected_verdict(case, tmp_path):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{case.name}.json.gz").read_bytes()))
    reasons = replay_findings(recording, accepted_losses(read_spec(case, tmp_path)))
    causes = {each.cause for each in reasons}
    failures = {each.cause for each in reasons if each.severity is not Severity.WARNING}
    failed_steps = {*case.expect} & {"step-failed", "step-timed-out"}  # not recorded, but they fail the drill too
    required_causes = set(case.expect) - NOT_RECORDED
    assert required_causes <= causes, "every expected cause is reported"
    assert causes.isdisjoint(case.absent), "no cause that the case lists as absent is reported, even as a warning"
    assert failures <= {*case.expect, *case.also}, "no failure is reported that the case does not allow"
    assert bool(failures | failed_steps) == (case.status == 1), "the drill fails if the case expects exit code 1"
    assert replay_unproven(recording.checkpoints) == {*case.unproven}, "exactly the expected data is not proven"
    statuses = {each.name: each.status for each in build_coverage_table(recording.checkpoints)}
    assert case.coverage.items() <= statuses.items(), "the coverage table has the expected rows"


@pytest.mark.parametrize("case", [case for case in cases().values() if case.status != 1], ids=lambda case: case.name)
def test_case_exits_3_exactly_if_its_replay_lacks_proof(case, tmp_path):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{case.name}.json.gz").read_bytes()))
    accepted = {f"volume app_{name}" for name in read_spec(case, tmp_path).data.accept_unproven}
    missing = {proof.name for proof in find_missing_proof(recording.checkpoints)}
    lacks_proof = (replay_unproven(recording.checkpoints) | missing) - accepted
    assert case.status == (3 if lacks_proof else 0)


def test_replay_states_the_delay_of_the_one_service_that_waited_for_its_server():
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / "proxy-excuses-loss.json.gz").read_bytes()))
    (delay,) = list_delays(recording.checkpoints)
    assert delay.startswith("assumes that app_impatient waits for app_slow to answer")


@pytest.mark.parametrize(("primary", "status"), [({}, "restored"), ({"is_replica": True}, "not-checked")])
def test_replica_without_an_integrity_check_relies_on_its_primary(primary, status):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / "replica-resyncs-late.json.gz").read_bytes()))
    *backups, restore = recording.checkpoints
    data = restore.observation.data
    states = {
        key: replace(each, **({"no_integrity_check": "unavailable"} if each.is_replica else primary))
        for key, each in data.databases.items()
    }
    # As if the files had been copied from the backup.
    copies = [
        replace(
            copy, files={key: [replace(each, inherited=True) for each in files] for key, files in copy.files.items()}
        )
        for copy in data.copies
    ]
    observation = replace(restore.observation, data=replace(data, databases=states, copies=copies))
    table = build_coverage_table([*backups, replace(restore, observation=observation)])
    assert [each.status for each in table if each.name == "app_replica"] == [status]
