"""Parsing of a Raft log's unencrypted metadata, and detection of each kind of damage.

`LogBuilder` has `entry(index, term, size)`, `entries(term, indexes)`, `state(term, vote, commit)` and `snapshot(index,
term)`. Its `cut()` starts a new segment.
"""

from dataclasses import replace

import pytest

from fakes.logs.log_builder import UNUSED, LogBuilder, encode_message, framed
from swarmdrill._internal.backup import log_entries, wal
from swarmdrill._internal.backup.log_entries import EntryKind, HardState, LogEntry, SnapshotPosition, read_log
from swarmdrill._internal.backup.wal import LENGTH_BYTES, DamagedLog, Segment, frames, has_all_records


def three_segment_log() -> LogBuilder:
    """Return a log of three segments with three entries each."""
    log = LogBuilder()
    log.entries(1, range(1, 4))
    log.state(1, 7, 2)
    log.cut()
    log.entries(2, range(4, 7), size=1000)
    log.cut()
    log.entries(3, range(7, 10), size=1000)
    log.state(3, 0x5D8F, 8)
    return log


def test_unencrypted_metadata_is_read() -> None:
    log = LogBuilder(raft_id=77, node_id="abc")
    log.entry(1, 1, 30, kind=1)
    log.entry(2, 1, 0)
    log.state(2, 77, 1)
    parsed = log.read()
    assert (parsed.raft_id, parsed.node_id, parsed.state) == (77, "abc", HardState(2, 77, 1))
    assert parsed.entries == (LogEntry(1, 1, EntryKind.MEMBERS, 30), LogEntry(2, 1, EntryKind.STATE, 0))
    assert (parsed.last_index, parsed.last_term, parsed.torn_write_location) == (2, 1, "")


def test_segments_are_ordered_by_sequence_number() -> None:
    parsed = read_log(three_segment_log().files()[::-1])
    assert [(entry.index, entry.term) for entry in parsed.entries] == [(n, (n + 2) // 3) for n in range(1, 10)]
    assert parsed.state.commit == 8


def test_a_later_entry_of_the_same_or_a_lower_index_truncates_the_earlier_ones() -> None:
    log = LogBuilder().entries(1, range(1, 6)).entries(2, [3])
    assert [(entry.index, entry.term) for entry in log.read().entries] == [(1, 1), (2, 1), (3, 2)]
    assert log.entries(3, [1]).read().last.index == 1


def test_oldest_segments_may_be_missing() -> None:
    parsed = read_log(three_segment_log().files()[1:])
    assert (parsed.entries[0].index, parsed.last_index) == (4, 9)
    assert (parsed.entry(3), parsed.entry(10)) == (None, None)
    entry = parsed.entry(5)
    assert entry is not None
    assert entry.term == 2


def test_log_continues_after_a_snapshot() -> None:
    log = LogBuilder().entries(1, range(1, 4))
    log.snapshot(20, 5)
    assert log.read().last == SnapshotPosition(20, 5)
    log.entries(5, [21, 22])
    assert [entry.index for entry in log.read().entries] == [21, 22]
    assert log.read().last_index == 22


def test_empty_log_ends_at_index_zero() -> None:
    parsed = read_log([])
    assert (parsed.last_index, parsed.last_term, parsed.entry(1)) == (0, 0, None)


def test_a_gap_between_entries_is_damage() -> None:
    with pytest.raises(DamagedLog, match="entry 5 follows entry 2"):
        LogBuilder().entries(1, [1, 2, 5]).read()


def test_a_missing_segment_is_reported() -> None:
    first, _, last = three_segment_log().files()
    with pytest.raises(DamagedLog, match="segment 0000000000000001 is missing"):
        read_log([first, last])


def test_invalid_segment_name_is_rejected() -> None:
    with pytest.raises(DamagedLog, match="invalid segment name"):
        read_log([Segment("0.tmp", b"")])


@pytest.mark.parametrize("number", [0, 1, 2])
def test_a_flipped_byte_is_damage_in_every_segment(number: int) -> None:
    files = three_segment_log().files()
    content = bytearray(files[number].content)
    content[150] ^= 0xFF
    files[number] = replace(files[number], content=bytes(content))
    with pytest.raises(DamagedLog) as caught:
        read_log(files)
    assert caught.value.segment == files[number].name
    assert 0 < caught.value.offset <= 150


def test_segments_of_different_logs_fail_the_checksum() -> None:
    other = LogBuilder()
    other.entries(1, range(1, 4), size=41)
    other.cut()
    with pytest.raises(DamagedLog, match="checksum"):
        read_log([three_segment_log().files()[0], other.files()[1]])


def cut_off(files: list[Segment], number: int, by: int) -> list[Segment]:
    """Return the segments with segment `number` truncated `by` bytes before the end of its last record."""
    used = files[number].content.removesuffix(UNUSED)
    return [replace(each, content=used[:-by]) if each is files[number] else each for each in files]


# Cuts in the last record's data and in its length field. That record, a hard state, has 8 + 16 bytes.
@pytest.mark.parametrize("by", [1, 10, 20])
def test_truncation_is_a_torn_write_only_in_the_last_segment(by: int) -> None:
    parsed = read_log(cut_off(three_segment_log().files(), 2, by))
    assert "ends within" in parsed.torn_write_location
    assert (parsed.last_index, parsed.state.commit) == (9, 2)
    with pytest.raises(DamagedLog, match="ends within"):
        read_log(cut_off(three_segment_log().files(), 1, by))


def test_half_written_record_is_a_torn_write_only_in_the_last_segment() -> None:
    def half_written(number: int) -> list[Segment]:
        files = three_segment_log().files()
        content = files[number].content
        return [
            replace(each, content=content[:1536] + bytes(len(content) - 1536)) if each is files[number] else each
            for each in files
        ]

    parsed = read_log(half_written(2))
    assert "checksum is wrong" in parsed.torn_write_location or "no record" in parsed.torn_write_location
    # The last segment starts with entry 7. Its entries have 1000 bytes each, so the zeros begin in entry 8.
    assert parsed.last_index == 7
    with pytest.raises(DamagedLog):
        read_log(half_written(1))


def test_a_record_of_an_unknown_kind_is_damage() -> None:
    log = LogBuilder()
    log.write(9, b"")
    with pytest.raises(DamagedLog, match="unknown record type 9"):
        log.read()


def test_prefix_is_complete_only_with_its_end_marker() -> None:
    record = framed(encode_message({1: 2, 3: b"x" * 100}))
    assert has_all_records(record + bytes(8))
    assert has_all_records(UNUSED)
    assert not has_all_records(record)
    assert not has_all_records(record + record[:50])
    assert not has_all_records(b"")


def test_no_changed_byte_silently_alters_the_log() -> None:
    """Engines treat eight zeros as the end of a log, and a record with an all-zero sector as a torn write.

    No checksum covers a record's type, so `test_any_input` tests the effect of changing it.
    """
    builder = LogBuilder()
    builder.entries(1, range(1, 12), size=90)
    builder.state(1, 7, 11)
    before, (segment,) = builder.read(), builder.files()
    *earlier_offsets, last_offset = [frame.offset for frame in frames(segment.content)]
    type_offsets = {offset + LENGTH_BYTES + 1 for offset in earlier_offsets}
    silent = []
    for at in sorted({*range(last_offset)} - type_offsets):
        for byte in {0, segment.content[at] ^ 1, segment.content[at] ^ 64} - {segment.content[at]}:
            content = segment.content[:at] + bytes([byte]) + segment.content[at + 1 :]
            try:
                log = read_log([Segment(segment.name, content)])
            except DamagedLog:
                continue
            if log != before and not log.lost_records_location:
                silent.append((at, byte))
    assert silent == []


@pytest.mark.parametrize("sector", range(1, 3))
def test_zeroed_sector_in_the_middle_reports_lost_records(sector: int) -> None:
    builder = LogBuilder()
    builder.entries(1, range(1, 20), size=90)
    (segment,) = builder.files()
    content = segment.content[: 512 * sector] + bytes(512) + segment.content[512 * sector + 512 :]
    log = read_log([Segment(segment.name, content)])
    assert log.last_index < 19
    assert log.lost_records_location.startswith(f"{segment.name}, byte ")


def test_garbage_after_the_log_is_ignored() -> None:
    builder = LogBuilder()
    builder.entries(1, range(1, 4))
    (segment,) = builder.files()
    log = read_log([Segment(segment.name, segment.content + b"\1" + bytes(range(256)) * 40)])
    assert (log.last_index, log.torn_write_location, log.lost_records_location) == (3, "", "")


def test_search_for_lost_records_is_bounded(monkeypatch: pytest.MonkeyPatch) -> None:
    """Every 16 bytes of the garbage look like the start of a large record."""
    monkeypatch.setattr(wal, "_MAX_PARSED_BYTES", 1 << 20)
    builder = LogBuilder()
    builder.entries(1, range(1, 4))
    (segment,) = builder.files()
    record_start = (1 << 19).to_bytes(8, "little") + b"\x08\x02\x10\x01" + bytes(4)
    log = read_log([Segment(segment.name, segment.content + record_start * (1 << 17))])
    assert log.lost_records_location


def test_log_with_too_many_entries_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_entries, "_MAX_ENTRIES", 5)
    builder = LogBuilder()
    builder.entries(1, range(1, 7))
    with pytest.raises(DamagedLog, match="more than 5 entries"):
        read_log(builder.files())
