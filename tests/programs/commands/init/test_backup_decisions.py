"""The refusals of backup.sh and restore.sh, and the order of their actions, with stand-ins for ssh and restic.

How Docker responds is tested on a lab, in tests/lab/procedures/test_recommended_procedure.py.
"""

import copy
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from swarmdrill._internal.commands.init import procedure

pytestmark = pytest.mark.skipif(not shutil.which("jq"), reason="needs jq")
SCRIPTS = Path(procedure.__file__).with_name(procedure.DIRECTORY)
# Only the settings that the first release had. The functions take the place of programs, and log their calls.
SETTINGS = r"""
NODES=(m w) SSH_OPTIONS=() RESTIC_REPOSITORY=repository RETENTION=(--keep-last=3) STACK_FILES=()
EXCLUDE=() DISPOSABLE_VOLUMES=() MAX_DOWNTIME=15min START_SECONDS=10 WORK_DIR=$FAKE/work
sleep() { SECONDS=$((SECONDS + 30)); }
openssl() { cat > /dev/null; }
ssh() {
    local call
    call=$(grep -a ' ; exit$')
    echo "$1 ${call% ; exit}" >> calls
    case $call in
    uname*) echo "$1" ;;
    'api /nodes '* | 'api /services '* | 'api /tasks '*) cat "$(cut -d' ' -f2 <<< "${call/\//}")" ;;
    'api /services/db '*) jq '.[0]' services ;;
    'api /containers'*)
        if [[ $1 == "$(cat host 2> /dev/null || echo w)" && ! -e down ]]; then cat containers; else echo '[]'; fi ;;
    'api /volumes '*) cat volumes 2> /dev/null || echo '{}' ;;
    api*) echo '{"ID": "s1", "UnlockKey": "", "DockerRootDir": "/d"}' ;;
    stop_docker*) [[ ! -e stays-down ]] || touch down; [[ ! -e moves ]] || echo m > host ;;
    'docker kill'*) rm host ;;
    list_killed* | list_auto_removed* | list_unsaved* | list_volume_options* | packed_bytes*)
        cat "${call%% *}" 2> /dev/null || true ;;
    real_paths*) [[ $1 != w || ! -e skipped ]] || cat skipped ;;
    resolve_paths*) [[ $1 != w || ! -e mounted ]] || cat mounted ;;
    check_room*) [[ $1 != w || ! -e full ]] ;;
    pack*) tar -cC disk d srv ;;
    esac
}
"""
RESTIC = """#!/bin/bash
echo "restic $*" >> "$FAKE/calls"
stored=$FAKE/snapshots
mkdir -p "$stored"
case $1 in
backup) cp -r . "$stored/id$(($(ls "$stored" | wc -l) + 1))" ;;
restore) cp -r "$stored/$6/." "${5#*=}" ;;
snapshots) ls "$stored" | jq -nR '[inputs | {id: ., short_id: ., time: "today", tags: ["swarm-backup", "s1"]}]' ;;
dump) cat "$stored/$3$4" ;;
ls) cd "$stored/$3" && printf '/%s\\n' nodes/* ;;
forget) [[ ${*: -1} != *' '* ]] ;;
esac
"""


def node(name, **fields):
    state = {"Spec": {"Availability": "active"}, "Status": {"State": "ready"}}
    return {"ID": name, "Description": {"Hostname": name}, **state, **fields}


class Swarm:
    """The manager m, and the worker w, to which the service db and its volume are constrained."""

    def __init__(self, root):
        self.root = root
        self.nodes = [node("m", ManagerStatus={}), node("w")]
        self.template = {
            "ContainerSpec": {"Mounts": [{"Type": "volume", "Source": "rows"}], "StopGracePeriod": 120 * 10**9},
            "Placement": {"Constraints": ["node.hostname == w"]},
        }
        self.service = {"ID": "db", "Spec": {"Name": "db", "Mode": {"Replicated": {}}, "TaskTemplate": self.template}}
        self.task = {"ServiceID": "db", "DesiredState": "running", "Status": {"State": "running"}}
        self.standalone = []
        self.other_services = []
        shutil.copytree(SCRIPTS, root / "scripts")
        self.write("restic", RESTIC).chmod(0o755)
        self.write("disk/d/swarm/certificates/swarm-node.crt")
        (root / "disk/srv").mkdir()

    def write(self, name, text=""):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def run(self, script, *options, settings=""):
        """Return the exit code, and keep `output` and `calls`."""
        labels = {"com.docker.swarm.task.name": "db.1.x", "com.docker.swarm.service.name": "db"}
        container = {"Id": "c", "State": "running", "Status": "Up", "Labels": labels}
        answers = {"nodes": self.nodes, "services": [self.service], "tasks": [self.task], "containers": [container]}
        answers["containers"] += self.standalone
        answers["services"] += self.other_services
        for name, answer in answers.items():
            self.write(name, json.dumps(answer))
        self.write("scripts/backup.conf", SETTINGS + settings)
        calls = self.write("calls")
        env = {"FAKE": str(self.root), "PATH": f"{self.root}:{os.environ['PATH']}"}
        command = ["bash", f"scripts/{script}.sh", *options]
        process = subprocess.run(command, cwd=self.root, env=env, capture_output=True, text=True, check=False)
        self.output, self.calls = process.stderr, calls.read_text()
        return process.returncode

    def assert_refuses(self, text, *command, settings=""):
        assert self.run(*command, settings=settings) == 1
        assert text in self.output
        assert not [each for each in ("stop", "/update", "change_availability", "unpack") if each in self.calls]

    def deploy_new_version(self, **changes):
        self.service["PreviousSpec"] = copy.deepcopy(self.service["Spec"])
        self.template.update(changes)


@pytest.fixture
def swarm(tmp_path):
    return Swarm(tmp_path)


def test_tasks_stop_on_paused_nodes_before_docker_and_managers_start_first(swarm):
    swarm.deploy_new_version(Placement={"Constraints": ["node.hostname != m"]})
    swarm.service["UpdateStatus"] = {"State": "completed"}
    users_files = [swarm.write(f"work/{name}", "mine") for name in ("spool/mail", "pending.new/mail", "lock")]
    assert swarm.run("backup") == 0, swarm.output
    steps = [r"begin_stop 120s\ 15min", "active pause", "stop_tasks", "stop_docker", "m start_docker"]
    steps += ["m await_overlay", "w start_docker", "pause active", "start_units", "cancel_deadline"]
    steps += ["restic backup", "--prune"]
    assert sorted(steps, key=swarm.calls.index) == steps
    assert "/update" not in swarm.calls
    assert {each.read_text() for each in users_files} == {"mine"}


@pytest.mark.parametrize(("settings", "seconds"), [("", 45 + 120), ("STOP_LAST=('d*')", 45 + 30 + 120)])
def test_each_phase_ends_on_all_nodes_and_the_deadline_allows_for_all(swarm, settings, seconds):
    for name, grace, mounts in [
        ("worker", 45, []),
        ("proxy", 10, []),
        ("web", 30, [{"Type": "volume", "Source": "v"}]),
    ]:
        container = {"Mounts": mounts, "StopGracePeriod": grace * 10**9}
        swarm.other_services.append({"ID": name, "Spec": {"Name": name, "TaskTemplate": {"ContainerSpec": container}}})
    assert swarm.run("backup", settings=settings) == 0, swarm.output
    assert re.findall(r"stop_tasks (\d)", swarm.calls) == [*"112233"]
    assert f"begin_stop {seconds}s" in swarm.calls
    assert swarm.run("restore", "--yes", settings=settings) == 0, swarm.output
    assert re.findall(r"stop_tasks (\d)", swarm.calls) == [*"112233"]


def test_an_excluded_path_is_left_out_of_a_saved_one_unless_it_holds_another(swarm):
    swarm.write("mounted", "/srv\n/srv/logs/audit\n")
    swarm.write("skipped", "/srv/media\n/srv/logs\n/srv2\n")
    assert swarm.run("backup") == 0, swarm.output
    assert "w pack /srv/media" in swarm.calls.splitlines()
    assert re.findall(r"(\S+) is saved after all", swarm.output) == ["/srv/logs"]
    assert swarm.run("restore", "--yes") == 0, swarm.output
    assert re.search(r"(?m)^w swap_in \S+ /srv/media$", swarm.calls)


@pytest.mark.parametrize(
    ("override", "cause"),
    [
        ("update", lambda swarm: swarm.service.update(UpdateStatus={"State": "paused"})),
        ("update", lambda swarm: swarm.service.update(UpdateStatus={"State": "updating"})),
        ("paused-node", lambda swarm: swarm.nodes[1]["Spec"].update(Availability="pause")),
        ("one-shot", lambda swarm: swarm.template.update(RestartPolicy={"Condition": "none"})),
        ("one-shot", lambda swarm: swarm.service["Spec"].update(Mode={"ReplicatedJob": {}})),
        ("auto-remove", lambda swarm: swarm.write("list_auto_removed", "import on w\n")),
        ("low-space", lambda swarm: swarm.write("packed_bytes", f"{10**14}\n")),
    ],
)
def test_an_unsafe_condition_is_refused_until_it_is_overridden(swarm, override, cause):
    cause(swarm)
    swarm.assert_refuses(f"--allow={override}", "backup")
    assert override in swarm.output.splitlines()[-1]
    assert swarm.run("backup", f"--allow={override}") == 0, swarm.output
    assert swarm.run("restore", "--yes") == 0, swarm.output


@pytest.mark.parametrize("options", [(), ("--allow=rollback-loss",)])
def test_a_rollback_version_is_saved_before_an_update_replaces_it(swarm, options):
    swarm.deploy_new_version(Placement={})
    assert swarm.run("backup", *options) == 0, swarm.output
    saved = swarm.root / "work/rollback-versions/db.json"
    assert json.loads(saved.read_text()) == swarm.service["PreviousSpec"]
    assert str(saved) in swarm.output


@pytest.mark.parametrize("policy", [{"MaxAttempts": 3}, {"Condition": "on-failure"}], ids=str)
def test_a_service_that_comes_back_by_itself_keeps_its_rollback_version(swarm, policy):
    swarm.deploy_new_version(RestartPolicy=policy)
    assert swarm.run("backup") == 0, swarm.output
    assert "/update" not in swarm.calls
    assert "rollback" not in swarm.output


def test_a_drained_node_is_refused_only_for_a_container_on_an_overlay_network(swarm):
    network = {"NetworkID": "x" * 25}
    container = {"Id": "s", "Names": ["/solo"], "State": "running", "NetworkSettings": {"Networks": {"n": network}}}
    swarm.standalone.append(container)
    swarm.nodes[1]["Spec"]["Availability"] = "drain"
    swarm.assert_refuses("solo on w", "backup")
    assert swarm.run("backup", "--allow=drained-node") == 0, swarm.output
    network["NetworkID"] = "b" * 64  # a bridge
    assert swarm.run("backup") == 0, swarm.output


def test_a_finished_job_is_no_obstacle(swarm):
    swarm.service["Spec"]["Mode"] = {"ReplicatedJob": {}}
    swarm.task["Status"]["State"] = "complete"
    assert swarm.run("backup") == 0, swarm.output


def test_the_last_backups_own_updates_are_no_rollback_version(swarm):
    swarm.service["Spec"]["Labels"] = {"swarm-backup.pins": "node.hostname == w"}
    swarm.deploy_new_version(Placement={}, ForceUpdate=1)
    del swarm.service["Spec"]["Labels"]
    saved = swarm.write("work/rollback-versions/db.json", "the user's version")
    assert swarm.run("backup") == 0, swarm.output
    assert saved.read_text() == "the user's version"


@pytest.mark.parametrize(
    "setting", ["START_SECONDS=5min", "MAX_DOWNTIME=soon", "WORK_DIR=", "EXCLUDE=(a, b)", "RETENTION='-d 7'", "ALLOW=x"]
)
def test_an_invalid_setting_is_refused(swarm, setting):
    swarm.assert_refuses(setting.partition("=")[0], "backup", settings=setting)


@pytest.mark.parametrize("line", ["RESTIC_PASSWORD=example\r\n", "\ufeffA=1\n"])
def test_windows_encodings_are_refused_in_settings_and_credentials(swarm, line):
    swarm.assert_refuses("backup.conf has a carriage return or a byte order mark", "backup", settings=line)
    file = swarm.write("secrets.env", line)
    swarm.assert_refuses("secrets.env has", "backup", "--init", settings=f"if true; then source {file}; fi")


def test_another_programs_directory_is_not_taken_for_a_plan(swarm):
    file = swarm.write("work/pending/order")
    swarm.assert_refuses("did not create", "backup")
    assert file.exists()


@pytest.mark.parametrize(
    ("mount", "settings", "status"),
    [("rows", "", 1), ("rows", "MAY_BE_KILLED=('d*')", 0), ("/var/run/docker.sock", "", 0)],
)
def test_after_killing_a_task_with_data_the_backup_is_stored_but_fails(swarm, mount, settings, status):
    swarm.write("list_killed", f"db {mount}\n")
    assert swarm.run("backup", settings=settings) == status
    assert "restic backup" in swarm.calls
    assert ("--prune" in swarm.calls) == (status == 0)


@pytest.mark.parametrize(("settings", "status"), [("", 1), ("MAY_BE_KILLED=(db)", 0)])
def test_killing_a_task_to_move_it_back_counts_too(swarm, settings, status):
    swarm.template["RestartPolicy"] = {"Condition": "on-failure"}
    swarm.write("moves")
    assert swarm.run("backup", settings=f"START_SECONDS=300 {settings}") == status
    assert "docker kill" in swarm.calls
    assert ("A task with data was killed: db." in swarm.output) == bool(status)


@pytest.mark.parametrize(
    ("exclude", "unsaved"), [("", "/mnt/nas notes"), ("notes", "/mnt/nas"), ("notes '/mnt/*'", "")]
)
@pytest.mark.parametrize(
    "notes", [{"type": "nfs", "device": ":/notes"}, {"type": "swarmdrill-share", "o": "bind", "device": "/notes"}]
)
def test_after_skipping_a_share_the_backup_is_stored_but_fails(swarm, exclude, unsaved, notes):
    options = {"notes": notes, "cache": {"type": "tmpfs", "device": "tmpfs"}}
    volumes = [{"Name": name, "Driver": "local", "Options": each} for name, each in options.items()]
    swarm.write("volumes", json.dumps({"Volumes": volumes}))
    swarm.write("list_unsaved", "/mnt/nas\n")
    assert swarm.run("backup", settings=f"EXCLUDE=({exclude})") == bool(unsaved), swarm.output
    assert swarm.calls.index("pause active") < swarm.calls.index("restic backup")
    assert (f"not saved: {unsaved}." in swarm.output.splitlines()[-1]) == bool(unsaved)
    assert ("--prune" in swarm.calls) == (not unsaved)


def test_the_options_of_a_restored_volume_are_read_from_its_files(swarm):
    """Docker keeps them in a database too, which no backup has, and its API reads only that."""
    volumes = [{"Name": name, "Driver": "local", "Options": None} for name in ("bound", "notes", "quota")]
    swarm.write("volumes", json.dumps({"Volumes": volumes}))
    options = {
        "bound": {"MountType": "none", "MountOpts": "bind", "MountDevice": "/srv/bound"},
        "notes": {"MountType": "nfs", "MountOpts": "addr=nas", "MountDevice": ":/notes"},
        "quota": {"MountType": "", "MountOpts": "", "MountDevice": ""},
    }
    swarm.write("list_volume_options", "".join(json.dumps({name: own}) for name, own in options.items()))
    assert swarm.run("backup") == 1
    assert (swarm.root / "snapshots/id1/unsaved").read_text() == "notes\n"
    assert "/srv/bound" in next(call for call in swarm.calls.splitlines() if "resolve_paths" in call)


@pytest.mark.parametrize(
    ("changes", "settings", "is_writable"),
    [({}, "", True), ({"ReadOnly": True}, "", False), ({}, "EXCLUDE=('/var/log/*')", False)],
)
def test_a_node_is_told_which_paths_are_writable(swarm, changes, settings, is_writable):
    swarm.template["ContainerSpec"]["Mounts"] = [{"Type": "bind", "Source": "/var/log/app", **changes}]
    assert swarm.run("backup", settings=settings) == 0, swarm.output
    assert (r"$'/var/log/app\n'" in swarm.calls) == is_writable


UPLOADS = "/d/volumes/uploads"


@pytest.fixture
def saved(swarm):
    """The swarm after the backup id1, when w had files in a volume, in a bind mount and in another one within that."""
    for name in (f"{UPLOADS}/_data/写真 1", f"{UPLOADS}/opts.json", "/srv/page", "/srv/my wiki/page"):
        swarm.write(f"disk{name}")
    swarm.write("mounted", f"{UPLOADS}\n/srv\n/srv/my wiki\n/srv/unused\n")
    swarm.write("stack.yml", "services: {}")
    assert swarm.run("backup", settings="STACK_FILES=(stack.yml)") == 0, swarm.output
    return swarm


def back_up_again(swarm, *options, settings=""):
    """Return the earlier backup that is named for each missing path, and check the consequences."""
    status = swarm.run("backup", *options, settings=f"STACK_FILES=(stack.yml) {settings}")
    missing = {path: backup for backup, path in re.findall(r"(?m)\b(id\d): (.*)", swarm.output)}
    assert status == bool(missing), swarm.output
    assert "restic backup" in swarm.calls
    assert ("--prune" in swarm.calls) == (not missing)
    return missing


@pytest.mark.parametrize(
    ("command", "missing"),
    [
        ("true", []),
        ("mv disk/srv/page disk/srv/renamed", []),
        ("sed -i /wiki/d mounted", []),  # it is still saved within /srv
        (f"rm -r disk{UPLOADS}; sed -i /uploads/d mounted", [f"w:{UPLOADS}"]),
        (f"cd disk{UPLOADS}/_data; rm *; mkdir thumbnails", [f"w:{UPLOADS}"]),
        (f"cd disk{UPLOADS}; rm -r _data; ln -s /gone _data", [f"w:{UPLOADS}"]),
        ("rm disk/srv/*/page", ["w:/srv/my wiki"]),
        ("rm stack.yml", ["STACK_FILES:stack.yml"]),
    ],
)
def test_a_backup_that_lacks_earlier_data_is_stored_but_fails(saved, command, missing):
    subprocess.run(command, shell=True, cwd=saved.root, check=True)
    assert back_up_again(saved) == dict.fromkeys(missing, "id1")


def test_missing_data_fails_every_backup_until_it_is_accepted(saved):
    for name in ("disk/srv/my wiki/page", "stack.yml"):
        (saved.root / name).unlink()
    missing = {"w:/srv/my wiki": "id1", "STACK_FILES:stack.yml": "id1"}
    assert back_up_again(saved) == missing
    saved.write("disk/srv/my wiki/new page")
    assert back_up_again(saved) == missing
    assert back_up_again(saved, "--accept-missing=w:/srv/my wiki") == {"STACK_FILES:stack.yml": "id1"}
    assert back_up_again(saved, settings="ACCEPT_MISSING=('*.yml')") == {}
    assert back_up_again(saved) == {}


def test_a_node_that_has_left_is_missed_only_for_its_data(saved):
    saved.nodes.pop()
    saved.write("host", "m")
    saved.template["Placement"] = {}
    assert back_up_again(saved, "--nodes=m").keys() == {f"w:{UPLOADS}", "w:/srv", "w:/srv/my wiki"}


def test_a_backup_without_an_inventory_is_compared_by_its_archives(saved):
    (saved.root / "snapshots/id1/inventory").unlink()
    shutil.rmtree(saved.root / f"disk{UPLOADS}/_data")
    assert back_up_again(saved) == {f"w:{UPLOADS}": "id1"}


def test_an_unreadable_backup_keeps_no_new_one_from_being_stored(saved):
    for name in ("inventory", "nodes/w/data.tar"):
        (saved.root / "snapshots/id1" / name).unlink()
    assert [*back_up_again(saved).values()] == ["id1"]
    assert back_up_again(saved, "--accept-missing=*") == {}


def test_a_backup_that_lacks_data_is_restored_only_by_its_id(saved):
    shutil.rmtree(saved.root / f"disk{UPLOADS}")
    back_up_again(saved)
    saved.assert_refuses(f"id1: w:{UPLOADS}", "restore", "--yes")
    for backup in ("id1", "id2"):
        assert saved.run("restore", "--yes", backup) == 0, saved.output
        assert (f"id1: w:{UPLOADS}" in saved.output) == (backup == "id2")


def test_no_node_stages_the_backup_unless_all_have_room(swarm):
    assert swarm.run("backup") == 0
    swarm.write("full")
    swarm.assert_refuses("Nothing was changed", "restore", "--yes")


def test_a_stateless_service_that_stays_down_fails_the_backup(swarm):
    swarm.template["ContainerSpec"] = {}
    swarm.write("stays-down")
    assert swarm.run("backup") == 1
    assert "Not back as before: db.1" in swarm.output
    assert "--prune" not in swarm.calls


def test_a_restore_needs_to_be_told_about_lost_and_new_nodes(swarm):
    assert swarm.run("backup") == 0
    restore = ("restore", "--yes", "--nodes=m")
    swarm.assert_refuses("--without=w", *restore)
    swarm.assert_refuses("w is not gone", *restore, "--without=w")
    swarm.nodes[1]["Status"]["State"] = "down"
    swarm.nodes.append(node("new"))
    swarm.assert_refuses("--ignore-new-nodes", *restore, "--without=w")
    assert swarm.run(*restore, "--without=w", "--ignore-new-nodes") == 0, swarm.output
    assert "db.1 had its data on w" in swarm.output
    swarm.nodes = [node("w")]
    swarm.assert_refuses("More than half", "restore", "--yes", "--nodes=w", "--without=m")


@pytest.mark.parametrize(("volume", "status"), [("app_rows", 0), ("other", 1)])
def test_the_manuals_recipe_extracts_a_volume_or_says_that_it_is_missing(swarm, volume, status):
    manual = (Path(__file__).parents[4] / "docs/maintenance-backup.md").read_text()
    recipe = manual.partition("\n(\n")[2].partition("\n)\n")[0].replace("/opt/swarm/swarm-backup", ".")
    swarm.write("volumes", json.dumps({"Volumes": [{"Name": volume, "Mountpoint": "/rows"}]}))
    swarm.write("saved/rows/table")
    restic = "restic() { if [[ $3 == *.json ]]; then cat volumes; else tar -cC saved rows; fi; }"
    swarm.write("backup.conf", "ssh() { echo /rows; }\n" + restic)
    process = subprocess.run(["bash", "-c", recipe], cwd=swarm.root, capture_output=True, text=True, check=False)
    assert process.returncode == status
    assert ("Cannot find app_rows" in process.stderr) == bool(status)
    assert any(swarm.root.glob("extracted.*/rows/table")) == (status == 0)
    if status == 0:
        names = subprocess.check_output(["tar", "-tf", process.stdout.strip()], cwd=swarm.root, text=True)
        assert names.split() == ["./", "./table"]
