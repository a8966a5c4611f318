"""Choose the files to damage, and find those that a disaster added and a restore has left."""

import posixpath
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path

from swarmdrill._internal.data.manifests import Entry, ReferenceManifests, is_busy, join_by_file
from swarmdrill._internal.data.restore_timeline import usual_count

ADDED_FILE = "swarmdrill-damage"


def list_candidates(reference: ReferenceManifests, is_spared: Callable[[str], bool]) -> list[str]:
    """Return the files that the last backup must have as they are now. The newest come first: they show its age."""
    steady = []
    for entries in join_by_file([reference.before_last_backup, *reference.later_scans]):
        versions = [*filter(None, entries)]
        if all(entries) and not is_busy(versions) and _is_users_file(versions[0]) and not is_spared(versions[0].path):
            steady.append(versions[0])
    return [each.path for each in sorted(steady, key=lambda each: (not each.size, -each.modified_at, each.path))]


def count_damaged(reference: ReferenceManifests, damaged: Path, candidates: Collection[str]) -> int:
    pairs = join_by_file([reference.before_last_backup, damaged])
    differing = {old.path for old, new in pairs if old and (not new or new.checksum != old.checksum)}
    return len(differing.intersection(candidates))


def find_own_additions(damaged: Path) -> dict[str, str]:
    """Return the checksum of the file that `data-damaged` has added, by its path."""
    entries = (each for (each,) in join_by_file([damaged]) if each)
    return {each.path: each.checksum for each in entries if posixpath.basename(each.path) == ADDED_FILE}


def find_additions(reference: ReferenceManifests, damaged: Path, seconds: float) -> dict[str, str]:
    """Return the checksums of the files that a disaster of that length added, beyond the application's usual ones."""
    created = Counter[tuple[str, str]]()
    busy = set[str]()
    added: dict[tuple[str, str], dict[str, str]] = defaultdict(dict)
    for now, backed_up, *later in join_by_file([damaged, reference.before_last_backup, *reference.later_scans]):
        versions = [*filter(None, (backed_up, *later))]
        if is_busy(versions):
            busy.add(versions[0].path)
        if versions and not backed_up and _is_users_file(versions[0]):
            created[_sort_of(versions[0].path)] += 1
        elif now and not versions and _is_users_file(now):
            added[_sort_of(now.path)][now.path] = now.checksum
    unusual = (
        files for sort, files in added.items() if len(files) > usual_count(created[sort], reference.seconds, seconds)
    )
    rotated = tuple(f"{path}{separator}" for path in busy for separator in ".-")  # as app.log.1 is of app.log
    return {path: checksum for files in unusual for path, checksum in files.items() if not path.startswith(rotated)}


def find_left(added: Mapping[str, str], manifests: Sequence[Path]) -> list[str]:
    """Return the added files that every manifest has unchanged. One that was gone meanwhile has been created anew."""
    return sorted(
        first.path
        for first, *others in (join_by_file(manifests) if added else ())
        if first and all(each and each.checksum == added.get(first.path) for each in (first, *others))
    )


def _is_users_file(entry: Entry) -> bool:
    return entry.kind == "file" and not entry.role


def _sort_of(path: str) -> tuple[str, str]:
    """Return a file's top directory and extension. Applications often spread their files over new subdirectories."""
    return posixpath.dirname(path).partition("/")[0], posixpath.splitext(path)[1].rstrip("0123456789")
