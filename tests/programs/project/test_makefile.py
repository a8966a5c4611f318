"""What `make` and `.ci/run` promise: failures come through, settings are handed on, cleaning happens."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from builds import commit, well
from pretended import ROOT
from swarmdrill.base.settings import OPTIONS

# Says what it was asked with which settings; fails for the environments named in $FAIL.
TOX = """#!/bin/sh
while [ "$1" != -e ]; do shift; done
env=$2; shift 2
echo "tox $env $*" "$(env | grep ^SWARMDRILL_ | sort | tr '\\n' ' ')" >> "$CALLS"
case ,$FAIL, in *,$env,*) exit 7;; esac
"""
PYTHON = """#!/bin/sh
echo "python $*" >> "$CALLS"
case ",$FAIL, $*" in *,setup,*setup | *,remove,*--remove) exit 2;; esac
"""
SWARMDRILL = '#!/bin/sh\necho "swarmdrill $*" >> "$CALLS"\ncase ,$FAIL, in *,$1,*) exit 9;; esac\n'


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The Makefile and CI scripts with pretended tools."""
    shutil.copy(ROOT / "Makefile", tmp_path)
    shutil.copytree(ROOT / ".ci", tmp_path / ".ci")
    (tmp_path / ".venv" / "bin").mkdir(parents=True)
    for name, text in (("tox", TOX), ("swarmdrill", SWARMDRILL), ("python", PYTHON)):
        program = tmp_path / ".venv" / "bin" / name
        program.write_text(text)
        program.chmod(0o755)
    (tmp_path / ".swarmdrill").mkdir()
    return tmp_path


def run(checkout: Path, *command: str, **variables: str) -> tuple[int, list[str], str]:
    """Exit status, what was called, and what was printed."""
    clean = {key: value for key, value in os.environ.items() if not key.startswith(("SWARMDRILL_", "MAKE", "CI_"))}
    done = subprocess.run(
        command,
        cwd=checkout,
        env={**clean, "PYTHON": ".venv/bin/python", "CALLS": str(checkout / "calls"), **variables},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    calls = checkout / "calls"
    lines = calls.read_text().splitlines() if calls.exists() else []
    return done.returncode, [line.rstrip() for line in lines], done.stdout


def test_make_alone_lists_every_target(checkout: Path) -> None:
    status, calls, said = run(checkout, "make")
    assert (status, calls) == (0, [])
    targets = {line.split()[0] for line in said.splitlines()[1:]}
    assert {"help", "setup", "drill", "test", "scenarios", "report", "claims", "clean", "lock"} <= targets


def test_a_drill_sets_up_and_runs_the_scenarios(checkout: Path) -> None:
    """As many clusters side by side as this host carries."""
    assert run(checkout, "make", "drill")[:2] == (0, ["python -m swarmdrill.setup", "tox scenarios  SWARMDRILL_N=auto"])


def test_quickstart_sets_up_and_runs_the_quick_drill(checkout: Path) -> None:
    calls = ["python -m swarmdrill.setup", "swarmdrill drill --quick -v"]
    assert run(checkout, "make", "quickstart", "ARGS=-v")[:2] == (0, calls)
    assert run(checkout, "make", "quickstart", FAIL="drill")[0] != 0


def test_check_runs_lint_types_and_unit_tests(checkout: Path) -> None:
    assert run(checkout, "make", "check")[:2] == (0, ["python -m swarmdrill.setup", "tox lint,types,unit"])


def test_the_claims_are_written_by_tox(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "claims", "ARGS=--docs")
    assert calls == ["python -m swarmdrill.setup", "tox claims -- --docs"]


def test_a_base_and_the_rounds_are_handed_on_to_the_bench(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "bench", "BASE=decbe5f", "N=9", "ARGS=--docs")
    assert calls[1].startswith("tox bench -- --base=decbe5f --rounds=9 --docs")
    assert run(checkout, "make", "bench")[1][3].split(" SWARM")[0] == "tox bench"


def test_settings_are_handed_on_only_when_given(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", "ENGINE=28.5.2", "N=2", "KEEP=", "ARGS=-k quorum")
    assert calls[1] == "tox scenarios -- -k quorum SWARMDRILL_ENGINE=28.5.2 SWARMDRILL_N=2"


def test_every_setting_is_handed_on(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", *(f"{option.name.upper()}=x y" for option in OPTIONS))
    told = sorted([*(f"SWARMDRILL_{option.name.upper()}=x y" for option in OPTIONS), "SWARMDRILL_N=auto"])
    assert calls[1].endswith(" ".join(told))


def test_a_path_is_handed_on_as_it_was_typed(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", "REPORTS_DIR=a#b$c 'Übung' \"4\"")
    assert calls[1].endswith("SWARMDRILL_REPORTS_DIR=a#b$c 'Übung' \"4\"")


def test_a_setting_that_there_is_not_is_refused(checkout: Path) -> None:
    status, calls, said = run(checkout, "make", "scenarios", "EXAMPLE=50")
    assert (status, calls) == (2, [])
    assert "there is no setting EXAMPLE; there are PROVIDER " in said


def test_a_variable_of_the_environment_is_no_setting(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", REGISTRY="their own", ENGINE="diesel", ARGS="--only=catalogue")
    assert calls[1] == "tox scenarios  SWARMDRILL_N=auto"


@pytest.mark.parametrize("target", ["scenarios", "drill"])
def test_trials_and_the_number_of_clusters_are_handed_on(checkout: Path, target: str) -> None:
    _, calls, _ = run(checkout, "make", target, "REPEAT=20", "N=3")
    assert calls[1] == "tox scenarios  SWARMDRILL_N=3 SWARMDRILL_REPEAT=20"


@pytest.mark.parametrize(
    ("fail", "called"),
    [
        ("setup", ["python -m swarmdrill.setup"]),
        ("scenarios", ["python -m swarmdrill.setup", "tox scenarios  SWARMDRILL_N=auto"]),
    ],
)
def test_a_drill_that_fails_says_so(checkout: Path, fail: str, called: list[str]) -> None:
    assert run(checkout, "make", "drill", FAIL=fail)[:2] == (2, called)


def test_the_tests_run_on_containers_whatever_was_set(checkout: Path) -> None:
    status, calls, _ = run(checkout, "make", "test", SWARMDRILL_PROVIDER="libvirt")
    assert status == 0
    assert (
        calls[-1]
        == "tox lint,types,unit,sessions,package,programs,lab,judge,chosen  SWARMDRILL_N=4 SWARMDRILL_PROVIDER=docker"
    )


def test_cleaning_leaves_the_state_directory_to_the_product(checkout: Path) -> None:
    """It alone knows what may go: the one that is pretended here removes nothing."""
    for fail in ("clean", "remove"):
        assert run(checkout, "make", "clean", FAIL=fail)[0] != 0
    status, calls, _ = run(checkout, "make", "clean")
    assert (status, calls[-2:]) == (0, ["python -m fresh --remove", "swarmdrill clean"])
    assert (checkout / ".swarmdrill").exists()
    assert (checkout / ".venv").exists()


@pytest.mark.parametrize("where", ["usual", "environment", "tox.ini"])
def test_cleaning_without_an_environment_deletes_nothing_and_says_so(checkout: Path, where: str) -> None:
    shutil.rmtree(checkout / ".venv")
    shutil.rmtree(checkout / ".swarmdrill")
    (checkout / "tox.ini").write_text("[pytest]\nswarmdrill_state_dir = kept here\n" if where == "tox.ini" else "")
    variables = {"SWARMDRILL_STATE_DIR": "kept here"} if where == "environment" else {}
    assert run(checkout, "make", "clean", **variables) == (0, [], ""), "there is nothing that could be cleaned"
    name = ".swarmdrill" if where == "usual" else "kept here"
    thesis = checkout / name / "labs" / "default" / "thesis.txt"
    thesis.parent.mkdir(parents=True)
    thesis.touch()
    status, _, said = run(checkout, "make", "clean", **variables)
    assert status != 0
    assert said.splitlines()[0] == (
        f"{name} stays: without .venv nothing here can tell what may go; run make setup, then make clean"
    )
    assert thesis.exists()


def test_the_makefile_itself_removes_nothing() -> None:
    assert not re.search(r"\brm\b|\brmdir\b|-delete\b", (ROOT / "Makefile").read_text(encoding="utf-8"))


ALL_SUITES = "lint,types,unit,sessions,package,programs,lab,judge,chosen"
CLEANUP = ["python -m fresh --remove", "swarmdrill clean"]
SUITES = re.search(r"^suites=\((.*)\)$", (ROOT / ".ci" / "run").read_text(encoding="utf-8"), re.MULTILINE)[1].split()
RESULT = '<testsuite time="9000"><testcase name="a"/></testsuite>'


def ci(checkout: Path, then: str = "", **variables: str) -> tuple[int, list[str], str]:
    """Run .ci/run with a tox that passes one test in every suite and `then` runs a shell command."""
    results = f"mkdir -p reports/junit; for s in {' '.join(SUITES)}; do echo '{RESULT}' > reports/junit/$s.xml; done"
    (checkout / ".venv" / "bin" / "tox").write_text(f"{TOX}{results}\n{then}\n")
    well("git", "init", "--quiet", cwd=checkout)
    commit(checkout, "Add the scripts")
    (checkout / "reports" / "junit").mkdir(parents=True)
    (checkout / "reports" / "junit" / "old.xml").write_text(RESULT)
    (checkout / "tmp").mkdir()
    return run(checkout, "sh", "-c", "CI_PID=$$ exec bash .ci/run", TMPDIR=str(checkout / "tmp"), **variables)


@pytest.mark.parametrize("fail", ["", ALL_SUITES, "fresh", "setup", "remove", "clean"])
def test_ci_always_cleans_and_ends_with_the_count(checkout: Path, fail: str) -> None:
    status, calls, said = ci(checkout, FAIL=fail)
    assert bool(status) is bool(fail), said
    assert calls[-2:] == CLEANUP
    tried = [call.split()[1] for call in calls if call.startswith("tox ")]
    assert tried == ([] if fail == "setup" else [ALL_SUITES, "fresh"]), "one failure hides another"
    assert said.splitlines()[-1] == f"{0 if fail == 'setup' else len(SUITES)} passed, 0 failed"
    assert any((checkout / "tmp").iterdir()) is (fail in ("remove", "clean")), "the clone stays only to clean again"


def test_ci_runs_in_a_path_with_a_space_and_reports_durations(checkout: Path) -> None:
    status, _, said = ci(checkout, "pwd -P > reports/where")
    assert status == 0
    assert " " in Path((checkout / "reports" / "where").read_text(encoding="utf-8")).name
    assert re.findall(r"^make (\w+): \d+ s, ok$", said, re.MULTILINE) == ["setup", "test", "fresh", "clean"]
    assert "suite lab (9000 s): 1 passed, 0 failed" in said


def test_ci_fails_when_a_suite_ran_nothing(checkout: Path) -> None:
    status, _, said = ci(checkout, "rm reports/junit/lab.xml")
    assert status == 1
    assert said.splitlines()[-2:] == ["suite lab ran no test", f"{len(SUITES) - 1} passed, 0 failed"]


def test_ci_ends_a_stage_that_hangs(checkout: Path) -> None:
    status, calls, said = ci(checkout, '[ "$env" != fresh ] || exec sleep 600', CI_STAGE_TIMEOUT="5s")
    assert (status, calls[-2:]) == (124, CLEANUP)
    assert re.search(r"^make fresh: \d+ s, FAILED: timed out after 5s", said, re.MULTILINE)


def test_cancelled_ci_ends_its_stage_and_cleans(checkout: Path) -> None:
    status, calls, said = ci(checkout, 'kill -TERM "$CI_PID"; exec sleep 600')
    assert (status, calls[-2:]) == (143, CLEANUP)
    assert "== make fresh" not in said
