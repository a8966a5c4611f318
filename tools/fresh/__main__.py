"""`python -m fresh [OPTION]`: test the README's instructions on bare Debian machines.

`--programs` runs `make check` and `make programs` instead. `--wheel` installs the wheel, sets up and drills. `--hosts`
drills from one machine on three others, which fail in turn. `--proof` plants faults and checks that each is detected.
`--no-terminal` runs the command that setup prints when sudo cannot ask. `--remove` only cleans up after a killed run.

Exit status: 0 passed, 1 a step failed, 2 this host cannot run it, 3 this host's engine failed.
"""

import argparse
import io
import shutil
import signal
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from types import FrameType

from fresh import base_image, hosts, junit, package_sources, planted, runner
from fresh.junit import JUnitCase
from fresh.machine import REPOSITORY, remove_all
from fresh.package_sources import Configuration
from fresh.runner import Result
from fresh.steps import NO_TERMINAL, PHASES, PROGRAMS, WHEEL
from swarmdrill._internal.base import locations, locks, trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import HOST_TIMEOUT_SCALE
from swarmdrill._internal.host import engine
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.reports.console import Console

GOOD, FAILED, BAD_REQUEST, BROKEN, INTERRUPTED = 0, 1, 2, 3, 130
LOGS = REPOSITORY / "reports" / "fresh"
JUNIT = REPOSITORY / "reports" / "junit" / "fresh.xml"
StartHosts = Callable[[str, Configuration], AbstractContextManager[Configuration]]


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the selected test and return the exit status."""
    parser = argparse.ArgumentParser(prog="python -m fresh", description=__doc__)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--programs", action="store_true", help="run `make check` and `make programs` instead")
    what.add_argument("--wheel", action="store_true", help="install it without a checkout, set up and drill")
    what.add_argument("--hosts", action="store_true", help="drill from one on three others, over ssh")
    what.add_argument("--proof", action="store_true", help="plant faults, and see whether each is noticed")
    what.add_argument("--remove", action="store_true", help="only remove what a trial left that was killed")
    what.add_argument("--no-terminal", action="store_true", help="set up with the command that setup prints")
    parser.add_argument("--release", default="", help="Debian's code name, such as trixie (default: this host's)")
    options = parser.parse_args(arguments)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, _interrupted)
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(errors="replace")
    trace.TRACE.subscribe(Console(sys.stdout))
    try:
        with locks.hold_lock(locations.state_directory() / "fresh.lock", message("the trial on fresh machines")):
            if options.remove:
                # A stopped engine runs no machines, so don't start it just to clean up.
                return GOOD if engine.query_engine(this_host()).error else remove()
            remove_all()
            try:
                if options.proof:
                    return prove(options.release)
                if options.hosts:
                    return run(hosts.PHASES, hosts.start_hosts_with_one_slow, options.release)
                if options.no_terminal:
                    return run(NO_TERMINAL, release=options.release)
                return run(
                    PROGRAMS if options.programs else WHEEL if options.wheel else PHASES, release=options.release
                )
            finally:
                remove_all()
    except UsageProblem as problem:
        print(f"make fresh: {problem}", file=sys.stderr)
        return BAD_REQUEST
    except LabBroken as problem:
        print(f"make fresh: {problem}", file=sys.stderr)
        return BROKEN
    except KeyboardInterrupt:
        print("make fresh: interrupted", file=sys.stderr)
        return INTERRUPTED


def _interrupted(number: int, frame: FrameType | None) -> None:
    """Raise KeyboardInterrupt so that the machines are removed. Ignore further signals, such as the one from tox."""
    del number, frame
    for each in (signal.SIGINT, signal.SIGTERM):
        signal.signal(each, signal.SIG_IGN)
    raise KeyboardInterrupt


def remove() -> int:
    """Remove the machines that a killed run left behind."""
    remove_all()
    return GOOD


def _no_other_hosts(_: str, configuration: Configuration) -> AbstractContextManager[Configuration]:
    return nullcontext(configuration)


def _prepare(release: str) -> tuple[str, Configuration]:
    """Return the image and configuration of a bare machine with that Debian release, by default this host's."""
    release = release or base_image.release()
    configuration = package_sources.collect_configuration(package_sources.this_host())
    (mirror,) = sources.configured_debian_mirror() or [sources.default_mirror()]
    configuration.use_only_debian(mirror, release)
    # As in Debian's container images: a disposable machine need not sync each file that it installs.
    configuration.files["/etc/dpkg/dpkg.cfg.d/unsafe-io"] = b"force-unsafe-io\n"
    if HOST_TIMEOUT_SCALE > 1:
        configuration.environment["SWARMDRILL_TIMEOUT_SCALE"] = str(HOST_TIMEOUT_SCALE)
    return base_image.ensure(release), configuration


def run(phases: runner.Phases, beside: StartHosts = _no_other_hosts, release: str = "") -> int:
    """Test HEAD on fresh machines, phase by phase, and write `reports/junit/fresh.xml`: a test case for each step.

    JUnit files written on the machines are copied next to it as `fresh-SUITE.xml`. `beside` starts any other hosts
    that the steps need.
    """
    image, configuration = _prepare(release)
    started = time.monotonic()
    print(f"fresh machines with {', '.join(base_image.PREREQUISITES)}, for HEAD {runner.describe_head()}", flush=True)
    shutil.rmtree(LOGS, ignore_errors=True)
    with beside(image, configuration) as given:
        results = runner.run_phases(phases, image, given, runner.archive_repository(), LOGS)
    bad, took = sum(bool(each.problem) for each in results), time.monotonic() - started
    write_junit(results, JUNIT)
    for suite in LOGS.glob("*.xml"):
        shutil.copy(suite, JUNIT.with_name(f"fresh-{suite.name}"))
    print(f"fresh: {len(results) - bad} of {len(results)} steps passed in {took:.0f} s")
    return FAILED if bad else GOOD


def prove(release: str = "") -> int:
    """Plant every fault, and return success if all were detected."""
    image, configuration = _prepare(release)
    print(f"faults planted in HEAD {runner.describe_head()}", flush=True)
    unseen = planted.find_undetected_faults(image, configuration, LOGS)
    write_proof(unseen, JUNIT.with_name("fresh-proof.xml"))
    return FAILED if unseen else GOOD


def write_proof(unseen: Sequence[planted.PlantedFault], path: Path) -> None:
    """Write each planted fault as a test case, which fails if the fault went undetected."""
    words = {each.name: f"not seen: {each.words}" for each in unseen}
    junit.write(path, [JUnitCase("fresh.planted", each.name, words.get(each.name, "")) for each in planted.FAULTS])


def write_junit(results: Sequence[Result], path: Path) -> None:
    """Write each step as a test case. A step that did not run counts as skipped."""
    cases = []
    for each in results:
        group = f"fresh.{each.step.account.name}"
        cases.append(
            JUnitCase(group, each.step.title, each.problem, "failure" if each.was_run else "skipped", each.seconds)
        )
    junit.write(path, cases)


if __name__ == "__main__":
    sys.exit(main())
