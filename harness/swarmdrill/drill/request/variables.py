"""Compose variables: interpolation, where they are used, and placeholders for those without a value."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import count

from swarmdrill.base.documents.yaml_file import YamlFile

# What `docker stack deploy` interpolates: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:?error}`. `$$` is a dollar.
_VARIABLE = re.compile(r"\$(?:\$|\{([A-Za-z_]\w*)(?:(:?[-?])([^}]*))?\}|([A-Za-z_]\w*))", re.ASCII)
# Docker accepts any text below these keys, including an empty one.
FREE_TEXT = frozenset({"environment", "labels", "command", "entrypoint", "test", "build", "options", "driver_opts"})
_PLACEHOLDERS = {
    **dict.fromkeys(("replicas", "parallelism", "max_attempts", "retries", "max_replicas_per_node", "cpus"), "1"),
    **dict.fromkeys(("interval", "timeout", "delay", "window", "monitor", "start_period", "stop_grace_period"), "5s"),
    **dict.fromkeys(("user", "uid", "gid"), "1000"),
    **dict.fromkeys(("external", "attachable"), "true"),
    **dict.fromkeys(("dns", "extra_hosts"), "192.0.2.1"),
    "memory": "256M",
    "condition": "any",
    "subnet": "10.99.0.0/24",
}
_FIRST_PORT = 18000


@dataclass(frozen=True)
class Use:
    """One use of a variable. `before` and `after` are the rest of the value that it is in."""

    name: str
    operator: str
    file: YamlFile
    where: tuple[str | int, ...]
    before: str = ""
    after: str = ""

    def fails(self, values: Mapping[str, str]) -> bool:
        """Whether Docker rejects the file because the variable is required."""
        return not values.get(self.name) if self.operator == ":?" else self.operator == "?" and self.name not in values

    @property
    def is_free_text(self) -> bool:
        """Whether any value will do here."""
        return bool(FREE_TEXT & {*self.where[2:]}) or str(self.where[0]).startswith("x-")


def interpolate(text: str, values: Mapping[str, str]) -> str:
    """Replace the variables in a text. One that is unset becomes its default, or empty."""

    def fill(found: re.Match[str]) -> str:
        if found[0] == "$$":
            return "$"
        name, operator, default = found[1] or found[4], found[2], found[3]
        if operator == ":-":
            return values.get(name) or default
        return values.get(name, default if operator == "-" else "")

    return _VARIABLE.sub(fill, text)


def uses(files: Iterable[YamlFile]) -> Iterator[Use]:
    """Yield each use of a variable, including `environment` entries that inherit their value."""
    for file in files:
        for where, text in file.texts.items():
            for found in _VARIABLE.finditer(text):
                if name := found[1] or found[4]:
                    yield Use(name, found[2] or "", file, where, text[: found.start()], text[found.end() :])
            if where[2:-1] == ("environment",):
                name = text if isinstance(where[-1], int) else where[-1] if text in ("", "~", "null") else ""
                if name.isidentifier() and name.isascii():
                    yield Use(name, "", file, where)


def placeholders(files: Iterable[YamlFile], values: Mapping[str, str]) -> dict[str, str]:
    """Return a value of the right kind for each unset variable that the files cannot be deployed without."""
    found, ports = dict[str, str](), count(_FIRST_PORT)
    for use in sorted(uses(files), key=lambda each: each.is_free_text):
        is_needed = use.fails(values) or not (use.name in values or use.operator or use.is_free_text)
        if is_needed and use.name not in found:
            found[use.name] = _placeholder(use, ports)
    return found


def _placeholder(use: Use, ports: Iterator[int]) -> str:
    key = next(each for each in reversed(use.where) if isinstance(each, str))
    word = "-".join(["placeholder", *re.findall("[a-z0-9]+", use.name.lower())])[:40].rstrip("-")
    if use.is_free_text:
        return word
    if use.where[2:3] == ("ports",):
        is_address = not use.before and interpolate(use.after, {}).count(":") > 1
        return "127.0.0.1" if is_address else {"mode": "ingress", "protocol": "tcp"}.get(key) or str(next(ports))
    if (use.where[2:3] == ("volumes",) or key == "working_dir") and use.before[-1:] in ("", ":"):
        return f"/srv/{word}"
    if key == "constraints" and not use.before and not use.after:
        return "node.platform.os == linux"
    if key == "constraints" and "node.role" in use.before:
        return "manager"
    if key == "driver":
        return {"networks": "overlay", "volumes": "local"}.get(str(use.where[0]), "json-file")
    return "replicated" if use.where[2:] == ("deploy", "mode") else _PLACEHOLDERS.get(key, word)
