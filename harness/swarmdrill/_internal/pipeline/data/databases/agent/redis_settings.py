"""Find the settings that a Redis server was started with. It overwrites its own arguments, so /proc has none."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Mapping

_VARIABLES = ("REDIS_ARGS", "REDIS_EXTRA_FLAGS", "VALKEY_EXTRA_FLAGS")
# Bitnami's entry points write these, and name them only through variables of their own.
_BITNAMI_FILES = ("/opt/bitnami/redis/etc/redis.conf", "/opt/bitnami/valkey/etc/valkey.conf")
_SUBSTITUTION = re.compile(r"""(?:\$\(|`)\s*(?:cat\s+|<\s*)"?([^)`"]+)"?[)`]|\$\{(\w+)(?::?[-?]([^}]*))?\}|\$(\w+)""")


def _split(line: str) -> list[str]:
    try:
        return shlex.split(line)
    except ValueError:
        return line.split()


def find_settings(command: list[str], environment: Mapping[str, str], read: Callable[[str], str]) -> list[list[str]]:
    """Return each directive with its values, from a command and from the scripts and files that it names."""
    variables = dict(environment)

    def substitute(found: re.Match[str]) -> str:
        if found[1]:
            return read(_SUBSTITUTION.sub(substitute, found[1].strip())).rstrip("\n")
        return variables.get(found[2] or found[4]) or found[3] or ""

    commands = [command, *(_split(variables.get(name, "")) for name in _VARIABLES)]
    scripts = [read(word) if word.endswith(".sh") else word for word in command if re.search(r"\s|\.sh$", word)]
    for line in re.split(r"\n|&&|; ", "\n".join(scripts).replace("\\\n", " ")):
        words = _split(_SUBSTITUTION.sub(substitute, line))
        variables.update(word.partition("=")[::2] for word in words if re.match(r"\w+=", word))
        commands.append(words)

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
    files += [word for words in commands for word in words if word.endswith((".conf", ".acl"))]
    stored = []
    for path in files:
        for words in (_split(line) for line in read(path).splitlines() if not line.startswith("#")):
            stored.append(words)
            if words[:1] in (["include"], ["aclfile"]) and words[-1] not in files:
                files.append(words[-1])
    return [words for words in stored + options if len(words) > 1]
