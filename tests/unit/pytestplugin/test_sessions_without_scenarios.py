"""In a pytest session without scenarios, the plugin changes nothing and costs almost nothing."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from fakes import QUICK_SESSION, ROOT, STARTUP
from fakes.pytest_runs import drill
from swarmdrill._internal.base.settings import OPTIONS

pytestmark = pytest.mark.session

# Modules of the lab, the reports and the searches. allure-pytest and hypothesis load parts of themselves anyway.
HEAVY_MODULES = (
    "asyncssh",
    "python_on_whales",
    "pydantic",
    "jinja2",
    "vagrant",
    "swarmdrill._internal.pytestplugin.scenario_run",
    "swarmdrill._internal.pytestplugin.lab_manager",
    "swarmdrill._internal.lab.machines",
    "swarmdrill._internal.lab.swarm",
    "swarmdrill._internal.reports",
    "swarmdrill._internal.reports.results",
)
# A checkout that is not installed has no entry point, so name the plugin. That is harmless if it has one.
LOAD_PLUGIN = ("-p", "swarmdrill._internal.pytestplugin.hooks")
TESTS_WITH_OWN_FIXTURES = """
import sys
import pytest

@pytest.fixture
def cluster():
    return "a cluster of this project's own"

@pytest.fixture
def settings():
    return "as pytest-django has them"

@pytest.fixture
def procedure():
    return "a procedure of this project's own"

@pytest.fixture
def stack():
    return ["a stack of this project's own"]

@pytest.mark.parametrize("engine", ["one", "two"])
def test_plain(cluster, settings, engine, procedure, stack):
    assert cluster.startswith("a cluster")
    assert procedure.startswith("a procedure")
    assert stack == ["a stack of this project's own"]
"""
# A plugin that prints which of the HEAVY_MODULES the session has loaded.
MODULE_SPY_PLUGIN = f"""
import sys

def pytest_sessionfinish(session):
    print("loaded:", [name for name in {HEAVY_MODULES!r} if name in sys.modules])
"""
CONFTEST_WITH_PLUGIN = 'pytest_plugins = ("swarmdrill._internal.pytestplugin.hooks",)\n'


def run_pytest(directory: Path, *arguments: str, **environment: str) -> subprocess.CompletedProcess[str]:
    """Run pytest in a subprocess. The directory must have a `spy.py`, which is loaded as a plugin."""
    command = [sys.executable, "-m", "pytest", "-c", os.devnull, "--rootdir", str(directory), "-p", "no:cacheprovider"]
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("PYTEST_", "SWARMDRILL_"))}
    return subprocess.run(
        [*command, "-p", "no:randomly", "-p", "spy", *arguments],
        cwd=directory,
        env={
            **inherited,
            **QUICK_SESSION,  # turns off pytest plugins that slow down the end of a session
            "PYTHONPATH": f"{directory}:{STARTUP}",
            "PYTHONDONTWRITEBYTECODE": "1",
            **environment,
        },
        capture_output=True,
        text=True,
        timeout=120,
    )


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """The repository of a user who has swarmdrill installed but has no scenarios."""
    (tmp_path / "test_plain.py").write_text(TESTS_WITH_OWN_FIXTURES)
    (tmp_path / "spy.py").write_text(MODULE_SPY_PLUGIN)
    return tmp_path


def without_timings(text: str) -> str:
    """Remove the durations and the list of plugins from pytest's output."""
    return re.sub(r"\d+\.\d+s|^plugins: .*$", "", text, flags=re.MULTILINE)


def test_session_without_scenarios_is_unchanged_by_the_plugin(project: Path) -> None:
    """SWARMDRILL_MANAGERS=2 is invalid (an even number), so a pass shows that the plugin reads no settings."""
    before = sorted(project.rglob("*"))
    (project / "conftest.py").write_text(CONFTEST_WITH_PLUGIN)
    result = run_pytest(project, *LOAD_PLUGIN, "-v", "-s", SWARMDRILL_MANAGERS="2")
    (project / "conftest.py").unlink()
    without_plugin = run_pytest(project, "-p", "no:swarmdrill", "-v", "-s")
    assert result.returncode == without_plugin.returncode == 0, result.stdout + result.stderr
    assert "loaded: []" in result.stdout
    assert without_timings(result.stdout) == without_timings(without_plugin.stdout)
    assert result.stderr == without_plugin.stderr
    assert sorted(project.rglob("*")) == before


def test_parallel_session_without_scenarios_is_left_to_xdist(project: Path) -> None:
    """As above, the invalid SWARMDRILL_MANAGERS would fail the session if the plugin read it."""
    for workers in ("-n1", "-nauto"):
        result = run_pytest(
            project, *LOAD_PLUGIN, workers, "-s", PYTEST_XDIST_AUTO_NUM_WORKERS="1", SWARMDRILL_MANAGERS="2"
        )
        assert result.returncode == 0, result.stdout + result.stderr
        assert "loaded: []" in result.stdout
    assert not (project / "reports").exists()


@pytest.mark.nightly
def test_deselected_scenario_starts_no_drill(tmp_path: Path) -> None:
    """A scan of the files cannot tell that `-k` deselects the scenario, so the plugin must collect the tests first."""
    result = drill(tmp_path, "-n1", "-k", "absent")  # `drill` runs pytest on a file of sample scenarios
    assert result.status == pytest.ExitCode.NO_TESTS_COLLECTED, result.text
    assert not (result.reports / "results").exists()
    assert not (result.reports / "allure-results").exists()


FIXTURE_NAMES = ("cluster", "drill_settings", "faults", "procedure", "stack", "trial")
PLUGIN_WITH_SAME_FIXTURES = "import pytest\n" + "".join(
    f"\n@pytest.fixture\ndef {name}():\n    return 'a {name} of another plugin'\n" for name in FIXTURE_NAMES
)


@pytest.mark.parametrize(
    "plugin_arguments",
    [("-p", "rival", *LOAD_PLUGIN), (*LOAD_PLUGIN, "-p", "rival")],
    ids=["other plugin first", "swarmdrill first"],
)
def test_another_plugins_fixture_of_the_same_name_wins(tmp_path: Path, plugin_arguments: tuple[str, ...]) -> None:
    (tmp_path / "rival.py").write_text(PLUGIN_WITH_SAME_FIXTURES)
    (tmp_path / "spy.py").write_text(MODULE_SPY_PLUGIN)
    source = "".join(f"    assert {name} == 'a {name} of another plugin'\n" for name in FIXTURE_NAMES)
    (tmp_path / "test_it.py").write_text(f"def test_it({', '.join(FIXTURE_NAMES)}):\n{source}")
    result = run_pytest(tmp_path, *plugin_arguments, "-s")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "loaded: []" in result.stdout


@pytest.mark.parametrize("option", ["--fixtures", "--fixtures-per-test", "--setup-plan", "--collect-only"])
def test_informational_options_start_no_lab(tmp_path: Path, option: str) -> None:
    (tmp_path / "test_it.py").write_text("def test_it(cluster):\n    pass\n")
    (tmp_path / "spy.py").write_text(MODULE_SPY_PLUGIN)
    result = run_pytest(tmp_path, *LOAD_PLUGIN, option)
    assert result.returncode == 0, result.stdout + result.stderr
    assert not (tmp_path / "reports").exists()


def test_invalid_option_is_rejected_in_any_session(project: Path) -> None:
    result = run_pytest(project, *LOAD_PLUGIN, "--managers=2")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert result.stderr.startswith(
        "ERROR: --managers '2': an even number of managers is no more fault-tolerant than 1"
    )


def test_invalid_variable_is_rejected_if_there_is_a_scenario(tmp_path: Path) -> None:
    """Sessions without scenarios ignore the same variable."""
    for arguments in ((), ("-n1",)):
        result = drill(tmp_path, *arguments, SWARMDRILL_MANAGERS="2")
        assert result.status == pytest.ExitCode.USAGE_ERROR, result.text
        assert (
            "ERROR: SWARMDRILL_MANAGERS '2': an even number of managers is no more fault-tolerant than 1" in result.text
        )


# swarmdrill's options by their names without the `--swarmdrill-` prefix.
UNPREFIXED_NAMES = [*(option.flag for option in OPTIONS), "--scenario"]
# A project that defines every short name itself, as a flag even if swarmdrill's option takes a value.
PLUGIN_WITH_SAME_OPTIONS = f"""
NAMES = {UNPREFIXED_NAMES!r}

def pytest_addoption(parser):
    for name in NAMES:
        parser.addoption(name, action="store_true")

def pytest_sessionfinish(session):
    print("foreign:", [session.config.getoption(name) for name in NAMES])
"""


@pytest.mark.nightly
@pytest.mark.parametrize("workers", [(), ("-n1",)], ids=["serial", "workers"])
@pytest.mark.parametrize("plugin_file", ["conftest.py", "tests/conftest.py", "foreign.py"])
def test_unprefixed_options_are_left_to_other_plugins_that_define_them(
    project: Path, plugin_file: str, workers: tuple[str, ...]
) -> None:
    """Pytest would abort if both defined them. The `--swarmdrill-` names still reach swarmdrill."""
    (project / "tests").mkdir()
    (project / "test_plain.py").rename(project / "tests" / "test_plain.py")
    (project / plugin_file).write_text(PLUGIN_WITH_SAME_OPTIONS)
    load_other_plugin = ("-p", "foreign") if plugin_file == "foreign.py" else ()
    result = run_pytest(project, *LOAD_PLUGIN, *load_other_plugin, *workers, "-s", *UNPREFIXED_NAMES, "tests")
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"foreign: {[True] * len(UNPREFIXED_NAMES)}" in result.stdout
    assert "loaded: []" in result.stdout
    refused = run_pytest(project, *LOAD_PLUGIN, *load_other_plugin, *workers, "--swarmdrill-managers=2", "tests")
    assert refused.returncode == pytest.ExitCode.USAGE_ERROR
    assert "ERROR: --swarmdrill-managers '2': an even number" in refused.stderr


def test_a_conftest_that_is_loaded_late_keeps_its_options_too(project: Path) -> None:
    """Pytest loads this conftest only during collection. No flag is passed, so each keeps its default, False."""
    deep = project / "package" / "tests"
    deep.mkdir(parents=True)
    (project / "test_plain.py").rename(deep / "test_plain.py")
    (deep / "conftest.py").write_text(PLUGIN_WITH_SAME_OPTIONS)
    result = run_pytest(project, *LOAD_PLUGIN, "-s")
    assert result.returncode == 0, result.stdout + result.stderr
    assert f"foreign: {[False] * len(UNPREFIXED_NAMES)}" in result.stdout


@pytest.mark.parametrize("is_prefixed", [False, True], ids=["unprefixed", "prefixed"])
def test_prefixed_and_unprefixed_names_are_the_same_option(project: Path, is_prefixed: bool) -> None:
    """Pass every option with its default value, and let a plugin print the values that pytest parsed."""
    arguments: list[str] = []
    expected_values: list[object] = []
    for option in OPTIONS:
        name = option.prefixed_flag if is_prefixed else option.flag
        arguments += [name] if option.is_flag else [name, str(option.default)]
        expected_values.append(True if option.is_flag else option.default)
    source = f"[config.getoption(each) for each in {[option.dest for option in OPTIONS]!r}]"
    (project / "ask.py").write_text(f"def pytest_configure(config): print('got', {source})\n")
    result = run_pytest(project, *LOAD_PLUGIN, "-p", "ask", "--collect-only", *arguments)
    assert f"got {expected_values}\n" in result.stdout, result.stdout + result.stderr


@pytest.mark.parametrize("value", ["26.1.5", "there"], ids=["no such path", "existing directory"])
def test_option_value_as_a_separate_argument_is_not_a_path(project: Path, value: str) -> None:
    """Pytest looks for conftest files before it knows the option, and must do so as if no path were given."""
    (project / "tests").mkdir()
    (project / "there").mkdir()
    (project / "tests" / "conftest.py").write_text("def pytest_addoption(parser): parser.addoption('--mine')\n")
    # Only without a path does pytest load tests/conftest.py early enough to accept --mine.
    result = run_pytest(project, *LOAD_PLUGIN, "--reports-dir", value, "--mine=1")
    assert result.returncode == 0, result.stdout + result.stderr


def test_cluster_without_scenario_is_rejected_in_a_parallel_session(tmp_path: Path) -> None:
    (tmp_path / "test_bare.py").write_text("def test_bare(cluster):\n    pass\n")
    (tmp_path / "spy.py").touch()
    text = run_pytest(tmp_path, *LOAD_PLUGIN, "-n1").stdout
    assert re.search("^E .*: in a parallel session, only a @scenario can use a cluster", text, re.MULTILINE), text


TESTS_WITH_LAZY_OBJECTS = """
class Lazy:
    def __init__(self):
        self.lookups = []

    def __getattr__(self, name):
        self.lookups.append(name)
        raise RuntimeError("working outside of request context")

request, test_client = Lazy(), Lazy()

def test_it():
    print(request.lookups)
"""


def test_lazy_objects_in_a_test_module_are_left_alone(project: Path) -> None:
    (project / "test_plain.py").write_text(TESTS_WITH_LAZY_OBJECTS)
    result = run_pytest(project, *LOAD_PLUGIN, "-s")
    assert result.returncode == 0, result.stdout + result.stderr
    assert without_timings(result.stdout) == without_timings(run_pytest(project, "-p", "no:swarmdrill", "-s").stdout)


def test_no_variable_affects_a_session_without_scenarios(project: Path) -> None:
    sources = "".join(path.read_text(encoding="utf-8") for path in (ROOT / "harness").rglob("*.py"))
    names = {*re.findall(r"SWARMDRILL_[A-Z_]+", sources), *(option.environment_variable for option in OPTIONS)}
    variables = dict.fromkeys(names, "absent/../nonsense")
    test = f"import os\ndef test_environment(): assert {variables}.items() <= dict(os.environ).items()\n"
    (project / "test_environment.py").write_text(test)
    before = set(project.rglob("*"))
    result = run_pytest(project, *LOAD_PLUGIN, "--junitxml=junit.xml", **variables)
    assert result.returncode == 0, result.stdout + result.stderr
    assert set(project.rglob("*")) == {*before, project / "junit.xml"}


SCENARIO = """
from swarmdrill.api import scenario

@pytest.mark.parametrize("role", ["leader", "follower"])
@scenario(id="ours", title="Ours")
def test_ours(role): ...
"""


def test_repeat_expands_only_the_cases_of_scenarios(project: Path) -> None:
    (project / "test_plain.py").write_text(TESTS_WITH_OWN_FIXTURES + SCENARIO)
    cases = [
        f"test_plain.py::{name}" for name in ("test_plain[one]", "test_ours[leader]", "test_ours[follower-trial2]")
    ]
    result = run_pytest(project, *LOAD_PLUGIN, "--collect-only", "-q", *cases, SWARMDRILL_REPEAT="2")
    assert result.returncode == 0, result.stdout + result.stderr
    assert re.findall(r"::\w+\[(.*)\]", result.stdout) == ["one", "leader-trial1", "leader-trial2", "follower-trial2"]


def test_parallel_session_ignores_the_scenarios_in_a_virtual_environment(project: Path) -> None:
    (project / "env/lib").mkdir(parents=True)
    (project / "env/pyvenv.cfg").touch()
    (project / "env/lib/test_installed.py").write_text(SCENARIO)
    result = run_pytest(project, *LOAD_PLUGIN, "-n1", SWARMDRILL_CLAIMS="absent.toml")
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.parametrize("option", ["--ignore=drills", "--ignore-glob=*_ours.py"])
def test_parallel_session_leaves_ignored_scenarios_alone(project: Path, option: str) -> None:
    (project / "drills").mkdir()
    (project / "drills/test_ours.py").write_text(SCENARIO)
    result = run_pytest(project, *LOAD_PLUGIN, "-n1", option, SWARMDRILL_CLAIMS="absent.toml")
    assert result.returncode == 0, result.stdout + result.stderr
    result = run_pytest(project, *LOAD_PLUGIN, "-n1", option, "drills/test_ours.py", SWARMDRILL_CLAIMS="absent.toml")
    assert "absent.toml cannot be read" in result.stderr, "pytest never ignores a file that is an argument"


PLUGIN_WITH_PARAMETRIZED_FIXTURES = """
import pytest

@pytest.fixture(params=[1, 3])
def size(request): return request.param

@pytest.fixture
def cluster(size): return size

@pytest.fixture(params=["a", "b"])
def stack(request): return request.param

@pytest.fixture
def trial(): return "theirs"
"""
TESTS_OF_THAT_PLUGIN = """
import pytest

def test_dependency(cluster): assert cluster in (1, 3)
def test_parameters(stack): assert stack in ("a", "b")
def test_dynamic(request): assert request.getfixturevalue("trial") == "theirs"

class TestOverride:
    @pytest.fixture
    def trial(self, trial): return trial.upper()

    def test_it(self, trial): assert trial == "THEIRS"
"""


def test_another_plugins_fixture_wins_however_it_is_requested(project: Path) -> None:
    (project / "rival.py").write_text(PLUGIN_WITH_PARAMETRIZED_FIXTURES)
    (project / "test_plain.py").write_text(TESTS_OF_THAT_PLUGIN)
    result = run_pytest(project, "-p", "rival", *LOAD_PLUGIN)
    assert "= 6 passed in" in result.stdout, result.stdout + result.stderr


def test_scenario_keeps_our_fixture_beside_another_plugins(project: Path) -> None:
    (project / "rival.py").write_text(PLUGIN_WITH_PARAMETRIZED_FIXTURES)
    (project / "test_plain.py").write_text("import pytest" + SCENARIO.replace("(role)", "(role, cluster)"))
    result = run_pytest(project, "-p", "rival", *LOAD_PLUGIN, "--collect-only", "-q")
    assert re.findall(r"::test_ours\[(.*)\]", result.stdout) == ["leader", "follower"]
