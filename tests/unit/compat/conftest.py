"""Provide a `Course` on a simulated swarm. In earlier releases, that class held the shared state of a drill."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.simulator.lab import simulated_lab
from swarmdrill.certify.course import Course, Order
from swarmdrill.drill.request.drill_file import read_drill
from swarmdrill.judge.attribution import LabHealth
from swarmdrill.judge.observation import Host, Observation
from swarmdrill.observe.observer import Observer


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    """Run these tests in `make sessions`, because `make unit` must not load the released names."""
    for item in items:
        if item.path.is_relative_to(Path(__file__).parent):
            item.add_marker(pytest.mark.session)


class IdleProcedure:
    """A procedure without steps."""

    def backup(self, _cast):
        return ()

    restore = backup


@pytest.fixture
def course(fake_time, tmp_path, monkeypatch):
    _, cluster = simulated_lab(fake_time)
    lab = SimpleNamespace(directory=tmp_path, plan=lambda: SimpleNamespace(pace=1.0))
    monkeypatch.setattr(type(cluster), "lab", lab, raising=False)
    monkeypatch.setattr("swarmdrill.drill.restore.node_ids", lambda _: {})
    (tmp_path / "stack.yml").write_text("services: {}")
    (tmp_path / "drill.yaml").write_text(
        "{version: 1, stack: stack.yml, backup: [run: a], restore: [run: b], judge: {accept: [service/web replicas]}}"
    )
    created = Course.of(Order(read_drill(tmp_path / "drill.yaml"), {}), cluster, cluster.managers[0])
    created.procedure = IdleProcedure()
    return created


@pytest.fixture
def leaderless(course, monkeypatch):
    """Make every recovery wait find stopped engines, and the lab healthy."""
    seen = Observation({each.name: Host(manager=True, running=False) for each in course.cast.cluster.managers})
    for method in ("glance", "complete"):
        monkeypatch.setattr(Observer, method, lambda *_, **__: seen)
    monkeypatch.setattr("swarmdrill.drill.backup.drill_health", lambda *_: LabHealth(()))
    monkeypatch.setattr("swarmdrill.drill.backups.flaws.watched", lambda _: {"manager1": [(0.0, "up")]})
