"""Simulates pytest-xdist's controller and workers in virtual time, to test the scheduler."""

import heapq
from collections import deque
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from types import SimpleNamespace
from typing import Any

from xdist.remote import Producer
from xdist.scheduler import LoadScheduling

from swarmdrill._internal.pytestplugin.xdist.scheduler import UnitScheduling
from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate


@dataclass(eq=False)
class FakeWorker:
    """A worker that boots a lab whenever an item needs another shape.

    Like xdist's (remote.py), it starts an item only once it knows the next one, or that none follows.
    """

    gateway: Any
    shutting_down: bool = False
    queue: deque[int | None] = field(default_factory=deque)
    run_indices: list[int] = field(default_factory=list)
    booted_shapes: list[str] = field(default_factory=list)
    busy: float = 0.0

    def send_runtest_some(self, indices: Sequence[int]) -> None:
        self.queue.extend(indices)

    def shutdown(self) -> None:
        if not self.shutting_down:
            self.shutting_down = True
            self.queue.append(None)

    def begin(self, items: Sequence[ScenarioEstimate], boot: float) -> float | None:
        """Start the next item and return its duration in seconds, or None if none can start."""
        if len(self.queue) < 2 or self.queue[0] is None:
            return None
        self.run_indices.append(self.queue.popleft())  # type: ignore[arg-type]
        item = items[self.run_indices[-1]]
        if self.booted_shapes[-1:] == [item.shape] or not item.seconds:  # a skipped item needs no lab
            return item.seconds
        self.booted_shapes.append(item.shape)
        return boot + item.seconds


@dataclass
class SimulatedRun:
    """A simulation's result: its duration, its workers, and the items that were reported as crashed."""

    seconds: float
    workers: list[FakeWorker]
    crashed_node_ids: list[str]

    @property
    def boot_count(self) -> int:
        return sum(len(worker.booted_shapes) for worker in self.workers)


@dataclass
class HostLoss:
    """The host of `worker_numbers` fails `at` that second. Has the interface of `cli.scenarios.remote_run`."""

    worker_numbers: range
    at: float
    noticed_after: float = 60.0
    lost_workers: list[FakeWorker] = field(default_factory=list)
    spare_workers: list[FakeWorker] = field(default_factory=list)

    def is_lost(self, node: object) -> bool:
        return node in self.lost_workers

    def is_spare(self, node: object) -> bool:
        return node in self.spare_workers

    def spares(self) -> list[FakeWorker]:
        return self.spare_workers

    def begins_again(self, _node: object, _nodeid: str) -> bool:
        return True


def load_scheduler(workers: int, chunk: int | None = 1) -> LoadScheduling:
    """Return xdist's own load scheduler."""
    return LoadScheduling(_config(workers, chunk), Producer("", enabled=False))


def unit_scheduler(
    workers: int, expected: Mapping[str, ScenarioEstimate], boot: float, loss: Any = None
) -> UnitScheduling:
    """Return swarmdrill's scheduler."""
    return UnitScheduling(_config(workers, None), Producer("", enabled=False), lambda: expected, boot, loss)


def _config(workers: int, chunk: int | None) -> Any:
    options = {"maxschedchunk": chunk, "tx": ["popen"] * workers, "px": []}
    return SimpleNamespace(getoption=options.__getitem__, getvalue=options.__getitem__, hook=None)


def by_node_id(items: Sequence[ScenarioEstimate]) -> dict[str, ScenarioEstimate]:
    """Return the items by node id."""
    return {str(number): item for number, item in enumerate(items)}


def simulate_run(
    scheduler: LoadScheduling,
    items: Sequence[ScenarioEstimate],
    boot_seconds: float = 0,
    deadly: Collection[int] = (),
    loss: HostLoss | None = None,
) -> SimulatedRun:
    """Simulate a run in which each item takes its expected time. An item in `deadly` crashes its worker.

    `loss` must be the object that the scheduler was given. Asserts that every item ended exactly once.
    """
    result = _Driver(scheduler, items, boot_seconds, loss).run(deadly)
    assert sorted(index for worker in result.workers for index in worker.run_indices) == [*range(len(items))]
    assert scheduler.tests_finished
    return result


class _Driver:
    """Keeps the time, and calls the scheduler as xdist's controller (dsession.py) does."""

    def __init__(
        self, scheduler: LoadScheduling, items: Sequence[ScenarioEstimate], boot: float, loss: HostLoss | None
    ) -> None:
        self.scheduler, self.items, self.boot = scheduler, items, boot
        self.loss = loss or HostLoss(range(0), 0)
        self.names = [*by_node_id(items)]
        self.workers: list[FakeWorker] = []
        self.idle: set[int] = set()
        # A heap of events: the time, the worker's number, and whether the worker was lost.
        self.ends: list[tuple[float, int, bool]] = []
        self.now = 0.0

    def run(self, deadly: Collection[int]) -> SimulatedRun:
        died: list[str] = []
        for _ in range(self.scheduler.numnodes):
            self.join(self.start())
        self.scheduler.schedule()
        self.begin()
        while self.ends:
            self.now, number, lost = heapq.heappop(self.ends)
            worker = self.workers[number]
            if lost:
                self.lose(worker)
            elif worker.run_indices[-1] in deadly:
                died.append(self.scheduler.remove_node(worker))
                self.join(self.start())
                self.scheduler.schedule()
            else:
                self.scheduler.mark_test_complete(
                    worker, worker.run_indices[-1], self.items[worker.run_indices[-1]].seconds
                )
                self.idle.add(number)
            self.begin()
        return SimulatedRun(self.now, self.workers, died)

    def start(self) -> FakeWorker:
        self.idle.add(len(self.workers))
        self.workers.append(worker := FakeWorker(SimpleNamespace(id=f"gw{len(self.workers)}")))
        return worker

    def join(self, worker: FakeWorker) -> None:
        self.scheduler.add_node(worker)
        self.scheduler.add_node_collection(worker, self.names)

    def begin(self) -> None:
        for number in sorted(self.idle):
            worker = self.workers[number]
            seconds = worker.begin(self.items, self.boot)
            if seconds is not None or worker.shutting_down:
                self.idle.remove(number)
            if seconds is None:
                continue
            if number in self.loss.worker_numbers and self.now + seconds > self.loss.at:
                worker.run_indices.pop()
                heapq.heappush(self.ends, (self.loss.at + self.loss.noticed_after, number, True))
            else:
                worker.busy += seconds
                heapq.heappush(self.ends, (self.now + seconds, number, False))

    def lose(self, worker: FakeWorker) -> None:
        """Remove a worker. All workers of a host are removed before the first replacement joins."""
        self.loss.lost_workers.append(worker)
        self.scheduler.remove_node(worker)
        if not any(lost for _, _, lost in self.ends):
            self.loss.spare_workers += [self.start() for _ in self.loss.lost_workers]
            for spare in self.loss.spare_workers:
                self.join(spare)
                self.scheduler.schedule()
