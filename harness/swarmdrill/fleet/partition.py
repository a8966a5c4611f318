"""Which shard of a run drills what: the longest first, and scenarios that need the same lab in one shard."""

from collections import Counter
from collections.abc import Mapping, Sequence
from hashlib import sha256
from itertools import combinations, product

from swarmdrill.fleet.units import Expected, units

# Enough to tell partitions apart, and short enough for a line on the terminal.
_DIGITS = 12


def split(labels: Sequence[str], expected: Sequence[Expected], shards: int, boot: float) -> list[list[int]]:
    """The indices of what each shard drills, in the order of `labels`.

    The same labels and expectations are always split the same way, in whatever order they come, so that every shard
    finds its own part without asking the others.

    Args:
        labels: what is to be drilled, by `results.names.label`.
        expected: of each the shape of its lab and its seconds.
        shards: how many there are, at least 1.
        boot: seconds that a shard needs for each shape of lab that it boots.
    """
    order = sorted(range(len(labels)), key=lambda index: (labels[index], index))
    found = [[order[place] for place in unit] for unit in units([expected[index] for index in order], shards, boot)]
    seconds = [0.0] * shards
    shapes: list[set[str]] = [set() for _ in range(shards)]
    parts: list[list[int]] = [[] for _ in range(shards)]

    def with_it(shard: int, unit: Sequence[int]) -> float:
        booted = {expected[index].shape for index in unit} - shapes[shard]
        return seconds[shard] + sum(expected[index].seconds for index in unit) + boot * len(booted)

    for unit in sorted(found, key=lambda unit: -sum(expected[index].seconds for index in unit)):
        shard = min(range(shards), key=lambda each: with_it(each, unit))
        seconds[shard] = with_it(shard, unit)
        shapes[shard] |= {expected[index].shape for index in unit}
        parts[shard] += unit
    for part in parts:
        # Scenarios that need the same lab are together only while there is something for everybody.
        if not part and len(labels) >= shards:
            part.append(max(parts, key=len).pop())
    return [sorted(part) for part in parts]


def split_jobs(seconds: Mapping[str, int], shards: int) -> tuple[tuple[str, ...], ...]:
    """The names of each shard's jobs, from their `seconds` by name: the longest first, then evened out.

    A batch has no short jobs that fill the gaps, so the longest first alone can end a fifth later than it has to.
    """
    names = sorted(seconds)
    dealt = split(names, [Expected(seconds=seconds[name]) for name in names], shards, boot=0)
    parts = [{names[index]: seconds[names[index]] for index in part} for part in dealt]
    while sum(_exchange(one, other) for one, other in combinations(parts, 2)):
        pass
    return tuple(tuple(sorted(part)) for part in parts)


def _exchange(one: dict[str, int], other: dict[str, int]) -> bool:
    """Exchange the jobs that bring two shards closest together. Returns False where none bring them closer."""
    gap, ours, theirs = sum(one.values()) - sum(other.values()), _offers(one), _offers(other)
    left, given, taken = min((abs(gap - 2 * (out - back)), out, back) for out, back in product(ours, theirs))
    if left == abs(gap):
        return False
    other.update({name: one.pop(name) for name in ours[given]})
    one.update({name: other.pop(name) for name in theirs[taken]})
    return True


def _offers(part: Mapping[str, int]) -> dict[int, tuple[str, ...]]:
    """What a shard can give away, by its seconds: nothing, or one job."""
    return {0: (), **{seconds: (name,) for name, seconds in part.items()}}


def digest(planned: Sequence[Sequence[str]]) -> str:
    """The digest of the assignment to shards: 12 hexadecimal digits, the same in every shard that splits alike."""
    lines = (f"{number} {times} {name}" for number, part in enumerate(planned) for name, times in _counted(part))
    return sha256("\n".join(lines).encode()).hexdigest()[:_DIGITS]


def _counted(part: Sequence[str]) -> list[tuple[str, int]]:
    return sorted(Counter(part).items())
