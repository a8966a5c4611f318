"""The exit status of `swarmdrill status` with several labs."""

import argparse
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.labs import status

HEALTHY = ExitStatus.GOOD
UNHEALTHY = ExitStatus.FAILED
UNREACHABLE = ExitStatus.LAB_BROKE


@pytest.mark.parametrize(
    ("labs", "expected"),
    [
        pytest.param([], HEALTHY, id="none"),
        pytest.param([HEALTHY], HEALTHY, id="healthy"),
        pytest.param([HEALTHY, UNREACHABLE], UNREACHABLE, id="one is unreachable"),
        pytest.param([UNREACHABLE, UNHEALTHY, HEALTHY], UNHEALTHY, id="one is not healthy"),
    ],
)
def test_unhealthy_lab_outranks_an_unreachable_one(
    labs: list[ExitStatus], expected: ExitStatus, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(status.hosts, "require_selected_host", lambda _: None)
    monkeypatch.setattr(status, "reap_dead_labs", lambda _: None)
    monkeypatch.setattr(status, "own_labs", lambda: [SimpleNamespace(ssh_config=tmp_path) for _ in labs])
    statuses = iter(labs)
    monkeypatch.setattr(status, "_print_lab_status", lambda *_: next(statuses))
    assert status.run(argparse.Namespace(), Settings.read({}, lambda _: None)) is expected
