"""Restore the managers' state in a lab for `swarmdrill verify`, and choose the settings of a lab for real data."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.certify.drill_settings import reject_sharding
from swarmdrill._internal.cli.verify import unlock
from swarmdrill._internal.cli.verify.flags import VerifyOptions
from swarmdrill._internal.commands.verify.plan import RestorePlan, overlaps_lab_networks, uncommitted_object_ids
from swarmdrill._internal.commands.verify.report import Verification
from swarmdrill._internal.commands.verify.restore import RestoredBackup, VerifyJob
from swarmdrill._internal.commands.verify.state_verdict import with_doubts, with_lab_results
from swarmdrill._internal.judge.recording import write_recordings
from swarmdrill._internal.lab.machines import daemon_json, subnets
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.request.image_archives import require_loadable

SCENARIO = launcher.JOB_SCENARIOS_DIRECTORY / "verify.py"


def restore(
    options: VerifyOptions, settings: Settings, plan: RestorePlan, offline_result: Verification, key_text: str
) -> tuple[Verification, ExitStatus]:
    """Restore the backups in a lab. Return `offline_result` combined with the lab's result, and the exit status."""
    reject_sharding(settings)
    images = find_image_archives(options.images)
    try:
        run_settings = lab_settings(settings, plan, offline_result.engine)
    except LabBroken as problem:
        why = message("the lab broke: {problem}", problem=summarize_error(problem))
        result = with_doubts(offline_result, [why])
        return result, result.verdict.exit_status
    config_notes = daemon_json.load_daemon_config(run_settings).dropped_keys_message  # keys that the lab ignores
    offline_result = replace(offline_result, notes=(*offline_result.notes, *config_notes))
    keys_by_address = {each.address: unlock.find_matching_key(key_text, each.files) for each in plan.members}
    request = VerifyJob(plan, images, keys_by_address, uncommitted_object_ids(plan, unlock.parse_keys(key_text)))
    job = Job[VerifyJob, RestoredBackup](request, needs_isolation=False)  # the restore also isolates each node
    status = launcher.run_job(job, SCENARIO, run_settings, options)
    for error in job.errors:
        if error.bad_request:
            raise UsageProblem(error.message)
    result = offline_result  # stands if the lab returns nothing
    if job.results:
        lab_result = job.results[0]
        observations = write_recordings(settings.reports_dir, [lab_result.recording])
        result = with_lab_results(replace(offline_result, observations=observations), lab_result)
    looks_like_verdict = status in (ExitStatus.GOOD, ExitStatus.FAILED)
    if not job.results or job.errors or not looks_like_verdict:  # a bad backup is a result, and no error
        result = with_doubts(result, [launcher.explain_missing_result(job, run_settings)])
        return result, result.verdict.exit_status if looks_like_verdict else status
    return result, result.verdict.exit_status


def find_image_archives(path: Path | None) -> tuple[Path, ...]:
    """Return the archives in --images. Raises UsageProblem if it has none, or a damaged one."""
    if not path:
        return ()
    images = (path,) if path.is_file() else tuple(sorted(path.glob("*.t*")))  # .tar, .tar.gz, .tgz and the like
    if not images:
        raise UsageProblem(message("--images {directory}: no image archives found", directory=path))
    require_loadable(images)
    return images


def lab_settings(settings: Settings, plan: RestorePlan, engine: str) -> Settings:
    """Return the settings of a single-use lab for the backed-up managers."""
    lab = single_use_settings(settings, plan.addresses)
    return replace(lab, engine=engine, managers=len(plan.members), workers=0, client=None, even_managers=True)


def single_use_settings(settings: Settings, addresses: Sequence[str]) -> Settings:
    """Return the settings of a lab that holds production data at `addresses`. It is never open, kept or reused."""
    subnet = choose_subnet(settings, addresses)
    return replace(
        settings, subnet=subnet, network="isolated", reuse=False, keep="never", pause=None, registry=False, repeat=1
    )


def choose_subnet(settings: Settings, addresses: Sequence[str]) -> str:
    """Return a `subnet` setting that keeps the lab away from the backup's addresses."""
    if subnets.is_auto(settings.subnet):
        return subnets.auto_avoiding(addresses)
    if overlaps_lab_networks(settings.subnet, addresses):
        text = message("a backed-up manager has an address in {subnet}: choose another subnet", subnet=settings.subnet)
        raise UsageProblem(text)
    return settings.subnet
