"""Assigns scenarios to parallel workers one by one; those of one shape go to one worker, so that few labs boot."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadScheduling
from xdist.workermanage import WorkerController

from swarmdrill.fleet import units as fleet_units
from swarmdrill.fleet.units import Expected
from swarmdrill.pytestplugin.session import Elsewhere

# What decides who needs no boot for an item: the owner of its unit, else its shape.
_Group = WorkerController | str


class UnitScheduling(LoadScheduling):
    """xdist's scheduler for `--dist=load`, which chooses the next item for each worker.

    Assign the worker's own unit first (`units.units`); then an unstarted unit; then the end of another worker's unit.
    The last two may need another lab: assign them only where they end earlier on this worker than on the others.

    A worker has two items, or is told that no more come: xdist 3.9 begins an item only when it knows the next one
    (remote.py). A node id that is not in `expected` has the usual shape and takes no time.
    """

    def __init__(
        self,
        config: pytest.Config,
        log: Producer,
        expected: Callable[[], Mapping[str, Expected]],
        boot: float,
        others: Elsewhere | None = None,
    ) -> None:
        """`expected` is asked when all workers have collected; `boot` is the seconds that a lab takes to boot.

        `others` are the hosts that the workers are on, None where they are on this one.
        """
        super().__init__(config, log)
        self._ask = expected
        self._boot = boot
        self._others = others
        self._expected: list[Expected] = []
        self._unit: dict[int, int] = {}  # by item, in the order of the plan
        self._left: dict[int, list[int]] = {}  # `pending` by unit, in the order of the plan
        self._number_left = 0
        self._owner: dict[int, WorkerController] = {}  # of the units that are begun and have items left
        self._shape: dict[WorkerController, str] = {}

    def schedule(self) -> None:
        """Begin when all workers have collected the same, or go on when another has joined."""
        begins = self.collection is None
        super().schedule()
        if begins and self.collection:
            self._begin(self.collection)

    def _begin(self, collection: list[str]) -> None:
        known = self._ask()
        self._expected = [known.get(nodeid, Expected()) for nodeid in collection]
        units = fleet_units.units(self._expected, len(self.nodes), self._boot)
        self._unit = {index: number for number, unit in enumerate(units) for index in unit}
        self.pending[:] = self._unit
        for node in self.nodes:
            self._deal(node)
        # The worker with the longest item chooses last: its second item waits the longest.
        for node in reversed(self.nodes):
            self.check_schedule(node)

    def _send_tests(self, node: WorkerController, num: int) -> None:
        """Send nothing: xdist would send as many items to each worker, whatever they are."""

    def check_schedule(self, node: WorkerController, duration: float = 0) -> None:  # noqa: ARG002  (xdist names it)
        """Give the worker its next item, or tell it that there is none."""
        while not node.shutting_down and len(self.node2pending[node]) < 2:
            if not self._deal(node):
                node.shutdown()

    def remove_node(self, node: WorkerController) -> str | None:
        """Give the unit of a worker that ended to others. Returns the node id that it died of, or None.

        Where its whole host is gone, it did not die of what it was at: that goes to others too.
        """
        self._owner = {unit: owner for unit, owner in self._owner.items() if owner is not node}
        if self._others is None or not self._others.is_lost(node):
            return super().remove_node(node)
        left = self.node2pending.pop(node)
        if self.collection is None:  # nothing is dealt yet
            return None
        if left and not self._others.begins_again(node, self.collection[left[0]]):
            del left[0]
        self.pending[:0] = left
        for each in self.nodes:
            self.check_schedule(each)
        return None

    def _deal(self, node: WorkerController) -> bool:
        """Send the worker its next item. Returns False where it should get none."""
        if self._is_spare(node) and any(not (each.shutting_down or self._is_spare(each)) for each in self.nodes):
            return False
        self._take_back()
        index = self._choose(node)
        if index is None:
            return False
        self._take(node, index)
        self._shape[node] = self._expected[index].shape
        self.node2pending[node].append(index)
        node.send_runtest_some([index])
        return True

    def _choose(self, node: WorkerController) -> int | None:
        """The worker's next item, None where it should get none.

        Spare workers join one by one, and none waits for another. Each begins with the longest item. It gets a second
        one only where two longer ones stay for each spare worker that is still to come.
        """
        if self._is_spare(node) and (coming := self._spares_after(node)):
            longest = sorted(self.pending, key=lambda index: -self._expected[index].seconds)
            return next(iter(longest[2 * coming :] if node in self._shape else longest), None)
        waits = cache(self._waits)
        return next((index for index in self._choices(node) if self._is_worth(node, index, waits)), None)

    def _spares_after(self, node: WorkerController) -> int:
        """How many other spare workers will ask for their first item. xdist replaces one that dies before."""
        spares = self._others.spares() if self._others else ()
        return sum(not (each is node or each.shutting_down or each in self._shape) for each in spares)

    def _is_spare(self, node: WorkerController) -> bool:
        return self._others is not None and self._others.is_spare(node)

    def _take_back(self) -> None:
        """Sort `pending` into its units where it has grown: xdist adds to it without saying so."""
        if self._number_left != len(self.pending):
            waiting = set(self.pending)
            self._left, self._number_left = {}, len(self.pending)
            for index, unit in self._unit.items():
                if index in waiting:
                    self._left.setdefault(unit, []).append(index)

    def _take(self, node: WorkerController, index: int) -> None:
        """Strike the item off. The first worker that takes from a unit owns it."""
        unit = self._unit[index]
        self.pending.remove(index)
        self._number_left -= 1
        self._left[unit].remove(index)
        self._owner.setdefault(unit, node)
        if not self._left[unit]:
            del self._left[unit], self._owner[unit]

    def _choices(self, node: WorkerController) -> Iterator[int]:
        """The items that are left, in the order in which the worker should take them."""
        for unit in sorted(unit for unit, owner in self._owner.items() if owner is node):
            yield from self._left[unit]
        for unit, indices in self._left.items():
            if unit not in self._owner:
                yield from indices
        for unit in sorted((unit for unit, owner in self._owner.items() if owner is not node), reverse=True):
            yield from reversed(self._left[unit])

    def _is_worth(self, node: WorkerController, index: int, waits: Callable[[], Mapping[_Group, float]]) -> bool:
        """Whether the item ends earlier on this worker than where others do it on the labs that they have."""
        fits = self._shape.get(node) == self._expected[index].shape
        owner = self._owner.get(self._unit[index])
        if owner is node or (owner is None and (fits or node not in self._shape)):
            return True
        if (otherwise := waits().get(self._group(index))) is None:
            return True
        return self._seconds([*self.node2pending[node], index]) + (0.0 if fits else self._boot) < otherwise

    def _group(self, index: int) -> _Group:
        return self._owner.get(self._unit[index]) or self._expected[index].shape

    def _waits(self) -> dict[_Group, float]:
        """The seconds until the workers that need no boot have done each group; without groups that have no worker."""
        alike: defaultdict[_Group, list[WorkerController]] = defaultdict(list)
        for node in self.nodes:
            if not node.shutting_down and node in self._shape:
                alike[node].append(node)
                alike[self._shape[node]].append(node)
        workers = {group: frozenset(nodes) for group, nodes in alike.items()}
        left: defaultdict[frozenset[WorkerController], list[int]] = defaultdict(list)
        for index in self.pending:
            if others := workers.get(self._group(index)):
                left[others].append(index)
        found = {}
        for group, nodes in alike.items():
            if indices := left.get(workers[group]):
                # Each of them is inside its first item; the worker that asks begins its first one now.
                dealt = [each for node in nodes for each in self.node2pending[node][1:]]
                found[group] = self._seconds(indices + dealt) / len(nodes)
        return found

    def _seconds(self, indices: Iterable[int]) -> float:
        return sum(self._expected[index].seconds for index in indices)
