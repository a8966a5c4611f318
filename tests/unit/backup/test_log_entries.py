"""What a manager's log says without its keys, and each way in which one can be damaged."""

from dataclasses import replace

import pytest

from pretended.logs.written_log import UNUSED, WrittenLog, framed, message
from swarmdrill.backup import log_entries, wal
from swarmdrill.backup.log_entries import EntryKind, HardState, LogEntry, SnapshotPlace, read_log
from swarmdrill.backup.wal import LENGTH_BYTES, DamagedLog, Segment, frames, has_all_records


def a_log() -> WrittenLog:
    """Three segments, of which a record in the middle of each is an entry."""
    log = WrittenLog()
    log.entries(1, range(1, 4))
    log.state(1, 7, 2)
    log.cut()
    log.entries(2, range(4, 7), size=1000)
    log.cut()
    log.entries(3, range(7, 10), size=1000)
    log.state(3, 0x5D8F, 8)
    return log


def test_everything_is_read_that_needs_no_key() -> None:
    log = WrittenLog(raft_id=77, node_id="abc")
    log.entry(1, 1, 30, kind=1)
    log.entry(2, 1, 0)
    log.state(2, 77, 1)
    read = log.read()
    assert (read.raft_id, read.node_id, read.state) == (77, "abc", HardState(2, 77, 1))
    assert read.entries == (LogEntry(1, 1, EntryKind.MEMBERS, 30), LogEntry(2, 1, EntryKind.STATE, 0))
    assert (read.last_index, read.last_term, read.torn) == (2, 1, "")


def test_segments_follow_one_another_whatever_order_they_are_listed_in() -> None:
    read = read_log(a_log().files()[::-1])
    assert [(entry.index, entry.term) for entry in read.entries] == [(n, (n + 2) // 3) for n in range(1, 10)]
    assert read.state.commit == 8


def test_a_later_entry_of_the_same_or_a_lower_index_truncates_the_earlier_ones() -> None:
    log = WrittenLog().entries(1, range(1, 6)).entries(2, [3])
    assert [(entry.index, entry.term) for entry in log.read().entries] == [(1, 1), (2, 1), (3, 2)]
    assert log.entries(3, [1]).read().last.index == 1


def test_the_first_segments_may_be_gone() -> None:
    read = read_log(a_log().files()[1:])
    assert (read.entries[0].index, read.last_index) == (4, 9)
    assert (read.entry(3), read.entry(10)) == (None, None)
    found = read.entry(5)
    assert found is not None
    assert found.term == 2


def test_behind_a_snapshot_the_log_goes_on() -> None:
    log = WrittenLog().entries(1, range(1, 4))
    log.snapshot(20, 5)
    assert log.read().last == SnapshotPlace(20, 5)
    log.entries(5, [21, 22])
    assert [entry.index for entry in log.read().entries] == [21, 22]
    assert log.read().last_index == 22


def test_an_empty_log() -> None:
    read = read_log([])
    assert (read.last_index, read.last_term, read.entry(1)) == (0, 0, None)


def test_a_gap_between_entries_is_damage() -> None:
    with pytest.raises(DamagedLog, match="entry 5 follows entry 2"):
        WrittenLog().entries(1, [1, 2, 5]).read()


def test_a_missing_segment_is_named() -> None:
    first, _, last = a_log().files()
    with pytest.raises(DamagedLog, match="segment 0000000000000001 is missing"):
        read_log([first, last])


def test_a_file_that_is_no_segment_is_refused() -> None:
    with pytest.raises(DamagedLog, match="invalid segment name"):
        read_log([Segment("0.tmp", b"")])


@pytest.mark.parametrize("number", [0, 1, 2])
def test_a_flipped_byte_is_damage_in_every_segment(number: int) -> None:
    files = a_log().files()
    content = bytearray(files[number].content)
    content[150] ^= 0xFF
    files[number] = replace(files[number], content=bytes(content))
    with pytest.raises(DamagedLog) as caught:
        read_log(files)
    assert caught.value.segment == files[number].name
    assert 0 < caught.value.offset <= 150


def test_segments_of_two_logs_do_not_fit() -> None:
    other = WrittenLog()
    other.entries(1, range(1, 4), size=41)
    other.cut()
    with pytest.raises(DamagedLog, match="checksum"):
        read_log([a_log().files()[0], other.files()[1]])


def cut_off(files: list[Segment], number: int, by: int) -> list[Segment]:
    """The files, of which one ends earlier than its last record."""
    used = files[number].content.removesuffix(UNUSED)
    return [replace(each, content=used[:-by]) if each is files[number] else each for each in files]


# Within the last record, and within its length: that of the hard state is 8 bytes, and 16 follow.
@pytest.mark.parametrize("by", [1, 10, 20])
def test_a_log_that_is_cut_off_is_torn_at_its_end_and_damaged_elsewhere(by: int) -> None:
    read = read_log(cut_off(a_log().files(), 2, by))
    assert "ends within" in read.torn
    assert (read.last_index, read.state.commit) == (9, 2)
    with pytest.raises(DamagedLog, match="ends within"):
        read_log(cut_off(a_log().files(), 1, by))


def test_a_record_of_which_the_disk_wrote_a_part_is_torn_at_the_end_and_damage_elsewhere() -> None:
    def half_written(number: int) -> list[Segment]:
        files = a_log().files()
        content = files[number].content
        return [
            replace(each, content=content[:1536] + bytes(len(content) - 1536)) if each is files[number] else each
            for each in files
        ]

    read = read_log(half_written(2))
    assert "checksum is wrong" in read.torn or "no record" in read.torn
    assert read.last_index == 7
    with pytest.raises(DamagedLog):
        read_log(half_written(1))


def test_a_record_of_an_unknown_kind_is_damage() -> None:
    log = WrittenLog()
    log.write(9, b"")
    with pytest.raises(DamagedLog, match="unknown record type 9"):
        log.read()


def test_whether_a_beginning_has_all_records() -> None:
    record = framed(message({1: 2, 3: b"x" * 100}))
    assert has_all_records(record + bytes(8))
    assert has_all_records(UNUSED)
    assert not has_all_records(record)
    assert not has_all_records(record + record[:50])
    assert not has_all_records(b"")


def test_wherever_a_byte_is_another_the_log_is_the_same_or_that_is_told() -> None:
    """Engines take eight zeros for the end of a log, and a record with an empty part for one that was torn off.

    No checksum covers a record's kind: what becomes of the state with another one is tried in `test_any_input`.
    """
    written = WrittenLog()
    written.entries(1, range(1, 12), size=90)
    written.state(1, 7, 11)
    before, (segment,) = written.read(), written.files()
    *others, last = [frame.offset for frame in frames(segment.content)]
    kinds = {offset + LENGTH_BYTES + 1 for offset in others}
    silent = []
    for at in sorted({*range(last)} - kinds):
        for byte in {0, segment.content[at] ^ 1, segment.content[at] ^ 64} - {segment.content[at]}:
            content = segment.content[:at] + bytes([byte]) + segment.content[at + 1 :]
            try:
                log = read_log([Segment(segment.name, content)])
            except DamagedLog:
                continue
            if log != before and not log.lost:
                silent.append((at, byte))
    assert silent == []


@pytest.mark.parametrize("sector", range(1, 3))
def test_a_part_that_a_disk_forgot_is_told_from_a_write_that_was_torn_off(sector: int) -> None:
    written = WrittenLog()
    written.entries(1, range(1, 20), size=90)
    (segment,) = written.files()
    content = segment.content[: 512 * sector] + bytes(512) + segment.content[512 * sector + 512 :]
    log = read_log([Segment(segment.name, content)])
    assert log.last_index < 19
    assert log.lost.startswith(f"{segment.name}, byte ")


def test_what_is_no_record_behind_a_log_is_nobody_s_business() -> None:
    written = WrittenLog()
    written.entries(1, range(1, 4))
    (segment,) = written.files()
    log = read_log([Segment(segment.name, segment.content + b"\1" + bytes(range(256)) * 40)])
    assert (log.last_index, log.torn, log.lost) == (3, "", "")


def test_what_may_be_records_behind_a_log_is_not_tried_for_ever(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each place begins as one of a megabyte does."""
    monkeypatch.setattr(wal, "_MOST_TRIED", 1 << 20)
    written = WrittenLog()
    written.entries(1, range(1, 4))
    (segment,) = written.files()
    begun = (1 << 19).to_bytes(8, "little") + b"\x08\x02\x10\x01" + bytes(4)
    log = read_log([Segment(segment.name, segment.content + begun * (1 << 17))])
    assert log.lost


def test_a_log_of_more_entries_than_any_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_entries, "_MOST_ENTRIES", 5)
    written = WrittenLog()
    written.entries(1, range(1, 7))
    with pytest.raises(DamagedLog, match="more than 5 entries"):
        read_log(written.files())
