"""The backup scripts that `init` writes save and restore files correctly in scratch directories.

node.sh runs on each node. Its `pack` archives the paths on standard input, `unpack` extracts them into a staging
directory, and `swap_in` exchanges them with the live files. `resolve_paths` selects the paths to back up.
"""

import os
import shlex
import shutil
import socket
import subprocess
from pathlib import Path

import pytest

from swarmdrill._internal.commands.init import procedure

SCRIPTS = Path(procedure.__file__).with_name(procedure.DIRECTORY)
# Starting Docker removes this file. `pack` fails without it, because Docker must then have run during the copy.
STOPPED_MARKER = "run/stopped"


def run_node_function(root, *command, stdin=b"", docker_is_stopped=True, mounts=()):
    """Run a function of node.sh, with `root`/run as its run directory and without this host's Docker or mounts.

    `docker_is_stopped` is the answer of the fake `is_stopped`. `mounts` are the "TYPE PATH" lines of a fake findmnt.
    `command` is the function's name and arguments. With "eval" and a script, a test can first fake more functions.
    """
    # The fake findmnt answers node.sh's calls, in this order:
    #   --fstab               the paths of a lab's shares, whose type here is `lab`
    #   -lno FSTYPE,TARGET    every mount's type and path
    #   -lno TARGET           every mount's path
    #   -no TARGET -T PATH    PATH itself, as if each path were on a file system of its own
    script = f"""
        source {shlex.quote(str(SCRIPTS / "node.sh"))}
        RUN_DIR={root}/run
        is_stopped() {{ {str(docker_is_stopped).lower()}; }}
        findmnt() {{
            if [[ $1 == --fstab ]]; then printf '%s\\n' "${{mounts[@]}}" | sed -n 's/^lab //p'
            elif [[ $2 == FSTYPE,TARGET ]]; then printf '%s\\n' "${{mounts[@]}}"
            elif [[ $# == 2 ]]; then printf '%s\\n' "${{mounts[@]#* }}"
            else echo "$4"; fi
        }}
        mounts=('ext4 /' {shlex.join(mounts)})
        {shlex.join(map(str, command))}
    """
    return subprocess.run(["bash", "-c", script], input=stdin, capture_output=True, check=False)


def write_files(root, files):
    """Create `files`, given as text by path relative to `root`."""
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)


def read_files(root):
    return {str(each.relative_to(root)): each.read_text() for each in root.rglob("*") if each.is_file()}


@pytest.mark.parametrize("script", ["backup.sh", "restore.sh"])
@pytest.mark.parametrize(("option", "status"), [("--help", 0), ("--dry-run", 2)])
def test_help_and_unknown_options_print_the_usage(script, option, status):
    process = subprocess.run(["bash", SCRIPTS / script, option], capture_output=True, text=True, check=False)
    assert process.returncode == status
    assert f"Usage: {script}" in process.stdout + process.stderr


@pytest.mark.parametrize(
    "mounts",
    [[], ["ext4 {live}/my data"], ["xfs {live}/my data/sub"]],
    ids=["no mount", "path is a mount point", "path contains a mount point"],
)
@pytest.mark.parametrize("is_lost", [False, True], ids=["files were changed", "files were lost"])
def test_a_restore_brings_back_the_saved_files_and_keeps_those_it_replaces(tmp_path, mounts, is_lost):
    """The restore moves the replaced files to STAGING/old, under their full paths.

    It exchanges a plain directory as a whole. A directory that is or contains a mount point must stay in place, so only
    its contents are exchanged, and it keeps its inode.
    """
    live, staging = tmp_path / "live", tmp_path / "restores/now"
    # The names are awkward for shell scripts: they have a space, a leading dot and a leading dash.
    saved_files = {"my data/.rows": "saved", "my data/sub/-n": "saved", "one.conf": "saved"}
    write_files(live, saved_files)
    write_files(tmp_path, {STOPPED_MARKER: ""})
    (live / "my data").chmod(0o710)
    (live / "my data/link").symlink_to("nowhere")
    paths = f"{live}/my data\n{live}/one.conf\n".encode()
    mounts = [each.format(live=live) for each in mounts]
    archive = run_node_function(tmp_path, "pack", stdin=paths, mounts=mounts).stdout

    # After the backup, the live files are lost, or are all changed and joined by a new one.
    changed_files = dict.fromkeys([*saved_files, "my data/added"], "newer")
    newer_files = {} if is_lost else changed_files
    shutil.rmtree(live)
    write_files(live, newer_files)
    inode_before_restore = None if is_lost else (live / "my data").stat().st_ino

    assert run_node_function(tmp_path, "unpack", staging, stdin=archive).returncode == 0
    assert run_node_function(tmp_path, "swap_in", staging, stdin=paths, mounts=mounts).returncode == 0

    assert read_files(live) == saved_files
    assert read_files(Path(f"{staging}/old{live}")) == newer_files
    restored = (live / "my data").stat()
    assert restored.st_mode & 0o777 == 0o710
    assert (live / "my data/link").readlink().name == "nowhere"
    if not is_lost:
        is_same_directory = restored.st_ino == inode_before_restore
        assert is_same_directory == bool(mounts), "a mount point stays in place"


@pytest.mark.parametrize("is_lost", [False, True], ids=["files were changed", "files were lost"])
def test_an_excluded_path_inside_a_saved_one_is_neither_read_nor_moved(tmp_path, is_lost):
    live, staging = tmp_path / "live", tmp_path / "restores/now"
    saved_files = {"logo": "saved", "a/my media 2/icon": "saved"}
    excluded_files = {"a/my media/old": "upload", "a/big.log": "upload"}
    write_files(live, saved_files | excluded_files)
    write_files(tmp_path, {STOPPED_MARKER: ""})
    paths, excluded = f"{live}\n".encode(), f"{live}/a/my media\n{live}/a/big.log\n{live}/a/absent"
    archive = run_node_function(tmp_path, "pack", excluded, stdin=paths).stdout
    assert b"upload" not in archive
    assert int(run_node_function(tmp_path, "packed_bytes", excluded, stdin=paths).stdout) == len(archive)

    excluded_files["a/my media/new"] = "upload"
    write_files(live, excluded_files | {"logo": "newer", "a/added": "newer"})
    if is_lost:
        shutil.rmtree(live)
    run_node_function(tmp_path, "unpack", staging, stdin=archive)
    assert run_node_function(tmp_path, "swap_in", staging, excluded, stdin=paths).returncode == 0
    assert read_files(live) == saved_files | ({} if is_lost else excluded_files)
    assert (live / "a/my media").is_dir()


def test_remote_storage_inside_a_saved_path_is_neither_read_nor_moved(tmp_path):
    live, staging = tmp_path / "live", tmp_path / "restores/now"
    write_files(tmp_path, {"live/rows": "saved", "live/nas/film": "remote", STOPPED_MARKER: ""})
    paths = f"{live}\n".encode()
    mounts = [f"nfs4 {live}/nas"]
    packed = run_node_function(tmp_path, "pack", stdin=paths, mounts=mounts)
    assert b"film" not in packed.stdout
    assert f"skipped {live}/nas".encode() in packed.stderr
    run_node_function(tmp_path, "unpack", staging, stdin=packed.stdout)
    assert run_node_function(tmp_path, "swap_in", staging, stdin=paths, mounts=mounts).returncode == 0
    assert read_files(live) == {"rows": "saved", "nas/film": "remote"}


@pytest.mark.parametrize(
    ("docker_is_stopped", "files"),
    [
        pytest.param(False, [STOPPED_MARKER, "rows"], id="Docker is running"),
        pytest.param(True, ["rows"], id="Docker ran during the copy"),
        pytest.param(True, [STOPPED_MARKER], id="the path is gone"),
    ],
)
def test_saving_files_fails_if_docker_ran_or_a_path_is_gone(tmp_path, docker_is_stopped, files):
    """`pack` needs a stopped Docker, the STOPPED_MARKER and the file "rows". Each case lacks one of the three."""
    write_files(tmp_path, dict.fromkeys(files, ""))
    paths = f"{tmp_path}/rows\n".encode()
    process = run_node_function(tmp_path, "pack", stdin=paths, docker_is_stopped=docker_is_stopped)
    assert process.returncode != 0


def test_nothing_is_replaced_while_docker_runs(tmp_path):
    # STAGING/new holds the unpacked backup, under the files' full paths.
    write_files(tmp_path, {"rows": "live", f"restores/now/new{tmp_path}/rows": "saved"})
    process = run_node_function(
        tmp_path, "swap_in", tmp_path / "restores/now", stdin=f"{tmp_path}/rows\n".encode(), docker_is_stopped=False
    )
    assert process.returncode == 1
    assert (tmp_path / "rows").read_text() == "live"


def test_local_data_paths_are_resolved_and_skipped_paths_are_reported(tmp_path, monkeypatch):
    """`resolve_paths DATA_ROOT EXCLUDE_PATTERN PATH...` prints the paths to back up, and warns about those it skips.

    For a symbolic link, the path to back up is its target. A volume whose `_data` is a link needs both.
    """
    monkeypatch.chdir(tmp_path)
    data_root = tmp_path / "disk/docker"
    write_files(
        tmp_path, dict.fromkeys(["disk/docker/volumes/plain/_data/x", "data/x", "big/x", "nas/x", "system/x"], "")
    )
    (data_root / "volumes/moved").mkdir()
    (data_root / "volumes/moved/_data").symlink_to(tmp_path / "big")
    Path("link").symlink_to("data")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("api")
    skipped = [
        tmp_path / "api",  # a socket
        tmp_path / "system",  # matches the exclude pattern
        data_root / "volumes",  # a directory of Docker's own
        tmp_path / "nas",  # remote storage
    ]
    volumes = [data_root / "volumes/plain", data_root / "volumes/moved"]
    paths = [*volumes, tmp_path / "link", tmp_path / "elsewhere", *skipped]  # "elsewhere" is absent: no warning
    exclude_pattern = "/system$"

    process = run_node_function(
        tmp_path, "resolve_paths", data_root, exclude_pattern, *paths, mounts=[f"cifs {tmp_path}/nas"]
    )

    link_targets = [tmp_path / "big", tmp_path / "data"]
    resolved_paths = [Path(line) for line in process.stdout.decode().splitlines()]
    assert resolved_paths == [*volumes, *link_targets]
    # The third word of each warning is the skipped path.
    warnings = process.stderr.decode().splitlines()
    assert [Path(warning.split()[2].rstrip(":")) for warning in warnings] == skipped


def test_shares_are_listed_but_not_local_or_virtual_file_systems(tmp_path):
    paths = [tmp_path / name for name in ("nas", "app", "system", "local")]
    write_files(tmp_path, {path / "x": "" for path in paths})
    types = {"nas": "lab", "app/media": "fuse.glusterfs", "app/proc": "proc", "system/nas": "cifs", "local": "xfs"}
    mounts = [f"{kind} {tmp_path}/{name}" for name, kind in types.items()]
    process = run_node_function(tmp_path, "list_unsaved", tmp_path / "docker", "/system$", "", *paths, mounts=mounts)
    assert (process.returncode, process.stdout.decode()) == (0, f"{tmp_path}/nas\n{tmp_path}/app/media\n")


def test_a_writable_system_path_is_listed_if_it_may_hold_data(tmp_path):
    root = tmp_path / "docker"
    write_files(tmp_path, dict.fromkeys(["system/logs/x", "system/app.db", "system/bin/tool", "system/read/x"], ""))
    write_files(root, dict.fromkeys(["volumes/plain/_data/x", "containers/x", "wiki/x"], ""))
    (root / "volumes/linked").mkdir()
    (root / "volumes/linked/_data").symlink_to(tmp_path / "system/logs")
    with_data = [tmp_path / "system/logs", tmp_path / "system/app.db", root / "containers", "/etc", "/etc/pam.d/other"]
    saved = [root / "volumes/plain", root / "wiki"]
    without_data = [tmp_path / "system/bin/tool", root / "volumes", "/proc", "/dev", "/etc/passwd"]
    writable = [*with_data, root / "volumes/linked", *saved, *without_data]
    system_paths = "/system/|^/(etc|proc|dev)(/|$)"
    lines = "\n".join(map(str, writable))
    process = run_node_function(
        tmp_path, "list_unsaved", root, system_paths, lines, *writable, tmp_path / "system/read"
    )
    assert process.returncode == 0
    assert process.stdout.decode().splitlines() == [*map(str, with_data), f"{root}/volumes/linked/_data"]


@pytest.mark.parametrize(
    ("path", "is_system"),
    [
        ("/var/lib/docker", True),
        ("/var/lib/docker/volumes", True),
        ("/var/lib/docker/containers/x", True),
        ("/var/lib/docker/data/wiki", False),
        ("/var/lib/docker/images-of-ours", False),
        ("/var/lib/docker/volumes/wiki/_data", False),
    ],
)
def test_only_dockers_own_paths_in_the_default_data_root_are_system_paths(path, is_system):
    assert procedure.is_system_path(path) == is_system


@pytest.mark.parametrize(("kib", "status"), [(1, 0), (10**14, 1)])
def test_room_is_checked_without_what_an_earlier_restore_unpacked(tmp_path, kib, status):
    write_files(tmp_path, {"killed/new/rows": "saved", "killed/old/rows": "live"})
    assert run_node_function(tmp_path, "check_room", tmp_path / "now", kib).returncode == status
    assert read_files(tmp_path) == {"killed/old/rows": "live"}
    assert run_node_function(tmp_path, "list_earlier_copies", tmp_path / "now").stdout.endswith(b"/killed/old\n")


def test_user_data_below_the_data_root_is_saved(tmp_path):
    write_files(tmp_path, {"containers/x": ""})
    resolve = (tmp_path, "resolve_paths", tmp_path, "/system$")
    assert b"skipped" in run_node_function(*resolve, tmp_path).stderr
    write_files(tmp_path, {"images/x": ""})
    process = run_node_function(*resolve, tmp_path / "images", tmp_path / "containers")
    assert process.stdout.decode() == f"{tmp_path}/images\n"
    assert b"EXCLUDE" in run_node_function(*resolve, tmp_path).stderr


def test_files_that_were_only_read_give_the_same_archive_of_the_predicted_size(tmp_path):
    write_files(tmp_path, {"live/rows": "x" * 50_000, STOPPED_MARKER: ""})
    rows, paths = tmp_path / "live/rows", f"{tmp_path}/live\n".encode()
    first = run_node_function(tmp_path, "pack", stdin=paths).stdout
    os.utime(rows, ns=(0, rows.stat().st_mtime_ns))
    assert run_node_function(tmp_path, "pack", stdin=paths).stdout == first
    assert int(run_node_function(tmp_path, "packed_bytes", stdin=paths).stdout) == len(first)


def test_a_stop_that_arrives_after_docker_was_started_again_does_nothing(tmp_path):
    process = run_node_function(tmp_path, "eval", "systemctl() { echo called; exit; }; stop_docker")
    assert (process.returncode, process.stdout) == (1, b"")


def test_path_that_contains_the_data_root_is_refused_rather_than_skipped(tmp_path):
    """The error mentions the setting EXCLUDE, with which the user can leave the path out on purpose."""
    data_root = tmp_path / "docker"
    exclude_pattern = "/system$"  # does not match
    process = run_node_function(tmp_path, "resolve_paths", data_root, exclude_pattern, tmp_path)
    assert process.returncode == 1
    assert b"EXCLUDE" in process.stderr


@pytest.mark.parametrize(
    ("file_system", "free_kib", "error"),
    [("ext4", 1000, b""), ("ext4", 50, b"moved aside"), ("nfs4", 1000, b"remote storage")],
    ids=["enough room", "too little room", "remote storage"],
)
def test_restore_is_refused_beforehand_without_room_or_on_remote_storage(tmp_path, file_system, free_kib, error):
    """`check_swap STAGING` runs before `swap_in`. The 200 kB of live files must fit into the staging directory, where
    they are moved aside. `kib_free` is faked to report `free_kib`.
    """
    write_files(tmp_path, {"live/rows": "x" * 200_000, f"now/new{tmp_path}/live/rows": "saved"})
    script = f"kib_free() {{ echo {free_kib}; }}; check_swap {tmp_path}/now"
    process = run_node_function(
        tmp_path, "eval", script, stdin=f"{tmp_path}/live\n".encode(), mounts=[f"{file_system} {tmp_path}/live"]
    )
    assert process.returncode == (1 if error else 0)
    assert error in process.stderr


@pytest.mark.parametrize(("broken", "status"), [("none", 0), ("proxy", 1)], ids=["all start", "the first one fails"])
def test_a_container_that_does_not_start_again_is_an_error(tmp_path, broken, status):
    """`start_standalone` starts the containers outside the swarm, whose names are in run/standalone."""
    write_files(tmp_path, {"run/standalone": "proxy\ncache\n"})
    # The fake `docker start NAME` creates the file NAME, except for the `broken` container.
    script = f"sleep() {{ :; }}; docker() {{ [[ $2 != {broken} ]] && touch {tmp_path}/$2; }}; start_standalone"
    assert run_node_function(tmp_path, "eval", script).returncode == status
    assert (tmp_path / "cache").exists(), "the other container is started in any case"


# A backup run that ends early. $1 is the scripts' directory, and $2 the command that ends the run.
#
# The first half loads common.sh and fakes its surroundings. `on NODE api PATH` normally calls the Docker API on a node.
# The fake appends each service update's [ForceUpdate, Labels] to the file `updates`, and lists the container of the
# service db only after the first update.
#
# The second half, from `begin`, starts the run and writes its plan, which tells the clean-up what to undo:
#   tasks     db.1 ran on the node m1. With the restart condition on-failure, it runs again only after a forced update.
#   pinned    the backup has tied db to its node, and marked it with the label swarm-backup.pins.
INTERRUPTED_RUN = r"""
source "$1/common.sh"
WORK_DIR=$PWD scratch=$PWD/scratch spool=$PWD/spool pending=$PWD/pending half_restored=$PWD/half-restored
destination=([m1]=m1)
sleep() { SECONDS=$((SECONDS + 5)); }
on() {
    case "${*:2}" in
    "api /nodes") echo '[{"Status": {"State": "ready"}}]' ;;
    "api /services/db") echo '{"Spec": {"Labels": {"swarm-backup.pins": ""},
        "TaskTemplate": {"RestartPolicy": {"Condition": "on-failure"}}}, "Version": {"Index": 1}}' ;;
    "api /services/db/update"*) jq -c '[.TaskTemplate.ForceUpdate, .Labels]' "$input" >> updates ;;
    "api /containers/json") [[ ! -e updates ]] ||
        echo '[{"Id": "c", "Status": "Up", "Labels": {"com.docker.swarm.task.name": "db.1.x"}}]' ;;
    esac
}
begin
mkdir scratch spool/plan
echo 'db.1 m1 on-failure 0' > spool/plan/tasks
echo db > spool/plan/pinned
touch spool/plan/managers
commit_plan spool/plan
eval "$2"
"""


@pytest.mark.skipif(not shutil.which("jq"), reason="needs jq")
@pytest.mark.parametrize("ending", ["kill -TERM $$", "false"], ids=["SIGTERM", "failed command"])
def test_a_run_that_ends_early_restarts_and_unpins_its_services(tmp_path, ending):
    command = ["bash", "-c", INTERRUPTED_RUN, "backup", SCRIPTS, ending]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert process.returncode == 1
    notice = "Interrupted, so this run is incomplete. Wait while it cleans up.\n" if "kill" in ending else ""
    assert process.stderr == notice + "Starting Docker.\nRestarting db.\n"
    forced_restart = '[1,{"swarm-backup.pins":""}]'  # ForceUpdate is raised, and the label is still there
    unpinning = "[null,{}]"  # the label is removed
    assert (tmp_path / "updates").read_text().split() == [forced_restart, unpinning]
    assert not (tmp_path / "pending").exists()


# The manager has overlay networks after $needed restarts. It runs one container and one unit that stop with Docker.
LOCKED_MANAGER = """
    sleep() { :; }
    systemctl() { echo "systemctl $*" >> calls; }
    xargs() { :; }
    docker() {
        case $* in
        info*) echo locked ;;
        'swarm unlock') echo "unlock $(cat)" >> calls ;;
        'node ls'*) $has_leader && echo Ready ;;
        esac
    }
    await_gossip() { (($(grep -c 'systemctl stop' calls) >= needed)); }
    list_standalone() { echo container; }
    list_dependent_units() { echo unit; }
    change_availability() { echo activate >> calls; }
    start_units() { :; }
    start_standalone() { :; }
"""


@pytest.mark.parametrize("call", ["await_overlay < run/unlock-key", "at_deadline"])
@pytest.mark.parametrize(
    ("key", "has_leader", "needed", "restarts"),
    [
        ("SWMKEY-1-a", "true", 0, 0),
        ("SWMKEY-1-a", "true", 1, 1),
        ("SWMKEY-1-a", "true", 9, 2),
        ("SWMKEY-1-a", "false", 9, 0),
        ("", "true", 9, 0),
    ],
)
def test_unlocked_manager_without_overlay_networks_is_restarted(tmp_path, call, key, has_leader, needed, restarts):
    run_dir = tmp_path / "run"
    run_dir.mkdir()
    (run_dir / "unlock-key").write_text(f"{key}\n")
    (tmp_path / "calls").touch()
    settings = f"cd {shlex.quote(str(tmp_path))}; has_leader={has_leader} needed={needed}"
    process = run_node_function(tmp_path, "eval", f"{settings}\n{LOCKED_MANAGER}\n{call}")
    calls = (tmp_path / "calls").read_text()
    after_stops = calls.split("systemctl stop")[1:]
    assert len(after_stops) == process.stderr.count(b"its Docker is restarted") == restarts
    assert all(f"unlock {key}" in each for each in after_stops)
    assert (run_dir / "units").exists() == (run_dir / "standalone").exists() == bool(restarts)
    if call == "at_deadline":
        assert calls.endswith("activate\n")
        assert not (run_dir / "unlock-key").exists()
    else:
        assert (process.returncode == 0) is (restarts == needed)
