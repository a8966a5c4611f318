"""The scenario catalogue: no scenario disappears, each is documented, and every stored result belongs to one."""

import json
import runpy
from pathlib import Path
from typing import Any

import pytest

from fakes import ROOT
from fakes.checkout import Checkout, copy_checkout
from swarmdrill._internal.reports.results.names import current_name, former_names, scenario_id_of
from swarmdrill._internal.reports.results.run_files import list_run_files, read_run_bytes
from swarmdrill._internal.reports.results.store import COMMITTED_RUNS

# Lists every scenario by id and case. Add new ones here. Removing one drops its evidence from every report.
CATALOGUE_FILE = Path(__file__).with_name("catalogue.txt")
CATALOGUE = frozenset(CATALOGUE_FILE.read_text(encoding="utf-8").splitlines())
# A pytest plugin that records the collected scenarios.
RECORDING_PLUGIN = """
import json, os
from swarmdrill._internal.pytestplugin.items import scenario_info_of, stored_name_of

def pytest_collection_finish(session):
    found = []
    for item in session.items:
        about, docstring = scenario_info_of(item), (item.function.__doc__ or "").strip()
        found.append({"name": stored_name_of(item), "title": about.title if about else "", "docstring": docstring})
    with open(os.environ["PROBE_FILE"], "w") as file:
        json.dump(found, file)
"""
# A scenario without a docstring, and a test that is not a scenario.
FAULTY_MODULE = '''
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="planted", title="Full flow: back up, delete, restore")
def test_says_nothing_of_itself(): pass

def test_no_scenario(): """Does."""
'''

# The name, title and docstring of each collected test.
CollectedTests = list[dict[str, Any]]


@pytest.fixture(scope="module")
def checkout(tmp_path_factory: pytest.TempPathFactory) -> Checkout:
    copy = copy_checkout(tmp_path_factory.mktemp("catalogue"))
    (copy.root / "probe.py").write_text(RECORDING_PLUGIN)
    return copy


def collect_scenarios(checkout: Checkout) -> CollectedTests:
    file = checkout.root / "collected.json"
    result = checkout.pytest("scenarios", "--collect-only", "-q", "-p", "probe", PROBE_FILE=str(file))
    assert result.returncode == 0, result.stdout + result.stderr
    collected: CollectedTests = json.loads(file.read_text())
    return collected


def find_problems(collected: CollectedTests) -> dict[str, str]:
    """Return the problem of each scenario that is missing, unlisted, undocumented or has a duplicate title."""
    names = {item["name"] for item in collected}
    problems = dict.fromkeys(CATALOGUE - names, "lost") | dict.fromkeys(names - CATALOGUE, "not in the catalogue")
    first_id_by_title: dict[str, str] = {}
    for item in collected:
        if not item["docstring"]:
            problems[item["name"]] = "no docstring"
            continue
        # The cases of one scenario share its id, and may share a title.
        scenario_id = scenario_id_of(item["name"])
        first_id = first_id_by_title.setdefault(item["title"], scenario_id)
        if first_id != scenario_id:
            problems[item["name"]] = "the title of another"
    return problems


@pytest.mark.session
def test_collected_scenarios_match_the_catalogue_and_are_documented(checkout: Checkout) -> None:
    assert find_problems(collect_scenarios(checkout)) == {}, (
        f"{CATALOGUE_FILE.name}, beside this test, has every scenario by its name"
    )


@pytest.mark.nightly
def test_each_catalogue_problem_is_detected(checkout: Checkout) -> None:
    planted = checkout.root / "scenarios" / "test_planted.py"
    planted.write_text(FAULTY_MODULE)
    try:
        collected = collect_scenarios(checkout)
    finally:
        planted.unlink()
    # Plant the other problems in the collected list: a lost docstring, a lost scenario, and two unlisted ones.
    full_flow = next(item for item in collected if item["name"] == "full-flow")
    full_flow["docstring"] = ""
    collected = [item for item in collected if item["name"] != "hot-copies"]
    # Of the two unlisted scenarios, the second repeats the title of the first.
    # The first is no duplicate of "full-flow": the title of a scenario without a docstring is not compared.
    collected.append({"name": "full-flow-2", "title": full_flow["title"], "docstring": "Does."})
    collected.append({"name": "another", "title": full_flow["title"], "docstring": "Does."})
    problems = find_problems(collected)
    assert problems == {
        "full-flow": "no docstring",
        "planted": "no docstring",
        "hot-copies": "lost",
        "scenarios/test_planted.py::test_no_scenario": "not in the catalogue",
        "another": "the title of another",  # also unlisted, but only a name's last problem is kept
        "full-flow-2": "not in the catalogue",
    }


def stored_names() -> set[str]:
    """Return the scenario names in all stored runs, exactly as stored."""
    runs = [json.loads(read_run_bytes(path)) for path in list_run_files(COMMITTED_RUNS)]
    return {each["name"] for run in runs for each in run["scenarios"]}


def test_every_stored_result_belongs_to_a_scenario() -> None:
    """A case can disappear, for example when parameters are added, but its results still belong to the scenario."""
    ids = {scenario_id_of(name) for name in CATALOGUE}
    assert len(stored_names()) >= 88, "the stored runs must have been found"
    current_names = {stored: current_name(stored) for stored in stored_names()}
    orphans = {stored: current for stored, current in current_names.items() if scenario_id_of(current) not in ids}
    assert orphans == {}


def test_former_names_map_to_distinct_existing_scenarios() -> None:
    ids = {scenario_id_of(name) for name in CATALOGUE}
    assert set(former_names().values()) <= ids
    assert len(set(former_names().values())) == len(former_names())


@pytest.mark.parametrize(
    ("stored", "current"),
    [
        ("scenarios/test_restore_one.py::test_restore_only_one[other follower]", "restore-one[other follower]"),
        ("scenarios/test_full_flow.py::test_full_flow", "full-flow"),
        ("restore-one[leader]", "restore-one[leader]"),
        ("test_mine.py::test_mine[a[b]]", "test_mine.py::test_mine[a[b]]"),
    ],
    ids=["former name with a case", "former name", "current name", "a user's own test"],
)
def test_stored_name_maps_to_the_current_name(stored: str, current: str) -> None:
    assert current_name(stored) == current


def test_the_documentation_names_every_file() -> None:
    page = runpy.run_path(str(ROOT / "docs/site/references.py"))["render"]("catalogue.md")
    missing = [file.name for file in (ROOT / "scenarios").rglob("test_*.py") if file.stem not in page]
    assert missing == []
