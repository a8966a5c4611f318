"""The programs that tell which of a backup's files were opened, and how old a volume's newest file is."""

import json
import os
import subprocess
import sys
from importlib.resources import files

from swarmdrill._internal.commands.verify.drill.data import newest_file_command

WATCHER = str(files("swarmdrill._internal.execution") / "on_machines/watch-opens")


def test_watcher_reports_files_that_are_opened_under_any_name_or_are_missing(tmp_path):
    paths = [tmp_path / each for each in ("missing", "only listed", "linked", "moved")]
    for path in paths[1:]:
        path.write_text("content")
    (tmp_path / "latest").symlink_to("linked")
    with subprocess.Popen([sys.executable, WATCHER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as watch:
        try:
            watch.stdin.write(json.dumps([*map(str, paths)]))
            watch.stdin.close()
            assert [watch.stdout.readline() for _ in range(2)] == ["0\n", "ready\n"]
            paths[1].stat()
            (tmp_path / "latest").read_text()
            paths[3].rename(tmp_path / "elsewhere").read_text()
            assert [watch.stdout.readline() for _ in range(2)] == ["2\n", "3\n"]
        finally:
            watch.kill()


def test_newest_file_time_leaves_out_later_and_ignored_files(tmp_path):
    def newest(before):
        command = newest_file_command(str(tmp_path), before, ignored=["*.pid"])
        return subprocess.run(["bash", "-c", command], capture_output=True, text=True, check=True).stdout.strip()

    for name, time in {"old": 900, "restored": 1000, "server.pid": 1500, "written by the task": 3000}.items():
        (tmp_path / name).write_text("content")
        os.utime(tmp_path / name, (0, time))
    assert newest(before=2000) == "1000"
    assert newest(before=500) == ""
