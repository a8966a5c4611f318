"""The checkouts to compare: this one, and a base commit with its own work tree, environment and state."""

import json
import os
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message

ROOT = Path(__file__).resolve().parents[2]
HERE = Path(__file__).parent
SETUP_SECONDS = 1800


@dataclass(frozen=True)
class Checkout:
    """A checkout to measure. `layout` names the module that implements the benchmark actions for it."""

    name: str
    root: Path
    commit: str
    layout: str

    @property
    def python(self) -> Path:
        """The interpreter of the checkout's own environment."""
        return self.root / ".venv" / "bin" / "python"


class CheckoutRunner:
    """A client for the process that measures one checkout (`serve.py`)."""

    def __init__(self, checkout: Checkout, process: "subprocess.Popen[str]", log: Path) -> None:
        self.name = checkout.name
        self._process = process
        self._log = log

    def ask(self, what: str) -> Mapping[str, float]:
        """Run an action and return its values by figure. Raises LabBroken if it fails."""
        requests, replies = self._process.stdin, self._process.stdout
        assert requests is not None
        assert replies is not None
        requests.write(f"{what}\n")
        requests.flush()
        line = replies.readline()
        answer = json.loads(line) if line else {"problem": "its process ended"}
        if problem := answer.get("problem"):
            raise LabBroken(
                message("{side}: {what} failed, see {log}", side=self.name, what=what, log=self._log), problem
            )
        return {name: float(seconds) for name, seconds in answer.items()}


def current_checkout() -> Checkout:
    """Return this checkout, including uncommitted changes.

    Stored benchmark results do not count as changes, so that several benchmarks can measure one commit.
    """
    commit = _git("describe", "--always", "--abbrev=7", "--exclude=*")
    changes = _git("status", "--porcelain", "--untracked-files=no", "--", ":!docs/measured", ":!docs/evidence")
    return Checkout("HEAD", ROOT, f"{commit}-dirty" if changes else commit, "today")


def check_out_base(base: str) -> Checkout:
    """Check out the commit `base` below the state directory, unless it is there already, and set it up.

    Raises UsageProblem if there is no such commit, and LabBroken if its setup fails.
    """
    try:
        commit = _git("rev-parse", "--verify", "--quiet", "--end-of-options", f"{base}^{{commit}}")[:7]
    except subprocess.CalledProcessError:
        raise UsageProblem(message("BASE '{base}': there is no such commit in this repository", base=base)) from None
    root = locations.state_directory() / "bench" / commit
    if not (root / ".git").exists():
        _git("worktree", "prune")
        _git("worktree", "add", "--quiet", "--force", "--detach", str(root), commit)
    layout = "today" if (root / "harness" / "swarmdrill").is_dir() else "flat"
    print(f"setting up {commit} in {root}", flush=True)
    command = ["make", "setup"]
    done = subprocess.run(
        command, cwd=root, env=checkout_environment(root), capture_output=True, text=True, timeout=SETUP_SECONDS
    )
    if done.returncode:
        raise LabBroken(message("the set-up of {commit} failed", commit=commit), done.stdout + done.stderr)
    return Checkout(commit, root, commit, layout)


@contextmanager
def start_runners(checkouts: Sequence[Checkout]) -> Iterator[list[CheckoutRunner]]:
    """Start a measuring process for each checkout. On exit, their labs are taken down and the processes end."""
    started: list[CheckoutRunner] = []
    try:
        for each in checkouts:
            log = ROOT / "reports" / "bench" / f"{each.commit}.log"
            log.parent.mkdir(parents=True, exist_ok=True)
            with log.open("w", encoding="utf-8") as log_file:
                started.append(CheckoutRunner(each, _serve(each, log_file), log))
        yield started
    finally:
        for side in started:
            side._process.communicate()


def _serve(checkout: Checkout, log: IO[str]) -> "subprocess.Popen[str]":
    # Prefer the checkout's own server, which matches its code.
    folders = (checkout.root / "tools" / "bench", checkout.root / "bench", HERE)
    server = next(folder / "serve.py" for folder in folders if (folder / "serve.py").is_file())
    return subprocess.Popen(
        [str(checkout.python), str(server), checkout.layout],
        cwd=checkout.root,
        env=checkout_environment(checkout.root),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=log,
        text=True,
    )


def checkout_environment(root: Path) -> dict[str, str]:
    """Return this process's environment, changed to use the checkout's programs, code and state directory."""
    left_out = ("VIRTUAL_ENV", "PYTHONPATH", locations.STATE_VARIABLE, "MAKEFLAGS", "MAKELEVEL", "MFLAGS")
    kept = {name: value for name, value in os.environ.items() if name not in left_out and not name.startswith("TOX_")}
    path = os.pathsep.join([str(root / ".venv" / "bin"), os.environ.get("PATH", os.defpath)])
    return {**kept, "PATH": path, "PYTHONPATH": str(root)}


def _git(*words: str) -> str:
    done = subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True)
    return done.stdout.strip()
