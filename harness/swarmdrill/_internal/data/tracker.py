"""Follow the data in volumes and bind mounts (stores) from each backup through the disaster to the restore.

- A copy is the live store on one node or on a share, not a backup of it. A scan lists its files in a manifest file.
- The originals are the copies that the last backup should have saved. The baseline describes them at that time.
- A marker is a file with random content, added to each original before a backup, to show which one was restored.
- A query is a command from `data.queries` in drill.yaml, whose output must survive the restore.
"""

import copy as copying
import math
import time
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath
from uuid import uuid4

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data import commands, share_loss, steady_queries
from swarmdrill._internal.data.damage.files import find_left
from swarmdrill._internal.data.damage.inflict import DataDamager
from swarmdrill._internal.data.damage.record import DamageRecord
from swarmdrill._internal.data.damage.scope import Scope
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.databases.tracker import DatabaseTracker
from swarmdrill._internal.data.destroyed_files import describe_destroyed_files
from swarmdrill._internal.data.file_changes import list_grown_files
from swarmdrill._internal.data.file_names import name_differing_files, name_left_files
from swarmdrill._internal.data.handover.readings import DataReader
from swarmdrill._internal.data.handover.watch import RestoreWatch
from swarmdrill._internal.data.hidden_files import was_restored_without_hidden_files
from swarmdrill._internal.data.inventory import require_listed_stores, take_inventory
from swarmdrill._internal.data.layouts import find_layout, find_sqlite_doubt
from swarmdrill._internal.data.locations import holder_of
from swarmdrill._internal.data.long_work import READ, reporting_progress
from swarmdrill._internal.data.manifests import (
    ReferenceManifests,
    StoreChecksums,
    read_checksums,
    summarize_manifest,
)
from swarmdrill._internal.data.nodes import Scan, Scanner, describe_originals
from swarmdrill._internal.data.provisioned_files import ProvisionedFiles, read_provisioned_files
from swarmdrill._internal.data.queried_stores import add_implied_file_checks, list_unmarked_copies
from swarmdrill._internal.data.restore_record import RestoreRecord
from swarmdrill._internal.data.restored_copies import Original
from swarmdrill._internal.data.restored_data import RestoredData
from swarmdrill._internal.data.store_archives import LabCopy
from swarmdrill._internal.data.store_tree import StoreTree
from swarmdrill._internal.data.trivial_queries import (
    have_only_backups_survived,
    mark_trivial_queries,
    may_read_copy,
)
from swarmdrill._internal.data.unused_stores import mark_unused_stores
from swarmdrill._internal.data.volume_loss import LostVolumes, VolumeLoss
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.judge.control_model import Control
from swarmdrill._internal.judge.data import compare_store, count_files, damage_kind
from swarmdrill._internal.judge.data_model import (
    MARKER_FILE,
    ON_SHARE,
    DataBaseline,
    DataState,
    FileGroup,
    NodeCopy,
    QueryResult,
    Store,
)
from swarmdrill._internal.judge.databases import check_databases
from swarmdrill._internal.judge.observation import OWN_PREFIX, Baseline, Observation
from swarmdrill._internal.judge.queries import compare_queries, find_counterpart, matches_baseline
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.lab.servers.shares import Share
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import CustomName

_Place = tuple[str, str]  # identifies a copy: (store name, location)
_DISASTER_BACKUP_NUMBER = 2  # the value of BACKUP in the steps of a custom disaster


class DataTracker:
    """Records the data before each backup, and compares the data after a restore with that `baseline`.

    A drill calls `after_provisioning`, `seed` and `start` once, `before_backup` and `after_backup` around each backup,
    and then `before_restore` and `follow`. A disaster may call `wipe` or `damage`.
    """

    def __init__(self, declared: DeclaredData, directory: Path) -> None:
        self.baseline = DataBaseline()
        self.lost_images = frozenset[str]()  # set by a disaster that destroys images
        self.lost_volumes = LostVolumes()  # set by `wipe`
        self.lost_shares: list[Share] = []  # those whose data the disaster destroyed
        self.lost_backups: Mapping[str, Sequence[str]] = {}  # by `keep` path, the machines that lost it for good
        self.databases = DatabaseTracker(declared, directory.with_name("databases"))
        self.notes: list[Message] = []  # set by `before_restore`
        self.lab_copy: LabCopy | None = None  # since the last backup
        self.has_opened_only_last_backup: Callable[[], bool] | None = None  # set while a restore is watched for that
        self._reading_seconds = 0.0
        self._declared = declared
        self._provisioned = ProvisionedFiles()
        self._jobs = frozenset[str]()  # the stack's short-lived services
        self._changed_for_backup: int | None = None  # the backup for which `change_after_restore` has run the steps
        self._damaged_databases: set[_Place] = set()
        self._scanner = Scanner((), (), declared.data.ignore, directory)  # `start` adds the stores and services
        self._original_manifests: dict[_Place, ReferenceManifests] = {}  # each original's file lists, to compare with
        self._latest_scans: Mapping[_Place, Scan] = {}
        self._wiped_places: set[_Place] = set()
        self._has_data_to_check = False  # any store or query
        self._damage: DamageRecord | None = None  # after a disaster that leaves the data in place
        self._left_paths: dict[_Place, list[str]] = {}  # of the files that it added, at the last check
        self.is_damaged = False  # set by `before_restore` if data was lost
        self._unseeded_results: Mapping[str, QueryResult] | None = None  # the queries' output before `seed` wrote data
        self._containers_before_restore = frozenset[str]()  # the ids of those that used a store when the restore began
        self._backup_scanned_at = 0.0
        self._owners_at_backup: Mapping[_Place, frozenset[str]] = {}
        self._restored: RestoredData | None = None  # from `follow` until the next backup
        self.differing_paths: dict[tuple[_Place, str], Mapping[FileGroup, list[str]]] = {}  # by original and machine

    @property
    def tree(self) -> StoreTree:
        return StoreTree.of(self.baseline.stores, self._declared)

    def after_provisioning(self, cluster: Cluster) -> None:
        """Record what the excluded bind mounts hold before `prepare` and the stacks add to them. Raises LabBroken."""
        with trace.hiding_command_output():
            self._provisioned = read_provisioned_files(self._declared, cluster)

    def seed(self, roles: MachineRoles, wait_until_stable: Callable[[], object] | None = None) -> None:
        """Run the `data.seed` steps to create the initial data. Raises UsageProblem.

        `wait_until_stable` is for tasks that have only passed their health checks so far, which may be too lenient.
        If a step fails, it is called, and the seed continues with that step.
        """
        self._read_unseeded(roles)
        for number in range(len(self._declared.data.seed)):
            try:
                commands.run_seed_step(self._declared, number, roles)
            except UsageProblem:
                if wait_until_stable is None:
                    raise
                trace.notify(message("the tasks are not stable yet"), message("the step runs again once they are"))
                wait_until_stable()
                wait_until_stable = None
                if number == 0:  # the application may have set up its database meanwhile
                    self._read_unseeded(roles)
                commands.run_seed_step(self._declared, number, roles)

    def _read_unseeded(self, roles: MachineRoles) -> None:
        data = self._declared.data
        if data.queries and (data.seed or data.change):
            with _private_read_step():
                self._unseeded_results = commands.run_queries(self._declared, roles.cluster)
        if data.seed and self._declared.lists_data:
            with _private_read_step():
                self.databases.before_seed(roles.cluster)

    def start(self, cluster: Cluster, observation: Observation) -> None:
        """Find the deployed swarm's stores. Raises UsageProblem if one that `data:` lists cannot be checked."""
        assert observation.state, "a baseline is complete"
        with trace.hiding_command_output():
            self.baseline = take_inventory(observation.state, self._declared, cluster)
        require_listed_stores(self.baseline.stores, self._declared)
        with trace.hiding_command_output():
            stores = self.databases.start(cluster, self.baseline.stores)
        stores = mark_unused_stores(stores, observation.services or {}, self._declared)
        stores = add_implied_file_checks(stores, self.databases.tracked, self._declared)
        ignores_marker = any(fnmatchcase(MARKER_FILE, each.strip("/")) for each in self._declared.data.ignore)
        self.baseline = replace(self.baseline, stores=stores, ignores_marker=ignores_marker)
        # Only long-running services count as users of a store: a short-lived task may run on any node at any time.
        services = observation.services or {}
        long_running = {name for name, each in services.items() if each.mode != "job" and not each.completed}
        long_running = {name for name in long_running if not name.startswith(OWN_PREFIX)}
        short_lived = services.keys() - long_running - {*self._declared.backup_agents}
        self._jobs = frozenset(name for name in short_lived if not name.startswith(OWN_PREFIX))
        # A store's policy says how `data:` in drill.yaml checks it: by `files`, by `query`, `excluded` or `unlisted`.
        checked_stores = [each for each in self.baseline.stores if each.compares_files or each.policy == "query"]
        self._scanner = replace(
            self._scanner,
            stores=checked_stores,
            services=long_running,
            database_files=self.databases.own_files,
            backup_agents=self._declared.backup_agents,
            roots=self.tree.roots,
        )
        self._has_data_to_check = bool(checked_stores or self._declared.data.queries or self._declared.data.databases)

    def fork(self, expected_from: DataTracker | None = None) -> DataTracker:
        """Return an independent tracker, so that an earlier backup can be restored after later ones were made.

        The expected data comes from `expected_from` (default: this tracker), and the damage so far from this tracker.
        """
        source = expected_from or self
        directory = self._scanner.manifest_directory.with_name(f"manifests-{uuid4().hex}")
        directory.mkdir(mode=0o700)
        forked = copying.copy(self)
        forked.baseline, forked._backup_scanned_at = source.baseline, source._backup_scanned_at
        forked.lab_copy = source.lab_copy
        forked._owners_at_backup = source._owners_at_backup
        forked._restored, forked.differing_paths = None, {}
        forked._left_paths = {}
        forked.databases = source.databases.fork()
        forked._scanner = replace(self._scanner, manifest_directory=directory)
        manifests = source._original_manifests  # hard-linked, because a scan deletes outdated manifests
        forked._original_manifests = {place: each.linked_into(directory) for place, each in manifests.items()}
        return forked

    def stop(self) -> None:
        """Stop checking data, after a loss that no restore will follow."""
        self.baseline = DataBaseline()
        self._scanner = replace(self._scanner, stores=())
        self._has_data_to_check = False

    def before_backup(self, roles: MachineRoles, backup_number: int, *, is_healthy: bool) -> None:
        """Add a marker file to each original, and record its files and, if the swarm `is_healthy`, the queries."""
        self._restored = self.lab_copy = None
        # The `data.change` steps make each backup's data differ from the previous one's.
        if is_healthy and backup_number != self._changed_for_backup:
            commands.run_steps(self._declared, "change", roles, backup_number)
        if not self._has_data_to_check:
            return
        self.baseline = replace(self.baseline, is_first_backup=backup_number == 1)
        with _private_read_step():
            if is_healthy:
                self.databases.stamp(roles.cluster)
                self.databases.write_to_idle(roles.cluster)
                queries = commands.record_baseline_queries(self._declared, roles.cluster, self.baseline.stores)
                self.baseline = replace(self.baseline, queries=queries, earlier=self.baseline.queries)
                if self.databases.start_writers(roles.cluster):
                    steady_queries.require_unaffected_by_writer(self._declared, roles.cluster, self.baseline)
            began = time.time()
            scans = self._mark_and_scan_originals(roles.cluster)
            self._backup_scanned_at = time.time()
            self._owners_at_backup = {place: scan.owner_ids for place, (_store, scan) in scans.items()}
            originals = describe_originals(list(scans.values()), self._scanner, roles.cluster)
            self.databases.before_backup(roles.cluster, is_healthy=is_healthy)
            self._reading_seconds = max(self._reading_seconds, time.time() - began)
        # The manifest from the previous backup shows later whether a restore brought back outdated files.
        previous = {place: each.before_last_backup for place, each in self._original_manifests.items()}
        self._original_manifests = {
            place: ReferenceManifests(
                before_last_backup=scan.manifest, before_previous_backup=previous.get(place), use=scan.use
            )
            for place, (_store, scan) in scans.items()
            if scan.manifest
        }
        self.baseline = replace(self.baseline, originals=originals, databases=self.databases.describe())

    def _mark_and_scan_originals(self, cluster: Cluster) -> dict[_Place, tuple[Store, Scan]]:
        """Add the markers, and return each original's store and scan."""
        unmarked = list_unmarked_copies(self.baseline.stores, self.databases.tracked)
        self._scanner = replace(self._scanner, unmarked=unmarked)
        self._scan(cluster, also_mark=())  # marks only the copies that a task mounts, and reveals the other originals
        stores = {place: store for store in self._scanner.stores for place in self._find_originals(store)}
        unmounted = [place for place in stores if not self._latest_scans[place].copy.services]  # no task uses them
        if any(stores[place].policy == "files" for place in unmounted):  # these originals have no marker yet
            self._scan(cluster, also_mark=unmounted)
        return {place: (stores[place], self._latest_scans[place]) for place in stores if place in self._latest_scans}

    def read_store_checksums(self) -> dict[str, StoreChecksums]:
        """Return which file contents each store has lost, as of the latest scan."""
        checksums = {}
        for store in self.baseline.stores:
            originals = [each for (name, _), each in self._original_manifests.items() if name == store.name]
            current = [scan.manifest for (name, _), scan in self._latest_scans.items() if name == store.name]
            checksums[str(store)] = read_checksums(originals, current)
        return checksums

    def require_steady_queries(self, cluster: Cluster, after_backup: Observation) -> None:
        """Raise UsageProblem if a query differs after a backup only because the application keeps writing."""
        if after_backup.data:
            with trace.hiding_command_output():
                steady_queries.require_steady(self._declared, cluster, self.baseline, after_backup.data.queries)

    def after_backup(self, cluster: Cluster | None = None) -> None:
        """Keep each original's latest manifest, to recognise the files that changed after the baseline was taken."""
        for original in self.baseline.originals:
            if self._is_same_volume(original):
                self._add_later_manifest((original.store, original.machine))
        if cluster:
            self._note_appended_files(cluster)
        if cluster and self.baseline.databases:
            with _private_read_step():
                self.databases.after_backup(cluster)
            self.baseline = replace(self.baseline, databases=self.databases.describe())

    def _note_appended_files(self, cluster: Cluster) -> None:
        """Tell the files that only grow, such as journals, from those that were rewritten with more data."""
        stores = {each.name: each for each in self._scanner.stores if each.is_listed}
        for (name, location), reference in self._original_manifests.items():
            if name in stores and reference.later_scans and (grown := [*list_grown_files(reference)]):
                with _private_read_step(), suppress(LabBroken):  # other checks report a node that does not answer
                    appended = self._scanner.find_appended(holder_of(cluster, location), stores[name], grown)
                    self._original_manifests[name, location] = replace(reference, appended=appended)

    def change_after_restore(self, roles: MachineRoles, next_backup_number: int) -> list[Reason]:
        """Run `data.change` for the next backup, which shows that the restored system accepts writes."""
        self._changed_for_backup = next_backup_number
        self._wiped_places, self._damage = set(), None
        self.lost_volumes, self.lost_shares, self.lost_backups = LostVolumes(), [], {}
        return commands.try_change_after_restore(self._declared, roles, next_backup_number)

    def wipe(self, cluster: Cluster, *, only_listed: bool = False) -> None:
        """Empty the stores under `data:` and, unless `only_listed`, all other data. Raises LabBroken."""
        loss = VolumeLoss(cluster, self._declared, self.tree, self._provisioned, self._scanner.manifest_directory)
        with trace.hiding_command_output():
            self.lost_volumes = loss.cause(only_listed=only_listed, backup_began=self._backup_scanned_at)
        stores = self.lost_volumes.stores
        self._wiped_places = {(each.name, each.location(node.name)) for each in stores for node in cluster.machines}
        self.lost_shares = share_loss.find_data_shares(self._declared, stores)

    def lose_shares(self, cluster: Cluster) -> None:
        """Empty each share that holds data, once no node uses it. Raises LabBroken."""
        self.lost_shares = share_loss.find_data_shares(self._declared, self.baseline.stores)
        share_loss.empty_shares(cluster, self.lost_shares)
        names = {each.name for each in self.lost_shares}
        self._wiped_places = {(each.name, ON_SHARE) for each in self.baseline.stores if each.share in names}

    def _place_of(self, store: str, machine: str) -> _Place:
        """Return the copy of a store that the tasks on `machine` use."""
        return store, next((each.location(machine) for each in self.baseline.stores if each.name == store), machine)

    def damage(self, roles: MachineRoles, name: str) -> None:
        """Run the custom disaster `name` on the machines. Raises UsageProblem if a step fails."""
        drill = self._declared.drill.spec  # the content of drill.yaml
        intact, began = self._read_intact_data(roles.cluster), time.time()
        key_path = "disasters", drill.disaster_names.index(CustomName(name))  # its place in drill.yaml, for errors
        commands.run_private_steps(
            self._declared, drill.custom_disasters[name], key_path, roles, _DISASTER_BACKUP_NUMBER
        )
        with _private_read_step():
            self._scan(roles.cluster)
        manifests = {place: scan.manifest for place, scan in self._latest_scans.items() if scan.manifest}
        added = self._create_damager(roles.cluster).find_additions(
            self._original_manifests, manifests, time.time() - began
        )
        self._damage = DamageRecord(intact, added)

    def damage_listed_data(self, cluster: Cluster) -> None:
        """Cause `data-damaged`. Raises LabBroken."""
        intact = self._read_intact_data(cluster)
        with trace.step("damage the data"), trace.hiding_command_output():
            self._damage = self._create_damager(cluster).damage(self._original_manifests, intact)

    def _read_intact_data(self, cluster: Cluster) -> Mapping[str, Snapshot]:
        """Keep the last manifests before a disaster, and return the last snapshots."""
        with _private_read_step():
            self._scan(cluster)
            self.after_backup()
            self._note_appended_files(cluster)
            return self.databases.read_before_disaster(cluster)

    def _create_damager(self, cluster: Cluster) -> DataDamager:
        return DataDamager(cluster, self._scanner, Scope(self.tree, self.databases.tracked))

    def listed_paths(self) -> list[str]:
        """Return the paths of the stores listed under `data:`. On a new machine, only the restore may fill them."""
        return [each.path for each in self.baseline.stores if each.is_listed and each.path]

    def before_restore(self, roles: MachineRoles) -> DataBaseline:
        """Assess the damage. Return the baseline, flagging what cannot prove a restore as `survived` or `trivial`."""
        results: Mapping[str, QueryResult] = {}
        self._restored = None
        new_names = {old: new for new, (old, _address) in roles.predecessors.items()}
        unfinished_starts = self.databases.wait_after_disaster(roles.cluster, new_names)
        if self._has_data_to_check:
            with _private_read_step():
                self._scan(roles.cluster)
                results = commands.run_queries(self._declared, roles.cluster, self.baseline.stores)
                damaged = self.databases.before_restore(roles.cluster, new_names, self._damage)
            self._describe_databases_for_restore(roles, new_names)
            self._damaged_databases = {
                self._place_of(store, each.machine) for each in damaged for store in each.stores or ("",)
            }
            self.baseline = replace(self.baseline, databases=self.databases.describe())
        scans = self._latest_scans.values()
        self._containers_before_restore = frozenset(id_ for scan in scans for id_ in scan.owner_ids)
        # Pair each baseline query with its current result, even if its task has moved to a replacement machine.
        old_name_by_new = {new: old for new, (old, _address) in roles.predecessors.items()}
        baseline = Baseline(Observation({}), former=old_name_by_new, data=self.baseline)  # for the pairing only
        current = {key: find_counterpart(key, results, baseline) for key in self.baseline.queries}
        # Find what the disaster changed: first the queries' output, then each store's copies.
        comparable = {key: old for key, old in self.baseline.queries.items() if not old.problem and current[key]}
        changed_queries = [old for key, old in comparable.items() if not matches_baseline(old, current[key])]
        surviving_machines: dict[str, tuple[str, ...]] = {}  # by store, the machines whose original is still in place
        for store in self._scanner.stores:
            originals = self.baseline.original_copies(store)
            survivors = [each for each in originals if self._assess_survival(store, each, roles, changed_queries)]
            if survivors:
                surviving_machines[store.name] = tuple(each.machine for each in survivors)
        assessed = replace(self.baseline, survived=surviving_machines, lost_images=tuple(sorted(self.lost_images)))
        self.is_damaged = any(map(assessed.destroyed_copies, assessed.stores)) or bool(
            changed_queries or self._damaged_databases or self.databases.has_added_objects
        )
        if self._damage and self._damage.is_built_in:
            assessed = replace(assessed, damaged_files=self._damage.count_files_by_store())
            if not self._damaged_databases and not any(self._damage.damaged_files.values()):
                raise LabBroken(
                    message(
                        "data-damaged found nothing to damage, so any restore would pass. Add lasting files or rows "
                        "with data.seed, and list each database in data.databases."
                    )
                )
        wiped = {name for name, _ in self._wiped_places}
        only_backups_survived = not self._damage and have_only_backups_survived(assessed, self._declared, wiped)
        assessed, self.notes = mark_trivial_queries(
            assessed, current, self._unseeded_results, only_backups_survived=only_backups_survived
        )
        self.notes[:0] = [*self.lost_volumes.notes, *unfinished_starts]
        return assessed

    def _describe_databases_for_restore(self, roles: MachineRoles, new_names: Mapping[str, str]) -> None:
        """Note what the disaster did to each database, and which services may write to it."""
        databases = self.databases.readable
        servers = {each.found.task.service for each in databases if not each.found.sqlite}
        for each in databases:
            service = each.found.task.service
            mounting = (self._writers_of(copy) for copy in self.baseline.originals if copy.store in each.stores)
            # Any service may connect to a server. If there is none, the application runs in the server's container.
            connecting = {*self._scanner.services} - servers or {service}
            each.clients = (
                self._without_agents({service}.union(*mounting)) if each.found.sqlite else frozenset(connecting)
            )
            is_wiped = any(self._place_of(store, each.machine) in self._wiped_places for store in each.stores)
            if is_wiped or each.location(new_names.get(each.machine, each.machine)) in roles.replacement_names:
                each.impact = "erased"
            else:
                each.impact = "damaged" if self._damage else "spared"

    def _writers_of(self, copy: NodeCopy) -> frozenset[str]:
        """Return the services that mount a copy writable. A job had no task when the copy was scanned."""
        declared = (each.service for each in self._declared.mounts if each.name == copy.store and not each.read_only)
        return self._without_agents(copy.services).difference(copy.readers) | self._jobs.intersection(declared)

    def _without_agents(self, services: Collection[str]) -> frozenset[str]:
        return frozenset(services).difference(self._scanner.backup_agents) or frozenset(services)

    def create_restore_reader(self, roles: MachineRoles) -> DataReader | None:
        """Return what reads the data during the restore; None if there is nothing to read."""
        if not self._original_manifests and not self.databases.readable:
            return None
        directory = self._scanner.manifest_directory.with_name(f"readings-{uuid4().hex}")
        new_names = {old: new for new, (old, _address) in roles.predecessors.items()}
        scanner = replace(self._scanner, manifest_directory=directory)
        return DataReader(roles.cluster, scanner, self.databases.readable, new_names, self._jobs, self._reading_seconds)

    def follow(self, watch: RestoreWatch) -> None:
        """From now on, judge the data with the readings of this restore."""
        self._restored = RestoredData(
            watch, self.list_originals(), self.databases.readable, had_traffic=bool(self._declared.data.traffic)
        )

    @property
    def restore_record(self) -> RestoreRecord | None:
        return self._restored.record() if self._restored else None

    def list_originals(self) -> list[Original]:
        return [
            Original(each, reference, self._writers_of(each))
            for each in self.baseline.originals
            if (reference := self._original_manifests.get((each.store, each.machine)))
        ]

    def find_destroyed_files(self, cluster: Cluster) -> tuple[Message, ...]:
        """Describe the stores that have lost files since the last backup, even if Docker is stopped."""
        with _private_read_step():
            return tuple(describe_destroyed_files(cluster, self._scanner, self.list_originals()))

    def name_differences(self, checkpoint: Checkpoint) -> list[Message]:
        """Name the files and keys behind the findings of the last check. The result must stay out of reports."""
        return [
            *name_differing_files(checkpoint, self.differing_paths),
            *name_left_files(self._left_paths),
            *self.databases.name_differing_keys(checkpoint),
        ]

    def _assess_survival(
        self, store: Store, original: NodeCopy, roles: MachineRoles, changed_queries: Collection[QueryResult]
    ) -> bool:
        """Return whether a copy is in place before the restore, because the disaster spared it or the lab put it back.

        Also keep the latest manifest of a spared or damaged copy, for the comparison after the restore.
        """
        place = store.name, original.machine
        new_name_by_old = {old: new for new, (old, _address) in roles.predecessors.items()}
        current_machine = new_name_by_old.get(original.machine, original.machine)
        if store.is_anonymous and not self._is_same_volume(original):  # it vanished with its task
            return False
        if current_machine in roles.replacement_names or place in self._wiped_places:  # the disaster destroyed the copy
            if place in self._original_manifests:
                self._original_manifests[place] = replace(self._original_manifests[place], was_emptied=True)
            return self._is_supplied_by_lab(store, original.machine, current_machine)
        if self._damage and self._is_copy_damaged(store, original.machine, changed_queries):
            if place in self._original_manifests:  # remember what the damaged copy looked like
                manifest = self._latest_scans[place].manifest
                is_empty = manifest is not None and not summarize_manifest(manifest).file_count
                self._original_manifests[place] = replace(
                    self._original_manifests[place], after_damage=manifest, was_emptied=is_empty
                )
            return False
        self._add_later_manifest(place)
        return True

    def _is_copy_damaged(self, store: Store, machine: str, changed_queries: Collection[QueryResult]) -> bool:
        """Whether the disaster changed the copy's files or database, or the output of a query that may read it."""
        if self._damage and self._damage.is_built_in:  # any other change is the application's
            place = store.name, machine
            return bool(self._damage.damaged_files.get(place)) or place in self._damaged_databases
        # `compare` excuses writes after `tasks_created_at` as the application's. With infinity, none is excused.
        scan = replace(self._latest_scans[store.name, machine], tasks_created_at=math.inf)
        file_groups = self._compare_copy(scan).files.get(machine, ())  # files that were changing anyway are excused
        has_changed_query = any(may_read_copy(query, store, machine) for query in changed_queries)
        return (
            has_changed_query or (store.name, machine) in self._damaged_databases or any(map(damage_kind, file_groups))
        )

    def create_reader(self, cluster: Cluster) -> Callable[[Observation], DataState]:
        """Return the function that reads the data while the drill waits for the swarm to recover."""
        # At most one entry: the last result, if it showed no damage, under the ids of the tasks that were running then.
        undamaged_cache: dict[frozenset[str], DataState] = {}

        def read(observation: Observation) -> DataState:
            task_ids = frozenset(task.id for each in (observation.services or {}).values() for task in each.running)
            # While service discovery fails (for up to a minute), the wait goes on anyway, so skip the slow read.
            if observation.discovery and task_ids in undamaged_cache:  # `discovery` is the error, if any
                return undamaged_cache[task_ids]
            state = self._read(cluster)
            baseline = Baseline(observation, data=replace(self.baseline, survived={}))  # as if every copy was destroyed
            current = replace(observation, data=state)
            results = [each for store in self._scanner.stores for each in compare_store(store, baseline, current)]
            results += compare_queries(None, baseline, current)
            results += check_databases(
                baseline if self.databases.is_restored else Baseline(observation, data=self.baseline), current
            )
            undamaged_cache.clear()
            # The checks yield only failures and `NotChecked` notes. Optional notes alone mean that there is no damage.
            if all(isinstance(each, NotChecked) and not each.required for each in results):
                undamaged_cache[task_ids] = state
            return state

        return read

    def _read(self, cluster: Cluster) -> DataState:
        """Compare every copy with the originals, and run the queries. Raises LabBroken."""
        if not self._has_data_to_check:
            return DataState()
        with _private_read_step():
            record = self.restore_record  # first, so that it has no later reading
            self._scan(cluster)
            scans = list(self._latest_scans.values())
            copies = tuple(self._compare_copy(each, record) for each in scans)
            queries = commands.run_queries(self._declared, cluster, self.baseline.stores)
            databases = self.databases.read(cluster, record)
            if not self._restored or not record:
                return DataState(copies, queries, databases)
            databases = self._restored.add_missed_files(databases, scans, record)
            watch = self._restored.watch
            delays = tuple(watch.describe_delays())
            state = DataState(copies, queries, databases, tuple(watch.unwatched), delays=delays, control=Control())
            opened_only_last_backup = bool(self.has_opened_only_last_backup and self.has_opened_only_last_backup())
            return replace(state, opened_only_last_backup=opened_only_last_backup)

    def _scan(self, cluster: Cluster, also_mark: Collection[_Place] | None = None) -> None:
        """List each copy's files into `_latest_scans`, after deleting manifests that no comparison needs.

        Unless `also_mark` is None, first add a marker to those copies and all mounted ones, if their policy is "files".
        """
        if not self._scanner.stores:
            return
        needed = set[Path | None]()
        for each in self._original_manifests.values():
            needed |= {each.before_last_backup, each.before_previous_backup, each.after_damage, *each.later_scans}
        for path in {*self._scanner.manifest_directory.glob("*")} - needed:
            path.unlink()
        scans = self._scanner.scan_all(cluster, also_mark)
        self._latest_scans = {(each.copy.store, each.copy.machine): each for each in scans}

    def _compare_copy(self, scan: Scan, record: RestoreRecord | None = None) -> NodeCopy:
        """Compare a scanned copy with each original. Set `late` if its data arrived after its tasks had started."""
        layouts = {}
        lacks_hidden_files = False
        files = {}  # by the node of the original, because a restore may move the data to any node
        for original in self.list_originals() if scan.manifest else ():
            store, node = original.copy.store, original.copy.machine
            if store == scan.copy.store:
                self.differing_paths[(store, node), scan.copy.machine] = paths = original.compare(scan, record)
                files[node] = tuple(paths)
                layouts[node] = find_layout(original.reference, scan)
                if record and any(group.kind == "marker" and group.content != "same" for group in paths):
                    lacks_hidden_files |= was_restored_without_hidden_files(original.reference, scan, record)
        # Data is late if a container that uses it predates the restore, or started before the marker was restored.
        has_unrestarted_task = bool(scan.owner_ids & self._containers_before_restore)
        is_late = has_unrestarted_task or summarize_manifest(scan.manifest).marker_created_at >= scan.started_at
        databases = (each for each in self.databases.tracked if each.found.sqlite and scan.copy.store in each.stores)
        sqlite_names = {PurePosixPath(each.found.sqlite).name for each in databases}
        return replace(
            scan.copy,
            files=files,
            layouts=layouts,
            lacks_hidden_files=lacks_hidden_files,
            left_files=self._count_left_files(scan, record),
            late=scan.copy.late or is_late,
            sqlite_doubt=find_sqlite_doubt(scan, sqlite_names, is_late=scan.copy.late or is_late),
        )

    def _count_left_files(self, scan: Scan, record: RestoreRecord | None) -> int:
        place = scan.copy.store, scan.copy.machine
        if not self._damage or not record or not scan.manifest:
            return 0
        manifests = [each.manifests[place] for each in record.readings if place in each.manifests]
        self._left_paths[place] = find_left(self._damage.added_files.get(place, {}), [*manifests, scan.manifest])
        return len(self._left_paths[place])

    def _find_originals(self, store: Store) -> list[_Place]:
        """Return the copies that a backup should save: those in use or unreadable, or else all that exist."""
        copies = {place: scan.copy for place, scan in self._latest_scans.items() if scan.copy.store == store.name}
        copies = {place: each for place, each in copies.items() if each.machine == store.location(each.machine)}
        used = [place for place, each in copies.items() if each.services or each.error]
        if not used:
            return [place for place, each in copies.items() if each.exists]
        return [place for place in copies if place in used or self._is_filled_through_outer_store(store, place)]

    def _is_filled_through_outer_store(self, store: Store, place: _Place) -> bool:
        """Whether a copy has files on a node where tasks mount only the listed store around it."""
        outer = self.tree.enclosing(store)
        outer_scan = self._latest_scans.get((outer.name, place[1])) if outer and outer.policy == "files" else None
        has_writer = outer_scan and self._writers_of(outer_scan.copy)
        return bool(has_writer and summarize_manifest(self._latest_scans[place].manifest).file_count)

    def _is_same_volume(self, original: NodeCopy) -> bool:
        """Whether the latest scan found this copy. An anonymous volume is gone once its task has been replaced."""
        scan = self._latest_scans.get((original.store, original.machine))
        return scan is not None and scan.copy.volume == original.volume

    def _add_later_manifest(self, place: _Place) -> None:
        if (manifests := self._original_manifests.get(place)) and (latest := self._latest_scans[place].manifest):
            scan = self._latest_scans[place]
            if not manifests.later_scans and scan.owner_ids.isdisjoint(self._owners_at_backup.get(place, ())):
                manifests = replace(manifests, restarted_at=scan.started_at)
            self._original_manifests[place] = replace(
                manifests,
                later_scans=(*manifests.later_scans, latest),
                seconds=time.time() - self._backup_scanned_at,
                kept_running=scan.owner_ids == self._owners_at_backup.get(place),
            )

    def _is_supplied_by_lab(self, store: Store, old_machine: str, new_machine: str) -> bool:
        """Whether the lab itself put a destroyed copy back: as a backup destination, or intact by provisioning."""
        file_groups = self._compare_copy(self._latest_scans[store.name, new_machine]).files.get(old_machine, ())
        drill = self._declared.drill.spec
        is_checked_bind = (store.kind == "bind" or bool(store.share)) and store.is_listed and not store.unsupported
        # `keep` in drill.yaml lists the paths that hold backups.
        is_in_keep = any(PurePosixPath(store.path).is_relative_to(path) for path in drill.keep)
        is_backup_destination = is_in_keep and drill.returns_backup and not is_checked_bind
        return is_backup_destination or (count_files(file_groups) > 0 and not any(map(damage_kind, file_groups)))


@contextmanager
def _private_read_step() -> Iterator[None]:
    """Report the body as one step, and hide its commands' output, which may contain the user's data."""
    progress = reporting_progress(READ, message("comparing files and rows"))
    with trace.step("read the data"), trace.hiding_command_output(), trace.polling(), progress:
        yield
