"""Where two JSON documents differ, field by field, and how that is said: complete, or short enough for a line."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import takewhile
from typing import Any

from swarmdrill.base.messages import Message, said

# Of each value, in a line that has several.
SHORT = 48
_CUT = "…"
# Signs before the first difference that are shown with it.
_LEAD = 12


@dataclass(frozen=True)
class Difference:
    """A field that differs: `path` with dots, and with a number for one of a list; None is a field that is not there.

    `subject` is whose field it is, such as `service/web`. Without a `path` it is the subject that came or went.
    """

    subject: str
    path: str
    was: Any
    now: Any

    def __str__(self) -> str:
        return f"{self.subject} {self.path}".strip()

    def concerns(self, field: str) -> bool:
        """Whether it is that field, `service/web Spec.Labels`, one below it, or one above it with all that it had."""
        own, other = (f"{each}.".replace("[", ".[") for each in (str(self), field))
        return own.startswith(other) or (bool(self.path) and other.startswith(own))

    def describe(self) -> Message:
        """Both values whole: `service/web Spec.Mode.Replicated.Replicas: was 2, is 3`."""
        return _line(self, _text(self.was), _text(self.now))

    def shortly(self) -> Message:
        """Both values from where they begin to differ, cut off."""
        was, now = _text(self.was), _text(self.now)
        same = sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], zip(was, now, strict=False)))
        return _line(self, _cut(was, same), _cut(now, same))


def differences(subject: str, was: Any, now: Any, path: str = "") -> Iterator[Difference]:
    """Every field in which two documents differ, the uppermost where all below it came or went."""
    if isinstance(was, Mapping) and isinstance(now, Mapping):
        for name in sorted(was.keys() | now.keys()):
            yield from differences(subject, was.get(name), now.get(name), f"{path}.{name}" if path else name)
    elif _listed(was) and _listed(now) and len(was) == len(now):
        for number, (one, other) in enumerate(zip(was, now, strict=True)):
            yield from differences(subject, one, other, f"{path}[{number}]")
    elif was != now:
        yield Difference(subject, path, was, now)


def _listed(value: Any) -> bool:
    """Whether it is a list of documents: one of texts, such as `Env`, is said whole."""
    return isinstance(value, list) and all(isinstance(each, Mapping) for each in value)


def _line(of: Difference, was: str, now: str) -> Message:
    if not of.path:
        return (
            said("lost {subject} ({was})", subject=of.subject, was=was)
            if of.now is None
            else said("new {subject} ({now})", subject=of.subject, now=now)
        )
    return said("{field}: was {was}, is {now}", field=str(of), was=was, now=now)


def _text(value: Any) -> str:
    if value is None:
        return "nothing"
    return value if isinstance(value, str) and value else json.dumps(value, sort_keys=True, ensure_ascii=False)


def _cut(text: str, same: int) -> str:
    """At most `SHORT` signs of the text, without most of the `same` ones that it begins with where it is longer."""
    if len(text) <= SHORT:
        return text
    start = max(same - _LEAD, 0)
    begin, end = _CUT if start else "", _CUT if len(text) > start + SHORT else ""
    return f"{begin}{text[start : start + SHORT]}{end}".replace("\n", " ")
