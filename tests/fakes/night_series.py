"""Judge a short series of one store's nights, without a lab."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from simulated_years.replay import Chain
from swarmdrill._internal.agent.protocol import Table
from swarmdrill._internal.commands.verify.drill.sizes import group_tables
from swarmdrill._internal.commands.verify.history.records import SizeRules, StoreSize, Unit

FIRST_NIGHT = datetime(2027, 1, 5, 3, tzinfo=UTC)
ACCEPT = None  # in a series: the last backup is judged again, with --accept-size
_NO_RULES = SizeRules()
_MARKS = {"first": ".", "usual": ".", "exempt": ".", "accepted": "a", "shrunk": "S", "vanished": "V", "frozen": "F"}


def judge(
    series: Sequence[StoreSize | list[StoreSize] | None],
    interval: timedelta = timedelta(days=1),
    rules: SizeRules = _NO_RULES,
) -> str:
    """Return a mark for each run. A store in a list is a new night that runs with --accept-size."""
    chain, time, stores, marks = Chain(), FIRST_NIGHT - interval, list[StoreSize](), ""
    for entry in series:
        if entry is not None:
            time, stores = time + interval, entry if isinstance(entry, list) else [entry]
        accepted = () if isinstance(entry, StoreSize) else (stores[0].name,)
        marks += _MARKS[chain.judge(time, stores, replace(rules, accepted=accepted)).sizes[0].ruling]
    return marks


def database(**rows: int) -> StoreSize:
    """Return a database whose large table keeps the whole above half of its size."""
    tables = [Table(name, count, f"{name} {count}") for name, count in {"large": 10**6, **rows}.items()]
    return StoreSize("db", Unit.ROWS, sum(table.rows for table in tables), parts=group_tables(tables, tables))


def table(*counts: int) -> list[StoreSize]:
    return [database(orders=count) for count in counts]


def files(*counts: int, unit: Unit = Unit.FILES) -> list[StoreSize]:
    return [StoreSize("uploads", unit, count) for count in counts]


def contents(versions: Iterable[str]) -> list[StoreSize]:
    return [StoreSize("uploads", Unit.FILES, 9, fingerprints=(version,)) for version in versions]
