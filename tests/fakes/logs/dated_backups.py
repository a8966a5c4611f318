"""Write backups of a given age to the directory `b`, and run commands on them at a fixed time."""

import io
import os
import shlex
import tarfile
from datetime import timedelta
from pathlib import Path

from fakes.logs.backup_builder import NOW
from manual.clock import reading_backups_at
from swarmdrill._internal.cli.main import main

HOUR = timedelta(hours=1)
TODAY = NOW + 1000 * HOUR
LATEST = "verify --offline --latest b"


def enter_directory(capsys, monkeypatch, directory):
    """Change to a directory, and return a function that runs a command there and returns its status and output."""
    monkeypatch.chdir(directory)
    Path("pytest.toml").write_text("[pytest]")  # ends the search for settings

    def run_command(command):
        with reading_backups_at(TODAY):
            status = main(shlex.split(command))
        return status, "".join(capsys.readouterr())

    return run_command


def save(name, content, hours):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content)
    os.utime(name, ((TODAY - hours * HOUR).timestamp(),) * 2)


def tar(files, hours):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for name, data in files.items():
            member = tarfile.TarInfo(f"swarm/{name}")
            member.size, member.mtime = len(data), (TODAY - hours * HOUR).timestamp()
            archive.addfile(member, io.BytesIO(data))
    return content.getvalue()
