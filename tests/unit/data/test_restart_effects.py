"""What a restart did to a restored file, by the manifests around it and by what the two tasks read."""

from dataclasses import asdict
from itertools import count

import pytest

from swarmdrill._internal.agent.file_reads import MountReads
from swarmdrill._internal.data.manifests import Entry, ReferenceManifests
from swarmdrill._internal.data.nodes import Scan
from swarmdrill._internal.data.restart_effects import RestartedCopy, TaskReads
from swarmdrill._internal.judge.data_model import NodeCopy

NEW_TASK_STARTED_AT = 100
# A version of the file: its checksum, its size and when it was written.
RESTORED = "saved", 900, 10
WRITTEN_AT_STOP, SHRUNK_AT_STOP = ("stale", 900, 99), ("stale", 9, 99)
WRITTEN_AT_START, EMPTIED_AT_START = ("newer", 900, 101), ("empty", 0, 101)


@pytest.fixture
def find_effects(tmp_path):
    numbers = count()

    def find(after=RESTORED, *, readers=(), unrestored=None, after_backup=RESTORED, path="state"):
        def manifest(version):
            file = tmp_path / str(next(numbers))
            line = "key file 0:0/644 {} {} {} 0 family\t{}\n".format(*version, path) if version else ""
            file.write_text(line)
            return file

        reference = ReferenceManifests(manifest(RESTORED), later_scans=(manifest(after_backup),))
        copy = NodeCopy("data", "node")
        scans = Scan(copy, manifest(RESTORED)), Scan(copy, manifest(after), started_at=NEW_TASK_STARTED_AT)
        reads = TaskReads.of([MountReads(reader, "web", "data", [path]) for reader in readers], {"earlier"})
        effects = RestartedCopy(reference, manifest(unrestored), *scans, True).find_effects(reads)
        return {name for name, paths in asdict(effects).items() if paths}

    return find


@pytest.mark.parametrize(
    ("after", "readers", "expected"),
    [
        (RESTORED, [], set()),
        (RESTORED, ["earlier", "new"], set()),
        (RESTORED, ["new"], {"unread"}),
        (WRITTEN_AT_STOP, ["new"], {"unread", "destroyed"}),
        (WRITTEN_AT_STOP, ["earlier", "new"], {"updated"}),
        (WRITTEN_AT_STOP, [], {"overwritten"}),
        (SHRUNK_AT_STOP, [], {"destroyed"}),
        (SHRUNK_AT_STOP, ["earlier"], {"overwritten"}),
        (WRITTEN_AT_START, [], {"updated"}),
        (EMPTIED_AT_START, [], {"deleted"}),
        (None, [], {"deleted"}),
    ],
)
def test_effect_depends_on_who_read_and_wrote_the_file(find_effects, after, readers, expected):
    assert find_effects(after, readers=readers) == expected


def test_content_that_the_earlier_task_started_with_needs_no_read(find_effects):
    assert find_effects(readers=["new"], unrestored=RESTORED) == set()
    assert find_effects(readers=["new"], unrestored=WRITTEN_AT_START) == {"unread"}


def test_file_that_keeps_changing_is_not_destroyed_but_must_be_read(find_effects):
    assert find_effects(SHRUNK_AT_STOP, readers=["new"], after_backup=WRITTEN_AT_START) == {"unread"}


def test_pid_file_that_nothing_reads_may_be_removed(find_effects):
    assert find_effects(None, path="server.pid") == set()


@pytest.mark.parametrize("path", ["ledger.log", "logs/0001", "tmp/state"])
def test_name_excuses_no_read(find_effects, path):
    assert find_effects(readers=["new"], path=path) == {"unread"}
    assert find_effects(WRITTEN_AT_STOP, readers=["new"], path=path) == {"unread", "destroyed"}


def is_only_new(mounts, path, kind="file"):
    return TaskReads.of(mounts, {"earlier"}).is_only_new(Entry("key", kind, "", "", 0, 0, 0, quoted_path=path))


@pytest.mark.parametrize(
    ("earlier", "listed", "path", "kind", "expected"),
    [
        ({}, "", "photo", "file", True),
        ({}, "", "album", "directory", True),
        ({}, "album", "album/photo", "file", True),
        ({}, "cache", "album/photo", "file", False),
        ({"listings": [""]}, "", "photo", "file", False),
        ({"listings": ["album"]}, "", "photo", "file", True),
        ({"paths": ["photo"]}, "", "photo", "file", False),
        ({"paths": ["other"]}, "", "photo", "file", True),
        ({"paths": ["album/photo"]}, "", "album", "directory", False),
        ({"older_paths": ["photo"]}, "", "photo", "file", False),
    ],
)
def test_listing_reads_the_names_in_a_directory(earlier, listed, path, kind, expected):
    mounts = [
        MountReads("earlier", "web", "data", **{"paths": [], **earlier}),
        MountReads("new", "web", "data", [], listings=[listed]),
    ]
    assert is_only_new(mounts, path, kind) is expected


def test_listing_a_file_is_not_loading_it():
    mounts = [MountReads("earlier", "web", "data", [], listings=[""]), MountReads("new", "web", "data", ["state"])]
    assert is_only_new(mounts, "state")


def test_one_service_cannot_read_for_another():
    mounts = [MountReads("earlier", "web", "data", ["state"]), MountReads("new", "worker", "data", ["state"])]
    assert is_only_new(mounts, "state")


def test_task_that_started_after_the_file_arrived_had_its_chance_to_load_it():
    mounts = [MountReads("earlier", "web", "data", [], ["state"]), MountReads("new", "web", "data", ["state"])]
    assert not is_only_new(mounts, "state")
