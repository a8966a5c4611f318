"""`make lock` runs uv only if its hash matches the pinned one."""

import hashlib
import os
import re
import shutil
import subprocess
import zipfile
from pathlib import Path

import pytest

from fakes import ROOT

UV_VERSION = re.search(r"^uv==(\S+)", (ROOT / "requirements-uv.lock").read_text(encoding="utf-8"), re.MULTILINE)[1]


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A directory with only the files that `make lock` reads."""
    directory = tmp_path / "checkout"
    directory.mkdir()
    for name in ("Makefile", "requirements-uv.lock", "pyproject.toml"):
        shutil.copy(ROOT / name, directory)
    return directory


@pytest.fixture
def fake_uv(tmp_path: Path) -> Path:
    """A fake uv wheel with the pinned name and version. It creates the file `ran` when it runs."""
    wheel = tmp_path / "index" / f"uv-{UV_VERSION}-py3-none-any.whl"
    wheel.parent.mkdir()
    info = f"uv-{UV_VERSION}.dist-info"
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("uvs_trace.py", "def main():\n    open('ran', 'w').close()\n")
        archive.writestr(f"{info}/METADATA", f"Metadata-Version: 2.1\nName: uv\nVersion: {UV_VERSION}\n")
        archive.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
        archive.writestr(f"{info}/entry_points.txt", "[console_scripts]\nuv = uvs_trace:main\n")
        archive.writestr(f"{info}/RECORD", "")
    return wheel


def run_make_lock(checkout: Path, index: Path) -> subprocess.CompletedProcess[str]:
    """Run `make lock` with pip limited to the wheels in `index`."""
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("PIP_", "MAKE"))}
    pip_settings = {"PIP_CONFIG_FILE": os.devnull, "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(index)}
    return subprocess.run(
        ["make", "lock"], cwd=checkout, env=inherited | pip_settings, capture_output=True, text=True, timeout=120
    )


def test_uv_with_a_different_hash_is_not_run(checkout: Path, fake_uv: Path) -> None:
    process = run_make_lock(checkout, fake_uv.parent)
    assert process.returncode != 0
    assert "DO NOT MATCH THE HASHES" in process.stderr
    assert not (checkout / "ran").exists()

    # Control: with its own hash pinned, the same wheel runs, so only the hash caused the refusal.
    digest = hashlib.sha256(fake_uv.read_bytes()).hexdigest()
    (checkout / "requirements-uv.lock").write_text(f"uv=={UV_VERSION} --hash=sha256:{digest}\n", encoding="utf-8")
    process = run_make_lock(checkout, fake_uv.parent)
    assert process.returncode == 0, process.stderr
    assert (checkout / "ran").exists()
