"""`--suite` stores results, resumes and keeps its time limit, with real pytest and xdist. The real suites fit."""

import json
import os
import re
import subprocess
import sys
from functools import cache

import pytest

from builds import commit, run_checked
from fakes import ROOT
from nightly.databases.cases import cases as database_cases
from nightly.faults.cases import load_cases as fault_cases
from nightly.record import Result, merge_results, read_results, render_page, write_results
from nightly.sabotage.cases import cases as sabotage_cases
from nightly.sabotage.running import FIXTURES
from nightly.suites import MINUTES, ROTATIONS, read_suites
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.request.drill_file import Disaster
from swarmdrill._internal.training.challenge import list_challenges

CONFTEST = """
from nightly.plugin import SlowSuite, add_options as pytest_addoption
from nightly.suites import Suites

def pytest_configure(config):
    suites = Suites(
        machines=["vm]"], weekly=["[spare"], recorders=["[replayed"], weekly_cases=["[replayed-weekly]"], chosen=[],
        alone=["[a]"], seconds={"": 600},
    )
    config.pluginmanager.register(SlowSuite(config, suites, config.rootpath / "results.json"))
"""
TESTS = """
import os, time, pytest

@pytest.mark.nightly
@pytest.mark.parametrize("name", ["a", "b", pytest.param("c", marks=pytest.mark.xdist_group("g")), "spare", "vm"])
def test(name):
    print(name, file=open("started", "a"), flush=True)
    exec(os.environ.get(name, ""))
"""
PARALLEL = ("-n2", "--dist=loadgroup", "--no-loadscope-reorder")


def run_pytest(directory, *options, **variables):
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "SWARMDRILL_"))}
    if directory != ROOT:
        environment |= {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "xdist.plugin", **variables}
    command = [sys.executable, "-mpytest", *options]
    return subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True, timeout=300)


@pytest.fixture
def run(tmp_path):
    """Run the suite, and return its status and the tests that started. A keyword gives a test its code."""
    (tmp_path / "conftest.py").write_text(CONFTEST)
    (tmp_path / "test_x.py").write_text(TESTS)
    run_checked("git", "init", "--quiet", cwd=tmp_path)
    commit(tmp_path, "begin")

    def run(*options, **code):
        (tmp_path / "started").write_text("")
        process = run_pytest(tmp_path, "--suite=containers", *options, **code)
        print(process.stdout, process.stderr)
        return process.returncode, (tmp_path / "started").read_text().split()

    return run


def outcomes(directory):
    return {
        test.partition("[")[2][:-1]: each.outcome for test, each in read_results(directory / "results.json").items()
    }


def test_parallel_run_resumes_with_what_failed_or_crashed(run, tmp_path):
    assert run(*PARALLEL, b="assert False")[0] == 1
    assert outcomes(tmp_path) == {"a": "passed", "b": "failed", "c": "passed"}
    assert run(*PARALLEL) == (0, ["b"])
    assert run(*PARALLEL) == (0, [])
    assert run(*PARALLEL, "--again", "--max-worker-restart=0", c="os._exit(1)")[0] == 1
    assert outcomes(tmp_path)["c"] == "failed"


def test_interrupted_run_resumes_until_the_code_changes(run, tmp_path):
    assert run(b="raise KeyboardInterrupt")[1] == ["a", "b"]
    assert run() == (0, ["b", "c"])
    (tmp_path / "test_x.py").write_text(f"{TESTS}# changed\n")
    assert sorted(run()[1]) == ["a", "b", "c"]


def test_failure_runs_first_even_if_it_is_not_chosen_and_no_skip_hides_it(run, tmp_path):
    write_results(
        {"test_x.py::test[spare]": Result("failed", "2027-01-01T00:00Z", "old", 1)}, tmp_path / "results.json"
    )
    assert run(spare="pytest.skip()")[1] == ["spare", "a", "b", "c"]
    assert outcomes(tmp_path)["spare"] == "failed"


def test_run_that_leaves_tests_for_later_does_not_pass(run):
    assert [run("--minutes=5") for _ in range(3)] == [(2, ["a"]), (2, ["b"]), (0, ["c"])]


def test_rotation_takes_the_oldest_of_the_rest_and_fails_only_for_a_failure(run, tmp_path):
    (tmp_path / "test_x.py").write_text(TESTS.replace('"spare"', '"spare1", "spare2"'))
    old = Result("passed", "2020-01-01T00:00Z", "old", 600)
    write_results({"test_x.py::test[spare1]": old}, tmp_path / "results.json")
    rotation = ("--suite=rest", "--again", "--minutes=5")
    assert run(*rotation) == (0, ["spare2"])
    assert run(*rotation, spare1="assert False") == (1, ["spare1", "spare2"])


@pytest.mark.parametrize(
    ("suite", "expected"),
    [
        ("containers", ["a", "b", "c"]),
        ("rest", ["replayed-weekly", "spare"]),
        ("machines", ["vm"]),
        ("machines-rest", ["spare-vm"]),
    ],
)
def test_each_suite_runs_only_its_own_tests(run, tmp_path, suite, expected):
    (tmp_path / "test_x.py").write_text(TESTS.replace('"spare"', '"replayed", "replayed-weekly", "spare", "spare-vm"'))
    assert run(f"--suite={suite}") == (0, expected)


def test_merging_keeps_the_newer_result_of_each_test():
    old, new = Result("passed", "2020-01-01T00:00Z", "old", 1), Result("failed", "2020-02-01T00:00Z", "new", 1)
    assert merge_results({"a": new, "b": old}, {"a": old, "b": new, "c": old}) == {"a": new, "b": new, "c": old}


def test_page_counts_the_tests_without_a_result():
    passed = Result("passed", "2020-01-01T00:00Z", "old", 1)
    page = render_page({"x.py::a": passed, "x.py::b on libvirt": passed}, ["x.py::a", "x.py::b", "x.py::c", "y.py::d"])
    for part in ("Of 4 slow tests, **2 have no stored result**", "| `x.py` | 1 |", "| `y.py` | 1 |"):
        assert part in page


def test_nothing_starts_beside_a_test_that_runs_alone(run):
    waits = "before = open('started').read(); time.sleep(1); assert open('started').read() == before"
    assert run(*PARALLEL, a=waits, b="time.sleep(0.3); print('ended', file=open('started', 'a'))")[0] == 0


def test_empty_selection_and_damaged_results_are_errors(run, tmp_path):
    assert run("-k", "misspelt") == (5, [])
    (tmp_path / "results.json").write_text("<<<<<<< HEAD")
    assert run() == (4, [])
    assert (tmp_path / "results.json").read_text() == "<<<<<<< HEAD"


@cache
def collect(*options):
    process = run_pytest(ROOT, "tests/lab", "--collect-only", "-q", *options)
    assert process.returncode == 0, process.stdout + process.stderr
    return process.stdout


def list_tests(*options):
    return {line for line in collect(*options).splitlines() if line.startswith("tests/lab/") and "::" in line}


def list_suite(suite):
    return list_tests(f"--suite={suite}", "--again")


def list_scheduled():
    return set().union(*map(list_suite, {*ROTATIONS, *ROTATIONS.values()}))


@pytest.mark.parametrize("suite", ["containers", "machines"])
def test_suite_fits_into_its_time(suite):
    assert int(re.search(r"expected time: (\d+)", collect(f"--suite={suite}", "--again"))[1]) <= MINUTES[suite]


def test_every_entry_and_stored_result_names_a_test():
    entries = [entry for entries in vars(read_suites()).values() for entry in entries]
    stored = [test.removesuffix(" on libvirt") for test in read_results()]
    assert [each for each in (*entries, *stored) if each not in collect("--suite=all", "--again")] == []


def test_workflow_schedules_every_slow_test():
    workflow = read_yaml(ROOT / ".github/workflows/slow.yml").data
    suites_by_cron = json.loads(re.search(r"fromJSON\('(.*?)'\)", workflow["env"]["SUITE"], re.DOTALL)[1])
    scheduled = {suites_by_cron[each["cron"]] for each in workflow["on"]["schedule"]}
    assert list_tests("-m", "nightly") - set().union(*map(list_suite, scheduled)) == set()


def test_nightly_has_every_challenge_and_a_test_of_each_file():
    nightly = list_suite("containers")
    assert [name for name in list_challenges() if not any(f"self_test[{name}]" in test for test in nightly)] == []
    files = {test.partition("::")[0] for test in nightly}
    left_out = {test.partition("::")[0] for test in list_suite("rest")} - files
    assert left_out == {"tests/lab/procedures/test_ci_job.py"}, "choose a test of each in tools/nightly/suites.toml"


def test_case_that_only_records_is_collected_only_by_name():
    test = "tests/lab/procedures/test_judge.py::test_each_mistake_gets_only_its_own_reason[tar-cut-off]"
    assert test not in list_tests("-m", "nightly")
    assert list_tests("--case=tar-cut-off") == {test}
    assert test in run_pytest(ROOT, test, "--collect-only", "-q").stdout.splitlines()


def test_nightly_has_every_disaster_and_fault(tmp_path):
    running = "\n".join(list_suite("containers") | list_tests("-m", "not nightly"))
    covered = set()
    for case in (*sabotage_cases(), *database_cases().values()):
        if f"[{case.name}]" in running:
            drill = read_yaml(case.write(tmp_path / "case")).data
            covered |= {case.disaster} if case.disaster else {*map(str, drill.get("disasters", ()))}
    for case in fault_cases().values():
        if f"[{case.name}]" in running:
            covered |= {each.fault for each in case.read_recording().trials if each.fault not in case.not_checked}
    assert {*Disaster, *Fault} - covered == set(), "choose a case with these in tools/nightly/suites.toml"


def test_case_that_only_records_has_a_replay_and_no_reason_or_key_of_its_own(tmp_path):
    running = "\n".join(list_scheduled() | list_tests("-m", "not nightly"))
    needed, covered = set(), set()
    for case in (*sabotage_cases(), *database_cases().values()):
        drill = read_yaml(case.write(tmp_path / "case")).data
        tables = [key for key, value in drill.items() if isinstance(value, dict) and key != "variables"]
        keys = {*drill, *(f"{table}.{key}" for table in tables for key in drill[table])}
        features = {*case.expect, *(key for key in keys if not key.startswith("x-"))}
        if f"[{case.name}]" in running:
            covered |= features
        else:
            needed |= features
            assert (FIXTURES / f"{case.name}.json.gz").exists(), f"record {case.name}, or add it to `weekly_cases`"
    assert needed - covered == set(), "add a case with these to `weekly_cases` in tools/nightly/suites.toml"
