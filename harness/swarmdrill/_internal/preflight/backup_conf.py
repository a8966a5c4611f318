"""Check `backup.conf`, the settings of `init`'s scripts, by the rules of their `settings.sh`.

The file is a bash script, and must not run on this host. So only literal values are checked.
"""

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from swarmdrill._internal.base.documents.text_file import decode, find_byte_order_mark
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.fields import MACHINE_NAME
from swarmdrill._internal.request.servers import Servers

_QUOTED = r"""(?:'[^']*+'|"[^"]*+")"""
_QUOTED_OR_COMMENT = re.compile(rf"({_QUOTED})|(?<!\S)#.*")
# Atomic groups, because Debian 12's Python matches too much with a possessive quantifier on a group.
_ASSIGNMENT = re.compile(
    r"(?m)^[ \t]*+(?:export )?(?P<name>\w+)(?P<appends>\+?)="
    rf"""(?:\((?P<items>(?>(?:{_QUOTED}|[^'"()])*))\)|(?P<word>(?>(?:{_QUOTED}|[^'"()\s;&|])*)))[ \t]*$"""
)
_LOADS_CREDENTIALS = "if [[ -e /etc/swarm-backup.env ]]; then source /etc/swarm-backup.env; fi"
_TIME_SPAN = r"(?=.*[1-9])( *\d++(\.\d++)? *+(s|sec|seconds?|m|min|minutes?|h|hr|hours?|d|days?|w|weeks?)?)+"
# The pattern for a setting, or for each of its items, and a valid example.
_RULES = {
    "START_SECONDS": (r"[1-9]\d{0,8}", "180"),
    "MAX_DOWNTIME": (_TIME_SPAN, "15min"),
    "WORK_DIR": (r"/.*", "/var/lib/swarm-backup"),
    "RETENTION": (r"(?!-\S*\s+[-\d]).*", "(--keep-daily=7 --keep-weekly=4)"),  # not several arguments in one item
}
_LISTS = (
    *("NODES", "SSH_OPTIONS", "RETENTION", "STACK_FILES", "EXCLUDE"),
    *("DISPOSABLE_VOLUMES", "STOP_LAST", "MAY_BE_KILLED", "ACCEPT_MISSING", "ALLOW"),
)
_REPOSITORY = re.compile(r"(?P<kind>sftp|s3):(?:(?:https?:)?//)?(?:[^/]*@)?(?P<host>[\w.-]+)")


class _Setting(NamedTuple):
    line: int
    items: list[str]  # one, unless it is an array


class BackupConf:
    """A parsed file. `has_logic` means that it has commands, which may change the values that were read."""

    def __init__(self, file: Path, content: bytes) -> None:
        self.file = file
        self._content = content
        self._settings: dict[str, _Setting] = {}
        text = decode(content, errors="replace").replace("\r", "")
        code = _QUOTED_OR_COMMENT.sub(r"\1", text)
        self.has_logic = bool(_ASSIGNMENT.sub("", code).replace(_LOADS_CREDENTIALS, "").strip())
        for match in _ASSIGNMENT.finditer(code):
            self._settings.pop(match["name"], None)  # the last assignment counts
            if match["appends"] or re.search(r"[$`~\\]", match.group()):  # only bash can tell the value
                continue
            items = shlex.split(match["items"]) if match["word"] is None else ["".join(shlex.split(match["word"]))]
            self._settings[match["name"]] = _Setting(code.count("\n", 0, match.start()) + 1, items)

    @property
    def excludes_nothing(self) -> bool:
        return not self.has_logic and "EXCLUDE" in self._settings and not self._settings["EXCLUDE"].items

    def find_errors(self) -> Iterator[Message]:
        """Yield what the scripts would refuse."""
        file = self.file
        if find_byte_order_mark(self._content):
            yield message("{file} starts with a byte order mark. Save it as UTF-8 without one.", file=file)
        if b"\r" in self._content:
            yield message("{file} has CRLF line endings, which break scripts on Linux. Convert them to LF.", file=file)
        for name, (line, items) in self._settings.items():
            if name in _LISTS and any(each.endswith(",") for each in items):
                yield self._error_at(line, message("{name} must have spaces between its items, not commas.", name=name))
            elif name in _RULES:
                pattern, example = _RULES[name]
                if not all(re.fullmatch(pattern, each) for each in items):
                    text = message("{name} is invalid. Write it like {name}={example}.", name=name, example=example)
                    yield self._error_at(line, text)

    def find_unknown_server(self, servers: Servers) -> Iterator[Message]:
        """Yield an error if the repository is on an SFTP or S3 host that the lab does not have."""
        setting = self._settings.get("RESTIC_REPOSITORY")
        if not setting or not (repository := _REPOSITORY.match("".join(setting.items))):
            return
        host = repository["host"].lower()
        lab_hosts = {"client", "localhost", "127.0.0.1", *(name for name, _ in servers.endpoints.values())}
        if host not in lab_hosts and not MACHINE_NAME.fullmatch(host):
            text = message(
                "RESTIC_REPOSITORY is on {host}, which is not a server in the lab. "
                "Use the same host name there and under servers.{kind} in the drill.",
                host=host,
                kind=repository["kind"],
            )
            yield self._error_at(setting.line, text)

    def _error_at(self, line: int, problem: Message) -> Message:
        return message("{file}:{line}:{column}: {problem}", file=self.file, line=line, column=1, problem=problem)
