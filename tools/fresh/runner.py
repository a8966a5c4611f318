"""Run steps on fresh machines and report the result of each."""

import shlex
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from io import BytesIO
from pathlib import Path
from threading import Event

from fresh.machine import REPOSITORY, Account, FreshMachine, start_machines
from fresh.package_sources import Configuration
from fresh.steps import Step
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message

TAIL_LINES = 40
Phases = Sequence[Mapping[Account, Sequence[Step]]]


@dataclass(frozen=True)
class Result:
    """The result of a step. `problem` is empty if it passed, and `log` has all its output.

    `was_run` is false if the step was skipped because an earlier one on its machine failed.
    """

    step: Step
    problem: str
    last_line: str
    seconds: float
    log: Path
    was_run: bool = True


def archive_repository(change: Callable[[Path], None] | None = None) -> bytes:
    """Return a tar of `.git` at HEAD. With `change`, which edits a work tree, its edits are added as one more commit.

    Raises UsageProblem if this is not a git repository.
    """
    with tempfile.TemporaryDirectory() as scratch:
        clone = Path(scratch, "clone")
        _git("clone", "--quiet", "--no-local", REPOSITORY.as_uri(), str(clone))
        if change is not None:
            change(clone)
            _git("-C", str(clone), *("-c", "user.name=fresh", "-c", "user.email="), "commit", "-aqm", "Plant a fault")
        archive = BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            tar.add(clone / ".git", arcname=".git")
        return archive.getvalue()


def _git(*arguments: str) -> str:
    done = subprocess.run(["git", *arguments], capture_output=True, text=True, timeout=120)
    if done.returncode != 0:
        raise UsageProblem(message("{command}: {stderr}", command=shlex.join(done.args), stderr=done.stderr.strip()))
    return done.stdout.strip()


def describe_head() -> str:
    """Return HEAD's short id, with a note if there are uncommitted changes."""
    rest = ", without what is not committed here" if _git("-C", str(REPOSITORY), "status", "--porcelain") else ""
    return _git("-C", str(REPOSITORY), "rev-parse", "--short", "HEAD") + rest


def run_phases(
    phases: Phases, image: str, configuration: Configuration, archive: bytes, logs: Path, *, name: str = ""
) -> list[Result]:
    """Run the phases on one new machine per account. `name` prefixes the logs and output of parallel runs.

    The machines are always removed. Raises LabBroken if this host's engine fails.
    """
    logs.mkdir(parents=True, exist_ok=True)
    results: list[Result] = []
    accounts = list(dict.fromkeys(account for phase in phases for account in phase))
    ended = Event()
    # On an exception, remove the machines first: the threads are waiting for commands that run on them.
    with ThreadPoolExecutor(len(accounts)) as pool, start_machines(image, configuration, accounts) as started_machines:
        try:
            for account in accounts:
                started_machines[account].give_repository(account, archive)
            for phase in phases:
                futures = [
                    pool.submit(
                        _run_steps, started_machines[account], steps, _failed_step(results, account), logs, name, ended
                    )
                    for account, steps in phase.items()
                ]
                for each in futures:
                    results.extend(each.result())
        finally:
            ended.set()
    return results


def _failed_step(results: Sequence[Result], account: Account) -> str:
    """Return the title of the step that failed on the account's machine, or an empty string."""
    return next((each.step.title for each in results if each.step.account == account and each.problem), "")


def _run_steps(
    machine: FreshMachine, steps: Sequence[Step], failed: str, logs: Path, name: str, ended: Event
) -> list[Result]:
    """Run one machine's steps, and skip the rest once one has `failed`. Nothing is printed after `ended` is set."""
    results = []
    for step in steps:
        if failed:
            results.append(Result(step, f"not tried, since `{failed}` failed", "", 0.0, logs, was_run=False))
            continue
        result = _run_step(machine, step, logs / f"{name}{step.account.name}.log")
        if not ended.is_set():
            _print_result(result, name)
        failed = step.title if result.problem else ""
        results.append(result)
    return results


def _run_step(machine: FreshMachine, step: Step, log: Path) -> Result:
    with log.open("a", encoding="utf-8") as file:
        file.write(f"\n$ {step.script}\n")
    begin, started = log.stat().st_size, time.monotonic()
    if step.outside:
        status = machine.run_outside(step.script, log, timeout=step.seconds)
    else:
        status = machine.run(step.account, step.script, log, timeout=step.seconds, directory=step.account.directory)
    with log.open("rb") as file:
        file.seek(begin)
        output = file.read().decode("utf-8", errors="replace").strip()
    problem = _problem(step, status, output)
    if step.suite:
        # Also after a failure, so that the failed tests are counted.
        fetch_error = _fetch_junit(machine, step, log.parent)
        problem = problem or fetch_error
    last = output.splitlines()[-1] if output else ""
    return Result(step, problem, last, time.monotonic() - started, log)


def _fetch_junit(machine: FreshMachine, step: Step, directory: Path) -> str:
    """Copy the step's JUnit file into `directory`. Return the error, or an empty string."""
    try:
        content = machine.get(step.account, f"reports/junit/{step.suite}.xml")
    except LabBroken as problem:
        return str(problem)
    (directory / f"{step.suite}.xml").write_bytes(content)
    return ""


def _problem(step: Step, status: int | None, output: str) -> str:
    """Return why the step failed, or an empty string if it passed."""
    tail = "\n".join(f"    {line}" for line in output.splitlines()[-TAIL_LINES:])
    if status is None:
        return f"no end after {step.seconds:.0f} s\n{tail}"
    if step.refusal and (status == 0 or step.refusal not in output):
        return f"exit status {status}, and it should have stopped and said: {step.refusal}\n{tail}"
    if status != 0 and not step.refusal:
        return f"exit status {status}\n{tail}"
    return ""


def _print_result(result: Result, name: str) -> None:
    """Print a finished step's result immediately, because a run takes minutes."""
    mark, first = ("✗", result.problem.splitlines()[0]) if result.problem else ("✓", result.last_line)
    title = f"{name}{result.step.account.name}: {result.step.title}"
    print(f"  {mark} {title} ({result.seconds:.1f} s): {first}", flush=True)
    if result.problem:
        print("\n".join(result.problem.splitlines()[1:]), f"    all of it: {result.log}", sep="\n", file=sys.stderr)
