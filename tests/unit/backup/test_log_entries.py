"""Parsing of a Raft log's unencrypted metadata, and detection of each kind of damage.

A log is a series of files (segments) of records, each with a length field and a checksum. A torn write is an incomplete
last record, as a crash leaves it, and is no damage. Lost records are intact ones that follow the log's apparent end.

`LogBuilder.cut()` starts a new segment, and `LogBuilder.state()` writes Raft's hard state: term, vote and commit index.
"""

from dataclasses import replace

import pytest

from fakes.logs.log_builder import PREALLOCATED_ZEROS, LogBuilder, encode_message, frame_record
from swarmdrill._internal.backup import log_entries, wal
from swarmdrill._internal.backup.log_entries import EntryKind, HardState, LogEntry, SnapshotPosition, read_log
from swarmdrill._internal.backup.wal import LENGTH_BYTES, DamagedLog, Segment, frames, has_all_records

SECTOR_BYTES = 512


def three_segment_log() -> LogBuilder:
    """Return a log of three segments with three entries each."""
    log = LogBuilder()
    log.entries(term=1, indexes=range(1, 4))
    log.state(term=1, vote=7, commit=2)
    log.cut()
    log.entries(term=2, indexes=range(4, 7), size=1000)
    log.cut()
    log.entries(term=3, indexes=range(7, 10), size=1000)
    log.state(term=3, vote=0x5D8F, commit=8)
    return log


def test_unencrypted_metadata_is_read() -> None:
    log = LogBuilder(raft_id=77, node_id="abc")
    log.entry(index=1, term=1, size=30, kind=EntryKind.MEMBERS)
    log.entry(index=2, term=1, size=0)
    log.state(term=2, vote=77, commit=1)
    parsed = log.read()
    assert parsed.raft_id == 77
    assert parsed.node_id == "abc"
    assert parsed.state == HardState(term=2, vote=77, commit=1)
    assert parsed.entries == (
        LogEntry(index=1, term=1, kind=EntryKind.MEMBERS, size=30),
        LogEntry(index=2, term=1, kind=EntryKind.STATE, size=0),
    )
    assert (parsed.last_index, parsed.last_term) == (2, 1)
    assert parsed.torn_write_location == ""


def test_segments_are_ordered_by_sequence_number() -> None:
    parsed = read_log(three_segment_log().files()[::-1])
    assert [entry.index for entry in parsed.entries] == list(range(1, 10))
    assert [entry.term for entry in parsed.entries] == [1, 1, 1, 2, 2, 2, 3, 3, 3]
    assert parsed.state.commit == 8


def test_a_later_entry_of_the_same_or_a_lower_index_truncates_the_earlier_ones() -> None:
    log = LogBuilder().entries(term=1, indexes=range(1, 6)).entries(term=2, indexes=[3])
    assert [(entry.index, entry.term) for entry in log.read().entries] == [(1, 1), (2, 1), (3, 2)]
    assert log.entries(term=3, indexes=[1]).read().last_position.index == 1


def test_oldest_segments_may_be_missing() -> None:
    parsed = read_log(three_segment_log().files()[1:])
    assert (parsed.entries[0].index, parsed.last_index) == (4, 9)
    assert (parsed.entry(3), parsed.entry(10)) == (None, None)
    entry = parsed.entry(5)
    assert entry is not None
    assert entry.term == 2


def test_log_continues_after_a_snapshot() -> None:
    log = LogBuilder().entries(term=1, indexes=range(1, 4))
    log.snapshot(index=20, term=5)
    assert log.read().last_position == SnapshotPosition(index=20, term=5)
    log.entries(term=5, indexes=[21, 22])
    assert [entry.index for entry in log.read().entries] == [21, 22]
    assert log.read().last_index == 22


def test_empty_log_ends_at_index_zero() -> None:
    parsed = read_log([])
    assert (parsed.last_index, parsed.last_term) == (0, 0)
    assert parsed.entry(1) is None


def test_a_gap_between_entries_is_damage() -> None:
    with pytest.raises(DamagedLog, match="entry 5 follows entry 2"):
        LogBuilder().entries(term=1, indexes=[1, 2, 5]).read()


def test_a_missing_segment_is_reported() -> None:
    first, _, last = three_segment_log().files()
    with pytest.raises(DamagedLog, match="segment 0000000000000001 is missing"):
        read_log([first, last])


def test_invalid_segment_name_is_rejected() -> None:
    with pytest.raises(DamagedLog, match="invalid segment name"):
        read_log([Segment("0.tmp", b"")])


@pytest.mark.parametrize("segment_number", [0, 1, 2])
def test_a_flipped_byte_is_damage_in_every_segment(segment_number: int) -> None:
    files = three_segment_log().files()
    content = bytearray(files[segment_number].content)
    content[150] ^= 0xFF  # an arbitrary byte within the records
    files[segment_number] = replace(files[segment_number], content=bytes(content))
    with pytest.raises(DamagedLog) as caught:
        read_log(files)
    assert caught.value.segment == files[segment_number].name
    assert 0 < caught.value.offset <= 150


def test_segments_of_different_logs_fail_the_checksum() -> None:
    """A segment continues the checksum of the previous one. Entries of another size give another checksum."""
    other = LogBuilder()
    other.entries(term=1, indexes=range(1, 4), size=41)
    other.cut()
    with pytest.raises(DamagedLog, match="checksum"):
        read_log([three_segment_log().files()[0], other.files()[1]])


def truncate_segment(files: list[Segment], segment_number: int, cut_bytes: int) -> list[Segment]:
    """Return the segments, with one of them truncated `cut_bytes` before the end of its last record."""
    used = files[segment_number].content.removesuffix(PREALLOCATED_ZEROS)
    return [replace(each, content=used[:-cut_bytes]) if each is files[segment_number] else each for each in files]


# Cuts in the last record's data and in its length field. That record, a hard state, has 8 + 16 bytes.
@pytest.mark.parametrize("cut_bytes", [1, 10, 20])
def test_truncation_is_a_torn_write_only_in_the_last_segment(cut_bytes: int) -> None:
    parsed = read_log(truncate_segment(three_segment_log().files(), segment_number=2, cut_bytes=cut_bytes))
    assert "ends within" in parsed.torn_write_location
    assert parsed.last_index == 9
    assert parsed.state.commit == 2  # from the earlier hard state, because the last one is cut off
    with pytest.raises(DamagedLog, match="ends within"):
        read_log(truncate_segment(three_segment_log().files(), segment_number=1, cut_bytes=cut_bytes))


def test_half_written_record_is_a_torn_write_only_in_the_last_segment() -> None:
    def half_written(segment_number: int) -> list[Segment]:
        """Return the segments, with one of them zeroed from its fourth 512-byte sector on."""
        files = three_segment_log().files()
        segment = files[segment_number]
        written = segment.content[: 3 * SECTOR_BYTES]
        files[segment_number] = replace(segment, content=written.ljust(len(segment.content), b"\0"))
        return files

    parsed = read_log(half_written(segment_number=2))
    assert "checksum is wrong" in parsed.torn_write_location
    # The last segment starts with entry 7. Its entries have 1000 bytes each, so the zeros begin in entry 8.
    assert parsed.last_index == 7
    with pytest.raises(DamagedLog):
        read_log(half_written(segment_number=1))


def test_a_record_of_an_unknown_kind_is_damage() -> None:
    log = LogBuilder()
    log.write(kind=9, data=b"")
    with pytest.raises(DamagedLog, match="unknown record type 9"):
        log.read()


def test_prefix_is_complete_only_with_its_end_marker() -> None:
    """`has_all_records` tells whether the start of a file (a prefix) already includes the end of its records."""
    record = frame_record(encode_message({1: 2, 3: b"x" * 100}))  # the protobuf fields type (an entry) and data
    end_marker = bytes(8)  # a record length of zero
    assert has_all_records(record + end_marker)
    assert has_all_records(PREALLOCATED_ZEROS)
    assert not has_all_records(record)
    assert not has_all_records(record + record[:50])
    assert not has_all_records(b"")


def test_no_changed_byte_silently_alters_the_log() -> None:
    """A changed byte must be harmless, raise DamagedLog, or be reported as lost records.

    It can cut the log short without an error: engines treat eight zeros as the end of a log, and a record with an
    all-zero sector as a torn write. The last record is left unchanged, because no record after it could be lost.

    No checksum covers a record's type, so `test_any_input` tests the effect of changing it.
    """
    builder = LogBuilder()
    builder.entries(term=1, indexes=range(1, 12), size=90)
    builder.state(term=1, vote=7, commit=11)
    before = builder.read()
    (segment,) = builder.files()
    *earlier_offsets, last_offset = [frame.offset for frame in frames(segment.content)]
    # A record's type follows its length and a one-byte protobuf tag.
    type_offsets = {offset + LENGTH_BYTES + 1 for offset in earlier_offsets}
    unnoticed_changes = []
    positions_to_change = [position for position in range(last_offset) if position not in type_offsets]
    for position in positions_to_change:
        original = segment.content[position]
        for byte in {0, original ^ 1, original ^ 64} - {original}:  # zeroed, or with a low or a high bit flipped
            content = segment.content[:position] + bytes([byte]) + segment.content[position + 1 :]
            try:
                log = read_log([Segment(segment.name, content)])
            except DamagedLog:
                continue
            if log != before and not log.lost_records_location:
                unnoticed_changes.append((position, byte))
    assert unnoticed_changes == []


@pytest.mark.parametrize("sector", range(1, 3))
def test_zeroed_sector_in_the_middle_reports_lost_records(sector: int) -> None:
    builder = LogBuilder()
    builder.entries(term=1, indexes=range(1, 20), size=90)
    (segment,) = builder.files()
    start = sector * SECTOR_BYTES
    content = segment.content[:start] + bytes(SECTOR_BYTES) + segment.content[start + SECTOR_BYTES :]
    log = read_log([Segment(segment.name, content)])
    assert log.last_index < 19
    assert log.lost_records_location.startswith(f"{segment.name}, byte ")


def test_garbage_after_the_log_is_ignored() -> None:
    builder = LogBuilder()
    builder.entries(term=1, indexes=range(1, 4))
    (segment,) = builder.files()
    log = read_log([Segment(segment.name, segment.content + b"\1" + bytes(range(256)) * 40)])
    assert log.last_index == 3
    assert log.torn_write_location == ""
    assert log.lost_records_location == ""


def test_search_for_lost_records_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every 16 bytes of the garbage look like the start of a large record.

    Once the search has parsed `_MAX_PARSED_BYTES`, it accepts the next candidate unchecked, and so reports a loss.
    """
    monkeypatch.setattr(wal, "_MAX_PARSED_BYTES", 1 << 20)
    builder = LogBuilder()
    builder.entries(term=1, indexes=range(1, 4))
    (segment,) = builder.files()
    # A length of 512 KiB, the protobuf fields type=2 and crc=1, and padding.
    record_start = (1 << 19).to_bytes(8, "little") + b"\x08\x02\x10\x01" + bytes(4)
    log = read_log([Segment(segment.name, segment.content + record_start * (1 << 17))])
    assert log.lost_records_location


def test_log_with_too_many_entries_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_entries, "_MAX_ENTRIES", 5)
    builder = LogBuilder()
    builder.entries(term=1, indexes=range(1, 7))
    with pytest.raises(DamagedLog, match="more than 5 entries"):
        read_log(builder.files())
