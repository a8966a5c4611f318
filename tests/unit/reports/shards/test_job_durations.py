"""Batches of jobs, such as upgrades, split evenly into shards (CI jobs) by duration. `-s` prints the figures."""

from collections.abc import Sequence
from itertools import permutations, product

import pytest

from nightly.job_seconds import as_json
from swarmdrill._internal.base.settings import Shard
from swarmdrill._internal.reports.shards import batch
from swarmdrill._internal.reports.shards.job_durations import (
    JOB_DURATIONS_FILE,
    estimate_certify_seconds,
    estimate_upgrade_seconds,
)

UPGRADE_SECONDS = [
    estimate_upgrade_seconds(pair) for pair in permutations(("20.10.5", "20.10.24", "26.1.5", "28.5.2"), 2)
]
# The estimated seconds of each job, for several typical batches.
BATCHES = {
    "every pair": UPGRADE_SECONDS,
    "every pair, 3 seeds": UPGRADE_SECONDS * 3,
    "every pair, 20 seeds": UPGRADE_SECONDS * 20,
    "20 stacks": [estimate_certify_seconds(1 + number % 4) for number in range(20)],
    "40 stacks": [estimate_certify_seconds(1 + number % 8) for number in range(40)],
}


def test_shipped_durations_match_the_measurements() -> None:
    assert JOB_DURATIONS_FILE.read_text(encoding="utf-8") == as_json(), "run python -m nightly.job_seconds"


def test_unmeasured_upgrade_gets_a_typical_duration() -> None:
    assert min(UPGRADE_SECONDS) < estimate_upgrade_seconds(("26.1.5", "mine")) < max(UPGRADE_SECONDS)


def test_durations_of_chained_upgrades_add_up() -> None:
    first_upgrade = estimate_upgrade_seconds(("20.10.24", "26.1.5"))
    second_upgrade = estimate_upgrade_seconds(("26.1.5", "28.5.2"))
    assert estimate_upgrade_seconds(("20.10.24", "26.1.5", "28.5.2")) == first_upgrade + second_upgrade


def lower_bound(seconds: Sequence[int], shards: int) -> float:
    """Return a lower bound for the duration of the longest shard, in any split.

    One bound is the mean over all shards. The others follow from jobs being indivisible. For example, spread the 12
    longest jobs over 5 shards:

    1. The most even split by count is 3, 3, 2, 2, 2. So in any split, the 2 fullest shards hold at least 6 of the jobs.
    2. Those 6 jobs take at least as long as the 6 shortest of the 12.
    3. The longer of the 2 shards takes at least half of that time.

    The loop applies this to each `count` of longest jobs. If `count` divides evenly, the mean is already as high.

    Finally, a shard takes as long as some subset of the jobs, so the bound rises to the next such sum.
    """
    longest_first = sorted(seconds, reverse=True)
    bounds = [sum(seconds) / shards]
    for count in range(1, len(longest_first) + 1):
        per_shard, fuller_shards = divmod(count, shards)
        if fuller_shards:
            jobs_in_fuller_shards = fuller_shards * (per_shard + 1)  # step 1
            least_seconds = sum(longest_first[count - jobs_in_fuller_shards : count])  # step 2
            bounds.append(least_seconds / fuller_shards)  # step 3
    bound = max(bounds)
    subset_sums = {0}
    for each in seconds:
        subset_sums |= {total + each for total in subset_sums if total < bound}
    return min(total for total in subset_sums if total >= bound)


@pytest.mark.parametrize("shards", [2, 3, 4])
@pytest.mark.parametrize("seconds", [(5, 5, 5, 5, 5), (9, 7, 7, 4, 4, 2, 1), (340, 340, 273, 206, 206, 139, 139)])
def test_lower_bound_does_not_exceed_the_best_split(seconds: Sequence[int], shards: int) -> None:
    def longest_shard(assignment: Sequence[int]) -> int:
        jobs = list(zip(seconds, assignment, strict=True))
        return max(sum(each for each, assigned in jobs if assigned == shard) for shard in range(shards))

    assert lower_bound(seconds, shards) <= min(map(longest_shard, product(range(shards), repeat=len(seconds))))


@pytest.mark.parametrize("seconds", BATCHES.values(), ids=list(BATCHES))
def test_longest_shard_is_within_10_percent_of_the_ideal_split(seconds: Sequence[int]) -> None:
    # A job is named after its index in `seconds`.
    jobs = [
        batch.BatchJob(title=str(number), words=(), seconds=each, request="") for number, each in enumerate(seconds)
    ]
    # For each number of shards, the fraction by which the longest shard exceeds the lower bound.
    excess = {}
    for shards in range(2, min(16, len(jobs)) + 1):
        planned = batch.plan_batch(jobs, Shard(1, shards), version="").shard.planned
        # Every shard must compute the same plan, in any order of the jobs.
        assert planned == batch.plan_batch(jobs[::-1], Shard(2, shards), version="").shard.planned
        # No shard is empty, and each job runs once.
        assert all(planned)
        assert sorted(int(name) for part in planned for name in part) == list(range(len(jobs)))
        shard_seconds = [sum(seconds[int(name)] for name in job_names) for job_names in planned]
        excess[shards] = max(shard_seconds) / lower_bound(seconds, shards) - 1
    print({shards: f"{each:.1%}" for shards, each in excess.items()})
    assert max(excess.values()) <= 0.1
