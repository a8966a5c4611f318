"""The shell commands that damage a Raft log, run locally on a synthetic log.

The log (WAL) consists of segment files. `truncate_log` cuts the last one near byte 4096, and `flip_byte` changes the
first one near byte 2048. Both must hit a record's data. A frame is a record with its length field and padding.
"""

import struct
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.backup.wal import Frame, frames
from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.lab.faults.directories import flip_byte, truncate_log
from swarmdrill._internal.lab.machines.ssh import CommandResult


@dataclass
class LocalMachine:
    """A stand-in for a lab machine that runs commands locally."""

    name: str = "manager1"

    def run(self, command: str, *, why: Message) -> CommandResult:
        del why
        process = subprocess.run(["sh", "-ec", command], capture_output=True, text=True, check=True)
        return CommandResult(exit_status=0, stdout=process.stdout, stderr=process.stderr, duration=0.0)


LOCAL_MACHINE: Any = LocalMachine()
MAX_FRAME_OVERHEAD = 16  # bytes: a record's length field and padding


def write_segment(directory: Path, name: str, size: int) -> Path:
    """Write a WAL segment with about 8 KiB of records of `size` bytes, followed by preallocated zeros."""
    # A record is an 8-byte length field, whose top byte gives the padding, then the data padded to 8 bytes.
    padding = -size % 8
    top_byte = (0x80 | padding) if padding else 0
    record = struct.pack("<Q", size | (top_byte << 56)) + b"x" * size + bytes(padding)
    path = directory / WAL / name
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(record * (8192 // len(record)) + bytes(4096))
    return path


def frames_with_data_at(path: Path, position: int) -> list[Frame]:
    """Return the frame whose data contains offset `position`, or none if it is in a length field or padding."""
    return [each for each in frames(path.read_bytes()) if each.offset + 8 <= position < each.offset + 8 + each.size]


# With 56, 120 and 248, a record starts at exactly 4096. With 1 and 5, most of the file is length fields and padding.
@pytest.mark.parametrize("size", [1, 5, 56, 120, 200, 248, 777])
def test_a_log_is_cut_off_within_a_record(tmp_path: Path, size: int) -> None:
    first = write_segment(tmp_path, "0-0.wal", size=10)
    last = write_segment(tmp_path, "1-9.wal", size)
    before = last.read_bytes()
    untouched = first.read_bytes()
    truncate_log(LOCAL_MACHINE, str(tmp_path))
    truncated = last.read_bytes()
    assert first.read_bytes() == untouched
    assert before.startswith(truncated)
    assert abs(len(truncated) - 4096) <= size + MAX_FRAME_OVERHEAD
    last.write_bytes(before)  # to look up the position of the cut in the intact file
    assert frames_with_data_at(last, len(truncated))


@pytest.mark.parametrize("size", [1, 5, 24, 56, 120, 200, 248, 777])
def test_flipped_byte_is_in_a_records_data(tmp_path: Path, size: int) -> None:
    first = write_segment(tmp_path, "0-0.wal", size)
    last = write_segment(tmp_path, "1-9.wal", size=10)
    before = first.read_bytes()
    untouched = last.read_bytes()
    flip_byte(LOCAL_MACHINE, str(tmp_path))
    assert last.read_bytes() == untouched
    after = first.read_bytes()
    assert len(after) == len(before)
    (offset,) = [position for position in range(len(before)) if before[position] != after[position]]
    assert abs(offset - 2048) <= size + MAX_FRAME_OVERHEAD
    assert frames_with_data_at(first, offset)


@pytest.mark.parametrize("damage", [truncate_log, flip_byte])
def test_a_directory_without_a_log_is_an_error(tmp_path: Path, damage: Callable[[Any, str], None]) -> None:
    with pytest.raises(subprocess.CalledProcessError):
        damage(LOCAL_MACHINE, str(tmp_path))
