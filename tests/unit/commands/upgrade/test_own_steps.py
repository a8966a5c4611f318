"""Complete runs of `upgrade` on a simulated swarm, with the operator's own steps or without a backup of the state."""

import re
import time
from pathlib import Path
from textwrap import dedent

import pytest

from fakes.simulator.commands.packages import Packages
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import DATABASE, USERS_FILE, USERS_QUERY, WEB, WEB_PROBE, simulated_project
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import SETTINGS
from fakes.simulator.deviations import Deviation
from fakes.simulator.files import File, ShellError
from fakes.simulator.shell.dispatch import run
from swarmdrill._internal.base import trace, waiting
from swarmdrill._internal.base.events import StepFinished
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import run as upgrade_run
from swarmdrill._internal.judge.observation import PROBE_SERVICE
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.members import membership
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor

OLD, NEW = "26.1.5", "28.5.2"
DATA = {
    "seed": [{"run": f"echo alice > {USERS_FILE}", "on": "managers"}],
    "queries": [USERS_QUERY | {"volume": "data"}],
    "exclude": ["data"],
}
UNPINNED = DATABASE | {"deploy": {"replicas": 1}}
FAIL = {"run": "cat /missing"}


def on_manager(command):
    return {"run": f"docker node {command} $UPGRADE_NODE", "on": "other-manager"}


DRAIN, PAUSE, ACTIVATE = (on_manager(f"update --availability {each}") for each in ("drain", "pause", "active"))
DEMOTE, PROMOTE = on_manager("demote"), on_manager("promote")
WAIT = {"run": "sleep 30"}


class Rehearsal:
    def __init__(self, project):
        self.project, self.world = project, project.world
        self.packages, self.probes = Packages(project), HttpProbes(project.world)
        self.report, self.rebooted = {}, self.packages.rebooted
        project.handlers.reply("ss -Hltn .*", "LISTEN")
        project.handlers.perform(r"sleep (\d+)", self._sleep)

    def _sleep(self, command):
        """Let the time pass, and the lab's background threads with it."""
        until = time.time() + int(command.match[1])
        while time.time() < until:
            waiting.time.sleep(1)
            run(self.world, command.daemon, "true")  # any command makes the client send its requests

    def run(self, database=None, *, options=(), **settings):
        """Return the exit code, followed by the causes of a NO-GO."""
        self.project.write_stack({"web": WEB, "db": database} if database else {"web": WEB})
        settings["upgrade"] = {"packages": "docker.io"} | settings.get("upgrade", {})
        self.project.write_drill({"version": 2, "probes": [WEB_PROBE]} | settings)
        status = self.project.run("upgrade", f"--from={OLD}", f"--to={NEW}", "--drill=drill.yaml", *options)
        self.report = self.project.read_report("upgrade.json") or {}
        return [status, *self.report.get("causes", ())]

    @property
    def ticket(self):
        return Path("reports/upgrade.md").read_text(encoding="utf-8").replace("\\", "")


@pytest.fixture
def managers():
    return 1


@pytest.fixture
def workers():
    return 0


@pytest.fixture
def rehearsal(fake_time, tmp_path, managers, workers):
    with simulated_project(fake_time, tmp_path, managers, workers) as project:
        project.cluster.hypervisor.is_available = False
        yield Rehearsal(project)


def test_only_manager_is_drained_rebooted_and_activated(rehearsal):
    steps = {"before": [DRAIN], "reboot": True, "after": [ACTIVATE]}
    assert rehearsal.run(DATABASE, data=DATA, upgrade=steps) == [0]
    assert rehearsal.rebooted == ["manager1"]
    assert "a new kernel" in rehearsal.ticket
    assert "The procedure rebooted manager1." in rehearsal.ticket
    assert "draining and rebooting" not in rehearsal.ticket
    assert f"On manager1: ` {DRAIN['run']} `" in rehearsal.ticket
    assert "only one replica" not in rehearsal.ticket  # its downtime was measured


@pytest.mark.parametrize("managers", [3])
def test_drain_that_moves_a_task_off_listed_data_is_a_no_go(rehearsal):
    assert rehearsal.run(UNPINNED, data=DATA, upgrade={"before": [DRAIN], "after": [ACTIVATE]}) == [1, "left-data"]
    (reason,) = rehearsal.report["reasons"]
    assert "app_db left volume app_data behind" in reason
    assert "Pin app_db to the node that holds the data" in rehearsal.report["advice"]["left-data"]


@pytest.mark.parametrize("managers", [3])
@pytest.mark.parametrize(("data", "expected"), [({}, [1, "left-data"]), ({"exclude": ["data"]}, [0])])
def test_only_an_exclusion_lets_a_task_leave_its_read_only_volume(rehearsal, data, expected):
    VolumeFiles(rehearsal.project.world)
    reader = UNPINNED | {"volumes": [mount | {"read_only": True} for mount in UNPINNED["volumes"]]}
    assert rehearsal.run(reader, data=data, upgrade={"before": [DRAIN], "after": [WAIT, ACTIVATE]}) == expected


@pytest.mark.parametrize(
    ("cause", "settings", "expected"),
    [
        (Cause.DATA_DETACHED, {}, [3]),
        (Cause.DATA_DETACHED, {"backup": [{"run": "true"}], "restore": [{"run": "true"}]}, [1, "restart-loses-data"]),
        (Cause.LIVE_WRITES_LOST, {"backup": [{"run": "true"}], "restore": [{"run": "true"}]}, [2]),
    ],
)
def test_only_the_users_own_backup_can_cause_a_no_go(rehearsal, cause, settings, expected):
    failure = Reason(cause, message("database app_db: damaged"))
    rehearsal.project.patch.setattr(upgrade_run, "back_up_for_rollback", lambda _: (None, [failure]))
    assert rehearsal.run(DATABASE, data=DATA, **settings) == expected
    assert not rehearsal.packages.history
    assert not rehearsal.report.get("stopped_step")


@pytest.mark.parametrize(
    ("managers", "steps", "expected"),
    [
        (1, {"before": [DRAIN]}, "manager1 with the availability drain instead of active"),
        (1, {"before": [PAUSE]}, "manager1 with the availability pause instead of active"),
        (
            3,
            {"before": [{"run": "docker node demote manager2", "on": "leader"}], "after": [WAIT]},
            "with the role worker instead of manager",
        ),
    ],
)
def test_node_that_the_steps_do_not_return_is_a_no_go(rehearsal, steps, expected):
    assert rehearsal.run(upgrade=steps) == [1, "node-left-changed"], rehearsal.report["reasons"]
    assert expected in rehearsal.report["reasons"][0]
    stopped_step = (
        f"✗ step {len(rehearsal.report['steps']) + 1}, {rehearsal.report['stopped_step']}: the rehearsal stopped here"
    )
    assert f"The rehearsal stopped at this step: {rehearsal.report['stopped_step']}." in rehearsal.ticket
    assert stopped_step in Path("reports/upgrade.html").read_text(encoding="utf-8")


@pytest.mark.parametrize("managers", [3])
def test_managers_are_demoted_and_promoted_and_the_handover_is_an_election(rehearsal):
    assert rehearsal.run(upgrade={"before": [DEMOTE, WAIT], "after": [PROMOTE, WAIT]}) == [0], rehearsal.report[
        "reasons"
    ]
    assert [each["leaderless"] is not None for each in rehearsal.report["steps"]] == [False, False, True]


def rehearse_rejoin(rehearsal, *, restores_label=True, removes_old_entry=True):
    """Rehearse a procedure that makes the worker leave the swarm and join it again."""
    manager, worker = rehearsal.project.cluster.machines
    rehearsal.world.deviations.add(Deviation.NEWCOMERS_ARE_READY)  # else no probe task ever starts on it again

    def rejoin(_command):
        if worker.name not in rehearsal.rebooted:
            return ""
        membership.leave(worker).or_raise()
        if removes_old_entry:
            membership.remove(worker.name, through=manager, force=True).or_raise()
        membership.join_with_token(worker, membership.read_join_tokens(manager).worker, manager).or_raise()
        if restores_label:
            manager.engine.typed("node update --label-add=disk=ssd worker1", why=message("label")).or_raise()
        return ""

    rehearsal.project.handlers.add("rejoin", rejoin)
    lab = {"managers": 1, "workers": 1, "nodes": {"worker1": {"labels": {"disk": "ssd"}} if removes_old_entry else {}}}
    return rehearsal.run(lab=lab, upgrade={"reboot": True, "after": [{"run": "rejoin"}]})


@pytest.mark.parametrize("workers", [1])
def test_worker_may_leave_and_join_again(rehearsal):
    assert rehearse_rejoin(rehearsal) == [0], rehearsal.report["reasons"]
    assert [each["works"] for each in rehearsal.report["way_back"]] == [True, True]
    assert "assumes that you join and label worker1 again" in rehearsal.ticket
    restore = rehearsal.ticket.partition("If that is not enough")[2]
    assert "worker1 had to leave the swarm and join it again" in restore
    assert "Worked" not in restore


@pytest.mark.parametrize("workers", [1])
def test_rejoin_that_loses_a_label_is_a_no_go(rehearsal):
    assert rehearse_rejoin(rehearsal, restores_label=False)[0] == 1
    assert "Spec.Labels" in rehearsal.report["reasons"][0]


@pytest.mark.parametrize("workers", [1])
def test_old_entry_of_a_worker_only_warns(rehearsal):
    assert rehearse_rejoin(rehearsal, restores_label=False, removes_old_entry=False) == [0], rehearsal.report["reasons"]
    assert "its old entry is left" in rehearsal.report["warnings"][0]


@pytest.mark.parametrize(("key", "installations"), [("before", 0), ("after", 1)])
def test_failed_step_is_a_no_go_and_ends_the_rehearsal(rehearsal, key, installations):
    assert rehearsal.run(upgrade={key: [FAIL, {"run": "not simulated"}]}) == [1, "own-step-failed"]
    assert f"manager1 to {NEW}: upgrade.{key}: `upgrade.{key}.0`: exit status 1" in rehearsal.report["reasons"][0]
    assert len(rehearsal.packages.history) == installations


def test_step_may_be_allowed_to_fail(rehearsal):
    assert rehearsal.run(upgrade={"before": [FAIL | {"allow_failure": True}]}) == [0]


def test_engine_that_does_not_start_is_blamed_instead_of_the_step(rehearsal):
    rehearsal.packages.effects[NEW] = lambda daemon: daemon.files.write(SETTINGS, File.of("live-restore"))
    rehearsal.packages.effects[OLD] = lambda daemon: daemon.files.remove(SETTINGS)
    assert rehearsal.run(upgrade={"after": [FAIL]}) == [1, "changed", "not-back"]


def test_lab_does_not_unlock_for_the_steps(rehearsal):
    assert rehearsal.run(lab={"autolock": True}, upgrade={"reboot": True}) == [1, "left-locked"]


def test_failed_reboot_is_no_verdict(rehearsal):
    rehearsal.project.handlers.reply("systemctl reboot")
    assert rehearsal.run(upgrade={"before": [DRAIN], "reboot": True}) == [3]


@pytest.mark.parametrize("disaster", ["volumes-lost", "worker-lost", {"name": "dropped", "run": "true"}])
def test_drill_that_restores_only_data_gets_the_built_in_rollback(rehearsal, disaster):
    settings = {"backup": [FAIL], "restore": [FAIL], "disasters": [disaster], "judge": {"ids": "any"}}
    assert rehearsal.run(DATABASE, data=DATA, **settings) == [0]
    assert "the rollback restores the built-in backup" in rehearsal.ticket
    assert "draining and rebooting nodes" in rehearsal.ticket
    assert FAIL["run"] not in rehearsal.ticket  # these steps were not rehearsed
    assert "Meanwhile: all services ran after" in rehearsal.ticket.partition("## Rollback")[2]
    assert Path("reports/upgrade.html").read_text(encoding="utf-8").count("✓ volume app_data is still on manager1") == 2


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ({"on": "worker2"}, "the lab has no worker2"),
        ({"service": "missing"}, "service missing: choose app_web"),
        ({"on": "manager"}, "choose node, other-manager, managers"),
        ({"stdin_file": "key"}, "key is not a carried file"),
    ],
)
def test_step_that_cannot_run_is_refused_without_a_lab(rehearsal, capsys, step, expected):
    assert rehearsal.run(upgrade={"after": [{"run": "true"} | step]}) == [2]
    assert expected in capsys.readouterr().err


def test_certify_still_needs_a_backup(rehearsal, capsys):
    rehearsal.project.write_stack({"web": WEB})
    rehearsal.project.write_drill({"upgrade": {"reboot": True}})
    assert rehearsal.project.run("certify", "--check") == 2
    assert "only `swarmdrill upgrade` can use this drill" in capsys.readouterr().err


INSTALL_NEW = f"apt-get install docker.io={NEW}"
STOP, START = "systemctl stop docker.socket docker", "systemctl start docker"
RESTART = f"{STOP}\n{START}"
REMOVE_STACK = {"run": "docker stack rm app\nsleep 20", "on": "manager1"}


def upgrade_node(name, pause=0):
    return {"run": f"{INSTALL_NEW}\n{RESTART}\nsleep {pause}", "on": name}


@pytest.mark.parametrize("managers", [3])
def test_whole_procedure_runs_once_and_the_outcome_records_it(rehearsal):
    steps = [upgrade_node(f"manager{number}", pause=30) for number in (3, 1, 2)]
    assert rehearsal.run(upgrade={"steps": steps}) == [0], rehearsal.report["reasons"]
    assert rehearsal.packages.history[:3] == [("manager3", NEW), ("manager1", NEW), ("manager2", NEW)]
    commands = rehearsal.report["commands"]
    assert [command["run"] for command in commands] == ["upgrade.steps.0", "upgrade.steps.1", "upgrade.steps.2"]
    assert [command["machines"] for command in commands] == [[step["on"]] for step in steps]
    assert rehearsal.report["procedure_seconds"] == pytest.approx(sum(c["seconds"] for c in commands), abs=1)
    assert [downtime["service"] for downtime in rehearsal.report["downtime"]] == ["app_web"]
    assert "management commands on managers with different versions" in rehearsal.report["not_covered"]
    assert [rollback["works"] for rollback in rehearsal.report["way_back"]] == [True, True]


@pytest.mark.parametrize(
    ("command", "cause", "reason"),
    [
        (INSTALL_NEW, "not-upgraded", f"manager1 runs Docker {OLD} instead of {NEW}"),
        (f"{INSTALL_NEW}\n{STOP}", "left-stopped", "Docker is not running on manager1"),
    ],
)
def test_lab_neither_restarts_nor_starts_docker(rehearsal, command, cause, reason):
    assert rehearsal.run(upgrade={"steps": [{"run": command}]}) == [1, cause]
    assert rehearsal.report["reasons"] == [reason]
    assert rehearsal.report["requests"]["sent"]


def test_error_of_apt_that_a_step_ignored_explains_the_old_version(rehearsal):
    error = "E: Held packages were changed and -y was used without --allow-change-held-packages."
    rehearsal.project.handlers.reply("./install", f"Reading package lists...\n{error}\nDone\n")
    assert rehearsal.run(upgrade={"steps": [{"run": "./install"}]}) == [1, "not-upgraded"]
    assert rehearsal.report["reasons"][1:] == [f"`upgrade.steps.0` printed: {error}"]


def test_procedure_finds_no_service_of_the_lab_which_returns_for_the_checks(rehearsal):
    listings = []

    def list_services(_=None):
        listings.append(sorted(list_object_names(rehearsal.project.cluster.managers[0].engine, "service")))

    rehearsal.project.handlers.perform("list-services", list_services)
    rehearsal.project.when("compare the swarm", list_services)
    assert rehearsal.run(upgrade={"steps": [upgrade_node("manager1", pause=20), {"run": "list-services"}]}) == [0]
    assert listings[:2] == [["app_web"], ["app_web", PROBE_SERVICE]]


@pytest.mark.parametrize("reboots", [False, True])
def test_reboot_by_a_step_of_the_short_form_is_reported(rehearsal, reboots):
    assert rehearsal.run(upgrade={"after": [{"run": "systemctl reboot"}, WAIT] if reboots else [WAIT]}) == [0]
    assert [step["rebooted"] for step in rehearsal.report["steps"]] == [reboots]
    assert ("rebooting nodes (upgrade.reboot)" in rehearsal.report["not_covered"]) != reboots


def test_progress_names_the_failed_step(rehearsal):
    events = []
    unsubscribe = trace.TRACE.subscribe(events.append)
    try:
        assert rehearsal.run(upgrade={"steps": [FAIL]}) == [1, "own-step-failed"]
    finally:
        unsubscribe()
    (phase,) = (event for event in events if isinstance(event, StepFinished) and event.title == "run your procedure")
    assert phase.status == "failed"
    assert "`upgrade.steps.0`" in phase.error


@pytest.mark.parametrize("workers", [1])
def test_node_whose_docker_is_not_enabled_stays_down_after_its_reboot(rehearsal):
    rehearsal.packages.not_enabled.add("worker1")
    assert rehearsal.run(upgrade={"reboot": True}) == [1, "left-stopped"]


@pytest.mark.parametrize("managers", [3])
@pytest.mark.parametrize(("window", "expected"), [(False, [1, "majority-stopped"]), (True, [0])])
def test_stopping_a_majority_needs_a_window(rehearsal, window, expected):
    steps = [{"run": f"{INSTALL_NEW}\n{STOP}"}, {"run": "sleep 6", "on": "client"}, {"run": START}]
    assert rehearsal.run(upgrade={"steps": steps, "window": window}) == expected


@pytest.mark.parametrize(("window", "expected"), [(False, [1, "no-window"]), (True, [0])])
def test_redeploying_a_stack_needs_a_window(rehearsal, window, expected):
    deploy = {"run": f"docker stack deploy --compose-file {Path('compose.yaml').resolve()} app"}
    steps = [REMOVE_STACK, upgrade_node("manager1", pause=20), deploy]
    assert rehearsal.run(upgrade={"steps": steps, "window": window}) == expected, rehearsal.report["reasons"]
    (downtime,) = rehearsal.report["downtime"]
    assert downtime["longest"] > 30


@pytest.mark.parametrize(
    ("limits", "options", "expected"),
    [
        ({"upgrade": {"max_outage": "10s"}}, (), [1, "over-limit"]),
        ({"upgrade": {"max_failed": 0}}, (), [1, "over-limit"]),
        ({"upgrade": {"max_outage": "10s"}}, ("--max-outage=5m",), [0]),
        ({"upgrade": {}, "targets": {"service_outage": "10s"}}, (), [0]),
    ],
)
def test_limits_come_from_the_upgrade_section_or_the_options(rehearsal, limits, options, expected):
    steps = [{"run": f"{INSTALL_NEW}\n{STOP}\nsleep 30\n{START}"}]
    settings = limits | {"upgrade": limits["upgrade"] | {"steps": steps}}
    assert rehearsal.run(options=options, **settings) == expected, rehearsal.report["reasons"]


@pytest.mark.parametrize(("is_stopping", "expected"), [(False, [1, "engine-crashed"]), (True, [0])])
def test_crash_is_a_no_go_although_the_procedure_restarts_the_engine(rehearsal, is_stopping, expected):
    def crash(command):
        if is_stopping:
            command.daemon.says("Processing signal 'terminated'", rehearsal.world.now)
        command.daemon.log += "panic: runtime error: index out of range\n"

    rehearsal.project.handlers.perform("crash", crash)
    assert rehearsal.run(upgrade={"steps": [{"run": "crash"}, upgrade_node("manager1")]}) == expected


def test_images_that_the_new_version_hides_are_supplied_while_the_procedure_runs(rehearsal):
    has_image = []
    rehearsal.packages.effects[NEW] = lambda daemon: daemon.images.clear()
    rehearsal.project.handlers.perform("look", lambda command: has_image.append(bool(command.daemon.images)))
    assert rehearsal.run(upgrade={"steps": [upgrade_node("manager1", pause=10), {"run": "look"}]}) == [0]
    assert has_image == [True]
    assert "manager1 can pull nginx:latest" in rehearsal.report["assumptions"][0]


@pytest.mark.parametrize(
    ("error", "expected", "words"),
    [
        ("Error response from daemon: node manager1 is ambiguous (2 matches found)", [3], "moby#46167"),
        ("Error response from daemon: node manager7 not found", [1, "own-step-failed"], "manager7"),
    ],
)
def test_step_that_a_known_docker_bug_fails_is_unknown(rehearsal, error, expected, words):
    rehearsal.project.refuse("docker node update --availability active .*", error)
    assert rehearsal.run(upgrade={"after": [ACTIVATE]}) == expected
    assert words in rehearsal.report["reasons"][0]


@pytest.mark.parametrize("workers", [1])
@pytest.mark.parametrize(("seconds_since", "expected"), [(0, [3]), (60, [1, "own-step-failed"])])
def test_step_that_fails_while_a_node_has_anothers_name_is_unknown(rehearsal, seconds_since, expected):
    misnamed = []

    def list_nodes(monitor):
        return [{**node, "Hostname": "manager1"} if misnamed else node for node in monitor._nodes]

    rehearsal.project.patch.setattr(Monitor, "nodes", property(list_nodes))
    rehearsal.project.handlers.perform("misname", lambda _: misnamed.append(True))
    rehearsal.project.handlers.perform("heal", lambda _: misnamed.clear())
    script = f"misname\nsleep 4\nheal\nsleep {seconds_since}\ncat /missing"
    assert rehearsal.run(upgrade={"steps": [{"run": script}]}) == expected
    assert ("lists worker1 under the name manager1" in rehearsal.report["reasons"][0]) == (expected == [3])


@pytest.mark.parametrize("managers", [3])
@pytest.mark.parametrize(("wait", "expected"), [([], [1, "own-step-failed"]), ([WAIT], [0])])
def test_short_form_does_not_wait_for_a_leader(rehearsal, wait, expected):
    assert rehearsal.run(upgrade={"before": [PAUSE], "after": [*wait, ACTIVATE]}) == expected


UBUNTU_PIN = "5:28.5.2-1~ubuntu.24.04~noble"


@pytest.mark.parametrize(
    ("error", "advice"),
    [
        ("E: Unable to locate package docker-ce", "Check upgrade.packages"),
        ('"msg": "No package matching \'htop\' is available"', "list it under lab.packages"),
        (f"E: Version '{UBUNTU_PIN}' for 'docker-ce' was not found", "Change the pin to 'docker-ce=5:28.5.2-*'"),
        (f'"no available installation candidate for docker-ce={UBUNTU_PIN}"', "'docker-ce=5:28.5.2-*'"),
        ("E: Version '5:27.3.1*' for 'docker-ce' was not found", "offers only 5:28.5.2-1~debian.12~bookworm"),
        ("ERROR! couldn't resolve module/action 'community.docker.docker_node'", "List `ansible` under"),
        ("bash: add-apt-repository: command not found", "Add software-properties-common"),
        ("curl: (6) Could not resolve host: files.example.com", "cannot offer (files.example.com)"),
    ],
)
def test_what_the_lab_cannot_offer_is_a_bad_request(rehearsal, capsys, error, advice):
    rehearsal.packages.offered["docker-ce"] = ["5:28.5.2-1~debian.12~bookworm"]
    rehearsal.project.refuse("install-it", error)
    assert rehearsal.run(upgrade={"steps": [{"run": "install-it"}]}) == [2]
    assert advice in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(("installation", "expected"), [([], [2]), ([upgrade_node("manager1")], [0])])
def test_ignored_lack_of_a_package_counts_only_if_the_upgrade_fails(rehearsal, installation, expected):
    rehearsal.project.handlers.reply("ignore-it", "E: Unable to locate package htop\n")
    assert rehearsal.run(upgrade={"steps": [{"run": "ignore-it"}, *installation]}) == expected


def test_suite_that_the_mirror_lacks_is_a_bad_request(rehearsal):
    rehearsal.packages.missing_files.append("download.docker.com/linux/ubuntu/dists/wilma/InRelease")
    assert rehearsal.run(upgrade={"steps": [FAIL]}) == [2]


def test_held_package_is_the_procedures_fault(rehearsal):
    rehearsal.project.refuse("install-it", "E: Held packages were changed and -y was used")
    assert rehearsal.run(upgrade={"steps": [{"run": "install-it"}]}) == [1, "own-step-failed"]


def test_versions_that_apt_cannot_install_in_place_are_refused(rehearsal, capsys):
    def refuse(_):
        raise ShellError("unmet dependencies")

    rehearsal.project.handlers.add(r".* --simulate \S+", refuse)
    assert rehearsal.run(upgrade={"steps": [upgrade_node("manager1")]}) == [2]
    assert f"apt cannot install Docker {NEW} over {OLD}" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("section", "options", "expected"),
    [({"reboot": True}, (), "remove before, reboot and after"), ({}, ("--order=together",), "do not apply")],
)
def test_whole_procedure_takes_no_other_order(rehearsal, capsys, section, options, expected):
    assert rehearsal.run(options=options, upgrade={"steps": [FAIL]} | section) == [2]
    assert expected in capsys.readouterr().err


@pytest.mark.parametrize("managers", [3])
def test_built_in_backup_stops_no_engine(rehearsal):
    starts = []
    rehearsal.project.when("run your", lambda: starts.extend(d.starts for d in rehearsal.world.daemons.values()))
    before = [daemon.starts for daemon in rehearsal.world.daemons.values()]
    assert rehearsal.run(UNPINNED, data=DATA, upgrade={"steps": [FAIL]}) == [1, "own-step-failed"]
    assert starts == before


@pytest.mark.parametrize(("capacity", "rate"), [(100, 30), (5, 3), (0.1, None)])
def test_load_is_lowered_until_the_application_serves_it(rehearsal, capacity, rate):
    rehearsal.project.when("find the load", lambda: setattr(rehearsal.probes, "capacity", capacity))
    assert rehearsal.run(upgrade={"steps": [upgrade_node("manager1")]}) == ([0] if rate else [2])
    if rate:
        assert rehearsal.report["baseline"]["rate"] == rate
        assert f"load: {rate} requests a second; before the first step, none of" in rehearsal.ticket


def test_service_that_the_steps_leave_scaled_down_is_not_blamed_on_a_known_risk(rehearsal):
    steps = {"after": [{"run": "docker service scale app_db=0"}]}
    assert rehearsal.run(DATABASE, data={"exclude": ["data"]}, upgrade=steps)[0] == 1
    advice = " ".join(rehearsal.report["advice"].values())
    assert "Scale the service up again" in advice
    assert "known risk" not in advice


def downgrade_node(name, pause=30):
    return {"run": f"apt-get install docker.io={OLD}\n{RESTART}\nsleep {pause}", "on": name}


def test_ticket_gives_the_very_commands_that_the_lab_ran(rehearsal):
    assert rehearsal.run(upgrade={"steps": [upgrade_node("manager1", pause=20)]}) == [0]
    ticket = Path("reports/upgrade.md").read_text(encoding="utf-8")
    blocks = [dedent(block) for block in re.findall(r"```sh\n(.*?)\n +```", ticket, re.DOTALL)]
    backup, save, _upgrade, check, downgrade = blocks
    assert [save, check, downgrade] == rehearsal.packages.pasted
    assert 'cd "/var/lib/docker"' in backup
    assert "mv swarm-backup.new swarm-backup" in backup
    assert ticket.index("it will remove") < ticket.index("echo Installed.") < ticket.index("printed `Installed.`")
    assert 'cd "/var/lib/docker" && test -d swarm-backup && rm -rf swarm' in rehearsal.ticket


@pytest.mark.parametrize("managers", [3])
def test_own_rollback_takes_the_place_of_the_downgrade(rehearsal):
    rollback = [downgrade_node(f"manager{number}") for number in (2, 3, 1)]
    assert rehearsal.run(upgrade={"after": [WAIT], "rollback": rollback}) == [0], rehearsal.report["reasons"]
    assert rehearsal.packages.history[3:] == [("manager2", OLD), ("manager3", OLD), ("manager1", OLD)]
    own, restore = rehearsal.report["way_back"]
    assert (own["is_own"], own["works"], own["commands"], restore["works"]) == (True, True, [], True)
    assert rehearsal.ticket.partition("## Rollback")[2].count(f"apt-get install docker.io={OLD}") == 3
    assert "your own rollback" not in rehearsal.ticket
    assert "save the installed packages" not in rehearsal.ticket
    steps, total = rehearsal.report["steps"], rehearsal.report["requests"]
    assert [sum(step["requests"][key] for step in steps) for key in ("sent", "failed")] == [
        total["sent"],
        total["failed"],
    ]


@pytest.mark.parametrize(
    ("managers", "rollback", "limits", "reason"),
    [
        (1, [FAIL], {}, "upgrade.rollback: `upgrade.rollback.0`: exit status 1"),
        (1, [{"run": f"apt-get install docker.io={OLD}"}], {}, f"runs Docker {NEW} instead of {OLD}"),
        (1, [downgrade_node("manager1"), {"run": "docker node update --availability drain manager1"}], {}, "drain"),
        (1, [downgrade_node("manager1"), REMOVE_STACK], {}, "app_web"),
        (1, [{"run": f"{STOP}\nsleep 200"}, downgrade_node("manager1")], {"max_outage": "2m"}, "exceeds the limit"),
        (3, [{"run": STOP}, {"run": "sleep 6", "on": "client"}, downgrade_node("managers", 0)], {}, "a majority"),
    ],
)
def test_own_rollback_is_judged_like_the_upgrade(rehearsal, managers, rollback, limits, reason):
    steps = [upgrade_node(f"manager{number + 1}", pause=30) for number in range(managers)]
    assert rehearsal.run(upgrade={"steps": steps, "rollback": rollback} | limits) == [1, "own-rollback-failed"]
    assert reason in rehearsal.report["reasons"][0]
    assert [rollback["works"] for rollback in rehearsal.report["way_back"]] == [False]
    assert "Worked" not in rehearsal.ticket


def test_own_rollback_may_restore_the_managers_state(rehearsal):
    restore = 'cd "$(data-root)" && rm -rf swarm && cp -a swarm-backup swarm'
    rollback = [{"run": STOP}, {"run": restore}, downgrade_node("manager1")]
    steps = [upgrade_node("manager1", pause=20)]
    assert rehearsal.run(upgrade={"steps": steps, "rollback": rollback}) == [0], rehearsal.report["reasons"]


@pytest.mark.parametrize("is_recent", [False, True])
def test_interface_that_the_lab_removes_during_a_rollback_is_a_repair(rehearsal, is_recent):
    rehearsal.project.handlers.add(r"tail .*/free-networks.output .*", lambda _: f"{time.time() * is_recent} vx-1\n")
    assert rehearsal.run(upgrade={"after": [WAIT]}) == [0]
    assert ("`ip link delete`: vx-1" in rehearsal.ticket) == is_recent
    assert ("Worked" in rehearsal.ticket) != is_recent


@pytest.mark.parametrize(("workers", "asked"), [(0, ["manager1"]), (2, ["manager1", "worker1"])])
def test_every_node_but_the_last_of_several_asks_for_a_reboot(rehearsal, workers, asked):
    names = ["manager1", "worker1", "worker2"][: workers + 1]
    assert rehearsal.run(upgrade={"steps": [upgrade_node(name, pause=20) for name in names]}) == [0]
    assert sorted(rehearsal.packages.asked_to_reboot) == asked
    assert (
        f"rebooted no node. The lab had created `/var/run/reboot-required` on {', '.join(asked)}." in rehearsal.ticket
    )
    assert "rebooting nodes (your steps rebooted none)" in rehearsal.ticket
