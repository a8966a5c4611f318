"""Make the failure messages of scenarios use the same words as the reports. `observe.assertions` calls every tested
statement (a claim) "held" or "refuted". If the claim describes a known Docker issue, the reports say "reproduced" or
"not reproduced" instead.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import cast

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ClaimUnexpectedlyHeld
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import Message, Value, message
from swarmdrill._internal.observe.assertions import UNEXPECTED_OUTCOME_KEY, UNMET_CONDITION_KEY
from swarmdrill._internal.reports.results.claims import describe_verdict


@contextmanager
def reworded_failures() -> Iterator[None]:
    """Reword a ClaimRefuted or ClaimUnexpectedlyHeld from the block in place, before a failing step reports it."""
    try:
        with trace.rewording_errors(_reword_exception):
            yield
    except Exception as problem:
        _reword_exception(problem)
        raise


def _reword_exception(problem: BaseException) -> None:
    if isinstance(problem, ClaimUnexpectedlyHeld | ClaimRefuted):
        problem.message = _reworded_message(problem.message)
        problem.args = (problem.message,)


def _reworded_message(original: Message) -> Message:
    """Reword the two failure messages of `observe.assertions`, even if they are nested in another message."""
    args = original.args
    if original.key == UNEXPECTED_OUTCOME_KEY:
        outcome, evidence = Outcome(str(args["outcome"])), args["evidence"]
    elif original.key == UNMET_CONDITION_KEY:
        outcome = Outcome.REFUTED
        evidence = message("Expected: {expected}. {problem}", expected=args["expected"], problem=args["problem"])
    else:
        return Message(original.key, {name: _reword_value(value) for name, value in args.items()})
    verdict = describe_verdict(cast("tuple[str, ...]", args["claims"]), outcome)
    return message("{verdict}. {evidence}", verdict=verdict, evidence=evidence)


def _reword_value(value: Value) -> Value:
    if isinstance(value, Message):
        return _reworded_message(value)
    return tuple(map(_reword_value, value)) if isinstance(value, tuple) else value
