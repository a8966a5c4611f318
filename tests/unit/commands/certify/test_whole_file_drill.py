"""Complete drills that compare a volume's files on a simulated swarm, in strict mode: only proven data passes."""

from dataclasses import replace
from itertools import count

import pytest

from fakes.simulator.commands.project import DATABASE, USERS_QUERY, simulated_project
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import volume_path
from fakes.simulator.files import File, ShellError
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Waiting
from swarmdrill._internal.base.trace import TRACE
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.judge.observation import TaskRun
from swarmdrill._internal.observe.tasks import TaskReader
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import read_drill

MARKER = ".swarmdrill-marker"
SEED = {"users": "alice", "photo": "a picture", "log.1": "monday", "log.2": "tuesday", "journal": "x" * 9000}
RESTART = {"run": "docker service update --force app_db", "on": "manager1"}
STOP, START = ({"run": f"docker service scale app_db={count}"} for count in (0, 1))
QUERIED = {"queries": [USERS_QUERY]}
(DATA_MOUNT,) = DATABASE["volumes"]
PASS, UNPROVEN, LOSS = ["restores"], ["unknown", "data-not-proven"], "restores-with-losses"


class Drill:
    """A procedure that copies the files of `root` on manager1, and restarts the service after restoring them."""

    def __init__(self, project):
        self.project, self.volumes = project, VolumeFiles(project.world)
        self.daemon, self.root = project.world.daemons["manager1"], volume_path("app_data")
        self.backups, self._numbers = [], count()
        self.backup = self.step(lambda: self.backups.append(self.daemon.files.below(self.root)))
        self.restore = self.step(lambda: self.write(self.backups[-1]))

    def step(self, action):
        name = f"script{next(self._numbers)}"
        self.project.handlers.perform(name, lambda _: action())
        return {"run": name, "on": "manager1"}

    def write(self, files, root=None):
        """Write files or texts by name. None deletes a file."""
        for name, file in files.items():
            path = f"{root or self.root}/{name}"
            if file is not None:
                self.daemon.files.write(path, file if isinstance(file, File) else File.of(file))
            elif path in self.daemon.files:
                self.daemon.files.remove(path)

    def edit(self, files):
        return self.step(lambda: self.write(files))

    def edit_at_start(self, files):
        """Make the application write these files whenever it starts on restored data."""

        def start():
            if self.backups and f"{self.root}/users" in self.daemon.files:
                self.write(files)

        self.daemon.entry_points["app_db"] = start

    def write_in_task(self, target):
        """Return a step that writes a file to the running task's mount at `target`."""

        def write():
            mounts = (mount for each in self.daemon.containers.values() for mount in each.mounts)
            self.write({"rows": "data"}, next(each["Source"] for each in mounts if each["Destination"] == target))

        return self.step(write)

    def run(self, data=(), mounts=(DATA_MOUNT,), services=(), **settings):
        """Return the verdict, followed by the ids of the failures and warnings."""
        project = self.project
        change = self.step(lambda: self.write({"orders": f"order {len(self.backups)}"}))
        defaults = {"backup": [self.backup], "restore": [self.restore, RESTART], "disasters": ["volumes-lost"]}
        data = {"volumes": ["data"], "seed": [self.edit(SEED)], "change": [change], **dict(data)}
        project.write_stack({"db": DATABASE | {"volumes": list(mounts)}, **dict(services)})
        project.write_drill(defaults | {"data": data, "strict": True} | settings)
        drill = read_drill(project.directory / "drill.yaml")
        request = DrillRequest(drill, {"app": read_compose(project.directory / "compose.yaml", {})})
        outcome = run_drill(request, drill.spec.disaster_names[0], project.cluster, project.cluster.client_machine)
        assert not project.world.unknown_commands
        self.coverage = {each.name: each.status for each in outcome.coverage if each.kind != "image"}
        self.findings = "\n".join(each.text for each in outcome.reasons)
        self.advice = "\n".join(each.advice for each in outcome.reasons)
        self.remarks = "\n".join(outcome.remarks)
        self.not_checked = "\n".join(each.describe() for each in outcome.not_checked)
        return [outcome.verdict, *dict.fromkeys(each.id for each in outcome.reasons)]


def in_one_step(*steps):
    return [{"run": "\n".join(each["run"] for each in steps), "on": "manager1"}]


@pytest.fixture
def drill(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path) as project:
        yield Drill(project)


@pytest.mark.parametrize(
    ("seed", "remark"), [(None, "Add some under data.seed"), ({}, "Check that data.seed"), (SEED, "")]
)
def test_a_drill_without_test_data_says_so(drill, seed, remark):
    drill.run({"seed": [] if seed is None else [drill.edit(seed)], "change": []})
    assert remark in drill.remarks
    assert ("data.seed" in drill.remarks) == bool(remark)


def test_ignored_lack_of_a_terminal_explains_lost_data(drill):
    drill.project.handlers.reply("interactive", "the input device is not a TTY")
    with pytest.raises(UsageProblem, match="tty: true"):
        drill.run(restore=[{"run": "interactive"}])


@pytest.mark.parametrize(
    ("flaw", "expected"),
    [
        ({}, PASS),
        ({"extra": "a new file"}, PASS),
        ({MARKER: None}, [*PASS, "hidden-files-skipped"]),  # the newest order shows which backup this is
        ({"photo": None}, [LOSS, "data-missing"]),
        ({"photo": ""}, [LOSS, "data-truncated"]),
        ({"photo": "a pic"}, [LOSS, "data-truncated"]),
        ({"photo": "A PICTURE"}, [LOSS, "data-changed"]),
        ({"photo": replace(File.of("a picture"), mode="777")}, [LOSS, "data-wrong-owner"]),
        ({"orders": "order 0"}, [LOSS, "data-stale"]),
        ({"log.1": None, "log.3": "not from the application"}, [LOSS, "data-missing"]),
    ],
    ids=str,
)
def test_restored_files_must_match_even_if_a_query_does(drill, flaw, expected):
    assert drill.run(QUERIED, restore=[*in_one_step(drill.restore, drill.edit(flaw)), RESTART]) == expected
    assert drill.coverage == {"app_data": "lost" if LOSS in expected else "restored"}


@pytest.mark.parametrize(
    ("writes", "data", "expected"),
    [
        ({"log.2": "tuesday, continued"}, {}, PASS),
        ({"photo": "another picture"}, {}, [LOSS, "data-discarded"]),
        ({"log.1": None, "log.3": "wednesday"}, QUERIED, UNPROVEN),
        ({"log.1": None, "log.3": "wednesday"}, {}, UNPROVEN),
        ({"log.1": None, "log.2": None, "log.3": "wednesday"}, QUERIED, [LOSS, "data-discarded"]),
        ({"journal": "compacted"}, QUERIED, [LOSS, "data-discarded"]),
        ({"journal": "compacted"}, {}, [LOSS, "data-discarded"]),
    ],
)
def test_a_query_excuses_no_change_that_the_control_does_not_make(drill, writes, data, expected):
    assert drill.run(data, restore=[drill.restore, RESTART, drill.edit(writes)]) == expected


@pytest.mark.parametrize("writes", [{"log.1": None, "log.3": "wednesday"}, {"journal": "compacted"}], ids=str)
def test_application_may_rotate_or_compact_files(drill, writes):
    drill.edit_at_start(writes)
    assert drill.run(QUERIED, restore=[STOP, drill.restore, START]) == PASS, drill.findings


@pytest.mark.parametrize(
    ("writes", "has_gate", "expected"),
    [
        ({"photo": "A PICTURE"}, True, PASS),
        ({"photo": None}, True, PASS),
        ({"photo": None}, False, [LOSS, "data-missing"]),
        ({}, False, PASS),
    ],
    ids=str,
)
def test_files_are_read_before_the_application_starts_if_there_is_a_gate(drill, writes, has_gate, expected):
    drill.daemon.supports_gate = has_gate
    drill.edit_at_start(writes)
    assert drill.run(restore=in_one_step(STOP, drill.restore, START)) == expected, drill.findings


@pytest.mark.parametrize(
    ("position", "reason"), [(2, "data-missing"), (3, "data-discarded")], ids=["before the start", "after the start"]
)
def test_file_that_the_restore_deletes_within_its_one_step_is_lost(drill, position, reason):
    commands = [STOP, drill.restore, START]
    commands.insert(position, drill.edit({"photo": None}))
    assert drill.run(restore=in_one_step(*commands)) == [LOSS, reason]


def test_file_that_a_later_step_deletes_is_not_blamed_on_the_backup(drill):
    assert drill.run(restore=[STOP, drill.restore, drill.edit({"photo": None}), START]) == [LOSS, "data-missing"]
    assert "These files came back" in drill.advice


@pytest.mark.parametrize(
    ("mount", "data", "expected"),
    [
        ({}, {}, [LOSS, "data-empty"]),
        ({}, {"exclude": ["other"]}, PASS),
        ({"read_only": True}, {}, [LOSS, "data-empty"]),
        ({"target": "/run/app"}, {}, PASS),
    ],
    ids=["unlisted", "excluded", "read-only", "temporary"],
)
def test_volume_that_the_drill_does_not_list_must_come_back_too(drill, mount, data, expected):
    seed = [drill.edit(SEED), drill.step(lambda: drill.write({"invoice": "paid"}, volume_path("app_other")))]
    mounts = DATA_MOUNT, DATA_MOUNT | {"source": "other", "target": "/other"} | mount
    assert drill.run({"seed": seed, **data}, mounts) == expected
    assert drill.coverage["app_other"] == ("excluded" if expected == PASS else "lost")
    assert ("add `data: {exclude: [app_other]}`" in drill.advice) == (expected != PASS)


SPOOL = {f"spool/job-{chr(letter)}": "waiting" for letter in range(ord("g"), ord("z") + 1)}


def run_with_spool(drill, *, with_lock, without_lock, **settings):
    """The backup lacks a lock file in a temporary volume. The application deletes some of its spool as it starts."""
    locks = volume_path("app_locks")

    def start():
        number = with_lock if f"{locks}/lock" in drill.daemon.files else without_lock
        drill.write(dict.fromkeys([*SPOOL][:number]))

    drill.daemon.entry_points["app_db"] = start
    seed = [drill.edit(SEED | SPOOL), drill.step(lambda: drill.write({"lock": "installed"}, locks))]
    mounts = DATA_MOUNT, DATA_MOUNT | {"source": "locks", "target": "/run/locks"}
    return drill.run({"seed": seed}, mounts, restore=in_one_step(STOP, drill.restore, START), **settings)


@pytest.mark.parametrize(
    ("with_lock", "without_lock", "expected"),
    [
        (0, 0, PASS),
        (20, 20, PASS),
        (20, 5, PASS),
        (0, 1, [LOSS, "data-discarded"]),
        (1, 11, UNPROVEN),
        (1, 12, [LOSS, "data-discarded"]),
    ],
)
def test_control_excuses_as_many_deletions_as_it_makes(drill, with_lock, without_lock, expected):
    assert run_with_spool(drill, with_lock=with_lock, without_lock=without_lock) == expected, drill.findings
    assert ("ran a control" in drill.remarks) is bool(without_lock)
    left = drill.daemon.files.below(drill.root).keys() & SPOOL.keys()
    assert len(left) == len(SPOOL) - without_lock, "a paused lab has the data that the restore left"
    assert any(each.task_name.startswith("app_db") for each in drill.daemon.containers.values())


@pytest.mark.parametrize("action", ["create", "extract"])
@pytest.mark.parametrize(("deleted", "expected"), [(0, PASS), (3, UNPROVEN)])
def test_broken_control_gives_no_verdict_only_if_it_was_needed(drill, action, deleted, expected):
    def fail(_):
        raise ShellError("No space left on device")

    drill.project.handlers.add(f"store=.* --{action}.*", fail)
    assert run_with_spool(drill, with_lock=deleted, without_lock=deleted, strict=False) == expected
    assert ("could not be copied" in drill.not_checked and "data.ignore" in drill.not_checked) is bool(deleted)


@pytest.mark.parametrize(
    ("seconds", "restored", "spared"),
    [(30, "restored", "not-exercised"), (400, "lost", "not-exercised"), (900, "lost", "lost")],
)
def test_only_a_spared_store_gets_the_time_since_the_labs_copy(drill, fake_time, request, seconds, restored, spared):
    """A disaster of ten minutes hits one of two volumes. The control drains the spools of both after `seconds`."""
    spared_root = volume_path("app_spared")

    def drain():
        for root in (drill.root, spared_root):
            drill.write(dict.fromkeys(SPOOL), root)

    def drain_when_due(event):
        if isinstance(event, Waiting) and "the control" in event.what and event.elapsed >= seconds:
            drain()

    def destroy():
        drill.write(dict.fromkeys(drill.daemon.files.below(drill.root)))
        fake_time.sleep(600)

    request.addfinalizer(TRACE.subscribe(drain_when_due))
    drill.project.when("check the restored swarm", drain)
    seed = [drill.edit(SEED | SPOOL), drill.step(lambda: drill.write(SEED | SPOOL, spared_root))]
    mounts = DATA_MOUNT, DATA_MOUNT | {"source": "spared", "target": "/spared"}
    drill.run(
        {"volumes": ["data", "spared"], "seed": seed}, mounts, disasters=[{"name": "slow", **drill.step(destroy)}]
    )
    assert drill.coverage == {"app_data": restored, "app_spared": spared}, drill.findings


def test_doubt_about_the_first_round_stays(drill):
    assert run_with_spool(drill, with_lock=1, without_lock=5, rounds=2) == UNPROVEN


def test_loss_in_the_first_round_is_found_after_the_last(drill):
    assert run_with_spool(drill, with_lock=0, without_lock=15, rounds=2) == [LOSS, "data-discarded"]


@pytest.mark.parametrize(("size", "expected"), [(8000, PASS), (1000, [LOSS, "data-truncated"])])
def test_file_that_grows_during_the_backup_may_differ_but_not_shrink(drill, size, expected):
    append = drill.step(lambda: drill.write({"journal": "x" * (9000 + len(drill.backups))}))
    restore = [drill.restore, drill.edit({"journal": "x" * size}), RESTART]
    assert drill.run(backup=[drill.backup, append], restore=restore) == expected


def test_file_that_is_deleted_during_the_backup_need_not_be_restored(drill):
    data = {"change": [drill.edit({"upload": "temporary"})]}
    assert drill.run(data, backup=[drill.edit({"upload": None}), drill.backup]) == PASS


@pytest.mark.parametrize(("numbers", "expected"), [([1], PASS), ([0, 1], [LOSS, "data-stale"])])
def test_file_that_was_deleted_between_the_backups_must_not_return(drill, numbers, expected):
    delete = drill.step(lambda: drill.write({"photo": None} if len(drill.backups) == 1 else {}))
    restore = drill.step(lambda: [drill.write(drill.backups[each]) for each in numbers])
    assert drill.run({"change": [delete]}, restore=[restore, RESTART]) == expected


def test_marker_reveals_an_older_backup_of_unchanged_files(drill):
    restore = drill.step(lambda: drill.write(drill.backups[0]))
    assert drill.run({"change": []}, restore=[restore, RESTART]) == [LOSS, "data-stale"]


def test_files_that_the_application_recreates_are_no_restore(drill):
    assert drill.run(restore=[RESTART, drill.edit(SEED | {"photo": "a default picture"})]) == [LOSS, "data-empty"]


@pytest.mark.parametrize(("data", "expected"), [({}, UNPROVEN), (QUERIED, PASS)])
@pytest.mark.parametrize("restarts", [[], [RESTART]], ids=["no restart", "restart too early"])
def test_files_that_arrive_under_a_running_task_need_a_query(drill, restarts, data, expected):
    assert drill.run(data, restore=[*restarts, drill.restore]) == expected


@pytest.mark.parametrize(("read_only", "expected"), [(True, PASS), (False, UNPROVEN)])
def test_second_service_needs_a_restart_only_if_it_can_write(drill, read_only, expected):
    assert drill.run(services={"web": DATABASE | {"volumes": [DATA_MOUNT | {"read_only": read_only}]}}) == expected


@pytest.mark.parametrize(("is_restored", "expected"), [(True, PASS), (False, [LOSS, "data-changed"])])
def test_custom_disaster_that_overwrites_a_file(drill, is_restored, expected):
    disaster = {"name": "ransomware", **drill.edit({"photo": "an encrypted picture"})}
    assert drill.run(disasters=[disaster], restore=[drill.restore, RESTART] if is_restored else [RESTART]) == expected
    assert drill.coverage == {"app_data": "restored" if is_restored else "lost"}


@pytest.mark.parametrize(("is_restored", "expected"), [(True, PASS), (False, [LOSS, "data-empty"])])
def test_bind_mount_is_checked_like_a_volume(drill, is_restored, expected):
    drill.root = "/srv/data"
    mounts = [{"type": "bind", "source": drill.root, "target": "/data"}]
    restore = [drill.restore, RESTART] if is_restored else [RESTART]
    assert drill.run({"volumes": [], "binds": [drill.root]}, mounts, restore=restore) == expected


@pytest.mark.parametrize("target", ["/data/files", "/cache", "/tmp"])
@pytest.mark.parametrize("is_written", [False, True])
def test_anonymous_volume_fails_only_if_it_holds_data(drill, target, is_written):
    seed = [drill.edit(SEED), *([drill.write_in_task(target)] if is_written else [])]
    verdict, *findings = drill.run({"seed": seed}, [DATA_MOUNT, {"type": "volume", "target": target}])
    assert (verdict == LOSS) is bool(findings) is (is_written and target != "/tmp")


@pytest.mark.parametrize(("is_written", "verdict"), [(False, "restores"), (True, LOSS)])
def test_empty_volume_proves_nothing_if_its_service_writes_elsewhere(drill, is_written, verdict):
    data = {"seed": [drill.write_in_task("/var/db")] if is_written else [], "change": []}
    assert drill.run(data, [DATA_MOUNT, {"type": "volume", "target": "/var/db"}])[0] == verdict
    assert drill.coverage["app_data"] == ("not-checked" if is_written else "restored")


def test_empty_volume_proves_nothing_if_its_service_writes_to_its_container(drill):
    drill.project.handlers.reply(r"docker diff \S+", "A /var/db/rows\n")
    drill.project.handlers.reply("for path in /var/db/rows; .*", "/var/db/rows\n")
    assert drill.run({"seed": [], "change": []}) == UNPROVEN
    assert "/var/db in its container" in drill.findings


def test_volume_that_cannot_be_read_after_the_restore_gives_no_verdict(drill):
    fail = drill.step(lambda: setattr(drill.volumes, "error", "Input/output error"))
    assert drill.run(restore=[drill.restore, RESTART, fail], strict=False)[0] == "unknown"


def test_query_with_a_named_volume_checks_every_replica(drill):
    services = {"db": DATABASE | {"deploy": {"replicas": 2}}}
    data = {"volumes": [], "queries": [USERS_QUERY | {"volume": "data"}], "exclude": ["data"]}
    assert drill.run(data, services=services, restore=[RESTART]) == [LOSS, "query-mismatch"]
    assert "in slot 2" in drill.findings


def test_query_that_fails_before_the_backup_is_a_usage_error(drill):
    with pytest.raises(UsageProblem, match="it exits with code 1; cat: No such file"):
        drill.run({"queries": [USERS_QUERY | {"exec": "cat /data/missing"}]})


def test_listed_path_that_no_task_mounts_is_a_usage_error(drill):
    with pytest.raises(UsageProblem, match="no running task has a volume"):
        drill.run({"volumes": ["db:/elsewhere"]})


def test_query_of_seeded_data_is_evidence_without_a_change_step(drill):
    assert drill.run(QUERIED | {"volumes": [], "change": []}) == PASS


def test_listed_volume_of_a_service_without_tasks_is_a_usage_error(drill):
    with pytest.raises(UsageProblem, match="No node has it"):
        drill.run(services={"db": DATABASE | {"deploy": {"replicas": 0}}, "web": DATABASE | {"volumes": []}})


def test_deleted_file_must_not_return_after_a_custom_disaster_that_empties_the_volume(drill):
    delete = drill.step(lambda: drill.write({"photo": None} if len(drill.backups) == 1 else {}))
    restore = drill.step(lambda: drill.write(drill.backups[0] | drill.backups[1]))
    disaster = {"name": "emptied", **drill.step(lambda: drill.daemon.files.remove(f"{drill.root}/*"))}
    assert drill.run({"change": [delete]}, disasters=[disaster], restore=[restore, RESTART]) == [LOSS, "data-stale"]


def test_backup_is_searched_only_for_the_files_that_a_restore_lost(drill, monkeypatch):
    lost_counts = []

    def trace_lost_files(findings, stores, *_, **__):
        lost_counts.append(len(stores["volume app_data"].lost))
        return findings

    monkeypatch.setattr("swarmdrill._internal.explain.blame.trace_lost_files", trace_lost_files)
    drill.run(restore=[*in_one_step(drill.restore, drill.edit({"photo": None})), RESTART])
    assert lost_counts == [1]


@pytest.mark.parametrize(
    ("names", "expected"),
    [("clear copy", PASS), ("copy", [LOSS, "newer-data-left"]), ("", [LOSS, "data-missing"])],
)
def test_restore_over_damaged_files(drill, names, expected):
    steps = {"clear": drill.step(lambda: drill.daemon.files.remove(f"{drill.root}/*")), "copy": drill.restore}
    assert drill.run(disasters=["data-damaged"], restore=[STOP, *map(steps.get, names.split()), START]) == expected


@pytest.mark.parametrize(("mounts", "expected"), [([DATA_MOUNT], UNPROVEN), ([], PASS)])
def test_data_of_a_service_that_never_ran_is_not_proven(drill, mounts, expected):
    summarize, crash = TaskReader.summarize_service, TaskRun("task", "1", "manager1", seconds=1)

    def with_crashes(reader, spec, *args, **options):
        service = summarize(reader, spec, *args, **options)
        return replace(service, running=(), crashed=(crash, crash)) if spec["Name"] == "app_worker" else service

    drill.project.patch.setattr(TaskReader, "summarize_service", with_crashes)
    assert (
        drill.run(services={"worker": DATABASE | {"volumes": mounts}}, judge={"allow_failing": ["worker"]}) == expected
    )
    assert ("app_worker, which never ran" in drill.findings) is bool(mounts)
