"""Estimate how many clusters this host can run at once, which is the meaning of `-n auto` in a run."""

import math
import os
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import accumulate

from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host import inotify, resources
from swarmdrill._internal.lab.machines import registry


@dataclass(frozen=True)
class Footprint:
    clusters_per_core: float
    gib_per_machine: float


# A scenario on containers mostly waits for elections; the clusters per core are an estimate. Ten clusters running all
# scenarios peaked at about 5 GB on the whole host.
CONTAINER_FOOTPRINT = Footprint(clusters_per_core=5, gib_per_machine=0.25)
# A VM takes 1 GiB for the guest, and the rest for its emulator. A cluster of VMs keeps two cores busy.
VM_FOOTPRINT = Footprint(clusters_per_core=0.5, gib_per_machine=1.2)


def count_parallel_clusters(
    footprint: Footprint, *, cores: float, memory_bytes: int, machine_limit: float, machine_counts: Sequence[int]
) -> int:
    """Return how many clusters can run at once: at least 1, and no more than there are scenarios.

    `machine_counts` has the number of machines that each scenario needs. The estimate assumes the worst case: that the
    scenarios with the most machines run at the same time.
    """
    max_clusters = int(cores * footprint.clusters_per_core)
    max_machines = min(memory_bytes / (footprint.gib_per_machine * 2**30), machine_limit)
    largest_clusters = sorted(machine_counts, reverse=True)[:max_clusters]
    totals_that_fit = [total for total in accumulate(largest_clusters) if total <= max_machines]
    return max(1, len(totals_that_fit))


def host_capacity(settings: Settings, machine_counts: Sequence[int] | None) -> int:
    """Return how many clusters this host can run. If `machine_counts` is None, assume any number of default labs."""
    is_virtual = registry.selected_provider(settings).hypervisor is not None
    footprint = VM_FOOTPRINT if is_virtual else CONTAINER_FOOTPRINT
    cores = min(len(os.sched_getaffinity(0)), resources.cgroup_cpu_limit())
    if machine_counts is None:
        machine_counts = [settings.machines] * int(cores * footprint.clusters_per_core)
    return count_parallel_clusters(
        footprint,
        cores=cores,
        memory_bytes=int(min(resources.read_meminfo("MemAvailable"), resources.cgroup_memory_limit())),
        machine_limit=math.inf if is_virtual else inotify.max_nodes(),
        machine_counts=machine_counts,
    )
