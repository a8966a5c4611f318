"""Good procedures pass on real labs, and each deliberate mistake in a procedure is reported with its own reason.

The cases are in tools/nightly/sabotage. `make judge` runs a good and a flawed one, and tools/nightly/suites.toml
schedules some others. The rest only record replays; run one with `--case`.
"""

import pytest

from nightly.sabotage.cases import Case, cases
from nightly.sabotage.record import append_records
from nightly.sabotage.running import drill, save_fixture
from product.checkout import PROVIDER
from swarmdrill._internal.lab.machines.capabilities import OWN_CLOCK, SNAPSHOTS

# These end without waiting for the recovery deadline. tests/unit/judge replays recorded observations of the others.
QUICK_CASES = ("tar-all-managers-lost", "document-into-what-is-there")
VM_CASES = [case for case in cases() if {SNAPSHOTS, OWN_CLOCK} & set(case.needs)]
NIGHTLY_CASES = [case for case in cases() if case not in VM_CASES and case.name not in QUICK_CASES]
on_containers = pytest.mark.skipif(PROVIDER != "docker", reason="so many drills take days on virtual machines")


@pytest.fixture
def assert_expected_verdict(publish, saves_recordings):
    """Run a case on a lab. Skip it if the provider lacks what it needs, or if a known Docker bug spoils the run."""

    def run(case: Case) -> None:
        if why := case.lacking():
            pytest.skip(why)
        result = drill(case)
        publish(lambda: append_records([result]))
        if result.failed_by_docker:
            pytest.skip(result.problem)
        assert not result.problem
        if saves_recordings:
            save_fixture(case.name)

    return run


@on_containers
@pytest.mark.parametrize("case", [*cases(QUICK_CASES)], ids=lambda case: case.name)
def test_quick_case_gets_its_verdict(case: Case, assert_expected_verdict) -> None:
    assert_expected_verdict(case)


@on_containers
@pytest.mark.nightly
@pytest.mark.parametrize("case", NIGHTLY_CASES, ids=lambda case: case.name)
def test_each_mistake_gets_only_its_own_reason(case: Case, assert_expected_verdict) -> None:
    assert_expected_verdict(case)


@pytest.mark.nightly
@pytest.mark.parametrize("case", VM_CASES, ids=lambda case: case.name)
def test_on_virtual_machines_each_case_gets_its_verdict(case: Case, assert_expected_verdict) -> None:
    assert_expected_verdict(case)
