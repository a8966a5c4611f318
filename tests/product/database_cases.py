"""Drill a case of tools/nightly/databases on a lab."""

from nightly.databases.cases import RECORDINGS, cases
from nightly.databases.demo import DEMO_CASE, write_demo
from nightly.sabotage.running import WORK, drill, save_fixture


def assert_expected_verdict(name: str, saves_recordings: bool) -> None:
    problem = drill(cases()[name]).problem
    assert not problem, problem
    if saves_recordings:
        save_fixture(name, RECORDINGS)
        if name == DEMO_CASE:
            write_demo(WORK / name / "reports")
