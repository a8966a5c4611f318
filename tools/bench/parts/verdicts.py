"""Time how soon `certify` reaches a pass, an early failure and a late failure: `make bench ARGS=--verdicts`."""

import subprocess
import time
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.parts.procedures import collect_values
from bench.sides import Checkout, check_out_base, current_checkout
from bench.today import Seconds
from nightly.sabotage.cases import cases
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS

RELEASED = "2686207a"


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the seconds of each round, by figure. Raises LabBroken if a drill gets the wrong exit code."""
    released, head = check_out_base(RELEASED), current_checkout()
    for each in (released, head):  # builds the node image
        _swarmdrill(each, 0, "up", "--managers=1")
        _swarmdrill(each, 0, "down")
    return collect_values(_round(released, head) for _ in range(rounds))


def _round(released: Checkout, head: Checkout) -> Seconds:
    return {
        "pass, released": _certify(released, "document"),
        "pass": _certify(head, "document"),
        "early failure": _certify(head, "stack-scaled-to-zero"),
        "late failure": _certify(head, "stack-crash-loop") - RECOVERY_SECONDS,
    }


def _certify(checkout: Checkout, name: str) -> float:
    (case,) = cases([name])
    with TemporaryDirectory() as scratch:
        drill, began = case.write(Path(scratch) / name), time.monotonic()
        # The released version does not know this key, and both sides run the same drill.
        drill.write_text(drill.read_text(encoding="utf-8").replace("network: isolated", ""), encoding="utf-8")
        options = ("--managers=3", f"--disaster={case.disaster}", f"--reports-dir={scratch}/reports")
        _swarmdrill(checkout, 1 if case.expect else 0, "certify", str(drill), *options)
        return time.monotonic() - began


def _swarmdrill(checkout: Checkout, expected: int, *words: str) -> None:
    command = [str(checkout.python), "-I", "-m", "swarmdrill", *words]
    done = subprocess.run(command, cwd=checkout.root, capture_output=True, text=True, check=False)
    if done.returncode != expected:
        raise LabBroken(quoted(f"{checkout.name}: {words[0]} exited {done.returncode}\n{done.stdout}{done.stderr}"))
