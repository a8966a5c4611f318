"""Count durations in HdrHistogram's buckets, and write its V2 format, which upgrade.json stores.

The `hdrhistogram` package would need a C compiler on arm64.
"""

import base64
import struct
import zlib
from collections import Counter
from collections.abc import Iterable

_MICROSECONDS_PER_SECOND = 1_000_000
_MAX_MICROSECONDS = 3600 * _MICROSECONDS_PER_SECOND
_SIGNIFICANT_DIGITS = 3
# Three digits take 11 bits. Smaller values are exact, and each further doubling is divided into 1,024 buckets.
_SIGNIFICANT_BITS = 11
_BUCKETS_PER_DOUBLING = 1024
_ENCODING_COOKIE, _COMPRESSION_COOKIE = 0x1C849313, 0x1C849314


class Histogram:
    """Durations from a microsecond to an hour, with three significant digits. Longer ones count as an hour."""

    def __init__(self, seconds: Iterable[float]) -> None:
        microseconds = (round(min(each * _MICROSECONDS_PER_SECOND, _MAX_MICROSECONDS)) for each in seconds)
        self._values = sorted(each for each in microseconds if each >= 0)

    def percentile_seconds(self, percentile: float) -> float:
        """Return the upper end of the percentile's bucket, or 0 if the histogram is empty."""
        if not self._values:
            return 0.0
        rank = max(1, int(percentile * len(self._values) / 100 + 0.5))
        value = self._values[rank - 1]
        upper_end = value | ((1 << _dropped_bits(value)) - 1)
        return upper_end / _MICROSECONDS_PER_SECOND

    def encode(self) -> str:
        """Return the counts of microseconds, compressed and in base64."""
        counts = bytearray()
        next_bucket = 0
        for bucket, count in Counter(map(_bucket_of, self._values)).items():
            if empty_buckets := bucket - next_bucket:
                counts += _encode_number(-empty_buckets)  # negative for a run of zeros
            counts += _encode_number(count)
            next_bucket = bucket + 1
        index_offset, lowest_value, conversion_ratio = 0, 1, 1.0
        header = struct.pack(">IIII", _ENCODING_COOKIE, len(counts), index_offset, _SIGNIFICANT_DIGITS)
        header += struct.pack(">QQd", lowest_value, _MAX_MICROSECONDS, conversion_ratio)
        compressed = zlib.compress(header + counts)
        return base64.b64encode(struct.pack(">II", _COMPRESSION_COOKIE, len(compressed)) + compressed).decode()


def _dropped_bits(value: int) -> int:
    return max(0, value.bit_length() - _SIGNIFICANT_BITS)


def _bucket_of(value: int) -> int:
    return _dropped_bits(value) * _BUCKETS_PER_DOUBLING + (value >> _dropped_bits(value))


def _encode_number(number: int) -> bytes:
    """Return the number in ZigZag LEB128."""
    rest = 2 * number if number >= 0 else -2 * number - 1
    encoded = bytearray()
    while rest > 0x7F:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*encoded, rest])
