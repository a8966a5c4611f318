"""Judge simulated years night by night, with and without faults, as `verify --drill` does."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime

from simulated_years.faults import Fault
from simulated_years.workload import Backup, is_working_day
from swarmdrill._internal.commands.verify.history.baseline import Comparison, compare_with_earlier
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRules, StoreSize
from swarmdrill._internal.commands.verify.history.store import History
from swarmdrill._internal.commands.verify.report import BackupVerdict

RETURNS = (2, 7, 30)  # the good nights between one occurrence of a fault and the next
_NO_RULES = SizeRules()


@dataclass
class Chain:
    """The runs of one drill, the oldest first."""

    runs: dict[str, PastRun] = field(default_factory=dict)

    def judge(self, time: datetime, stores: Sequence[StoreSize], rules: SizeRules = _NO_RULES) -> Comparison:
        """Add a run that has restored these stores from a backup of that time."""
        run = PastRun(name="drill", verdict=BackupVerdict.GOOD, issued=time, backup="copy", sizes=stores)
        comparison = compare_with_earlier(run, self.runs, rules, History(self.runs, frozenset(), []))
        verdict = BackupVerdict.UNKNOWN if comparison.to_accept else BackupVerdict.GOOD
        self.runs[str(len(self.runs))] = replace(run, verdict=verdict, sizes=comparison.sizes)
        return comparison

    def accept(self, time: datetime, stores: Sequence[StoreSize], names: Sequence[str]) -> Comparison:
        return self.judge(time, stores, SizeRules(accepted=tuple(names)))

    def until(self, time: datetime) -> Chain:
        return Chain({digest: run for digest, run in self.runs.items() if run.issued < time})


@dataclass
class JudgedYears:
    backups: Sequence[Backup]
    chain: Chain = field(default_factory=Chain)
    alarms: list[Comparison] = field(default_factory=list)  # for each night, before anything was accepted

    def count_false_alarms(self, nights: slice) -> int:
        return sum(bool(comparison.to_accept) for comparison in self.alarms[nights])


def judge_healthy_years(backups: Sequence[Backup], *, on_working_days: bool = False) -> JudgedYears:
    """The operator accepts each alarm that morning, or else reads the mail only on working days."""
    years = JudgedYears(backups)
    for backup in backups:
        comparison = years.chain.judge(backup.time, backup.stores)
        years.alarms.append(comparison)
        if comparison.to_accept and (not on_working_days or is_working_day(backup.time.date())):
            years.chain.accept(backup.time, backup.stores, comparison.to_accept)
    return years


def plant_fault(fault: Fault, years: JudgedYears, first_bad_night: int) -> list[int | None]:
    """Return, for each occurrence, the bad nights up to the first that reports the fault; None if none does.

    The operator repairs the fault once it is reported, accepts only false alarms, and the fault returns.
    The list ends with the first occurrence that is missed.
    """
    chain = years.chain.until(years.backups[first_bad_night].time)
    backups = iter(years.backups[first_bad_night:])
    last_good = fault.select(years.backups[first_bad_night - 1].stores)
    delays: list[int | None] = []
    for good_nights in (*RETURNS, 0):
        delays.append(None)
        for count in range(1, fault.nights_to_catch + 1):
            backup = next(backups)
            damaged = [fault.damage(fault.select(backup.stores), last_good, count)]
            comparison = chain.judge(backup.time, damaged)
            if fault.is_reported(comparison):
                delays[-1] = count
                break
            if comparison.to_accept:
                chain.accept(backup.time, damaged, comparison.to_accept)
        else:
            break
        for _ in range(good_nights):
            backup = next(backups)
            last_good = fault.select(backup.stores)
            if names := chain.judge(backup.time, [last_good]).to_accept:
                chain.accept(backup.time, [last_good], names)
    return delays
