"""Complete runs of `certify --fault` on a simulated swarm, from the command line to the certificate and exit code.

The procedure dumps one file of a volume. `backup` and `restore` are correct, and each other script has one flaw.
"""

import json
from contextlib import suppress
from itertools import count

import pytest

from fakes.simulator.commands.faults import DESTINATION, BackupShell
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import DATABASE, USERS_FILE, USERS_QUERY, WEB, WEB_PROBE, simulated_project
from fakes.simulator.commands.servers import use_server
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.deviations import Deviation
from fakes.simulator.files import File, ShellError
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.orchestrator import SERVICE
from swarmdrill._internal.base import events, trace
from swarmdrill._internal.judge.faults.observation import read_fault_recordings

END = " -- end of dump"
with_worker = pytest.mark.parametrize("workers", [1])


def dump(shell):
    return shell.daemon.files.read(USERS_FILE).content.decode() + END


def load(shell, text):
    shell.daemon.files.write(USERS_FILE, File.of(text.removesuffix(END)))


def backup(shell):
    shell.write("partial", dump(shell))
    shell.rename("partial", "dump")


def restore(shell):
    if not shell.read("dump").endswith(END):
        raise ShellError("the dump is incomplete")
    load(shell, shell.read("dump"))


def do_nothing(shell):
    pass


def fail(shell):
    raise ShellError("command not found")


class FaultDrill:
    def __init__(self, project):
        self.project, self.shell = project, BackupShell(project.world)
        self.services, self.report = {"db": DATABASE}, {}
        VolumeFiles(project.world)

    def run(self, *faults, backup=backup, restore=restore, data=(), more_steps=(), **settings):
        """Return the exit code, followed by the ids of the findings."""
        numbers = count(1)

        def change(shell):
            load(shell, f"a table that has {next(numbers)} users")

        defaults = {
            "disasters": ["volumes-lost"],
            "keep": [DESTINATION],
            "backup": [self.shell.step(backup), *more_steps],
            "restore": [self.shell.step(restore)],
            "data": {"change": [self.shell.step(change)], "queries": [USERS_QUERY], **dict(data)},
        }
        self.project.write_stack(self.services)
        self.project.write_drill(defaults | settings)
        status = self.project.run("certify", *(f"--fault={each}" for each in faults))
        self.report = (self.project.read_report("certificate.json") or {}).get("faults", {})
        return [status, *sorted({each["id"] for each in self._collect("findings")})]

    def _collect(self, key):
        return [each for part in (self.report, *self.report.get("trials", ())) for each in part.get(key, ())]

    @property
    def unknown_causes(self):
        return "\n".join(self._collect("unknown_causes"))

    @property
    def not_checked(self):
        return "\n".join(self._collect("not_checked"))

    def results(self, fault):
        """Return the results of all properties that apply to a fault."""
        trials = [each for each in self.report["trials"] if each["fault"] == fault]
        return {result for each in trials for result in each["properties"].values()} - {"not-applicable"}


@pytest.fixture
def workers():
    return 0


@pytest.fixture
def drill(fake_time, tmp_path, workers):
    with simulated_project(fake_time, tmp_path, workers=workers) as project:
        yield FaultDrill(project)


@with_worker
def test_correct_procedure_passes_every_fault(drill):
    assert drill.run("all", strict=True) == [0]
    faults = [each["fault"] for each in drill.report["trials"]]
    assert len(set(faults)) == 7
    assert {each: drill.results(each) for each in faults} == {each: {"holds"} for each in faults}
    failed_backups = [each["fault"] for each in drill.report["trials"] if each["backup_failed"]]
    assert failed_backups == ["destination-full", "destination-down", "interrupted", "killed"]
    assert drill.report["not_exercised"] == drill.report["unproven"] == []


@pytest.mark.parametrize(
    ("scripts", "finding"),
    [
        ({"backup": fail}, "step-failed"),
        ({"backup": do_nothing}, "stale-backup"),
        ({"restore": fail}, "step-failed"),
        ({"restore": do_nothing}, "query-mismatch"),
    ],
)
def test_procedure_that_fails_without_a_fault_fails(drill, scripts, finding):
    status, *findings = drill.run("destination-down", **scripts)
    assert status == 1
    assert finding in findings
    assert "even without a fault" in drill.not_checked


def test_restore_that_leaves_the_stack_removed_fails(drill, request):
    received = []
    request.addfinalizer(trace.TRACE.subscribe(received.append))
    assert drill.run("destination-down", disasters=["stack-removed"]) == [1, "not-restored", "objects-lost"]
    steps = (event for event in received if isinstance(event, events.StepFinished))
    failed = {step.title.key for step in steps if step.status is events.StepStatus.FAILED}
    assert {"check the restored swarm", "restore the last good backup"} <= failed


def test_restore_that_changes_a_service_fails(drill):
    def restore_and_label(shell):
        restore(shell)
        drill.project.docker("service update --label-add restored=yes app_db")

    assert drill.run("destination-down", restore=restore_and_label) == [1, "objects-changed"]


def ignore_errors(shell):
    with suppress(ShellError):
        backup(shell)


def dump_without_pipefail(shell):
    is_running = any(each.labels[SERVICE] == "app_db" for each in shell.daemon.containers.values())
    shell.write("dump", dump(shell) if is_running else END)


def overwrite_in_place(shell):
    shell.write("dump", dump(shell))


def delete_first(shell):
    shell.delete(*shell.names())
    backup(shell)


def use_lock_file(shell):
    if "lock" in shell.names():
        raise ShellError("another backup is running")
    shell.write("lock", "")
    backup(shell)
    shell.delete("lock")


def stop_docker_without_trap(shell):
    shell.stop_docker()
    backup(shell)
    shell.start_docker()


def stop_docker_with_trap(shell):
    try:
        stop_docker_without_trap(shell)
    except ShellError:
        shell.start_docker()
        raise


def start_docker_only_if_it_ran(shell):
    if shell.daemon.runs:
        stop_docker_with_trap(shell)
    else:
        backup(shell)


@pytest.mark.parametrize(
    ("script", "fault", "expected"),
    [
        (ignore_errors, "destination-down", [1, "false-success"]),
        (ignore_errors, "interrupted", [1, "false-success"]),
        (dump_without_pipefail, "service-down", [1, "false-success", "last-backup-lost"]),
        (overwrite_in_place, "killed", [1, "last-backup-lost"]),
        (overwrite_in_place, "destination-down", [0]),
        (delete_first, "destination-full", [1, "last-backup-lost"]),
        (use_lock_file, "killed", [1, "next-backup-failed"]),
        (stop_docker_without_trap, "interrupted", [1, "left-down-after-fault"]),
        (stop_docker_with_trap, "interrupted", [0]),
        (stop_docker_with_trap, "killed", [0]),
        (start_docker_only_if_it_ran, "killed", [1, "left-down-after-fault"]),
    ],
)
def test_backup_under_a_fault(drill, script, fault, expected):
    assert drill.run(fault, backup=script) == expected
    assert drill.unknown_causes == drill.not_checked == ""


@pytest.mark.parametrize("script", [use_lock_file, delete_first])
def test_damage_from_one_fault_is_not_blamed_on_another(drill, script):
    assert drill.run("destination-full", "service-down", "backup-damaged", backup=script)[0] == 1
    assert "violated" in drill.results("destination-full")
    assert drill.results("service-down") == drill.results("backup-damaged") == {"holds"}


def keep_three(shell):
    shell.delete(*shell.names()[:-2])
    number = int(max(shell.names(), default=0)) + 1
    shell.write(f"{number:03}", dump(shell))


def restore_newest_complete(shell):
    complete = [name for name in shell.names() if shell.read(name).endswith(END)]
    load(shell, shell.read(max(complete, default="none")))


def test_retention_that_counts_failed_backups_loses_the_last_good_one(drill):
    assert drill.run("destination-full", backup=keep_three, restore=restore_newest_complete) == [1, "last-backup-lost"]
    assert "3 backups in a row" in drill.report["trials"][0]["effect"]


def test_restore_may_fall_back_from_a_damaged_backup_to_the_one_before(drill):
    assert drill.run("backup-damaged", backup=keep_three, restore=restore_newest_complete) == [0]
    assert drill.results("backup-damaged") == {"holds"}


def test_fault_that_silently_spoils_later_backups_fails(drill):
    def append_to_leftover(shell):
        leftover = shell.read("partial") if "partial" in shell.names() else ""
        shell.write("partial", leftover + dump(shell))
        shell.rename("partial", "dump")

    assert drill.run("killed", backup=append_to_leftover) == [1, "next-backup-failed"]


def test_next_backup_that_takes_a_partial_file_for_complete_fails(drill):
    def skip_existing(shell):
        name = dump(shell).split()[4]  # the number of users
        if name not in shell.names():
            shell.write(name, dump(shell))

    assert drill.run("killed", backup=skip_existing, restore=restore_newest_complete) == [1, "next-backup-failed"]


def test_backup_that_never_works_again_leaves_later_faults_unchecked(drill):
    def lock_outside_the_destination(shell):
        if "/run/lock" in shell.daemon.files:
            raise ShellError("another backup is running")
        shell.daemon.files.make_folder("/run/lock")
        backup(shell)
        shell.daemon.files.remove("/run/lock")

    assert drill.run("destination-down", "killed", backup=lock_outside_the_destination) == [1, "next-backup-failed"]
    assert drill.not_checked == "The backup has not worked since destination-down"


def restore_without_checking(shell):
    load(shell, shell.read("dump"))


def empty_before_checking(shell):
    load(shell, "")
    restore(shell)


def restart_before_checking(shell):
    shell.stop_docker()
    shell.start_docker()
    restore(shell)


def hide_restore_errors(shell):
    with suppress(ShellError):
        restore(shell)


@pytest.mark.parametrize(
    "script", [restore_without_checking, empty_before_checking, restart_before_checking, hide_restore_errors]
)
def test_unsafe_restore_of_a_damaged_backup_fails(drill, script):
    assert drill.run("backup-damaged", restore=script) == [1, "unsafe-restore"]


def test_failed_restore_is_not_blamed_for_leaving_docker_running(drill):
    def scale_before_checking(shell):
        drill.project.docker("service update --detach --replicas=0 app_db")
        restore(shell)
        drill.project.docker("service update --detach --replicas=1 app_db")

    assert drill.run("backup-damaged", restore=scale_before_checking) == [1, "unsafe-restore"]
    assert "not restarted" not in json.dumps(drill.report["trials"])


def stop_before_checking(shell):
    shell.stop_docker()
    restore(shell)
    shell.start_docker()


def stop_and_empty_before_checking(shell):
    load(shell, "")
    stop_before_checking(shell)


@pytest.mark.parametrize(
    ("script", "destroys"),
    [(empty_before_checking, True), (stop_and_empty_before_checking, True), (stop_before_checking, False)],
)
def test_unsafe_restore_names_the_live_data_that_it_destroyed(drill, script, destroys):
    assert drill.run("backup-damaged", restore=script, data={"volumes": ["data"]}) == [1, "unsafe-restore"]
    (finding,) = drill.report["trials"][0]["findings"]
    assert finding["text"].startswith("The restore destroyed live data in volume app_data") is destroys


@with_worker
@pytest.mark.parametrize("allow_failure", [False, True])
def test_step_for_a_node_that_is_down_fails_the_backup_unless_allowed(drill, allow_failure):
    step = {"run": "true", "on": "worker1", "allow_failure": allow_failure}
    assert drill.run("node-down", more_steps=[step]) == [0]
    assert drill.report["trials"][0]["backup_failed"] is not allow_failure


@with_worker
@pytest.mark.parametrize(
    ("fault", "ineffective_command", "cause"),
    [
        ("destination-full", r"path=\S+\nroom=.*", "still accepts writes"),
        ("destination-down", r"path=\S+\nmount --bind .*", "still accepts writes"),
        ("node-down", "iptables -w .*", "worker1 can still be reached"),
        ("service-down", r"cat \| install .*", "app_db still runs"),
        ("backup-damaged", r".*backup-files truncate .*", "could not be truncated"),
    ],
)
def test_fault_that_the_lab_cannot_cause_gives_no_verdict(drill, fault, ineffective_command, cause):
    drill.project.handlers.reply(ineffective_command)
    assert drill.run(fault) == [3]
    assert cause in drill.unknown_causes


@pytest.mark.parametrize("fault", ["destination-full", "destination-down"])
def test_backup_that_writes_past_the_fault_gives_no_verdict(drill, fault):
    def bypass_the_mount(shell):
        shell.daemon.files.write(f"{DESTINATION}/dump", File.of(dump(shell)))

    assert drill.run(fault, backup=bypass_the_mount) == [3]
    assert "still wrote everything" in drill.unknown_causes


def test_damage_that_the_restore_never_reads_gives_no_verdict(drill):
    def keep_second_copy(shell):
        backup(shell)
        shell.daemon.files.copy(USERS_FILE, "/root/users")

    def restore_second_copy(shell):
        shell.daemon.files.copy("/root/users", USERS_FILE)

    assert drill.run("backup-damaged", backup=keep_second_copy, restore=restore_second_copy) == [3]
    assert "every file was truncated" in drill.unknown_causes


@pytest.mark.parametrize(("late_signals", "expected"), [(2, [1, "last-backup-lost"]), (3, [3])])
def test_signal_that_misses_a_write_is_sent_up_to_three_times(drill, late_signals, expected):
    drill.shell.late_signals = late_signals
    assert drill.run("killed", backup=overwrite_in_place) == expected


def test_signal_that_is_never_delivered_gives_no_verdict(drill):
    def restart_and_rename(shell):
        shell.stop_docker()
        shell.start_docker()
        shell.daemon.files.write(f"{DESTINATION}/dump", File.of(dump(shell)))

    drill.shell.late_signals = 1
    assert drill.run("killed", backup=restart_and_rename) == [3]
    assert "no signal was delivered" in drill.unknown_causes


@pytest.mark.parametrize("failure", [MachineFailure.UNREACHABLE, MachineFailure.KILLED], ids=lambda each: each.name)
@pytest.mark.parametrize("phase", ["backup without a fault", "backup under the fault", "check the restored swarm"])
def test_lab_failure_gives_no_verdict(drill, phase, failure):
    drill.project.when(phase, lambda: drill.project.world.inject_failure("manager1", failure))
    assert drill.run("destination-down") == [3]
    assert "manager1" in drill.unknown_causes


def test_violation_stands_after_a_later_lab_failure(drill):
    world = drill.project.world
    drill.project.when("restore the last good", lambda: world.inject_failure("manager1", MachineFailure.UNREACHABLE))
    assert drill.run("destination-down", backup=ignore_errors) == [1, "false-success"]


def test_lab_that_did_not_stay_isolated_gives_no_verdict(drill):
    drill.project.when("backup under the fault", lambda: setattr(drill.project.provider, "is_isolated", False))
    assert drill.run("destination-down") == [3]
    assert "stayed isolated" in drill.unknown_causes


@pytest.mark.parametrize(("accepted", "status"), [(["data"], 0), ([], 3)])
def test_unproven_data_gives_no_verdict_unless_accepted(drill, accepted, status):
    data = {"queries": [{"service": "db", "exec": "echo ok"}], "accept_unproven": accepted}
    assert drill.run("destination-down", data=data) == [status]
    assert drill.report["unproven"] == ["volume app_data"]


def test_fault_that_does_not_apply_is_listed_as_unchecked(drill):
    assert drill.run("destination-down", "node-down") == [0]
    assert drill.not_checked == "It needs a worker, or three managers"


def test_stack_that_does_not_start_is_a_bad_request(drill):
    drill.shell.daemon.rejected_services["app_db"] = "invalid mount config"
    assert drill.run("destination-down") == [2]
    assert drill.report == {}


@pytest.mark.parametrize("kind", ["sftp", "s3"])
def test_correct_procedure_passes_the_faults_of_a_server(drill, kind):
    faults = ("destination-full", "destination-down", "backup-damaged")
    assert drill.run(*faults, keep=[], servers=use_server(drill.project, drill.shell, kind)) == [0]
    assert [drill.results(each) for each in faults] == [{"holds"}] * 3


@pytest.mark.parametrize("kind", ["sftp", "s3"])
def test_last_good_backup_on_a_server_must_survive(drill, kind):
    servers = use_server(drill.project, drill.shell, kind)
    assert drill.run("destination-full", backup=delete_first, keep=[], servers=servers) == [1, "last-backup-lost"]


@pytest.mark.parametrize("fault", ["destination-full", "destination-down"])
def test_upload_that_passes_a_faulty_server_gives_no_verdict(drill, fault):
    def bypass_the_fault(shell):
        shell.storage.write(f"{shell.destination}/dump", File.of(dump(shell)))

    servers = use_server(drill.project, drill.shell, "s3")
    assert drill.run(fault, backup=bypass_the_fault, keep=[], servers=servers) == [3]


@pytest.mark.parametrize("fault", ["destination-full", "destination-down"])
@pytest.mark.parametrize(("script", "expected"), [(backup, [0]), (ignore_errors, [1, "false-success"])])
def test_destination_that_a_container_has_mounted_is_tested(drill, fault, script, expected):
    drill.services["agent"] = DATABASE | {"volumes": [{"type": "bind", "source": DESTINATION, "target": "/archive"}]}
    drill.shell.container = "app_agent"
    settings = {"external": {"binds": [f"{DESTINATION}/"]}, "data": {"exclude": [DESTINATION]}}
    assert drill.run(fault, backup=script, **settings) == expected
    assert drill.not_checked == ""
    assert "/backup on manager1 (mounted in app_agent)" in drill.report["trials"][0]["effect"]


def test_evidence_names_the_signalled_process(drill):
    drill.shell.container = "app_agent"
    assert drill.run("killed") == [0]
    assert drill.report["trials"][0]["effect"].startswith("SIGKILL reached tar in app_agent on manager1, ")


def test_writer_that_gets_no_signal_gives_no_verdict(drill):
    drill.shell.container, drill.shell.is_out_of_reach = "app_agent", True
    assert drill.run("killed", backup=use_lock_file) == [3]
    assert "written by tar in app_agent on manager1" in drill.unknown_causes


def test_outage_hits_the_application_and_not_the_service_that_backs_it_up(drill):
    drill.services["agent"] = DATABASE | {"volumes": [DATABASE["volumes"][0] | {"read_only": True}]}
    drill.run("service-down", data={"volumes": ["data"], "queries": []})
    assert drill.report["trials"][0]["effect"].startswith("app_db had no running task")


def test_run_in_which_no_named_fault_applies_gives_no_verdict(drill):
    assert drill.run("node-down") == [3]
    assert "None of the requested faults applies" in drill.unknown_causes


@pytest.mark.parametrize(("faults", "status"), [(["destination-down", "killed"], 3), (["all"], 0)])
def test_destination_that_the_lab_cannot_break_gives_no_verdict_if_the_fault_was_named(drill, faults, status):
    drill.shell.storage.make_folder("/root/.ssh")
    assert drill.run(*faults, keep=[DESTINATION, "/root/.ssh"]) == [status]
    assert "with Docker or the system" in (drill.unknown_causes if status else drill.not_checked)


@pytest.mark.parametrize(("keep", "reason"), [([], "no keep path"), (["/var/lib/docker/volumes"], "holds live data")])
def test_backup_whose_files_are_unknown_is_only_partly_checked(drill, keep, reason):
    assert drill.run("destination-full", "service-down", "backup-damaged", keep=keep) == [0]
    assert drill.results("service-down") == {"holds", "not-checked"}
    assert drill.results("destination-full") == drill.results("backup-damaged") == set()
    assert reason in drill.not_checked


@pytest.mark.parametrize(
    ("data", "disaster"),
    [({"volumes": ["data"]}, "volumes-lost"), ({}, {"name": "emptied", "run": f"rm {USERS_FILE}", "on": "manager1"})],
    ids=["listed files", "unlisted volume"],
)
def test_service_with_a_volume_is_taken_down_without_a_query(drill, data, disaster):
    def exit_0_if_down(shell):
        if any(each.labels[SERVICE] == "app_db" for each in shell.daemon.containers.values()):
            backup(shell)

    status, *findings = drill.run(
        "service-down", backup=exit_0_if_down, data=data | {"queries": []}, disasters=[disaster]
    )
    assert status == 1
    assert "false-success" in findings


@with_worker
def test_service_that_swarm_could_move_away_from_its_data_is_not_taken_down(drill):
    drill.services["db"] = DATABASE | {"deploy": {"replicas": 2}}
    drill.project.world.daemons["worker1"].files.write(USERS_FILE, File.of("bob"))
    disaster = {"name": "deleted", "run": f"rm {USERS_FILE}", "on": "manager1"}
    data = {"accept_unproven": ["data"]}  # the disaster spares the worker's copy
    assert drill.run("destination-down", "service-down", "node-down", disasters=[disaster], data=data) == [0]
    assert drill.not_checked.count("Pin the service to its node") == 2


@with_worker
def test_node_that_the_managers_still_list_as_ready_gives_no_verdict(drill):
    drill.project.world.deviations.add(Deviation.ALL_IS_WELL)
    assert drill.run("node-down") == [3]
    assert "still listed as ready" in drill.unknown_causes


@pytest.mark.parametrize("command", ["service scale app_db=0", "node update --availability=drain manager1"])
def test_swarm_is_repaired_for_the_next_fault(drill, command):
    def stop_on_error(shell):
        if shell.write_error:
            drill.project.docker(command)
        backup(shell)

    assert drill.run("destination-down", "killed", backup=stop_on_error) == [1, "left-down-after-fault"]
    assert drill.results("killed") == {"holds"}


def test_swarm_that_cannot_be_repaired_ends_the_drill(drill):
    def remove_on_error(shell):
        if shell.write_error:
            drill.project.docker("service rm app_db")
        backup(shell)

    assert drill.run("destination-down", "killed", backup=remove_on_error) == [1, "left-down-after-fault"]
    assert "could not be repaired after destination-down" in drill.not_checked


def test_service_that_swarm_does_not_restart_is_restarted_after_its_outage(drill):
    drill.services["db"] = DATABASE | {"deploy": DATABASE["deploy"] | {"restart_policy": {"condition": "on-failure"}}}
    restarts = []
    drill.project.handlers.add("docker service update .*--force .*app_db", restarts.append)
    drill.run("service-down")
    assert len(restarts) == 2, "once after the outage, and once after the restore of its backup"


def test_damage_is_aimed_at_the_newest_backup_after_a_missed_signal(drill):
    def restart_and_add(shell):
        shell.stop_docker()
        shell.start_docker()
        shell.storage.write(f"{DESTINATION}/{len(shell.names())}", File.of(dump(shell)))

    drill.shell.late_signals = 1
    drill.run("killed", "backup-damaged", backup=restart_and_add, restore=restore_newest_complete)
    assert drill.report["trials"][-1]["effect"].startswith("/backup/2 ")
    assert drill.results("backup-damaged") == {"holds"}


def test_repair_restarts_a_service_that_swarm_does_not(drill):
    def stop_on_error(shell):
        if shell.write_error:
            shell.daemon.rejected_services["app_db"] = "stopped"
            shell.daemon.containers.clear()
        backup(shell)

    drill.services["db"] = DATABASE | {"deploy": DATABASE["deploy"] | {"restart_policy": {"condition": "on-failure"}}}
    drill.project.handlers.add(
        "docker service update .*--force .*app_db", lambda each: each.daemon.rejected_services.clear()
    )
    assert drill.run("destination-down", "killed", backup=stop_on_error) == [1, "left-down-after-fault"]
    assert drill.results("killed") == {"holds"}


def test_node_outage_spares_the_leader_and_the_follower_that_takes_the_backup(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path, managers=3) as project:
        drill = FaultDrill(project)
        assert drill.run("node-down", more_steps=[{"run": "true", "on": "any-follower"}]) == [0]
        assert drill.report["trials"][0]["backup_failed"] is False


def test_watcher_that_crashes_makes_the_verdict_unknown_and_its_error_is_shown(drill):
    drill.project.handlers.reply(r"tail \S+ \S+/watch-backup\.output .*", "Traceback\nOSError: no such bucket\n")
    assert drill.run("killed") == [3]
    assert "OSError: no such bucket" in drill.unknown_causes


def test_uploads_are_watched_on_the_machine_that_has_the_s3_server(drill):
    starts = []
    drill.project.handlers.add(".*systemctl restart swarmdrill-watch@watch-backup", starts.append)
    assert drill.run("killed", keep=[], servers=use_server(drill.project, drill.shell, "s3")) == [0]
    assert {each.daemon.name for each in starts if json.loads(each.stdin)["bucket_url"]} == {"client"}


@pytest.mark.parametrize("phase", ["backup", "restore"])
def test_a_step_that_fails_on_the_database_writers_table_is_a_usage_error(drill, phase):
    def fail_on_writer(shell):
        raise ShellError("ERROR: permission denied for table a_swarmdrill_writes")

    assert drill.run("destination-full", **{phase: fail_on_writer}) == [2]


STATE = "/var/lib/docker/swarm"
STOP, START = "systemctl stop docker.socket docker", "systemctl start docker"
SAVE_STATE = f"rm -rf /root/state && cp -a {STATE} /root/state"
LOAD_STATE = f"rm -rf {STATE} && cp -a /root/state {STATE}"


def all_together(command):
    return [{"run": STOP}, {"run": command}, {"run": START}]


def in_turn(command):
    return [{"run": f"{STOP}\n{command}\n{START}", "order": "rolling"}]


def with_a_write_between(command):
    write = {"run": "docker service update --label-add backed-up=yes app_web", "on": "leader"}
    wait = {"run": "true", "order": "rolling"}
    return [*all_together(command), wait, write, {"run": f"{STOP}\n{command}\n{START}", "on": "manager3"}]


@pytest.mark.parametrize(
    ("backup_steps", "restore_steps", "warnings"),
    [
        pytest.param(all_together(SAVE_STATE), all_together(LOAD_STATE), [], id="all stopped"),
        pytest.param(all_together(SAVE_STATE), in_turn(LOAD_STATE), ["newer-state-still-ran"], id="rolling restore"),
        pytest.param(
            with_a_write_between(SAVE_STATE), all_together(LOAD_STATE), ["copies-of-different-moments"], id="late copy"
        ),
    ],
)
def test_restore_is_checked_for_how_it_starts_the_managers(fake_time, tmp_path, backup_steps, restore_steps, warnings):
    with simulated_project(fake_time, tmp_path, managers=3) as project:
        project.write_stack({"web": WEB})
        steps = {"backup": backup_steps, "restore": restore_steps}
        project.write_drill(
            {"disasters": ["stack-removed"], "judge": {"accept": ["service/app_web Spec.Labels"]}, **steps}
        )
        project.run("certify", "--fault=service-down")
        report = project.read_report("certificate.json")["faults"]
    assert [warning["id"] for warning in report["warnings"]] == warnings


@pytest.mark.parametrize(("seconds_without_data", "services"), [(600, ["app_web"]), (0, [])])
def test_content_probe_counts_as_evidence_only_if_it_fails_without_the_data(drill, seconds_without_data, services):
    probes = HttpProbes(drill.project.world)
    drill.services["web"] = WEB
    drill.project.when("copy the backup back to the nodes", lambda: probes.fail_for(seconds_without_data))

    def restore_and_serve(shell):
        restore(shell)
        probes.fail_for(0)

    assert drill.run("destination-down", restore=restore_and_serve, probes=[WEB_PROBE | {"contains": "alice"}]) == [0]
    (recording,) = read_fault_recordings(json.dumps(drill.project.read_report("observations.json")).encode())
    assert list(recording.final_restore.contents["attempt"].baseline.data.probes.values()) == services
