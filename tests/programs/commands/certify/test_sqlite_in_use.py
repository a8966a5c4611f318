"""A scan shows whether a real process uses the restored SQLite file."""

import subprocess
import time
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.data import nodes
from swarmdrill._internal.data.layouts import find_sqlite_doubt
from swarmdrill._internal.data.store_use import StoreUse
from swarmdrill._internal.judge.data_model import NodeCopy


def stream_locally(command, *, stdin, stdout, timeout):
    stdout.write_bytes(subprocess.check_output(["bash", "-c", command], input=stdin.encode(), timeout=timeout))


@pytest.mark.parametrize(
    ("held_open", "restore", "doubt"),
    [
        pytest.param("app.db", ":", "", id="restored before the start"),
        pytest.param("other", ":", "", id="restored before the start, and opened for each request"),
        pytest.param("app.db", "echo new > app.db", "", id="restored in place"),
        pytest.param("other", "rm other", "", id="another file is deleted"),
        pytest.param("app.db", "rm app.db; echo new > app.db", "replaced", id="deleted and copied"),
        pytest.param("app.db-wal", "rm app.db-wal; echo new > app.db", "replaced", id="its log is deleted"),
        pytest.param("app.db", "mv app.db old; echo new > app.db", "unopened", id="moved aside"),
        pytest.param("other", "rm app.db; echo new > app.db", "unopened", id="replaced, and not open"),
    ],
)
def test_a_restore_under_a_running_application(tmp_path, monkeypatch, held_open, restore, doubt):
    monkeypatch.setattr(nodes, "CHECKSUM_CACHE", str(tmp_path / "cache"))
    node: Any = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream_locally))
    volume = tmp_path / "volume"
    volume.mkdir()
    (volume / "app.db").write_text("old")
    path, started_at = str(volume), time.time()
    with (
        (volume / held_open).open("a") as file,
        subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=file) as application,
    ):
        subprocess.run(["bash", "-ec", f"sleep 0.02; {restore}"], cwd=volume, check=True)  # file times lag a tick
        options: Any = {"pids": {path: [application.pid]}, "databases": {path: ["app.db*"]}}
        results = nodes.run_volume_files_script(node, [path], tmp_path, with_paths=True, with_use=True, **options)
    status, manifest = results[path]
    use = StoreUse.parse(status.partition("\t")[2])
    scan = nodes.Scan(NodeCopy("data", "node"), manifest, started_at=started_at, use=use)
    assert find_sqlite_doubt(scan, {"app.db"}, is_late=False) == doubt
