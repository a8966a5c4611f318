"""Time a drill with `data.databases` against the same drill with one query: `make bench ARGS=--database-drill`."""

import subprocess
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.parts.procedures import collect_values, time_command
from bench.today import Subject
from nightly.databases.cases import HERE, cases

_CASE_BY_FIGURE = {"drill, query": "role-not-dumped", "drill, databases": "role-not-dumped-listed"}


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the values of each round, by figure. Raises LabBroken if a drill does not pass."""
    Subject().prepare()
    subprocess.run([HERE / "images" / "build"], check=True, stdout=subprocess.DEVNULL)
    return collect_values({figure: _time(case) for figure, case in _CASE_BY_FIGURE.items()} for _ in range(rounds))


def _time(case: str) -> float:
    with TemporaryDirectory() as scratch:
        drill = cases()[case].write(Path(scratch, "drill"))
        with_roles = drill.read_text(encoding="utf-8").replace("pg_dump postgres", "pg_dumpall")  # so that it passes
        drill.write_text(with_roles, encoding="utf-8")
        return time_command(Path(scratch, "reports"), "certify", str(drill))
