"""Parse the durations that users write in options and files."""

import re

_SECONDS_PER_UNIT = {
    name: seconds
    for names, seconds in (
        ("ms", 0.001),
        ("s sec secs second seconds", 1),
        ("m min mins minute minutes", 60),
        ("h hr hrs hour hours", 3600),
        ("d day days", 86400),
        ("w week weeks", 604800),
    )
    for name in names.split()
}
_NUMBER_AND_UNIT = re.compile(r"([0-9]{1,8}(?:\.[0-9]+)?)\s*([a-z]+)\s*")


def parse_seconds(text: str) -> float | None:
    """Return the seconds in `90s`, `2 min`, `1.5h` or `1d 12h` (larger units first); None for anything else."""
    parts = _NUMBER_AND_UNIT.findall(text)
    leftover = _NUMBER_AND_UNIT.sub("", text).strip()
    if not parts or leftover or any(unit not in _SECONDS_PER_UNIT for _, unit in parts):
        return None
    unit_sizes = [_SECONDS_PER_UNIT[unit] for _, unit in parts]
    if unit_sizes != sorted(set(unit_sizes), reverse=True):  # a unit is repeated or out of order
        return None
    return sum(float(number) * _SECONDS_PER_UNIT[unit] for number, unit in parts)
