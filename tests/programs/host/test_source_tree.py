"""Detection of a dirty checkout, with the real git."""

import subprocess
from pathlib import Path

import pytest

from swarmdrill._internal.host import facts


@pytest.fixture
def package(tmp_path: Path) -> Path:
    """A package in a new, clean Git repository."""
    package = tmp_path / "harness" / "package"
    (tmp_path / "docs").mkdir()
    package.mkdir(parents=True)
    (package / "__init__.py").touch()
    identity = ("-c", "user.name=a", "-c", "user.email=a@b")
    for arguments in (("init", "-q"), ("add", "."), (*identity, "commit", "-qm", "A package")):
        subprocess.run(["git", *arguments], cwd=tmp_path, check=True, timeout=30)
    return package


@pytest.mark.parametrize(
    ("changed", "clean"),
    [
        ("docs/measured/slow-tests.json", True),
        ("tools/runs/run.json.gz", True),
        ("tools/new.py", False),
        ("harness/package/__init__.py", False),
        ("new.py", False),
        ("harness/docs", False),
    ],
)
def test_only_changes_outside_docs_and_runs_make_the_tree_dirty(package: Path, changed: str, clean: bool) -> None:
    assert facts.read_source_tree(package)["clean"] is True
    path = package.parents[1] / changed
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("x")
    assert facts.read_source_tree(package)["clean"] is clean
