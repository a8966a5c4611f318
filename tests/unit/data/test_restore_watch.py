"""The watch reads before it releases a task, and records who could write between its readings."""

from dataclasses import replace
from unittest.mock import create_autospec

import pytest

from swarmdrill._internal.agent.gate_protocol import ServiceUsage
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.data.containers import RunningContainer
from swarmdrill._internal.data.handover import watch as watch_module
from swarmdrill._internal.data.handover.gates import Gates, SwarmStatus
from swarmdrill._internal.data.handover.readings import DataReader
from swarmdrill._internal.data.nodes import Scanner
from swarmdrill._internal.data.restore_timeline import Period
from swarmdrill._internal.lab.machines.plan import Node
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes

WEB, DB = (RunningContainer(name, "node", name, "1", 0, ()) for name in ("web", "db"))
NODE = Machine(Node("node", "manager", "127.0.0.1"), None, None)


class Lab:
    """The behaviour of the gates, the reader and the clock. A reading takes 1 s."""

    def __init__(self, directory):
        self.status, self.now, self.restored_servers, self.server_opens_at = SwarmStatus(), 0.0, {}, 0
        self.gates = create_autospec(Gates, instance=True, unwatched=[])
        self.gates.ask.side_effect = self.ask
        self.reader = create_autospec(DataReader, instance=True, servers={"db"}, databases=["db"])
        self.reader.scanner = Scanner((), {"web", "db"}, (), directory)
        self.reader.cluster = Cluster([NODE], Clock(), None, brings_workload=False)
        for method in (self.read_files, self.read_databases, self.find_restored_servers):
            getattr(self.reader, method.__name__).side_effect = method

    def start_watch(self, *, sees_steps=True):
        self.watch = watch_module.RestoreWatch(self.reader, self.gates, sees_steps=sees_steps)
        self.watch.read_between_steps()

    @property
    def readings(self):
        """Those after the first."""
        return self.watch.record().readings[1:]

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
        self.status, self.command = replace(answer, has_worked=answer.is_working), command
        return answer

    def read_files(self):
        self.sleep(1)
        return {}

    def read_databases(self, tasks, _done):
        is_running = DB in tasks and DB not in self.status.held
        return {("db", "node"): "rows"} if is_running and self.now >= self.server_opens_at else {}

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
def lab(monkeypatch, tmp_path):
    lab = Lab(tmp_path)
    monkeypatch.setattr(watch_module, "time", lab)
    lab.start_watch()
    return lab


def test_the_commands_after_the_applications_start_cause_no_reading(lab):
    lab.report(has_worked=True, running=[DB], held=[WEB])
    assert WEB in lab.status.running
    assert not lab.command.hold_programs
    lab.report(has_worked=True)
    lab.report()
    assert lab.periods == [(False, True), (True, True)]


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


@pytest.mark.parametrize(("is_working", "seconds"), [(False, 8), (True, 9)])
def test_a_reading_that_delays_the_recovery_is_not_counted(lab, is_working, seconds):
    times = RecoveryTimes(lab.now, pauses=lab.watch.pauses)
    lab.report(is_working=is_working, held=[WEB])
    lab.report(held=[replace(WEB, id="successor")])  # a step that goes on has waited for one start at most
    assert times.seconds_until(times.began + 10) == seconds


def test_a_stop_during_a_reading_is_read_before_the_next_task_starts(lab):
    place = "app_data", "manager1"

    def read_files_and_stop():
        manifests = {place: lab.status.running}
        lab.status = replace(lab.status, running=[])
        return manifests

    successor = replace(WEB, id="successor")
    lab.reader.read_files.side_effect = read_files_and_stop
    lab.report(running=[WEB], held=[successor])
    readings = [(each.manifests[place], each.period.stopped_services) for each in lab.watch.record().readings[1:]]
    assert readings == [([WEB], set()), ([], {"web"})]
    assert lab.status.running == [successor]


def test_without_a_gate_anyone_may_have_written(lab, monkeypatch):
    lab.gates.unwatched = [NODE]
    monkeypatch.setattr(watch_module, "running_containers", lambda _: [DB])
    lab.watch.read_between_steps()
    lab.watch.end_steps()
    assert lab.periods == [(True, True), (True, True)]
    assert lab.watch.unwatched == ["node"]
    assert lab.readings[0].snapshots, "dockerd lists the server's task instead"


def test_the_first_reading_covers_the_disaster_and_delays_nothing(lab):
    lab.status = SwarmStatus(running=[DB])
    lab.start_watch()
    assert lab.watch.record().readings[0].period == Period(1, frozenset({"web", "db"}), restore_worked=True)
    assert lab.watch.pauses == []


def test_a_reading_belongs_to_the_periods_on_both_sides(lab):
    lab.report(running=[WEB], is_working=True, has_worked=True)
    lab.sleep(10)
    lab.reader.read_files.side_effect = lambda: setattr(lab, "status", SwarmStatus([WEB])) or lab.read_files()
    lab.watch.read_between_steps()
    lab.sleep(5)
    web = frozenset({"web"})
    assert [each.period for each in lab.readings] == [Period(12, web, started_services=web, restore_worked=True)]
    assert lab.watch.record().since_last == Period(6, web, restore_worked=True)
    assert lab.watch.pauses == [(11, 12)]


def test_a_period_keeps_what_earlier_polls_saw(lab):
    lab.report(running=[DB], has_worked=True)
    lab.report()
    period = lab.watch.record().since_last
    assert (period.started_services, period.restore_worked) == ({"db"}, True)
    assert not lab.readings


def test_background_work_is_read_when_it_ends(lab):
    lab.report(is_working=True, has_worked=True)
    lab.watch.end_steps()
    lab.report()
    assert not lab.readings
    lab.report(is_working=False, has_worked=False)
    assert len(lab.readings) == 1


def test_a_crashing_task_causes_a_limited_number_of_readings(lab):
    for _ in range(5):
        lab.report(running=[WEB])
        lab.report(running=[])
    lab.report()
    assert len(lab.readings) == 2
    period = lab.watch.record().since_last
    assert period.services == period.stopped_services == {"web"}
    assert lab.watch.pauses == [], "nothing waited for them"


@pytest.mark.parametrize(
    ("running", "status", "is_read"),
    [
        ([DB], {"held": [WEB]}, False),
        ([], {"held": [WEB]}, True),
        ([DB], {"held": [WEB], "has_worked": True}, True),
        ([DB], {"held": [replace(DB, id="second")]}, True),
        ([DB], {"held": [WEB], "running": [DB, replace(DB, id="second")]}, True),
        ([DB, WEB], {"running": [DB]}, True),
    ],
    ids=["nothing new", "unread database", "background work", "server starts", "server has started", "task stops"],
)
def test_after_the_last_step_a_reading_needs_a_reason(lab, running, status, is_read):
    lab.report(running=running)
    lab.watch.read_between_steps()
    assert not lab.command.have_steps_ended
    lab.watch.end_steps()
    lab.report(**status)
    assert len(lab.readings) == 1 + is_read
    assert lab.command.have_steps_ended
    assert not lab.status.held


def test_before_the_last_step_ends_each_start_gets_a_reading(lab):
    lab.report(running=[DB])
    lab.watch.read_between_steps()
    lab.report(held=[WEB])
    assert len(lab.readings) == 2


def test_a_python_procedure_may_write_until_it_returns(lab):
    lab.start_watch(sees_steps=False)
    lab.report(held=[WEB])
    lab.watch.end_steps()
    lab.report()
    assert lab.periods == [(False, True), (True, True), (True, False)]


@pytest.mark.parametrize(
    ("status", "shortest", "longest"),
    [({"held": [WEB]}, 5, 6), ({"held": [WEB], "running": [DB]}, 2, 2), ({"held": [DB]}, 2, 2)],
    ids=["server has no task", "server ran before", "no application"],
)
def test_the_wait_for_a_server_is_short_unless_it_starts_with_the_application(lab, status, shortest, longest):
    lab.restored_servers, lab.server_opens_at = {"db": "db"}, 99
    lab.report(**status)
    assert shortest <= lab.now <= longest


def test_a_server_that_never_opens_delays_only_one_task(lab):
    lab.restored_servers, lab.server_opens_at = {"db": "db"}, 99
    lab.report(held=[WEB, DB])
    assert lab.watch.pauses == [(1, 2)], "the server's start is part of the recovery time"
    began = lab.now
    lab.report(held=[replace(WEB, id="second")])
    assert lab.now - began == pytest.approx(1)


@pytest.mark.parametrize(
    ("port", "status", "count"),
    [(6379, {"held": [WEB, DB]}, 1), (80, {"held": [WEB, DB]}, 0), (6379, {"held": [WEB], "running": [DB]}, 0)],
    ids=["together", "not its user", "server first"],
)
def test_a_users_wait_for_its_server_is_an_assumption(lab, port, status, count):
    lab.restored_servers, lab.server_opens_at = {"db": "db"}, 13
    usage = {"db": ServiceUsage(has_listened=True, ports={6379}), "web": ServiceUsage(peers={("db", port)})}
    lab.report(usage=usage, **status)
    expected = "assumes that web waits for db to answer: the lab delayed its start by 12 s"
    assert [each[: len(expected)] for each in lab.watch.describe_delays()] == [expected] * count


def test_a_backup_agent_that_connects_to_a_server_is_not_its_user(lab):
    lab.reader.scanner = replace(lab.reader.scanner, backup_agents={"backup"})
    client = ServiceUsage(peers={("db", 6379)})
    lab.report(usage={"db": ServiceUsage(has_listened=True, ports={6379}), "web": client, "backup": client})
    assert lab.watch.users == {"db": {"web"}}
