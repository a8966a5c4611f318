"""What has to be refused: a block that is to end with an error, and what that said."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Generic, TypeVar

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, quoted, said

E = TypeVar("E", bound=Exception)


@dataclass
class Refusal(Generic[E]):
    """How a block was refused; `error` is there once the block has ended."""

    _error: E | None = None

    @property
    def error(self) -> E:
        """What ended the block."""
        assert self._error is not None, "the block has not ended yet"
        return self._error

    def says(self, *words: str) -> bool:
        """Whether the error says all of `words`."""
        return all(each in str(self.error) for each in words)

    @property
    def last_line(self) -> Message:
        """The last line that the error says: Docker's own words, where it has some."""
        return quoted(str(self.error).splitlines()[-1])

    def __str__(self) -> str:
        return str(self.error)


@contextmanager
def refused(kind: type[E]) -> Iterator[Refusal[E]]:
    """The block must end with an error of that kind, which is then in what it yields; reports say so of its steps.

    Raises ConditionNotMet when it ends without an error. Any other error goes on as it is.
    """
    refusal = Refusal[E]()
    try:
        with trace.refusal_of(kind):
            yield refusal
    except kind as problem:
        refusal._error = problem
    else:
        raise ConditionNotMet(said("the command was not refused: expected {name}", name=kind.__name__))
