"""The offline upgrade check against `inspect`, on one real backup: `make bench ARGS=--risks`."""

import subprocess
import sys
import time
from collections.abc import Mapping
from tempfile import TemporaryDirectory

from bench.sides import ROOT
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted

BACKUP = ROOT / "tests" / "unit" / "commands" / "upgrade" / "recorded" / "backup.tar.gz"
COMMANDS = {"risks": ("upgrade", "--to=29.0.0", f"--backup={BACKUP}"), "risks, inspect": ("inspect", str(BACKUP))}
# The backup's stack. A command that names it has read the Raft log.
STACK = "shop"


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Time both commands as whole processes, in alternating order, after one warm-up round."""
    seconds: dict[str, list[float]] = {name: [] for name in COMMANDS}
    with TemporaryDirectory() as scratch:
        for number in range(rounds + 1):
            for name in sorted(COMMANDS, reverse=number % 2 == 1):
                command, started = [sys.executable, "-m", "swarmdrill", *COMMANDS[name]], time.perf_counter()
                done = subprocess.run(command, cwd=scratch, capture_output=True, text=True, timeout=120, check=False)
                seconds[name].append(time.perf_counter() - started)
                # Exit 1 is a result: the swarm has known risks, and its certificate expires.
                if done.returncode not in (0, 1) or STACK not in done.stdout:
                    raise LabBroken(quoted(done.stdout + done.stderr))
    return {name: values[1:] for name, values in seconds.items()}
