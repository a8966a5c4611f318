"""The node scripts `wipe-engine` and `data-root`, run in a sandbox that hides the host."""

import shutil
import signal
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT

SCRIPT = ROOT / "harness/swarmdrill/_internal/lab/machines/nodes/common/usr/local/sbin/wipe-engine"
# Programs that are stubbed out, with their exit statuses. pgrep and pkill find no engine or shim.
STUBS = {"systemctl": 0, "pkill": 1, "pgrep": 1, "ip": 0, "umount": 0}
# A node with two container cgroups. They list a local process, and PID 0 for processes in another namespace.
WIPE_WITH_CONTAINERS = """
mkdir -p /sys/fs/cgroup/system.slice/docker-a.scope /sys/fs/cgroup/system.slice/docker-b.scope
sleep 60 & contained=$!
sleep 60 & other=$!
printf '0\\n%s\\n' "$contained" > /sys/fs/cgroup/system.slice/docker-a.scope/cgroup.procs
printf '0\\n' > /sys/fs/cgroup/system.slice/docker-b.scope/cgroup.procs
sh /wipe-engine
echo "status $?"
kill -0 $other && echo "other runs"
wait $contained; echo "contained ended with $?"
kill $other
"""


def run_sandboxed(
    script: str, tmp_path: Path, commands: str = WIPE_WITH_CONTAINERS
) -> subprocess.CompletedProcess[str]:
    """Install `script` as /wipe-engine in a throwaway sandbox, and run the shell code `commands` there."""
    for name, status in STUBS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\nexit {status}\n", encoding="utf-8")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "wipe-engine").write_text(script, encoding="utf-8")
    shutil.copy(SCRIPT.with_name("data-root"), tmp_path)
    sandbox = ["bwrap", "--unshare-all", "--die-with-parent", "--new-session", "--proc", "/proc", "--dev", "/dev"]
    for path in ("/usr", "/bin", "/lib", "/lib64"):
        sandbox += ["--ro-bind-try", path, path]
    for path in ("/var", "/run", "/sys", "/etc", "/tmp"):
        sandbox += ["--tmpfs", path]
    sandbox += ["--ro-bind", str(tmp_path), "/stubs", "--ro-bind", str(tmp_path / "wipe-engine"), "/wipe-engine"]
    sandbox += ["--clearenv", "--setenv", "PATH", "/stubs:/usr/bin:/bin"]
    return subprocess.run([*sandbox, "sh", "-c", commands], capture_output=True, text=True, timeout=60)


@pytest.fixture(autouse=True)
def require_bubblewrap(tmp_path: Path) -> None:
    """Skip without bubblewrap: outside a sandbox, the script would wipe a real engine."""
    if shutil.which("bwrap") is None:
        pytest.skip("bubblewrap is not here; `make setup` installs it where it can")


def test_wipe_kills_container_processes_but_not_itself(tmp_path: Path) -> None:
    result = run_sandboxed(SCRIPT.read_text(encoding="utf-8"), tmp_path)
    assert result.stdout.splitlines() == [
        "status 0",
        "other runs",
        f"contained ended with {128 + signal.SIGKILL}",
    ], result.stderr


def test_wipe_without_the_pid_0_guard_kills_itself(tmp_path: Path) -> None:
    """A control for the previous test: `kill 0` signals the caller's own process group."""
    text = SCRIPT.read_text(encoding="utf-8")
    unguarded_script = text.replace('[ "$pid" -le 0 ] || ', "")
    assert unguarded_script != text
    assert "status 0" not in run_sandboxed(unguarded_script, tmp_path).stdout


def test_wipe_clears_the_configured_data_root_and_keeps_containerd_images(tmp_path: Path) -> None:
    blob = "/var/lib/containerd/io.containerd.content.v1.content/blobs/sha256/1a2b"
    commands = f"""
    mkdir -p /etc/docker /var/data/swarm /var/data/volumes /var/data/image /var/lib/docker/swarm-bk {blob}
    echo '{{"data-root": "/var/data"}}' > /etc/docker/daemon.json
    sh /wipe-engine
    find /var -empty | sort
    """
    empty_paths = run_sandboxed(SCRIPT.read_text(encoding="utf-8"), tmp_path, commands).stdout.split()
    assert empty_paths == ["/var/data/image", blob, "/var/lib/docker"]


@pytest.mark.parametrize(
    ("file", "text", "root"),
    [
        ("docker/daemon.json", '{"data-root":\n"/srv//docker/"}', "/srv/docker"),
        ("docker/daemon.json", '{"graph": "/old"}', "/old"),
        ("docker/daemon.json", '{"labels": ["data-root=/no"]}', "/var/lib/docker"),
        ("docker/daemon.json", '{"data-root": ', "/var/lib/docker"),
        ("default/docker", 'DOCKER_OPTS="--data-root /flag"', "/flag"),
        ("default/docker", '# DOCKER_OPTS="--data-root /flag"', "/var/lib/docker"),
        ("systemd/system/docker.service.d/own.conf", "ExecStart=dockerd --data-root=/unit -D", "/unit"),
    ],
    ids=[
        "daemon.json",
        "legacy graph key",
        "only in a label",
        "invalid JSON",
        "DOCKER_OPTS",
        "commented out",
        "systemd drop-in",
    ],
)
def test_a_node_reports_its_data_root(tmp_path: Path, file: str, text: str, root: str) -> None:
    commands = f"mkdir -p $(dirname /etc/{file}); echo '{text}' > /etc/{file}; data-root"
    assert run_sandboxed("", tmp_path, commands).stdout == f"{root}\n"
