"""Locating the records in a write-ahead log. A frame is one record with its 8-byte length field and its padding."""

import struct

import google_crc32c
import pytest

from swarmdrill._internal.backup.wal import Frame, frame_at, frames


def encode_record(size: int) -> bytes:
    """Return a record as etcd writes it: the length field with the padding in its top byte, then the data."""
    padding = -size % 8
    top_byte = 0x80 | padding if padding else 0
    length_field = struct.pack("<Q", (top_byte << 56) | size)
    return length_field + b"x" * size + b"\0" * padding


LOG = encode_record(16) + encode_record(5) + encode_record(200)
# A preallocated segment has zeros after its records.
SEGMENT = LOG + bytes(64)


def test_frames_end_at_the_unused_part() -> None:
    assert list(frames(SEGMENT)) == [
        Frame(offset=0, size=16, padding=0),
        Frame(offset=24, size=5, padding=3),
        Frame(offset=40, size=200, padding=0),
    ]
    assert [frame.end_offset for frame in frames(SEGMENT)] == [24, 40, len(LOG)]


def test_empty_content_has_no_frames() -> None:
    assert list(frames(b"")) == []
    assert list(frames(bytes(64))) == []
    with pytest.raises(ValueError, match="no record"):
        frame_at(bytes(64), 0)


@pytest.mark.parametrize(("position", "frame_offset"), [(0, 0), (23, 0), (24, 24), (39, 24), (40, 40), (9999, 40)])
def test_frame_includes_its_length_field_and_padding(position: int, frame_offset: int) -> None:
    """The byte at `position` belongs to the frame at `frame_offset`. Beyond the end, the last frame is used."""
    assert frame_at(SEGMENT, position).offset == frame_offset


def test_last_frame_may_extend_beyond_the_content() -> None:
    assert frame_at(LOG[:100], 90) == Frame(offset=40, size=200, padding=0)


@pytest.mark.parametrize("size", [1, 2, 7, 8, 9, 200])
def test_middle_offset_of_a_frame_is_inside_its_data(size: int) -> None:
    (frame,) = frames(encode_record(size))
    assert encode_record(size)[frame.middle_offset : frame.middle_offset + 1] == b"x"


def test_crc32c_matches_reference_values_and_can_be_extended() -> None:
    """The value for 32 zeros is from RFC 3720, B.4. "123456789" is the standard check input for CRCs."""
    assert google_crc32c.extend(0, b"123456789") == 0xE3069283
    assert google_crc32c.extend(0, bytes(32)) == 0x8A9136AA
    assert google_crc32c.extend(google_crc32c.extend(0, b"1234"), b"56789") == google_crc32c.extend(0, b"123456789")
    assert google_crc32c.extend(42, b"") == 42
