"""Remember the user's secret values in this process, and mask them in text.

Every value is masked in the output of programs. Only a `distinctive` one is masked in all other text too: a password
such as `postgres` or `restored` would garble the names and words of a report.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from threading import Lock
from urllib.parse import unquote

from swarmdrill._internal.base import printed_forms
from swarmdrill._internal.base.printed_forms import MIN_PIECE_LENGTH

MARKER = "[redacted]"
# A number and a slash after the colon are a port, as in `https://registry:5000/app@sha256:...`.
PASSWORD_IN_URL = re.compile(r"(://[^\s:/@]*:)(?!\d+/)([^\s\"]+)@")
_SECRET_NAME = re.compile(r"PASS|SECRET|TOKEN|KEY|CREDENTIAL|(?<!^OLD)\BPWD|PWD\B|(^|[\W_])(PW|AUTH)$", re.IGNORECASE)
_PATH_NAME = re.compile(r"(FILE|PATH|DIR|DIRECTORY)$", re.IGNORECASE)
_SWITCHES = {"", "0", "1", "yes", "no", "true", "false", "on", "off"}  # as for MYSQL_RANDOM_ROOT_PASSWORD


@dataclass(frozen=True)
class Secret:
    """A value and the label that replaces it.

    `opaque` means that a part of it is secret too, unlike the start of a URL or a path. `distinctive` means that no
    report has this text for another reason.
    """

    value: str
    label: str
    opaque: bool = False
    distinctive: bool = False


_lock = Lock()
_secrets: dict[str, Secret] = {}  # by value
_distinctive: dict[str, Secret] = {}


def remember(secrets: Iterable[Secret]) -> None:
    with _lock:
        for secret in secrets:
            _secrets.setdefault(secret.value, secret)
            if secret.distinctive:
                _distinctive.setdefault(secret.value, secret)


def list_remembered() -> list[Secret]:
    with _lock:
        return [*_secrets.values(), *_distinctive.values()]


def remember_variables(variables: Mapping[str, str]) -> None:
    """Remember the variables whose names look secret, and the passwords in the URLs of the others."""
    for name, value in variables.items():
        if looks_secret(name, value):
            remember(list_forms(value, f"${name}", opaque=True))
        for password in find_url_passwords(value):
            remember(list_forms(password, MARKER, opaque=True))


def looks_secret(name: str, value: str) -> bool:
    """Whether a variable's name says that its value is secret. A switch, or the path of a secret's file, is not."""
    is_path = bool(_PATH_NAME.search(name)) and value.startswith(("/", "./"))
    return bool(_SECRET_NAME.search(name)) and not is_path and value.strip().lower() not in _SWITCHES


def find_url_passwords(text: str) -> Iterator[str]:
    for match in PASSWORD_IN_URL.finditer(text):
        yield from dict.fromkeys([match[2], unquote(match[2])])


def list_forms(value: str, label: str, *, opaque: bool, distinctive: bool = False) -> Iterator[Secret]:
    """Yield the value, and what cannot be found from it alone: each of its lines, or else its base64."""
    lines = value.strip().splitlines()
    if len(lines) > 1:
        for line in map(str.strip, lines):
            # `redaction` needs the first line of a PEM block to recognise other keys.
            if len(line) >= MIN_PIECE_LENGTH and not line.startswith("-----"):
                yield Secret(line, label, opaque and " " not in line)
        if all(len(line.strip()) < MIN_PIECE_LENGTH for line in lines):
            yield Secret(value.strip(), label)
    elif lines:
        yield Secret(lines[0], label, opaque, distinctive)
        if opaque and len(lines[0]) >= MIN_PIECE_LENGTH:
            for encoded in printed_forms.list_base64_forms(lines[0].encode(errors="surrogateescape")):
                yield Secret(encoded, label)


def mask_all(output: str) -> str:
    """Replace every remembered value, whole or cut off, by its label."""
    return _replace(output, _find(output, _secrets, with_pieces=True))


def mask_distinctive(text: str) -> str:
    if not _distinctive or len(text) < MIN_PIECE_LENGTH:
        return text
    return _replace(text, _find(text, _distinctive, with_pieces=False))


def cut_outside_secrets(text: str, length: int) -> str:
    """Return at most `length` characters, without ending inside a secret, whose start might not be recognised."""
    starts = [start for start, end, _ in _find(text, _secrets, with_pieces=False) if start < length < end]
    return text[: min(starts, default=length)]


def _find(text: str, by_value: Mapping[str, Secret], *, with_pieces: bool) -> Iterator[tuple[int, int, str]]:
    """Yield the start, end and label of each match."""
    with _lock:
        secrets = [*by_value.values()]
    unwrapped = printed_forms.unwrap(text) if secrets else ""
    for secret in secrets:
        if printed_forms.find_anchor(secret.value) in unwrapped:  # a quick test, before the slow pattern
            yield from ((start, end, secret.label) for start, end in printed_forms.find_value(secret.value, text))
        if with_pieces and secret.opaque and len(secret.value) > MIN_PIECE_LENGTH:
            yield from ((start, end, secret.label) for start, end in printed_forms.find_cut_value(secret.value, text))


def _replace(text: str, matches: Iterable[tuple[int, int, str]]) -> str:
    """Replace the matches by their labels. Those that overlap get the label of the first and longest."""
    parts, position = [], 0
    for start, end, label in sorted(matches, key=lambda match: (match[0], -match[1])):
        if start >= position:
            parts += [text[position:start], label]
        position = max(position, end)
    return "".join([*parts, text[position:]])
