"""Find the settings that a Redis server was started with. It usually overwrites its own arguments in /proc."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Callable, Mapping, Sequence
from functools import cache

_VARIABLES = ("REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS")
# Bitnami's entry points write these, and name them only through variables of their own.
_BITNAMI_FILES = ("/opt/bitnami/redis/etc/redis.conf", "/opt/bitnami/valkey/etc/valkey.conf")
_RUNS_SCRIPT = re.compile(r"(.*/)?(ba|da|a)?sh|source|\.|-[eux]+")  # the word before a script without a #! line
_NAME_A_FILE = (["include"], ["aclfile"])
_SUBSTITUTION = re.compile(r"""(?:\$\(|`)\s*(?:cat\s+|<\s*)"?([^)`"]+)"?[)`]|\$\{(\w+)(?::?[-?]([^}]*))?\}|\$(\w+)""")


def _split(line: str) -> list[str]:
    try:
        return shlex.split(line)
    except ValueError:
        return line.split()


def find_settings(
    command: list[str], environment: Mapping[str, str], read: Callable[[str], str], arguments: Sequence[str] = ()
) -> list[list[str]]:
    """Return each directive with its values, from a container's command and the server's `arguments`.

    The scripts and files that they name count too. Their names say nothing: a Swarm secret or config can have any.
    """
    read = cache(read)
    commands, scripts = _list_commands(command, environment, read)
    commands.append([*arguments])
    options: list[list[str]] = []
    for words in commands:
        current: list[str] = []
        for word in words:
            if word.startswith("--"):
                current = _split(word[2:])
                options.append(current)
            else:
                current.append(word)

    uses_bitnami_script = any(word.endswith("run.sh") for words in commands for word in words)
    files = [*_BITNAMI_FILES] if uses_bitnami_script else []
    for words in commands:
        starts_server = words is command or any(each.endswith("-server") for each in words)
        files += [each for each in words if each not in scripts and (starts_server or each.endswith((".conf", ".acl")))]
    files += [words[-1] for words in options if words[:1] in _NAME_A_FILE]
    stored = []
    for path in files:
        text = read(path)
        for line in () if "\0" in text or text.startswith("#!") else text.splitlines():
            words = [] if line.startswith("#") else _split(line)
            stored.append(words)
            if words[:1] in _NAME_A_FILE and words[-1] not in files:
                files.append(words[-1])
    return [words for words in stored + options if len(words) > 1]


def _list_commands(
    command: list[str], environment: Mapping[str, str], read: Callable[[str], str]
) -> tuple[list[list[str]], set[str]]:
    """Return the command and the lines of the scripts that it runs, with variables expanded, and the scripts' names."""
    variables = dict(environment)
    commands = [command, *(_split(variables.get(name, "")) for name in _VARIABLES)]
    scripts: set[str] = set()

    def substitute(found: re.Match[str]) -> str:
        if found[1]:
            return read(_SUBSTITUTION.sub(substitute, found[1].strip())).rstrip("\n")
        return variables.get(found[2] or found[4]) or found[3] or ""

    def add_lines(script: str) -> None:
        for line in re.split(r"\n|&&|; ", script.replace("\\\n", " ")):
            words = [] if line.lstrip().startswith("#") else _split(_SUBSTITUTION.sub(substitute, line))
            variables.update(word.partition("=")[::2] for word in words if re.match(r"\w+=", word))
            commands.append(words)
            add_scripts(words, are_all_programs=False)

    def add_scripts(words: list[str], *, are_all_programs: bool) -> None:
        directories = ["", *environment.get("PATH", "").split(":")]
        for previous, word in zip(["", *words], words):
            is_interpreted = bool(_RUNS_SCRIPT.fullmatch(previous))
            is_program = are_all_programs or is_interpreted or previous in ("", "exec") or word.endswith(".sh")
            # Bitnami's libraries are long, and their result is in _BITNAMI_FILES.
            if not is_program or word in scripts or word.startswith("/opt/bitnami/scripts/lib"):
                continue
            text = next(filter(None, (read(posixpath.join(each, word)) for each in directories)), "")
            if "\0" not in text and (text.startswith("#!") or (text and is_interpreted)):
                scripts.add(word)
                add_lines(text)

    for word in command:
        if re.search(r"\s", word):
            add_lines(word)
    add_scripts(command, are_all_programs=True)
    return commands, scripts
