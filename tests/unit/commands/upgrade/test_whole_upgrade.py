"""Complete runs of `upgrade` on a simulated swarm, from the command line to upgrade.json and the exit code."""

import json
import time
from functools import partial
from pathlib import Path

import pytest

from fakes.simulator.commands.database import FakeDatabase
from fakes.simulator.commands.packages import CHECK_SAVED, INSTALL, Packages
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import DATABASE, USERS_FILE, USERS_QUERY, WEB, WEB_PROBE, simulated_project
from fakes.simulator.commands.queue_worker import working_through_queue
from fakes.simulator.commands.traffic import FakeTraffic
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import SETTINGS
from fakes.simulator.deviations import Deviation
from fakes.simulator.files import File, ShellError
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.state_directory import SWARM, TASKS
from product import upgrade_replays
from swarmdrill._internal.agent.protocol import Definition
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.commands.upgrade import engines, rollback
from swarmdrill._internal.commands.upgrade.decision import decide
from swarmdrill._internal.commands.upgrade.engines import ENGINE_CHANGE
from swarmdrill._internal.commands.upgrade.recording import read_recording
from swarmdrill._internal.commands.upgrade.rollback import run_restore
from swarmdrill._internal.data import tracker
from swarmdrill._internal.data.provisioned_files import ProvisionedFiles
from swarmdrill._internal.judge.failing_tasks import FailingTask, TaskState
from swarmdrill._internal.judge.policy import STRICT
from swarmdrill._internal.lab.machines.build import packages
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.observe.tasks import TaskReader

OLD, NEW = "26.1.5", "28.5.2"
STOP, START = {"run": "systemctl stop docker.socket docker"}, {"run": "systemctl start docker"}
BACKUP = [STOP, {"run": f"rm -rf /root/state && cp -a {SWARM} /root/state"}, START]
RESTORE = [STOP, {"run": f"rm -rf {SWARM} && cp -a /root/state {SWARM}"}, START]
ROTATE_TOKEN = "swarm join-token --quiet --rotate worker"
DO_NOTHING, FAIL = {"run": "true"}, {"run": "cat /missing"}
DATA = {
    "seed": [{"run": f"echo alice > {USERS_FILE}", "on": "manager1"}],
    "queries": [USERS_QUERY | {"volume": "data"}],
    "exclude": ["data"],
}
# The beginnings of the phases' titles.
FIRST_STEP, COMPARISON, ROLLBACK = "upgrade manager", "compare the swarm with the baseline", "test rollback"
three_managers = pytest.mark.parametrize("managers", [3])


class Upgrade:
    def __init__(self, project):
        self.project, self.world, self.when = project, project.world, project.when
        self.packages, self.probes = Packages(project), HttpProbes(project.world)
        self.cluster_volumes = []
        project.handlers.add("docker volume ls .*", lambda _: "\n".join(map(json.dumps, self.cluster_volumes)))
        self.database, self.report = DATABASE, {}

    def run(self, *options, **settings):
        """Return the exit code, followed by the causes of a NO-GO."""
        self.project.write_stack({"web": WEB, "db": self.database} if "data" in settings else {"web": WEB})
        self.project.write_drill({"backup": BACKUP, "restore": RESTORE, "probes": [WEB_PROBE]} | settings)
        status = self.project.run("upgrade", f"--from={OLD}", f"--to={NEW}", "--drill=drill.yaml", *options)
        self.report = self.project.read_report("upgrade.json") or {}
        assert self.report.get("verdict") == {0: "go", 1: "no-go", 2: None, 3: "unknown"}[status]
        for rehearsal in upgrade_replays.find_rehearsals(self.project.directory / "reports"):
            upgrade_replays.require_same_decision(rehearsal)
        return [status, *self.report.get("causes", ())]

    def fail_installation(self, version, error):
        def install(command):
            if command.match[1] == version:
                raise ShellError(error)

        self.project.handlers.add(INSTALL, install)

    def reject_web_on_new_version(self):
        self.packages.effects[NEW] = lambda daemon: daemon.rejected_services.update(app_web="unknown option")
        self.packages.effects[OLD] = lambda daemon: daemon.rejected_services.clear()

    @property
    def reasons(self):
        return "\n".join(self.report["reasons"])

    @property
    def rollbacks(self):
        return [(each["way"], each["after"], each["works"]) for each in self.report["way_back"]]


@pytest.fixture
def managers():
    return 1


@pytest.fixture
def upgrade(fake_time, tmp_path, managers):
    with simulated_project(fake_time, tmp_path, managers) as project:
        project.cluster.hypervisor.is_available = False  # containers, whose power cannot be cut
        yield Upgrade(project)


def test_backup_and_rollback_find_no_service_of_the_lab(upgrade):
    seen = []

    def look(_):
        manager = upgrade.project.cluster.managers[0]
        with_tasks = {container.service for container in list_task_containers(manager)}
        seen.append({*list_object_names(manager.engine, "service"), *with_tasks})

    upgrade.project.handlers.perform("look", look)
    step = {"run": "look"}
    assert upgrade.run(backup=[step, *BACKUP], restore=[step, *RESTORE]) == [0]
    assert seen == [{"app_web"}] * 2


@three_managers
def test_healthy_upgrade_is_a_go(upgrade):
    assert upgrade.run("--max-outage=1m", "--max-failed=100", data=DATA) == [0]
    steps = upgrade.report["steps"]
    assert [each["led"] for each in steps] == [False, False, True]
    assert [version for _, version in upgrade.packages.history] == [NEW] * 3 + [OLD] * 3
    calls = [call for step in steps for call in step["calls"]]
    assert {call["problem"] for call in calls} == {""}
    assert {"deploy", "join", "promote", "leave"} <= {call["name"] for call in calls}
    assert upgrade.report["compared"]
    assert all(upgrade.report["engines"][each].endswith(", containerd 1.0, runc 1.0") for each in (OLD, NEW))
    assert upgrade.rollbacks == [("engines", 3, True), ("backup", 3, True)]
    assert upgrade.report["way_back"][0]["read"] is True
    assert all(step["total_seconds"] > step["seconds"] for step in steps)
    ticket = Path("reports/upgrade.md").read_text(encoding="utf-8")
    assert f"this took {sum(step['total_seconds'] for step in steps):.0f} s, including the lab's checks" in ticket


@three_managers
def test_full_depth_tests_every_rollback_and_interruption(upgrade):
    assert upgrade.run("--depth=full", "--moves=follower1,follower2+leader") == [0]
    ways = ("backup", "engines", "later-backup")
    assert sorted(upgrade.rollbacks) == [(way, step, True) for way in ways for step in (1, 2)]
    assert [each["problem"] for each in upgrade.report["interruptions"]] == [""] * 3


@pytest.mark.parametrize(("capabilities", "status"), [({ENGINE_CHANGE}, 0), (set(), 2)])
def test_packages_that_do_not_fit_need_a_provider_that_replaces_nodes(upgrade, capabilities, status):
    def refuse(_):
        raise ShellError("unmet dependencies")

    upgrade.project.provider.capabilities = capabilities
    upgrade.project.handlers.add(r".* --simulate \S+", refuse)
    assert upgrade.run() == [status]


def test_downgrade_that_apt_refuses_is_not_reported_as_having_worked(upgrade):
    def refuse(_):
        raise ShellError("E: Held packages were changed")

    upgrade.project.provider.capabilities = {ENGINE_CHANGE}
    upgrade.project.handlers.add(CHECK_SAVED, refuse)
    assert upgrade.run() == [0]
    assert "Held packages were changed" in upgrade.report["way_back"][0]["replacement_reason"]
    downgrade = Path("reports/upgrade.md").read_text().partition("## Rollback")[2].partition("\n2. ")[0]
    assert "Replace the nodes" in downgrade
    assert "Worked" not in downgrade


def test_lost_images_are_loaded_again_and_become_an_assumption(upgrade):
    upgrade.packages.effects[NEW] = lambda daemon: daemon.images.clear()
    assert upgrade.run() == [0]
    assert "manager1 can pull nginx:latest" in upgrade.report["assumptions"][0]


@pytest.mark.parametrize("managers", [1, 3])
def test_engine_that_does_not_start_is_a_no_go_and_ends_the_upgrade(upgrade):
    upgrade.packages.effects[NEW] = lambda daemon: daemon.files.write(SETTINGS, File.of("live-restore"))
    upgrade.packages.effects[OLD] = lambda daemon: daemon.files.remove(SETTINGS)
    assert upgrade.run() == [1, "changed", "not-back"]
    assert upgrade.rollbacks == [("engines", 1, True), ("backup", 1, True)]


@pytest.mark.parametrize(
    ("version", "error", "expected"),
    [
        (NEW, "dpkg returned an error code", [1, "not-back"]),
        (OLD, "dpkg returned an error code", [1, "no-way-back"]),
        (NEW, "No space left on device", [3]),
        (OLD, "No space left on device", [3]),
    ],
)
def test_failed_installation_is_a_no_go_unless_the_lab_caused_it(upgrade, version, error, expected):
    upgrade.fail_installation(version, error)
    assert upgrade.run() == expected


def test_service_that_does_not_start_on_the_new_version_is_a_no_go(upgrade):
    upgrade.reject_web_on_new_version()
    assert upgrade.run() == [1, "changed", "not-serving"]
    assert "app_web" in upgrade.report["steps"][0]["serving"]


@three_managers
def test_lasting_failure_is_listed_once_with_its_known_risks(upgrade, capsys):
    def reject_on_every_node(_):
        for daemon in upgrade.world.daemons.values():
            daemon.rejected_services["app_web"] = f"attempt {len(upgrade.packages.history)} failed"

    upgrade.reject_web_on_new_version()
    upgrade.packages.effects[NEW] = reject_on_every_node
    assert upgrade.run("--order=leader-first") == [1, "changed", "not-serving"]
    assert [bool(each["failures"]) for each in upgrade.report["steps"]] == [True] * 3
    assert [each.split(":")[0] for each in upgrade.report["reasons"]] == [f"manager1 to {NEW}"] * 2  # and its probe
    advice = upgrade.report["advice"]
    assert [name for name, text in advice.items() if text] == ["containerd-open-files", "not-serving"]
    assert "failure of app_web." in advice["containerd-open-files"]
    summary = capsys.readouterr().out.partition("✗ NO-GO")[2]
    assert summary.count("app_web has 0 of 1 stable tasks") == 1


def test_risk_of_the_failing_service_comes_before_one_of_nearly_every_stack(upgrade, monkeypatch):
    monkeypatch.setitem(WEB, "deploy", {"replicas": 1, "restart_policy": {"condition": "on-failure"}})
    upgrade.reject_web_on_new_version()
    assert upgrade.run()[0] == 1
    assert [*upgrade.report["advice"]][:2] == ["restart-policy", "containerd-open-files"]


def test_no_go_keeps_a_second_failure_and_omits_the_risks_of_healthy_services(upgrade, tmp_path):
    rule = {"id": "db-risk", "kind": "service", "versions": "*", "when.name": "db"}
    rule |= dict.fromkeys(("symptom", "remedy", "source"), "text")
    (tmp_path / "own.toml").write_text("[[rule]]\n" + "".join(f'{key} = "{value}"\n' for key, value in rule.items()))
    upgrade.reject_web_on_new_version()
    upgrade.when(COMPARISON, partial(upgrade.project.docker, "config rm swarmdrill-mark-1"))
    assert upgrade.run("--rules=own.toml", data=DATA) == [1, "changed", "not-serving"]
    assert upgrade.reasons.count("writes are lost") == 1
    assert upgrade.report["advice"]["changed"]
    assert "db-risk" in {each["id"] for each in upgrade.report["checks"]}
    assert "db-risk" not in upgrade.report["advice"]


@three_managers
def test_failure_while_versions_are_mixed_is_a_no_go_although_it_heals(upgrade):
    def fail_while_mixed(_):
        versions = {upgrade.world.daemons[each.name].version for each in upgrade.project.cluster.machines}
        upgrade.probes.fail_for(3600 if len(versions) > 1 else 0)

    upgrade.packages.effects[NEW] = fail_while_mixed
    assert upgrade.run() == [1, "not-serving"]
    assert [bool(each["failures"]) for each in upgrade.report["steps"]] == [True, True, False]


def test_lost_data_is_a_no_go_even_on_an_overloaded_host(upgrade):
    upgrade.probes.lag_seconds = 1
    upgrade.packages.effects[NEW] = lambda daemon: daemon.files.write(USERS_FILE, File.of("nobody"))
    assert upgrade.run(data=DATA) == [1, "changed", "no-way-back", "query-mismatch"]


@pytest.mark.parametrize(("data", "expected"), [({}, [1, "restart-loses-data"]), ({"exclude": ["db:/data"]}, [0])])
def test_anonymous_volume_with_data_is_a_no_go_unless_it_is_excluded(upgrade, data, expected):
    def write(_):
        daemon = upgrade.world.daemons["manager1"]
        (mount,) = (mount for container in daemon.containers.values() for mount in container.mounts)
        daemon.files.write(f"{mount['Source']}/rows", File.of("data"))

    VolumeFiles(upgrade.world)
    upgrade.project.handlers.perform("write", write)
    upgrade.database = DATABASE | {"volumes": [{"type": "volume", "target": "/data"}]}
    assert upgrade.run(data={"seed": [{"run": "write", "on": "manager1"}], **data}) == expected
    assert ("data: {exclude: ['app_db:/data']}" in " ".join(upgrade.report["advice"].values())) == (not data)


def test_node_that_leaves_the_ingress_network_is_a_no_go(upgrade):
    upgrade.world.deviations.add(Deviation.INGRESS_IS_LOST)
    assert upgrade.run() == [1, "no-ingress"]


@three_managers
def test_node_that_is_listed_under_another_name_is_a_no_go(upgrade):
    upgrade.world.deviations.add(Deviation.NAMES_ARE_MIXED)
    status, *causes = upgrade.run()
    assert status == 1
    assert "members-changed" in causes


@three_managers
def test_management_outage_while_a_follower_is_upgraded_is_a_no_go(upgrade):
    def refuse_for_a_while(_):
        del upgrade.packages.effects[NEW]
        upgrade.project.refuse("docker node ls .*", "The swarm does not have a leader.", seconds=30)

    upgrade.packages.effects[NEW] = refuse_for_a_while
    assert upgrade.run() == [1, "quorum-lost"]


@pytest.mark.parametrize(
    ("command", "change"),
    [("service update --label-add new=yes app_web", "Labels.new"), ("config rm swarmdrill-mark-1", "writes")],
    ids=["changed service", "lost write"],
)
def test_difference_from_the_baseline_is_a_no_go_that_only_the_restore_undoes(upgrade, command, change):
    upgrade.when(COMPARISON, partial(upgrade.project.docker, command))
    assert upgrade.run() == [1, "changed"]
    assert change in upgrade.reasons
    assert upgrade.rollbacks == [("engines", 1, False), ("backup", 1, True)]
    assert upgrade.report["way_back"][0]["read"] is False


def test_join_token_that_changes_in_the_upgrade_is_a_no_go(upgrade):
    upgrade.when(COMPARISON, partial(upgrade.project.docker, ROTATE_TOKEN))
    assert upgrade.run() == [1, "changed"]
    (change,) = upgrade.report["changes"]
    assert "JoinTokens.Worker" in change


def test_procedure_may_rotate_a_join_token(upgrade):
    rotate = {"run": f"docker {ROTATE_TOKEN}"}
    assert upgrade.run("--depth=full", backup=[rotate, *BACKUP], restore=[*RESTORE, rotate]) == [0]


def test_new_node_is_a_no_go(upgrade):
    def join():
        token = upgrade.project.docker("swarm join-token --quiet worker")
        upgrade.project.docker(f"swarm join --token {token} 10.213.0.11:2377", "client")

    upgrade.when(COMPARISON, join)
    assert upgrade.run() == [1, "changed"]
    assert "client" in upgrade.reasons


def test_lost_cluster_volume_is_a_no_go(upgrade):
    upgrade.cluster_volumes += [{"Name": "kept"}, {"Name": "shared"}]
    upgrade.when(FIRST_STEP, upgrade.cluster_volumes.pop)
    assert upgrade.run() == [1, "changed"]
    assert upgrade.report["changes"] == ["volume/shared is lost"]


def test_failed_check_of_the_deployed_swarm_is_a_no_go(upgrade):
    upgrade.cluster_volumes.append({"Name": "shared"})  # these need Docker 23
    assert upgrade.run("--to=20.10.24") == [1, "check"]


@pytest.mark.parametrize("limit", ["--max-outage=5s", "--max-failed=3"])
def test_outage_over_the_limit_is_a_no_go(upgrade, limit):
    upgrade.when(FIRST_STEP, partial(upgrade.probes.fail_for, seconds=20))
    assert upgrade.run(limit) == [1, "over-limit"]


@pytest.mark.parametrize(
    ("restore", "reason"),
    [
        ([DO_NOTHING], "the restore had no effect"),
        ([*RESTORE, FAIL], "cat: /missing: No such file"),
        ([*RESTORE, DO_NOTHING | {"order": "rolling"}, {"run": "docker service rm app_web"}], "app_web is lost"),
    ],
)
def test_failed_restore_is_a_no_go(upgrade, restore, reason):
    assert upgrade.run("--depth=full", restore=restore) == [1, "no-way-back"]
    assert reason in upgrade.reasons
    assert upgrade.rollbacks == [("engines", 1, True), ("backup", 1, False)]


def test_failed_downgrade_is_a_go_if_the_restore_works(upgrade):
    upgrade.packages.effects[OLD] = lambda daemon: daemon.files.write(TASKS, File.of("a newer format"))
    assert upgrade.run() == [0]
    assert upgrade.rollbacks == [("engines", 1, False), ("backup", 1, True)]
    assert upgrade.report["way_back"][0]["read"] is False


@three_managers
@pytest.mark.parametrize("flaw", ["engine stays down", "service changes"])
def test_interruption_that_cannot_be_repaired_is_a_no_go(upgrade, flaw):
    def change_service(_):
        upgrade.project.docker("service update --label-add new=yes app_web", upgrade.project.leader)

    upgrade.project.handlers.add(f"rm -f {SETTINGS}", change_service if flaw == "service changes" else lambda _: "")
    assert upgrade.run("--depth=full", "--moves=follower1+follower2+leader") == [1, "not-repaired"]
    assert len(upgrade.report["interruptions"]) == 1


def test_full_depth_that_ends_early_gives_no_verdict(upgrade):
    upgrade.when(ROLLBACK, upgrade.reject_web_on_new_version)
    assert upgrade.run("--depth=full") == [3]
    assert "--depth=full ended early" in upgrade.reasons


@three_managers
def test_plan_that_leaves_a_node_out_gives_no_verdict(upgrade):
    assert upgrade.run("--moves=follower1") == [3]
    assert upgrade.reasons == "the plan does not upgrade every node"


def test_service_that_cannot_be_updated_after_the_last_step_gives_no_verdict(upgrade):
    upgrade.project.refuse("docker service update .*MIXED=yes.*", "not implemented")
    assert upgrade.run() == [3]
    assert "not implemented" in upgrade.reasons


@pytest.mark.parametrize("timeout", ["none", "upgrade", "rollback"])
def test_overloaded_host_gives_no_verdict(upgrade, timeout):
    upgrade.when(ROLLBACK if timeout == "rollback" else FIRST_STEP, partial(setattr, upgrade.probes, "lag_seconds", 1))
    if timeout == "upgrade":
        upgrade.reject_web_on_new_version()
    if timeout == "rollback":
        upgrade.packages.effects[OLD] = lambda daemon: daemon.rejected_services.update(app_web="deadline exceeded")
    assert upgrade.run() == [3]
    assert "this host is overloaded" in upgrade.reasons


@pytest.mark.parametrize(("scale", "lag", "status", "rate"), [(1, 0.2, 3, 30), (3, 0.2, 0, 10), (3, 1, 3, 10)])
def test_timeout_scale_lowers_the_load_and_allows_more_lag(upgrade, scale, lag, status, rate):
    upgrade.when(FIRST_STEP, partial(setattr, upgrade.probes, "lag_seconds", lag))
    upgrade.project.cluster.clock = Clock(scale)
    assert upgrade.run() == [status]
    assert upgrade.report["baseline"]["rate"] == rate


def test_probes_that_stop_give_no_verdict(upgrade):
    upgrade.when(FIRST_STEP, upgrade.probes.stop)
    assert upgrade.run() == [3]
    assert "stopped" in upgrade.reasons


@pytest.mark.parametrize("failure", [MachineFailure.UNREACHABLE, MachineFailure.KILLED], ids=lambda each: each.name)
@pytest.mark.parametrize("phase", ["backup", FIRST_STEP, COMPARISON, ROLLBACK, "restore"])
def test_lab_failure_gives_no_verdict(upgrade, phase, failure):
    upgrade.when(phase, partial(upgrade.world.inject_failure, "manager1", failure))
    assert upgrade.run() == [3]
    assert "the lab broke" in upgrade.reasons


def test_no_go_stands_after_a_later_lab_failure(upgrade):
    upgrade.world.deviations.add(Deviation.INGRESS_IS_LOST)
    upgrade.when(ROLLBACK, partial(upgrade.world.inject_failure, "manager1", MachineFailure.UNREACHABLE))
    assert upgrade.run() == [1, "no-ingress"]


def test_lab_that_did_not_stay_isolated_gives_no_verdict(upgrade):
    upgrade.when(ROLLBACK, partial(setattr, upgrade.project.provider, "is_isolated", False))
    assert upgrade.run() == [3]
    assert "stayed isolated" in upgrade.reasons


@pytest.mark.parametrize("backup", [[FAIL], [STOP]], ids=["failed step", "engine left stopped"])
def test_failed_backup_is_a_bad_request_and_nothing_is_upgraded(upgrade, backup):
    assert upgrade.run(backup=backup) == [2]
    assert upgrade.packages.history == []


@pytest.mark.parametrize(("lost", "result"), [(0, [0]), (1, [1, "changed", "live-writes-lost", "no-way-back"])])
def test_a_lost_database_write_is_no_go(upgrade, lost, result):
    database = FakeDatabase(upgrade.project)

    def lose_writes():
        with database.editing() as content:
            content["writes"] = [each[lost:] for each in content["writes"]]

    upgrade.when(FIRST_STEP, lose_writes)
    assert upgrade.run(data=DATA | {"databases": ["db"]}) == result
    before_rollback = [each for each in upgrade.report["reasons"] if not each.startswith("rollback")]
    assert sum("the live database lost" in each for each in before_rollback) == lost


@pytest.mark.parametrize(
    ("version", "accepted", "status", "ruling"),
    [(1, [], 3, "refused"), (2, [], 3, "refused"), (2, ["db"], 0, "accepted")],
)
def test_go_needs_proof_of_the_listed_data(upgrade, version, accepted, status, ruling):
    database = FakeDatabase(upgrade.project)
    upgrade.when("test rollback", lambda: database.reading.update(replica=True))
    assert upgrade.run(version=version, data=DATA | {"databases": ["db"], "accept_unproven": accepted}) == [status]
    assert [(each["name"], each["ruling"]) for each in upgrade.report["missing_proof"]] == [("volume app_data", ruling)]


@pytest.mark.parametrize(("accepted", "status"), [([], 1), (["database-detail-lost db"], 0)])
def test_a_rollback_that_loses_a_detail_is_no_go_unless_accepted(upgrade, accepted, status):
    database = FakeDatabase(upgrade.project)

    def set_comment(digest):
        database.reading["definitions"] = {"table orders": Definition(minor={"comment": digest})}

    set_comment("1")
    upgrade.when("copy the backup back", lambda: set_comment("2"))
    data = DATA | {"databases": ["db"], "seed": [*DATA["seed"], {"run": "add-order"}]}
    assert upgrade.run(data=data, judge={"accept": accepted})[0] == status
    assert "table orders differs in: comment" in json.dumps(upgrade.report["reasons" if status else "warnings"])
    results, _ = read_recording((upgrade.project.directory / "reports/observations.json").read_bytes())
    assert decide(results, STRICT).causes == ["no-way-back"]  # only the policy has accepted the loss


@pytest.mark.parametrize(
    ("lost", "expected", "reason"),
    [(0, [0], ""), (1, [3], "keeps 1 that your restore does not"), (40, [1, "no-way-back"], "then lost data")],
)
def test_control_of_a_rollback_catches_up_with_the_work_of_a_long_upgrade(upgrade, fake_time, lost, expected, reason):
    database = FakeDatabase(upgrade.project)

    def seed(_):
        with database.editing() as content:
            content["objects"]["table jobs"] = "1"
            content["tables"]["table jobs"] = [(number, "waiting") for number in range(300)]

    def delete_jobs(which):
        if database.content["tables"]:
            with database.editing() as content:
                del content["tables"]["table jobs"][which]

    def go_on_after_rollback():
        fake_time.sleep(24)
        delete_jobs(slice(-lost, None) if lost else slice(0))

    VolumeFiles(upgrade.world)
    upgrade.project.handlers.perform("seed", seed)
    upgrade.when(COMPARISON, partial(fake_time.sleep, 600))
    upgrade.when("check the restored swarm", go_on_after_rollback)
    with working_through_queue(database.daemon, partial(delete_jobs, 0)):
        result = upgrade.run(data={"databases": ["db"], "seed": [{"run": "seed"}]})
    assert result == expected, upgrade.reasons
    assert reason in upgrade.reasons


@pytest.mark.parametrize("is_during_restore", [False, True])
def test_rollback_is_not_blamed_for_rows_that_vanish_just_before_its_restore(upgrade, monkeypatch, is_during_restore):
    database = FakeDatabase(upgrade.project)

    def seed(_):
        with database.editing() as content:
            content["objects"]["table jobs"] = "1"
            content["tables"]["table jobs"] = [(number, "waiting") for number in range(300)]

    def delete_jobs(_=None):
        with database.editing() as content:
            del content["tables"]["table jobs"][:3]

    def restore_after_deleting(*arguments, **options):
        delete_jobs()
        return run_restore(*arguments, **options)

    VolumeFiles(upgrade.world)
    upgrade.project.handlers.perform("seed", seed)
    upgrade.project.handlers.perform("delete", delete_jobs)
    if not is_during_restore:
        monkeypatch.setattr(rollback, "run_restore", restore_after_deleting)
    restore = [*RESTORE, {"run": "delete"}] if is_during_restore else RESTORE
    status, *_ = upgrade.run(data={"databases": ["db"], "seed": [{"run": "seed"}]}, restore=restore)
    assert status == (1 if is_during_restore else 0), upgrade.reasons


def test_go_with_intact_data(upgrade):
    FakeDatabase(upgrade.project)
    assert upgrade.run(version=2, data=DATA | {"databases": ["db"]}) == [0]
    assert upgrade.report["missing_proof"] == []


@pytest.mark.parametrize("path", ["/srv/data", "/mnt/data"])
def test_replaced_node_keeps_its_bind_mounts(upgrade, path):
    project, daemon = upgrade.project, upgrade.world.daemons["manager1"]
    exchange = project.cluster.lab.exchange

    def replace_disk(names):
        daemon.files.remove(path)
        exchange(names)

    project.cluster.lab.exchange = replace_disk
    project.provider.capabilities = {ENGINE_CHANGE}
    project.patch.setattr(packages, "download_engine_packages", lambda _: [])
    upgrade.database = DATABASE | {"volumes": [{"type": "bind", "source": path, "target": "/data"}]}
    project.patch.setattr(tracker, "read_provisioned_files", lambda *_: ProvisionedFiles())  # it needs file times
    queries = [USERS_QUERY | {"volume": path}]
    data = {"seed": [{"run": f"echo alice > {path}/users"}], "queries": queries, "exclude": [path]}
    assert upgrade.run(data=data, external={"binds": [f"{path}/"]}) == [0]
    assert upgrade.report["steps"][0]["exchanged"]


def test_replaced_node_keeps_the_files_beside_its_mounted_data_root(upgrade):
    project, disk = upgrade.project, upgrade.world.daemons["manager1"].files
    project.provider.capabilities = {ENGINE_CHANGE}
    project.patch.setattr(packages, "download_engine_packages", lambda _: [])
    project.patch.setattr(engines, "KEPT_DIRECTORIES", ("/var/lib",))  # the simulated data root cannot move
    project.handlers.reply("! mountpoint .*", "mounted")
    project.handlers.reply("find /var/lib -mindepth .*", "/var/lib/docker\0/var/lib/shop\0")
    disk.write("/var/lib/shop/settings", File.of("kept"))
    uploads = []
    project.handlers.add("tar --extract --gzip --preserve.*", lambda command: uploads.extend(json.loads(command.stdin)))
    assert upgrade.run() == [0]
    assert uploads == ["/var/lib/shop/settings"] * 2  # for the upgrade and for the rollback


def test_redeployment_that_does_nothing_is_no_rollback(upgrade):
    assert upgrade.run(restore=[DO_NOTHING], judge={"ids": "any"}) == [1, "no-way-back"]


def test_engine_that_systemd_cannot_start_is_explained_without_its_old_log(upgrade):
    installed, failed_command = [OLD], "ExecStartPre=/opt/mount-disks (code=exited, status=1/FAILURE)"
    upgrade.project.handlers.add(INSTALL, lambda command: installed.append(command.match[1]))
    upgrade.project.handlers.add("systemctl start docker .*", lambda _: "" if installed[-1] == NEW else None)
    upgrade.project.handlers.add("systemctl status .*", lambda _: failed_command)
    assert upgrade.run()[0] == 1
    assert f"Docker does not start on manager1: {failed_command}" in upgrade.reasons
    assert [cause for cause, advice in upgrade.report["advice"].items() if advice] == ["not-back"]


def test_paused_task_is_not_blamed_on_a_known_risk(upgrade, monkeypatch):
    paused = FailingTask("manager1", TaskState.PAUSED)
    monkeypatch.setattr(TaskReader, "_find_failing_task", lambda *_: paused)
    upgrade.reject_web_on_new_version()
    assert upgrade.run()[0] == 1
    assert [cause for cause, advice in upgrade.report["advice"].items() if advice] == ["not-serving"]


def test_traffic_runs_until_the_rollback_restores_and_its_failure_is_noted(upgrade):
    traffic, seen = FakeTraffic(upgrade.project), []
    for title in ("backup 1", FIRST_STEP, "copy the backup back"):
        upgrade.when(title, lambda: seen.append(traffic.is_running))
    upgrade.when(FIRST_STEP, lambda: setattr(traffic, "status", 7))
    assert upgrade.run(data=DATA | {"traffic": [{"run": "visit"}], "accept_unproven": ["data.traffic.0"]}) == [0]
    assert seen == [True, True, False]
    assert "the traffic of data.traffic.0" in json.dumps(upgrade.report)
    assert "private output" not in json.dumps(upgrade.report)


@pytest.mark.parametrize(("traffic_status", "status", "unproven"), [(0, 0, []), (7, 3, ["visit"])])
def test_go_needs_the_traffic_to_work_after_the_rollback(upgrade, capsys, traffic_status, status, unproven):
    traffic = FakeTraffic(upgrade.project)
    upgrade.when("test rollback", lambda: setattr(traffic, "status", traffic_status))
    assert upgrade.run(version=2, data=DATA | {"traffic": [{"name": "visit", "run": "visit"}]}) == [status]
    assert [each["name"] for each in upgrade.report["missing_proof"]] == unproven
    output = capsys.readouterr().out
    assert ("Rollback works" in output) is (not unproven)
    assert "Warn  visit worked" not in output


def test_traffic_that_never_succeeds_is_a_usage_error(upgrade, capsys):
    FakeTraffic(upgrade.project).status = 7
    assert upgrade.run(data=DATA | {"traffic": [{"run": "visit"}]}) == [2]
    assert "never succeeds" in capsys.readouterr().err


@pytest.mark.parametrize("failing_seconds", [0, 20])
def test_temporary_discovery_failure_is_part_of_the_steps_impact(upgrade, capsys, failing_seconds):
    first_tests = []

    def find_dns_problems(*_):
        first_tests.append(time.time())
        return "manager1 cannot see manager1" if time.time() < first_tests[0] + failing_seconds else ""

    upgrade.when(
        FIRST_STEP, lambda: upgrade.project.patch.setattr(ProbeService, "find_dns_problems", find_dns_problems)
    )
    assert upgrade.run() == [0]
    (step,) = upgrade.report["steps"]
    assert (step["discovery_recovery_seconds"] or 0) >= failing_seconds
    assert (f"Time  manager1 to {NEW}: service discovery failed" in capsys.readouterr().out) is bool(failing_seconds)
    for file in ("upgrade.md", "upgrade.html"):
        assert ("service discovery failed" in Path("reports", file).read_text(encoding="utf-8")) is bool(
            failing_seconds
        )
