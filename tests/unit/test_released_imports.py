"""Released import paths resolve to the code that replaced them."""

import subprocess
import sys
from importlib import import_module

import pytest

from swarmdrill.compat.moves import MODULES, NAMES


def test_every_released_path_and_name_resolves():
    for old, new in MODULES.items():
        released, current = import_module(f"swarmdrill.{old}"), import_module(f"swarmdrill.{new}")
        assert old in NAMES or released is current
        assert current.__spec__.name == f"swarmdrill.{new}"
    for old, names in NAMES.items():
        assert [name for name in names if not hasattr(import_module(f"swarmdrill.{old}"), name)] == []


def test_a_module_that_never_existed_is_still_an_error():
    with pytest.raises(ModuleNotFoundError):
        import_module("swarmdrill.certify.upgrades.nothing")


def test_current_paths_do_not_load_the_compatibility_package():
    code = "import sys, swarmdrill.certify.run, swarmdrill.upgrade.run; sys.exit('swarmdrill.compat' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code]).returncode == 0


def test_renamed_upgrade_methods_work_under_their_released_names():
    moves = import_module("swarmdrill.certify.upgrades.moves")
    roster = moves.Roster(1, 1)
    assert roster.parts == ("leader", "worker1")
    assert moves.written(roster.shrunk(roster.read("leader,worker1"), fails=bool)) == "leader"
