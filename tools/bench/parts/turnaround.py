"""Time drills and retries against a base commit: `make bench ARGS=--turnaround BASE=COMMIT`."""

import json
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from bench.parts import overhead
from bench.sides import HERE, ROOT, Checkout, start_runners
from bench.terminal import certify
from bench.today import Seconds
from swarmdrill._internal.base.errors import ExitStatus

TUTORIAL = ROOT / "examples" / "tutorial"
LARGE_IMAGES = HERE / "large_images"
# The script that builds each group of images.
_BUILDS = {
    "tools/nightly/databases/images/build": ("cases/pg:1", "cases/redis:1", "cases/tools:1"),
    "tools/nightly/databases/images/build-mongo": ("cases/mongo:1",),
    "examples/shop/images/build": ("shop-packages:trixie", "registry.shop.example/app:1"),
}
_PROMPT = "(Enter finishes):"
_RETRY_PASSED = "The retry passed"
_DEPLOYED = "✓ deploy stack app"
# Repairs the tutorial's restore without a new backup.
_CREATE_ROLE = 'docker exec "$db" psql -U postgres -c "create role shop login"\n'

# Takes a directory for its files and reports, and raises LabBroken if a drill ends unexpectedly.
Measurement = Callable[[Path], Seconds]


def prepare(base: Checkout, head: Checkout) -> None:
    """Build the images, probe the host and compile the code, so that no measurement includes that."""
    overhead.prepare()
    for script, images in _BUILDS.items():
        if subprocess.run(["docker", "image", "inspect", *images], capture_output=True, check=False).returncode:
            subprocess.run([ROOT / script], check=True)
    with start_runners([base]) as (runner,):
        runner.ask("prepare")
    for each in (base, head):
        subprocess.run([each.python, "-m", "compileall", "-q", each.root / "harness"], check=True)


def list_measurements(base: Checkout, head: Checkout, rounds: int) -> Iterator[Measurement]:
    """Yield the measurements of all rounds. Those that are compared are adjacent, and their order alternates."""
    groups: list[list[Measurement]] = [
        [partial(time_pass, "tutorial, base", base), partial(time_pass, "tutorial", head), partial(time_retries, head)],
        [partial(time_deployment, "large images, base", base), partial(time_deployment, "large images", head)],
        [overhead.measure_certify, lambda _: overhead.measure_script()],
    ]
    for number in range(rounds):
        for group in groups:
            yield from reversed(group) if number % 2 else group


def time_pass(figure: str, checkout: Checkout, project: Path) -> Seconds:
    """Time the tutorial's drill with the fixed scripts."""
    _copy(TUTORIAL, project)
    _copy(TUTORIAL / "fixed", project)
    started = time.monotonic()
    with certify(checkout, project) as terminal:
        terminal.expect_exit(ExitStatus.GOOD)
        return {figure: time.monotonic() - started}


def time_retries(checkout: Checkout, project: Path) -> Seconds:
    """Time the tutorial's failing drill without its pause, and a passing retry of each kind during that pause."""
    _copy(TUTORIAL, project)
    started = time.monotonic()
    with certify(checkout, project, "--pause=failed") as terminal:

        def time_retry(choice: str) -> float:
            chosen = time.monotonic()
            terminal.enter(choice)
            terminal.expect(_RETRY_PASSED, _PROMPT)
            return time.monotonic() - chosen

        terminal.expect("database-differs", _PROMPT)
        paused = time.monotonic()
        restore = project / "restore.sh"
        *first_lines, load_dump = restore.read_text(encoding="utf-8").splitlines(keepends=True)
        restore.write_text("".join([*first_lines, _CREATE_ROLE, load_dump]), encoding="utf-8")
        seconds = {"restore again": time_retry("r")}
        _copy(TUTORIAL / "fixed", project)
        seconds["start again"] = time_retry("s")
        pause_seconds = time.monotonic() - paused
        terminal.enter("f")
        terminal.expect_exit(ExitStatus.FAILED)
        drill_seconds = time.monotonic() - started - pause_seconds
    return {"tutorial, failing": drill_seconds - _first_save_seconds(project / "reports"), **seconds}


def _first_save_seconds(reports: Path) -> float:
    """Return the time for saving the lab before the deployment, which a drill without `--pause` does not do.

    The second save stays in the drill's time, because the swarm settles meanwhile.
    """
    events = map(json.loads, (reports / "events.jsonl").read_bytes().splitlines())
    steps = (each for each in events if each["event"] == "StepFinished")
    return next((each["duration"] for each in steps if each["title"] == "save the lab for a retry"), 0.0)


def time_deployment(figure: str, checkout: Checkout, project: Path) -> Seconds:
    """Time a drill with 1 GB of images from the command's start until `docker stack deploy` has returned."""
    _copy(LARGE_IMAGES, project)
    started = time.monotonic()
    with certify(checkout, project) as terminal:
        terminal.expect(_DEPLOYED)
        return {figure: time.monotonic() - started}


def _copy(source: Path, project: Path) -> None:
    shutil.copytree(source, project, dirs_exist_ok=True)
