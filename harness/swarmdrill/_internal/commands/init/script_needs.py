"""Guess from the user's scripts what they expect of their destination. The draft says what it has assumed."""

import re
from pathlib import PurePosixPath

from swarmdrill._internal.explain.advice.shell_text import expand

_WRITES_FILE = r"(>|\btar +-?\w*c\w*f) *"
# It puts its copy inside the target if that is a directory, and otherwise gives the copy the target's name.
_RECURSIVE_COPY = re.compile(
    r"(?m)\bs?cp +(-\S+ +)*-(\w*[rRa]\w*|-recursive|-archive) +(-\S+ +)*"
    r"(?P<source>[^\s;&|]+) +(?P<target>[^\s;&|)]+) *($|[;&|)])"
)
_CREATES_REPOSITORY = re.compile(r"\b(restic|borg|borgmatic)\b.*\b(init|rcreate|repo-create)\b")
_USES_REPOSITORY = re.compile(r"\brestic\b.* backup\b|\bborg\b.* create\b")


def needs_repository(script: str) -> bool:
    """Return whether a script writes to a restic or Borg repository that it does not create."""
    code = expand(script)
    return bool(_USES_REPOSITORY.search(code)) and not _CREATES_REPOSITORY.search(code)


def must_not_exist(path: str, script: str) -> bool:
    """Return whether a directory at the destination `path` would change what the script does.

    A directory is otherwise harmless, because in production an earlier backup has left one.
    """
    code = re.sub("[\"']", "", expand(script))
    word = rf"{re.escape(path)}(?=[\s;&|)]|$)"
    is_named_like_file = bool(PurePosixPath(path).suffix) and f"{path}/" not in code
    if is_named_like_file or re.search(rf"{_WRITES_FILE}{word}", code):
        return True
    for copy in _RECURSIVE_COPY.finditer(code):
        source, target = copy["source"], copy["target"].rpartition(":")[2]
        copies_content = "*" in source or source.endswith("/.")
        expects_nesting = f"{path}/{PurePosixPath(source).name}" in code
        if target == path and not copies_content and not expects_nesting:
            return True
    is_tested = re.search(rf"-[de] +{word}", code)
    return bool(is_tested and _CREATES_REPOSITORY.search(code))  # it would skip the creation of its repository
