"""The prompt of `certify --pause=failed` runs the chosen retry, and survives a bad answer or edit."""

from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from fakes.simulator.commands.project import DATABASE, simulated_project
from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, quoted
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.certify import certify, retry_prompt
from swarmdrill._internal.cli.certify.inputs import InputDigests
from swarmdrill._internal.judge.database_results import DatabaseResult
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.drill_file import Disaster, read_drill

DRILL = "version: 1\nstack: drill.yaml\nbackup: [{run: x}]\nrestore: [{run: y}]\n"
FAILED = DrillOutcome(Disaster.VOLUMES_LOST, DrillVerdict.WITH_LOSSES)
PASSED = DrillOutcome(Disaster.VOLUMES_LOST, DrillVerdict.RESTORES)


class User:
    def __init__(self, file, monkeypatch):
        self.file, self._monkeypatch = file, monkeypatch
        file.write_text(DRILL)
        drill = read_drill(file)
        self.prompt = retry_prompt.RetryPrompt(
            drill,
            InputDigests(drill, {}, {}),
            lambda: DrillRequest(read_drill(file), {}),
            minutes=5,
            deliver_names=list,
        )
        self.attempts = Mock(why_no_new_restore=NO_MESSAGE, why_no_new_start=NO_MESSAGE)
        self.attempts.cluster.managers = ["manager1"]
        self.attempts.cluster.lab.ssh_config = "my lab/ssh"
        self.attempts.cluster.lab.plan().nodes = [SimpleNamespace(name="manager1")]
        self.attempts.restore_again.return_value, self.attempts.start_again.return_value = FAILED, PASSED

    def answers(self, *keys, edit=""):
        """Give all these answers, and return whether more labs may run."""
        remaining = list(keys)

        def read_answer(*_):
            self.file.write_text(DRILL + edit)
            return remaining.pop(0)

        self._monkeypatch.setattr(retry_prompt, "read_answer", read_answer)
        goes_on = self.prompt(self.attempts, FAILED, ())
        assert not remaining
        return goes_on


@pytest.fixture
def user(tmp_path, monkeypatch):
    return User(tmp_path / "drill.yaml", monkeypatch)


def test_enter_finishes_and_the_run_goes_on(user, capsys):
    assert user.answers("what?", "")
    assert not user.prompt.excuses_edits
    assert "ssh -F 'my lab/ssh' manager1" in capsys.readouterr().out


@pytest.mark.parametrize(("key", "passes"), [("r", False), ("s", True)])
def test_only_a_passing_retry_recommends_the_whole_drill(user, capsys, key, passes):
    assert not user.answers(key, "n")
    assert user.prompt.wants_new_lab
    assert ("The retry passed" in capsys.readouterr().out) is passes


@pytest.mark.parametrize("key", ["r", "s", "n"])
def test_invalid_edit_returns_to_the_prompt(user, capsys, key):
    user.answers(key, "f", edit="restor: []")
    assert "did you mean restore?" in capsys.readouterr().out
    assert not (user.attempts.restore_again.called)
    assert not (user.attempts.start_again.called)
    assert not (user.prompt.wants_new_lab)


def test_passing_retry_shows_its_counts_and_the_summary_is_marked(user, capsys):
    database = DatabaseResult("db", "manager1", "redis", rows=9, rows_matched=7, rows_changed_later=2)
    user.attempts.start_again.return_value = replace(PASSED, databases=[database])
    user.answers("s", "f")
    text = capsys.readouterr().out
    assert "Back  database db (7 of 9 rows match; the application changed 2 afterwards)" in text
    assert text.endswith("The summary below is that of the first attempt.\n")


def test_broken_retry_returns_to_the_prompt(user, capsys):
    user.attempts.start_again.side_effect = LabBroken(quoted("no route"))
    user.answers("s", "f")
    assert "! no route" in capsys.readouterr().out


def test_choice_that_cannot_apply_is_explained_and_not_run(user, capsys):
    user.attempts.why_no_new_restore = quoted("machines are gone")
    user.answers("r", "f")
    assert "Restore again is not possible: machines are gone" in capsys.readouterr().out
    assert not user.attempts.restore_again.called


@pytest.mark.parametrize("was_edited_during_the_drill", [False, True])
def test_edit_ends_the_run_and_is_excused_only_if_made_at_the_prompt(user, was_edited_during_the_drill):
    if was_edited_during_the_drill:
        user.file.write_text(f"{DRILL}# edited")
    assert not user.answers("f", edit="# edited")
    assert user.prompt.excuses_edits is not was_edited_during_the_drill


@pytest.mark.parametrize(("key", "status", "name"), [("f", 1, "first"), ("n", 0, "edited")])
def test_only_a_new_lab_changes_the_certificate_and_exit_code(user, fake_time, tmp_path, key, status, name):
    data = {"volumes": ["data"]}
    steps = {"backup": [{"run": "x"}], "restore": [{"run": "y"}], "disasters": ["volumes-lost"], "data": data}
    keys = iter(["s", key])

    def edit_and_answer(*_):
        project.write_drill(steps | {"name": "edited"})
        return next(keys)

    def run_job(job, *_, **__):
        is_fixed = job.request.drill.spec.name == "edited"
        job.results.append(PASSED if is_fixed else FAILED)
        if not is_fixed:
            job.offer_retry(user.attempts, FAILED, ())
        return ExitStatus.GOOD if is_fixed else ExitStatus.FAILED

    with simulated_project(fake_time, tmp_path) as project:
        project.write_stack({"db": DATABASE})
        project.write_drill(steps | {"name": "first"})
        project.patch.setattr(launcher, "run_job", run_job)
        project.patch.setattr(certify, "is_terminal", lambda: True)
        project.patch.setattr(retry_prompt, "read_answer", edit_and_answer)
        assert project.run("certify", "--pause=failed") == status
        assert project.read_report("certificate.json")["name"] == name
