"""The shell steps that earlier releases of `swarmdrill init` wrote into drill.yaml, run on scratch directories.

The steps back up and restore the swarm's state directory and its volumes, and then restart the services. Each test
picks its steps by a word in their scripts. `docker` is a fake shell script.
"""

import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill.compat import retired_scaffold

# The files that a usable backup must have: the node's key and a Raft log.
REQUIRED_FILES = ["certificates/swarm-node.key", "raft/wal-v3-encrypted/0-0.wal"]


@pytest.mark.parametrize(
    ("backup_files", "previous_state_directory"),
    [
        pytest.param(REQUIRED_FILES, "swarm.old", id="complete"),
        pytest.param(REQUIRED_FILES[:1], "swarm", id="without-a-log"),
        pytest.param([], "swarm", id="empty"),
    ],
)
def test_only_a_backup_with_a_key_and_a_log_replaces_the_state(tmp_path, backup_files, previous_state_directory):
    """The file `live` marks the previous state, and `swarm-state` is the backup.

    The first step copies a usable backup to swarm.new. The second renames swarm to swarm.old, and swarm.new to swarm.
    With an unusable backup both must fail, and the previous state must stay where it is.
    """
    backup_paths = [f"swarm-state/{name}" for name in ("other", *backup_files)]  # "other" makes the directory exist
    for name in ("docker/swarm/live", *backup_paths):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    steps = read_yaml(Path(retired_scaffold.__file__).with_name("inline_procedure.yaml")).data["restore"]
    # Two steps mention swarm.new. Run them with their absolute paths redirected to the scratch directory.
    scripts = [each["run"] for each in steps if "swarm.new" in each["run"]]
    scripts = [script.replace("/var/lib/", "./").replace("/srv/", "./") for script in scripts]
    processes = [subprocess.run(["bash", "-c", script], cwd=tmp_path, check=False) for script in scripts]
    success_by_step = [process.returncode == 0 for process in processes]
    is_usable = backup_files == REQUIRED_FILES
    assert success_by_step == [is_usable, is_usable]
    assert (tmp_path / "docker" / previous_state_directory / "live").exists()
    assert (tmp_path / "docker" / "swarm" / REQUIRED_FILES[0]).exists() == is_usable


# A fake Docker client with these volumes:
#   plain    an ordinary volume                    restored
#   idle     used by no container                  restored
#   bound    backed by a host directory            restored
#   nas      on NFS                                left out
#   logs     backed by a system path               left out
# Its one container also has an anonymous volume (64 digits), and a bind mount whose path has a comma.
# `volume inspect` prints a line for each volume: its name, then its mount options and device if it has any.
DOCKER_WITH_VOLUMES = r"""
case "$1 $2" in
  "volume ls") echo idle ;;
  "ps -aq") echo c1 ;;
  "ps -a") echo "plain,bound,/mnt/Smith, John" ;;
  "container inspect") printf 'plain\nbound\nnas\nlogs\n%064d\n\n' 0 ;;
  "volume inspect") printf '%s\n' plain idle "nas addr=nas :/x" "logs bind /var/log" "bound rw,bind $ROOT/my data" ;;
esac
"""
# A fake Docker client for a swarm with the nodes a and b, and four services. It keeps its state in files:
#   paused-NODE        exists while the node is paused
#   SERVICE.started    exists once the service's update has begun
#   SERVICE.paused     lists the paused-NODE files that existed at that moment
#   timed-out          exists if an update waited 10 s in vain for all four to begin, so they did not run together
#
# `service inspect` prints "SERVICE FORCED_UPDATES REPLICAS". `service ps` and `inspect --type task` describe the
# service's only task as "FORCED_UPDATES SLOT", so it looks replaced as soon as the update has begun.
# The update of the service named in $BROKEN fails.
DOCKER_WITH_SERVICES = r"""
case "$1 $2" in
"node ls")
  format=$4
  for node in a b; do
    case $format in
      *Status*) echo "$node Ready Active" ;;  # hostname, status, availability
      *) echo "$node ,$node, Active" ;;       # id, hostname between commas, availability
    esac
  done ;;
"node update")
  availability=$4 node=$5
  if [ "$availability" = pause ]; then touch "paused-$node"; else rm "paused-$node"; fi ;;
"service inspect")
  service=$5
  echo "$service 0 1" ;;
"service ps")
  service=$4
  echo "$service" ;;  # the task's id is the name of its service
"inspect --type")
  service=$6
  if [ -e "$service.started" ]; then echo "1 1"; else echo "0 1"; fi ;;
"service update")
  service=$5
  sleep 0.2
  echo paused-* > "$service.paused"
  touch "$service.started"
  for _ in $(seq 100); do
    started_count=$(ls ./*.started | wc -l)
    if [ "$started_count" = 4 ]; then exec test "$service" != "$BROKEN"; fi
    sleep 0.1
  done
  touch timed-out ;;
esac
"""


def run_steps(root, phase, *, containing, docker_script, **variables):
    """Run those steps of `phase` ("backup" or "restore") whose script includes the text `containing`.

    `docker_script` is the body of the fake `docker` command.
    `root` replaces /var/lib, /srv and /run in the steps. `variables` are added to the environment.
    """
    (root / "bin").mkdir(exist_ok=True)
    (root / "bin" / "docker").write_text(f"#!/bin/bash\n{docker_script}")
    (root / "bin" / "docker").chmod(0o755)
    (root / "steps.yaml").write_text(retired_scaffold.procedure(with_volumes=True))
    steps = [each["run"] for each in read_yaml(root / "steps.yaml").data[phase] if containing in each["run"]]
    redirected = [re.sub(" /(var/lib|srv|run)", f" {root}", each) for each in steps]
    script = " && ".join(f"bash -c {shlex.quote(each)}" for each in redirected)
    environment = {"PATH": f"{root}/bin:{os.defpath}", "ROOT": str(root), **variables}
    return subprocess.run(["bash", "-c", script], cwd=root, env=environment, check=False)


@pytest.mark.parametrize("deletes_directories", [True, False], ids=["directories deleted", "files damaged"])
def test_plain_and_bound_volumes_are_restored(tmp_path, deletes_directories):
    """The restore brings back contents, links and permissions, and sets aside a file that is newer than the backup."""
    volumes = tmp_path / "docker" / "volumes"
    bound_directory = tmp_path / "my data"  # the host directory behind the volume "bound"
    for name in ("plain", "idle", "bound", "nas", "logs"):
        (volumes / name / "_data").mkdir(parents=True)
    bound_directory.mkdir(mode=0o710)
    files = [volumes / "plain" / "_data" / "rows", volumes / "idle" / "_data" / "rows", bound_directory / ".rows"]
    for file in files:
        file.write_text("saved")
    (bound_directory / "symlink").symlink_to("./.rows")
    (bound_directory / "hard-link").hardlink_to(bound_directory / ".rows")

    backup = run_steps(tmp_path, "backup", containing="stack-volumes", docker_script=DOCKER_WITH_VOLUMES)
    assert backup.returncode == 0
    # The backup notes the host directory of each bound volume, for the restore.
    assert (tmp_path / ".bound-volumes").read_text() == f"bound {bound_directory}\n"

    # The disaster overwrites every file, adds one, and may delete the directories.
    for file in (*files, bound_directory / "newer"):
        file.write_text("damaged")
    if deletes_directories:
        for each in (bound_directory, *volumes.iterdir()):
            shutil.rmtree(each)

    restore = run_steps(tmp_path, "restore", containing="volumes.new", docker_script=DOCKER_WITH_VOLUMES)
    assert restore.returncode == 0
    assert [file.read_text() for file in (*files, bound_directory / "hard-link")] == ["saved"] * 4
    assert (bound_directory / "symlink").readlink().name == ".rows"
    assert bound_directory.stat().st_mode & 0o777 == 0o710
    assert not (bound_directory / "newer").exists()
    # The restore moves the damaged files aside, if there are any.
    is_newer_file_kept = (tmp_path / "docker" / "volumes.old" / "bound" / "_data" / "newer").exists()
    assert is_newer_file_kept == (not deletes_directories)


@pytest.mark.parametrize("broken_service", ["", "db"], ids=["all updates succeed", "the update of db fails"])
def test_services_restart_together_on_their_own_nodes(tmp_path, broken_service):
    """A forced update could move a task away from its volume, so the step pauses the other nodes until it is placed.

    The step is the one that defines the shell function `set_others`.
    """
    # Each line has a service and, if it has volumes, its node.
    (tmp_path / "restart-services").write_text("db a\ncache b\nweb \napi \n")
    process = run_steps(
        tmp_path, "restore", containing="set_others", docker_script=DOCKER_WITH_SERVICES, BROKEN=broken_service
    )
    assert process.returncode == (123 if broken_service else 0)  # xargs exits with 123 if a command fails
    assert not (tmp_path / "timed-out").exists()
    paused_during_update = {name: (tmp_path / f"{name}.paused").read_text().strip() for name in ("db", "cache", "web")}
    no_node = "paused-*"  # the shell leaves a pattern without a match unexpanded
    assert paused_during_update == {"db": "paused-b", "cache": "paused-a", "web": no_node}
    assert [*tmp_path.glob("paused-*")] == []  # no node is left paused
