"""`compat/moves.json` is frozen, and everything that it names still exists."""

import hashlib
import inspect
import pkgutil
import re

import pytest

from swarmdrill.compat.loader import TABLE, moves

DIGEST = "45403ee4eb5fc76ca7cfd2c5439a8743fb1ea87c8bc3afd1f120264a6972f408"


def test_table_is_unchanged():
    assert hashlib.sha256(TABLE.read_bytes()).hexdigest() == DIGEST, "keep the name instead of adding an alias"


def has_member(owner, name):
    if hasattr(owner, name) or any(name in inspect.get_annotations(each) for each in owner.__mro__):
        return True
    sources = (inspect.getsource(each) for each in owner.__mro__ if each.__module__.startswith("swarmdrill."))
    return any(re.search(rf"\bself\.{name}\b", source) for source in sources)


def test_every_aliased_member_exists():
    for place, renamed in moves()["members"].items():
        owner = pkgutil.resolve_name(f"swarmdrill.{place}")
        assert [name for name in renamed.values() if not has_member(owner, name)] == [], place


@pytest.mark.parametrize(("released", "current"), moves()["files"].items())
def test_schema_is_package_data_of_its_old_package(released, current):
    directory, _, name = released.rpartition("/")
    package = f"swarmdrill.{directory.replace('/', '.')}"
    assert pkgutil.get_data(package, name) == pkgutil.get_data("swarmdrill", current)
