"""A database that changed after its early reading is hashed again."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from swarmdrill._internal.agent.protocol import Reading, Table
from swarmdrill._internal.commands.verify.drill.sizes import SizeReader


@pytest.mark.parametrize(
    ("hashed", "amount", "fingerprints"),
    [(Reading(tables=[Table("table orders", 500, "digest")]), 500, 1), (Reading(problem="unavailable"), None, 0)],
)
def test_database_is_measured_only_if_it_could_be_hashed(hashed, amount, fingerprints):
    found = SimpleNamespace(name="app_db", key="db", engine="postgresql", sqlite="", is_listed=True, task=Mock())
    reader = Mock(cluster=SimpleNamespace(machines=[]))
    reader.locate_copies.return_value, reader.locate_files.return_value = {}, []
    reader.find_databases.return_value = [found]
    reader.read_database.side_effect = [Reading(tables=[Table("table orders", 500)]), hashed]
    early = SimpleNamespace(has_tables=lambda _: True, find_tables=lambda *_: None)
    (size,) = SizeReader(reader, early, Mock()).read({}, ())
    assert (size.amount, len(size.fingerprints)) == (amount, fingerprints)
