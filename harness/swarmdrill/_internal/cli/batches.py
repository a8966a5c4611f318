"""Run a batch: several `certify` or `upgrade` jobs in sequence, each with its own process and reports directory.

A shard is the part of a batch that one computer runs; `swarmdrill merge` combines the shards' results. The partition is
a digest of the assignment of jobs to shards, which all shards of one batch share. A profile is a file that lists
the jobs which the batch must include. A job's documents are the files of its certificate or upgrade report.
"""

import argparse
import shlex
import sys
from collections.abc import Sequence
from dataclasses import replace
from hashlib import file_digest
from pathlib import Path

import swarmdrill
from swarmdrill._internal.base import locations, programs
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import current_language, localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.settings import Settings, Shard, process_environment
from swarmdrill._internal.cli.batch_result import publish_batch
from swarmdrill._internal.cli.certify.inputs import InputDigests
from swarmdrill._internal.cli.help_page import translating_argparse
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.cli.shared_options import JobOptions
from swarmdrill._internal.host import facts
from swarmdrill._internal.procedures import loading
from swarmdrill._internal.reports.results import records
from swarmdrill._internal.reports.results.run_plan import ShardRecord
from swarmdrill._internal.reports.shards import batch, merged_batch, merging
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.python_procedure import load_python_procedure, procedure_source_files
from swarmdrill._internal.request.stacks.loading import load_stack

# --shard and --profile apply to the whole batch. These values turn them off in a job, whatever the environment says.
_JOB_SETTINGS = {"shard": "all", "profile": locations.NO_FILE}
_RESULT_FILES = ("certificate.json", "upgrade.json")
# The shards of a batch may differ only in these. Every other option and setting goes into a job's fingerprint.
_OPTIONS_THAT_MAY_DIFFER = {
    *("shard", "reports_dir", "batch_dir", "state_dir", "docker_host", "subnet", "side_by_side", "timeout_scale"),
    *("key", "unlock_key_file", "ask_unlock_key", "lang", "keep", "export", "pause", "verbose", "json", "quiet"),
    "show_names",
    # These only record how the options were given.
    *("command_line", "given_settings", "origin", "named", "is_lang_requested"),
    "node_disk",  # depends on the host
    "limit_disks",  # not an option, and not part of stored fingerprints
}


def as_job[Record: JobOptions](options: Record) -> Record:
    """Return the options of one job of a batch, in which --shard and --profile are turned off."""
    return replace(options, given_settings={**options.given_settings, **_JOB_SETTINGS})


def strip_options(argv: Sequence[str], *options: str) -> list[str]:
    """Return the command line without `options` and without the options that are set per job."""
    with translating_argparse():
        parser = argparse.ArgumentParser(allow_abbrev=False, add_help=False)
    for option in ("--shard", "--profile", "--reports-dir", *options):
        parser.add_argument(option)
    _, other_words = parser.parse_known_args(argv)
    return [word for word in other_words if word != "--"]


def format_command_line(argv: Sequence[str]) -> str:
    """Return the command line for storing or printing, without secrets and host-specific paths."""
    public_argv = strip_options(argv, "--docker-host", "--state-dir", "--batch-dir")
    return shlex.join(["swarmdrill", *map(redact, public_argv)])


def command_line_option(argv: Sequence[str]) -> str:
    """Return the pytest option that stores this command line in the run's results."""
    return f"-o=swarmdrill_command={format_command_line(argv)}"


def fingerprint_request(drill: LoadedDrill, settings: Settings, options: JobOptions, **overrides: object) -> str:
    """Return a fingerprint of a job's input files, options and settings, which must be the same in all shards.

    `overrides` replace options with their resolved values, such as an engine's name instead of its path.
    """
    stacks = {each.name: load_stack(drill, each, process_environment()) for each in drill.spec.all_stacks}
    procedure = load_python_procedure(drill, loading.load_procedure)
    digests = InputDigests(drill, stacks, procedure_source_files(drill, procedure)).list_comparable_digests()
    requested = vars(options) | vars(settings) | overrides
    values = {name: _comparable_value(requested[name]) for name in sorted(requested.keys() - _OPTIONS_THAT_MAY_DIFFER)}
    return repr((digests, values))


def _comparable_value(value: object) -> str:
    """Return a comparable form of an option's value: files by content, and repeated options sorted."""
    if isinstance(value, list):
        return repr(sorted(map(_comparable_value, value)))
    if isinstance(value, Path) and value.is_dir():
        files = filter(Path.is_file, sorted(value.rglob("*")))
        return repr({file.relative_to(value).as_posix(): _comparable_value(file) for file in files})
    if isinstance(value, Path) and value.is_file():
        with value.open("rb") as stream:
            return file_digest(stream, "sha256").hexdigest()
    return repr(value)


def plan_shards(jobs: Sequence[batch.BatchJob], settings: Settings) -> batch.BatchRecord:
    """Assign the jobs to shards, and print and return the plan. Also print the profile's jobs that `jobs` lacks.

    Raises UsageProblem for an invalid profile, a duplicate job name, or more shards than jobs.
    """
    source = facts.read_source_tree(locations.PACKAGE_DIRECTORY)
    version = merging.describe_version(swarmdrill.__version__, commit=source["commit"], is_clean=source["clean"])
    required_jobs = batch.read_profile(settings.profile) if settings.profile else ()
    record = batch.plan_batch(jobs, settings.shard or Shard(1, of=1), version, required_jobs)
    shard = record.shard
    count = shard.shard_count
    partition = shard.partition  # a digest of the whole assignment, which is equal in all shards
    heading = message("shard {number}/{of}; partition {partition}", number=shard.number, of=count, partition=partition)
    shard_lines = (f"  {number}/{count}: {', '.join(names)}" for number, names in enumerate(shard.planned, start=1))
    print(localized(heading), *shard_lines, *map(localized, record.unmet_requirements), sep="\n", flush=True)
    return record


def run(jobs: Sequence[batch.BatchJob], settings: Settings) -> ExitStatus:
    """Run this shard's jobs. A failure does not stop the others; an interrupt does."""
    record = plan_shards(jobs, settings)
    reports = settings.reports_dir
    batch.remove_last_batch(reports)
    batch.write(record, reports)
    job_names = record.shard.planned[record.shard.number - 1]  # `planned` lists the job names of every shard
    batch.record_expected_drills(record, job_names, reports)  # so that `certificates` can report a missing one
    jobs_by_name = {job.name: job for job in jobs}
    for name in job_names:
        print(f"\n{name}", flush=True)
        job_directory = reports / batch.JOBS_DIR / name
        job_record = _run_job(jobs_by_name[name], job_directory)
        record = replace(record, ended={**record.ended, name: job_record})  # `ended` has the finished jobs' results
        _label_runs(record, name, job_directory / "results")
        batch.write(record, reports)
    return _report_results(record, reports)


def _report_results(record: batch.BatchRecord, reports: Path) -> ExitStatus:
    jobs_by_directory = {reports / batch.JOBS_DIR / name: job for name, job in record.ended.items()}
    merged = merged_batch.MergedBatch(
        jobs_by_directory, missing_results=(), unmet_requirements=record.unmet_requirements, plan=record
    )
    merged_batch.collect_job_results(merged, reports)
    status_lines = [batch.job_status_line(name, job.status) for name, job in record.ended.items()]
    print("", *map(localized, status_lines), sep="\n")
    print_to_stderr(*record.unmet_requirements)
    results = {path.name: (job.status, _find_result_file(path, job)) for path, job in jobs_by_directory.items()}
    reasons = [*record.unmet_requirements, *status_lines]
    publish_batch(merged.status, reasons, results)
    return merged.status


def _find_result_file(reports_dir: Path, job: batch.JobRecord) -> Path | None:
    return next((reports_dir / name for name in _RESULT_FILES if name in job.documents), None)


def _label_runs(record: batch.BatchRecord, job: str, results: Path) -> None:
    """Label a job's stored runs, so that `swarmdrill history` shows a row per job and a column per batch."""
    all_jobs = sorted(record.requests)  # `requests` is keyed by job name, and covers all shards
    # `history` joins runs into one column if they are shards of one partition. So label each job as one such shard.
    one_job_per_shard = tuple((name,) for name in all_jobs)
    shard = ShardRecord(number=all_jobs.index(job) + 1, partition=record.shard.partition, planned=one_job_per_shard)
    for file_name in record.ended[job].runs:
        stored = records.read_run(results / file_name)
        records.write_run(replace(stored, run=replace(stored.run, job=job, shard=shard)), results)


def _run_job(job: batch.BatchJob, reports_dir: Path) -> batch.JobRecord:
    """Run a job in a child process, and return its status, its documents' digests and the runs that it stored."""
    earlier_runs = set(reports_dir.glob("results/*.json"))
    job_settings = {**_JOB_SETTINGS, "reports-dir": reports_dir, "lang": current_language()}
    job_options = (f"--{name}={value}" for name, value in job_settings.items())
    argv = [word for word in job.words if word != "--json"]  # the batch prints one JSON result for all jobs
    exit_code = programs.run_in_foreground([sys.executable, "-m", "swarmdrill", *argv, *job_options])
    if exit_code == ExitStatus.INTERRUPTED:
        raise KeyboardInterrupt
    # A process that crashes at startup also exits with 1, so the status is a verdict only if documents were written.
    documents = batch.document_digests(reports_dir)
    is_verdict = bool(documents) and exit_code in (ExitStatus.GOOD, ExitStatus.FAILED)
    status = ExitStatus(exit_code) if is_verdict or exit_code == ExitStatus.BAD_REQUEST else ExitStatus.LAB_BROKE
    runs = sorted(path.name for path in set(reports_dir.glob("results/*.json")) - earlier_runs)
    return batch.JobRecord(status, documents, tuple(runs))
