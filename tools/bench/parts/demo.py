"""Measure the delay that a demo adds to a step, and a replay's startup time: `make bench ARGS=--demo`."""

import subprocess
import sys
import time
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.parts.procedures import collect_values
from bench.today import Seconds
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import Looked, StepFinished, StepStarted
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.cli.training.live_demo import REPORTS_SUBDIRECTORY
from swarmdrill._internal.training.demo import recordings


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the values of each round, by figure. Raises LabBroken if a demo fails."""
    return collect_values(_round() for _ in range(rounds))


def _round() -> Seconds:
    # With no input, the replay exits after its first page.
    replay = _demo("--replay=full-flow-back-up-delete-restore", "--pace")
    with TemporaryDirectory() as reports:
        _demo("restore-the-leader-while-the-others-run", "--auto=0", f"--reports-dir={reports}")
        events = recordings.load_recording(str(Path(reports, REPORTS_SUBDIRECTORY))).events
    announced = {each.id: each.at for each in events if isinstance(each, StepStarted)}
    looked, added = 0.0, []
    # In the event stream, the `Looked` events that follow a step come before its `StepFinished`.
    for each in events:
        if isinstance(each, Looked):
            looked = max(looked, each.at)
        elif isinstance(each, StepFinished) and each.phase:
            added.append(max(looked, each.at) - announced[each.id] - each.duration)
    return {"replay": replay, "demo, step": max(added)}


def _demo(*words: str) -> float:
    began, command = time.monotonic(), [sys.executable, "-m", "swarmdrill", "demo", *words]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabBroken(quoted(done.stderr))
    return time.monotonic() - began
