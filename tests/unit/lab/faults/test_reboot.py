"""A reboot counts only once the machine has lost its memory, keeps it reachable, and fails as the lab's fault."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.lab.faults import reboot
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import InjectedFault

SECTION = "Host {}\n  HostName 127.0.0.1\n  Port {}\n  User root\n\n"


def create_lab(monkeypatch, tmp_path, *, loses_memory=True):
    def run(command):
        if command.endswith("echo old"):
            return CommandResult(0, "" if loses_memory else "old\n", "", 0.0)
        return CommandResult(0, "running\n", "", 0.0)

    (tmp_path / "ssh").mkdir()
    (tmp_path / "ssh" / "manager1").write_text(SECTION.format("manager1", 1001))
    (tmp_path / "ssh-config").write_text(SECTION.format("manager1", 1001) + SECTION.format("manager2", 1002))
    provider = SimpleNamespace(restart_after_reboot=lambda *_, **__: None, read_ssh_ports=lambda _: {"manager1": 2001})
    monkeypatch.setattr(registry, "provider_of_lab", lambda _: provider)
    monkeypatch.setattr(Lab, "id", "lab")
    nodes = cluster(machine("manager1", run=run))
    monkeypatch.setattr(nodes, "hypervisor", SimpleNamespace(lab=Lab(tmp_path), is_available=False))
    return nodes


def test_rebooted_container_is_reached_at_its_new_port(monkeypatch, tmp_path):
    nodes = create_lab(monkeypatch, tmp_path)
    (node,) = nodes.machines
    node.remote.is_connected = False
    monkeypatch.setattr(reboot, "repeating", lambda poll, _: nullcontext(poll()))
    with reboot.following_reboots(nodes):
        assert node.taken == {InjectedFault.POWER}
    assert not node.taken
    assert (tmp_path / "ssh" / "manager1").read_text() == SECTION.format("manager1", 2001)
    assert (tmp_path / "ssh-config").read_text() == SECTION.format("manager1", 2001) + SECTION.format("manager2", 1002)


def test_machine_that_does_not_reboot_is_the_fault_of_the_lab(monkeypatch, tmp_path):
    nodes = create_lab(monkeypatch, tmp_path, loses_memory=False)
    with pytest.raises(LabBroken, match=r"could not reboot manager1: .*manager1 has not shut down"):
        reboot.reboot_machines(nodes, nodes.machines)
