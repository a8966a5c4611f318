"""Time `swarmdrill certify` and `swarmdrill verify` as a user runs them: `make bench ARGS=--procedures`."""

import json
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path

from bench.sides import ROOT
from bench.today import Seconds, Subject
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.execution.background import install_units, read_watcher_log, start_watcher
from swarmdrill._internal.pipeline.monitoring.monitor import REQUESTS_PER_SECOND

DOCUMENT = ROOT / "examples" / "procedures" / "document" / "drill.yaml"
DISASTERS = ("stack-removed", "one-manager-lost", "all-managers-lost")
PROBED_SECONDS = 10


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the values of each round, by figure; three disasters run only once. Raises LabBroken on a failure."""
    with tempfile.TemporaryDirectory() as scratch:
        return collect_values(_measure_rounds(Path(scratch), rounds))


def collect_values(measurements: Iterator[Seconds]) -> Mapping[str, list[float]]:
    """Print each measurement as it arrives, and return all values by figure."""
    found: dict[str, list[float]] = defaultdict(list)
    for number, measured in enumerate(measurements):
        print(f"{number + 1}: {', '.join(f'{name} {value:.4g}' for name, value in measured.items())}", flush=True)
        for name, value in measured.items():
            found[name].append(value)
    return found


def _measure_rounds(scratch: Path, rounds: int) -> Iterator[Seconds]:
    subject = Subject()
    subject.prepare()
    try:
        subject.up()
        assert subject.cluster is not None
        yield from ({"probes": _prober_cpu_share(subject.cluster.managers[0])} for _ in range(rounds))
        subject.cluster.stop_docker(subject.cluster.managers)
        backups = [subject.packed(machine.name, scratch) for machine in subject.cluster.managers]
    finally:
        subject.down()
    for number in range(rounds):
        reports = scratch / str(number)
        yield {
            "certify": time_command(reports, "certify", str(DOCUMENT), f"--disaster={DISASTERS[0]}"),
            **_harness_overhead(reports),
        }
        yield {"verify": time_command(reports, "verify", *backups)}
        yield {"verify, offline": time_command(reports, "verify", "--offline", *backups)}
    options = (f"--disaster={each}" for each in DISASTERS)
    yield {"certify, three": time_command(scratch / "three", "certify", str(DOCUMENT), "--side-by-side=3", *options)}


def time_command(reports: Path, *words: str) -> float:
    """Run a swarmdrill command and return its duration. Raises LabBroken if it fails."""
    began = time.monotonic()
    command = [sys.executable, "-m", "swarmdrill", *words, f"--reports-dir={reports}"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(f"swarmdrill {words[0]}: exit status {done.returncode}\n{done.stdout}{done.stderr}"))
    return time.monotonic() - began


def _harness_overhead(reports: Path) -> Seconds:
    """Return the harness's own time in the drill that wrote these reports."""
    (file,) = (reports / "results").glob("*.json")
    (scenario,) = json.loads(file.read_bytes())["scenarios"]
    return {"certify, own": scenario["seconds"] - scenario["waited"]}


def _prober_cpu_share(machine: Machine) -> float:
    """Return the share of a core that the HTTP prober uses at its normal rate, with successful responses."""
    install_units(machine)
    machine.run("docker run --detach --rm --name=page --publish=8080:80 nginx")
    config = {"interval": 1 / REQUESTS_PER_SECOND, "pages": [[f"http://{machine.address}:8080/", None, None]]}
    start_watcher(machine, "ask-pages", json.dumps(config))
    # Fields 14 and 15 are the ticks of all threads in user and in kernel mode (proc(5)).
    used = "cat /proc/$(systemctl show --value --property=MainPID swarmdrill-watch@ask-pages)/stat"
    lines = machine.shell.quietly(f"sleep 1; {used}; sleep {PROBED_SECONDS}; {used}; getconf CLK_TCK").splitlines()
    good = sum(line.endswith(" good") for line in read_watcher_log(machine, "ask-pages"))
    machine.run("systemctl stop swarmdrill-watch@ask-pages; docker rm --force page")
    if good < REQUESTS_PER_SECOND * PROBED_SECONDS:
        raise LabBroken(quoted(f"only {good} pages were good in {PROBED_SECONDS} s"))
    before, after = (sum(map(int, line.split()[13:15])) for line in lines[:2])
    return (after - before) / int(lines[2]) / PROBED_SECONDS
