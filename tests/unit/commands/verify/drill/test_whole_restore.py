"""Complete runs of `verify --drill` on a simulated swarm, from the command line to the result and the exit code."""

import json
import os
import re
import shlex
import time
from datetime import datetime
from functools import partial

import pytest

from fakes.simulator.commands.database import DATABASE_FILE, FakeDatabase
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import DATABASE, USERS_FILE, USERS_QUERY, WEB, WEB_PROBE, simulated_project
from fakes.simulator.commands.real_backup import BACKUP, VOLUME, RealBackup
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.files import File, ShellError
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.orchestrator import SERVICE
from fakes.simulator.state_directory import SWARM

STOP, START = {"run": "systemctl stop docker.socket docker"}, {"run": "systemctl start docker"}
RESTORE_STATE = [STOP, {"run": f"./unpack /backup/state {SWARM}"}, START]
RESTORE_DATA = {"run": f"./unpack /backup/data {VOLUME}"}
RESTORE = [RESTORE_DATA, *RESTORE_STATE]
LATE_RESTORE = [*RESTORE_STATE, {"run": "sleep 5"}, {"run": "sleep 5"}, RESTORE_DATA]  # after the tasks have started
FAIL = {"run": "cat /missing"}
FILES_ONLY = {"volumes": ["data"]}
SERVICES = {"web": WEB, "db": DATABASE}
CHECK_PHASE = "check the restored swarm"


def deployed(service, **options):
    return service | {"deploy": service["deploy"] | options}


class Verification:
    def __init__(self, project):
        self.project, self.daemon = project, project.world.daemons["manager1"]
        self.backup, self.probes = RealBackup(project), HttpProbes(project.world)
        self.report = {}
        self.age_evidence = {"backup_files": {"data": "data"}}

    def run(
        self,
        users="41117",
        production=SERVICES,
        endpoint_mode="dnsrr",
        options=(),
        is_production_gone=False,
        **settings,
    ):
        """Verify a backup of the services in `production`. Return the exit code, followed by the failures' ids."""
        self.project.write_stack(
            {name: deployed(each, endpoint_mode=endpoint_mode) for name, each in production.items()}
        )
        self.project.docker("stack deploy --compose-file compose.yaml app")
        self.backup.take(users)
        if is_production_gone:  # the lab keeps its swarm, which has played production so far
            self.project.docker("stack rm app")
        defaults = {
            "lab": {"nodes": {"manager1": {"address": self.daemon.address}}},
            "keep": ["/backup"],
            "backup": [{"run": "true"}],
            "restore": RESTORE,
            "probes": [WEB_PROBE],
            "data": FILES_ONLY | {"queries": [USERS_QUERY | {"min": 100}]},
        }
        self.project.write_stack(SERVICES)
        drill = defaults | settings
        self.project.write_drill(drill | {"data": self.age_evidence | drill["data"]})
        status = self.project.run("verify", "--drill=drill.yaml", *options, "backup")
        self.report = self.project.read_report("verification.json") or {}
        for log in self.project.directory.glob("state/private/*.log"):
            # The command turns any exception into an unknown verdict, which must not satisfy a test.
            assert not re.search(r"^ *\w+Error\b", log.read_text(), re.MULTILINE), log.read_text()[-1500:]
        assert self.report.get("verdict") == {0: "good", 1: "failed", 2: None, 3: "unknown"}[status]
        return [status, *sorted({each["id"] for each in self.report.get("findings", ()) if not each["is_warning"]})]

    @property
    def unknown_causes(self):
        return "\n".join(self.report["unknown_causes"])


@pytest.fixture
def verify(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path) as project:
        yield Verification(project)


def test_complete_backup_is_good_and_its_data_stays_private(verify, capsys):
    assert verify.run(users="4111222233334444") == [0]
    assert verify.report["restored_bytes"] == 16
    assert verify.report["recovery_seconds"] >= 10
    assert "4111222233334444" not in json.dumps(verify.report) + "".join(capsys.readouterr())


def test_restored_data_is_measured_for_the_next_night(verify):
    FakeDatabase(verify.project)
    data = FILES_ONLY | {"databases": ["db"], "queries": [USERS_QUERY | {"min": 100}]}
    assert verify.run(data=data, restore=[*RESTORE, *[{"run": "add-order"}] * 3]) == [0]
    sizes = [(size["name"], size["unit"], size["ruling"]) for size in verify.report["sizes"]]
    assert sizes == [("app_db", "rows", "first"), ("app_data", "files", "first"), ("app_data", "bytes", "first")]
    assert verify.report["sizes"][0]["amount"] == 3


@pytest.mark.parametrize(("users", "has_passed"), [("41117", True), ("7", False)])
def test_result_lists_only_the_checks_that_passed(verify, users, has_passed):
    verify.run(users=users)
    passed = "\n".join(verify.report["passed_checks"])
    assert "app_db, app_web" in passed
    assert "app_data holds restored files" in passed
    assert ("The query" in passed) is has_passed
    assert "private log" not in passed


@pytest.mark.parametrize(("path", "is_absent"), [("/backup/jane-doe/a.gz", True), ("/backup/data/a.gz", False)])
def test_failed_step_shows_whether_the_copy_has_another_layout(verify, path, is_absent):
    error = f"gzip: {path}: No such file or directory"

    def fail(_):
        raise ShellError(error)

    verify.project.handlers.add("load-dump", fail)
    assert verify.run(restore=[{"run": "load-dump"}]) == [1, "step-failed"]
    advice = verify.report["advice"]["step-failed"]
    assert ("backup/manager1 stands for /backup on manager1" in advice) is is_absent
    assert "jane-doe" not in json.dumps(verify.report)
    (log,) = verify.project.directory.glob("state/private/verify-*.log")
    assert "FAILED STEP" in advice
    assert f"FAILED STEP on manager1\n    {error}" in log.read_text()


@pytest.mark.parametrize(
    ("error", "advice"),
    [("gzip: stdin: unexpected end of file", "pipefail"), ("bad decrypt\ngzip: stdin: not in gzip format", "--env")],
)
def test_failed_step_is_blamed_on_a_password_only_if_damage_does_not_explain_it(verify, error, advice):
    def fail(_):
        raise ShellError(error)

    verify.project.handlers.add("load-dump", fail)
    assert verify.run(restore=[{"run": "load-dump"}]) == [1, "step-failed"]
    assert advice in verify.report["advice"]["step-failed"]


def test_private_log_marks_a_step_that_may_fail(verify):
    assert verify.run(restore=[FAIL | {"allow_failure": True}, *RESTORE]) == [0]
    (log,) = verify.project.directory.glob("state/private/verify-*.log")
    assert log.read_text().count("FAILED STEP") == 1


def test_failed_step_fails_and_ends_the_restore(verify):
    assert verify.run(restore=[FAIL, *RESTORE]) == [1, "step-failed"]
    assert USERS_FILE not in verify.daemon.files


def test_volume_that_only_a_query_reads_counts_as_checked(verify):
    assert verify.run(data={"queries": [USERS_QUERY | {"min": 100}]}) == [0]
    assert "does not list it" not in json.dumps(verify.report)


@pytest.mark.parametrize(("ids", "asks"), [("same", True), ("any", False)])
def test_only_a_restored_swarm_state_needs_addresses(verify, ids, asks):
    verify.run(lab={}, restore=[FAIL], judge={"ids": ids}, disasters=["everything-lost"])
    assert ("lab.nodes" in json.dumps(verify.report)) is asks


def test_ignored_lack_of_a_terminal_is_no_failure_of_the_backup(verify, capsys):
    verify.project.handlers.reply("interactive", "the input device is not a TTY")
    assert verify.run(restore=[{"run": "interactive"}, FAIL]) == [2]
    assert "tty: true" in capsys.readouterr().err


def test_failed_last_step_fails_although_the_swarm_is_restored(verify):
    assert verify.run(restore=[*RESTORE, FAIL]) == [1, "step-failed"]


@pytest.mark.parametrize(("users", "expected"), [("100", [0]), ("99", [1, "query-mismatch"])])
def test_swarm_is_still_checked_after_an_allowed_failure(verify, users, expected):
    assert verify.run(users, restore=[FAIL | {"allow_failure": True}, *RESTORE]) == expected


def test_restore_without_the_swarm_state_fails(verify):
    status, *failures = verify.run(restore=[RESTORE_DATA])
    assert status == 1
    assert "no-leader" in failures


@pytest.mark.parametrize(
    ("restore", "expected"),
    [([RESTORE_DATA], [0]), ([FAIL], [1, "step-failed"]), ([{"run": "true"}], [1, "data-empty"])],
)
def test_restore_that_needs_a_running_swarm_gets_deployed_stacks(verify, restore, expected):
    VolumeFiles(verify.project.world)
    assert verify.run(restore=restore, disasters=["volumes-lost"], is_production_gone=True) == expected
    assert "after volumes-lost" in json.dumps(verify.report["notes"])


def test_restore_that_seems_to_create_the_swarm_is_refused_until_the_drill_says_where_it_starts(verify, capsys):
    assert verify.run(disasters=["volumes-lost"]) == [2]
    assert "verify_starts_on: bare-nodes" in capsys.readouterr().err


def test_stated_start_overrules_the_disasters(verify):
    assert verify.run(disasters=["volumes-lost"], verify_starts_on="bare-nodes") == [0]


@pytest.mark.parametrize(
    ("production", "finding"),
    [
        ({"db": DATABASE}, "objects-lost"),
        (SERVICES | {"web": deployed(WEB, replicas=0)}, "not-serving"),
        (SERVICES | {"db": DATABASE | {"volumes": []}}, "data-empty"),
        (SERVICES | {"web": deployed(WEB, placement={"constraints": ["node.id==gone"]})}, "not-serving"),
    ],
    ids=["missing service", "scaled to 0", "volume not mounted", "no node fits"],
)
def test_backup_that_does_not_run_the_stack_fails(verify, production, finding):
    assert verify.run(production=production, data=FILES_ONLY, probes=[]) == [1, finding]


@pytest.mark.parametrize(
    ("error", "probes", "expected"),
    [
        ("exec format error", [], [1, "not-serving"]),
        ("failed to initialize logging driver", [], [3]),
        ("failed to initialize logging driver", [WEB_PROBE], [3]),
    ],
)
def test_service_that_does_not_start_fails_unless_the_lab_lacks_something(verify, error, probes, expected):
    verify.daemon.rejected_services["app_web"] = error
    assert verify.run(probes=probes) == expected


@pytest.mark.parametrize(
    ("lifetime", "judge", "expected"),
    [(6, {}, [1, "service-degraded"]), (40, {}, [0]), (40, {"stable_for": "60s"}, [1, "service-degraded"])],
)
def test_tasks_must_stay_up(verify, lifetime, judge, expected):
    def crash_old_tasks(_):
        for each in [*verify.daemon.containers.values()]:
            if each.labels[SERVICE] == "app_web" and time.time() - each.started > lifetime:
                del verify.daemon.containers[each.id]
                verify.project.world.tick()

    verify.project.handlers.add("docker .*", crash_old_tasks)
    assert verify.run(judge=judge, probes=[]) == expected


@pytest.mark.parametrize(("endpoint_mode", "status"), [("dnsrr", 1), ("vip", 3)])
def test_failing_http_probe_fails_unless_the_stack_needs_the_missing_ipvs(verify, endpoint_mode, status):
    verify.probes.fail_for(seconds=3600)
    assert verify.run(endpoint_mode=endpoint_mode) == [status, "not-serving"]


def test_probe_of_an_ingress_port_without_ipvs_gives_no_verdict(verify):
    assert verify.run(production=SERVICES | {"web": WEB | {"ports": [{"published": 8080, "target": 80}]}}) == [3]
    assert "no IPVS" in verify.unknown_causes


def test_failure_beside_a_service_that_cannot_run_in_the_lab_gives_no_verdict(verify):
    verify.daemon.rejected_services["app_db"] = "failed to initialize logging driver"
    verify.probes.fail_for(seconds=3600)
    assert verify.run() == [3, "not-serving"]
    assert "cannot run in the lab: app_db" in verify.unknown_causes


@pytest.mark.parametrize(("output", "expected"), [("PONG", [0]), ("LOADING", [1, "not-serving"])])
def test_exec_probe_must_print_its_text(verify, output, expected):
    verify.project.handlers.reply("docker exec .*ping.*", output)
    assert verify.run(probes=[{"service": "db", "exec": "ping", "contains": "PONG"}]) == expected


@pytest.mark.parametrize(
    ("restore", "expected"),
    [(RESTORE, [0]), (RESTORE_STATE, [1, "data-empty"]), (LATE_RESTORE, [3])],
    ids=["before the task", "never", "while the task runs"],
)
def test_files_prove_a_restore_only_if_no_task_can_have_written_them(verify, restore, expected):
    assert verify.run(restore=restore, data=FILES_ONLY) == expected


def test_files_from_before_the_restore_give_no_verdict(verify):
    verify.daemon.files.write(USERS_FILE, File.of("left by provisioning"))
    assert verify.run(restore=RESTORE_STATE, data=FILES_ONLY) == [3]
    assert "instead of the backup" in verify.unknown_causes


def test_files_that_a_removed_task_can_have_written_give_no_verdict(verify):
    task = {"paths": [VOLUME], "created": "2001-01-01T00:00:00Z", "ended": "2999-01-01T00:00:00Z"}
    verify.project.handlers.reply(r"tail .*/watch-containers\.output .*", json.dumps(task) + "\n")
    assert verify.run(data=FILES_ONLY) == [3]
    assert "instead of the backup" in verify.unknown_causes


@pytest.mark.parametrize(("limit", "status"), [({"min": 100}, 0), ({}, 3)])
def test_only_a_query_with_a_limit_proves_data_that_was_imported_late(verify, limit, status):
    assert verify.run(restore=LATE_RESTORE, data=FILES_ONLY | {"queries": [USERS_QUERY | limit]}) == [status]
    assert ("instead of the backup" in verify.unknown_causes) is bool(status)


@pytest.mark.parametrize(("last_steps", "status"), [([], 3), ([{"run": "docker service rm app_web"}], 1)])
def test_unproven_data_is_not_in_the_headline_of_a_failure(verify, capsys, last_steps, status):
    assert verify.run(version=2, restore=[*LATE_RESTORE, *last_steps], data=FILES_ONLY)[0] == status
    output = capsys.readouterr().out
    assert "app_data is not proven" in output
    assert ("(data not proven: app_data" in output) is (status == 3)


def test_query_that_fails_after_printing_enough_fails(verify):
    query = {"service": "db", "exec": "cat /data/users /data/orders", "min": 100}
    assert verify.run(data={"queries": [query]}) == [1, "query-mismatch"]


def test_query_is_repeated_while_the_database_loads(verify):
    def finish_loading(_):
        verify.daemon.files.write(USERS_FILE, File.of("100"))

    verify.project.handlers.add(r"cat /run/\S+\.out", finish_loading)
    assert verify.run(users="1") == [0]


@pytest.mark.parametrize(("hours", "expected"), [(25, [0]), (27, [1, "data-stale"]), (-1, [3])])
def test_newest_row_must_be_recent_and_older_than_the_restore(verify, hours, expected):
    newest_row = str(int(time.time()) - hours * 3600)
    assert verify.run(newest_row, data={"queries": [USERS_QUERY | {"max_age": "26h"}]}) == expected


@pytest.mark.parametrize("data", [FILES_ONLY, {"queries": [USERS_QUERY | {"min": 100}]}], ids=["files", "query"])
def test_data_of_a_service_without_its_image_gives_no_verdict(verify, data):
    assert verify.run(production=SERVICES | {"db": DATABASE | {"image": "private/db:1"}}, data=data) == [3]
    assert "does not have the image private/db:1" in verify.unknown_causes


@pytest.mark.parametrize(("allowed", "status"), [([], 3), (["web"], 0)])
def test_a_service_without_its_image_needs_an_excuse(verify, allowed, status):
    production = SERVICES | {"web": WEB | {"image": "private/web:1"}}
    assert verify.run(production=production, probes=[], judge={"allow_failing": allowed}) == [status]
    assert ("`allow_failing: [app_web]`" in verify.unknown_causes) is (not allowed)


def test_wrong_data_fails_although_another_service_lacks_its_image(verify):
    production = SERVICES | {"web": WEB | {"image": "private/web:1"}}
    assert verify.run(users="99", production=production) == [1, "query-mismatch"]


@pytest.mark.parametrize(("error", "status"), [("connection refused", 3), ("Fatal: wrong password or no key found", 1)])
def test_unknown_address_excuses_only_a_failure_that_it_can_cause(verify, error, status):
    def fail(_):
        raise ShellError(error)

    verify.project.handlers.add("restic restore", fail)
    assert verify.run(restore=[{"run": "restic restore"}], lab={}) == [status, "step-failed"]


def test_data_that_cannot_be_read_gives_no_verdict(verify):
    verify.project.refuse("docker ps --all .*", "input/output error")
    assert verify.run() == [3]


@pytest.mark.parametrize("failure", [MachineFailure.UNREACHABLE, MachineFailure.KILLED], ids=lambda each: each.name)
@pytest.mark.parametrize("phase", ["put the backup", CHECK_PHASE])
def test_lab_failure_gives_no_verdict(verify, phase, failure):
    verify.project.when(phase, partial(verify.project.world.inject_failure, "manager1", failure))
    assert verify.run()[0] == 3
    assert "manager1" in verify.unknown_causes


@pytest.mark.parametrize("phase", ["put the backup", CHECK_PHASE])
def test_backup_that_changes_during_the_run_gives_no_verdict(verify, phase):
    verify.project.when(phase, partial((BACKUP / "new").write_text, "tonight's backup"))
    assert verify.run() == [3]
    assert "changed during the test" in verify.unknown_causes


def test_lab_that_did_not_stay_isolated_gives_no_verdict(verify):
    verify.project.when(CHECK_PHASE, partial(setattr, verify.project.provider, "is_isolated", False))
    assert verify.run() == [3]
    assert "stayed isolated" in verify.unknown_causes


def test_failed_provisioning_is_a_bad_request(verify):
    assert verify.run(provision=[FAIL]) == [2]


@pytest.mark.parametrize(
    ("listed", "has_rows", "reading", "result"),
    [
        (["db"], True, {}, [3]),  # a new installation has rows too
        (["db"], False, {}, [1, "data-empty"]),
        (["db"], True, {"corrupt": ["table confidential"]}, [1, "database-corrupt"]),
        (["db"], True, {"unusable": "confidential"}, [1, "database-unusable"]),
        (["db"], True, {"problem": "denied", "detail": "confidential"}, [3]),
        (["db"], True, {"problem": "unsupported"}, [3]),
        ([], False, {"problem": "denied"}, [0]),
        ([], True, {"corrupt": ["table confidential"]}, [1, "database-corrupt"]),
    ],
)
def test_databases_are_checked_and_only_counted(verify, listed, has_rows, reading, result):
    database = FakeDatabase(verify.project)
    database.reading = reading
    restore = [*RESTORE, {"run": "add-order"}] if has_rows else RESTORE
    assert verify.run(data=FILES_ONLY | {"databases": listed}, restore=restore) == result
    assert any(request.try_write for request in database.requests) is bool(listed)
    assert all(request.counts_only or not request.prints_rows for request in database.requests)
    assert "confidential" not in json.dumps([verify.report, verify.project.read_report("observations.json")])


@pytest.mark.parametrize("flaw", ["task", "account", "data"])
def test_a_database_must_outlast_a_restart(verify, flaw):
    database = FakeDatabase(verify.project)
    daemon = database.daemon
    at_next_start = {
        "task": lambda: daemon.rejected_services.update(app_db="confidential"),
        "account": lambda: daemon.entry_points.update(app_db=lambda: database.reading.update(unusable="confidential")),
        "data": lambda: daemon.entry_points.update(app_db=lambda: daemon.files.remove(DATABASE_FILE)),
    }
    verify.project.when("restart the restored databases", at_next_start[flaw])
    result = verify.run(data=FILES_ONLY | {"databases": ["db"]}, restore=[*RESTORE, {"run": "add-order"}])
    assert result == [1, "fails-at-next-restart"]
    assert "confidential" not in json.dumps([verify.report, verify.project.read_report("observations.json")])


@pytest.mark.parametrize("expectation", [{}, {"min": 100}])
def test_query_with_a_minimum_is_suggested_only_if_there_is_none(verify, expectation):
    FakeDatabase(verify.project)
    data = FILES_ONLY | {"databases": ["db"], "queries": [USERS_QUERY | expectation]}
    assert verify.run(data=data, restore=[*RESTORE, {"run": "add-order"}]) == [0 if expectation else 3]
    report = json.dumps(verify.report)
    assert "tables: " in report
    assert ("Only a query with min" in report) is (not expectation)


@pytest.mark.parametrize(
    ("data", "status", "rulings"),
    [
        ({}, 3, ["refused"]),
        ({"accept_unproven": ["db"]}, 0, ["accepted"]),
        ({"queries": [USERS_QUERY | {"min": 100}]}, 0, []),
    ],
)
def test_version_2_needs_more_than_some_rows(verify, data, status, rulings):
    FakeDatabase(verify.project)
    data = FILES_ONLY | {"databases": ["db"]} | data
    assert verify.run(version=2, data=data, restore=[*RESTORE, {"run": "add-order"}]) == [status]
    missing = [(each["name"], each["accept_as"], each["ruling"]) for each in verify.report["missing_proof"]]
    assert missing == [("database app_db", ["app_db"], each) for each in rulings]


def test_backup_that_is_deleted_during_the_copy_gives_no_verdict(verify):
    verify.project.provider.host.docker = lambda *_, **__: ""
    verify.project.when("put the backup", partial(BACKUP.rename, "elsewhere"))
    assert verify.run() == [3]
    assert "changed during the test" in verify.unknown_causes


@pytest.mark.parametrize(("state", "status"), [("exited", 0), ("running", 3)])
def test_task_that_ended_before_the_files_arrived_cannot_have_written_them(verify, state, status):
    def add_old_task(command):
        ids = command.match[1]
        containers = json.loads(verify.project.docker(f"container inspect {ids}"))
        task = next(each for each in containers if each["Mounts"])
        times = {"Created": "2001-01-01T00:00:00Z", "State": {"Status": state, "FinishedAt": "2002-01-01T00:00:00Z"}}
        return json.dumps([*containers, task | times | {"Id": "old"}])

    verify.project.handlers.add("docker ps --all --quiet", lambda _: "\n".join(["old", *verify.daemon.containers]))
    verify.project.handlers.add("docker container inspect old (.*)", add_old_task)
    assert verify.run(data=FILES_ONLY) == [status]


@pytest.mark.parametrize(("target", "expected"), [("/logs", [3]), ("/data", [1, "not-serving"])])
def test_missing_bind_path_fails_only_if_the_restore_had_to_create_it(verify, target, expected):
    mount = {"type": "bind", "source": "/srv/shop", "target": target}
    verify.daemon.rejected_services["app_db"] = "bind source path does not exist: /srv/shop"
    verify.project.handlers.reply(r"if \[ -e /srv/shop \].*")
    assert verify.run(production=SERVICES | {"db": DATABASE | {"volumes": [mount]}}) == expected


def test_image_that_is_pinned_to_a_digest_runs_under_its_tag(verify):
    updates = []
    verify.project.handlers.perform("docker service update .* --image=nginx:latest app_db", updates.append)
    assert verify.run(production=SERVICES | {"db": DATABASE | {"image": "nginx:latest@sha256:" + "1" * 64}}) == [0]
    assert len(updates) == 1
    assert "app_db is tested without its pinned digest" in "\n".join(verify.report["notes"])


def test_excluded_mount_does_not_excuse_another_error(verify):
    verify.daemon.rejected_services["app_db"] = "exec format error"
    assert verify.run(data={"exclude": ["data"]}) == [1, "not-serving"]


def test_store_without_an_entry_is_refused_although_no_disaster_destroys_it(verify, capsys):
    assert verify.run(data={}, disasters=["stack-removed"]) == [2]
    assert "add `data: {exclude: [app_data]}`" in capsys.readouterr().err


@pytest.mark.parametrize(("error", "status"), [("no such table: orders", 1), ("connection refused", 3)])
def test_limits_of_the_lab_excuse_a_failed_query_but_not_a_missing_table(verify, error, status):
    verify.project.handlers.reply(r"head \S+ /run/\S+\.err", error)
    query = {"service": "db", "exec": "cat /data/orders", "min": 100}
    assert verify.run(endpoint_mode="vip", data={"queries": [query]}) == [status, "query-mismatch"]


CUT = "gzip: shop.sql.gz: unexpected end of file\n"


@pytest.mark.parametrize(
    ("output", "options", "expected"),
    [
        (CUT, {}, [1, "step-failed"]),
        ("shop.sql.zst : Read error (39) : premature end", {}, [1, "step-failed"]),
        (f"wrong password, trying the next\n{CUT}", {}, [1, "step-failed"]),
        (CUT, {"allow_failure": True}, [0]),
        ('ERROR:  role "postgres" already exists\nERROR:  unexpected end of data', {}, [0]),
        ("+ grep 'Unexpected EOF in archive' log", {}, [0]),
    ],
)
def test_damage_counts_even_if_the_step_exits_0(verify, output, options, expected):
    verify.project.handlers.reply("load-dump", output)
    assert verify.run(restore=[*RESTORE, {"run": "load-dump"} | options]) == expected


@pytest.mark.parametrize(("first_line", "expected"), [(CUT, [1, "step-failed"]), ("SET\n", [0])])
def test_damage_is_found_before_the_end_of_a_long_output(verify, first_line, expected):
    output = first_line + "ERROR: harmless\n" * 1000

    def search(command):
        pattern = shlex.split(command.match[0])[4]
        return "".join(f"{each}\n" for each in output.splitlines() if re.search(pattern, each, re.IGNORECASE))

    verify.project.handlers.reply("load-dump", output)
    verify.project.handlers.add(r"tail --bytes=4000 .*", lambda _: output[-4000:])
    verify.project.handlers.add(r"grep --text .*", search)
    verify.project.handlers.reply(r"grep --quiet .*")  # the output has no shell trace
    assert verify.run(restore=[*RESTORE, {"run": "load-dump"}]) == expected


def test_newest_restored_file_time_is_shown_but_not_judged(verify, tmp_path):
    assert verify.run(options=["--max-age=26h"]) == [0]
    (page,) = tmp_path.rglob("verification.html")
    assert "manager1: the newest restored file in app_data is from 2001-09-09 01:46 UTC" in page.read_text()


@pytest.mark.parametrize(
    ("watcher_log", "status"),
    [("ready\n0\n", 0), ("ready\n0\n1\n", 0), ("ready\n1\n", 3), ("ready\n", 3), ("ready\nready\n", 0)],
    ids=["the newest", "both", "the older", "neither", "rebooted"],
)
def test_restore_must_open_the_newest_match(verify, watcher_log, status):
    BACKUP.mkdir(parents=True)
    (BACKUP / "data.1").write_text("rows")
    os.utime(BACKUP / "data.1", (0, 1e9))
    verify.age_evidence = {"backup_files": {"data": "data*"}}
    verify.project.handlers.reply(r"tail \S+ \S+/watch-opens\.output .*", watcher_log)
    assert verify.run() == [status]


@pytest.mark.parametrize("hours", [25, 27])
def test_age_of_the_backup_is_that_of_its_newest_row(verify, hours):
    newest_row = int(time.time()) - hours * 3600
    verify.age_evidence = {}
    verify.run(str(newest_row), data={"queries": [USERS_QUERY | {"max_age": "26h"}]})
    assert datetime.fromisoformat(verify.report["oldest_part_written"]).timestamp() == newest_row
