"""The legacy `killed` and `require_none` report a killed Docker Engine as a lab failure, unless the drill ended it.

`killed` lists the machines whose engine was killed, and `require_none` raises LabBroken if there are any.
"""

import pytest

from fakes.clock import FakeClock
from fakes.simulator.lab import simulated_lab
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill.certify.judging.killed import killed, require_none


@pytest.fixture
def lab(fake_time: FakeClock) -> tuple[Simulation, Cluster]:
    """Three managers that form a swarm."""
    return simulated_lab(fake_time)


def test_killed_engine_is_reported(lab: tuple[Simulation, Cluster]) -> None:
    simulation, cluster = lab
    assert killed(cluster) == []
    simulation.inject_failure("manager2", MachineFailure.KILLED)
    assert killed(cluster) == ["manager2"]
    with pytest.raises(LabBroken, match="Docker was killed on manager2"):
        require_none(cluster)


def test_stopped_engine_is_not_reported(lab: tuple[Simulation, Cluster]) -> None:
    _, cluster = lab
    cluster.managers[1].stop_docker()
    assert killed(cluster) == []


def test_engine_ended_by_the_drill_is_not_reported(lab: tuple[Simulation, Cluster]) -> None:
    simulation, cluster = lab
    # Record that the drill ends this engine on purpose.
    cluster.managers[1].log_deliberate_stop()
    simulation.inject_failure("manager2", MachineFailure.KILLED)
    assert killed(cluster) == []
