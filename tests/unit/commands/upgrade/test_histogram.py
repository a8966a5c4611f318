"""Histograms have the percentiles and the encoding that hdrhistogram 0.10.8 gave for the same durations."""

import base64
import zlib

import pytest

from swarmdrill._internal.commands.upgrade.histogram import Histogram


def unpack(encoded: str) -> tuple[bytes, bytes]:
    """Return the cookie and the payload, because builds of zlib compress differently."""
    data = base64.b64decode(encoded)
    assert int.from_bytes(data[4:8]) == len(data[8:])
    return data[:4], zlib.decompress(data[8:])


@pytest.mark.parametrize(
    ("seconds", "median", "slow", "encoded"),
    [
        ([], 0.0, 0.0, "HISTFAAAABx4nJNpmSzMgADMUJoRRFybvITB/gNEAABQ2gSH"),
        ([0.0], 0.0, 0.0, "HISTFAAAACB4nJNpmSzMwMDAyAABzFAazL82eQmD/QeIABMAVYUEig=="),
        ([-0.5, 1e-06, 3e-06, 3e-06], 3e-06, 3e-06, "HISTFAAAACN4nJNpmSzMwMDAwgABzFCaEURcm7yEwf4DVICJkQUAY5oEkw=="),
        (
            [0.002047, 0.002048, 0.00205, 2.001, 5000.0],
            0.002051,
            3600.809983,
            "HISTFAAAAC54nJNpmSzMwMDAywABzFCaEURcm7yEwf4DROCvPBMT0/55jEwL1zAyAQCreghm",
        ),
    ],
)
def test_results_match_the_library(seconds: list[float], median: float, slow: float, encoded: str) -> None:
    histogram = Histogram(seconds)
    assert (histogram.percentile_seconds(50), histogram.percentile_seconds(99)) == (median, slow)
    assert unpack(histogram.encode()) == unpack(encoded)
