"""Name the variables without whose values a draft may be wrong."""

from collections.abc import Iterator

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.draft import Draft
from swarmdrill._internal.request.variables import find_uses


def describe_unset_variables(draft: Draft) -> Iterator[Message]:
    """Yield the variables that have neither a value nor a default."""
    names = set(draft.sections.get("external", {}).get("variables", ()))  # those with a placeholder
    for stack in draft.stacks.values():
        names |= {use.name for use in find_uses(stack.sources) if "-" not in use.operator} - stack.variables.keys()
    if not names:
        return
    yield message(
        "The draft may be wrong, because these variables are not set: {names:,}. "
        "Put values for a test in .env, delete the drill files, and run `init` again. If a script sets them, pass it "
        "as --deploy.",
        names=sorted(names),
    )
