"""An engine that crashes on the state that a procedure has left is no failure of the lab."""

from types import SimpleNamespace

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.shell import CommandFailed


def start_engines(monkeypatch, error):
    """Start two engines, of which the first raises `error`. Return the names of those that started."""
    started = []

    def start_docker(self):
        if self.name == "manager1":
            raise error(quoted("systemctl start docker"))
        started.append(self.name)

    monkeypatch.setattr(Machine, "start_docker", start_docker)
    drill = SimpleNamespace(lab=SimpleNamespace(autolock=False))
    context = SimpleNamespace(cluster=cluster(machine("manager1"), machine("manager2")), spec=drill)
    Operator(SimpleNamespace(context=context)).start_damaged_engines()
    return started


def test_crashing_engine_does_not_end_the_drill(monkeypatch):
    assert start_engines(monkeypatch, CommandFailed) == ["manager2"]


def test_unreachable_machine_ends_the_drill(monkeypatch):
    with pytest.raises(MachineUnreachable):
        start_engines(monkeypatch, MachineUnreachable)
