"""The sandbox in which unit tests run hides this host, also from subprocesses, and shows fixed fake values."""

import subprocess
import sys
from pathlib import Path

import isolated
import pytest

# Each probe is code to run in the sandbox, and the start of its expected output.
PROBES = {
    "memory": ("print(open('/proc/meminfo').read())", "MemTotal: 3000000 kB"),
    "processors": ("import os; print(os.cpu_count())", "7"),
    "load": ("print(open('/proc/loadavg').read())", "7.00 7.00 7.00"),
    "uptime": ("print(open('/proc/uptime').read())", "77.77"),
    "host name": ("import os; print(os.uname().nodename)", "unit"),
    "users": ("import pwd; print(len(pwd.getpwall()))", "0"),
    "environment": (
        "import os; print(sorted(os.environ))",
        "['LC_CTYPE', 'PATH', 'PWD', 'PYTHONPYCACHEPREFIX', 'TZ']",
    ),
    "time zone": ("import time; print(time.tzname)", "('ODD', 'ODD')"),
    "files": (
        "import os; print(os.path.exists('/etc'), os.path.exists('/home'), os.path.exists('/run'))",
        "False False",
    ),
    "programs": ("import os; print(os.listdir('/bin'), os.path.exists('/usr/bin/env'))", "['sh'] False"),
    "programs and os-release in /usr/lib": (
        "import os; print({'apt', 'git-core', 'os-release', 'systemd'} & {*os.listdir('/usr/lib')})",
        "set()",
    ),
    "locales": (
        "import locale, os; print(os.listdir('/usr/lib/locale'), locale.getencoding())",
        "['C.utf8'] UTF-8",
    ),
    "processes": ("import os; print([each for each in os.listdir('/proc') if each.isdigit()])", "['1', '2']"),
    "subprocess": (
        "import subprocess; subprocess.run(['/bin/sh', '-c', 'read all < /proc/meminfo; echo $all; ! test -e /etc'])",
        "MemTotal: 3000000 kB",
    ),
}


@pytest.fixture
def sandbox_prefix(tmp_path: Path) -> list[str]:
    """The command prefix that runs a program in the sandbox."""
    return list(isolated.fenced(arguments=(), scratch=tmp_path))


@pytest.mark.parametrize("probe", [*PROBES])
def test_sandbox_shows_only_fake_host_facts(sandbox_prefix: list[str], probe: str) -> None:
    code, expected = PROBES[probe]
    result = subprocess.run([*sandbox_prefix, sys.executable, "-c", code], capture_output=True, text=True)
    assert result.stderr == ""
    assert result.returncode == 0
    assert result.stdout.startswith(expected)


def test_sandbox_supports_a_symlinked_python_outside_usr(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """With pyenv, the virtual environment's symlink points to another symlink."""
    base, environment = tmp_path / "python", tmp_path / "venv"
    base.mkdir()
    environment.mkdir()
    (base / "python3.11").touch()
    (base / "python3").symlink_to("python3.11")
    (environment / "python").symlink_to(base / "python3")
    with monkeypatch.context() as patch:
        for name, path in (("base_prefix", base), ("prefix", environment), ("executable", environment / "python")):
            patch.setattr(sys, name, str(path))
        sandbox_prefix = list(isolated.fenced(arguments=(), scratch=tmp_path))
    result = subprocess.run(
        [*sandbox_prefix, "/bin/sh", "-c", 'test -f "$0"', environment / "python"], capture_output=True
    )
    assert result.stderr == b""
    assert result.returncode == 0
