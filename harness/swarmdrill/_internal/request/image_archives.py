"""Validate archives for `docker load` before a lab boots."""

from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.backup.inspector.archives import find_archive_damage
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host.saved_images import explain_missing_layers
from swarmdrill._internal.request.file_sizes import require_copyable_size


def require_loadable(archives: Iterable[Path]) -> None:
    """Raise UsageProblem for a file that is not a complete tar archive, or lacks a layer.

    This is checked early because `docker load` reports `unexpected EOF` both for such a file and for a dead engine.
    """
    for archive in archives:
        require_copyable_size([archive])
        if why := find_archive_damage(archive):
            raise UsageProblem(message("{file} cannot be loaded: {why}", file=archive, why=why))
        if problem := explain_missing_layers(archive, str(archive)):
            raise UsageProblem(problem)
