"""Define the faults that the comparison must catch. Each changes a store from its first bad night on."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from simulated_years.workload import as_database
from swarmdrill._internal.commands.verify.history.records import StoreSize


@dataclass(frozen=True)
class Fault:
    """`damage` gets the healthy store, that of the last good night, and the number of bad nights so far."""

    name: str
    store: str
    damage: Callable[[StoreSize, StoreSize, int], StoreSize]
    nights_to_catch: int = 1


def _with_share(store: StoreSize, table: str, share: float | None) -> StoreSize:
    rows = {name: part.rows for name, part in (store.parts or {}).items()}
    healthy_rows = rows.pop(table)
    if share is not None:
        rows[table] = int(healthy_rows * share)
    return as_database(store.name, rows, store.fingerprints)


FAULTS = (
    Fault("a lost table", "shop", lambda store, *_: _with_share(store, "lookup9", None)),
    Fault("a fifth of a steady table", "shop", lambda store, *_: _with_share(store, "steady0", 0.8)),
    Fault("a fifth of a growing table", "office", lambda store, *_: _with_share(store, "invoices", 0.8)),
    Fault("a fifth of the files", "uploads", lambda store, *_: replace(store, amount=int((store.amount or 0) * 0.8))),
    Fault("1 % of a table each night", "shop", lambda store, _, n: _with_share(store, "steady0", 0.99**n), 30),
    Fault("a frozen busy database", "shop", lambda _, last_good, __: last_good, 30),
    Fault("a frozen office database", "office", lambda _, last_good, __: last_good, 30),
    Fault("frozen uploads", "uploads", lambda _, last_good, __: last_good, 60),
)
