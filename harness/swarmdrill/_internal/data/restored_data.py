"""Compare the data after one restore with one backup, in the light of the readings that were taken meanwhile."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.data.handover.watch import RestoreWatch
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.restore_record import RestoreRecord
from swarmdrill._internal.data.restored_copies import Original
from swarmdrill._internal.judge.database_model import DatabaseState


@dataclass(frozen=True)
class RestoredData:
    watch: RestoreWatch
    originals: Sequence[Original]
    databases: Sequence[TrackedDatabase]
    had_traffic: bool = False

    def record(self) -> RestoreRecord:
        """Return the readings so far."""
        return replace(self.watch.record(), users=self.watch.users, had_traffic=self.had_traffic)

    def add_missed_files(
        self, states: Mapping[str, DatabaseState], scans: Sequence[Scan], record: RestoreRecord
    ) -> dict[str, DatabaseState]:
        """Return the states with the missing files that existed at each restored database's recovery point."""
        restored = (each for each in self.databases if each.found.key in states and each.impact != "spared")
        times = {
            each.found.key: time for each in restored if (time := each.time_of_newest_write(states[each.found.key]))
        }
        missed: dict[str, dict[str, int]] = {key: {} for key in states}
        for original in self.originals:
            store = original.copy.store
            counts = original.count_missed_files([each for each in scans if each.copy.store == store], record, times)
            for key in filter(counts.get, counts):
                missed[key][store] = missed[key].get(store, 0) + counts[key]
        return {key: replace(state, missed_files=missed[key]) for key, state in states.items()}
