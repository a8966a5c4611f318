"""Setting a machine's clock to the host's time."""

from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.lab.swarm import clock

RECONNECT_SECONDS = 9.0
COMMAND_SECONDS = 0.3


def test_slow_reconnect_does_not_leave_the_clock_behind(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 1000.0  # the host's time
    connected = False
    offsets: list[float] = []  # the machine's time minus the host's, after each `date --set`

    def run(command: str, why: str) -> SimpleNamespace:
        """Simulate a command on the machine. The first one is slow, because it has to reconnect."""
        nonlocal now, connected
        assert why
        now += COMMAND_SECONDS if connected else RECONNECT_SECONDS
        connected = True
        if "--set=@" in command:
            _, _, new_time = command.partition("@")
            offsets.append(float(new_time) - now)
        return SimpleNamespace(stdout=str(now))

    monkeypatch.setattr(clock, "time", SimpleNamespace(time=lambda: now))
    machine: Any = SimpleNamespace(run=run, taken={clock.InjectedFault.CLOCK})
    clock.sync_with_host(machine)
    # The clock is behind only by one command's latency, not by the reconnect.
    assert offsets == [pytest.approx(-COMMAND_SECONDS)]
    assert machine.taken == set()
