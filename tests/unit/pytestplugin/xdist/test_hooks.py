"""Parallel sessions: the number of workers, and scheduling in units, which are groups of scenarios with one shape.

A shape is the kind of lab that a scenario needs, such as one with five managers.

`drill` runs pytest on the sample scenarios of fakes/drilled, without a lab. `-k some` selects two passing scenarios.
`-k dies` selects one, which also passes: it kills its worker only if DIE is set, and no test here sets that.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterable
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.pytest_runs import drill
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.build.releases import EngineRelease
from swarmdrill._internal.pytestplugin import preflight
from swarmdrill._internal.pytestplugin.collecting.collected import CollectedScenario, Collection, read, write
from swarmdrill._internal.pytestplugin.session import settings_of
from swarmdrill._internal.pytestplugin.xdist import hooks
from swarmdrill._internal.pytestplugin.xdist.hooks import estimate_scenarios
from swarmdrill._internal.reports.results import scenario_durations

# Nine scenarios. Cases 2 and 4 and the skipped one need five managers, and the others the default lab. The long one is
# estimated at 215 s and each case at 15 s, so one of two workers starts with the long one.
SHAPED = """
import pytest
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario

FIVE = Shape(managers=5)

@scenario(id="shaped", title="Shaped")
@pytest.mark.parametrize("part", [1, case(2, shape=FIVE), 3, case(4, shape=FIVE), 5, 6, 7])
def test_shaped(part):
    pass

@scenario(id="shaped-skipped", title="Skipped", shape=FIVE)
@pytest.mark.skip
def test_shaped_skipped():
    pass

@scenario(id="shaped-long", title="Long", restarts=10)
def test_shaped_long():
    pass
"""
# Scenarios that need different Docker versions, and so different node images.
ENGINES = """
import pytest
from swarmdrill._internal.pytestplugin.markers import Shape, scenario

@scenario(id="engines-usual", title="Usual")
def test_engines_usual():
    pass

@scenario(id="engines-exchanged", title="Exchanged", shape=Shape(engine="20.10.5", engine_after="28.5.2"))
def test_engines_exchanged():
    pass

@scenario(id="engines-skipped", title="Skipped", shape=Shape(engine="20.10.24"))
@pytest.mark.skip
def test_engines_skipped():
    pass
"""
# A pytest plugin that prints three kinds of line:
#   dealt WORKERS CHUNK_SIZE MODE   xdist's options for distributing the tests
#   ran WORKER TEST                 the worker that ran a test
#   by CLASS                        the scheduler of xdist's controller (`dealer`)
LISTENER = """
def pytest_sessionstart(session):
    option = session.config.option
    if not hasattr(session.config, 'workerinput'):
        print('\\ndealt', option.numprocesses, option.maxschedchunk, option.dist)

def pytest_runtest_logreport(report):
    if report.when == 'setup' and hasattr(report, 'node'):
        print('\\nran', report.node.gateway.id, report.nodeid.split('::')[1])

def pytest_sessionfinish(session):
    dealer = session.config.pluginmanager.getplugin('dsession')
    print('\\nby', type(getattr(dealer, 'sched', None)).__name__)
"""


def run_with_listener(directory: Path, *arguments: str) -> str:
    """Run a session with a plugin that prints its scheduler and what ran where, and return the output."""
    (directory / "plugin_of_the_test.py").write_text(LISTENER)
    (directory / "test_shaped.py").write_text(SHAPED)
    return drill(directory, "-p", "plugin_of_the_test", "-s", *arguments).text


def scheduling_of(directory: Path, *arguments: str) -> tuple[str, ...]:
    """Return a session's number of workers, chunk size, distribution mode and scheduler."""
    text = run_with_listener(directory, *arguments)
    matches = re.findall(r"^(?:dealt (\S+) (\S+) (\S+)|by (\S+))$", text, re.MULTILINE)
    assert len(matches) == 2, text
    # The first match is the "dealt" line, with three groups. The second is the "by" line, with the fourth.
    return (*matches[0][:3], matches[1][3])


@pytest.mark.session
@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["-n2"], ("2", "None", "load", "UnitScheduling")),
        (["-n2", "--dist=load"], ("2", "None", "load", "LoadScheduling")),
        pytest.param(
            ["-n2", "--dist=worksteal"],
            ("2", "None", "worksteal", "WorkStealingScheduling"),
            marks=pytest.mark.nightly,
        ),
        pytest.param(["-n2", "--maxschedchunk=7"], ("2", "7", "load", "LoadScheduling"), marks=pytest.mark.nightly),
        (["-n0"], ("0", "None", "no", "NoneType")),
        ([], ("None", "None", "no", "NoneType")),
    ],
    ids=" ".join,
)
def test_unit_scheduler_is_used_unless_the_user_chooses_a_mode(
    tmp_path: Path, arguments: list[str], expected: tuple[str, ...]
) -> None:
    assert scheduling_of(tmp_path, *arguments, "-k", "dies") == expected


@pytest.mark.session
def test_scenarios_of_one_shape_go_to_one_worker(tmp_path: Path) -> None:
    text = run_with_listener(tmp_path, "-n2", "test_shaped.py", "-k", "shaped")
    tests_by_worker = defaultdict(list)
    for worker, name in re.findall(r"^ran (\S+) (\S+)$", text, re.MULTILINE):
        tests_by_worker[worker].append(name)
    assert len(tests_by_worker) == 2, text
    five_manager_tests, other_tests = sorted(tests_by_worker.values(), key=lambda names: "test_shaped_long" in names)
    assert five_manager_tests[:2] == ["test_shaped[2]", "test_shaped[4]"], text
    assert other_tests[0] == "test_shaped_long"
    assert len(five_manager_tests) + len(other_tests) == 9


@pytest.mark.nightly
def test_auto_starts_no_more_workers_than_scenarios(tmp_path: Path) -> None:
    assert scheduling_of(tmp_path, "-nauto", "-k", "dies")[0] == "1"


@pytest.mark.nightly
def test_auto_works_in_any_plugin_order(tmp_path: Path) -> None:
    """A plugin named by `-p` is registered before installed ones such as xdist, and so is called after them."""
    assert scheduling_of(tmp_path, "-p", "swarmdrill._internal.pytestplugin.hooks", "-nauto", "-k", "dies")[0] == "1"


@pytest.mark.session
def test_xdists_variable_overrides_auto(tmp_path: Path) -> None:
    session = drill(tmp_path, "-nauto", "-k", "some", PYTEST_XDIST_AUTO_NUM_WORKERS="2")
    (document,) = session.stored()
    assert document["run"]["parallel"] == 2


@pytest.mark.session
def test_node_images_are_built_before_the_first_scenario(tmp_path: Path) -> None:
    """That includes versions that a scenario switches to, but not those of skipped scenarios."""
    (tmp_path / "test_shaped.py").write_text(ENGINES)
    text = drill(tmp_path, "test_shaped.py", "-n1", "-k", "engines").text
    # The fake image build prints "prepared" and the versions.
    assert text.index("prepared 20.10.5 26.1.5 28.5.2\n") < text.index("✓ Usual")


def test_failed_image_build_does_not_stop_the_others(
    monkeypatch: pytest.MonkeyPatch, pytestconfig: pytest.Config
) -> None:
    calls: list[str] = []

    def prepare(release: EngineRelease) -> None:
        calls.append(release.version)
        raise LabBroken(message("no room"))

    monkeypatch.setattr(preflight.registry, "selected_provider", lambda _: SimpleNamespace(prepare=prepare))
    preflight.prepare_engines(settings_of(pytestconfig), {"28.5.2", "no such version", "26.1.5"})
    assert calls == ["26.1.5", "28.5.2"]


@pytest.mark.nightly
def test_slowest_scenario_of_the_last_run_starts_first(tmp_path: Path) -> None:
    """Their markers give equal estimates, by which the leader's case would be first."""
    last_run = drill(tmp_path, "-k", "some").stored()[0]
    for each in last_run["scenarios"]:
        each["seconds"] = 500.0 if "follower" in each["name"] else 1.0
    next(tmp_path.glob("reports/results/*")).write_text(json.dumps(last_run))
    session = drill(tmp_path, "-n1", "-k", "some")
    assert [each["name"] for each in session.stored()[-1]["scenarios"]] == [
        "some[follower]",
        "some[leader]",
    ]


def test_estimate_is_the_longest_known_run_or_else_comes_from_the_marker(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, pytestconfig: pytest.Config
) -> None:
    """`known` has a stored run, `shipped` has a duration that comes with the package, and `unknown` has neither."""
    path = tmp_path / "collected.json"
    names = ("known", "shipped", "both", "unknown", "skipped")
    # The arguments are: name, shape, number of machines, and the estimate in seconds from the marker.
    each = {name: CollectedScenario(name, "managers=5", 5, 35.0 if name != "skipped" else 0.0) for name in names}
    write(Collection(each), path)
    calls: list[Path] = []

    def longest(directories: Iterable[Path], _: str) -> dict[str, float]:
        calls.extend(directories)
        return {"known": 2.0, "skipped": 3.0, "both": 7.0}

    monkeypatch.setattr(scenario_durations, "longest_seconds", longest)
    monkeypatch.setattr(scenario_durations, "shipped_durations", lambda _: {"shipped": 5.0, "both": 6.0})
    pytestconfig.stash[hooks._COLLECTION_PATH] = path
    estimates = estimate_scenarios(pytestconfig)
    del pytestconfig.stash[hooks._COLLECTION_PATH]
    assert {name: each.seconds for name, each in estimates.items()} == {
        "known": 2.0,
        "shipped": 5.0,
        "both": 7.0,
        "unknown": 35.0,
        "skipped": 0.0,
    }
    assert {each.shape for each in estimates.values()} == {"managers=5"}
    assert calls == [settings_of(pytestconfig).stored_runs]


@pytest.mark.parametrize("text", [None, "", "[", '{"a": {"name": "a"', '{"scenarios": {"a": {"name": "a"}}}', "{}"])
def test_missing_or_invalid_collection_file_reads_as_empty(tmp_path: Path, text: str | None) -> None:
    path = tmp_path / "collected.json"
    if text is not None:
        path.write_text(text)
    assert read(path) == Collection({})


def test_collection_write_error_is_ignored(tmp_path: Path) -> None:
    write(Collection({}), tmp_path / "absent" / "collected.json")
    assert not (tmp_path / "absent").exists()
