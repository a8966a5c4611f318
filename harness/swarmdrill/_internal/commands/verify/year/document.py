"""Render the page that shows a manager or an auditor the last year of `verify --drill`. It is not signed."""

import statistics
import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.history import baseline, latest_runs
from swarmdrill._internal.commands.verify.history.records import Unit
from swarmdrill._internal.commands.verify.history.starts import Start, read_starts
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.commands.verify.year import charts
from swarmdrill._internal.commands.verify.year.nights import Gap, Night, find_gaps, group_by_drill, read_chain
from swarmdrill._internal.reports import owned_files, signature, templates
from swarmdrill._internal.reports.result_chain import Chain

# It loads only on POSIX systems.
lazy from swarmdrill._internal.base import directories

PAGE_FILE = "verifications.html"
_MISSED, _ACCEPTED, _CHANGED = "missed", "accepted", "changed"
# The sign and words of each kind of night by its CSS class, the worst first.
_KINDS = {
    BackupVerdict.FAILED.value: ("✗", message("failed")),
    BackupVerdict.UNKNOWN.value: ("?", message("unknown")),
    _ACCEPTED: ("!", message("good, with data accepted without proof")),
    _CHANGED: ("*", message("good, after a change was accepted")),
    BackupVerdict.GOOD.value: ("✓", message("good")),
    _MISSED: ("\N{EN DASH}", message("no result")),
}


@dataclass(frozen=True)
class _DrillYear:
    nights: Sequence[Night]
    gaps: Sequence[Gap]
    counts: Counter[str]  # by kind of night
    calendar: charts.Calendar
    figures: Sequence[tuple[Message, Message]]
    time_charts: Sequence[charts.Chart]
    size_charts: Sequence[charts.Chart]
    undecided_since: datetime | None  # the start of a later run that has no result

    @property
    def open_gap(self) -> Gap | None:
        """The missed nights since the latest result."""
        return self.gaps[-1] if self.gaps and self.gaps[-1].after == self.nights[-1].issued else None


def write_page(file: Path, reports: Path, key: Ed25519PublicKey, option: str = "--reports-dir") -> None:
    """Show the results that `key` has signed. Raises UsageProblem, which suggests `option`, for a foreign file.

    If the page cannot be written, as on a full disk, the earlier one is removed: it may show a pass as the latest.
    """
    owned_files.require_own_html(file, option)
    file = file.resolve()  # a link to the page stays a link
    try:
        page = render(read_chain(reports, key), signature.key_id(key), datetime.now(UTC), [*read_starts(reports)])
        write = Path.write_bytes if sys.platform == "win32" else directories.write_atomically
        write(file, page.encode(errors="backslashreplace"))
    except BaseException:
        file.unlink(missing_ok=True)
        raise


def render(chain: Chain[Night], key_id: str, now: datetime, starts: Sequence[Start] = ()) -> str:
    environment = templates.create_environment("swarmdrill._internal.commands.verify.year", "page", current_language())
    certificate_templates = templates.create_environment("swarmdrill._internal.commands.certify.certificate", "page")
    standings = latest_runs.find_standings(chain.results).values()
    drills = []
    for nights in group_by_drill(chain.results, now):
        drills.append(_summarize(nights, now, _find_undecided_start(nights, standings, starts)))
    return environment.get_template("year.html").render(
        drills=drills,
        chain=chain,
        key_id=key_id,
        now=now,
        kinds=_KINDS,
        kind_of=_classify,
        frame=charts,
        format_time=templates.format_time,
        format_hours=_format_hours,
        format_seconds=_format_seconds,
        style=certificate_templates.get_template("style.css"),
    )


def _classify(night: Night) -> str:
    if night.verdict is BackupVerdict.GOOD and night.accepted_changes and not night.accepted:
        return _CHANGED
    return _ACCEPTED if night.accepted else night.verdict.value


def _find_undecided_start(
    nights: Sequence[Night], standings: Collection[latest_runs.Standing], starts: Iterable[Start]
) -> datetime | None:
    """Return when the latest run began that follows these nights and has no result."""
    times = []
    for start in starts:
        if any(run in nights for run in latest_runs.select_superseded(start, standings)):
            times.append(start.began)
    return max(times, default=None)


def _summarize(nights: Sequence[Night], now: datetime, undecided_since: datetime | None) -> _DrillYear:
    gaps = [*find_gaps(nights, now)]
    counts = Counter(map(_classify, nights))
    counts[_MISSED] = sum(gap.nights for gap in gaps)
    period = (nights[0].issued, max(nights[-1].issued, now))
    measures = (
        (message("Age of the data"), _read(nights, lambda night: night.age_hours), _format_hours),
        (message("Recovery time"), _read(nights, lambda night: night.recovery_seconds), _format_seconds),
    )
    figures, time_charts = [], []
    for title, readings, describe in measures:
        if values := [reading.value for reading in readings]:
            median, highest = describe(statistics.median(values)), describe(max(values))
            figures.append((title, message("median {median}, highest {highest}", median=median, highest=highest)))
            time_charts.append(charts.plot(title, readings, period, describe))
    calendar = charts.lay_out_calendar(_describe_days(nights, gaps))
    size_charts = [*_plot_sizes(nights, period)]
    return _DrillYear(nights, gaps, counts, calendar, figures, time_charts, size_charts, undecided_since)


def _read(nights: Sequence[Night], measure: Callable[[Night], float | None]) -> list[charts.Reading]:
    readings = []
    for night in nights:
        if (value := measure(night)) is not None:
            readings.append(charts.Reading(night.issued, value, _classify(night)))
    return readings


def _describe_days(nights: Sequence[Night], gaps: Sequence[Gap]) -> dict[date, tuple[str, str]]:
    """Return each date's tooltip and kind. Of several runs on one date, the worst counts."""
    kinds_by_day = defaultdict[date, set[str]](set)
    for gap in gaps:
        for time in gap.times:
            kinds_by_day[time.astimezone(UTC).date()].add(_MISSED)
    for night in nights:
        kinds_by_day[night.issued.astimezone(UTC).date()].add(_classify(night))
    days: dict[date, tuple[str, str]] = {}
    for day, kinds in kinds_by_day.items():
        worst = next(kind for kind in _KINDS if kind in kinds)
        days[day] = (message("{name}: {why}", name=day.isoformat(), why=_KINDS[worst][1]), worst)
    return days


def _plot_sizes(nights: Sequence[Night], period: tuple[datetime, datetime]) -> Iterator[charts.Chart]:
    series = defaultdict[tuple[str, Unit], list[charts.Reading]](list)
    titles = {}
    for night in nights:
        for size in night.sizes:
            if size.amount is not None:
                series[size.name, size.unit].append(charts.Reading(night.issued, size.amount, _classify(night)))
                titles[size.name, size.unit] = baseline.label_store(size)
    for (name, unit), readings in series.items():
        title = message("{name}: {why}", name=titles[name, unit], why=baseline.label_unit(unit))
        yield charts.plot(title, readings, period, _format_bytes if unit is Unit.BYTES else baseline.format_amount)


def _format_hours(hours: float) -> Message:
    return message("{hours} h", hours=baseline.format_amount(hours))


def _format_seconds(seconds: float) -> Message:
    return message("{seconds:.0f} s", seconds=seconds)


def _format_bytes(size: float) -> str:
    for unit, factor in (("TB", 1e12), ("GB", 1e9), ("MB", 1e6), ("kB", 1e3)):
        if size >= factor:
            return f"{baseline.format_amount(size / factor)} {unit}"
    return f"{size:.0f} B"
