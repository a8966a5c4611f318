"""Property tests: the inspector never crashes on a damaged backup, and notices every change to its log."""

from hypothesis import given, strategies as st

from fakes.logs.backup_builder import NOW, SERVICE, BackupBuilder, encode_object
from swarmdrill._internal.backup.inspector.inspection import inspect, read_changes
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.backup.wal import LENGTH_BYTES, end_of_records

SNAPSHOT_SERVICES_FIELD = 2


def make_backup() -> dict[str, bytes]:
    """Return the files of a backup with a snapshot, and a log without its preallocated end."""
    builder = BackupBuilder()
    builder.change(SERVICE, encode_object("s1", "web", version=3, color="blue"))
    builder.snapshot(index=4, store={SNAPSHOT_SERVICES_FIELD: encode_object("s1", "web", version=3)})
    builder.change(SERVICE, encode_object("s2", "late", version=5))
    files = builder.build_files()
    return {
        path: content[: end_of_records(content) + LENGTH_BYTES] if path.startswith(WAL) else content
        for path, content in files.items()
    }


INTACT_FILES = make_backup()
(LOG_PATH,) = (path for path in INTACT_FILES if path.startswith(WAL))


@given(st.sampled_from(sorted(INTACT_FILES)), st.binary(max_size=300))
def test_arbitrary_file_content_does_not_crash(path: str, content: bytes) -> None:
    files = StateFiles("backup", {**INTACT_FILES, path: content}, NOW)
    inspect(files, NOW)
    list(read_changes(files))


@given(st.sampled_from(sorted(INTACT_FILES)), st.data())
def test_flipped_byte_never_crashes_and_in_the_log_is_reported_or_harmless(path: str, data: st.DataObject) -> None:
    content = INTACT_FILES[path]
    offset = data.draw(st.integers(0, len(content) - 1))
    flipped = bytearray(content)
    flipped[offset] ^= data.draw(st.integers(1, 255))
    intact = inspect(StateFiles("backup", dict(INTACT_FILES), NOW), NOW)
    damaged = inspect(StateFiles("backup", {**INTACT_FILES, path: bytes(flipped)}, NOW), NOW)
    assert intact.is_good
    if path == LOG_PATH:
        assert damaged.findings or damaged.state == intact.state


@given(st.integers(0, len(INTACT_FILES[LOG_PATH]) - 1))
def test_truncated_log_is_fatal_and_yields_a_prefix_of_the_changes(end: int) -> None:
    intact = [(each.index, each.object) for each in read_changes(StateFiles("backup", INTACT_FILES, NOW))]
    files = StateFiles("backup", {**INTACT_FILES, LOG_PATH: INTACT_FILES[LOG_PATH][:end]}, NOW)
    assert not inspect(files, NOW).is_good
    damaged = [(each.index, each.object) for each in read_changes(files)]
    assert damaged == intact[: len(damaged)]
    assert len(intact) > 3, "the intact log must have enough changes for the comparison to mean something"
