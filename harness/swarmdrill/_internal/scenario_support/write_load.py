"""Generate write load on a swarm by creating configs."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

CONFIG_NAME_PREFIX = "load"
START_TIMEOUT_SECONDS = 30
_MIN_INITIAL_CONFIGS = 5
LARGE_CONFIGS_PER_BATCH = 100
# A timeout per batch distinguishes a hung manager from a busy host, where 600 configs can take more than 300 s.
BATCH_TIMEOUT_SECONDS = 300
_STOP_FILE = "/run/swarmdrill-load-stop"
_LARGE_FILE = "/root/large"


def written_config_ids(machine: Machine) -> frozenset[str]:
    """Return the ids of the configs that the load has created. Raises EngineRefused if there is no leader."""
    why = message("count the completed writes")
    reply = machine.engine.listed(CONFIGS, {"name": CONFIG_NAME_PREFIX}, why=why)
    return frozenset(row["ID"] for row in reply.rows())


def write_configs(machine: Machine, count: int) -> None:
    """Create `count` configs in sequence. Raises EngineRefused if there is no leader."""
    with trace.step("{machine} creates {count} configs", machine=machine, count=count):
        for number in range(1, count + 1):
            machine.engine.typed(f"config create {CONFIG_NAME_PREFIX}{number} -", stdin=str(number)).or_raise()


def write_large_configs(machine: Machine, count: int, size_bytes: int) -> None:
    """Create `count` configs of `size_bytes` bytes each. Raises EngineRefused if the manager refuses one."""
    why = message("create a file of {size} bytes", size=size_bytes)
    machine.run(f"head --bytes={size_bytes} /dev/zero | tr '\\0' x > {_LARGE_FILE}", why=why)
    for start in range(0, count, LARGE_CONFIGS_PER_BATCH):
        batch_size = min(LARGE_CONFIGS_PER_BATCH, count - start)
        line = f"config create large{start}-$n {_LARGE_FILE}"  # $n counts the repetitions from 1
        why = message("create {count} configs from the file", count=batch_size)
        machine.engine.type_often(batch_size, line, why=why, timeout=BATCH_TIMEOUT_SECONDS).or_raise()
    machine.run(f"rm {_LARGE_FILE}", why=message("release the disk space"))


@contextmanager
def continuous_writes(cluster: Cluster, machine: Machine) -> Iterator[None]:
    """Create configs as fast as possible during the block, which begins once the first few exist."""
    with trace.step("{machine} creates configs continuously", machine=machine):
        command = f"config create {CONFIG_NAME_PREFIX}$n -"
        # Repeats the command in the background until the stop file appears, and then deletes that file.
        machine.engine.type_until(_STOP_FILE, command, why=message("start the load"))
        try:
            has_begun = partial(_poll_load_begun, machine)
            cluster.wait(message("the load has begun"), has_begun, seconds=START_TIMEOUT_SECONDS)
            yield
        finally:
            stop_and_wait = f"touch {_STOP_FILE}; while [ -e {_STOP_FILE} ]; do sleep 0.05; done"
            machine.run(stop_and_wait, why=message("stop the load"))


def _poll_load_begun(machine: Machine) -> Answer[None]:
    count = len(written_config_ids(machine))
    return Done(None) if count >= _MIN_INITIAL_CONFIGS else NotYet(message("{count} configs so far", count=count))
