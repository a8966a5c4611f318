"""The watch reads before it releases a task, and records who could write between its readings."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from swarmdrill._internal.pipeline.data.containers import RunningContainer
from swarmdrill._internal.pipeline.data.handover import watch as watch_module
from swarmdrill._internal.pipeline.data.handover.gates import SwarmStatus
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes

WEB, DB = (RunningContainer(name, "node", name, "1", 0, ()) for name in ("web", "db"))


class Lab:
    """The gates, the reader and the clock. A reading takes 1 s."""

    def __init__(self):
        self.status, self.now, self.unwatched, self.restored_servers = SwarmStatus(), 0.0, [], {}
        self.servers, self.databases, self.scanner = {"db"}, ["db"], SimpleNamespace(services={"web", "db"})
        self.cluster = SimpleNamespace(machines=[], clock=SimpleNamespace(seconds=float))
        self.server_opens_at = 0

    def time(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds

    def ask(self, command):
        released = [each for each in self.status.held if each.id in command.release_tasks]
        held = [each for each in self.status.held if each not in released]
        answer = replace(self.status, running=[*self.status.running, *released], held=held)
        if answer.holds_program and command.release_programs:
            answer = replace(answer, holds_program=False, has_worked=True)
        self.status, self.holds_programs = replace(answer, has_worked=answer.is_working), command.hold_programs
        return answer

    def opened_at(self, _machine):
        return 0

    def read_files(self):
        self.sleep(1)
        return {}

    def read_databases(self, _tasks, _done):
        return {("db", "node"): "rows"} if DB in self.status.running and self.now >= self.server_opens_at else {}

    def find_restored_servers(self, *_):
        return self.restored_servers

    def report(self, **status):
        self.status = replace(self.status, **status)
        self.watch.poll()

    @property
    def periods(self):
        """For each period after the first reading: whether the application ran, and whether the restore worked."""
        record = self.watch.record()
        periods = [*(each.period for each in record.readings[1:]), record.since_last]
        return [("web" in each.services, each.restore_worked) for each in periods]


@pytest.fixture
def lab(monkeypatch):
    lab = Lab()
    monkeypatch.setattr(watch_module, "time", lab)
    lab.watch = watch_module.RestoreWatch(lab, lab, sees_steps=True)
    lab.watch.read_between_steps()
    return lab


def test_a_later_command_gets_a_period_of_its_own(lab):
    lab.report(has_worked=True, running=[DB], held=[WEB])
    assert WEB in lab.status.running
    assert lab.holds_programs
    lab.report(holds_program=True)
    lab.report()
    assert lab.periods == [(False, True), (True, False), (True, True), (True, False)]


def test_the_application_is_known_to_be_stopped_from_its_stop(lab):
    lab.report(running=[WEB])
    lab.report(running=[])
    lab.report(has_worked=True)
    assert lab.periods == [(True, False), (False, True)]


@pytest.mark.parametrize(
    ("restored", "opens_at", "is_read", "longest"),
    [({"db": "db"}, 9, True, 10), ({}, 9, False, 2), ({"db": "db"}, 99, False, 23)],
)
def test_an_application_waits_only_for_a_server_whose_files_are_back(lab, restored, opens_at, is_read, longest):
    lab.restored_servers, lab.server_opens_at = restored, opens_at
    lab.report(has_worked=True, held=[WEB, DB])
    assert bool(lab.watch.record().readings[-1].snapshots) is is_read
    assert not lab.status.held
    assert lab.now <= longest


@pytest.mark.parametrize(("is_working", "seconds"), [(False, 9), (True, 10)])
def test_a_reading_that_delays_the_recovery_is_not_counted(lab, is_working, seconds):
    times = RecoveryTimes(lab.now, pauses=lab.watch.pauses)
    lab.report(is_working=is_working, held=[WEB])
    assert times.seconds_until(times.began + 10) == seconds


def test_a_stop_during_a_reading_is_read_before_the_next_task_starts(lab, monkeypatch):
    place = "app_data", "manager1"

    def read_files_and_stop():
        manifests = {place: lab.status.running}
        lab.status = replace(lab.status, running=[])
        return manifests

    successor = replace(WEB, id="successor")
    monkeypatch.setattr(lab, "read_files", read_files_and_stop)
    lab.report(running=[WEB], held=[successor])
    readings = [(each.manifests[place], each.period.stopped_services) for each in lab.watch.record().readings[1:]]
    assert readings == [([WEB], set()), ([], {"web"})]
    assert lab.status.running == [successor]


def test_without_a_gate_anyone_may_have_written(lab):
    lab.unwatched = [SimpleNamespace(name="node")]
    lab.watch.read_between_steps()
    lab.watch.end_steps()
    assert lab.periods == [(True, True), (True, True)]
