"""A damaged offline bundle, or one for another platform, is refused before anything is installed."""

import json
import zipfile
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.host.setup import allure_install
from swarmdrill._internal.host.setup.bundle import contents, offline

IMAGE = "images/26.1.5.tar"


@pytest.fixture
def bundle(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A valid bundle for this host with one node image, whose tag is not the one that this version builds."""
    monkeypatch.setattr(contents, "this_system", lambda: "debian 12")
    monkeypatch.setattr("platform.machine", lambda: "x86_64")
    (tmp_path / "parts" / "images").mkdir(parents=True)
    (tmp_path / "parts" / IMAGE).write_bytes(b"layers")
    contents.pack(tmp_path / "parts", tmp_path / "bundle", "1.0", {"26.1.5": "swarmdrill/node:26.1.5-other"})
    return tmp_path / "bundle"


def rewrite_bundle(bundle: Path, files: dict[str, bytes | None], **fields: object) -> None:
    """Add or replace `files` in the bundle (None removes one), and set `fields` in its index."""
    with zipfile.ZipFile(bundle) as archive:
        members = {name: archive.read(name) for name in archive.namelist()}
    members[contents.INDEX_FILE] = json.dumps(json.loads(members[contents.INDEX_FILE]) | fields).encode()
    with zipfile.ZipFile(bundle, "w") as archive:
        for name, content in (members | files).items():
            if content is not None:
                archive.writestr(name, content)


@pytest.mark.parametrize(
    ("name", "content"),
    [(IMAGE, b"others"), (IMAGE, None), ("debs/more.deb", b"")],
    ids=["changed", "missing", "added"],
)
def test_changed_missing_or_added_file_is_refused(bundle: Path, name: str, content: bytes | None) -> None:
    rewrite_bundle(bundle, {name: content})
    with pytest.raises(UsageProblem, match=f"{name} failed its integrity check"):
        contents.verify_bundle(bundle)


def test_path_traversal_is_refused(bundle: Path) -> None:
    """The file is renamed in both the archive and its index, so that only its path is wrong."""
    name = "engines/../../x"
    rewrite_bundle(bundle, {IMAGE: None, name: b"layers"})
    with zipfile.ZipFile(bundle) as archive:
        index = archive.read(contents.INDEX_FILE).replace(IMAGE.encode(), name.encode())
    rewrite_bundle(bundle, {contents.INDEX_FILE: index})
    with pytest.raises(UsageProblem, match="failed its integrity check"):
        contents.verify_bundle(bundle)


def test_truncated_bundle_is_refused(bundle: Path) -> None:
    bundle.write_bytes(bundle.read_bytes()[:-40])
    with pytest.raises(UsageProblem, match="is not a bundle or is damaged"):
        contents.verify_bundle(bundle)


@pytest.mark.parametrize(
    ("fields", "error"),
    [
        pytest.param({"format": 2}, "another version", id="format"),
        pytest.param({"processor": "vax"}, "is for vax", id="architecture"),
    ],
)
def test_other_format_or_architecture_is_refused(bundle: Path, fields: dict[str, object], error: str) -> None:
    rewrite_bundle(bundle, {}, **fields)
    with pytest.raises(UsageProblem, match=error):
        contents.verify_bundle(bundle)


def test_bundle_with_other_image_tags_is_refused(bundle: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["setup", f"--bundle={bundle}"]) == ExitStatus.BAD_REQUEST
    assert "is for another version of swarmdrill" in capsys.readouterr().err


def test_offline_setup_needs_neither_apt_sources_nor_npm(bundle: Path) -> None:
    requirements = offline.bundle_requirements(bundle, contents.verify_bundle(bundle), "auto")
    assert {"Vagrant", "swarmdrill/node:26.1.5-other"} <= {each.name for each in requirements}
    assert not [each.name for each in requirements if each.packages or each.custom_installer is allure_install.install]
