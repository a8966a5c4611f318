"""The installation test runs shell scripts (steps) in clean containers (fresh machines). Any unexpected result fails,
and a skipped step never counts as passed.

ROOT and USER each get their own machine.
"""

import xml.etree.ElementTree as ET
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

import pytest

from fresh import __main__ as command, runner
from fresh.machine import ROOT, USER, Account
from fresh.package_sources import Configuration
from fresh.runner import Result
from fresh.steps import PHASES, Step
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message

# A step has an account, a title and a script.
SETUP = Step(ROOT, "make setup", "setup")
DRILL = Step(ROOT, "make scenarios", "drill")
UNIT = Step(ROOT, "make unit", "unit", suite="unit")
# This step must fail and print its `refusal`.
REFUSAL_STEP = Step(USER, "make setup, until it asks", "refuse", refusal="join the group")


class FakeMachine:
    """A machine with a scripted status and output for each command. `calls` records every call.

    `answers` maps a script to its exit status (None: a timeout) and output, or a path to a file's content.
    """

    def __init__(self, answers: Mapping[str, tuple[int | None, str]]) -> None:
        self.answers = answers
        self.calls: list[str] = []

    def give_repository(self, account: Account, archive: bytes) -> None:
        self.calls.append(f"clone for {account.name}")

    def get(self, account: Account, path: str) -> bytes:
        if path not in self.answers:
            raise LabBroken(message("no such file"))
        _, content = self.answers[path]
        return content.encode()

    def run(self, account: Account, script: str, log: Path, *, timeout: float, directory: str) -> int | None:
        self.calls.append(script)
        status, output = self.answers.get(script, (0, "done\n"))
        with log.open("a", encoding="utf-8") as file:
            file.write(output)
        return status


class FakeMachines:
    """Provides fake machines with the same responses, and records whether they were removed."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, logs: Path) -> None:
        self.answers: dict[str, tuple[int | None, str]] = {}
        self.machines: dict[Account, FakeMachine] = {}
        self.removed = False
        self._logs = logs
        monkeypatch.setattr(runner, "start_machines", self._machines)

    @contextmanager
    def _machines(
        self, image: str, configuration: Configuration, accounts: list[Account]
    ) -> Iterator[dict[Account, FakeMachine]]:
        self.machines = {account: FakeMachine(self.answers) for account in accounts}
        try:
            yield self.machines
        finally:
            self.removed = True

    def run_phases(self, *phases: Mapping[Account, tuple[Step, ...]]) -> list[Result]:
        """Run the phases in order. Each has the steps for each account's machine."""
        return runner.run_phases(phases, "image:1", Configuration(), b"", self._logs)


@pytest.fixture
def fakes(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeMachines:
    return FakeMachines(monkeypatch, tmp_path / "logs")


def test_steps_run_in_order_and_report_their_last_line(fakes: FakeMachines) -> None:
    fakes.answers["setup"] = (0, "working\nset up\n")
    results = fakes.run_phases({ROOT: (SETUP, DRILL)})
    assert [(each.step.title, each.problem, each.last_line) for each in results] == [
        ("make setup", "", "set up"),
        ("make scenarios", "", "done"),
    ]
    assert fakes.machines[ROOT].calls == ["clone for root", "setup", "drill"]
    assert fakes.removed


def test_failure_skips_later_steps_only_on_that_machine(fakes: FakeMachines) -> None:
    fakes.answers["setup"] = (2, "no apt\n")
    user_step = Step(USER, "make scenarios", "other drill")
    results = fakes.run_phases({ROOT: (SETUP,), USER: (user_step,)}, {ROOT: (DRILL,), USER: (user_step,)})
    assert [each.step.account.name for each in results] == ["root", "user", "root", "user"]
    assert [each.was_run for each in results] == [True, True, False, True]
    root_setup, user_first, root_drill, user_second = results
    assert root_setup.problem == "exit status 2\n    no apt"
    assert root_drill.problem == "not tried, since `make setup` failed"
    assert not user_first.problem
    assert not user_second.problem


def test_step_that_times_out_fails(fakes: FakeMachines) -> None:
    fakes.answers["setup"] = (None, "waiting\n")
    (result,) = fakes.run_phases({ROOT: (SETUP,)})
    assert result.problem == "no end after 600 s\n    waiting"


@pytest.mark.parametrize(
    ("status", "output", "passes"),
    [
        pytest.param(2, "join the group\n", True, id="expected-refusal"),
        pytest.param(0, "join the group\n", False, id="exit-status-zero"),
        pytest.param(2, "no network\n", False, id="other-error"),
        pytest.param(None, "", False, id="timeout"),
    ],
)
def test_refusal_passes_only_with_a_nonzero_status_and_the_expected_text(
    fakes: FakeMachines, status: int, output: str, passes: bool
) -> None:
    fakes.answers["refuse"] = (status, output)
    (result,) = fakes.run_phases({USER: (REFUSAL_STEP,)})
    assert (not result.problem) is passes


def test_output_of_earlier_steps_is_ignored(fakes: FakeMachines) -> None:
    """The log also contains the earlier steps."""
    fakes.answers["setup"] = (0, "join the group\n")
    fakes.answers["refuse"] = (2, "no network\n")
    earlier_step = Step(USER, "make setup", "setup")
    assert [bool(each.problem) for each in fakes.run_phases({USER: (earlier_step, REFUSAL_STEP)})] == [False, True]


@pytest.mark.parametrize("status", [0, 1])
def test_junit_file_is_fetched_even_if_tests_failed(fakes: FakeMachines, tmp_path: Path, status: int) -> None:
    fakes.answers |= {"unit": (status, "7 passed\n"), "reports/junit/unit.xml": (0, "<testsuite/>")}
    (result,) = fakes.run_phases({ROOT: (UNIT,)})
    assert bool(result.problem) is bool(status)
    assert (tmp_path / "logs" / "unit.xml").read_text() == "<testsuite/>"


def test_missing_junit_file_fails_the_step(fakes: FakeMachines) -> None:
    (result,) = fakes.run_phases({ROOT: (UNIT,)})
    assert result.problem == "no such file"


def test_machines_are_removed_on_interrupt(fakes: FakeMachines, monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupted(*_: object) -> list[Result]:
        raise KeyboardInterrupt

    monkeypatch.setattr(runner, "_run_steps", interrupted)
    with pytest.raises(KeyboardInterrupt):
        fakes.run_phases({ROOT: (SETUP,)})
    assert fakes.removed


def test_every_step_becomes_a_junit_case(tmp_path: Path) -> None:
    log = tmp_path / "root.log"
    results = [
        Result(SETUP, problem="", last_line="set up", seconds=65.04, log=log),
        Result(DRILL, problem="exit status 2\n    no machine", last_line="no machine", seconds=3.0, log=log),
        Result(
            DRILL, problem="not tried, since `make scenarios` failed", last_line="", seconds=0.0, log=log, was_run=False
        ),
    ]
    command.write_junit(results, tmp_path / "junit" / "fresh.xml")
    cases = list(ET.parse(tmp_path / "junit" / "fresh.xml").iter("testcase"))
    assert [(case.get("classname"), case.get("name"), [child.tag for child in case]) for case in cases] == [
        ("fresh.root", "make setup", []),
        ("fresh.root", "make scenarios", ["failure"]),
        ("fresh.root", "make scenarios", ["skipped"]),
    ]


def test_one_installation_runs_quickstart_once() -> None:
    steps = [step for phase in PHASES for steps in phase.values() for step in steps]
    assert {step.account for step in steps} == {USER}
    assert sum("make quickstart" in step.script for step in steps if not step.refusal) == 1
    assert "make clean" in steps[-1].script
