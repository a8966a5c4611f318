"""Parse options whose value is a duration."""

from datetime import timedelta

from swarmdrill._internal.base.durations import parse_seconds
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

_MAX_SECONDS = timedelta(weeks=100_000).total_seconds()


def parse_max_age(text: str, examples: str) -> timedelta:
    return parse_duration("--max-age", text, examples)


def parse_duration(option: str, text: str, examples: str) -> timedelta:
    """Parse the value of `option`, such as `26h`. Raises UsageProblem, which shows `examples` of valid values."""
    seconds = parse_seconds(text)
    if seconds is None or seconds > _MAX_SECONDS:
        error = message(
            "{option} {text!r}: expected a duration such as {examples}", option=option, text=text, examples=examples
        )
        raise UsageProblem(error)
    return timedelta(seconds=seconds)
