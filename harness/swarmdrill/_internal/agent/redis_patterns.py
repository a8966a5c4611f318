"""Group Redis keys by patterns such as `session:*`, which leave out ids and tokens."""

from __future__ import annotations

import re

_WORD = r"[A-Za-z][a-z]{0,15}"
_PLAIN_NAME = re.compile(rf"{_WORD}([_-]{_WORD}){{0,2}}")
_PREFIX = re.compile(rf"(:\d:)?(([A-Za-z_.-]{{1,30}}\d?:){{1,2}}|({_WORD}[_./|-]){{1,2}})")  # Django's start with :1:
_MAX_PATTERNS = 256


def pattern_of(key: str) -> str:
    if _PLAIN_NAME.fullmatch(key):
        return key
    prefix = _PREFIX.match(key)
    return f"{prefix[0]}*" if prefix else "*"


class KeyPatterns:
    """Numbers the patterns, and keeps one byte for each key."""

    def __init__(self) -> None:
        self.numbers = {"*": 0}
        self.of_keys = bytearray()

    def add(self, key: str) -> None:
        pattern = pattern_of(key)
        if len(self.numbers) < _MAX_PATTERNS:
            self.numbers.setdefault(pattern, len(self.numbers))
        self.of_keys.append(self.numbers.get(pattern, 0))
