"""Stopping and starting a machine's docker service, and the timeout for the stop."""

from typing import Any, cast

import pytest

from fakes.engine import FakeEngine
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import docker_unit
from swarmdrill._internal.lab.machines.plan import Node
from swarmdrill._internal.lab.machines.ssh import CommandResult, CommandTimeout, SshConnection
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.lab.swarm.shell import CommandFailed, Shell

DOCKERD_PID = 395


class SlowRemote:
    """A fake connection to a machine whose engine takes `seconds` to stop."""

    ssh_config = "ssh-config"

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds

    def run(self, command: str, *, timeout: float, stdin: str = "") -> CommandResult:
        """Simulate systemctl, which exits with 0 even after its stop timeout, followed by pgrep."""
        waited = min(self._seconds, docker_unit.stop_timeout_seconds())
        if waited > timeout:
            raise CommandTimeout(f"manager1: timed out after {timeout:.0f} s: {command}")
        if self._seconds > docker_unit.stop_timeout_seconds() and "pgrep -x dockerd" in command:
            return CommandResult(exit_status=1, stdout=f"{DOCKERD_PID}\n", stderr="", duration=waited)
        return CommandResult(exit_status=0, stdout="", stderr="", duration=waited)


def machine(stop_seconds: float) -> Machine:
    shell = Shell("manager1", cast(SshConnection, SlowRemote(stop_seconds)), Clock(1))
    return Machine(Node("manager1", "manager", "10.213.0.11"), shell, cast(Any, FakeEngine("manager1")))


def test_stop_timeout_comes_from_the_unit() -> None:
    """Twice systemd's default of 90 s. A manager that has lost its leader takes 11 s to stop (26.1.5)."""
    assert docker_unit.stop_timeout_seconds() == 180


@pytest.mark.parametrize("seconds", [0.9, 59, 61, 179])
def test_stop_within_the_units_timeout_succeeds(seconds: float) -> None:
    machine(stop_seconds=seconds).stop_docker()


def test_engine_that_does_not_stop_is_a_failure_not_a_timeout() -> None:
    with pytest.raises(CommandFailed, match=rf"manager1: Docker did not stop \(exit status 1 (.|\n)*{DOCKERD_PID}"):
        machine(stop_seconds=600).stop_docker()


def test_start_and_wipe_clear_the_injected_fault() -> None:
    """Otherwise the engine would stay exempt from container listings and health checks."""
    for restart in (Machine.start_docker, Machine.wipe_engine):
        stopped = machine(stop_seconds=0)
        stopped.stop_docker()
        assert stopped.taken == {InjectedFault.ENGINE}
        restart(stopped)
        assert stopped.taken == set()


def test_longer_systemd_stop_timeout_extends_the_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(docker_unit, "stop_timeout_seconds", lambda: 300)
    machine(stop_seconds=299).stop_docker()
