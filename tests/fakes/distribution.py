"""Fakes an installed package, with entry points and an importable module."""

import sys
from pathlib import Path
from types import ModuleType

import pytest


def install(
    directory: Path,
    monkeypatch: pytest.MonkeyPatch,
    *,
    group: str,
    entry_points: str,
    code: str = "",
    package: str = "theirs",
) -> None:
    """Install a package in `directory`. `entry_points` has the lines of `group`, like `name = theirs:NAME`."""
    about = directory / f"{package}-1.0.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {package}\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text(f"[{group}]\n{entry_points}\n")
    (directory / f"{package}.py").write_text(code)
    monkeypatch.syspath_prepend(str(directory))
    # Drop an earlier test's module now, and this one when the test ends.
    monkeypatch.setitem(sys.modules, package, ModuleType(package))
    monkeypatch.delitem(sys.modules, package)
