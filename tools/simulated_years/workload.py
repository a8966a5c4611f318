"""Simulate the stores of a healthy system, as each night's backup has them."""

import random
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta

from swarmdrill._internal.commands.verify.history.records import Part, StoreSize, Unit

NIGHTS = 365
# Month and day. With the weekends, they make breaks of three, four and about ten days.
_HOLIDAYS = {(1, 1), (3, 26), (3, 29), (5, 17), (8, 30), (10, 4), *((12, day) for day in range(24, 32))}
_MEGABYTE = 10**6


@dataclass(frozen=True)
class Backup:
    time: datetime
    stores: list[StoreSize]


def is_working_day(day: date) -> bool:
    return day.weekday() < 5 and (day.month, day.day) not in _HOLIDAYS


def simulate_year(seed: int) -> list[Backup]:
    """Return a year of backups from a random first day. Each is made at night, and has the day before."""
    chance = random.Random(seed)
    first = datetime(2027, 1, 1, 3, tzinfo=UTC) + timedelta(days=chance.randrange(365))
    times = [first + timedelta(days=night, minutes=chance.uniform(-40, 40)) for night in range(NIGHTS)]
    days = [time.date() - timedelta(days=1) for time in times]
    databases = zip(_shop(days, chance), _office(days, chance), strict=True)
    files = zip(_uploads(days, chance), _logs(days, chance), _certificates(days, chance), strict=True)
    return [
        Backup(time, [shop, office, *uploads, *logs, *certificates])
        for time, (shop, office), (uploads, logs, certificates) in zip(times, databases, files, strict=True)
    ]


def as_database(name: str, rows_by_table: Mapping[str, int], version: object) -> StoreSize:
    parts = {table: Part(rows, f"{table} {rows}") for table, rows in rows_by_table.items()}
    return StoreSize(name, Unit.ROWS, sum(rows_by_table.values()), parts=parts, fingerprints=(str(version),))


def _as_files(name: str, files: int, size: float, version: object) -> list[StoreSize]:
    return [
        StoreSize(name, Unit.FILES, files, fingerprints=(str(version),)),
        StoreSize(name, Unit.BYTES, int(size), files=files),
    ]


def _shop(days: list[date], chance: random.Random) -> Iterator[StoreSize]:
    """Yield a database of 100 tables that is in use every day, but less so on days off."""
    lasting = {f"lookup{number}": 10 ** chance.uniform(0, 4) for number in range(50)}
    growing = {f"growing{number}": 10 ** chance.uniform(2, 6) for number in range(33)}
    growth = {table: rows * chance.uniform(0.0005, 0.01) for table, rows in growing.items()}
    steady = {f"steady{number}": 10 ** chance.uniform(3, 5) for number in range(10)}
    sessions, weekend_share = 10 ** chance.uniform(2.5, 4.5), chance.uniform(0.2, 0.8)
    purge_day, months_kept = chance.randint(1, 28), chance.choice((1, 3, 12))
    events, backlog = [500] * (30 * months_kept), 0.0
    migration = chance.choice(days[20:])
    for day in days:
        load = 1.0 if is_working_day(day) else weekend_share
        for table in growing:
            growing[table] += growth[table] * load * chance.uniform(0.5, 1.5)
        events.append(int(600 * load * chance.uniform(0.8, 1.2)))
        if day.day == purge_day:
            events = events[-30 * months_kept :]
        backlog = chance.uniform(2000, 20000) if chance.random() < 0.02 else backlog * chance.choice((0, 0, 0.5))
        if day == migration:
            del lasting["lookup0"]
            lasting["merged"] = lasting.pop("lookup1") + lasting.pop("lookup2")
            growing["growing0"] *= 0.6
        rows = lasting | growing
        rows |= {table: level * chance.gauss(1, 0.01) for table, level in steady.items()}
        rows["sessions"] = sessions * load * chance.lognormvariate(0, 0.15)
        rows["tokens"] = sessions / 4 * load * chance.lognormvariate(0, 0.15)
        rows["carts"] = sessions / 2 * chance.lognormvariate(0, 0.1)
        rows["locks"], rows["leases"] = chance.randrange(20), chance.randrange(150)
        rows["queue"] = backlog + chance.expovariate(1 / 60)
        rows["events"] = sum(events)
        yield as_database("shop", {table: int(count) for table, count in rows.items()}, version=day)


def _office(days: list[date], chance: random.Random) -> Iterator[StoreSize]:
    """Yield a database that nobody uses on days off."""
    invoices = 2000
    for day in days:
        invoices += chance.randint(1, 30) if is_working_day(day) else 0
        yield as_database("office", {"invoices": invoices, "users": 40}, version=invoices)


def _uploads(days: list[date], chance: random.Random) -> Iterator[list[StoreSize]]:
    files, version, share_of_days = chance.randint(300, 20000), 0, chance.uniform(0.3, 1)
    for day in days:
        if is_working_day(day) and chance.random() < share_of_days:
            files += chance.randint(-3, 20)
            version += 1
        yield _as_files("uploads", files, files * _MEGABYTE, version)


def _logs(days: list[date], chance: random.Random) -> Iterator[list[StoreSize]]:
    """Yield the logs of five programs. They are rotated each week, and four compressed generations are kept."""
    current, rotated, rotation_day = 0.0, [5.0] * 4, chance.randrange(7)
    for day in days:
        if day.weekday() == rotation_day:
            current, rotated = 0.0, [*rotated[1:], current / 10]
        current += chance.uniform(5, 15) * (1 if is_working_day(day) else 0.3)
        yield _as_files("logs", 25, (current + sum(rotated)) * _MEGABYTE, version=day)


def _certificates(days: list[date], chance: random.Random) -> Iterator[list[StoreSize]]:
    """Yield some certificates, each of which is renewed after 60 days."""
    offsets = [chance.randrange(60) for _ in range(chance.randint(1, 8))]
    for night in range(len(days)):
        renewals = sum((night + offset) // 60 for offset in offsets)
        yield _as_files("certificates", 2 * len(offsets), 4000 * len(offsets), renewals)
