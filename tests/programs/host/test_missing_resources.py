"""A host without temporary space or without an engine gets a one-line remedy and exit status 2.

The tests use real conditions: small file systems in a mount namespace, and a DOCKER_HOST without a listener.
"""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from fakes import ROOT

VENV_BIN = Path(sys.executable).parent
# A shell snippet that mounts a completely full tmpfs on each given directory.
FILL_DIRECTORIES = (
    "for p in {}; do mount -t tmpfs -o size=64k tmpfs $p; head -c 1000000 /dev/zero > $p/f 2>/dev/null || :; done; "
)
COMMANDS = ["up", "scenarios -k full_flow -q"]
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="a mount namespace needs root")


def run_script(script: str, tmp_path: Path, *, private_mounts: bool = True, **variables: str) -> tuple[int, list[str]]:
    """Run a shell script with this checkout's `swarmdrill`, and return its exit status and unprefixed error lines."""
    environment = {
        name: value
        for name, value in os.environ.items()
        if name != "TMPDIR" and not name.startswith(("SWARMDRILL_", "PYTEST_"))
    }
    environment |= {"PATH": f"{VENV_BIN}{os.pathsep}{os.environ['PATH']}", "SWARMDRILL_STATE_DIR": str(tmp_path / "s")}
    unshare = ["unshare", "--mount"] if private_mounts else []
    result = subprocess.run(
        [*unshare, "sh", "-c", script],
        cwd=ROOT,
        env={**environment, "SWARMDRILL_REPORTS_DIR": str(tmp_path / "r"), **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=120,
    )
    errors = [line for line in result.stdout.splitlines() if line.startswith(("swarmdrill: ", "ERROR: "))]
    assert "Traceback" not in result.stdout, result.stdout
    assert "refuted" not in result.stdout, "a host problem must not be reported as a failed scenario"
    return result.returncode, [line.split(": ", 1)[1] for line in errors]


@needs_root
@pytest.mark.parametrize("command", COMMANDS)
def test_small_tmpdir_is_refused(tmp_path: Path, command: str) -> None:
    small = tmp_path / "small 'ü'"
    small.mkdir()
    script = f'mount -t tmpfs -o size=10M tmpfs "$TMPDIR" && swarmdrill {command}'
    status, errors = run_script(script, tmp_path, TMPDIR=str(small))
    assert status == 2
    assert errors == [
        f"{small} has 10 MB free for temporary files, but 50 MB are needed: "
        "free some space, or set TMPDIR to another directory"
    ]


@needs_root
@pytest.mark.parametrize("command", COMMANDS)
def test_full_tmpdir_is_refused(tmp_path: Path, command: str) -> None:
    full = tmp_path / "full"
    full.mkdir()
    script = FILL_DIRECTORIES.format("$TMPDIR") + f"swarmdrill {command}"
    status, errors = run_script(script, tmp_path, TMPDIR=str(full))
    assert status == 2
    assert errors == [f"TMPDIR={full} cannot be written: free some space in it, or set TMPDIR to another directory"]


@needs_root
def test_host_without_a_writable_temporary_directory_is_refused(tmp_path: Path) -> None:
    """Python would fall back to the working directory, and leave sockets in a repository."""
    before = sorted(ROOT.iterdir())
    writable_directories = {"SWARMDRILL_STATE_DIR": "/dev/shm/swarmdrill-none", "SWARMDRILL_REPORTS_DIR": "/dev/shm"}
    temp_directories = "/tmp /var/tmp $(test -d /usr/tmp && echo /usr/tmp)"
    # Read-only rather than full, so that a checkout below /tmp can still be seen.
    script = f"for p in {temp_directories}; do mount --bind $p $p; mount -o remount,bind,ro $p; done; swarmdrill up"
    status, errors = run_script(script, tmp_path, **writable_directories)
    assert status == 2
    assert errors == ["no writable temporary directory: free some space in /tmp, or set TMPDIR"]
    assert sorted(ROOT.iterdir()) == before


@pytest.mark.parametrize("command", COMMANDS)
def test_unreachable_engine_is_reported_in_one_line(tmp_path: Path, command: str) -> None:
    dead_socket = f"unix://{tmp_path}/dead_socket.sock"
    status, lines = run_script(f"swarmdrill {command}", tmp_path, private_mounts=False, DOCKER_HOST=dead_socket)
    assert status == 2
    assert len(lines) == 1
    expected = f"this host's Docker Engine at {dead_socket} does not answer (Cannot connect to the Docker daemon at"
    assert lines[0].startswith(expected)
    assert lines[0].endswith("): start it")
