"""Redact secrets from all output: join tokens, unlock keys, private keys, network keys and the user's own values."""

import base64
import re
from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.base import secret_values
from swarmdrill._internal.base.printed_forms import list_base64_forms
from swarmdrill._internal.base.secret_values import MARKER, PASSWORD_IN_URL

# Formats: swarmkit ca/config.go (join token "SWMTKN-1-<digest>-<secret>" with 50 and 25 characters of base 36, and
# where FIPS is required "SWMTKN-2-<0 or 1>-<digest>-<secret>"), encryption.go (unlock key "SWMKEY-1-<base64>" of 32
# bytes: 43 characters), and the PEM armour of RFC 7468 with the headers swarmkit adds to it. Each is matched literally,
# or with JSON, HTML or URL escapes.
_DASH = r"(?:-|&#45;|&#[xX]2[dD];|%2[dD]|\\u002[dD])"
_BASE36 = "[0-9a-z]"
_BASE64_CHAR = r"(?:[0-9A-Za-z+/]|\\+/|%2[bBfF]|&#4[37];|&#[xX]2[bBfF];|\\u002[bBfF])"
_SPACE = r"(?: |%20|\+|&#32;)"
_LINE_BREAK = r"(?:\s*(?:\r?\n|\\+r\\+n|\\+n)[ \t]*)"  # literal or JSON-escaped, with the indentation after it


def _wrappable_run(character: str, times: int) -> str:
    """Return a pattern for exactly `times` repetitions of `character`, with line breaks allowed between them."""
    return rf"(?:{character}{_LINE_BREAK}?){{{times - 1}}}{character}"


_JOIN_TOKEN_PREFIX = rf"SWMTKN{_DASH}\d+(?:{_DASH}[01])?{_DASH}"
_UNLOCK_KEY_PREFIX = rf"SWMKEY{_DASH}\d+{_DASH}"
# Tokens and unlock keys have two patterns each: for the full length, even if wrapped, and for any length on one line.
_WRAPPED_JOIN_TOKEN = re.compile(
    rf"{_JOIN_TOKEN_PREFIX}{_wrappable_run(_BASE36, 50)}"
    rf"{_LINE_BREAK}?{_DASH}{_LINE_BREAK}?{_wrappable_run(_BASE36, 25)}"
)
_JOIN_TOKEN = re.compile(rf"{_JOIN_TOKEN_PREFIX}{_BASE36}+{_DASH}{_BASE36}+")
_WRAPPED_UNLOCK_KEY = re.compile(rf"{_UNLOCK_KEY_PREFIX}{_wrappable_run(_BASE64_CHAR, 43)}(?:=|%3[dD]|&#61;)*")
_UNLOCK_KEY = re.compile(rf"{_UNLOCK_KEY_PREFIX}{_BASE64_CHAR}+=*")
_PRIVATE_KEY = re.compile(
    rf"{_DASH}{{5}}BEGIN{_SPACE}((?:[A-Z]+{_SPACE})*PRIVATE{_SPACE}KEY){_DASH}{{5}}"  # group 1: "EC PRIVATE KEY"
    rf"(?:.*?{_DASH}{{5}}END{_SPACE}\1{_DASH}{{5}}|.*\Z)",  # up to its END line, or all the rest if it is truncated
    re.DOTALL,
)
# An engine logs its swarm's network keys: the gossip keys at each start, as byte lists (moby libnetwork/networkdb, "New
# memberlist node"), and an encrypted overlay's key if the kernel rejects it (libnetwork/drivers/overlay, "Failed ...
# rSA"). After a user's backup is restored, these are the keys of the user's own swarm.
_GOSSIP_KEYS = re.compile(r"Keys:\[\[(?:(?!\]\])(?:[\d\[\]\s]|\\+[rn]))*(?:\]\])?")  # Keys:[[1 2] [3 4]] or its start
_OVERLAY_KEY = re.compile(r"Key: 0x[0-9a-f]+")
# A secret may be inside base64, which encodes groups of three bytes. So each prefix has three possible encodings.
_SECRET_PREFIXES = (b"-----BEGIN ", b"SWMTKN-1-", b"SWMKEY-1-")
_BASE64_PREFIXES = [form for prefix in _SECRET_PREFIXES for form in list_base64_forms(prefix)]
_BASE64 = re.compile(rf"[A-Za-z0-9+/]{{16,}}(?:{_LINE_BREAK}[A-Za-z0-9+/]+)*={{0,2}}")
_DECODED_SECRET = re.compile(rb"SWMTKN-\d|SWMKEY-\d|PRIVATE KEY-----")
_JSON_STRING = re.compile(r'"([^"\\]*(?:\\.[^"\\]*)*)"')
_TEXT_SUFFIXES = {".json", ".jsonl", ".txt", ".log", ".html", ".md", ".xml", ".properties", ".attach", ".csv", ".yaml"}
_SECRET_ASSIGNMENT = r"(?:pass(?:word|wd|phrase)|_pass|(?<!old)\Bpwd|secret|token|key)="
_QUOTED_WORD = r"""(?:\$?'[^'\n]*'|"[^"\n]*"|\\')+[^\s'"]*"""
_BARE_WORD = r"""(?:\\.|[^\s'"]|['"](?=\w))+"""  # it ends before the quote that closes an enclosing string
_ASSIGNED_SECRETS = (
    re.compile(rf"('[\w-]*{_SECRET_ASSIGNMENT})(?:'\\''|[^'\n])+(?=')", re.IGNORECASE),  # `set -x`: 'NAME=a b'
    re.compile(rf'("[\w-]*{_SECRET_ASSIGNMENT})(?:\\.|[^"\\\n])+(?=")', re.IGNORECASE),  # JSON: "NAME=a b"
    re.compile(rf"({_SECRET_ASSIGNMENT})(?:{_QUOTED_WORD}|{_BARE_WORD})", re.IGNORECASE),
)
# What follows the `?` of a URL, which may lack its scheme, as in `$SERVER/ping?id=1`.
_URL_QUERY = re.compile(r"""(://[^\s?]*\?|(?<=\S)\?(?=[\w.%\[\]-]+=))(\S*[^\s'"`;,:)&])""")
_QUERY_PARAMETER = re.compile(r"([\w.%\[\]-]+=)?[^&]*")
# Docker's errors about an env file (docker/cli, pkg/kvfile). The first quotes the line as decimal bytes.
_QUOTED_ENV_LINE = re.compile(
    r"(?<=invalid utf8 bytes at line )(\d+: )\[[\d ]*\]?"
    r"|(?<=variable ')().*(?=' (?:contains|has) white ?spaces)|(?<=no variable name on line ')().*(?=')"
)
# bash repeats a command after a syntax error, and each command of a pipeline that a signal has ended.
_JOB_STATE = (
    r"\d+ (?:Done|Exit \d+|Killed|Terminated|Aborted|Hangup|Quit|Broken pipe|Segmentation fault|Bus error"
    r"|Illegal instruction|Floating point exception|Alarm clock|[\w ]+ limit exceeded) *(?:\(core dumped\) *)?"
)
_REPEATED_COMMAND = re.compile(rf"(?m)(: line \d+: (?=`.*'\r?$)|: line \d+: +{_JOB_STATE}|^ +{_JOB_STATE}\| )[^\r\n]+")


def redact(text: str) -> str:
    """Return `text` with a marker for each token, key and distinctive secret of the user's. It suits any text."""
    return secret_values.mask_distinctive(_redact_swarm_secrets(text))


def mask_output(output: str) -> str:
    """Return a program's output, or a text from the drill, without any of the user's secrets, for a report.

    A password can be an ordinary word, such as one that a check looks for. So checks read the original.
    """
    return _REPEATED_COMMAND.sub(rf"\1{MARKER}", mask_passwords(mask_values(output)))


def mask_values(text: str) -> str:
    """Like `redact`, but with all of the user's known values."""
    return secret_values.mask_all(_redact_swarm_secrets(text))


def mask_passwords(output: str) -> str:
    """Mask what its surroundings show to be secret: a URL's password and query, an assignment, an env file's line."""
    output = PASSWORD_IN_URL.sub(rf"\1{MARKER}@", output)
    for pattern in _ASSIGNED_SECRETS:
        output = pattern.sub(rf"\1{MARKER}", output)
    output = _URL_QUERY.sub(_mask_query, output)
    return _QUOTED_ENV_LINE.sub(rf"\1{MARKER}", output)


def _mask_query(match: re.Match[str]) -> str:
    """Keep only the names of a query's parameters."""
    masked = [_QUERY_PARAMETER.sub(rf"\1{MARKER}", parameter, count=1) for parameter in match[2].split("&")]
    return match[1] + "&".join(masked)


def _redact_swarm_secrets(text: str) -> str:
    text = _GOSSIP_KEYS.sub("Keys:[redacted]", text)
    text = _OVERLAY_KEY.sub("Key: [redacted]", text)
    if "SWM" in text or "PRIVATE" in text:  # a quick test, before the slow patterns
        for pattern in (_WRAPPED_JOIN_TOKEN, _JOIN_TOKEN):
            text = pattern.sub("SWMTKN-[redacted]", text)
        for pattern in (_WRAPPED_UNLOCK_KEY, _UNLOCK_KEY):
            text = pattern.sub("SWMKEY-[redacted]", text)
        text = _PRIVATE_KEY.sub(r"\1 [redacted]", text)  # a BEGIN line left here would match again later
    if any(prefix in text for prefix in _BASE64_PREFIXES):
        text = _BASE64.sub(_redact_base64_match, text)
    return text


def redact_json(text: str) -> str:
    """Redact JSON string by string, so that a truncated private key does not swallow the rest of the document."""
    return redact(_JSON_STRING.sub(lambda string: f'"{redact(string[1])}"', text))


def _redact_base64_match(match: re.Match[str]) -> str:
    """Return a marker if the matched base64 contains a secret, else the matched text."""
    encoded = re.sub(r"\\+[rn]|\s|=", "", match[0])  # without line breaks and padding
    for start in range(4):  # the match may begin with unrelated letters, or in the middle of a group
        usable = encoded[start:]
        usable = usable[: len(usable) // 4 * 4]  # base64 decodes in groups of four characters
        if _DECODED_SECRET.search(base64.b64decode(usable)):
            return "[base64 of a secret, redacted]"
    return match[0]


def redact_files(files: Iterable[Path]) -> list[Path]:
    """Redact in place the text files that other libraries wrote, except symlinks, and return those that changed."""
    text_files = (path for path in files if path.suffix in _TEXT_SUFFIXES and path.is_file() and not path.is_symlink())
    return [path for path in text_files if redact_file(path)]


def redact_file(path: Path) -> bool:
    """Redact the text file in place; return whether it had to be changed."""
    before = path.read_text(encoding="utf-8", errors="surrogateescape")
    after = redact_json(before) if path.suffix in {".json", ".jsonl"} else redact(before)
    if after == before:
        return False
    path.write_text(after, encoding="utf-8", errors="surrogateescape")
    return True
