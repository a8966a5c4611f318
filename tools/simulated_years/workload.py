"""Simulate the stores of a healthy system, as each night's backup has them."""

import random
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta

from swarmdrill._internal.agent.protocol import Table
from swarmdrill._internal.commands.verify.drill.sizes import group_tables
from swarmdrill._internal.commands.verify.history.records import StoreSize, Unit

YEAR = 365  # nights
# Month and day. With the weekends, they make breaks of three, four and about ten days.
_HOLIDAYS = {(1, 1), (3, 26), (3, 29), (5, 17), (8, 30), (10, 4), *((12, day) for day in range(24, 32))}
_MEGABYTE = 10**6


@dataclass(frozen=True)
class Backup:
    time: datetime
    stores: list[StoreSize]


def is_working_day(day: date) -> bool:
    return day.weekday() < 5 and (day.month, day.day) not in _HOLIDAYS


def simulate(seed: int, nights: int) -> list[Backup]:
    """Return the backups from a random first day. Each is made at night, and has the day before."""
    chance = random.Random(seed)
    first = datetime(2027, 1, 1, 3, tzinfo=UTC) + timedelta(days=chance.randrange(365))
    times = [first + timedelta(days=night, minutes=chance.uniform(-40, 40)) for night in range(nights)]
    days = [time.date() - timedelta(days=1) for time in times]
    databases = zip(_shop(days, chance), _office(days, chance), _metrics(days, chance), strict=True)
    files = zip(_uploads(days, chance), _logs(days, chance), _certificates(days, chance), strict=True)
    return [
        Backup(time, [*rows, *uploads, *logs, *certificates])
        for time, rows, (uploads, logs, certificates) in zip(times, databases, files, strict=True)
    ]


def as_database(name: str, rows_by_table: Mapping[str, int], version: object) -> StoreSize:
    tables = [Table(table, rows, f"{table} {rows}") for table, rows in rows_by_table.items()]
    parts = group_tables(tables, tables)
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
    migrations = {chance.choice(days[start + 20 : start + YEAR]): start // YEAR for start in range(0, len(days), YEAR)}
    for day in days:
        load = 1.0 if is_working_day(day) else weekend_share
        for table in growing:
            growing[table] += growth[table] * load * chance.uniform(0.5, 1.5)
        events.append(int(600 * load * chance.uniform(0.8, 1.2)))
        if day.day == purge_day:
            events = events[-30 * months_kept :]
        backlog = chance.uniform(2000, 20000) if chance.random() < 0.02 else backlog * chance.choice((0, 0, 0.5))
        if (year := migrations.get(day)) is not None:
            del lasting[f"lookup{10 + year}"]
            lasting[f"merged{year}"] = lasting.pop(f"lookup{20 + year}") + lasting.pop(f"lookup{30 + year}")
            growing[f"growing{year}"] *= 0.6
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
    """Yield a database that nobody uses on days off. Most of its tables are small, and some are often empty."""
    invoices, users, invitations = 2000, 40, list[date]()
    unused_until = chance.choice(days)
    for day in days:
        if is_working_day(day):
            invoices += chance.randint(1, 30)
            users += chance.choices((-1, 0, 1), (1, 40, 1))[0]
            invitations = [sent for sent in invitations if day - sent < timedelta(days=7)]
            invitations += [day] * (chance.random() < 0.15)
        rows = {"invoices": invoices, "users": users, "signing_keys": 3, "invitations": len(invitations)}
        if day < unused_until:
            rows["unused"] = 0
        yield as_database("office", rows, version=invoices)


def _metrics(days: list[date], chance: random.Random) -> Iterator[StoreSize]:
    """Yield a database with daily and weekly chunks as TimescaleDB names them, monthly partitions and tenants."""
    chunks: dict[str, tuple[date, int]] = {}  # each with the day on which it is dropped, and its rows
    orders: dict[str, int] = {}
    tenants, days_kept = chance.randint(10, 30), chance.choice((14, 31))
    for number, day in enumerate([days[0] - timedelta(days=ago) for ago in range(400, 0, -1)] + days):
        chunks = {name: chunk for name, chunk in chunks.items() if day < chunk[0]}
        chunks[f"_hyper_1_{2 * number}_chunk"] = (day + timedelta(days=days_kept), int(chance.gauss(5000, 300)))
        if day.weekday() == 3:
            chunks[f"_hyper_2_{2 * number + 1}_chunk"] = (day + timedelta(days=60), int(chance.gauss(900, 50)))
        month = f"orders_{day:%Y_%m}"
        orders[month] = orders.get(month, 0) + chance.randint(100, 300)
        orders = dict([*orders.items()][-13:])
        if day >= days[0]:
            tenants += chance.random() < 0.02
            rows = {name: count for name, (_, count) in chunks.items()} | orders
            rows |= {f"tenant_{100_000 + tenant}.users": 20 + 7 * tenant for tenant in range(tenants)}
            yield as_database("metrics", rows, version=day)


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
