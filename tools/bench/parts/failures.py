"""Time a failing `certify` and `upgrade` against the same drill when it passes: `make bench ARGS=--failures`."""

import re
import shutil
import subprocess
import sys
import time
from collections.abc import Mapping
from itertools import product
from pathlib import Path

import yaml

from bench.figures import PLANTED_FAILURES
from bench.parts.procedures import collect_values
from bench.sides import HERE, ROOT
from bench.today import Subject
from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.lab.machines.build import packages, releases

REPORTS = ROOT / "reports" / "failures"
_OLD_ENGINE, _NEW_ENGINE = "26.1.5", "28.5.2"
_ARGUMENTS = {
    "certify": ("{drill}",),
    "upgrade": ("--drill={drill}", f"--from={_OLD_ENGINE}", f"--to={_NEW_ENGINE}", "--moves=leader"),
}
_PLANT = "/bin/bash /opt/procedure/plant.sh"
_DROP_IN = "/etc/systemd/system/docker.service.d/plant.conf"
# What the output must say. A run that fails for another reason measures nothing.
_EVIDENCE = {
    "paused": "is paused",
    "crashing": "unknown format",
    "empty": "has lost all its data",
    "stopped": "Docker (is not running|does not start)",
}


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the seconds of each round, by figure. Raises LabBroken if a run gets the wrong result."""
    Subject().prepare()
    for engine in (_OLD_ENGINE, _NEW_ENGINE):
        packages.download_engine_packages(releases.find_release(engine))
    runs = product(range(rounds), _ARGUMENTS, ("none", *PLANTED_FAILURES))
    return collect_values({f"{command}, {failure}": time_run(command, failure)} for _, command, failure in runs)


def time_run(command: str, failure: str) -> float:
    """Return the seconds until the command ends or, for a crash loop, until it shows the task's log."""
    directory = REPORTS / f"{command}-{failure}"
    drill = _write_drill(directory, command, failure)
    arguments = [*(each.format(drill=drill) for each in _ARGUMENTS[command]), f"--reports-dir={directory / 'reports'}"]
    argv = [sys.executable, "-m", "swarmdrill", command, *arguments]
    began, shown_at, output = time.monotonic(), None, ""
    with subprocess.Popen(argv, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        for line in process.stdout or ():
            output += line
            if failure == "crashing" and not shown_at and "may still recover" in line:
                shown_at = time.monotonic()
                process.terminate()
    (directory / "output.txt").write_text(output, encoding="utf-8")
    expected_status = ExitStatus.GOOD if failure == "none" else ExitStatus.FAILED
    if (not shown_at and process.returncode != expected_status) or not re.search(_EVIDENCE.get(failure, ""), output):
        raise LabBroken(quoted(f"{directory.name}: unexpected result, exit status {process.returncode}\n{output}"))
    return (shown_at or time.monotonic()) - began


def _write_drill(directory: Path, command: str, failure: str) -> Path:
    file = shutil.copytree(HERE / "failing", directory, dirs_exist_ok=True) / "drill.yaml"
    drill = yaml.safe_load(file.read_bytes())
    if command == "certify":
        drill["restore"][-1] = {
            "name": "start Docker",
            "run": f"if {_PLANT} {failure}; then systemctl start docker; fi",
        }
    else:
        unit = f"[Service]\\nExecStartPre={_PLANT} {failure} {_NEW_ENGINE}\\n"
        drill["prepare"].append({"name": "plant", "run": f"printf '{unit}' > {_DROP_IN}; systemctl daemon-reload"})
    file.write_text(yaml.safe_dump(drill), encoding="utf-8")
    return file
