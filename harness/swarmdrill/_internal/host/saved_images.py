"""Check the archives that `docker save` writes, which can be incomplete although it exits 0."""

import json
import posixpath
import tarfile
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message


def find_missing_layers(archive: Path) -> list[str]:
    """Return the layers and configurations that an archive lists and lacks. The path may be a pipe.

    An archive that cannot be listed is left to `docker load`, which knows more formats.
    """
    with suppress(tarfile.TarError, OSError, EOFError, ValueError, TypeError, AttributeError, RecursionError):
        names, images = set[str](), None
        with tarfile.open(archive) if archive.is_file() else tarfile.open(archive, "r|*") as tar:
            for member in tar:
                names.add(name := posixpath.normpath(member.name))
                if name == "manifest.json" and member.isfile() and (manifest := tar.extractfile(member)):
                    images = json.load(manifest)
        layers = [layer for image in images or () for layer in image.get("Layers") or ()]
        configs = [image["Config"] for image in images or () if image.get("Config")]
        return [each for each in (*configs, *layers) if posixpath.normpath(each) not in names]
    return []


def explain_missing_layers(archive: Path, name: str) -> Message:
    """Return what to do about an incomplete archive; empty for any other. `name` is the image's or the file's."""
    if missing := find_missing_layers(archive):
        return message(
            "{name}: `docker save` left out {count} of its files. Docker's containerd image store does that to layers "
            "that another image shares (moby#49473). Remove both images and pull this one again, or list a complete "
            "archive under `images`.",
            name=name,
            count=len(missing),
        )
    return NO_MESSAGE


def require_all_layers(archive: Path, image: str) -> None:
    """Raise LabBroken, and remove the archive, if the engine left layers out of it."""
    if problem := explain_missing_layers(archive, image):
        archive.unlink()
        raise LabBroken(problem)
