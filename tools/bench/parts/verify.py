"""Time `verify --drill` of a backup of 1 GB against a script that restores it without checks."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

from bench.real_backup import PROCEDURE, time_verify, write_backup
from bench.timing import Values, measure_run, require_no_default_lab, run_bare_script


def measure(scratch: Path, round_number: int) -> Values:
    """Return the wall time and processor time of both, whose order alternates."""
    require_no_default_lab()
    backup = write_backup(scratch / "backup", megabytes=1000)
    runs: list[tuple[str, Callable[[], object]]] = [
        ("real backup", partial(time_verify, backup, scratch / "reports")),
        ("real backup, script", partial(run_bare_script, PROCEDURE / "bare.sh", str(backup))),
    ]
    values: Values = {}
    for name, run in reversed(runs) if round_number % 2 else runs:
        values |= measure_run(name, run)
    return values
