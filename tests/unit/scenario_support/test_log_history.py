"""The table and picture of `restore-one` show what was read, and conclude nothing that the rows do not show."""

import xml.etree.ElementTree as ET
from dataclasses import replace

import pytest

from fakes.verdict_checks.runner import ScenarioCase
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import LogsCompared
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.reports.log_history import format_log_table, render_log_svg
from swarmdrill._internal.scenario_support import log_history

CONCLUSION = "Restoring one manager is not enough"


@pytest.fixture
def run(fake_time, tmp_path):
    """Return a function that runs the scenario on the simulator, and returns its status and its last table."""
    events = []
    unsubscribe = trace.TRACE.subscribe(events.append)

    def run_scenario():
        case = ScenarioCase("restore/test_restore_one", "test_restore_only_one", {"restored": "follower"})
        status = case.run(fake_time, tmp_path).record.status
        return status, [each for each in events if isinstance(each, LogsCompared)][-1]

    yield run_scenario
    unsubscribe()


def test_restored_log_falls_back_and_catches_up(run):
    status, table = run()
    backup, only_one, elected, control = table.rows
    (name,) = only_one.restored
    assert status == "passed"
    assert backup.entries[name] == only_one.entries[name] < max(only_one.entries.values()) <= elected.entries[name]
    assert control.entries == backup.entries
    assert [line.split()[-1] for line in format_log_table(table)] == ["Stack", "present", "-", "gone", "back"]
    texts = [each.text for each in ET.fromstring(render_log_svg(table)).findall(".//{*}text")]
    assert texts[0].startswith(CONCLUSION)
    assert [int(each) for each in texts if each.isdigit()] == [n for row in table.rows for n in row.entries.values()]
    never_caught_up = replace(elected, entries=only_one.entries)
    assert CONCLUSION not in log_history.summarize_logs([backup, only_one, never_caught_up, control])


def test_failed_run_shows_that_the_stack_came_back(run, monkeypatch):
    restore = DocumentProcedure.restore
    monkeypatch.setattr(DocumentProcedure, "restore", lambda *arguments, **_only: restore(*arguments))
    status, table = run()
    assert status == "failed"
    assert [row.stack for row in table.rows] == ["present", None, "back"]
    assert CONCLUSION not in render_log_svg(table)


def test_unreadable_log_is_unknown_and_changes_no_verdict(run, monkeypatch):
    def fail(*_):
        raise LabBroken(quoted("damaged"))

    monkeypatch.setattr(log_history, "read_raft_log", fail)
    status, table = run()
    assert status == "passed"
    assert format_log_table(table)[1].split() == ["Backup", "?", "?", "?", "present"]
    assert CONCLUSION not in render_log_svg(table)
