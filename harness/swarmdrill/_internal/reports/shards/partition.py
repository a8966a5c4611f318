"""Assign scenarios to shards (parallel CI jobs): longest first, keeping those that need the same lab together."""

from collections import Counter
from collections.abc import Mapping, Sequence
from hashlib import sha256
from itertools import combinations, product

from swarmdrill._internal.reports.shards.grouping import ScenarioEstimate, group_into_units

_DIGEST_DIGITS = 12  # enough to tell two assignments apart, and short enough for a line on the terminal


def split_scenarios(
    labels: Sequence[str], estimates: Sequence[ScenarioEstimate], shard_count: int, boot_seconds: float
) -> list[list[int]]:
    """Return the indices of each shard's scenarios, in the order of `labels`.

    A shard needs `boot_seconds` for each lab shape (set of machines) that it boots. A unit is a group of scenarios
    that stay together. The split is deterministic and independent of the input order, so that every shard computes its
    own part without contacting the others.
    """
    sorted_indices = sorted(range(len(labels)), key=lambda index: (labels[index], index))
    # `group_into_units` returns positions in the sorted list. Convert them back to indices of `labels`.
    units_of_positions = group_into_units([estimates[index] for index in sorted_indices], shard_count, boot_seconds)
    units = [[sorted_indices[position] for position in unit] for unit in units_of_positions]
    shard_seconds = [0.0] * shard_count
    shard_shapes: list[set[str]] = [set() for _ in range(shard_count)]
    shards: list[list[int]] = [[] for _ in range(shard_count)]

    def seconds_with_unit(shard: int, unit: Sequence[int]) -> float:
        new_shapes = {estimates[index].shape for index in unit} - shard_shapes[shard]
        return shard_seconds[shard] + sum(estimates[index].seconds for index in unit) + boot_seconds * len(new_shapes)

    longest_first = sorted(units, key=lambda unit: -sum(estimates[index].seconds for index in unit))
    for unit in longest_first:
        shard = min(range(shard_count), key=lambda each: seconds_with_unit(each, unit))
        shard_seconds[shard] = seconds_with_unit(shard, unit)
        shard_shapes[shard] |= {estimates[index].shape for index in unit}
        shards[shard] += unit
    for part in shards:
        if not part and len(labels) >= shard_count:  # leave no shard empty, even if that splits a unit
            fullest = max(shards, key=len)
            part.append(fullest.pop())
    return [sorted(part) for part in shards]


def split_jobs(seconds_by_job: Mapping[str, int], shard_count: int) -> tuple[tuple[str, ...], ...]:
    """Return each shard's job names: assigned longest first, then balanced by swaps."""
    names = sorted(seconds_by_job)
    estimates = [ScenarioEstimate(seconds=seconds_by_job[name]) for name in names]
    assignment = split_scenarios(names, estimates, shard_count, boot_seconds=0)
    shards = [{names[index]: seconds_by_job[names[index]] for index in part} for part in assignment]
    # A batch has no short jobs to fill the gaps, so without swaps it can take a fifth longer than necessary.
    has_swapped = True
    while has_swapped:  # try every pair of shards, until a whole round makes no swap
        swap_results = [_swap_jobs(one, other) for one, other in combinations(shards, 2)]
        has_swapped = any(swap_results)
    return tuple(tuple(sorted(part)) for part in shards)


def _swap_jobs(one: dict[str, int], other: dict[str, int]) -> bool:
    """Swap or move the jobs that best balance two shards (seconds by job). Return False if nothing would help."""
    gap = sum(one.values()) - sum(other.values())
    outgoing, incoming = _swap_candidates(one), _swap_candidates(other)
    # Moving n seconds from one shard to the other changes the gap by 2n.
    swaps = ((abs(gap - 2 * (sent - received)), sent, received) for sent, received in product(outgoing, incoming))
    smallest_gap, sent_seconds, received_seconds = min(swaps)
    if smallest_gap == abs(gap):  # no better than swapping nothing, which is one of the candidates
        return False
    other.update({name: one.pop(name) for name in outgoing[sent_seconds]})
    one.update({name: other.pop(name) for name in incoming[received_seconds]})
    return True


def _swap_candidates(shard: Mapping[str, int]) -> dict[int, tuple[str, ...]]:
    """Return what a shard can give up in a swap, keyed by seconds: nothing, or one job."""
    return {0: (), **{seconds: (name,) for name, seconds in shard.items()}}


def partition_digest(planned: Sequence[Sequence[str]]) -> str:
    """Return a digest of the assignment, 12 hexadecimal digits, so that shards can check that they agree."""
    lines: list[str] = []
    for shard_number, names in enumerate(planned):
        lines += [f"{shard_number} {times} {name}" for name, times in sorted(Counter(names).items())]
    return sha256("\n".join(lines).encode()).hexdigest()[:_DIGEST_DIGITS]
