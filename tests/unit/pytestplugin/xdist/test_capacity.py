"""How many clusters a host can run at once. That depends on the selected scenarios' sizes, which a separate pytest
process collects beforehand (pre-collection).
"""

import math
from collections.abc import Sequence
from pathlib import Path

import pytest

from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host import inotify, resources
from swarmdrill._internal.pytestplugin.collecting import precollection
from swarmdrill._internal.pytestplugin.xdist import capacity
from swarmdrill._internal.pytestplugin.xdist.capacity import (
    CONTAINER_FOOTPRINT,
    VM_FOOTPRINT,
    Footprint,
    count_parallel_clusters,
)

GIB = 2**30


def count_clusters(
    footprint: Footprint,
    *,
    cores: int,
    gib: float,
    machine_limit: float = math.inf,
    machine_counts: Sequence[int] = (3,) * 70,
) -> int:
    """Return how many clusters fit on a host. By default, 70 scenarios are selected that need three machines each."""
    return count_parallel_clusters(
        footprint, cores=cores, memory_bytes=int(gib * GIB), machine_limit=machine_limit, machine_counts=machine_counts
    )


def test_cores_limit_the_capacity() -> None:
    """A core runs five clusters of containers, or half a cluster of virtual machines."""
    assert count_clusters(CONTAINER_FOOTPRINT, cores=2, gib=22) == 10  # 22 GiB are ample
    assert count_clusters(VM_FOOTPRINT, cores=2, gib=22) == 1
    assert count_clusters(VM_FOOTPRINT, cores=16, gib=64) == 8


def test_memory_limits_the_capacity() -> None:
    """A container takes 0.25 GiB, so 5 GiB hold 20: six clusters of three, or two of seven.

    A virtual machine takes 1.2 GiB, so 12 GiB hold ten: three clusters of three.
    """
    assert count_clusters(CONTAINER_FOOTPRINT, cores=8, gib=5) == 6
    assert count_clusters(CONTAINER_FOOTPRINT, cores=8, gib=5, machine_counts=[7] * 70) == 2
    assert count_clusters(VM_FOOTPRINT, cores=16, gib=12) == 3


def test_largest_clusters_must_fit_at_once() -> None:
    """5 GiB hold 20 containers, which is enough for the clusters of 7, 5, 3 and 3."""
    assert count_clusters(CONTAINER_FOOTPRINT, cores=8, gib=5, machine_counts=[3, 3, 3, 7, 3, 5, 3, 3]) == 4


def test_capacity_does_not_exceed_the_number_of_scenarios() -> None:
    assert count_clusters(CONTAINER_FOOTPRINT, cores=8, gib=64, machine_counts=[3] * 5) == 5


def test_machine_limit_limits_the_capacity() -> None:
    """The limit comes from the host's inotify instances. 26 machines are enough for eight clusters of three."""
    assert count_clusters(CONTAINER_FOOTPRINT, cores=8, gib=64, machine_limit=26) == 8


def test_capacity_is_at_least_one() -> None:
    assert count_clusters(CONTAINER_FOOTPRINT, cores=1, gib=0.5) == 1
    assert count_clusters(CONTAINER_FOOTPRINT, cores=4, gib=64, machine_counts=[]) == 1
    assert count_clusters(VM_FOOTPRINT, cores=1, gib=64) == 1


@pytest.mark.parametrize(("provider", "expected"), [("docker", 20), ("libvirt", 2), ("virtualbox", 2)])
def test_capacity_depends_on_the_provider(
    provider: str, expected: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The fake host has ample memory and inotify instances, so its four cores decide.

    They run 20 clusters of containers, or 2 of virtual machines.
    """
    meminfo = tmp_path / "meminfo"
    meminfo.write_text(f"MemTotal: {99 * GIB // 1024} kB\nMemAvailable: {50 * GIB // 1024} kB\n")
    monkeypatch.setattr(resources, "MEMINFO", meminfo)
    monkeypatch.setattr(resources, "CGROUP", meminfo.parent)
    monkeypatch.setattr(inotify, "LIMIT_FILE", tmp_path / "limit")
    (tmp_path / "limit").write_text("1024\n")
    monkeypatch.setattr(capacity.os, "sched_getaffinity", lambda _: {0, 1, 2, 3})
    settings = Settings.read({"provider": provider}, lambda _: None)
    assert capacity.host_capacity(settings, machine_counts=None) == expected


SCENARIOS = """
import pytest
from swarmdrill._internal.pytestplugin.markers import Shape, scenario

@scenario(id="a", title="A")
@pytest.mark.parametrize("number", range(4))
def test_a(number):
    pass

@scenario(id="b", title="B", shape=Shape(managers=5, workers=1))
def test_b():
    pass
"""


@pytest.mark.session
@pytest.mark.parametrize(
    ("arguments", "machines"),
    [
        ([], [3, 3, 3, 3, 6]),  # four cases of test_a with the default 3 managers, and test_b with 5 + 1
        (["--managers=1", "-k", "test_a", "-v"], [1, 1, 1, 1]),
        (["-k", "test_b", "-q", "-n", "7"], [6]),
        (["-k", "test_c"], []),
        (["absent.py"], []),  # pytest collects nothing if one of its paths is missing
        (["--no-such-option"], None),
    ],
    ids=["all", "other settings", "workers are ignored", "none selected", "missing file", "failed collection"],
)
def test_precollection_returns_the_selected_scenarios(
    tmp_path: Path, arguments: list[str], machines: list[int] | None
) -> None:
    """`machines` has the number of machines of each collected scenario; None if the collection fails."""
    (tmp_path / "test_it.py").write_text(SCENARIOS)
    argv = [
        "-p",
        "swarmdrill._internal.pytestplugin.hooks",
        "--rootdir",
        str(tmp_path),
        "-c",
        "/dev/null",
        f"--reports-dir={tmp_path / 'reports'}",
        "test_it.py",
        *arguments,
    ]
    scenarios = precollection.collect_in_subprocess(argv, tmp_path)
    assert (None if scenarios is None else [each.machines for each in scenarios]) == machines


def test_precollection_is_unknown_after_timeout(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(precollection, "COLLECT_SECONDS", 0.01)
    assert precollection.collect_in_subprocess([], tmp_path) is None
