"""A clone keeps its line endings, even with the default settings of Git for Windows."""

import shutil
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT


@pytest.mark.parametrize("content", [b"#!/bin/sh\ntrue\n", b"test data\r\n"])
def test_autocrlf_changes_no_file(tmp_path: Path, content: bytes) -> None:
    shutil.copy(ROOT / ".gitattributes", tmp_path)
    (tmp_path / "file").write_bytes(content)
    for arguments in (["init"], ["add", "."], ["checkout-index", "--all", "--prefix=copy/"]):
        subprocess.run(["git", "-c", "core.autocrlf=true", *arguments], cwd=tmp_path, check=True)
    assert (tmp_path / "copy" / "file").read_bytes() == content
