"""Validate archives for `docker load` before a lab boots."""

import json
import tarfile
from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.backup.inspector.archives import find_archive_damage
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message


def require_loadable(archives: Iterable[Path]) -> None:
    """Raise UsageProblem for a file that is not a complete tar archive.

    This is checked early because `docker load` reports `unexpected EOF` both for such a file and for a dead engine.
    """
    for archive in archives:
        if why := find_archive_damage(archive):
            raise UsageProblem(message("{file} cannot be loaded: {why}", file=archive, why=why))


def find_missing_layers(archive: Path) -> list[str]:
    """Return the layers that the manifest of a `docker save` archive lists and the archive lacks."""
    with tarfile.open(archive) as tar:
        names = set(tar.getnames())
        manifest = tar.extractfile("manifest.json") if "manifest.json" in names else None
        images = json.load(manifest) if manifest else None
    layers = [layer for image in images or () for layer in image.get("Layers") or ()]
    return [layer for layer in layers if layer not in names]
