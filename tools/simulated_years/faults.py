"""Define the faults that the comparison must catch. Each changes a store from its first bad night on."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from simulated_years.workload import as_database
from swarmdrill._internal.commands.verify.history.baseline import Comparison
from swarmdrill._internal.commands.verify.history.records import SizeRuling, StoreSize


@dataclass(frozen=True)
class Fault:
    """`damage` gets the healthy store, that of the last good night, and the number of bad nights so far.

    Only the `ruling`, or the loss of a table whose name starts with `table`, counts as a report of it.
    """

    name: str
    store: str
    damage: Callable[[StoreSize, StoreSize, int], StoreSize]
    table: str = ""
    ruling: SizeRuling = SizeRuling.SHRUNK
    nights_to_catch: int = 1

    def select(self, stores: Sequence[StoreSize]) -> StoreSize:
        return next(store for store in stores if store.name == self.store)

    def is_reported(self, comparison: Comparison) -> bool:
        if self.table:
            return any(part.name.startswith(self.table) for part in comparison.losses)
        if self.ruling is SizeRuling.FROZEN:  # a loss on the same night would decide the ruling
            return any("stopped changing" in alarm for alarm in comparison.alarms)
        return comparison.sizes[0].ruling is self.ruling


def _with_share(store: StoreSize, tables: Sequence[str], share: float | None) -> StoreSize:
    rows = {name: part.rows for name, part in (store.parts or {}).items()}
    for table in tables:
        healthy_rows = rows.pop(table)
        if share is not None:
            rows[table] = int(healthy_rows * share)
    return as_database(store.name, rows, store.fingerprints[0])


def _cut(name: str, store: str, table: str, share: float | None) -> Fault:
    return Fault(name, store, lambda healthy, *_: _with_share(healthy, [table], share), table)


def _drop(name: str, prefix: str, chosen: slice) -> Fault:
    """Return the loss of some of the tables with this prefix, which are counted from the oldest."""

    def damage(healthy: StoreSize, last_good: StoreSize, _: int) -> StoreSize:
        lasting = [table for table in last_good.parts or {} if table in (healthy.parts or {})]
        tables = [table for table in lasting if table.startswith(prefix) and (last_good.parts or {})[table].rows]
        return _with_share(healthy, tables[chosen], None)

    return Fault(name, "metrics", damage, prefix)


def _freeze(name: str, store: str, nights: int) -> Fault:
    return Fault(name, store, lambda _, last_good, __: last_good, ruling=SizeRuling.FROZEN, nights_to_catch=nights)


FAULTS = (
    _cut("a lost table", "shop", "lookup9", None),
    _cut("an emptied large table", "office", "invoices", 0),
    _cut("an emptied table of 40 rows", "office", "users", 0),
    _cut("all but one of 40 rows", "office", "users", 1 / 40),
    _cut("an emptied table of 3 rows", "office", "signing_keys", 0),
    _cut("a fifth of a steady table", "shop", "steady0", 0.8),
    _cut("a fifth of a growing table", "office", "invoices", 0.8),
    _drop("the current month's partition", "orders_", slice(-1, None)),
    _drop("a chunk in the middle", "_hyper_1_", slice(10, 11)),
    _drop("the three oldest chunks", "_hyper_1_", slice(3)),
    _drop("three tenants' schemas", "tenant_", slice(3)),
    Fault("a fifth of the files", "uploads", lambda store, *_: replace(store, amount=int((store.amount or 0) * 0.8))),
    Fault(
        "1 % of a table each night",
        "shop",
        lambda store, _, nights: _with_share(store, ["steady0"], 0.99**nights),
        table="steady0",
        nights_to_catch=30,
    ),
    _freeze("a frozen busy database", "shop", 30),
    _freeze("a frozen office database", "office", 30),
    _freeze("frozen uploads", "uploads", 60),
)
LONGEST_TRIAL = 4 * 60 + 40  # nights
