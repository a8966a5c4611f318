"""Legacy API: pipeline functions that swarmdrill itself no longer uses."""

from pathlib import Path

from swarmdrill._internal.pipeline.stacks.images import read_archived_volume_paths


def archived_names(archive: Path) -> set[str] | None:
    """Return the names and ids in a `docker save` archive, or None if they cannot be listed."""
    images = read_archived_volume_paths(archive)
    return None if images is None else {*images}
