"""Parts of a result that the reports of all commands share."""

from pydantic import ConfigDict
from pydantic.dataclasses import dataclass

from swarmdrill.base.messages import Message, said
from swarmdrill.base.stored import ShownText

_CLOSED = ConfigDict(extra="forbid")


@dataclass(frozen=True, config=_CLOSED)
class NotChecked:
    """Something that could not be checked. If it is `required`, the verdict cannot be a pass."""

    what: ShownText
    why: ShownText
    required: bool = False

    def describe(self) -> Message:
        """Return it as one line."""
        return said("{what} could not be checked: {why}", what=self.what, why=self.why)


@dataclass(frozen=True, config=_CLOSED)
class BeforeAfter:
    """A service or node in the baseline and at the end. `ok` is None if it was not checked."""

    name: ShownText
    before: ShownText
    after: ShownText
    ok: bool | None
