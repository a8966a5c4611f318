"""How long a job of a batch is expected to take, by measurements that come with this package."""

import json
from collections.abc import Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from statistics import median_low

# `python -m nightly.job_seconds` writes it from `docs/measured`.
KNOWN = Path(__file__).with_suffix(".json")


@cache
def _known(command: str) -> Mapping[str, int]:
    return dict(json.loads(KNOWN.read_bytes())[command])


def of_certificate(labs: int) -> int:
    """The seconds of a drill with so many disasters and trials. They run side by side, so the first costs most."""
    known = _known("certify")
    return known["first lab"] + (labs - 1) * known["further lab"]


def of_upgrade(engines: Sequence[str]) -> int:
    """The seconds from the first engine to the last. A pair that nobody measured counts as the median pair."""
    known = _known("upgrade")
    return sum(known.get(",".join(pair), median_low(known.values())) for pair in pairwise(engines))
