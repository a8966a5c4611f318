"""Tell the temporary server, with which an entry point prepares a new database, from the final one."""

from __future__ import annotations

import posixpath
import re
from itertools import takewhile

from .containers import Container
from .processes import Process

# The program that `exec` runs, after any that only change the user or the environment.
_EXEC = re.compile(
    r"""(?:^|[;&|]|\bthen|\belse)\s*exec\s+(?:(?:(?:gosu|su-exec)\s+\S+|env|\w+=\S*)\s+)*["']?([^\s"';&|]+)""",
    re.MULTILINE,
)
_SOURCE = re.compile(r"""^[ \t]*(?:source|\.)[ \t]+["']?([\w./-]+)""", re.MULTILINE)


def is_temporary(container: Container, server: Process, programs: tuple[str, ...], *, is_local: bool) -> bool:
    """Return whether a script that is older than the server has yet to start the final one.

    Such a script replaces itself with the final server. One that merely stays beside its server does not count.
    """
    for process in takewhile(lambda each: each != server, container.processes):
        shell, *words = process.arguments
        if not shell.endswith("sh"):
            continue
        name, text, arguments = _read_script(container, process, words)
        # Bitnami's temporary servers may listen on the network, to set up replication.
        if name.endswith("/setup.sh") and "bitnami" in name + text:
            return True
        if is_local and _hands_over(text, arguments, server, programs):
            return True
    return False


def _read_script(container: Container, shell: Process, words: list[str]) -> tuple[str, str, list[str]]:
    """Return the name, the text and the arguments of what a shell runs. The text includes the files that it sources."""
    directory = shell.link("cwd")

    def read(path: str) -> str:
        return container.read_text(posixpath.join(directory, path))

    is_inline = False
    for index, word in enumerate(words):
        if word.startswith("-"):
            is_inline |= bool(re.fullmatch(r"-\w*c\w*", word))
        elif not re.fullmatch(r"-\w*o", words[index - 1] if index else ""):  # as in `-o pipefail`
            name, text = ("", word) if is_inline else (word, read(word))
            arguments = words[index + (2 if is_inline else 1) :]
            return name, "\n".join([text, *map(read, _SOURCE.findall(text))]), arguments
    return "", "", []


def _hands_over(script: str, arguments: list[str], server: Process, programs: tuple[str, ...]) -> bool:
    """Return whether the script execs the server's program, either by name or as its own arguments."""
    is_requested = bool(arguments) and (arguments[0].startswith("-") or posixpath.basename(arguments[0]) in programs)
    if is_requested and arguments in (server.arguments, server.arguments[1:]):
        return False  # it already runs as requested, without the options that keep a temporary server private
    handed_to = (posixpath.basename(each) for each in _EXEC.findall(script))
    return any(each in programs or (is_requested and each in ("$@", "${@}")) for each in handed_to)
