"""An engine that was killed is nobody's fault that can be named; one that was stopped, or gave up, is."""

import pytest

from pretended.clock import PretendedTime
from pretended.world.deaths import Death
from pretended.world.lab import lab
from pretended.world.world import World
from swarmdrill.base.errors import LabBroken
from swarmdrill.certify.judging.killed import killed, require_none
from swarmdrill.swarm.cluster import Cluster


@pytest.fixture
def there(pretended_time: PretendedTime) -> tuple[World, Cluster]:
    """Three managers that form a swarm."""
    return lab(pretended_time)


def test_one_that_was_killed_is_named(there: tuple[World, Cluster]) -> None:
    world, cluster = there
    assert killed(cluster) == []
    world.die("manager2", Death.KILLED)
    assert killed(cluster) == ["manager2"]
    with pytest.raises(LabBroken, match="Docker was killed on manager2"):
        require_none(cluster)


def test_one_that_was_stopped_is_not(there: tuple[World, Cluster]) -> None:
    cluster = there[1]
    cluster.managers[1].stop_docker()
    assert killed(cluster) == []


def test_one_that_the_drill_ended_is_not(there: tuple[World, Cluster]) -> None:
    cluster = there[1]
    cluster.managers[1].tell_ended()
    there[0].die("manager2", Death.KILLED)
    assert killed(cluster) == []
