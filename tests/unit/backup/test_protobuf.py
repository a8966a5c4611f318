"""Parsing of the protobuf messages that a manager stores."""

import pytest

from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.protobuf import InvalidProtobuf, parse


def test_fields_are_read_by_name_and_unknown_ones_ignored() -> None:
    # The keys are field numbers: 1 is Type, 2 Term, 3 Index and 4 Data.
    entry = parse("raftpb.Entry", encode_message({1: 1, 2: 300, 3: 2**64 - 1, 4: b"held", 16: b"not known here"}))
    assert (entry.Type, entry.Term, entry.Index, entry.Data) == (1, 300, 2**64 - 1, b"held")


def test_last_value_wins_and_missing_fields_are_zero() -> None:
    # Field 1 is the term. Concatenating two messages repeats it.
    state = parse("raftpb.HardState", encode_message({1: 1}) + encode_message({1: 2}))
    assert (state.term, state.vote) == (2, 0)


@pytest.mark.parametrize(
    "malformed",
    [
        pytest.param(b"\x08", id="missing value"),
        pytest.param(b"\x12\x05abc", id="truncated bytes"),
        pytest.param(b"\x00\x01", id="field number 0"),
        pytest.param(b"\x0b", id="unclosed group"),
        pytest.param(b"\x08" + b"\xff" * 11, id="varint too long"),
    ],
)
def test_malformed_bytes_are_rejected(malformed: bytes) -> None:
    with pytest.raises(InvalidProtobuf, match=r"not a valid walpb\.Record"):
        parse("walpb.Record", malformed)
