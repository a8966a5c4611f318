"""Write load on a swarm: somebody makes one config after another while something else happens."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.swarm.api.lists import CONFIGS
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine

PREFIX = "load"
STARTED_SECONDS = 30
# The limit is for one batch, so that it tells a manager that hangs from a busy host. There, 600 configs took more than
# 300 s (run 20261225T183232Z).
LARGE_BATCH, LARGE_SECONDS = 100, 300
_STOP = "/run/swarmdrill-load-stop"
_LARGE = "/root/large"


def written(machine: Machine) -> frozenset[str]:
    """Ids of the load's configs that the manager shows. Raises EngineRefused where it has no leader."""
    found = machine.engine.listed(CONFIGS, {"name": PREFIX}, why=said("count the completed writes")).rows()
    return frozenset(each["ID"] for each in found)


def write(machine: Machine, count: int) -> None:
    """Make so many configs, one after another. Raises EngineRefused where the manager has no leader."""
    with trace.step("{machine} creates {count} configs", machine=machine, count=count):
        for number in range(1, count + 1):
            machine.engine.typed(f"config create {PREFIX}{number} -", stdin=str(number)).or_raise()


def write_large(machine: Machine, count: int, size: int) -> None:
    """Make so many configs of `size` bytes each. Raises EngineRefused where the manager does not take one."""
    machine.run(
        f"head --bytes={size} /dev/zero | tr '\\0' x > {_LARGE}", why=said("create a file of {size} bytes", size=size)
    )
    for made in range(0, count, LARGE_BATCH):
        batch, line = min(LARGE_BATCH, count - made), f"config create large{made}-$n {_LARGE}"
        why = said("create {count} configs from the file", count=batch)
        machine.engine.type_often(batch, line, why=why, timeout=LARGE_SECONDS).or_raise()
    machine.run(f"rm {_LARGE}", why=said("release the disk space"))


@contextmanager
def writing(cluster: Cluster, machine: Machine) -> Iterator[None]:
    """Inside, the machine makes configs as fast as the swarm takes them; it has made some when the block begins."""
    with trace.step("{machine} creates configs continuously", machine=machine):
        machine.engine.type_until(_STOP, f"config create {PREFIX}$n -", why=said("start the load"))
        try:
            cluster.wait(said("the load has begun"), partial(_load_has_begun, machine), seconds=STARTED_SECONDS)
            yield
        finally:
            machine.run(f"touch {_STOP}; while [ -e {_STOP} ]; do sleep 0.05; done", why=said("stop the load"))


def _load_has_begun(machine: Machine) -> Answer[None]:
    """The manager shows at least five of the load's configs."""
    count = len(written(machine))
    return Done(None) if count >= 5 else NotYet(said("{count} configs so far", count=count))
