"""A killed docker client is never mistaken for a failing daemon."""

import re

import pytest

from fakes.engine import FakeEngine
from swarmdrill._internal.base import locations
from swarmdrill._internal.lab.swarm.replies import ClientKilled
from swarmdrill._internal.lab.swarm.views import read_manager_view


def test_reading_a_manager_view_raises_if_the_client_is_killed(monkeypatch):
    def killed(*_, **__):
        raise ClientKilled("manager1", "node ls", "signal 9 ended the client")

    monkeypatch.setattr(FakeEngine, "listed", killed)
    with pytest.raises(ClientKilled):
        read_manager_view(FakeEngine("manager1"))


def test_source_does_not_use_engine_error_or_engine_silent():
    """Catching EngineError or EngineSilent would also catch ClientKilled. Use DaemonError and DaemonSilent."""
    offenders = []
    for path in locations.PACKAGE_DIRECTORY.rglob("*.py"):
        is_exempt = path.parent.name == "compat" or path.name == "replies.py"  # replies.py defines these classes
        if not is_exempt and re.search(r"\bEngine(Error|Silent)\b", path.read_text(encoding="utf-8")):
            offenders.append(path)
    assert offenders == []
