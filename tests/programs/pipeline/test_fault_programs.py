"""The fault-injection programs, run against local shell processes and directories.

`watch-backup` (the watcher) signals a running backup step when the step deletes an old backup (`point="delete"`) or
writes its Nth file (`point="write"`, `ordinal=N`). `backup-files` lists or truncates backups.
"""

import json
import os
import select
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from importlib.resources import files

import pytest

PROGRAMS = files("swarmdrill._internal.pipeline") / "on_machines"
# Patches STEP_SHELL to match only this test's shell, so that the watcher never signals a real lab's step on this host.
LAUNCHER = """import json, re, runpy, sys
program = runpy.run_path(sys.argv[1])
watcher = program["Watcher"]
watcher.run.__globals__["STEP_SHELL"] = re.compile(b"/bin/bash\\0" + re.escape(sys.argv[2].encode()) + b"\\0")
watcher(json.loads(sys.argv[3])).run()
"""
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the programs need /proc and inotify")


class Machine:
    """A fake machine: a local directory of backups, in which a backup step runs while `watch-backup` watches."""

    def __init__(self, directory):
        self.directory, self.backups, self.script = directory, directory / "backups", directory / "step.sh"
        self.backups.mkdir()
        (self.backups / "old").write_text("a backup")

    @contextmanager
    def watching(self, keep="", **trigger):
        """Watch the directory of backups, or only the file `keep` in it."""
        destination = str(self.backups / keep)
        config = {"directories": [destination], "containers": {}, "data_root": "/nowhere", "trigger": trigger}
        config |= {"address": "127.0.0.1", "peers": ["127.0.0.1"], "port": 0}
        command = [sys.executable, "-ISc", LAUNCHER, str(PROGRAMS / "watch-backup"), self.script, json.dumps(config)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as self.watcher:
            try:
                self.next_event("ready")
                yield
            finally:
                self.watcher.kill()

    def next_event(self, kind):
        while select.select([self.watcher.stdout], [], [], 20)[0]:
            if (event := json.loads(self.watcher.stdout.readline()))["event"] == kind:
                return event
        raise AssertionError(f"no event {kind}")

    def run_step(self, line):
        """Run a command below an outer shell, as the lab does, and return the exit status that this shell records."""
        (self.directory / "line").write_text(line)
        self.script.write_text("/bin/bash ../line\necho $? > ../status\n")
        with subprocess.Popen(["/bin/bash", self.script], cwd=self.backups, start_new_session=True) as step:
            try:
                step.wait(20)
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(step.pid, signal.SIGKILL)
        return int((self.directory / "status").read_text())


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)


@pytest.mark.parametrize(
    ("signal_number", "status", "is_trapped"), [(signal.SIGTERM, 143, True), (signal.SIGKILL, 137, False)]
)
def test_signal_follows_the_deletion_of_an_old_backup(machine, signal_number, status, is_trapped):
    with machine.watching(point="delete", signal=signal_number):
        assert machine.run_step("trap 'touch ../trapped' EXIT; rm old; sleep 60; true") == status
        assert machine.next_event("triggered")["path"].endswith("/old")
    assert (machine.directory / "trapped").exists() is is_trapped


def test_exit_status_of_a_trap_that_hides_the_signal_is_recorded(machine):
    with machine.watching(point="write", ordinal=1, signal=signal.SIGTERM):
        assert machine.run_step("trap 'exit 0' TERM; (echo data > new; exec sleep 60); exit 9") == 0


def test_signal_is_sent_at_the_second_file_written(machine):
    with machine.watching(point="write", ordinal=2, signal=signal.SIGKILL):
        assert machine.run_step("echo 1 > lock; mv lock log; mkdir day; echo data > day/new; sleep 60; true") == 137
        assert machine.next_event("triggered")["path"].endswith("/day/new")


@pytest.mark.parametrize(
    ("write", "is_complete"), [("echo new > old", False), ("echo new > partial; mv partial old", True)]
)
def test_keep_path_that_is_a_single_file_is_watched_and_its_neighbours_are_not(machine, write, is_complete):
    with machine.watching(keep="old", point="write", ordinal=1, signal=signal.SIGKILL):
        assert machine.run_step(f"echo started > older; {write}; sleep 60; true") == 137
        event = machine.next_event("triggered")
    assert (event["path"], event["is_complete"]) == (str(machine.backups / "old"), is_complete)


def test_directory_that_is_deleted_and_created_again_is_still_watched(machine):
    with machine.watching(point="write", ordinal=1, signal=signal.SIGKILL):
        assert machine.run_step("cd ..; rm -r backups; mkdir backups; echo data > backups/new; sleep 60; true") == 137


def test_replacing_a_backup_sends_no_signal_and_the_summary_names_the_largest_write(machine):
    with machine.watching(point="delete", signal=signal.SIGKILL):
        assert machine.run_step("echo 1 > lock; seq 999 > partial; mv partial old; rm lock; sleep 0.3") == 0
        machine.watcher.send_signal(signal.SIGUSR1)  # asks for the summary
        summary = machine.next_event("summary")
    assert (summary["ordinal"], summary["size"]) == (2, (machine.backups / "old").stat().st_size)


def backup_files(*arguments):
    return subprocess.check_output([sys.executable, "-IS", str(PROGRAMS / "backup-files"), *arguments])


def test_truncation_cuts_content_and_not_just_preallocated_zeros(tmp_path):
    (file := tmp_path / "log.wal").write_bytes(b"entries!" + bytes(3 << 20))
    modified = file.stat().st_mtime_ns
    backup_files("truncate", file)
    assert (file.read_bytes(), file.stat().st_mtime_ns) == (b"entr", modified)


def test_listing_shows_a_change_that_keeps_size_and_time(tmp_path):
    listings = []
    for content in ("one", "two", "one"):
        (tmp_path / "a backup").write_text(content)
        os.utime(tmp_path / "a backup", (1, 1))
        listings.append(backup_files("list", tmp_path, tmp_path / "missing"))
    assert listings[0] == listings[2] != listings[1]
