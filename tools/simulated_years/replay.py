"""Judge a simulated year night by night, with and without faults."""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from simulated_years.faults import Fault
from simulated_years.workload import Backup, is_working_day
from swarmdrill._internal.commands.verify.history.baseline import rule_on_anomalies
from swarmdrill._internal.commands.verify.history.records import SizeRuling, Unit
from swarmdrill._internal.commands.verify.history.rules import Night, find_anomalies

_PASSES = (SizeRuling.FIRST, SizeRuling.USUAL, SizeRuling.ACCEPTED)


@dataclass
class JudgedYear:
    nights: dict[tuple[str, Unit], list[Night]] = field(default_factory=lambda: defaultdict(list))
    alarms: list[set[str]] = field(default_factory=list)  # for each night, the stores that were not proven

    @property
    def false_alarms(self) -> int:
        return sum(map(bool, self.alarms))


def judge_healthy_year(backups: Sequence[Backup]) -> JudgedYear:
    """The operator reads alarms on working days only, and then adds `--accept-size` to the next run."""
    year = JudgedYear()
    accepted: set[str] = set()
    for backup in backups:
        alarms = set()
        for store in backup.stores:
            earlier = year.nights[store.name, store.unit]
            ruling = rule_on_anomalies(find_anomalies(earlier, Night(backup.time, store)))
            ruling = SizeRuling.ACCEPTED if store.name in accepted else ruling
            earlier.append(Night(backup.time, replace(store, ruling=ruling)))
            if ruling not in _PASSES:
                alarms.add(store.name)
        year.alarms.append(alarms)
        accepted = alarms if is_working_day(backup.time.date()) else set()
    return year


def count_nights_to_catch(fault: Fault, year: JudgedYear, first_bad_night: int) -> int | None:
    """Return the number of bad nights up to the first that is not proven; None if it takes too long."""
    healthy = next(nights for (name, _), nights in year.nights.items() if name == fault.store)
    earlier = healthy[:first_bad_night]
    last_good = earlier[-1].store
    for count, night in enumerate(healthy[first_bad_night : first_bad_night + fault.nights_to_catch], start=1):
        store = fault.damage(night.store, last_good, count)
        ruling = rule_on_anomalies(find_anomalies(earlier, Night(night.time, store)))
        if ruling not in _PASSES and (night.store.ruling in _PASSES or fault.nights_to_catch == 1):
            return count
        earlier.append(Night(night.time, replace(store, ruling=ruling)))
    return None
