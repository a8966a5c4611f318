"""Time the quick start's two scenarios."""

from pathlib import Path

from bench.timing import Values, time_command


def measure(scratch: Path, _round_number: int) -> Values:
    return {"quickstart": time_command(scratch, "scenarios", "--quick")}
