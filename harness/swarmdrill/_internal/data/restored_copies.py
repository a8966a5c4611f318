"""Compare the copies of the stores after a restore with their originals, in the light of the restore's readings."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.data import file_changes
from swarmdrill._internal.data.manifests import ReferenceManifests, group_files
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.restore_record import RestoreRecord
from swarmdrill._internal.data.restore_timeline import Timeline
from swarmdrill._internal.judge.data_model import FileGroup, NodeCopy


@dataclass(frozen=True)
class Original:
    """A copy at the last backup. `writers` are the application's services that mounted it."""

    copy: NodeCopy
    reference: ReferenceManifests
    writers: frozenset[str]

    def _select(self, record: RestoreRecord, machine: str) -> tuple[list[Path], Timeline]:
        place = self.copy.store, machine
        return record.manifests_of(place, self.writers, "erased" if self.reference.was_emptied else "damaged")

    def compare(self, scan: Scan, record: RestoreRecord | None) -> dict[FileGroup, list[str]]:
        """Return the groups of a copy's files, each with the paths of those that differ."""
        assert scan.manifest, "the copy was read"
        changes = {}
        if record:
            manifests, timeline = self._select(record, scan.copy.machine)
            if manifests:  # an anonymous volume has none
                changes = file_changes.find_changes(self.reference, [*manifests, scan.manifest], timeline)
            else:
                changes = file_changes.find_changes_without_readings(self.reference, scan.manifest)
        return group_files(self.reference, scan.manifest, scan.tasks_created_at, changes)

    def count_missed_files(
        self, scans: Sequence[Scan], record: RestoreRecord, times: Mapping[str, float]
    ) -> dict[str, int]:
        """Count the files that were created during the backup before each of the `times`, and are on no node."""
        manifests = [each.manifest for each in scans if each.manifest]
        manifests += [path for each in scans for path in self._select(record, each.copy.machine)[0]]
        created = [*file_changes.list_missed_files(self.reference, manifests)] if times else []
        return {key: sum(each < time for each in created) for key, time in times.items()}
