"""Read a text file that a user wrote, as any editor saves it and within fixed limits."""

import codecs
import json
import tomllib
from collections.abc import Callable
from itertools import chain
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

MAX_BYTES = 4 << 20
MAX_DEPTH = 100


def read_text(path: Path) -> str:
    """Return the text with LF line endings and no byte order mark. The file may be a pipe.

    Raises UsageProblem if it is unreadable, too large, or neither UTF-8 nor UTF-16 with a byte order mark.
    """
    try:
        with path.open("rb") as file:
            content = file.read(MAX_BYTES + 1)
    except OSError as problem:
        reason = problem.strerror or str(problem)
        raise UsageProblem(message("{file} cannot be read: {reason}", file=path, reason=reason)) from None
    if len(content) > MAX_BYTES:
        raise UsageProblem(message("{file} exceeds the size limit of {limit} MiB", file=path, limit=MAX_BYTES >> 20))
    try:
        text = content.decode("utf-16" if content[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8")
    except UnicodeDecodeError as problem:
        line = content.count(b"\n", 0, problem.start) + 1
        error = message("{file}:{line}: invalid text encoding; save the file as UTF-8", file=path, line=line)
        raise UsageProblem(error) from None
    return text.removeprefix("\ufeff").replace("\r\n", "\n").replace("\r", "\n")


def load_toml(path: Path) -> dict[str, Any]:
    """Return the content of a TOML file. Raises UsageProblem."""
    return dict(_parse(read_text(path), path, "TOML", tomllib.loads))


def parse_json(text: str, path: Path) -> Any:
    """Parse the text of a JSON file. Raises UsageProblem."""
    return _parse(text, path, "JSON", json.loads)


def nesting_error(path: Path) -> UsageProblem:
    return UsageProblem(message("{file} is nested more than {limit} levels deep", file=path, limit=MAX_DEPTH))


def _parse(text: str, path: Path, syntax: str, parse: Callable[[str], Any]) -> Any:
    try:
        data = parse(text)
    except RecursionError:
        raise nesting_error(path) from None
    except ValueError as problem:
        error = message("{file}: invalid {syntax}: {problem}", file=path, syntax=syntax, problem=problem)
        raise UsageProblem(error) from None
    # Descend one level at a time. Whatever is left at the end is nested too deeply.
    values_at_depth = [data]
    for _ in range(MAX_DEPTH + 1):
        containers = (each for each in values_at_depth if isinstance(each, dict | list))
        children = (each.values() if isinstance(each, dict) else each for each in containers)
        values_at_depth = list(chain.from_iterable(children))
    if values_at_depth:
        raise nesting_error(path)
    return data
