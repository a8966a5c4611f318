"""The import paths and names of earlier releases ("released") forward to the code that replaced them."""

import inspect
import pickle
import re
import subprocess
import sys
from importlib import import_module, resources
from pkgutil import resolve_name
from unittest.mock import patch

import pytest

from swarmdrill import api
from swarmdrill._internal.base import messages
from swarmdrill.compat.loader import moves


def run_python(*arguments):
    """Run a new interpreter in which warnings are errors."""
    return subprocess.run([sys.executable, "-W", "error", *arguments], capture_output=True, text=True)


def test_released_names_are_the_current_objects():
    from swarmdrill.base.messages import said  # noqa: PLC0415
    from swarmdrill.swarm import cluster  # noqa: PLC0415

    assert said == api.message
    assert cluster.Cluster == api.Cluster


def test_module_or_name_that_never_existed_is_still_an_error():
    with pytest.raises(ModuleNotFoundError):
        import_module("swarmdrill.certify.upgrades.nothing")
    with pytest.raises(AttributeError):
        import_module("swarmdrill.base.messages").nothing  # noqa: B018


def test_patching_a_released_name_patches_the_current_code():
    original = messages.message
    with patch("swarmdrill.base.messages.said", "patched"):
        assert messages.message == "patched"
    assert messages.message is original


def test_monkeypatch_restores_the_current_code():
    original = messages.quoted
    with pytest.MonkeyPatch.context() as monkeypatch:
        monkeypatch.setattr("swarmdrill.base.messages.quoted", "patched")
        assert messages.quoted == "patched"
    assert messages.quoted is original


def test_star_import_has_the_released_names():
    namespace = {}
    exec("from swarmdrill.base.messages import *", namespace)
    assert namespace["said"]("{a}", a=1) == "1"


def test_pickle_with_a_released_class_path_loads():
    assert pickle.loads(b"cswarmdrill.swarm.cluster\nCluster\n.") is api.Cluster


def test_released_package_has_its_data_files():
    assert '"properties"' in (resources.files("swarmdrill.certify") / "drill.schema.json").read_text()


def test_renamed_parameters_accept_their_released_keywords():
    # `missed` reports the targets that the measured costs (`found`) exceed: here, a recovery time of 9 s instead of 1.
    missed = import_module("swarmdrill.drill.measuring").missed
    costs = resolve_name("swarmdrill.drill.outcome:Costs")(rto=9)
    targets = resolve_name("swarmdrill.drill.request.drill_file:Targets")(rto=1)
    assert [*inspect.signature(missed).parameters] == ["found", "targets"]
    assert [each.cause for each in missed(found=costs, targets=targets)] == ["target-missed"]


def test_renamed_methods_work_under_their_released_names():
    """`Roster` is now `SwarmSize`, with `parse_moves` for `read` and `shrink_plan` for `shrunk`.

    A plan lists the nodes to upgrade, and shrinking it finds the shortest one that still fails.
    """
    plan = import_module("swarmdrill.certify.upgrades.moves")
    roster = plan.Roster(1, 1)
    assert roster.parts == ("leader", "worker1")  # the nodes of a swarm with one manager and one worker
    shortest = roster.shrunk(roster.read("leader,worker1"), fails=bool)  # every plan fails unless it is empty
    assert plan.written(shortest) == "leader"  # `written` formats a plan


def test_every_renamed_member_is_an_alias_of_one_that_exists():
    """`moves()["members"]` has, for each class, the current name of each renamed method or field by its old name."""
    import_module("swarmdrill.base")  # importing any old path installs the aliases
    for owner, members in moves()["members"].items():
        owner_class = resolve_name(f"swarmdrill.{owner}")
        source = "".join(
            inspect.getsource(base) for base in owner_class.__mro__ if base.__module__.startswith("swarmdrill")
        )
        for old, new in members.items():
            assert old in vars(owner_class)
            # A field or instance attribute is not on the class, so look for it in the source.
            is_in_source = re.search(rf"^    {new}:|self\.{new}\b", source, re.MULTILINE)
            assert hasattr(owner_class, new) or is_in_source, (owner, new)


@pytest.mark.session
def test_current_paths_do_not_load_the_compatibility_package():
    code = "import sys, swarmdrill.api, swarmdrill._internal.cli.main; sys.exit('swarmdrill.compat' in sys.modules)"
    assert run_python("-c", code).returncode == 0


@pytest.mark.session
@pytest.mark.parametrize("module", ["setup", "raft.plot"])
def test_released_module_runs_as_a_program(module):
    finished = run_python("-m", f"swarmdrill.{module}", "--help")
    assert finished.stderr == ""
    assert finished.returncode == 0
    assert finished.stdout.startswith("usage:")


@pytest.mark.session
@pytest.mark.parametrize("options", [[], ["-p", "no:swarmdrill"]], ids=["beside the entry point", "alone"])
@pytest.mark.parametrize("plugin", ["entry", "hooks"])
def test_released_plugin_name_registers_the_plugin_once(tmp_path, plugin, options):
    (tmp_path / "pytest.toml").write_text("[pytest]\n")
    plugin_options = ["-p", f"swarmdrill.pytestplugin.{plugin}", "-p", "no:cacheprovider"]
    finished = run_python("-m", "pytest", *options, *plugin_options, "-Werror", "--fixtures", tmp_path)
    assert finished.returncode == 0, finished.stdout + finished.stderr
    assert finished.stdout.count("\ncluster -- ") == 1, finished.stdout  # the fixture `cluster` is listed once


FIXTURE_ONLY_TEST = """
def test_old_member_name(drill_settings):
    from swarmdrill._internal.lab.workload.canaries import Canaries  # stands for an object that a fixture returns

    assert Canaries.plant.__wrapped__ is Canaries.create.__wrapped__
"""


def test_test_that_only_uses_fixtures_gets_the_released_members(tmp_path):
    """The test imports no old module path, which is the other way to get the old names."""
    (tmp_path / "test_fixture_only.py").write_text(FIXTURE_ONLY_TEST)
    finished = run_python("-m", "pytest", "-q", f"--rootdir={tmp_path}", tmp_path)
    assert "1 passed" in finished.stdout, finished.stdout + finished.stderr
