"""The measuring of restored databases and files."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from swarmdrill._internal.agent.protocol import Reading, Table
from swarmdrill._internal.commands.verify.drill.readings import ListedFile
from swarmdrill._internal.commands.verify.drill.sizes import SizeReader, sum_by_directory
from swarmdrill._internal.commands.verify.history.records import Unit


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


def test_directories_are_summed_down_to_the_third_level():
    files = [ListedFile(name, 10, 0) for name in ("/top", "/a/one", "/a/b/c/d/two")]
    assert sum_by_directory(files, Unit.FILES) == {"a/": 2, "a/b/": 1, "a/b/c/": 1}
    assert sum_by_directory(files, Unit.BYTES)["a/"] == 20
