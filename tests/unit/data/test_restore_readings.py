"""The gates and the readings of a restore cover every machine of a simulated swarm, and survive the loss of one."""

import math
from dataclasses import replace
from unittest.mock import create_autospec

import pytest

from fakes.simulator.commands.project import simulated_project
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import volume_path
from fakes.simulator.files import File
from fakes.simulator.machine_failures import MachineFailure
from swarmdrill._internal.agent.containers import NODE
from swarmdrill._internal.agent.gate_protocol import (
    GateCommand,
    GateRequest,
    GateStatus,
    GateTask,
)
from swarmdrill._internal.agent.protocol import Reading
from swarmdrill._internal.base import waiting
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.data.databases.discovery import FoundDatabase
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.data.handover.gates import Gates, SwarmStatus
from swarmdrill._internal.data.handover.readings import DataReader
from swarmdrill._internal.data.handover.watch import watching_restore
from swarmdrill._internal.data.nodes import Scanner
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.request.databases import DatabaseEntry

STORE = Store("volume", "data", volume_path("data"), "files")
REQUEST = GateRequest(["web"], [STORE.path], OWN_PREFIX, 60, 5)
DB, WEB = (RunningContainer(f"{name}-id", "worker1", name, "1", 0, ()) for name in ("db", "web"))
SERVER = FoundDatabase(DB, "postgresql", "", DatabaseEntry(service="db"), 0)
SQLITE = FoundDatabase(WEB, "sqlite", "/data/app.db", DatabaseEntry(service="web"), 1)


@pytest.fixture
def project(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path, workers=1) as project:
        VolumeFiles(project.world)
        yield project


@pytest.fixture
def reader(project, tmp_path):
    def read(machine, request, _rows_file):
        machine.shell.quietly("true")
        assert request.contents
        assert not request.try_write
        return Reading(problem="denied") if request.target.container == "starting" else Reading()

    project.patch.setattr(remote, "read", read)
    server = TrackedDatabase(SERVER, tmp_path, "worker1", stores=("data",))
    sqlite = replace(server, found=SQLITE, node_path=f"{STORE.path}/app.db")
    return DataReader(project.cluster, Scanner([STORE], ["web"], (), tmp_path / "readings"), [server, sqlite], {})


def script_gate(project, machine, *answers):
    gate = project.world.daemons[machine].gate
    gate.ask = create_autospec(gate.ask, side_effect=answers)


@pytest.mark.parametrize("flag", ["holds_program", "is_working", "has_worked"])
@pytest.mark.parametrize("machine", ["manager1", "worker1"])
def test_work_on_one_machine_is_work_in_the_swarm(project, machine, flag):
    gates = Gates(project.cluster.machines, REQUEST)
    script_gate(project, machine, GateStatus(0, **{flag: True}))
    assert gates.ask(GateCommand()) == SwarmStatus([], [], **{flag: True})


def test_tasks_are_reported_with_their_machine_slot_and_mounts(project):
    gates = Gates(project.cluster.machines, REQUEST)
    held = GateTask("id", "web", "web.2.task", {"/data": "data", "/logs": "/srv/logs"})
    script_gate(project, "manager1", GateStatus(0, held=[held]))
    script_gate(project, "worker1", GateStatus(0, running=[GateTask(DB.id, "db", "db.1.task", {})]))
    mounts = ContainerMount("volume", "data", "/data", True), ContainerMount("bind", "/srv/logs", "/logs", True)
    assert gates.ask(GateCommand()) == SwarmStatus([DB], [RunningContainer("id", "manager1", "web", "2", 0, mounts)])


@pytest.mark.parametrize("error", [TimeoutError, ValueError])
def test_gate_that_fails_is_closed_and_the_others_go_on(project, error):
    gates = Gates(project.cluster.machines, REQUEST)
    script_gate(project, "manager1", GateStatus(7), error)
    script_gate(project, "worker1", *(GateStatus(time, is_working=True) for time in (20, 21, 22)))
    assert all(gates.ask(GateCommand()).is_working for _ in range(3))
    assert [each.name for each in gates.unwatched] == ["manager1"]
    assert project.world.daemons["manager1"].gate is None
    assert [*map(gates.opened_at, ("manager1", "worker1", "unknown"))] == [7, 20, math.inf]


def test_watch_reads_before_a_task_starts_although_another_machine_has_no_gate(project, reader):
    worker, counts = project.world.daemons["worker1"], []
    project.world.daemons["manager1"].supports_gate = False
    project.cluster.clock = Clock(3)
    with watching_restore(reader, project.cluster.machines, sees_steps=True) as watch:
        assert worker.gate.request == replace(REQUEST, hold_seconds=180, busy_hold_seconds=15, servers=["db"])
        worker.entry_points["web"] = lambda: counts.append(len(list(reader.scanner.manifest_directory.iterdir())))
        before = len(list(reader.scanner.manifest_directory.iterdir()))
        project.docker("service create --name web --constraint node.role==worker nginx")
        waiting.time.sleep(1)
        assert counts == [before + 2], "each machine has one more manifest"
        assert (watch.unwatched, len(watch.record().readings)) == (["manager1"], 2)
    assert worker.gate is None


def test_error_in_the_watch_releases_the_tasks_and_is_raised(project, reader):
    running = []

    def restore():
        with watching_restore(reader, project.cluster.machines, sees_steps=True):
            project.patch.setattr(remote, "read", create_autospec(remote.read, side_effect=MemoryError))
            project.docker("service create --name web --mode global nginx")
            waiting.time.sleep(1)
            running.extend(name for name, each in project.world.daemons.items() if each.containers)

    with pytest.raises(MemoryError):
        restore()
    assert running == ["manager1", "worker1"]


def test_files_are_read_on_each_machine(project, reader):
    project.world.daemons["worker1"].files.write(f"{STORE.path}/photo", File.of("a picture"))
    has_photo = {place: "photo" in manifest.read_text() for place, manifest in reader.read_files().items()}
    assert has_photo == {("data", "manager1"): False, ("data", "worker1"): True}


def test_what_cannot_be_read_is_left_out(project, reader):
    project.world.inject_failure("worker1", MachineFailure.UNREACHABLE)
    assert [*reader.read_files()] == [("data", "manager1")]
    assert not reader.read_databases([DB, WEB], ())
    project.handlers.reply("volume-files", "# Input/output error\n")
    assert not reader.read_files()


@pytest.mark.parametrize(
    ("tasks", "new_name", "expected"),
    [
        ([DB, WEB], "worker1", {DB.id: "worker1", NODE: "worker1"}),
        ([replace(DB, id="starting")], "worker1", {NODE: "worker1"}),
        ([replace(DB, machine="manager1")], "worker1", {DB.id: "manager1", NODE: "worker1"}),
        ([], "manager1", {NODE: "manager1"}),
        ([replace(WEB, machine="manager1")], "gone", {NODE: "manager1"}),
    ],
    ids=["running", "server does not answer", "server moved", "machine replaced", "machine gone"],
)
def test_server_is_read_through_its_task_and_sqlite_on_its_node(reader, tasks, new_name, expected):
    snapshots = replace(reader, new_names={"worker1": new_name}).read_databases(tasks, ())
    assert {each.container: machine for (_, machine), each in snapshots.items()} == expected


def test_database_is_read_once_in_a_reading(reader):
    assert [*reader.read_databases([DB], [(SQLITE.key, "manager1"), ("other", "worker1")])] == [(SERVER.key, "worker1")]


@pytest.mark.parametrize(
    ("store", "times", "is_restored"),
    [
        ("data", ["100 0", "0 100", "0 0"], True),
        ("data", ["100 100", "99 99"], False),
        ("data", [], False),
        ("other", ["100 100"], False),
    ],
)
def test_server_is_restored_if_most_of_its_own_files_are_new(reader, tmp_path, store, times, is_restored):
    lines = [f"{number} file 0:0/600 sum 1 {each} family database\n" for number, each in enumerate(times)]
    (manifest := tmp_path / "manifest").write_text("".join(lines) + "photo file 0:0/600 sum 1 100 100 family\n")
    found = reader.find_restored_servers({(store, "worker1"): manifest}, {"manager1": 0, "worker1": 100})
    assert found == ({SERVER.key: "db"} if is_restored else {})
    assert reader.servers == {"db"}
