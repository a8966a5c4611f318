"""Every script that prepares cgroup v2 for a nested Docker Engine must empty the container's root cgroup.

These tests need the kernel's cgroup.procs: unlike a plain file, it gets shorter while a script moves processes.
"""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from fakes import ROOT
from fresh.machine import BOOT

# The shell and the text of each script. Its cgroup block moves all processes into the child cgroup `init`.
SCRIPTS = {
    "prepare-debian": ("bash", (ROOT / "examples/ci/prepare-debian").read_text(encoding="utf-8")),
    "gitlab": ("bash", (ROOT / "examples/ci/gitlab/certify.yml").read_text(encoding="utf-8")),
    "container": ("bash", (ROOT / "container/engine").read_text(encoding="utf-8")),
    "fresh": ("sh", BOOT),
}


def run_cgroup_block(name: str, cgroup: Path) -> subprocess.CompletedProcess[str]:
    """Run the script's cgroup block on `cgroup`, as a member of it."""
    shell, text = SCRIPTS[name]
    # The block runs from `cgroups=${CGROUPS:...` to the next `fi` with the same indentation.
    block = re.search(r"^( *)cgroups=\$\{CGROUPS:.*?^\1fi$", text, re.MULTILINE | re.DOTALL)[0]
    command = [shell, "-euc", f'echo $$ > "$CGROUPS/cgroup.procs"\n{block}']
    env = {**os.environ, "CGROUPS": str(cgroup)}
    return subprocess.run(command, env=env, capture_output=True, text=True, timeout=60)


@pytest.fixture
def cgroup() -> Iterator[Path]:
    """A new cgroup below this process's own, with six processes in it."""
    mount = re.search(r"^\S+ (\S+) cgroup2 rw", Path("/proc/mounts").read_text(), re.MULTILINE)
    own_cgroup = re.search(r"^0::/(.*)", Path("/proc/self/cgroup").read_text(), re.MULTILINE)
    if not (mount and own_cgroup and os.access(Path(mount[1], own_cgroup[1]), os.W_OK)):
        pytest.skip("needs a writable cgroup v2 hierarchy")
    group = Path(mount[1], own_cgroup[1], f"delegation-test-{os.getpid()}")
    group.mkdir()
    processes = [subprocess.Popen(["sleep", "600"]) for _ in range(6)]
    try:
        for process in processes:
            (group / "cgroup.procs").write_text(str(process.pid))
        yield group
    finally:
        for process in processes:
            process.kill()
            process.wait()
        for directory in (*group.glob("init"), group):
            directory.rmdir()


@pytest.mark.parametrize("name", SCRIPTS)
def test_every_process_is_moved(name: str, cgroup: Path) -> None:
    original_pids = set((cgroup / "cgroup.procs").read_text().split())
    result = run_cgroup_block(name, cgroup)
    assert result.returncode == 0, result.stderr
    assert (cgroup / "cgroup.procs").read_text() == ""
    assert set((cgroup / "init/cgroup.procs").read_text().split()) == original_pids


@pytest.mark.parametrize("name", SCRIPTS)
def test_script_fails_if_the_controllers_cannot_be_enabled(name: str, tmp_path: Path) -> None:
    (tmp_path / "cgroup.type").touch()
    (tmp_path / "cgroup.controllers").write_text("cpu memory\n")
    (tmp_path / "cgroup.subtree_control").mkdir()  # writing to a directory fails
    result = run_cgroup_block(name, tmp_path)
    assert result.returncode == 1
    assert "cgroup.subtree_control" in result.stderr
