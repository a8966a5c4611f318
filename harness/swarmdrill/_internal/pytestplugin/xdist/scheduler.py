"""Assign scenarios (items) to xdist workers (`node`s) one by one, minimizing the number of labs that must boot.

A scenario's shape is the kind of lab that it needs. A unit is a list of scenarios, grouped by shape, for one worker.
The first worker that takes a scenario from a unit owns the unit, but others may take from it too.
In xdist, `pending` has the unassigned items and `node2pending` the assigned.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadScheduling
from xdist.workermanage import WorkerController

from swarmdrill._internal.pytestplugin.session import RemoteWorkers
from swarmdrill._internal.reports.shards import grouping
from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate

# A group is the workers that can run an item without booting a lab. It is either one worker (the owner of the item's
# unit), or a shape, which stands for all workers with such a lab.
_WorkerGroup = WorkerController | str
_Backlogs = dict[_WorkerGroup, float]  # for each group, the seconds of work not yet started, per worker
_ITEMS_PER_WORKER = 2  # the running item and the next one


class UnitScheduling(LoadScheduling):
    """Gives a worker another's item, or an unowned one that needs an extra lab, only if it would finish earlier.

    A worker always has two items or is told to shut down, because xdist 3.9 starts an item only when it knows the next
    one (remote.py). A node id without an estimate has the default shape and takes no time.
    """

    def __init__(
        self,
        config: pytest.Config,
        log: Producer,
        get_estimates: Callable[[], Mapping[str, ScenarioEstimate]],
        boot_seconds: float,
        remote_workers: RemoteWorkers | None = None,
    ) -> None:
        """`get_estimates` returns estimates by node id, after collection. `remote_workers` is None in a local run."""
        super().__init__(config, log)
        self._get_estimates = get_estimates
        self._boot_seconds = boot_seconds
        self._remote = remote_workers
        self._estimates: list[ScenarioEstimate] = []
        # An item is an index into `collection`, and a unit is a number. Both dicts keep the planned order.
        self._unit_by_item: dict[int, int] = {}
        self._pending_by_unit: dict[int, list[int]] = {}
        self._pending_count = 0  # the number of items in `_pending_by_unit`
        self._owner_by_unit: dict[int, WorkerController] = {}  # for started units that have items left
        self._shape_by_worker: dict[WorkerController, str] = {}  # the shape of the last item sent to each worker

    def schedule(self) -> None:
        """Start scheduling once all workers have collected, or continue after another one has joined."""
        is_first_call = self.collection is None
        super().schedule()  # the first call sets `collection` and `pending`, but sends nothing (`_send_tests`)
        if is_first_call and self.collection:
            self._plan_and_start(self.collection)

    def _plan_and_start(self, collection: list[str]) -> None:
        """Group the items into units, and send each worker its first two."""
        estimates = self._get_estimates()
        self._estimates = [estimates.get(nodeid, ScenarioEstimate()) for nodeid in collection]
        units = grouping.group_into_units(self._estimates, len(self.nodes), self._boot_seconds)
        self._unit_by_item = {index: number for number, unit in enumerate(units) for index in unit}
        self.pending[:] = self._unit_by_item.keys()  # reorder xdist's list by unit
        for node in self.nodes:
            self._send_next(node)
        # The first workers tend to get the longest items. They choose last, as their second items wait the longest.
        for node in reversed(self.nodes):
            self.check_schedule(node)  # sends its second item

    def _send_tests(self, node: WorkerController, num: int) -> None:
        """Disable xdist's own batching, which sends each worker the same number of items regardless of cost."""

    def check_schedule(self, node: WorkerController, duration: float = 0) -> None:  # noqa: ARG002  (xdist names it)
        while not node.shutting_down and len(self.node2pending[node]) < _ITEMS_PER_WORKER:
            if not self._send_next(node):
                node.shutdown()

    def remove_node(self, node: WorkerController) -> str | None:
        """Reassign an exited worker's units. Return the node id that it crashed on, or None."""
        self._owner_by_unit = {unit: owner for unit, owner in self._owner_by_unit.items() if owner is not node}
        if self._remote is None or not self._remote.is_lost(node):
            return super().remove_node(node)
        # The worker's whole host was lost, so its current item is not to blame and is reassigned too.
        unfinished = self.node2pending.pop(node)
        if self.collection is None:  # nothing is assigned yet
            return None
        if unfinished and not self._remote.begins_again(node, self.collection[unfinished[0]]):
            del unfinished[0]  # the item that was running is not rerun, because it already has an outcome
        self.pending[:0] = unfinished  # at the front
        for each in self.nodes:
            self.check_schedule(each)
        return None

    def _send_next(self, node: WorkerController) -> bool:
        """Send the worker its next item. Return False if it should get none. Spares replace a lost host's workers."""
        regular_workers = (each for each in self.nodes if not self._is_spare(each))
        if self._is_spare(node) and not all(each.shutting_down for each in regular_workers):
            return False  # a spare is an extra worker that would overload its host, so it is the last resort
        self._regroup_pending()
        index = self._choose_next_item(node)
        if index is None:
            return False
        self._take_from_pending(node, index)
        self._shape_by_worker[node] = self._estimates[index].shape
        self.node2pending[node].append(index)
        node.send_runtest_some([index])
        return True

    def _choose_next_item(self, node: WorkerController) -> int | None:
        """Return the worker's next item; None if it should get none."""
        waiting_spares = self._count_waiting_spares(node) if self._is_spare(node) else 0
        if waiting_spares:
            # Share the long items among spares, which join one by one: leave two items for each that is still to come.
            longest_first = sorted(self.pending, key=lambda index: -self._estimates[index].seconds)
            reserved_count = _ITEMS_PER_WORKER * waiting_spares if self._has_started(node) else 0  # none at first
            return longest_first[reserved_count] if reserved_count < len(longest_first) else None
        get_backlogs = cache(self._estimate_backlogs)  # expensive: computed at most once, and only if needed
        candidates = self._items_by_preference(node)
        return next((index for index in candidates if self._should_take_item(node, index, get_backlogs)), None)

    def _count_waiting_spares(self, node: WorkerController) -> int:
        """Count the other spares that have yet to ask for an item. All will: xdist replaces one that dies first."""
        spares = self._remote.spares() if self._remote else ()
        return sum(1 for each in spares if not (each is node or each.shutting_down or self._has_started(each)))

    def _has_started(self, node: WorkerController) -> bool:
        return node in self._shape_by_worker

    def _is_spare(self, node: WorkerController) -> bool:
        return self._remote is not None and self._remote.is_spare(node)

    def _regroup_pending(self) -> None:
        """Rebuild `_pending_by_unit` if `pending` has grown: xdist puts a dead worker's items back without notice."""
        if self._pending_count != len(self.pending):
            waiting = set(self.pending)
            self._pending_by_unit = {}
            self._pending_count = len(self.pending)
            for index, unit in self._unit_by_item.items():
                if index in waiting:
                    self._pending_by_unit.setdefault(unit, []).append(index)

    def _take_from_pending(self, node: WorkerController, index: int) -> None:
        """Remove the item from the pending ones, and make the worker its unit's owner if the unit has none."""
        unit = self._unit_by_item[index]
        self.pending.remove(index)
        self._pending_count -= 1
        self._pending_by_unit[unit].remove(index)
        self._owner_by_unit.setdefault(unit, node)
        if not self._pending_by_unit[unit]:
            del self._pending_by_unit[unit], self._owner_by_unit[unit]

    def _items_by_preference(self, node: WorkerController) -> Iterator[int]:
        """Yield the items of the worker's own units, then of unowned units, then of others' units, backwards."""
        for unit in sorted(unit for unit, owner in self._owner_by_unit.items() if owner is node):
            yield from self._pending_by_unit[unit]
        for unit, indices in self._pending_by_unit.items():
            if unit not in self._owner_by_unit:
                yield from indices
        for unit in sorted((unit for unit, owner in self._owner_by_unit.items() if owner is not node), reverse=True):
            yield from reversed(self._pending_by_unit[unit])

    def _should_take_item(self, node: WorkerController, index: int, get_backlogs: Callable[[], _Backlogs]) -> bool:
        """Whether `node` owns the item's unit, can own it with no extra boot, or would finish the item sooner."""
        has_same_shape = self._shape_by_worker.get(node) == self._estimates[index].shape
        owner = self._owner_by_unit.get(self._unit_by_item[index])
        needs_extra_boot = self._has_started(node) and not has_same_shape  # a worker's first lab must boot anyway
        if owner is node or (owner is None and not needs_extra_boot):
            return True
        group_backlog_seconds = get_backlogs().get(self._group_of_item(index))
        if group_backlog_seconds is None:  # no running worker has a suitable lab
            return True
        boot_seconds = 0.0 if has_same_shape else self._boot_seconds
        finish_seconds_on_node = self._estimated_seconds([*self.node2pending[node], index]) + boot_seconds
        return finish_seconds_on_node < group_backlog_seconds  # taking the item beats leaving it to its group

    def _group_of_item(self, index: int) -> _WorkerGroup:  # the workers that can run it without booting a lab
        return self._owner_by_unit.get(self._unit_by_item[index]) or self._estimates[index].shape

    def _workers_by_group(self) -> dict[_WorkerGroup, tuple[WorkerController, ...]]:
        """Return each group's running workers. A worker is in two groups: its own, and that of its lab's shape."""
        workers: defaultdict[_WorkerGroup, tuple[WorkerController, ...]] = defaultdict(tuple)
        for node in self.nodes:
            if not node.shutting_down and self._has_started(node):
                workers[node] = (node,)
                workers[self._shape_by_worker[node]] += (node,)
        return workers

    def _estimate_backlogs(self) -> _Backlogs:
        """Return the backlog of each `_WorkerGroup` that has workers and pending items."""
        workers_by_group = self._workers_by_group()
        # Groups with the same workers share one backlog, such as a shape and the only worker that has such a lab.
        pending_by_workers: defaultdict[tuple[WorkerController, ...], list[int]] = defaultdict(list)
        for index in self.pending:
            if workers := workers_by_group.get(self._group_of_item(index)):
                pending_by_workers[workers].append(index)
        backlogs = {}
        for group, workers in workers_by_group.items():
            if unassigned := pending_by_workers.get(workers):
                queued = [each for node in workers for each in self.node2pending[node][1:]]  # [0] is already running
                backlogs[group] = self._estimated_seconds(unassigned + queued) / len(workers)  # assumes even sharing
        return backlogs

    def _estimated_seconds(self, indices: Iterable[int]) -> float:
        return sum(self._estimates[index].seconds for index in indices)
