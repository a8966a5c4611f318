"""Backups can be looked into where there is neither Docker nor POSIX, and from a program of one's own."""

import subprocess
import sys
from pathlib import Path

from pretended.logs.written_backup import WrittenBackup

# What Python has on Windows none of.
WINDOWS = """
import os, sys
for name in ("fcntl", "grp", "pwd", "resource", "syslog", "termios", "tty", "pty", "_posixsubprocess"):
    sys.modules[name] = None
for name in ("O_DIRECTORY", "O_NOFOLLOW", "O_NONBLOCK", "O_CLOEXEC", "geteuid", "getuid", "fork"):
    delattr(os, name)
from swarmdrill.cli.main import main
sys.exit(main(sys.argv[1:]))
"""
LIBRARY = """
import sys
from datetime import UTC, datetime
from pathlib import Path
from swarmdrill.backup import inspect, read_backup, together
managers = read_backup(Path(sys.argv[1]))
found = [inspect(each, datetime.now(UTC)) for each in managers]
print(all(each.is_good for each in found), together(list(zip(managers, found))).of_one_swarm)
"""


def run(code: str, *arguments: object) -> "subprocess.CompletedProcess[str]":
    return subprocess.run([sys.executable, "-c", code, *map(str, arguments)], capture_output=True, text=True)


def test_without_anything_of_posix(tmp_path: Path) -> None:
    one = WrittenBackup(days=36500).put(tmp_path / "one")
    looked = run(WINDOWS, "inspect", one)
    assert (looked.returncode, looked.stderr) == (0, "")
    assert "nothing prevents a restore" in looked.stdout
    assert run(WINDOWS, "diff", one, one).returncode == 0


def test_as_a_library(tmp_path: Path) -> None:
    for number in (1, 2):
        WrittenBackup(f"n{number}", first="n1", days=36500).put(tmp_path / f"manager{number}")
    assert run(LIBRARY, tmp_path).stdout == "True True\n"
