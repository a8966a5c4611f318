"""The past that a simulated swarm gets before its first backup, and the first and next start of its database."""

import json
import re
import time
from dataclasses import replace

import pytest

from fakes.simulator.commands.database import DATABASE_FILE
from fakes.simulator.commands.database_drill import BACKUP, FAIL, PASS, RESTORE, Drill
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import DATABASE, WEB, WEB_PROBE, simulated_project
from fakes.simulator.files import ShellError
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.data.databases import first_start
from swarmdrill._internal.judge.observation import TaskRun
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.observe.tasks import TaskReader
from swarmdrill._internal.pipeline import task_restarts

RESTART, FIRST_RESTART = "restart the restored databases", "restart app_db"
AT_RESTART = [FAIL, "fails-at-next-restart"]
INITIALISING = {"problem": "unavailable", "detail": "still initialising"}


@pytest.fixture
def drill(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path) as project:
        project.patch.setattr(first_start, "_read_log", lambda *_: ("loading time zones",))
        drill = Drill(project)
        drill.starts = []
        drill.database.daemon.entry_points["app_db"] = lambda: drill.starts.append(time.time())
        yield drill


def at_next_start(drill, action):
    drill.project.when(RESTART, lambda: drill.database.daemon.entry_points.update(app_db=action))


def initialise(drill, title, seconds):
    """Make the server unavailable for a time from the step `title`. Return the list of the steps that ran meanwhile."""
    early_steps, until = [], []

    def is_initialising():
        return bool(until) and time.time() < until[0]

    def update(_):
        drill.database.reading = INITIALISING if is_initialising() else {}

    def note(command):
        if is_initialising():
            early_steps.append(command.match[0])

    drill.project.when(title, lambda: until.append(time.time() + seconds))
    drill.project.handlers.add(".*", update)
    drill.project.handlers.add(f"add-order|{RESTORE['run']}", note)
    return early_steps


def test_the_raft_log_gets_three_snapshots_and_keeps_its_settings(drill):
    events = []
    drill.project.docker("swarm update --snapshot-interval 20000 --max-snapshots 2")
    drill.project.handlers.add("docker swarm update --snapshot-interval 1 .*", lambda _: events.append("snapshot"))
    drill.project.handlers.add(BACKUP["run"], lambda _: events.append("backup"))
    drill.project.when("disaster", lambda: events.append("disaster"))
    assert drill.run() == [PASS]
    assert events == ["snapshot", "backup", "snapshot", "backup", "snapshot", "disaster"]
    (cluster,) = json.loads(drill.project.docker("swarm inspect"))
    assert cluster["Spec"]["Raft"] == {"SnapshotInterval": 20000, "KeepOldSnapshots": 2}


@pytest.mark.parametrize(("disaster", "fills"), [("volumes-lost", 0), ("stack-removed", 1)])
def test_the_first_segment_is_filled_only_if_the_state_is_at_stake(drill, disaster, fills):
    calls = []
    drill.project.handlers.add("fill-raft-log .*", calls.append)
    drill.run(disasters=[disaster])
    assert len(calls) == fills


def test_a_history_that_cannot_be_made_is_the_labs_failure(drill):
    def refuse(_):
        raise ShellError("no space left on device")

    drill.project.handlers.add("fill-raft-log .*", refuse)
    assert drill.run(disasters=["stack-removed"]) == ["unknown"]
    assert "could not give the swarm a history" in drill.outcome.unknown_causes[0]


def test_the_database_restarts_once_before_the_seed_and_once_after_the_restore(drill):
    starts_by_step = {}
    for title in ("backup 1", RESTART):
        drill.project.when(title, lambda title=title: starts_by_step.update({title: len(drill.starts)}))
    assert drill.run() == [PASS]
    assert starts_by_step == {"backup 1": 2, RESTART: len(drill.starts) - 1}
    (service,) = json.loads(drill.project.docker("service inspect app_db"))
    assert service["Spec"] == service["PreviousSpec"]
    assert "UpdateConfig" not in service["Spec"]


def test_a_service_that_cannot_restart_is_named_before_any_backup(drill):
    drill.project.when(FIRST_RESTART, lambda: drill.database.daemon.rejected_services.update(app_db="stale lock"))
    drill.project.handlers.add(BACKUP["run"], lambda _: pytest.fail("the backup ran"))
    with pytest.raises(UsageProblem, match=r"the lab restarted app_db .* waited \d+ s.*stale lock"):
        drill.run()


def time_steps(drill, *titles):
    """Return a dictionary that gets the time at which each of these steps begins."""
    times = {}
    for title in titles:
        drill.project.when(title, lambda title=title: times.update({title: time.time()}))
    return times


def change_service(drill, title, name, change):
    """From the step `title` on, pass each summary of a service through `change`."""
    summarize = TaskReader.summarize_service

    def changed(reader, spec, *arguments):
        service = summarize(reader, spec, *arguments)
        return change(service) if spec["Name"] == name else service

    drill.project.when(title, lambda: drill.project.patch.setattr(TaskReader, "summarize_service", changed))


@pytest.mark.parametrize(
    ("early_answer", "starts_after", "least", "most"),
    [("", 60, 60, 80), ("502", 60, 60, 80), ("404", 60, 0, 40), ("500", 60, 0, 40), ("", 200, 120, 160)],
)
def test_the_restart_waits_until_the_application_answers(drill, early_answer, starts_after, least, most):
    drill.services["web"] = WEB
    HttpProbes(drill.project.world)
    times = time_steps(drill, "deploy stack")

    def answer(_):
        return early_answer if time.time() < times["deploy stack"] + starts_after else None

    drill.project.handlers.add(r"python3 -I \S+/ask-pages\.py", answer)
    restarts = []
    drill.database.daemon.entry_points["app_db"] = lambda: restarts.append(time.time() - times["deploy stack"])
    assert drill.run(probes=[WEB_PROBE]) == [PASS]
    assert least <= restarts[1] < most


def test_the_history_repeats_no_stability_watch(drill):
    policy = {"restart_policy": {"condition": "on-failure"}}
    drill.services["db"] = DATABASE | {"command": ["serve"], "deploy": DATABASE["deploy"] | policy}
    times = time_steps(drill, "deploy stack", FIRST_RESTART, "backup 1")
    assert drill.run(judge={"stable_for": 90}) == [PASS]
    assert times[FIRST_RESTART] - times["deploy stack"] >= 90
    assert times["backup 1"] - times[FIRST_RESTART] < 45


@pytest.mark.parametrize("title", [FIRST_RESTART, RESTART])
def test_a_restart_that_is_only_slow_accuses_nobody(drill, title):
    def never_ready(service):
        is_new = bool(drill.starts[earlier_starts[0] :])
        return replace(service, running=(), error="task: non-zero exit (1)") if is_new else service

    earlier_starts = []
    drill.project.when(title, lambda: earlier_starts.append(len(drill.starts)))
    change_service(drill, title, "app_db", never_ready)
    assert drill.run() == ["unknown"]
    assert re.search(r"The lab restarted app_db and waited 2\d\d s", drill.outcome.unknown_causes[0])


def test_a_restart_gets_the_time_of_its_health_check(drill):
    def slow(service):
        is_starting = len(drill.starts) == 2 and time.time() < drill.starts[1] + 280
        return replace(service, running=()) if is_starting else service

    update = task_restarts.TaskRestarts._force_update

    def with_start_period(restarts, name, spec):
        update(restarts, name, spec)
        restarts._originals[name]["TaskTemplate"]["ContainerSpec"]["Healthcheck"] = {"StartPeriod": 300 * 10**9}

    drill.project.patch.setattr(task_restarts.TaskRestarts, "_force_update", with_start_period)
    change_service(drill, FIRST_RESTART, "app_db", slow)
    assert drill.run() == [PASS]


def test_a_server_without_persistence_is_never_restarted(drill):
    drill.database.reading = {"persistent": False}
    drill.project.handlers.add(r"docker POST /services .*", lambda _: pytest.fail("a service was updated"))
    assert drill.run() == [PASS]
    assert any("app_db has no earlier task" in each for each in drill.outcome.remarks)


@pytest.mark.parametrize("title", ["deploy stack", "disaster"])
def test_no_step_starts_while_the_database_initialises(drill, title):
    early_steps = initialise(drill, title, 100)
    assert drill.run() == [PASS]
    assert early_steps == []


def test_a_first_start_that_never_ends_is_reported_with_its_log(drill):
    initialise(drill, "deploy stack", 10_000)
    with pytest.raises(UsageProblem, match=r"app_db on manager1 has not finished starting.*loading time zones"):
        drill.run()


def test_the_restore_runs_although_the_database_is_still_initialising(drill):
    early_steps = initialise(drill, "disaster", first_start.START_SECONDS + 60)
    assert drill.run() == [PASS]
    assert early_steps == [RESTORE["run"]]
    assert any(each.startswith("The restore began although app_db") for each in drill.outcome.remarks)


def test_a_task_that_does_not_come_back_fails_the_drill_and_its_replay(drill):
    drill.project.when(RESTART, lambda: drill.database.daemon.rejected_services.update(app_db="access denied"))
    assert drill.run() == AT_RESTART
    assert "works until the service's next restart: access denied" in drill.outcome.reasons[0].text
    assert drill.coverage == "lost"
    (recording,) = read_recordings(f"[{drill.outcome.recording}]".encode())
    assert [each.cause for each in recording.checkpoints[-1].assess().failures] == ["fails-at-next-restart"]


def test_a_server_that_a_step_shut_down_earlier_must_still_come_back(drill):
    summarize = TaskReader.summarize_service

    def with_completed_task(*arguments):
        return replace(summarize(*arguments), completed=(TaskRun("shut-down", "1", "manager1", 30),))

    drill.project.when(
        RESTART, lambda: drill.project.patch.setattr(TaskReader, "summarize_service", with_completed_task)
    )
    drill.project.when(RESTART, lambda: drill.database.daemon.rejected_services.update(app_db="access denied"))
    assert drill.run() == AT_RESTART
    assert "access denied" in drill.outcome.reasons[0].text


@pytest.mark.parametrize("reading", [{"unusable": "the login was refused"}, {"problem": "denied"}])
def test_a_database_that_is_unusable_after_the_restart_fails(drill, reading):
    at_next_start(drill, lambda: drill.database.reading.update(reading))
    assert drill.run() == AT_RESTART


def test_a_reader_that_fails_after_the_restart_gives_no_verdict(drill):
    at_next_start(drill, lambda: drill.database.reading.update(problem="unsupported", detail="timed out"))
    assert drill.run() == ["unknown"]


@pytest.mark.parametrize("writer", [True, False])
def test_data_that_is_gone_after_the_restart_fails(drill, writer):
    at_next_start(drill, lambda: drill.database.daemon.files.remove(DATABASE_FILE))
    assert drill.run({"writer": writer}) == AT_RESTART


@pytest.mark.parametrize(("has_application", "result"), [(True, [PASS]), (False, AT_RESTART)])
def test_a_row_that_an_application_may_have_deleted_is_no_loss(drill, has_application, result):
    def delete_row():
        with drill.database.editing() as content:
            del content["tables"]["table orders"][0]

    if has_application:
        drill.services["web"] = DATABASE | {"volumes": []}
    at_next_start(drill, delete_row)
    assert drill.run(data={"change": [], "seed": [{"run": "add-order"}] * 3}) == result
