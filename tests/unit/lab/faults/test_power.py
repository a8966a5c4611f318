"""`power_on` distinguishes an unreachable machine (a lab failure) from a stalled boot (possibly Docker's fault).

It polls `systemctl is-system-running`, which the fake machines answer through `run`.
"""

from types import SimpleNamespace
from typing import Any, cast

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.power import power_on
from swarmdrill._internal.lab.machines.ssh import CommandResult, MachineUnreachable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine


def powered_off(victim: Machine) -> Cluster:
    """Return a cluster in which `victim` is powered off."""
    victim.taken.add(InjectedFault.POWER)  # `taken` is the set of faults injected into a machine
    result = cluster(victim)
    result.hypervisor = cast(Any, SimpleNamespace(power_on=lambda _: None))
    return result


def test_booted_machine_is_no_longer_marked_as_powered_off() -> None:
    victim = machine("manager2", run=lambda _: CommandResult(0, stdout="running\n", stderr="", duration=0.0))
    power_on(powered_off(victim), [victim])
    assert victim.taken == set()


def test_unreachable_machine_is_a_lab_failure() -> None:
    def raise_unreachable(_: str) -> CommandResult:
        raise MachineUnreachable(message("manager2 does not answer"))

    victim = machine("manager2", run=raise_unreachable)
    with pytest.raises(LabBroken, match="does not answer"):
        power_on(powered_off(victim), [victim])


def test_stalled_boot_is_an_unmet_condition() -> None:
    victim = machine("manager2", run=lambda _: CommandResult(1, stdout="starting\n", stderr="", duration=0.0))
    with pytest.raises(ConditionNotMet, match="manager2 is starting"):
        power_on(powered_off(victim), [victim])
