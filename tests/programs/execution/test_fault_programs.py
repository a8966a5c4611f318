"""The fault-injection programs, run against local shell processes and directories.

`watch-backup` (the watcher) signals a running backup step when the step deletes an old backup (`point="delete"`) or
writes its Nth file (`point="write"`, `ordinal=N`). `backup-files` lists or truncates backups.

A step that ends with `sleep 60; true` waits for the signal. `true` keeps bash from replacing itself with `sleep`.
"""

import json
import os
import runpy
import select
import signal
import subprocess
import sys
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from importlib.resources import files
from urllib.error import HTTPError

import pytest

PROGRAMS = files("swarmdrill._internal.execution") / "on_machines"
# Patches STEP_SHELL to match only this test's shell, so that the watcher never signals a real lab's step on this host.
LAUNCHER = """import json, re, runpy, sys
program = runpy.run_path(sys.argv[1])
config = json.loads(sys.argv[3])
signals = program["load_module"](config["signaller"])
signals.STEP_SHELL = re.compile(b"/bin/bash\\0" + re.escape(sys.argv[2].encode()) + b"\\0")
program["Watcher"](config, signals.Signaller(config)).run()
"""
pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the programs need /proc and inotify")
# A shell's exit status for a command that a signal ended is 128 plus the number of the signal.
TERMINATED_STATUS, KILLED_STATUS = 143, 137


class Machine:
    """A fake machine: a local directory of backups, in which a backup step runs while `watch-backup` watches."""

    def __init__(self, directory):
        self.directory = directory
        self.backups = directory / "backups"
        self.script = directory / "step.sh"
        self.backups.mkdir()
        (self.backups / "old").write_text("a backup")

    @contextmanager
    def watching(self, only_file="", **trigger):
        """Watch the directory of backups, or `only_file` in it. `trigger` sets the signal and when it is sent."""
        destination = str(self.backups / only_file)
        config = {"directories": [destination], "containers": {}, "data_root": "/nowhere", "trigger": trigger}
        config |= {"address": "127.0.0.1", "peers": ["127.0.0.1"], "port": 0}
        config |= {"services": [], "jobs": [], "probes": [], "signaller": str(PROGRAMS / "signal-backup")}
        command = [sys.executable, "-BISc", LAUNCHER, str(PROGRAMS / "watch-backup"), self.script, json.dumps(config)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=0) as self.watcher:
            try:
                self.next_event("ready")
                yield
            finally:
                self.watcher.kill()

    def next_event(self, kind):
        """Return the next JSON event of this kind that the watcher prints. Fail after 20 s without any output."""
        while select.select([self.watcher.stdout], [], [], 20)[0]:
            event = json.loads(self.watcher.stdout.readline())
            if event["event"] == kind:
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
    ("signal_number", "status", "is_trapped"),
    [(signal.SIGTERM, TERMINATED_STATUS, True), (signal.SIGKILL, KILLED_STATUS, False)],
    ids=["SIGTERM runs the trap", "SIGKILL does not"],
)
def test_signal_follows_the_deletion_of_an_old_backup(machine, signal_number, status, is_trapped):
    with machine.watching(point="delete", signal=signal_number):
        assert machine.run_step("trap 'touch ../trapped' EXIT; rm old; sleep 60; true") == status
        assert machine.next_event("triggered")["path"].endswith("/old")
    assert (machine.directory / "trapped").exists() is is_trapped


def test_exit_status_of_a_trap_that_hides_the_signal_is_recorded(machine):
    """Writing `new` triggers SIGTERM, and the trap exits with 0. So the step never reaches `exit 9`."""
    with machine.watching(point="write", ordinal=1, signal=signal.SIGTERM):
        assert machine.run_step("trap 'exit 0' TERM; (echo data > new; exec sleep 60); exit 9") == 0


@pytest.mark.parametrize("wrapper", ["timeout 60 bash ../inner", "script -qec 'exec bash ../inner' /dev/null"])
def test_signal_reaches_a_command_with_its_own_process_group_or_terminal(machine, wrapper):
    (machine.directory / "inner").write_text("trap 'exit 7' TERM; (echo data > new; exec sleep 60); exit 9")
    with machine.watching(point="write", ordinal=1, signal=signal.SIGTERM):
        assert machine.run_step(f"exec {wrapper}") == 7
        assert "bash" in {each["name"] for each in machine.next_event("signalled")["processes"]}


def test_writer_that_has_left_the_step_is_reported(machine):
    with machine.watching(point="write", ordinal=1, signal=signal.SIGKILL):
        machine.run_step("sleep 60 | setsid tee new")
        assert machine.next_event("unreached")["processes"] == [{"name": "tee", "container": ""}]


def test_signal_is_sent_at_the_second_file_written(machine):
    """`lock` is the first file. Renaming it and creating a directory do not count, so `day/new` is the second."""
    with machine.watching(point="write", ordinal=2, signal=signal.SIGKILL):
        status = machine.run_step("echo 1 > lock; mv lock log; mkdir day; echo data > day/new; sleep 60; true")
        assert status == KILLED_STATUS
        assert machine.next_event("triggered")["path"].endswith("/day/new")


@pytest.mark.parametrize(
    ("write", "is_complete"),
    [("echo new > old", False), ("echo new > partial; mv partial old", True)],
    ids=["overwritten in place", "replaced by a rename"],
)
def test_keep_path_that_is_a_single_file_is_watched_and_its_neighbours_are_not(machine, write, is_complete):
    """The backup's destination (a `keep` path) is the file `old`, so writing `older` beside it must not trigger.

    The event says that a file `is_complete` if it appeared all at once, by a rename.
    """
    with machine.watching(only_file="old", point="write", ordinal=1, signal=signal.SIGKILL):
        assert machine.run_step(f"echo started > older; {write}; sleep 60; true") == KILLED_STATUS
        event = machine.next_event("triggered")
    assert (event["path"], event["is_complete"]) == (str(machine.backups / "old"), is_complete)


def test_directory_that_is_deleted_and_created_again_is_still_watched(machine):
    with machine.watching(point="write", ordinal=1, signal=signal.SIGKILL):
        status = machine.run_step("cd ..; rm -r backups; mkdir backups; echo data > backups/new; sleep 60; true")
        assert status == KILLED_STATUS


def test_replacing_a_backup_sends_no_signal_and_the_summary_names_the_largest_write(machine):
    """Neither renaming a new file over `old` nor removing the step's own `lock` counts as deleting an old backup."""
    with machine.watching(point="delete", signal=signal.SIGKILL):
        assert machine.run_step("echo 1 > lock; seq 999 > partial; mv partial old; rm lock; sleep 0.3") == 0
        machine.watcher.send_signal(signal.SIGUSR1)  # asks for the summary
        summary = machine.next_event("summary")
    assert summary["ordinal"] == 2  # `partial`, written after `lock`
    assert summary["size"] == (machine.backups / "old").stat().st_size


def run_backup_files(*arguments):
    return subprocess.check_output([sys.executable, "-IS", str(PROGRAMS / "backup-files"), *arguments])


def test_truncation_cuts_content_and_not_just_preallocated_zeros(tmp_path):
    """Half of the content remains, and the modification time is unchanged."""
    file = tmp_path / "log.wal"
    file.write_bytes(b"entries!" + bytes(3 * 1024 * 1024))
    modified = file.stat().st_mtime_ns
    run_backup_files("truncate", file)
    assert file.read_bytes() == b"entr"
    assert file.stat().st_mtime_ns == modified


def test_listing_shows_a_change_that_keeps_size_and_time(tmp_path):
    listings = []
    for content in ("one", "two", "one"):
        (tmp_path / "a backup").write_text(content)
        os.utime(tmp_path / "a backup", (1, 1))
        listings.append(run_backup_files("list", tmp_path, tmp_path / "missing"))
    original, changed, changed_back = listings
    assert original == changed_back != changed


@contextmanager
def serving_buckets(errors):
    """Yield the URL of a stand-in for SeaweedFS's filer. `errors` has an HTTP status for some of its directories."""
    children = {"/buckets/": ["/buckets/emptied", "/buckets/kept"], "/buckets/kept/": ["/buckets/kept/object"]}

    class Filer(BaseHTTPRequestHandler):
        def do_GET(self):
            directory = self.path.partition("?")[0]
            if directory in errors:
                self.send_error(errors[directory])
                return
            entry = {"FileSize": 1, "Mtime": "2026-01-02T03:04:05Z"}
            entries = [
                entry | {"FullPath": each, "Mode": 0 if each.endswith("object") else 1 << 31}
                for each in children[directory]
            ]
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"Entries": entries}).encode())

    with HTTPServer(("127.0.0.1", 0), Filer) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.mark.parametrize("program", ["watch-backup", "backup-files"])
def test_s3_listing_skips_only_a_directory_that_was_removed_meanwhile(program):
    list_objects = runpy.run_path(str(PROGRAMS / program))["list_objects"]
    with serving_buckets({"/buckets/emptied/": 404}) as url:
        assert list(list_objects(url)) == ["/buckets/kept/object"]
    for errors in ({"/buckets/emptied/": 500}, {"/buckets/": 404}):
        with serving_buckets(errors) as url, pytest.raises(HTTPError) as raised:
            list_objects(url)
        raised.value.close()
