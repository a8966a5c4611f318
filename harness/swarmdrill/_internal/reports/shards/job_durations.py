"""Estimate the duration of a batch job from measurements shipped with the package."""

import json
from collections.abc import Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from statistics import median_low

JOB_DURATIONS_FILE = Path(__file__).with_suffix(".json")  # from `docs/measured`, by `python -m nightly.job_seconds`


@cache
def _measured_seconds(command: str) -> Mapping[str, int]:
    return dict(json.loads(JOB_DURATIONS_FILE.read_bytes())[command])


def estimate_certify_seconds(labs: int) -> int:
    """Estimate the seconds of a `certify` job with `labs` labs. They run in parallel, so the first costs most."""
    measured = _measured_seconds("certify")
    return measured["first lab"] + (labs - 1) * measured["further lab"]


def estimate_upgrade_seconds(engines: Sequence[str]) -> int:
    """Estimate the seconds of an upgrade through `engines`. An unmeasured pair counts as the median pair."""
    measured = _measured_seconds("upgrade")
    return sum(measured.get(",".join(pair), median_low(measured.values())) for pair in pairwise(engines))
