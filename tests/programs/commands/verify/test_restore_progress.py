"""The progress of a long restore, measured with this host's `du`."""

import subprocess
import threading
from types import SimpleNamespace

from swarmdrill._internal.base import events, trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.drill import progress
from swarmdrill._internal.request.declared import Mount


def first_report(monkeypatch, run, mounts):
    monkeypatch.setattr(progress, "REPORT_SECONDS", 0.01)
    reports, has_reported = [], threading.Event()

    def receive(event):
        if isinstance(event, events.Waiting):
            reports.append(event.why)
            has_reported.set()

    machine = SimpleNamespace(shell=SimpleNamespace(quietly=lambda command, **_: run(command)))
    unsubscribe = trace.TRACE.subscribe(receive)
    try:
        with progress.showing_progress([machine], SimpleNamespace(mounts=mounts, excluded_stores={"cache"})):
            assert has_reported.wait(30)
    finally:
        unsubscribe()
    return reports[0]


def test_progress_counts_volumes_and_binds_but_no_excluded_store(tmp_path, monkeypatch):
    for directory in ("volumes/uploads", "volumes/cache", "it's a bind"):
        (tmp_path / directory).mkdir(parents=True)
        (tmp_path / directory / "file").write_bytes(b"x" * 2_000_000)
    mounts = [Mount("volume", name, "web") for name in ("uploads", "cache", "not-yet-created")]
    mounts.append(Mount("bind", str(tmp_path / "it's a bind"), "web"))

    def run(command):
        return subprocess.check_output(["bash", "-c", f"data-root() {{ pwd; }}; {command}"], cwd=tmp_path, text=True)

    assert first_report(monkeypatch, run, mounts).args["megabytes"] // 1 == 4


def test_progress_goes_on_while_a_node_restarts(monkeypatch):
    def run(_command):
        raise LabBroken(message("ssh failed"))

    assert first_report(monkeypatch, run, []) == "they are still running"
