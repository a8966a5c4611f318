"""Merge the results of a batch of `certify` or `upgrade` jobs that was split into shards, one per CI runner.

Each shard writes a record: a file with the whole batch's plan, and the results of its own finished jobs.
A job leaves signed documents, such as a certificate, and stored runs: the results files of its pytest sessions.
"""

import json
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.recording import list_observation_files
from swarmdrill._internal.reports import attempts, evidence, owned_files
from swarmdrill._internal.reports.results.records import read_run
from swarmdrill._internal.reports.shards import batch, merged_files, merging
from swarmdrill._internal.reports.shards.shard_files import ShardRun, describe_exit_status, find_damaged_junit


@dataclass(frozen=True)
class MergedBatch:
    """The result of every job once, with its documents unchanged, and messages about the jobs without a result."""

    jobs: Mapping[Path, batch.JobRecord]  # by job directory
    missing_results: Sequence[Message]  # why planned jobs have no trustworthy result
    unmet_requirements: Sequence[Message]  # jobs that the profile (a file of required jobs) lists but the plan lacks
    plan: batch.BatchRecord  # any one shard's record
    failure_reasons: Mapping[Path, Message] = field(default_factory=dict)  # for jobs failed by the merge itself

    @property
    def status(self) -> ExitStatus:
        missing = [ExitStatus.LAB_BROKE for _ in self.missing_results]
        unmet = [ExitStatus.BAD_REQUEST for _ in self.unmet_requirements]
        return batch.worst_exit_status([*(job.status for job in self.jobs.values()), *missing, *unmet])


def is_batch_shard(directory: Path) -> bool:
    """Return whether a directory was last used by a batch: it has a record, and no pytest session began there since."""
    if not (directory / batch.RECORD_FILE).exists():
        return False
    try:
        began = batch.read(directory).began
    except UsageProblem:  # `merge` reports the damage
        return True
    last_session_start = max(owned_files.read_start_times(directory, include_merged=False), default=0)
    return last_session_start < int(began)  # session start times are in whole seconds


def _died_before_writing_record(directory: Path) -> bool:
    run_ids = attempts.stored_run_ids(directory)  # oldest first
    if (directory / batch.RECORD_FILE).exists():
        return False
    try:
        # If the newest run is not a job's, another command used the directory, so it is not a shard at all.
        return not run_ids or bool(read_run(directory / "results" / f"{run_ids[-1]}.json").run.job)
    except UsageProblem:  # neither a record nor a readable run
        return True


def _describe_damage(job_dir: Path, job: batch.JobRecord) -> Message | None:
    """Describe the first unreadable stored run or Allure result of a job, if there is one."""
    try:
        for run in job.runs:
            read_run(job_dir / "results" / run)
    except UsageProblem as error:
        return error.message
    for path in (job_dir / merged_files.ALLURE_RESULTS_DIR).glob("*-result.json"):
        try:
            json.loads(path.read_bytes())
        except ValueError as problem:
            return message("{path}: {problem}", path=path, problem=problem)
    return None


def read_fresh_records(
    directories: Sequence[Path], max_age: timedelta
) -> tuple[list[tuple[Path, batch.BatchRecord]], list[Message]]:
    """Return the usable records, and a message for each shard that is damaged or stale, or that exited with an error
    although all its jobs passed. Raises UsageProblem if no record is usable.
    """
    shards = []
    problems = []
    for directory in directories:
        try:
            shards.append((directory, batch.read(directory)))
        except UsageProblem as error:
            problems.append(error.message)
    fresh = []
    start_times = [record.began for _, record in shards]
    for shard_dir, record in shards:
        attempt = attempts.read_last_attempt(shard_dir)  # the start time and exit status of the last run there
        if stale := merging.check_shard_age(shard_dir, record.began, start_times, max_age):
            problems.append(stale)
        elif attempt and attempt.began > record.began:  # the record is from an earlier run than the last
            text = message("{directory}: a later run ended without storing any results", directory=shard_dir)
            problems.append(text)
        else:
            fresh.append((shard_dir, record))
            all_passed = all(job.status == ExitStatus.GOOD for job in record.ended.values())  # `ended`: finished jobs
            if all_passed and not record.unmet_requirements and attempt and attempt.status:  # a non-zero exit
                problems.append(describe_exit_status(shard_dir, attempt.status))
    if not fresh:
        raise UsageProblem(problems[0])
    return fresh, problems


def merge(directories: Sequence[Path], max_age: timedelta = timedelta.max) -> MergedBatch:
    """Merge the shards. Raises UsageProblem if they are from different batches or a job appears twice."""
    # A shard that died before writing its record counts as missing, so that the others' results are still reported.
    dead_shards = [directory for directory in directories if _died_before_writing_record(directory)]
    directories = [directory for directory in directories if directory not in dead_shards]
    if non_shards := [directory for directory in directories if not is_batch_shard(directory)]:
        problem = message("{directory} is not a shard: run certify or upgrade with --shard", directory=non_shards[0])
        raise UsageProblem(problem)
    shards, shard_problems = read_fresh_records(directories, max_age)
    _require_one_batch(shards)
    _, plan = shards[0]  # every shard's record has the plan of the whole batch
    jobs = {path / batch.JOBS_DIR / name: job for path, record in shards for name, job in record.ended.items()}
    altered = [path for path, job in jobs.items() if batch.document_digests(path) != job.documents]
    problems = [message("{directory}: its documents are missing or were changed", directory=path) for path in altered]
    problems += [*shard_problems, *find_damaged_junit(jobs)]
    problems += _describe_missing_jobs(plan, finished_jobs={path.name for path in jobs})
    problems += [message("{directory}: no shard is recorded there", directory=path) for path in dead_shards]
    # A job with damaged runs or altered documents cannot pass. Its runs are dropped, and so are altered documents.
    for path, job in jobs.items():
        if damage := _describe_damage(path, job):
            problems.append(damage)
        if damage or path in altered:
            status = batch.worst_exit_status([job.status, ExitStatus.LAB_BROKE])
            jobs[path] = batch.JobRecord(status, documents={} if path in altered else job.documents, runs=())
    return MergedBatch(jobs, problems, plan.unmet_requirements, plan)


def _require_one_batch(shards: Sequence[tuple[Path, batch.BatchRecord]]) -> None:
    merging.require_same("version", [(path, record.version) for path, record in shards])
    merging.require_same("partition", [(path, record.shard.partition) for path, record in shards])
    merging.require_same("profile", [(path, ", ".join(record.profile) or "none") for path, record in shards])
    _, first_record = shards[0]
    for name in first_record.requests:  # compare the digests of each job's request
        merging.require_same(name, [(path, record.requests.get(name, "")[:12]) for path, record in shards])
    merging.require_no_duplicates([(path, list(record.ended)) for path, record in shards])


def _describe_missing_jobs(plan: batch.BatchRecord, finished_jobs: set[str]) -> Iterator[Message]:
    shard_count = plan.shard.shard_count
    for number, planned_jobs in enumerate(plan.shard.planned, start=1):
        for name in planned_jobs:
            if name not in finished_jobs:
                yield message("missing: {name}, from shard {number}/{of}", name=name, number=number, of=shard_count)


def write(merged: MergedBatch, reports: Path) -> Path:
    """Write the combined report, and each job's documents under `jobs`. Returns the Allure results directory."""
    batch.record_expected_drills(merged.plan, merged.plan.requests, reports)
    results = collect_job_results(merged, reports)
    for job_dir, job in merged.jobs.items():
        target = reports / batch.JOBS_DIR / job_dir.name
        target.mkdir(parents=True, exist_ok=True)
        _remove_job_documents(target)
        for name in job.documents:
            shutil.copyfile(job_dir / name, target / name)
    return results


def remove_last_merge(reports: Path) -> None:
    """Remove the documents that the previous merge has copied. Those of jobs that ran in `reports` itself stay."""
    for job_dir in (reports / batch.JOBS_DIR).glob("*/"):
        if not list_observation_files(job_dir):  # a merge does not copy these
            _remove_job_documents(job_dir)


def _remove_job_documents(job_dir: Path) -> None:
    owned_files.remove_documents(job_dir, batch.document_digests(job_dir))
    evidence.remove_unreferenced(job_dir)


def collect_job_results(merged: MergedBatch, reports: Path) -> Path:
    """Copy the jobs' results for `history`, `export` and `certificates`. Returns the Allure results directory."""
    job_runs = [
        ShardRun(job_dir, read_run(job_dir / "results" / run))
        for job_dir, job in merged.jobs.items()
        for run in job.runs
    ]
    undecided = [
        batch.job_status_line(job_dir.name, job.status)
        for job_dir, job in merged.jobs.items()
        if job.status not in (ExitStatus.GOOD, ExitStatus.FAILED)
    ]
    run = merging.MergedRun(tuple(job_runs), (*merged.missing_results, *undecided), tuple(merged.unmet_requirements))
    results = merged_files.write(run, reports)
    for job_run in job_runs:
        for path in (job_run.directory / merged_files.ALLURE_RESULTS_DIR).glob("*-result.json"):
            _prefix_with_job(results / path.name, job_run.directory.name)
    for job_dir, job in merged.jobs.items():
        # `merge` drops damaged runs, but their job's verdict must stay in the certificate history.
        if job.documents and not job.runs and (job_dir / "certificates").is_dir():
            shutil.copytree(job_dir / "certificates", reports / "certificates", dirs_exist_ok=True)
        # If none of a failed job's own runs shows a failure, add one to the merged JUnit file and Allure results.
        if job.status is ExitStatus.FAILED and not (job.runs and merged_files.has_failure(job_dir)):
            reason = merged.failure_reasons.get(job_dir, batch.job_status_line(job_dir.name, job.status))
            merged_files.add_failure(reason, reports)
    return results


def _prefix_with_job(path: Path, job: str) -> None:
    """Add the job to an Allure result's ids. Otherwise Allure hides two jobs' equal tests as retries of each other."""
    result = json.loads(path.read_bytes())
    result |= {key: f"{job}: {result[key]}" for key in ("name", "fullName", "historyId", "testCaseId") if key in result}
    path.write_text(json.dumps(result), encoding="utf-8")
