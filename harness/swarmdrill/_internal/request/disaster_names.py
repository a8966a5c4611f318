"""Explain a wrong disaster name, and suggest the one that was probably meant."""

from collections.abc import Sequence
from difflib import get_close_matches

from swarmdrill._internal.base.messages import Message, message

_MIN_SIMILARITY = 0.75  # a shared "-lost" alone must not be enough


def describe_unknown_disaster(name: str, built_in: Sequence[str]) -> str:
    """Return the validation error for an entry of `disasters`."""
    if closest := find_closest(name, built_in):
        return f"unknown disaster {name}; did you mean {closest}?"
    return f"choose {', '.join(built_in)}, or write your own as {{name: NAME, run: COMMAND}}"


def describe_unlisted_disaster(name: str, listed: Sequence[str], built_in: Sequence[str]) -> Message:
    """Return the error for a `--disaster` that is not among those `listed` in the drill."""
    closest = find_closest(name, [*listed, *built_in])
    if closest and closest != name:
        return message(
            "--disaster {name}: did you mean {near}? The drill lists {names:,}.", name=name, near=closest, names=listed
        )
    return message("--disaster {name}: the drill lists only {names:,}.", name=name, names=listed)


def find_closest(name: str, choices: Sequence[str]) -> str:
    return "".join(get_close_matches(name.lower(), choices, n=1, cutoff=_MIN_SIMILARITY))
