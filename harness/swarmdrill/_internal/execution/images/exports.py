"""Export images from this host's Docker into a lab's directory, once per lab."""

import hashlib
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from threading import Lock, Semaphore, Thread

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.host.saved_images import require_all_layers
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.stacks.images import TRANSFER_TIMEOUT_SECONDS, name_on_host

_PARALLEL_EXPORTS = 3  # more would starve the booting nodes
_export_slots = Semaphore(_PARALLEL_EXPORTS)
_locks_by_archive: dict[Path, Lock] = {}


def list_host_images(stacks: Mapping[str, ComposeFile]) -> list[str]:
    """Return the images that the nodes get from this host's Docker."""
    return sorted({image for stack in stacks.values() for image in stack.adaptation.host_images})


def start_exports(images: Sequence[str], lab: Lab) -> None:
    """Export images in the background, the largest first so that they finish together."""

    def export(image: str) -> None:
        with suppress(LabBroken, OSError):  # `export_image` finds no archive, and reports its own attempt
            _ensure_exported(image, lab)

    for image in _largest_first(images, lab):
        Thread(target=export, args=(image,), daemon=True).start()


def _largest_first(images: Sequence[str], lab: Lab) -> Sequence[str]:
    if len(images) <= _PARALLEL_EXPORTS:
        return images
    host = registry.provider_of_lab(lab).host
    names = [name_on_host(each, host) for each in images]
    try:
        sizes = host.docker("image", "inspect", "--format={{.Size}}", "--", *names).split()
    except ClientFailed:  # the host lacks one, which the nodes may pull
        return images
    return [image for _, image in sorted(zip(map(int, sizes), images, strict=True), reverse=True)]


def export_image(image: str, lab: Lab) -> Path | None:
    """Return an image's archive once it is complete, or None if the nodes have to pull the image themselves."""
    try:
        return _ensure_exported(image, lab)
    except ClientFailed:
        if not lab.plan().registry:  # the nodes cannot pull it either
            raise
        return None


def _ensure_exported(image: str, lab: Lab) -> Path:
    file = lab.directory / f"image-{hashlib.sha256(image.encode()).hexdigest()[:16]}.tar"
    with _locks_by_archive.setdefault(file, Lock()), _export_slots:
        if not file.exists():
            host = registry.provider_of_lab(lab).host
            host.docker("save", f"--output={file}", "--", name_on_host(image, host), timeout=TRANSFER_TIMEOUT_SECONDS)
            require_all_layers(file, image)
    return file


def discard_exported_images(lab: Lab) -> None:
    """Make the next load export the images again, because the user may have rebuilt them."""
    for file in lab.directory.glob("image-*.tar"):
        file.unlink()
