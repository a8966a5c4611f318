"""Keeps a drill's data baseline up to date, and reads the data for each observation."""

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path, PurePosixPath

from swarmdrill.base import trace
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.drill.data import commands
from swarmdrill.drill.data.declared import Declared
from swarmdrill.drill.data.inventory import take_inventory
from swarmdrill.drill.data.manifests import Reference, compare
from swarmdrill.drill.data.nodes import Scan, Scanner
from swarmdrill.drill.stage.cast import Cast
from swarmdrill.judge.data import compare_store, count_files, fault_of
from swarmdrill.judge.data_model import DataBaseline, DataState, NodeCopy, Store
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.results import NotChecked
from swarmdrill.swarm.cluster import Cluster

# A store's name and a node's.
_Place = tuple[str, str]


class DataTracker:
    """Follows the data through a drill. Without volumes or bind mounts, it never contacts a node.

    A disaster that destroys images names them in `lost_images`.
    """

    def __init__(self, declared: Declared, directory: Path) -> None:
        self.baseline, self.lost_images = DataBaseline(), frozenset[str]()
        self._declared, self._scanner = declared, Scanner((), (), declared.data.ignore, directory)
        self._references: dict[_Place, Reference] = {}
        self._latest: Mapping[_Place, Scan] = {}
        self._wiped: set[_Place] = set()

    def seed(self, cast: Cast) -> None:
        """Run the seed steps. Raises UsageProblem."""
        commands.run_steps(self._declared, "seed", cast, 0)

    def start(self, cluster: Cluster, seen: Observation) -> None:
        """Find the stores of the deployed swarm. Raises UsageProblem if a listed one cannot be checked."""
        assert seen.state, "a baseline is complete"
        with trace.private():
            self.baseline = take_inventory(seen.state, self._declared, cluster)
        for store in self.baseline.stores:
            if store.policy == "files" and (why := store.unsupported):
                raise UsageProblem(said("The files of {name} cannot be checked: {why}", name=store.name, why=why))
        # A short-lived task runs on any node, at any time.
        lasting = {name for name, each in (seen.services or {}).items() if each.mode != "job" and not each.completed}
        stores = [each for each in self.baseline.stores if each.is_compared or each.policy == "query"]
        self._scanner = replace(self._scanner, stores=stores, services=lasting)

    def stop(self) -> None:
        """Check no more data, after a loss that no restore will follow."""
        self.baseline, self._scanner = DataBaseline(), replace(self._scanner, stores=())

    def before_backup(self, cast: Cast, number: int, *, is_healthy: bool) -> None:
        """Change the data, plant markers and record the baseline. A damaged swarm gets no change steps or queries."""
        if not self._scanner.stores:
            return
        if is_healthy:
            commands.run_steps(self._declared, "change", cast, number)
        with _reading():
            if is_healthy:
                queries = commands.baseline_queries(self._declared, cast.cluster)
                self.baseline = replace(self.baseline, queries=queries, earlier=self.baseline.queries)
            self._scan(cast.cluster, marked=())
            places = {place: store for store in self._scanner.stores for place in self._originals(store)}
            unused = [place for place in places if not self._latest[place].copy.services]
            if any(places[each].policy == "files" for each in unused):
                self._scan(cast.cluster, unused)
        self._references = {
            place: Reference(manifest, self._references[place].before if place in self._references else None)
            for place in places
            if (manifest := self._latest[place].manifest)
        }
        self.baseline = replace(self.baseline, originals=tuple(self._latest[place].copy for place in places))

    def after_backup(self) -> None:
        """Learn from the latest observation which files changed during the backup."""
        for place in self._references:
            self._note_changes(place)

    def wipe(self, cluster: Cluster) -> None:
        """Empty every local volume, and the bind mounts that `data:` requires. Raises LabBroken."""
        local = (each for each in self.baseline.stores if not each.unsupported)
        stores = [each for each in local if each.kind == "volume" or each.policy in ("files", "query")]
        with trace.private():
            failed = cluster.on_each(lambda each: self._scanner.wipe(each, stores, cluster.clock), cluster.machines)
        if names := sorted({name for several in failed.values() for name in several}):
            raise LabBroken(said("These volumes could not be emptied: {names:,}", names=names))
        self._wiped = {(store.name, machine) for store in stores for machine in failed}

    def before_restore(self, cast: Cast) -> DataBaseline:
        """Return the baseline for a restore that is about to begin, with the copies that need none."""
        if self._scanner.stores:
            with _reading():
                self._scan(cast.cluster)
        successors = {old: new for new, (old, _) in cast.former.items()}
        survived: dict[str, tuple[str, ...]] = {}
        for store in self._scanner.stores:
            for old in (each.machine for each in self.baseline.originals_of(store)):
                new = successors.get(old, old)
                is_untouched = new not in cast.rebuilt and (store.name, old) not in self._wiped
                if is_untouched:
                    self._note_changes((store.name, old))
                if is_untouched or self._is_supplied(store, old, new):
                    survived[store.name] = (*survived.get(store.name, ()), old)
        return replace(self.baseline, survived=survived, lost_images=tuple(sorted(self.lost_images)))

    def reader(self, cluster: Cluster) -> Callable[[Observation], DataState]:
        """Return the function that reads the data during one recovery wait."""
        intact: dict[frozenset[str], DataState] = {}

        def read(seen: Observation) -> DataState:
            tasks = frozenset(task.id for each in (seen.services or {}).values() for task in each.running)
            # Discovery can take a minute to heal, and no observation passes until it has.
            if seen.discovery and tasks in intact:
                return intact[tasks]
            found = self._read(cluster)
            baseline, now = Baseline(seen, data=replace(self.baseline, survived={})), replace(seen, data=found)
            results = (each for store in self._scanner.stores for each in compare_store(store, baseline, now))
            intact.clear()
            if all(isinstance(each, NotChecked) and not each.required for each in results):
                intact[tasks] = found
            return found

        return read

    def _read(self, cluster: Cluster) -> DataState:
        """Compare every copy with the originals, and run the queries. Raises LabBroken."""
        if not self._scanner.stores:
            return DataState()
        with _reading():
            self._scan(cluster)
            copies = tuple(self._compared(each) for each in self._latest.values())
            return DataState(copies, commands.run_queries(self._declared, cluster))

    def _scan(self, cluster: Cluster, marked: Collection[_Place] | None = None) -> None:
        needed = {path for each in self._references.values() for path in (each.before, each.earlier, *each.later)}
        for path in {*self._scanner.directory.glob("*")} - needed:
            path.unlink()
        found = cluster.on_each(
            lambda machine: self._scanner.scan(
                machine, None if marked is None else [store for store, node in marked if node == machine.name]
            ),
            cluster.machines,
        )
        self._latest = {(each.copy.store, name): each for name, scans in found.items() for each in scans}

    def _compared(self, scan: Scan) -> NodeCopy:
        files = {
            node: compare(reference, scan.manifest, scan.tasks_created)
            for (store, node), reference in self._references.items()
            if store == scan.copy.store and scan.manifest
        }
        return replace(scan.copy, files=files)

    def _originals(self, store: Store) -> list[_Place]:
        copies = {place: each.copy for place, each in self._latest.items() if place[0] == store.name}
        used = [place for place, each in copies.items() if each.services or each.error]
        return used or [place for place, each in copies.items() if each.exists]

    def _note_changes(self, place: _Place) -> None:
        if (reference := self._references.get(place)) and (manifest := self._latest[place].manifest):
            self._references[place] = replace(reference, later=(*reference.later, manifest))

    def _is_supplied(self, store: Store, old: str, new: str) -> bool:
        """Whether the lab put a destroyed copy back itself, through `keep` or by provisioning the node."""
        groups = self._compared(self._latest[store.name, new]).files.get(old, ())
        is_kept = any(map(PurePosixPath(store.path).is_relative_to, self._declared.drill.drill.keep))
        return is_kept or (count_files(groups) > 0 and not any(map(fault_of, groups)))


@contextmanager
def _reading() -> Iterator[None]:
    with trace.step("read the data"), trace.private(), trace.polling():
        yield
