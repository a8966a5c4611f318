"""Tests for scenario digests (hashes of a scenario's source and its imports) and declared revision numbers."""

from pathlib import Path

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.reports.results import source_digests
from swarmdrill._internal.reports.results.source_digests import SourceDigester, current_digests

SCENARIO = """
from swarmdrill._internal.members import quorum
from swarmdrill._internal.lab.swarm.cluster import Cluster

@scenario(id="a")
def test_a(cluster: Cluster, procedure: Procedure) -> None:
    quorum.lose(cluster)
"""
# The sources of a fake package, by their paths below `_internal`.
PACKAGE = {
    "members/__init__.py": "",
    "members/quorum.py": "from swarmdrill._internal.observe import state\n\ndef lose(cluster): state.read(cluster)\n",
    "observe/state.py": "from swarmdrill._internal.base import waiting\n\ndef read(cluster): return 1\n",
    "observe/lab_guard.py": "def check(cluster): ...\n",
    "scenario_support/ports.py": "PORT = 1\n",
    "procedures/loading.py": "from swarmdrill._internal.procedures.cold_backup import DocumentProcedure\n",
    "procedures/cold_backup.py": "class DocumentProcedure: ...\n",
    "lab/swarm/cluster.py": "class Cluster: ...\n",
    "base/waiting.py": "SECONDS = 1\n",
}


def digest(text: str = SCENARIO, changed: dict[str, str] | None = None) -> str:
    """Return the digest of a scenario's source. `changed` replaces sources of `PACKAGE`."""
    package = PACKAGE | (changed or {})
    read_source = {f"_internal/{path}": source for path, source in package.items()}.get
    return SourceDigester(read_source).digest(text)


@pytest.mark.parametrize(
    "module", ["members/quorum", "observe/state", "observe/lab_guard", "procedures/loading", "procedures/cold_backup"]
)
def test_digest_covers_imported_modules_and_fixtures(module: str) -> None:
    """`SCENARIO` imports the first two modules, directly or not. Its fixtures use the others."""
    changed = PACKAGE[f"{module}.py"] + "\nSOMETHING = 1\n"
    assert digest(changed={f"{module}.py": changed}) != digest()


@pytest.mark.parametrize("module", ["base/waiting", "scenario_support/ports"])
def test_digest_ignores_infrastructure_and_unimported_modules(module: str) -> None:
    """`base/waiting` is imported indirectly, but is infrastructure. Nothing imports `scenario_support/ports`."""
    assert digest(changed={f"{module}.py": "SOMETHING = 1\n"}) == digest()


def test_digest_covers_the_scenario_itself() -> None:
    assert digest(SCENARIO.replace("lose(cluster)", "lose(cluster, 2)")) != digest()


def test_digest_ignores_comments_docstrings_and_formatting() -> None:
    documented = SCENARIO.replace("-> None:", '-> None:\n    """It says more."""\n    # And why.\n')
    documented = documented.replace('"a"', "'a'")
    assert digest(f'"""A module."""\n{documented}') == digest()
    quorum = PACKAGE["members/quorum.py"]
    assert digest(changed={"members/quorum.py": f'"""What it is for."""\n{quorum}'}) == digest()


@pytest.mark.parametrize("module", ["lab/workload/probes.py", "lab/swarm/replies.py"])
def test_the_digest_covers_the_probes(module):
    def read_edited_source(name):
        source = source_digests.read_package_source(name)
        return source + "\nEDITED = 1\n" if name == f"_internal/{module}" else source

    file = locations.scenarios_directory() / "restore" / "test_restore_one.py"
    digest_after_edit = SourceDigester(read_edited_source).digest(file.read_text(encoding="utf-8"))
    assert digest_after_edit != source_digests.file_digest(file)


def test_every_built_in_scenario_declares_a_revision():
    assert source_digests.builtin_revisions().keys() == current_digests().keys()


def test_an_edited_copy_is_not_the_built_in_scenario(tmp_path):
    original = locations.scenarios_directory() / "restore" / "test_restore_one.py"
    (tmp_path / "same.py").write_bytes(original.read_bytes())
    (tmp_path / "edited.py").write_bytes(original.read_bytes() + b"EDITED = 1\n")
    assert source_digests.is_edited_copy("restore-one", tmp_path / "edited.py")
    # No built-in scenario has this id, so the file is not a copy of one.
    assert not source_digests.is_edited_copy("our-own", tmp_path / "edited.py")
    assert not source_digests.is_edited_copy("restore-one", tmp_path / "same.py")
    assert not source_digests.is_edited_copy("restore-one", original)


def test_every_built_in_scenario_has_a_digest() -> None:
    digests = current_digests()
    assert len(digests) > 50
    assert all(len(each) == 16 for each in digests.values())
    file = locations.scenarios_directory() / "restore" / "test_restore_one.py"
    assert source_digests.file_digest(file) == digests["restore-one"]


def test_digest_of_a_commands_scenario_follows_every_internal_module(tmp_path, monkeypatch):
    """`certify` runs as a scenario too. Its digest covers even a module that it does not import."""

    def certify_digest(package_name: str, other_source: str) -> str:
        package = tmp_path / package_name
        job = package / "_internal/pytestplugin/jobs/certify.py"
        job.parent.mkdir(parents=True)
        job.write_text("pass", encoding="utf-8")
        (package / "_internal/other.py").write_text(other_source, encoding="utf-8")
        monkeypatch.setattr(locations, "PACKAGE_DIRECTORY", package)
        return source_digests.file_digest(job)

    original = certify_digest("original", "x = 1")
    assert certify_digest("copy", "x = 1") == original
    assert certify_digest("edited", "x = 2") != original
    assert len(original) == 16


def test_unreadable_file_has_an_empty_digest(tmp_path: Path) -> None:
    (tmp_path / "a.py").write_text("def (", encoding="utf-8")
    # a.py has a syntax error, and b.py does not exist.
    assert source_digests.file_digest(tmp_path / "a.py") == source_digests.file_digest(tmp_path / "b.py") == ""
