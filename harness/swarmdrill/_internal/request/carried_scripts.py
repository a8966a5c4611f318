"""List the files that are copied to the lab's machines."""

from collections.abc import Iterator
from pathlib import Path

from swarmdrill._internal.request.drill_file import LoadedDrill


def list_carried_files(drill: LoadedDrill) -> Iterator[Path]:
    """Yield each carried file whose content the machines get."""
    for carried in drill.carried.values():
        if not carried.stays_link and carried.path.is_file():
            yield carried.path
