"""Restore a good or broken backup with `verify --drill`, and search its reports for planted data."""

import json
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from nightly.real_backups.cases import Case, find_leaks, fingerprint_tree
from nightly.real_backups.collector import collecting_traces


def run_case(case: Case, source: Path, directory: Path) -> Iterator[str]:
    """Verify a damaged copy of the backup in `source`, and yield what is wrong with the run."""
    backup, reports, terminal = directory / "backup", directory / "reports", directory / "terminal.txt"
    traces, metrics = directory / "traces.bin", directory / "metrics.prom"
    shutil.rmtree(directory, ignore_errors=True)
    case.copy_damaged(source / "backup", backup)
    before = fingerprint_tree(backup)
    options = (f"--drill={source}/project/drill.yaml", "--env=RESTIC_PASSWORD", f"--reports-dir={reports}")
    with terminal.open("wb") as output, collecting_traces(traces) as telemetry:
        command = [sys.executable, "-m", "swarmdrill", "verify", *options, f"--metrics={metrics}", str(backup)]
        environment = {**os.environ, **telemetry, "RESTIC_PASSWORD": case.password}
        status = subprocess.run(command, env=environment, stdout=output, stderr=output, check=False).returncode
    if status != int(bool(case.expect)):
        yield f"exit code {status}: {terminal.read_text(encoding='utf-8')}"
        return
    result = json.loads((reports / "verification.json").read_bytes())
    yield from case.find_problems(result)
    outputs = [terminal, traces, metrics, reports / "junit/scenarios.xml", reports / "html/index.html"]
    yield from (f"{each} was not written, so it cannot be searched" for each in outputs if not each.exists())
    yield from find_leaks({*outputs, *reports.rglob("*")}, case.private)
    private_log = Path(result["private_log"]).read_text(encoding="utf-8")
    yield from (f"the private log lacks: {each}" for each in case.private if each not in private_log)
    if fingerprint_tree(backup) != before:
        yield "the backup has changed"
