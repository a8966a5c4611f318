"""Fail a run if a disaster was removed from drill.yaml since the last passing certificate, even if every remaining
disaster passes. A disaster is a simulated failure from which the backup must be restored.
"""

from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.certify.output import removed_disasters_message
from swarmdrill._internal.commands.certify.certificate import files
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER
from swarmdrill._internal.commands.certify.run_verdict import judge_removed_disasters
from swarmdrill._internal.reports.shards import batch
from swarmdrill._internal.reports.shards.merged_batch import MergedBatch


def fail_jobs_with_removed_disasters(merged: MergedBatch, *directories: Path) -> MergedBatch:
    """Mark each passing job as failed if it omits a disaster that an earlier certificate in `directories` covers.

    Only `swarmdrill merge` can detect that: the job's earlier certificate may be in another shard's directory.
    """
    certificates = {
        path: CERTIFICATE_ADAPTER.validate_json((path / files.CERTIFICATE_FILE).read_bytes())
        for path, job in merged.jobs.items()
        if job.status is ExitStatus.GOOD and files.CERTIFICATE_FILE in job.documents
    }
    # A killed batch has its certificates only in the directories of its jobs.
    job_directories = [job for directory in directories for job in (directory / batch.JOBS_DIR).glob("*/")]
    removed_by_name = files.find_removed_disasters(certificates.values(), *directories, *job_directories)
    jobs, reasons = dict(merged.jobs), {}
    for path, certificate in certificates.items():
        if disasters := removed_by_name.get(certificate.name):
            reasons[path] = message("{path}: {problem}", path=path.name, problem=removed_disasters_message(disasters))
            jobs[path] = replace(jobs[path], status=judge_removed_disasters(jobs[path].status, disasters))
    return replace(merged, jobs=jobs, failure_reasons=reasons)
