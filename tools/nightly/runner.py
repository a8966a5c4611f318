"""Run the nightly steps in order, continuing after failures."""

import dataclasses
import os
import shlex
import shutil
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Mapping
from pathlib import Path
from xml.etree import ElementTree

from nightly.profile import Step
from nightly.record import ROOT, Counts, NightlyRun, StepResult

LOGS = ROOT / "reports" / "nightly"
SETUP_SECONDS = 1800
# The time that an interrupted step gets to take its machines down.
CLEANUP_SECONDS = 300
StoreRecord = Callable[[NightlyRun], object]


def run_steps(night: NightlyRun, steps: Mapping[str, Step], store: StoreRecord, root: Path = ROOT) -> NightlyRun:
    """Run each step that this host supports, and pass the record to `store` before and after each."""
    night = dataclasses.replace(night, steps=tuple(pending_result(name, step) for name, step in steps.items()))
    setup_problems: dict[str, str] = {}

    def save(number: int, result: StepResult) -> None:
        nonlocal night
        night = dataclasses.replace(night, steps=(*night.steps[:number], result, *night.steps[number + 1 :]))
        store(night)

    for number, (name, step) in enumerate(steps.items()):
        print(f"== {name}: {step.title}", flush=True)
        if step.needs not in setup_problems:
            setup_problems[step.needs] = find_setup_problem(step.needs, root)
        result = pending_result(name, step)
        save(number, dataclasses.replace(result, status="cut off", reason="the night ended while it ran"))
        if setup_problems[step.needs]:
            result = dataclasses.replace(result, status="not possible", reason=setup_problems[step.needs])
        else:
            result = run_step(result, step, root)
        print(f"== {name}: {format_result(result)}", flush=True)
        save(number, result)
    return night


def pending_result(name: str, step: Step) -> StepResult:
    """Return the result of a step that has not run yet."""
    return StepResult(name, step.title, shlex.join(step.command), reason="the night ended before it")


def run_step(result: StepResult, step: Step, root: Path) -> StepResult:
    """Run the step. It fails if it hangs, exits non-zero, has a failed test or runs none."""
    report, log = root / step.report, root / "reports" / "nightly" / f"{result.name}.log"
    report.unlink(missing_ok=True)
    started = time.monotonic()
    status = run_logged(step.command, root, log, 60 * step.minutes)
    seconds = time.monotonic() - started
    found = count_tests(report)
    if report.is_file():
        shutil.copy(report, log.with_suffix(".xml"))
    reasons = []
    if status is None:
        reasons.append(f"not done after {step.minutes} minutes")
    elif status:
        reasons.append(f"exit status {status}")
    if found is None:
        reasons.append(f"no report in {step.report}")
    elif found.failed:
        reasons.append(str(found))
    elif not found.passed:
        reasons.append("no test ran")
    return dataclasses.replace(
        result,
        status="red" if reasons else "as expected",
        reason="; ".join(reasons),
        found=found,
        seconds=round(seconds, 1),
    )


def format_result(result: StepResult) -> str:
    """Summarize a step's result in one line."""
    if result.status == "as expected":
        return f"✓ {result.found}, {result.seconds:.0f} s"
    return f"✗ {result.status}: {result.reason}"


def find_setup_problem(provider: str, root: Path) -> str:
    """Run setup for the provider. Return why it failed, or an empty string if it succeeded."""
    log = root / "reports" / "nightly" / f"setup-{provider}.log"
    status = run_logged(["make", "setup", f"PROVIDER={provider}"], root, log, SETUP_SECONDS)
    if status == 0:
        return ""
    lines = [each.strip() for each in log.read_text(encoding="utf-8", errors="replace").splitlines() if each.strip()]
    lines = [each for each in lines if not each.startswith(("make: ***", "missing: ", "✓", "✗"))]
    return f"`make setup PROVIDER={provider}`: {' '.join(lines[-6:]) or f'exit status {status}'}"


def run_logged(command: list[str], root: Path, log: Path, seconds: float) -> int | None:
    """Run a command with its output in `log`. Return its exit status, or None if it was stopped after `seconds`."""
    log.parent.mkdir(parents=True, exist_ok=True)
    # Without these variables, a nested make does not treat itself as a sub-make.
    inherited = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MFLAGS", "MAKELEVEL")}
    # A shell starts background jobs with SIGINT ignored. The command would inherit that, and `_end` could only kill it.
    if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
        signal.signal(signal.SIGINT, lambda *_: None)
    with log.open("wb") as output:
        process = subprocess.Popen(
            command, cwd=root, env=inherited, stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT,
            start_new_session=True,
        )  # fmt: skip
        try:
            return process.wait(seconds)
        except subprocess.TimeoutExpired:
            return None
        finally:
            _end(process)


def _end(process: "subprocess.Popen[bytes]") -> None:
    """Interrupt the process group if it still runs, and kill it if its cleanup takes too long."""
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGINT)
        try:
            process.wait(CLEANUP_SECONDS)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def count_tests(report: Path) -> Counts | None:
    """Count the tests in a JUnit file. Return None if it is missing or invalid."""
    try:
        cases = ElementTree.parse(report).iter("testcase")
    except (OSError, ElementTree.ParseError):
        return None
    found = Counter(_outcome(case) for case in cases if case.get("name"))  # an interrupted test has no name
    return Counts(found["passed"], found["failed"], found["skipped"])


def _outcome(case: ElementTree.Element) -> str:
    marks = {child.tag for child in case}
    return "failed" if marks & {"failure", "error"} else "skipped" if "skipped" in marks else "passed"
