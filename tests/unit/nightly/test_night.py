"""The nightly runner executes the steps, such as the lab tests, that its profile lists. These tests cover the steps'
results, the stored record of each night, and the site's page of those records.

A step ends "as expected" (passed), "red" (failed), "not possible" (the host lacks its provider), "cut off"
(interrupted), "partly run" (the time budget ended) or "not run".
"""

import dataclasses
import json
import signal
import sys
import time
from pathlib import Path
from typing import Literal

import pytest
from jsonschema import Draft202012Validator

from fakes import ROOT
from nightly import page, profile, record, runner, schemas
from nightly.budget import Budget, oldest_first
from nightly.profile import Step
from nightly.record import Counts, NightlyRun
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.reports.results.json_schema import serialize_schema
from swarmdrill._internal.reports.results.records import HostRecord

REPORT = "reports/junit/step.xml"
JUNIT_CASES = {
    "passed": '<testcase name="a"/>',
    "failed": '<testcase name="b"><failure message="m"/></testcase>',
    "broken": '<testcase name="c"><error message="m"/></testcase>',
    "interrupted": '<testcase time="0.1"/>',
    "skipped": '<testcase name="d"><skipped message="m"/></testcase>',
}
SETUP_OUTPUT = """missing: libvirtd, which is this host's libvirt (not found)
libvirtd cannot be had here: no root
make: *** [Makefile:39: setup] Error 2
"""
HOST = HostRecord(system="Debian 12", cores=2, memory_gib=24.0, kernel="6.1", engine="20.10.24")
NEW_RECORD = NightlyRun(
    id="20261125T090000Z-abcdef0", commit="abcdef0" * 5 + "abcde", host=HOST, machines="emulated (no vmx or svm)"
)


def step(needs: Literal["docker", "libvirt"] = "docker", name: str = "step") -> Step:
    """Return a step whose command is `name`, and which needs this provider."""
    return Step(title="a step", command=[name], report=REPORT, needs=needs, minutes=1)


class FakeHost:
    """Fakes the steps' commands and `make setup`. Tests change the attributes to choose the outcome."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.commands: list[list[str]] = []
        self.cases: list[str] | None = ["passed", "passed", "skipped"]  # in each step's report; None writes no report
        self.exit_status: int | None = 0  # of each step; None is a timeout
        self.missing_providers: tuple[str, ...] = ()  # `make setup` fails for these

    def run(self, command: list[str], root: Path, log: Path, seconds: float) -> int | None:
        self.commands.append(command)
        log.parent.mkdir(parents=True, exist_ok=True)
        if command[:2] == ["make", "setup"]:
            provider = command[2].removeprefix("PROVIDER=")
            log.write_text(SETUP_OUTPUT, encoding="utf-8")
            return 2 if provider in self.missing_providers else 0
        if self.cases is not None:
            (root / REPORT).parent.mkdir(parents=True, exist_ok=True)
            text = "".join(JUNIT_CASES[case] for case in self.cases)
            (root / REPORT).write_text(f"<testsuites><testsuite>{text}</testsuite></testsuites>")
        return self.exit_status


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeHost:
    fake_host = FakeHost(tmp_path)
    monkeypatch.setattr(runner, "run_logged", fake_host.run)
    return fake_host


def run_night(host: FakeHost, **steps: Step) -> NightlyRun:
    """Run the steps, which are named by their keywords, or else one default step. Progress is not saved."""
    return runner.run_steps(NEW_RECORD, steps or {"step": step()}, lambda so_far: None, host.root)


def test_step_with_passed_tests_succeeds(host: FakeHost) -> None:
    night = run_night(host)
    (result,) = night.steps
    assert result.status == "as expected"
    assert result.reason == ""
    assert result.found == Counts(passed=2, failed=0, skipped=1)
    assert not night.has_failed
    assert night.is_complete


@pytest.mark.parametrize(
    ("cases", "exit_status", "reason"),
    [
        (["skipped"], 0, "no test ran"),
        (["passed", "failed", "skipped"], 1, "exit status 1; 1 passed, 1 failed, 1 skipped"),
        (["passed", "broken", "skipped"], 0, "1 passed, 1 failed, 1 skipped"),
        (["passed", "passed", "skipped"], 1, "exit status 1"),
        (["passed", "passed", "skipped"], None, "not done after 1 minutes"),
        ([], 0, "no test ran"),
        (None, 0, f"no report in {REPORT}"),
    ],
    ids=[
        "only skipped tests",
        "failed test",
        "test error",
        "nonzero exit status",
        "timeout",
        "empty report",
        "no report",
    ],
)
def test_step_fails_if_it_errors_hangs_or_runs_no_test(
    host: FakeHost, cases: list[str] | None, exit_status: int | None, reason: str
) -> None:
    host.cases = cases
    host.exit_status = exit_status
    night = run_night(host)
    assert night.steps[0].status == "red"
    assert night.steps[0].reason.startswith(reason)
    assert night.has_failed


def test_the_report_of_an_earlier_run_is_not_counted(host: FakeHost) -> None:
    run_night(host)
    host.cases = None
    assert run_night(host).steps[0].reason == f"no report in {REPORT}"


def test_unsupported_steps_report_setups_error_and_others_still_run(host: FakeHost) -> None:
    host.missing_providers = ("libvirt",)
    night = run_night(host, vm=step("libvirt", name="vm"), other=step("libvirt", name="other"), containers=step())
    assert [each.status for each in night.steps] == ["not possible", "not possible", "as expected"]
    assert night.steps[0].reason == "`make setup PROVIDER=libvirt`: libvirtd cannot be had here: no root"
    assert not night.has_failed
    assert not night.is_complete  # a step that is not possible is no failure, but leaves a gap
    # `make setup` runs once per provider, and then only the command of the Docker step.
    assert [command[-1] for command in host.commands] == ["PROVIDER=libvirt", "PROVIDER=docker", "step"]


def test_failed_step_does_not_stop_the_run(host: FakeHost) -> None:
    host.exit_status = 1
    night = run_night(host, one=step(name="one"), two=step(name="two"))
    assert [each.status for each in night.steps] == ["red", "red"]


def test_interrupted_run_has_a_record(host: FakeHost, tmp_path: Path) -> None:
    """The record distinguishes the interrupted step from those that never started."""

    def save_and_interrupt_step_two(so_far: NightlyRun) -> None:
        """Save the progress. A running step is recorded as "cut off" until it has a result."""
        record.write(so_far, tmp_path / "records")
        if so_far.steps[1].status == "cut off":
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        runner.run_steps(
            NEW_RECORD, {"one": step(), "two": step(), "three": step()}, save_and_interrupt_step_two, host.root
        )
    (saved,) = record.read_all(tmp_path / "records")
    assert [each.status for each in saved.steps] == ["as expected", "cut off", "not run"]
    assert [each.reason for each in saved.steps[1:]] == ["the night ended while it ran", "the night ended before it"]
    assert saved.has_failed


def test_written_record_matches_the_schema(host: FakeHost, tmp_path: Path) -> None:
    host.missing_providers = ("libvirt",)
    path = record.write(run_night(host, vm=step("libvirt"), containers=step()), tmp_path)
    stored = json.loads(path.read_text(encoding="utf-8"))
    schema = json.loads(record.SCHEMA_FILE.read_text(encoding="utf-8"))
    Draft202012Validator(schema).validate(stored)
    assert stored["commit"] == NEW_RECORD.commit
    stored["steps"][0]["status"] = "passed"  # a control: the valid status is "as expected"
    assert not Draft202012Validator(schema).is_valid(stored)


def test_every_stored_record_matches_the_schema() -> None:
    schema = Draft202012Validator(json.loads(record.SCHEMA_FILE.read_text(encoding="utf-8")))
    for path in record.RECORDS_DIR.glob("*.json"):
        stored = json.loads(path.read_text(encoding="utf-8"))
        schema.validate(stored)
        assert path.stem == stored["id"]


def test_schema_file_is_up_to_date() -> None:
    for path, schema in schemas.schemas().items():
        assert path.read_text(encoding="utf-8") == serialize_schema(schema)


class TestProfile:
    """The project's own profile."""

    def test_profile_lists_the_expected_steps(self) -> None:
        containers = ["catalogue", "examples"]
        containers += ["fresh-proof", "fresh-programs", "fresh-debian-13", "fresh-no-terminal"]
        containers += ["fresh-wheel", "fresh-hosts", "stock-host"]
        containers += [
            "hosts",
            "containerd-store",
            "lab",
            "browser",
            "procedures",
            "shop",
            "nightly-backup",
            "upgrades",
            "challenges",
            "unit",
        ]
        assert list(profile.steps()) == [
            *containers,
            "vm-answers",
            "drill-vm",
            "vm-hosts",
            "vm-scenarios",
            "vm-procedures",
            "vm-load-balancers",
        ]

    def test_the_scenarios_named_for_virtual_machines_exist(self) -> None:
        steps = profile.steps()
        words = steps["vm-scenarios"].command[-1].split()
        # The last argument is `ARGS=--scenario=ID --scenario=ID ...`.
        scenario_ids = {word.rpartition("=")[2] for word in words} - {""}
        catalogue = (ROOT / "tests/unit/scenarios/catalogue.txt").read_text(encoding="utf-8").splitlines()
        ids_without_parameters = {item.split("[")[0] for item in catalogue}
        assert scenario_ids
        assert scenario_ids <= ids_without_parameters

    @pytest.mark.parametrize(
        ("original", "replacement", "error"),
        [
            ("minutes = 90", "minutes = 0", "catalogue.minutes"),
            ("minutes = 90", "hours = 1", "catalogue"),
            ('needs = "docker"', 'needs = "podman"', "catalogue.needs"),
            ('title = "the whole', "title = the whole", "profile.toml"),
        ],
        ids=["zero minutes", "unknown field", "unknown provider", "invalid TOML"],
    )
    def test_invalid_profile_is_a_usage_problem(
        self, tmp_path: Path, original: str, replacement: str, error: str
    ) -> None:
        text = profile.PROFILE.read_text(encoding="utf-8").replace(original, replacement)
        (tmp_path / "profile.toml").write_text(text, encoding="utf-8")
        with pytest.raises(UsageProblem, match=error):
            profile.steps(tmp_path / "profile.toml")


class TestPage:
    """The site's nightly page."""

    def test_page_starts_with_each_steps_latest_result(self, host: FakeHost) -> None:
        """If the newest run was interrupted before a step, the result comes from an older run."""
        passed = run_night(host, unit=step(), lab=step())  # on 2026-11-25, the date of NEW_RECORD
        host.exit_status = 1
        failed = dataclasses.replace(run_night(host, unit=step()), id="20261126T090000Z-abcdef0")
        interrupted = dataclasses.replace(
            failed, id="20261127T090000Z-abcdef0", steps=(runner.pending_result("unit", step()),)
        )
        text = page.render([interrupted, failed, passed]).partition("\n## ")[0]
        titles = {name: each.title for name, each in profile.steps().items()}
        assert f"| {titles['unit']} | [2026-11-26, abcdef0](nightly/{failed.id}.json) | red |" in text
        assert f"| {titles['lab']} | [2026-11-25, abcdef0](nightly/{passed.id}.json) | as expected |" in text
        assert f"| {titles['catalogue']} | never |  |" in text

    def test_page_shows_why_steps_failed_or_were_unsupported(self, host: FakeHost) -> None:
        host.missing_providers = ("libvirt",)
        host.exit_status = 1
        text = page.render([run_night(host, vm=step("libvirt"), one=step())])
        assert "## 2026-11-25, abcdef0" in text
        assert "| a step | not possible | no report | 0 s | `make setup" in text
        assert "| a step | red | 2 passed, 0 failed, 1 skipped | 0 s | exit status 1 |" in text


def test_a_step_of_a_background_job_can_be_interrupted(tmp_path: Path) -> None:
    """A shell starts background jobs with SIGINT ignored. The step must not inherit that."""
    fail_if_sigint_is_ignored = "import signal, sys; sys.exit(signal.getsignal(signal.SIGINT) is signal.SIG_IGN)"
    previous_handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        assert runner.run_logged([sys.executable, "-c", fail_if_sigint_is_ignored], tmp_path, tmp_path / "log", 60) == 0
    finally:
        signal.signal(signal.SIGINT, previous_handler)


def test_interrupted_test_is_not_counted_as_passed(host: FakeHost) -> None:
    host.cases = ["passed", "interrupted"]
    assert run_night(host).steps[0].found == Counts(passed=1, failed=0, skipped=0)


def stored_night(day: int, **results: dict) -> NightlyRun:
    steps = tuple(record.StepResult(name, "a step", name, **fields) for name, fields in results.items())
    return dataclasses.replace(NEW_RECORD, id=f"202611{day}T090000Z-abcdef0", steps=steps)


@pytest.mark.parametrize(
    "unfinished",
    [
        {"status": "cut off"},
        {"status": "not run"},
        {"status": "not possible"},
        {"status": "partly run", "progress": {}},
        {"status": "red", "progress": {"a": "failed"}},
    ],
)
def test_steps_with_the_oldest_finished_results_come_first(unfinished: dict) -> None:
    history = [
        stored_night(13, old=unfinished),
        stored_night(12, recent={"status": "red"}),
        stored_night(11, old={"status": "as expected"}, recent={"status": "as expected"}),
    ]
    assert list(oldest_first(dict.fromkeys(["recent", "old", "never"], step()), history)) == ["never", "old", "recent"]


def test_budget_leaves_out_the_steps_that_do_not_fit(host: FakeHost) -> None:
    """A failure can end a step early, so its duration predicts nothing."""
    history = [
        stored_night(12, long={"status": "red", "seconds": 3}),
        stored_night(
            11, long={"status": "as expected", "seconds": 900}, short={"status": "as expected", "seconds": 60}
        ),
    ]
    steps = dict.fromkeys(["unknown", "long", "short"], dataclasses.replace(step(), minutes=20))
    steps["lab"] = profile.steps()["procedures"]

    def admitted(seconds: int) -> list[str]:
        budget = Budget(time.time() + seconds, history)
        return [each.name for each in runner.run_steps(NEW_RECORD, steps, lambda _: None, host.root, budget).steps]

    assert admitted(0) == []
    assert admitted(600) == ["short", "lab"]
    assert admitted(1800) == list(steps)
