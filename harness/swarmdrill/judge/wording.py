"""Lines that the terminal output of `certify`, `verify` and `upgrade` has in common."""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from swarmdrill.base.messages import Message, recalled, said
from swarmdrill.judge.results import Coverage, CoverageRow, NotChecked


def advice_lines(advice: Mapping[str, str]) -> Iterator[Message]:
    """Yield one line of advice per reason id."""
    return (said("advice for {id}: {advice}", id=id_, advice=recalled(text)) for id_, text in advice.items() if text)


def coverage_lines(rows: Sequence[CoverageRow]) -> Iterator[Message]:
    """Yield one line per status, with its volumes, bind mounts and images."""
    for status in Coverage:
        if names := [f"{each.kind} {each.name}" for each in rows if each.status is status]:
            yield said("coverage, {status}: {names:,}", status=status.describe(), names=names)


def not_checked_lines(items: Iterable[NotChecked]) -> Iterator[Message]:
    """Yield one line per item, with the reason why it was not checked."""
    return (said("not checked: {what}: {why}", what=recalled(each.what), why=recalled(each.why)) for each in items)
