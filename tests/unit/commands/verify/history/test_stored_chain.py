"""A signed chain that revision 0ec8969a wrote carries on, without what that revision learned from unproven nights.

Its 24 nights merge the dated tables into two parts. These things happened:

- A third of the uploads were missing on night 2, which was reported, and on night 5, which passed.
- `invoices` was empty on night 3, which was reported, and on night 6, which passed.
- The uploads stood still from night 7 to night 15, which was reported from night 12 on.
- `events` was cleaned up on night 9, with --accept-size.
"""

import tarfile
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from simulated_years.replay import Chain
from swarmdrill._internal.agent.protocol import Table
from swarmdrill._internal.commands.verify.drill.sizes import group_tables
from swarmdrill._internal.commands.verify.history.records import StoreSize, Unit
from swarmdrill._internal.commands.verify.history.sealing import Seal
from swarmdrill._internal.commands.verify.history.store import read_history

KEY = Ed25519PrivateKey.from_private_bytes(bytes(range(32)))
FIRST_NEW_NIGHT = 24


@pytest.fixture
def chain(tmp_path):
    with tarfile.open(Path(__file__).with_name("chain_with_merged_tables.tar.xz")) as archive:
        archive.extractall(tmp_path, filter="data")
    history = read_history(tmp_path, KEY.public_key())
    assert (len(history.runs), history.problems, history.unverified) == (FIRST_NEW_NIGHT, [], frozenset())
    return Chain(dict(sorted(history.runs.items(), key=lambda item: item[1].issued)))


def judge(chain, night=FIRST_NEW_NIGHT, *, files=1595, version=None, accept=(), **changes):
    """Return the alarms and the lines of the private log. A table that `changes` gives None is missing."""
    rows = {"invoices": 20_000 + night, "users": 85, "events": 40_000, "orders_2027_01": 1000 + 100 * night}
    rows |= {f"orders_2026_{month:02}": 50_000 for month in range(1, 13)}
    rows |= {f"log_202701{day:02}": 5000 + day % 3 * 60 for day in range(night + 1, night + 6)}
    tables = []
    for name, count in (rows | changes).items():
        if count is not None:
            tables.append(Table(f"table shop.{name}", count, f"table shop.{name} {count}"))
    total, parts = sum(table.rows for table in tables), group_tables(tables, tables)
    stores = [
        StoreSize("app_db", Unit.ROWS, total, parts=parts, fingerprints=(str(night),)),
        StoreSize("app_uploads", Unit.FILES, files, fingerprints=(str(version or night),)),
    ]
    time, seal = datetime(2026, 12, 1, 3, tzinfo=UTC) + timedelta(days=night), Seal(KEY)
    comparison = chain.accept(time, [*map(seal.apply, stores)], accept)
    return comparison.alarms, [*comparison.list_lost_parts(seal.open_name)]


def test_healthy_night_passes_and_the_rotation_then_needs_one_acceptance(chain):
    assert judge(chain) == ([], [])
    assert judge(chain, 25)[1] == ["app_db: table shop.log_20270125: vanished, before: 5060"]
    assert judge(chain, 25, accept=["app_db"]) == judge(chain, 26) == ([], [])


@pytest.mark.parametrize(
    ("table", "part"),
    [("orders_2026_07", "orders_*"), ("orders_2027_01", "orders_*"), ("log_20270127", "log_*"), ("users", "users")],
)
def test_table_that_is_lost_on_the_first_new_night_is_reported(chain, table, part):
    for _ in range(2):
        (line,) = judge(chain, **{table: None})[1]
        assert line.startswith(f"app_db: table shop.{part}: ")
    assert judge(chain) == ([], [])


@pytest.mark.parametrize("rows", [0, 15_000])
def test_emptied_table_that_had_become_usual_is_reported_again(chain, rows):
    assert judge(chain, invoices=rows)[0] == ["database app_db has shrunk"]


def test_missing_files_that_had_become_usual_are_reported_again(chain):
    assert judge(chain, files=997)[0] == ["app_uploads has shrunk"]


def test_reported_standstill_has_not_raised_the_limit(chain):
    alarms = [judge(chain, night, version=23, accept=["app_db"])[0] for night in range(24, 29)]
    assert ["app_uploads has stopped changing" in night for night in alarms] == [False] * 4 + [True]
