"""`make` and `.ci/run` propagate failures, pass settings on, and always clean up."""

import configparser
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from builds import commit, run_checked
from fakes import ROOT
from swarmdrill._internal.base.settings import OPTIONS

ALL_SUITES = "lint,types,images,unit,sessions,package,programs,lab,judge,chosen"
# A fake tox that logs its arguments and settings, and fails for the environments in $FAIL.
TOX = """#!/bin/sh
while [ "$1" != -e ]; do shift; done
env=$2; shift 2
echo "tox $env $*" "$(env | grep ^SWARMDRILL_ | sort | tr '\\n' ' ')" >> "$CALLS"
case ,$FAIL, in *,$env,*) exit 7;; esac
"""
# A fake Python and a fake swarmdrill, which log their arguments and fail for the commands in $FAIL.
PYTHON = """#!/bin/sh
echo "python $*" >> "$CALLS"
case ",$FAIL, $*" in *,setup,*setup | *,remove,*--remove) exit 2;; esac
"""
SWARMDRILL = '#!/bin/sh\necho "swarmdrill $*" >> "$CALLS"\ncase ,$FAIL, in *,$1,*) exit 9;; esac\n'


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The Makefile and CI scripts with fake tools."""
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
    """Run a command. Return its exit status, the fake tools' calls, and its output."""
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
    status, calls, output = run(checkout, "make")
    assert (status, calls) == (0, [])
    targets = {line.split()[0] for line in output.splitlines()[1:]}
    assert {"help", "setup", "drill", "test", "scenarios", "report", "claims", "clean", "lock"} <= targets


def test_a_drill_sets_up_and_runs_the_scenarios(checkout: Path) -> None:
    """By default it runs as many clusters in parallel as this host can hold."""
    assert run(checkout, "make", "drill")[:2] == (
        0,
        ["python -m swarmdrill._internal.host.setup", "tox scenarios  SWARMDRILL_N=auto"],
    )


def test_quickstart_sets_up_and_runs_the_quick_drill(checkout: Path) -> None:
    calls = ["python -m swarmdrill._internal.host.setup", "swarmdrill drill --quick -v"]
    assert run(checkout, "make", "quickstart", "ARGS=-v")[:2] == (0, calls)
    assert run(checkout, "make", "quickstart", FAIL="drill")[0] != 0


def test_check_runs_lint_types_and_unit_tests(checkout: Path) -> None:
    assert run(checkout, "make", "check")[:2] == (
        0,
        ["python -m swarmdrill._internal.host.setup", "tox lint,types,unit"],
    )


def test_claims_target_calls_tox(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "claims", "ARGS=--docs")
    assert calls == ["python -m swarmdrill._internal.host.setup", "tox claims -- --docs"]


def test_make_bench_passes_the_base_commit_and_the_number_of_rounds(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "bench", "BASE=decbe5f", "N=9", "ARGS=--docs")
    assert calls[1].startswith("tox bench -- --base=decbe5f --rounds=9 --docs")
    # The log accumulates over both runs, so this is the fourth call. The exported settings are cut off.
    assert run(checkout, "make", "bench")[1][3].split(" SWARM")[0] == "tox bench"


def test_only_non_empty_settings_are_exported(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", "ENGINE=28.5.2", "N=2", "KEEP=", "ARGS=-k quorum")
    assert calls[1] == "tox scenarios -- -k quorum SWARMDRILL_ENGINE=28.5.2 SWARMDRILL_N=2"


def test_every_setting_is_exported(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", *(f"{option.name.upper()}=x y" for option in OPTIONS))
    exported = sorted([*(f"SWARMDRILL_{option.name.upper()}=x y" for option in OPTIONS), "SWARMDRILL_N=auto"])
    assert calls[1].endswith(" ".join(exported))


def test_path_with_special_characters_is_exported_unchanged(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", "REPORTS_DIR=a#b$c 'Übung' \"4\"")
    assert calls[1].endswith("SWARMDRILL_REPORTS_DIR=a#b$c 'Übung' \"4\"")


def test_unknown_setting_is_rejected(checkout: Path) -> None:
    status, calls, output = run(checkout, "make", "scenarios", "EXAMPLE=50")
    assert (status, calls) == (2, [])
    assert "there is no setting EXAMPLE; there are PROVIDER " in output


def test_environment_variables_are_not_treated_as_settings(checkout: Path) -> None:
    _, calls, _ = run(checkout, "make", "scenarios", REGISTRY="their own", ENGINE="diesel", ARGS="--only=catalogue")
    assert calls[1] == "tox scenarios  SWARMDRILL_N=auto"


@pytest.mark.parametrize("target", ["scenarios", "drill"])
def test_repeat_and_cluster_count_are_exported(checkout: Path, target: str) -> None:
    _, calls, _ = run(checkout, "make", target, "REPEAT=20", "N=3")
    assert calls[1] == "tox scenarios  SWARMDRILL_N=3 SWARMDRILL_REPEAT=20"


@pytest.mark.parametrize(
    ("fail", "called"),
    [
        ("setup", ["python -m swarmdrill._internal.host.setup"]),
        ("scenarios", ["python -m swarmdrill._internal.host.setup", "tox scenarios  SWARMDRILL_N=auto"]),
    ],
)
def test_make_drill_fails_if_setup_or_scenarios_fail(checkout: Path, fail: str, called: list[str]) -> None:
    assert run(checkout, "make", "drill", FAIL=fail)[:2] == (2, called)


def test_make_test_always_uses_containers(checkout: Path) -> None:
    status, calls, _ = run(checkout, "make", "test", SWARMDRILL_PROVIDER="libvirt")
    assert status == 0
    assert calls[-1] == f"tox {ALL_SUITES}  SWARMDRILL_N=2 SWARMDRILL_PROVIDER=docker"


def test_only_judge_and_chosen_run_beside_another_suite_with_labs() -> None:
    """Any other overlap would boot too many labs, or starve them of processor time."""
    tox = configparser.ConfigParser(interpolation=None)
    tox.read(ROOT / "tox.ini", encoding="utf-8")

    def predecessors(suite: str) -> set[str]:
        direct = re.findall(r"\w+", tox[f"testenv:{suite}"].get("depends", ""))
        return set(direct).union(*map(predecessors, direct))

    before_labs = set(ALL_SUITES.split(",")) - {"lab", "judge", "chosen"}
    assert predecessors("lab") == before_labs
    assert predecessors("judge") == predecessors("chosen") == before_labs | {"lab"}


def test_make_clean_leaves_state_directory_removal_to_swarmdrill(checkout: Path) -> None:
    """Only swarmdrill knows what is safe to delete, and the fake one deletes nothing."""
    for fail in ("clean", "remove"):
        assert run(checkout, "make", "clean", FAIL=fail)[0] != 0
    status, calls, _ = run(checkout, "make", "clean")
    assert (status, calls[-2:]) == (0, ["python -m fresh --remove", "swarmdrill clean"])
    assert (checkout / ".swarmdrill").exists()
    assert (checkout / ".venv").exists()


@pytest.mark.parametrize("where", ["usual", "environment", "tox.ini"])
def test_clean_without_a_venv_deletes_nothing_and_explains_why(checkout: Path, where: str) -> None:
    shutil.rmtree(checkout / ".venv")
    shutil.rmtree(checkout / ".swarmdrill")
    (checkout / "tox.ini").write_text("[pytest]\nswarmdrill_state_dir = kept here\n" if where == "tox.ini" else "")
    variables = {"SWARMDRILL_STATE_DIR": "kept here"} if where == "environment" else {}
    assert run(checkout, "make", "clean", **variables) == (0, [], ""), "there is nothing that could be cleaned"
    name = ".swarmdrill" if where == "usual" else "kept here"
    thesis = checkout / name / "labs" / "default" / "thesis.txt"
    thesis.parent.mkdir(parents=True)
    thesis.touch()
    status, _, output = run(checkout, "make", "clean", **variables)
    assert status != 0
    assert output.splitlines()[0] == (
        f"{name} stays: without .venv nothing here can tell what may go; run make setup, then make clean"
    )
    assert thesis.exists()


def test_the_makefile_itself_removes_nothing() -> None:
    assert not re.search(r"\brm\b|\brmdir\b|-delete\b", (ROOT / "Makefile").read_text(encoding="utf-8"))


CLEANUP = ["python -m fresh --remove", "swarmdrill clean"]
SUITES = re.search(r"^suites=\((.*)\)$", (ROOT / ".ci" / "run").read_text(encoding="utf-8"), re.MULTILINE)[1].split()
RESULT = '<testsuite time="9000"><testcase name="a"/></testsuite>'


def ci(checkout: Path, then: str = "", **variables: str) -> tuple[int, list[str], str]:
    """Run .ci/run with a fake tox that passes one test in every suite, and afterwards runs the shell command `then`."""
    results = f"mkdir -p reports/junit; for s in {' '.join(SUITES)}; do echo '{RESULT}' > reports/junit/$s.xml; done"
    (checkout / ".venv" / "bin" / "tox").write_text(f"{TOX}{results}\n{then}\n")
    run_checked("git", "init", "--quiet", cwd=checkout)
    commit(checkout, "Add the scripts")
    (checkout / "reports" / "junit").mkdir(parents=True)
    (checkout / "reports" / "junit" / "old.xml").write_text(RESULT)
    (checkout / "tmp").mkdir()
    return run(checkout, "sh", "-c", "CI_PID=$$ exec bash .ci/run", TMPDIR=str(checkout / "tmp"), **variables)


@pytest.mark.parametrize("fail", ["", ALL_SUITES, "fresh", "setup", "remove", "clean"])
def test_ci_always_cleans_up_and_ends_with_the_number_of_passed_tests(checkout: Path, fail: str) -> None:
    status, calls, output = ci(checkout, FAIL=fail)
    assert bool(status) is bool(fail), output
    assert calls[-2:] == CLEANUP
    environments = [call.split()[1] for call in calls if call.startswith("tox ")]
    assert environments == ([] if fail == "setup" else [ALL_SUITES, "fresh"]), "one failure hides another"
    assert output.splitlines()[-1] == f"{0 if fail == 'setup' else len(SUITES)} passed, 0 failed"
    assert any((checkout / "tmp").iterdir()) is (fail in ("remove", "clean")), "the clone stays only to clean again"


def test_ci_runs_in_a_path_with_a_space_and_reports_durations(checkout: Path) -> None:
    status, _, output = ci(checkout, "pwd -P > reports/where")
    assert status == 0
    assert " " in Path((checkout / "reports" / "where").read_text(encoding="utf-8")).name
    assert re.findall(r"^make (\w+): \d+ s, ok$", output, re.MULTILINE) == ["setup", "test", "fresh", "clean"]
    assert "suite lab (9000 s): 1 passed, 0 failed" in output


def test_ci_fails_when_a_suite_ran_nothing(checkout: Path) -> None:
    status, _, output = ci(checkout, "rm reports/junit/lab.xml")
    assert status == 1
    assert output.splitlines()[-2:] == ["suite lab ran no test", f"{len(SUITES) - 1} passed, 0 failed"]


def test_ci_ends_a_stage_that_hangs(checkout: Path) -> None:
    status, calls, output = ci(checkout, '[ "$env" != fresh ] || exec sleep 600', CI_STAGE_TIMEOUT="5s")
    assert (status, calls[-2:]) == (124, CLEANUP)
    assert re.search(r"^make fresh: \d+ s, FAILED: timed out after 5s", output, re.MULTILINE)


def test_cancelled_ci_ends_its_stage_and_cleans(checkout: Path) -> None:
    status, calls, output = ci(checkout, 'kill -TERM "$CI_PID"; exec sleep 600')
    assert (status, calls[-2:]) == (143, CLEANUP)
    assert "== make fresh" not in output
