"""Find the input files whose digests no result may have, because a password can be guessed from a file's digest."""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from itertools import batched
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.documents.text_file import read_script
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.secret_values import MARKER, PASSWORD_IN_URL, looks_secret
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.repository import GIT
from swarmdrill._internal.request.secret_sources import ENV_FILE_NAME, LOCATION

# `NAME=value`, `${NAME:-value}`, or `name: value`. A value that is computed, or is a list or mapping, does not match.
_LITERAL_SETTING = re.compile(
    r"""(?<![\w.$-])(?P<name>[\w.-]+)["']?[ \t]*(?P<separator>:[-=]|=|:(?=[ \t"]))[ \t]*"""
    r"""(?=(?P<value>'[^'\n]+|"[^"\n$`]+"|[^\s"'$`([{}#][^\s,;}]*))"""
)
_URL_QUERY = re.compile(r"(://[^\s?]*\?)[^\s'\"$]*=[^\s'\"$\\]+")
# These say where a password comes from.
_REFERENCE_NAME = re.compile(r"password_env|secrets|.*[-_](fd|file|command)", re.IGNORECASE)
_COMMENT_LINE = re.compile(r"(?m)^[ \t]*#.*")
_SCRIPT_SUFFIXES = (".sh", ".bash")
_PATHS_PER_CALL = 200


def select_private(files: Iterable[Path], drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> set[Path]:
    """Return the files that are meant for secrets, or that git ignores. All paths are resolved."""
    declared = [*drill.private_files()]
    documents = {drill.file.path.resolve()}
    for stack in stacks.values():
        declared += stack.private_files()
        documents.update(source.path.resolve() for source in stack.sources)
    private = {path.resolve() for path in declared}
    others = [file for file in files if file not in private]
    private.update(file for file in others if file not in documents and _is_meant_for_secrets(file))
    return private | _select_ignored(others)


def _is_meant_for_secrets(file: Path) -> bool:
    text = read_script(file)
    if ENV_FILE_NAME.search(file.name) or len(text.split()) == 1:
        return True
    return not _is_shell_script(file, text) and looks_secret(file.name, text or "binary")


def _is_shell_script(file: Path, text: str) -> bool:
    return file.suffix in _SCRIPT_SUFFIXES or bool(re.match(r"#!.*sh\b", text))


def has_secret(file: Path) -> bool:
    """Return whether a file spells out a value that reports mask. A reference to a variable is none."""
    return read_without_secrets(file) != _COMMENT_LINE.sub("", read_script(file))


def read_without_secrets(file: Path) -> str:
    """Return a file's text without its comment lines, and with a marker for each line that spells out a secret."""
    text = read_script(file)
    is_script = _is_shell_script(file, text)
    lines = _COMMENT_LINE.sub("", redact(text)).split("\n")
    return "\n".join(MARKER if _spells_out_secret(line, is_script=is_script) else line for line in lines)


def _spells_out_secret(line: str, *, is_script: bool) -> bool:
    if _URL_QUERY.search(line) or any("$" not in url[2][:2] for url in PASSWORD_IN_URL.finditer(line)):
        return True
    for setting in _LITERAL_SETTING.finditer(line):
        name, value = setting["name"], setting["value"].strip("\"'")
        is_prose = is_script and setting["separator"] == ":"
        is_placeholder = value.startswith(".*") or (value.isupper() and name.endswith(value))
        is_reference = _REFERENCE_NAME.fullmatch(name) or LOCATION.match(value) or is_placeholder
        if looks_secret(name, value) and not is_prose and not is_reference:
            return True
    return False


def _select_ignored(files: Collection[Path]) -> set[Path]:
    """Return the files that git ignores. If git cannot read a repository, that may be any of its files."""
    by_repository = defaultdict[Path, list[Path]](list)
    for file in files:
        if repository := next((parent for parent in file.parents if (parent / ".git").exists()), None):
            by_repository[repository].append(file)
    ignored: set[Path] = set()
    for repository, members in by_repository.items():
        for batch in batched(members, _PATHS_PER_CALL, strict=False):
            ignored.update(_ask_git(repository, batch))
    return ignored


def _ask_git(repository: Path, files: Collection[Path]) -> Iterable[Path]:
    options = ("-z", "--cached", "--others", "--exclude-standard")
    command = [*GIT, "--literal-pathspecs", "ls-files", *options, "--", *map(str, files)]
    try:
        result = programs.run(command, timeout=programs.CALL_TIMEOUT_SECONDS, cwd=repository)
    except OSError:
        return files
    visible = {repository / name for name in result.stdout.split("\0")} if result.ok else set()
    return [file for file in files if file not in visible]
