"""Boot a lab in this process, for tests that examine a node."""

import os
from collections.abc import Iterator
from contextlib import contextmanager

from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import removal
from swarmdrill._internal.lab.machines.lab import Lab, labs_dir
from swarmdrill._internal.lab.swarm import boot
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine


@contextmanager
def booted_node(provider: str, engine: str = "") -> Iterator[Machine]:
    """Yield a node of the provider with the given or default engine. It is removed on exit."""
    with booted_cluster(provider, engine) as cluster:
        yield cluster.managers[0]


@contextmanager
def booted_cluster(provider: str, engine: str = "", workers: int = 0, managers: int = 1) -> Iterator[Cluster]:
    """Yield a cluster of such nodes. It is removed on exit."""
    sizes = {"managers": str(managers), "workers": str(workers)}
    options = {"provider": provider, **sizes, **({"engine": engine} if engine else {})}
    settings = Settings.read(options, lambda _: None)
    lab = Lab(labs_dir() / f"node-{os.getpid()}")
    with lab.lock():
        try:
            cluster = boot.boot(lab, settings, Clock())
            try:
                yield cluster
            finally:
                cluster.close()
        finally:
            removal.destroy_and_remove(lab, Clock())
