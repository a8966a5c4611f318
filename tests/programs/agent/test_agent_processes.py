"""The database agent's view of real processes."""

import json
import os
import subprocess
import sys

import pytest

from swarmdrill._internal.agent import containers


@pytest.mark.skipif(sys.platform != "linux", reason="the agent needs /proc")
def test_oldest_process_comes_first_after_pids_wrap_around(tmp_path, monkeypatch):
    record = {"ID": "id", "Config": {}, "State": {"Pid": os.getpid()}, "Path": "", "Args": [], "MountPoints": {}}
    (tmp_path / "record").write_text(json.dumps(record))
    with subprocess.Popen([sys.executable, "-"], stdin=subprocess.PIPE) as child:
        older, newer = containers.Process(os.getpid()), containers.Process(child.pid)
        monkeypatch.setattr(containers, "all_processes", lambda: [newer, older])
        assert containers.Container(tmp_path / "record").processes == [older, newer]
    assert newer.started == 0
