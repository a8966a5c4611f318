"""Time a passing `certify` against a script that runs the same procedure without checks."""

from functools import partial
from pathlib import Path

from bench.timing import HERE, Values, measure_run, require_no_default_lab, run_bare_script, time_command

PROCEDURE = HERE / "cold_backup"


def measure(scratch: Path, round_number: int) -> Values:
    """Return the wall time and processor time of both, whose order alternates."""
    require_no_default_lab()
    if round_number % 2:
        return measure_script() | measure_certify(scratch)
    return measure_certify(scratch) | measure_script()


def measure_certify(reports: Path) -> Values:
    """Return the wall time and processor time of `certify`."""
    return measure_run("cold backup", partial(time_command, reports, "certify", str(PROCEDURE / "drill.yaml")))


def measure_script() -> Values:
    """Return the wall time and processor time of the bare script."""
    return measure_run("cold backup, script", partial(run_bare_script, PROCEDURE / "bare.sh"))
