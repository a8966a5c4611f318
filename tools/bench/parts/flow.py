"""Time the full-flow scenario against the same steps as a shell script, on one lab."""

import json
import os
import subprocess
import time
from pathlib import Path

import pytest

from bench.timing import HERE, ROOT, Values, prepare
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import removal
from swarmdrill._internal.lab.machines.lab import Lab, labs_dir
from swarmdrill._internal.lab.swarm import boot
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.reset import reset
from swarmdrill._internal.pytestplugin import lab_manager
from swarmdrill._internal.pytestplugin.lab_manager import LabManager

FULL_FLOW = ROOT / "scenarios" / "restore" / "test_full_flow.py"


def measure(scratch: Path, _round_number: int) -> Values:
    settings, lab = prepare(), Lab(labs_dir() / f"bench-{os.getpid()}")
    clock = Clock(settings.timeout_scale)
    with lab.lock():  # a new pytest session removes unlocked labs
        cluster = boot.boot(lab, settings, clock)
        try:
            reset(cluster)
            flow = scenario_seconds(cluster, scratch)
            reset(cluster)
            return {"flow": flow, "shell": script_seconds(cluster, lab)}
        finally:
            cluster.close()
            removal.destroy_and_remove(lab, clock)


def script_seconds(cluster: Cluster, lab: Lab) -> float:
    """Time the shell script. As for the scenario, the extra service is not counted."""
    command = ["bash", str(HERE / "flow.sh"), str(lab.ssh_config), *(machine.name for machine in cluster.managers)]
    started = time.monotonic()
    output = subprocess.check_output(command, text=True, timeout=600)
    return time.monotonic() - started - float(output.split()[-1])


def scenario_seconds(cluster: Cluster, reports: Path) -> float:
    """Time the full-flow scenario and its report, run with pytest in this process.

    Only the procedure's numbered steps count, because the shell script has no others. The wait after the restore counts
    too, because the procedure's stack starts during it.
    """

    class _BenchLabKeeper(LabManager):
        """Gives the scenario the benchmark's cluster, which is already reset, and never cleans it up."""

        def cluster(self, shape: Settings | None = None, *, needs_isolation: bool = True) -> Cluster:
            del shape, needs_isolation
            return cluster

        def take_back(self, *, failed: bool, last: bool, since: LogMark, following: Settings | None = None) -> None:
            del failed, last, since, following

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(lab_manager, "LabManager", _BenchLabKeeper)
        status = pytest.main([str(FULL_FLOW), f"--reports-dir={reports}"])
    assert status == 0, f"the scenario did not pass: exit status {status}"
    events = [json.loads(line) for line in (reports / "events.jsonl").read_text(encoding="utf-8").splitlines()]
    begun = min(event["at"] for event in events if event["event"] == "StepStarted")
    phases = [(e["title"].strip(), e["duration"]) for e in events if e["event"] == "StepFinished" and e["phase"]]
    beside = [each for title, each in phases if not title[0].isdigit() and not title.endswith("after the restore")]
    return float((reports / "html" / "index.html").stat().st_mtime - begun - sum(beside))
