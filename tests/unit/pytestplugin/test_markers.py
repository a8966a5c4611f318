"""`@scenario` and `case` reject bad arguments at import or collection, in one line with file and line number."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from fakes import QUICK_SESSION, ROOT
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario, scenario_info_of_function

# Dependencies of the lab, the reports and the random searches, which importing the markers must not load.
HEAVY_MODULES = (
    "allure",
    "asyncssh",
    "cryptography",
    "hypothesis",
    "python_on_whales",
    "vagrant",
    "jinja2",
    "pydantic",
)
IMPORTS = "import pytest\nfrom swarmdrill._internal.pytestplugin.markers import Shape, case, scenario\n\n"


def collect_in(directory: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run `pytest --collect-only` with swarmdrill's plugin in a subprocess."""
    isolation = ["-c", "/dev/null", "--rootdir", str(directory), "-p", "no:cacheprovider"]
    plugin = ["-p", "swarmdrill._internal.pytestplugin.hooks"]
    return subprocess.run(
        [sys.executable, "-m", "pytest", *isolation, *plugin, "--collect-only", "-q", "--strict-markers", *arguments],
        cwd=directory,
        env={**os.environ, **QUICK_SESSION},
        capture_output=True,
        text=True,
        timeout=60,
    )


@pytest.mark.parametrize(
    ("decorator", "problem"),
    [
        ('@scenario(id="a", title="A", claims=("D1", "D99"))', "claim D99 is not in reports/results/claims.toml"),
        ('@scenario(id="a", title="A", needs=("wings",))', "unknown capability 'wings': choose from 'snapshots'"),
        ('@scenario(id="A b", title="A")', "id 'A b': use lowercase letters, digits and hyphens"),
        ('@scenario(id="a", title=" ")', "scenario 'a' has no title"),
        ('@scenario(id="a", title="A", severity="fatal")', "severity 'fatal': choose one of blocker"),
        ('@scenario(id="a", title="A", shape=Shape(managers=9))', "9 managers: a lab has 1 to 7"),
        ('@scenario(id="a", title="A", shape=Shape(managers=4))', "4 managers are no more fault-tolerant than 3"),
        ('@scenario(id="a", title="A", shape=Shape(managers="3"))', "managers='3': expected a number, without quotes"),
        ('@scenario(id="a", title="A", shape=Shape(engine="99.9"))', "Docker Engine '99.9' is not in the catalogue"),
        ('@scenario(id=1, title="A")', "id=1: expected type str"),
        ('@scenario(id="a", title="A", claims=None)', "claims=None: expected type Iterable"),
        ('@scenario(id="a", title="A", shape={"managers": 5})', "shape={'managers': 5}: expected type Shape"),
        ('@scenario(id="a", title="A", shape=Shape(engine=28.5))', "engine=28.5: expected type str"),
        (
            '@scenario(id="a", title="A", shape=Shape(engine_after="9.9"))',
            "Docker Engine '9.9' is not in the catalogue",
        ),
        ('@scenario(id="a", title="A", shape=Shape(managers=True))', "managers=True: expected type int"),
        (
            '@scenario(id="a", title="A", shape=Shape(even_managers="no"))',
            "even_managers='no': expected type bool",
        ),
        ('@scenario(id="a", title="A", shape=Shape(even_managers=0))', "even_managers=0: expected type bool"),
        ('@pytest.mark.parametrize("x", [case(1, shape=5)])', "shape=5: expected type Shape"),
        ('@scenario(id="a", title="A", revision=0)', "revision=0: expected an integer, 1 or higher"),
        ('@scenario(id="a", title="A", revision="2")', "revision='2': expected an integer, 1 or higher"),
        ('@scenario(id="a", title="A", restarts="no")', "restarts='no': expected an integer, 0 or higher"),
        ('@scenario(id="a", title="A", shape=Shape(workers=9))', "9 workers: a lab has 0 to 8"),
        (
            '@pytest.mark.parametrize("x", [case(1, claims=("D99",))])',
            "claim D99 is not in reports/results/claims.toml",
        ),
        ('@pytest.mark.parametrize("x", [case(1, shape=Shape(managers=0))])', "0 managers: a lab has 1 to 7"),
    ],
)
def test_invalid_argument_is_rejected_at_import_with_its_location(decorator: str, problem: str) -> None:
    # IMPORTS takes three lines, so the decorator is on line 4.
    code = compile(f"{IMPORTS}{decorator}\ndef test_a(x=None): pass\n", "test_it.py", "exec")
    with pytest.raises(pytest.Collector.CollectError, match=rf"^test_it\.py:4: {re.escape(problem)}[^\n]*$"):
        exec(code, {})


@pytest.mark.session
def test_pytest_shows_the_error_in_one_line(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(f'{IMPORTS}@scenario(id="a", title=" ")\ndef test_a(): pass\n')
    text = collect_in(tmp_path).stdout
    assert re.search(
        r"^_+ ERROR collecting test_it\.py _+\ntest_it\.py:4: scenario 'a' has no title\n(=|-)", text, re.M
    )


@pytest.mark.session
@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (
            '@scenario(id="a", title="A")\ndef test_a(): pass\n\n@scenario(id="a", title="B")\ndef test_b(): pass\n',
            "test_it.py:7: scenario id 'a' is already used by test_it.py::test_a: choose another",
        ),
        (
            '@scenario(id="a", title="A", claims=("D1",))\n'
            '@pytest.mark.parametrize("x", [\n    case(1, claims=("D1", "D2")),\n])\ndef test_a(x): pass\n',
            "test_it.py:6: claim D2 is not declared by scenario 'a'",
        ),
        (
            '@pytest.mark.swarmdrill_scenario("D1", title="As of old")\ndef test_a(): pass\n',
            "test_it.py::test_a: use @scenario from swarmdrill.api",
        ),
    ],
    ids=["duplicate id", "undeclared claim", "raw marker"],
)
def test_duplicate_id_undeclared_claim_and_raw_marker_fail_collection(tmp_path: Path, text: str, problem: str) -> None:
    (tmp_path / "test_it.py").write_text(IMPORTS + text)
    output = collect_in(tmp_path, "-n1").stdout
    assert re.search(rf"^{re.escape(problem)}$", output, re.MULTILINE), output


@pytest.mark.session
def test_foreign_marker_named_scenario_is_ignored(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text('import pytest\n@pytest.mark.scenario("checkout")\ndef test_a(): pass\n')
    result = collect_in(tmp_path, "-o", "markers=scenario(name): theirs")
    assert result.returncode == 0, result.stdout


def test_even_managers_may_be_true_or_false() -> None:
    assert not Shape(managers=4, even_managers=True).validation_error()
    assert not Shape(managers=3, even_managers=False).validation_error()


def test_valid_arguments_are_stored() -> None:
    @scenario(id="restore-one", title="Restore one", claims="D6", shape=Shape(managers=5), restarts=3)
    def function() -> None: ...

    info = scenario_info_of_function(function)
    assert info
    assert info.id == "restore-one"
    assert info.claims == ("D6",)
    assert info.shape.boot_overrides() == {"managers": 5}
    assert info.restarts == 3
    assert re.search(r"test_markers\.py:\d+$", info.location)


def test_decorating_a_class_is_rejected() -> None:
    with pytest.raises(pytest.Collector.CollectError, match="@scenario 'a' must decorate a function"):

        @scenario(id="a", title="A")
        class _Any: ...


def test_case_returns_a_parameter_set() -> None:
    parameter_set = case(1, 2, id="both", claims=("D1",))
    assert parameter_set.values == (1, 2)
    assert parameter_set.id == "both"


def test_importing_the_markers_loads_no_heavy_module() -> None:
    text = (
        "import sys, swarmdrill._internal.pytestplugin.markers; "
        f"print([m for m in {HEAVY_MODULES!r} if m in sys.modules])"
    )
    result = subprocess.run([sys.executable, "-c", text], capture_output=True, text=True, cwd=ROOT, timeout=60)
    assert result.stdout.strip() == "[]", result.stderr


@pytest.mark.session
@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        (["--scenario=a"], ["test_a[1]", "test_a[2]"]),
        (["--scenario=a[2]"], ["test_a[2]"]),
        (["--scenario=a[2]", "--scenario=a-b"], ["test_a[2]", "test_c"]),
        (["-k", "a-b"], ["test_c"]),
    ],
    ids=["all cases", "one case", "repeated option", "keyword expression"],
)
def test_a_scenario_is_selected_by_its_id(tmp_path: Path, arguments: list[str], names: list[str]) -> None:
    (tmp_path / "test_it.py").write_text(
        f'{IMPORTS}@scenario(id="a", title="A")\n@pytest.mark.parametrize("x", [1, 2])\ndef test_a(x): pass\n\n'
        '@scenario(id="a-b", title="AB")\ndef test_c(): pass\n\ndef test_d(): pass\n'
    )
    assert re.findall(r"^test_it\.py::(.*)$", collect_in(tmp_path, *arguments).stdout, re.MULTILINE) == names


@pytest.mark.session
def test_unknown_scenario_id_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text("def test_d(): pass\n")
    result = collect_in(tmp_path, "--scenario=absent")
    assert result.returncode == pytest.ExitCode.USAGE_ERROR
    assert "ERROR: --scenario 'absent': no collected scenario has that id" in result.stderr
