"""Check that `make fresh` detects faults: each one is planted in a clone and must fail the run for its own reason."""

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from fresh import runner
from fresh.machine import ROOT
from fresh.package_sources import Configuration
from fresh.runner import Phases, Result
from fresh.steps import ROOT_CHECKS, ROOT_QUICKSTART, ROOT_SETUP
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

_TEST_THAT_NEEDS_QEMU = "test_result_is_cached_until_a_test_kernel_appears"


@dataclass(frozen=True)
class PlantedFault:
    """A fault that replaces `good` with `bad` in `path`. A step of `phases` must then fail and print `words`."""

    name: str
    path: str
    good: str
    bad: str
    phases: Phases
    words: str

    def plant(self, clone: Path) -> None:
        """Edit the clone's work tree. Raises UsageProblem unless `good` occurs exactly once."""
        file = clone / self.path
        text = file.read_text(encoding="utf-8")
        if text.count(self.good) != 1:
            raise UsageProblem(
                message(
                    "{path} has {good} {times} times: plant {fault} anew",
                    path=self.path,
                    good=repr(self.good),
                    times=text.count(self.good),
                    fault=self.name,
                )
            )
        file.write_text(text.replace(self.good, self.bad), encoding="utf-8")

    def seen_in(self, results: Sequence[Result]) -> bool:
        """Whether exactly one step failed, and with the expected text."""
        failed = [each for each in results if each.was_run and each.problem]
        return len(failed) == 1 and self.words in failed[0].problem


FAULTS = (
    PlantedFault(
        "a package taken out of set-up's list",
        "harness/swarmdrill/_internal/host/setup/requirements.py",
        '("mmdebstrap", "debian-archive-keyring", *_PACKAGES_FOR_NON_ROOT),',
        "(),",
        ({ROOT: (ROOT_SETUP, ROOT_QUICKSTART)},),
        "mmdebstrap is missing",
    ),
    PlantedFault(
        "a unit test that needs a QEMU",
        "tests/unit/host/test_acceleration.py",
        '    write_fake_program(acceleration.QEMU, "exit 1")\n',
        "",
        ({ROOT: (ROOT_SETUP, ROOT_CHECKS)},),
        f"FAILED tests/unit/host/test_acceleration.py::{_TEST_THAT_NEEDS_QEMU}",
    ),
)


def find_undetected_faults(image: str, configuration: Configuration, logs: Path) -> list[PlantedFault]:
    """Test all faults in parallel, and return those that went undetected."""

    def run_with_fault(number: int, fault: PlantedFault) -> list[Result]:
        archive = runner.archive_repository(fault.plant)
        return runner.run_phases(fault.phases, image, configuration, archive, logs, name=f"planted-{number}-")

    with ThreadPoolExecutor(len(FAULTS)) as pool:
        found = list(pool.map(run_with_fault, range(1, len(FAULTS) + 1), FAULTS))
    undetected = []
    for fault, results in zip(FAULTS, found, strict=True):
        seen = fault.seen_in(results)
        print(f"  {'✓' if seen else '✗'} {'seen' if seen else 'NOT SEEN'}: {fault.name} ({fault.words})", flush=True)
        if not seen:
            undetected.append(fault)
    return undetected
