"""Loading procedures by name: built-in ones, plugins, and invalid ones."""

from pathlib import Path

import pytest

from fakes.distribution import install
from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.procedures import loading
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure

PLUGIN_CODE = """
class Nightly:
    def backup(self, cluster): ...
    def restore(self, cluster, backup, *, only=None): ...

class Half:
    def backup(self, cluster): ...
"""


@pytest.fixture
def plugin(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Install the package `theirs`, with one valid procedure (`nightly`) and three broken entry points."""
    points = "nightly = theirs:Nightly\nhalf = theirs:Half\ngone = theirs:Gone\nno-module = nowhere:X"
    install(tmp_path / "site", monkeypatch, group=plugins.PROCEDURES, entry_points=points, code=PLUGIN_CODE)


def test_builtin_procedures_are_found() -> None:
    assert {"document", "from-one", "hot", "inspected", "rolling"} <= set(loading.list_procedures())
    assert isinstance(loading.load_procedure("document"), DocumentProcedure)
    assert all(loading.load_procedure(name) for name in ("from-one", "hot", "inspected", "rolling"))


def test_plugin_procedure_is_found(plugin: None) -> None:
    assert type(loading.load_procedure("nightly")).__name__ == "Nightly"


@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("nigthly", "swarmdrill.procedures: nigthly not found; available: document, from-one, gone, half, hot, "),
        ("half", "half is not a procedure: it needs backup(cluster) and restore(cluster, backup, only=None)"),
        ("gone", "gone cannot be loaded from theirs:Gone: module 'theirs' has no attribute 'Gone'"),
        ("no-module", "no-module cannot be loaded from nowhere:X: No module named 'nowhere'"),
    ],
)
def test_invalid_procedure_is_refused_in_one_line(plugin: None, name: str, error: str) -> None:
    with pytest.raises(UsageProblem) as refused:
        loading.load_procedure(name)
    assert error in str(refused.value)
    assert "\n" not in str(refused.value)


def test_duplicate_procedure_name_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install(tmp_path / "site", monkeypatch, group=plugins.PROCEDURES, entry_points="document = theirs:Mine")
    with pytest.raises(UsageProblem, match=r"document is defined by both .*: uninstall one of the two packages"):
        loading.list_procedures()
