"""Export the result of `verify` as metrics. Times are timestamps, because an age would go stale in the file."""

from datetime import datetime
from pathlib import Path

from swarmdrill._internal.commands.verify.report import BackupVerdict, Verification
from swarmdrill._internal.reports.metrics_file import MetricsFile

# It loads the lab.
lazy from swarmdrill._internal.commands.verify.drill.report import DrillVerification

_PREFIX = "swarmdrill_verify"
_BACKUP_TIME = ("backup_timestamp_seconds", "The time from which the age of a backup is counted")
_CERTIFICATE_END = ("certificate_end_timestamp_seconds", "When the certificate in a backup expires")


def is_own_file(file: Path) -> bool:
    """Return whether the file has the metrics of an earlier run."""
    return file.is_file() and f"# HELP {_PREFIX}_verdict ".encode() in file.read_bytes()


def write_unknown(began: datetime, file: Path, *, offline: bool) -> None:
    """Write the metrics of a run that has no verdict yet."""
    _describe_run(file, began, BackupVerdict.UNKNOWN, offline=offline).write()


def write(result: Verification, file: Path) -> None:
    metrics = _describe_run(file, result.looked, result.verdict, offline=result.offline)  # `looked` is the run's time
    for backup in result.backups:
        state_time = backup.current_until or backup.written  # the time that `--max-age` judges
        metrics.set(*_BACKUP_TIME, state_time.timestamp(), backup=backup.backup, node=backup.node)
        if backup.certificate_until:
            metrics.set(*_CERTIFICATE_END, backup.certificate_until.timestamp(), backup=backup.backup, node=backup.node)
    metrics.write()


def write_for_drill(result: DrillVerification, file: Path) -> None:
    metrics = _describe_run(file, result.issued, result.verdict, offline=False)
    if written := result.oldest_part_written:
        metrics.set(*_BACKUP_TIME, written.timestamp(), backup=result.backup, node="")
    recovery_description = "Time from the first restore step until all checks passed"
    measurements = (
        ("unproven", "Listed stores and queries without proof, even if accepted", len(result.missing_proof)),
        ("alarms", "Measured losses and standstills that nobody has accepted", len(result.alarms)),
        ("backup_size_bytes", "Size of the backup's files", result.backup_bytes),
        ("restored_size_bytes", "Size of the listed volumes after the restore", result.restored_bytes),
        ("restore_duration_seconds", "Time that the restore steps took", result.restore_seconds),
        ("recovery_duration_seconds", recovery_description, result.recovery_seconds),
    )
    for name, description, value in measurements:
        if value is not None:
            metrics.set(name, description, value)
    for size in result.sizes:
        if size.amount is not None:
            metrics.set(f"store_{size.unit}", f"The {size.unit} of a restored store", size.amount, store=size.name)
    metrics.write()


def _describe_run(file: Path, began: datetime, verdict: BackupVerdict, *, offline: bool) -> MetricsFile:
    """Return the metrics that every run has."""
    metrics = MetricsFile(file, _PREFIX)
    metrics.set("last_run_timestamp_seconds", "Time of the last verification", began.timestamp())
    metrics.set("offline", "1 if only the files were checked, without a restore", offline)
    description = "1 for the verdict of the last run, 0 for the others"
    for possible in BackupVerdict:
        metrics.set("verdict", description, possible is verdict, verdict=possible.value)
    return metrics
