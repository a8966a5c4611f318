"""`make` and `.ci/run` propagate failures, pass settings on, and always clean up."""

import configparser
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import NamedTuple

import pytest

from builds import commit, run_checked
from fakes import ROOT
from fakes.programs import script
from swarmdrill._internal.base.settings import OPTIONS

# The call that most targets make first.
SETUP_CALL = "python -m swarmdrill._internal.host.setup"
TEST_SUITES = "lint,types,unit,core"
INTEGRATION_SUITES = "images,site,slow,sessions,package,programs,lab,judge"
HOST_SUITES = "images,site,slow,sessions,package,programs"
# The tox environments of each stage of .ci/run.
STAGES = [TEST_SUITES, HOST_SUITES, "images,lab", "images,judge", "fresh"]
# The fake tools append a line to the file $CALLS, and fail if their command is in the comma-separated list $FAIL.
# A setting is a make variable such as N=2 (the number of clusters), which the Makefile exports as SWARMDRILL_N=2.
# The fake tox logs "tox ENVIRONMENTS ARGUMENTS SETTINGS". Without arguments, two spaces precede the settings.
TOX = """#!/bin/sh
while [ "$1" != -e ]; do shift; done
env=$2; shift 2
echo "tox $env $*" "$(env | grep ^SWARMDRILL_ | sort | tr '\\n' ' ')" >> "$CALLS"
case ,$FAIL, in *,$env,*) exit 7;; esac
"""
# The fake Python's commands are "setup" (SETUP_CALL) and "remove" (`-m fresh --remove`, a part of `make clean`).
PYTHON = """#!/bin/sh
[ "$1" != .ci/count ] || exec python3 "$@"
if [ "$3" = --can-serve ]; then printf %s "$CANNOT_SERVE" >&2; exec test -z "$CANNOT_SERVE"; fi
echo "python $*" >> "$CALLS"
case ",$FAIL, $*" in *,setup,*setup | *,remove,*--remove) exit 2;; esac
"""
# The fake swarmdrill's command is its first argument.
SWARMDRILL = '#!/bin/sh\necho "swarmdrill $*" >> "$CALLS"\ncase ,$FAIL, in *,$1,*) exit 9;; esac\n'
# The fake launcher runs the inner make on this host, with the fake Python.
LAUNCHER = """echo "launcher $1" >> "$CALLS"
case ,$FAIL, in *,launcher,*) exit 3;; esac
if [ "$1" = --exec ]; then shift; exec "$@" PYTHON=.venv/bin/python; fi
"""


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
    (tmp_path / "container").mkdir()
    script(tmp_path / "container" / "swarmdrill", LAUNCHER)
    (tmp_path / ".swarmdrill").mkdir()
    return tmp_path


class Result(NamedTuple):
    status: int
    calls: list[str]  # of the fake tools, in all commands that the test has run so far
    output: str


def run(checkout: Path, *command: str, **variables: str) -> Result:
    """Run a command in the checkout, with these environment variables. `FAIL` names the fake calls that must fail."""
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("SWARMDRILL_", "MAKE", "CI_"))}
    process = subprocess.run(
        command,
        cwd=checkout,
        env={**inherited, "PYTHON": ".venv/bin/python", "CALLS": str(checkout / "calls"), **variables},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    calls = checkout / "calls"
    lines = calls.read_text().splitlines() if calls.exists() else []
    return Result(process.returncode, [line.rstrip() for line in lines], process.stdout)


def test_make_alone_lists_every_target(checkout: Path) -> None:
    status, calls, output = run(checkout, "make")
    assert (status, calls) == (0, [])
    users, maintainers = (set(re.findall(r"^  (\S+)", part, re.M)) for part in output.split("To maintain"))
    assert users == {"help", "setup", "quickstart", "scenarios", "scenarios-vm", "report", "claims", "clean"}
    assert {"test", "nightly", "messages", "lock"} <= maintainers
    assert not maintainers & users


def test_a_drill_sets_up_and_runs_the_scenarios(checkout: Path) -> None:
    """By default it runs as many clusters in parallel as this host can hold."""
    result = run(checkout, "make", "scenarios")
    assert result.status == 0
    assert result.calls == [SETUP_CALL, "tox scenarios  SWARMDRILL_N=auto"]


def test_plain_quickstart_builds_the_node_image_during_setup(checkout: Path) -> None:
    calls = run(checkout, "make", "quickstart").calls
    assert calls == ["python -m swarmdrill._internal.cli.host.quick_setup", "swarmdrill scenarios --quick"]


def test_quickstart_sets_up_and_runs_the_quick_drill(checkout: Path) -> None:
    calls = [SETUP_CALL, "swarmdrill scenarios --quick -v"]
    result = run(checkout, "make", "quickstart", "ARGS=-v")
    assert result.status == 0
    assert result.calls == calls
    assert run(checkout, "make", "quickstart", FAIL="scenarios").status != 0


@pytest.mark.parametrize(
    ("variables", "reason"),
    [
        ({"CANNOT_SERVE": "This host's `apt` has no #vagrant."}, "This host's `apt` has no #vagrant."),
        ({"PYTHON": "python9"}, "This host has no python9, which setup needs."),
        ({"SWARMDRILL_CONTAINER": "yes"}, "CONTAINER=yes is set."),
    ],
)
def test_quickstart_falls_back_to_the_container_and_says_why(checkout: Path, variables: dict, reason: str) -> None:
    status, calls, output = run(checkout, "make", "quickstart", "ARGS=-k 'a b'", **variables)
    assert (status, calls) == (0, ["launcher --exec", SETUP_CALL, "swarmdrill scenarios --quick -k a b"])
    assert output.startswith(f"{reason}\nRunning `make quickstart` in a privileged container")


@pytest.mark.parametrize(
    ("programs", "prints_commands"),
    [(["apt-get"], True), (["apt-get", "python3"], True), (["apt-get", "docker"], False), ([], False)],
    ids=["no Python", "Debian's Python", "Docker", "not Debian"],
)
def test_debian_without_python_or_docker_gets_the_commands(
    checkout: Path, programs: list[str], prints_commands: bool
) -> None:
    (path := checkout / "bin").mkdir()
    (path / "make").symlink_to(str(shutil.which("make")))
    for name in programs:
        script(path / name, "echo too old >&2; exit 1")
    status, calls, output = run(checkout, "make", "quickstart", PATH=str(path), PYTHON="python3", FAIL="launcher")
    assert status != 0
    assert ("\n  container/install-runtimes\n  make quickstart\n" in output) is prints_commands
    assert calls == ([] if prints_commands else ["launcher --exec"])


def test_settings_and_failures_pass_through_the_container(checkout: Path) -> None:
    status, calls, _ = run(checkout, "make", "scenarios", "CONTAINER=yes", "N=3", FAIL="scenarios")
    assert status != 0
    assert calls == ["launcher --exec", SETUP_CALL, "tox scenarios  SWARMDRILL_N=3"]


@pytest.mark.parametrize("words", [("setup", "CONTAINER=no"), ("setup", "PROVIDER=libvirt"), ("scenarios-vm",)])
def test_container_is_not_used_when_refused_or_for_virtual_machines(checkout: Path, words: tuple[str, ...]) -> None:
    assert run(checkout, "make", *words, CANNOT_SERVE="No Vagrant.").calls[0] == SETUP_CALL


def test_clean_removes_a_container_that_was_used_and_accepts_the_kept_keys(checkout: Path) -> None:
    shutil.rmtree(checkout / ".venv")
    (checkout / ".swarmdrill" / "keys").mkdir()
    assert run(checkout, "make", "clean")[:2] == (0, [])
    (checkout / "container" / ".used").touch()
    assert run(checkout, "make", "clean")[:2] == (0, ["launcher clean"])
    assert run(checkout, "make", "clean", FAIL="launcher").status != 0


def test_check_runs_lint_types_and_unit_tests(checkout: Path) -> None:
    result = run(checkout, "make", "check")
    assert result.status == 0
    assert result.calls == [SETUP_CALL, "tox lint,types,unit"]


def test_claims_target_calls_tox(checkout: Path) -> None:
    calls = run(checkout, "make", "claims", "ARGS=--out=pages").calls
    assert calls == [SETUP_CALL, "tox claims -- --out=pages"]


def test_make_bench_passes_the_number_of_rounds(checkout: Path) -> None:
    _setup_call, tox_call = run(checkout, "make", "bench", "N=9", "ARGS=--docs").calls
    assert tox_call.startswith("tox bench -- --rounds=9 --docs")


def test_make_bench_passes_no_arguments_by_default(checkout: Path) -> None:
    _setup_call, tox_call = run(checkout, "make", "bench").calls
    without_settings, _, _ = tox_call.partition(" SWARMDRILL_")
    assert without_settings == "tox bench"


def test_only_non_empty_settings_are_exported(checkout: Path) -> None:
    _setup_call, tox_call = run(checkout, "make", "scenarios", "ENGINE=28.5.2", "N=2", "KEEP=", "ARGS=-k quorum").calls
    assert tox_call == "tox scenarios -- -k quorum SWARMDRILL_ENGINE=28.5.2 SWARMDRILL_N=2"


def test_every_setting_is_exported(checkout: Path) -> None:
    settings = [f"{option.name.upper()}=x y" for option in OPTIONS]
    _setup_call, tox_call = run(checkout, "make", "scenarios", *settings).calls
    exported = sorted([*(f"SWARMDRILL_{option.name.upper()}=x y" for option in OPTIONS), "SWARMDRILL_N=auto"])
    assert tox_call.endswith(" ".join(exported))


def test_path_with_special_characters_is_exported_unchanged(checkout: Path) -> None:
    _setup_call, tox_call = run(checkout, "make", "scenarios", "REPORTS_DIR=a#b$c 'Übung' \"4\"").calls
    assert tox_call.endswith("SWARMDRILL_REPORTS_DIR=a#b$c 'Übung' \"4\"")


def test_unknown_setting_is_rejected(checkout: Path) -> None:
    status, calls, output = run(checkout, "make", "scenarios", "EXAMPLE=50")
    assert (status, calls) == (2, [])
    assert "there is no setting EXAMPLE; there are PROVIDER " in output


def test_environment_variables_are_not_treated_as_settings(checkout: Path) -> None:
    environment = {"REGISTRY": "their own", "ENGINE": "diesel", "ARGS": "--only=catalogue"}
    _setup_call, tox_call = run(checkout, "make", "scenarios", **environment).calls
    assert tox_call == "tox scenarios  SWARMDRILL_N=auto"


def test_repeat_and_cluster_count_are_exported(checkout: Path) -> None:
    _setup_call, tox_call = run(checkout, "make", "scenarios", "REPEAT=20", "N=3").calls
    assert tox_call == "tox scenarios  SWARMDRILL_N=3 SWARMDRILL_REPEAT=20"


@pytest.mark.parametrize(
    ("fail", "called"),
    [
        ("setup", [SETUP_CALL]),
        ("scenarios", [SETUP_CALL, "tox scenarios  SWARMDRILL_N=auto"]),
    ],
)
def test_make_drill_fails_if_setup_or_scenarios_fail(checkout: Path, fail: str, called: list[str]) -> None:
    result = run(checkout, "make", "scenarios", FAIL=fail)
    assert result.status == 2
    assert result.calls == called


@pytest.mark.parametrize(("target", "suites"), [("test", TEST_SUITES), ("integration", INTEGRATION_SUITES)])
def test_the_suites_always_use_containers(checkout: Path, target: str, suites: str) -> None:
    calls = run(checkout, "make", target, SWARMDRILL_PROVIDER="libvirt").calls
    assert calls == [SETUP_CALL, f"tox {suites}  SWARMDRILL_N=2 SWARMDRILL_PROVIDER=docker"]


@pytest.mark.parametrize(
    ("suites", "tox_status", "total", "passes"),
    [("unit core", 0, 2, True), ("unit core", 1, 2, False), ("unit", 0, 1, False)],
    ids=["all pass", "lint fails", "a suite wrote nothing"],
)
def test_make_test_ends_with_the_total_of_this_run(checkout, suites, tox_status, total, passes):
    (checkout / "reports/junit").mkdir(parents=True)
    for earlier in ("core.xml", "lab.xml"):
        (checkout / "reports/junit" / earlier).write_text(PASSING_JUNIT)
        os.utime(checkout / "reports/junit" / earlier, (1, 1))
    results = f"for s in {suites}; do echo '{PASSING_JUNIT}' > reports/junit/$s.xml; done"
    (checkout / ".venv/bin/tox").write_text(f"{TOX}{results}\nexit {tox_status}\n")
    status, _, output = run(checkout, "make", "test")
    assert (status == 0) is passes
    assert output.splitlines()[-1 if passes else -2] == f"{total} passed, 0 failed"


def test_make_test_repeats_the_conclusions_of_this_run_only(checkout: Path) -> None:
    conclusions = checkout / "reports/junit/core.txt"
    conclusions.parent.mkdir(parents=True)
    conclusions.write_text("An earlier answer.\n")
    os.utime(conclusions, (1, 1))
    assert "answer" not in run(checkout, "make", "test").output
    (checkout / ".venv/bin/tox").write_text(f"{TOX}echo A new answer. > reports/junit/core.txt\n")
    assert "A new answer." in run(checkout, "make", "test").output


def test_suites_with_labs_run_alone() -> None:
    """Any overlap would boot too many labs, or starve them of processor time."""
    tox = configparser.ConfigParser(interpolation=None)
    tox.read(ROOT / "tox.ini", encoding="utf-8")

    def predecessors(suite: str) -> set[str]:
        direct = re.findall(r"\w+", tox[f"testenv:{suite}"].get("depends", ""))
        return set(direct).union(*map(predecessors, direct))

    before_labs = set(f"lint,types,unit,{INTEGRATION_SUITES}".split(",")) - {"lab", "judge"}
    assert predecessors("lab") == before_labs
    assert predecessors("judge") == before_labs | {"lab"}


def test_make_clean_leaves_state_directory_removal_to_swarmdrill(checkout: Path) -> None:
    """Only swarmdrill knows what is safe to delete, and the fake one deletes nothing."""
    for fail in ("clean", "remove"):
        assert run(checkout, "make", "clean", FAIL=fail).status != 0
    status, calls, _ = run(checkout, "make", "clean")
    assert (status, calls[-2:]) == (0, ["python -m fresh --remove", "swarmdrill clean"])
    assert (checkout / ".swarmdrill").exists()
    assert (checkout / ".venv").exists()


@pytest.mark.parametrize("state_dir_source", ["usual", "environment", "tox.ini"])
def test_clean_without_a_venv_deletes_nothing_and_explains_why(checkout: Path, state_dir_source: str) -> None:
    """The state directory is the usual one, or is set by an environment variable or by tox.ini."""
    shutil.rmtree(checkout / ".venv")
    shutil.rmtree(checkout / ".swarmdrill")
    tox_ini = "[pytest]\nswarmdrill_state_dir = kept here\n" if state_dir_source == "tox.ini" else ""
    (checkout / "tox.ini").write_text(tox_ini)
    variables = {"SWARMDRILL_STATE_DIR": "kept here"} if state_dir_source == "environment" else {}
    assert run(checkout, "make", "clean", **variables) == Result(status=0, calls=[], output=""), "nothing to clean yet"
    name = ".swarmdrill" if state_dir_source == "usual" else "kept here"
    users_file = checkout / name / "labs" / "default" / "thesis.txt"
    users_file.parent.mkdir(parents=True)
    users_file.touch()
    status, _, output = run(checkout, "make", "clean", **variables)
    assert status != 0
    assert output.splitlines()[0] == (
        f"{name} stays: without .venv nothing here can tell what may go; run make setup, then make clean"
    )
    assert users_file.exists()


def test_the_makefile_itself_removes_nothing() -> None:
    assert not re.search(r"\brm\b|\brmdir\b|-delete\b", (ROOT / "Makefile").read_text(encoding="utf-8"))


CLEANUP_CALLS = ["python -m fresh --remove", "swarmdrill clean"]
CI_SCRIPT = (ROOT / ".ci" / "run").read_text(encoding="utf-8")
REQUIRED_SUITES = " ".join(re.findall(r"^stage \S+ \S+ \d+m (.*) \|\|", CI_SCRIPT, re.MULTILINE)).split()
PASSING_JUNIT = '<testsuite time="9000"><testcase name="a"/></testsuite>'


def run_ci(checkout: Path, after_tox: str = "", stages: str = "", **variables: str) -> Result:
    """Run .ci/run with a fake tox that passes one test in every suite, and then runs the shell command `after_tox`."""
    suites = " ".join(REQUIRED_SUITES)
    results = f"mkdir -p reports/junit; for s in {suites}; do echo '{PASSING_JUNIT}' > reports/junit/$s.xml; done"
    (checkout / ".venv" / "bin" / "tox").write_text(f"{TOX}{results}\n{after_tox}\n")
    run_checked("git", "init", "--quiet", cwd=checkout)
    commit(checkout, "Add the scripts")
    (checkout / "reports" / "junit").mkdir(parents=True)
    (checkout / "reports" / "junit" / "old.xml").write_text(PASSING_JUNIT)  # a leftover, which must not be counted
    (checkout / "tmp").mkdir()
    # With these programs on the path, .ci/run installs nothing on this host.
    (checkout / "bin").mkdir()
    script(checkout / "bin" / "jq", "exit 1")
    script(checkout / "bin" / "shellcheck", "exit 1")
    script(checkout / "bin" / "sqlite3", "exit 1")
    script(checkout / "bin" / "rsync", "exit 1")
    variables.setdefault("PATH", f"{checkout / 'bin'}:{os.environ['PATH']}")
    # `exec` keeps the shell's pid, so `after_tox` can signal .ci/run through $CI_PID.
    return run(checkout, "sh", "-c", f"CI_PID=$$ exec bash .ci/run {stages}", TMPDIR=str(checkout / "tmp"), **variables)


def tox_environments(calls: list[str]) -> list[str]:
    return [call.split()[1] for call in calls if call.startswith("tox ")]


@pytest.mark.parametrize("fail", ["", *STAGES, "setup", "remove", "clean"])
def test_ci_always_cleans_up_and_ends_with_the_number_of_passed_tests(checkout: Path, fail: str) -> None:
    """Only a failure of setup or of the first two stages skips the later ones."""
    status, calls, output = run_ci(checkout, FAIL=fail)
    should_pass = fail == ""
    assert (status == 0) is should_pass, output
    assert calls[-2:] == CLEANUP_CALLS
    started = {"setup": 0, TEST_SUITES: 1, HOST_SUITES: 2}.get(fail, len(STAGES))
    assert tox_environments(calls) == STAGES[:started]
    passed = 0 if fail in ("setup", TEST_SUITES) else len(REQUIRED_SUITES)
    assert output.splitlines()[-1] == f"{passed} passed, 0 failed"
    # .ci/run works in a clone below $TMPDIR. It keeps the clone only if the cleanup failed and must be repeated.
    is_clone_left = any((checkout / "tmp").iterdir())
    assert is_clone_left is (fail in ("remove", "clean"))


def test_ci_runs_each_suite_of_make_test_and_make_integration_once(checkout: Path) -> None:
    environments = ",".join(tox_environments(run_ci(checkout).calls)).split(",")
    expected = set(f"{TEST_SUITES},{INTEGRATION_SUITES},fresh".split(",")) - {"images"}
    assert sorted(each for each in environments if each != "images") == sorted(expected)


def test_ci_runs_and_requires_only_the_named_stages(checkout: Path) -> None:
    status, calls, output = run_ci(checkout, after_tox="rm reports/junit/lab.xml", stages="fresh host fresh")
    assert status == 0, output
    assert tox_environments(calls) == [HOST_SUITES, "fresh"]


@pytest.mark.parametrize("stages", ["test lba", "''", "'test host'", "'*'", "--help"])
def test_ci_refuses_an_unknown_stage_before_it_changes_anything(checkout: Path, stages: str) -> None:
    status, calls, output = run_ci(checkout, stages=stages)
    assert (status, calls) == (2, [])
    assert "the stages are: test host lab verdicts fresh" in output
    assert (checkout / "reports/junit/old.xml").exists()


def test_ci_runs_in_a_path_with_a_space_and_reports_durations(checkout: Path) -> None:
    status, _, output = run_ci(checkout, after_tox="pwd -P > reports/where")
    assert status == 0
    assert " " in Path((checkout / "reports" / "where").read_text(encoding="utf-8")).name
    stages = re.findall(r"^make (\S+): \d+ s, ok$", output, re.MULTILINE)
    assert stages == ["setup", "test", "ci-host", "ci-lab", "ci-verdicts", "fresh", "clean"]
    assert "suite lab (9000 s): 1 passed, 0 failed" in output


def test_ci_fails_when_a_suite_ran_nothing(checkout: Path) -> None:
    status, _, output = run_ci(checkout, after_tox="rm reports/junit/lab.xml")
    assert status == 2  # from `make ci-lab`
    assert output.splitlines()[-2:] == ["suite lab ran no test", f"{len(REQUIRED_SUITES) - 1} passed, 0 failed"]


def test_ci_ends_a_stage_that_hangs(checkout: Path) -> None:
    status, calls, output = run_ci(checkout, after_tox='[ "$env" != fresh ] || exec sleep 600', CI_STAGE_TIMEOUT="5s")
    assert status == 124  # the exit status of `timeout`
    assert calls[-2:] == CLEANUP_CALLS
    assert re.search(r"^make fresh: \d+ s, FAILED: timed out after 5s", output, re.MULTILINE)


def test_cancelled_ci_ends_its_stage_and_cleans(checkout: Path) -> None:
    status, calls, output = run_ci(checkout, after_tox='kill -TERM "$CI_PID"; exec sleep 600')
    assert status == 143  # ended by SIGTERM
    assert calls[-2:] == CLEANUP_CALLS
    assert "== make fresh" not in output
