"""Provide the procedure that a new drill.yaml calls: the recommended scripts, or the user's own."""

import os
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, cached_property
from importlib.resources import files
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.documents.text_file import decode
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.init.databases import find_servers
from swarmdrill._internal.commands.init.server_checks import find_other_server
from swarmdrill._internal.explain.scripts import read_code, to_code
from swarmdrill._internal.preflight.needed_files import find_uncarried_files
from swarmdrill._internal.request.carried_files import carried_path, list_entries
from swarmdrill._internal.request.drill_file import CREATE_REPOSITORY
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import list_services, read_if_text

DIRECTORY = "swarm-backup"
SETTINGS_FILE = f"{DIRECTORY}/backup.conf"
_TEMPLATES = files(__package__) / DIRECTORY
_SERVER, _REPOSITORY = "backup.example.com", "/srv/restic"
_INTERPRETERS = {".py": "python3", ".pl": "perl", ".rb": "ruby", ".js": "node", ".php": "php", ".zsh": "zsh"}
_FIRST_WORD = re.compile(r"""\s*('[^']*'|"(\\.|[^"\\])*"|\\.|\S)+""")
_LAB_NODES = '--nodes="$MANAGERS $WORKERS"'


@dataclass(frozen=True)
class Procedure:
    """A procedure's `sections` of drill.yaml, the `comments` above them, and the text of its new `files`."""

    sections: Mapping[str, Any]
    comments: Mapping[str, str]
    files: Mapping[str, str] = field(default_factory=dict)
    backup_files: str = ""  # the pattern of the files that each run writes, if one run saves all the data


def recommended_procedure(
    nodes: Sequence[str],
    stack_files: Sequence[str],
    stacks: Mapping[str, ResolvedStack],
    *,
    has_data: bool,
    has_server: bool,
) -> Procedure:
    """Return the scripts that back up the hosts `nodes` with restic, and the steps that run them on the lab's client.

    Without `has_server`, the repository is a directory of the host that runs them, instead of one on an SFTP server.
    """
    texts = {f"{DIRECTORY}/{each.name}": each.read_text(encoding="utf-8") for each in _TEMPLATES.iterdir()}
    services = list_services(stacks)
    servers = [*find_servers(services), *filter(find_other_server, services)]
    # Production may deploy a stack under another name than the drill does.
    stop_last = {f"*_{server.key}" for server in servers}
    settings = {
        "NODES": f"({shlex.join(nodes)})",
        "STACK_FILES": f"({shlex.join(stack_files)})",
        "STOP_LAST": f"({shlex.join(sorted(stop_last))})",
        "RESTIC_REPOSITORY": f"sftp:backup@{_SERVER}:{_REPOSITORY}" if has_server else _REPOSITORY,
    }
    setting_line = re.compile(rf"(?m)^(?P<name>{'|'.join(settings)})=.*")
    texts[SETTINGS_FILE] = setting_line.sub(lambda m: f"{m['name']}={settings[m['name']]}", texts[SETTINGS_FILE])
    backup, restore = f"{DIRECTORY}/backup.sh", f"{DIRECTORY}/restore.sh"
    sections = {
        "client": {"packages": ["restic"]},
        "servers": {"sftp": {"host": _SERVER, "directories": [_REPOSITORY]}} if has_server else None,
        "keep": None if has_server else [_REPOSITORY],
        # `carry` copies files to the lab. Omit those outside the project, which would not keep their relative paths.
        "carry": [DIRECTORY, *(each for each in stack_files if carried_path(each) == os.path.normpath(each))],
        "prepare": [{"name": "create the repository", "run": CREATE_REPOSITORY, "on": "client"}],
        "backup": [{"name": "back up", "run": f"{backup} {_LAB_NODES}", "on": "client", "timeout": "1h"}],
        "restore": [{"name": "restore", "run": f"{restore} --yes {_LAB_NODES}", "on": "client", "timeout": "1h"}],
        "disasters": ["stack-removed", "everything-lost" if has_data else "all-managers-lost"],
    }
    comments = {
        "client": "The client stands for the host that runs the scripts. The repository must be backup.conf's.",
        "disasters": "Each runs in its own lab. `certify --fault=all` also tests the night when the backup goes wrong.",
    }
    return Procedure(sections, comments, dict(sorted(texts.items())), backup_files="snapshots/*")


@dataclass(frozen=True)
class Script:
    """One of the user's scripts or command lines: its `command` in the lab, and the `files` that it needs."""

    command: str
    files: Sequence[str]
    data_files: Sequence[str] = ()  # further files that it needs, whose text does not show what it does

    def with_named_files(self) -> Script:
        """Add the project's files that the script names, such as one that it sources."""
        uncarried = find_uncarried_files([self.command], list_entries(self.files, Path()), Path())
        named = [file.entry for file in uncarried if not file.may_be_output]
        scripts = [each for each in named if _is_script(Path(each))]
        return Script(self.command, [*self.files, *scripts], [each for each in named if each not in scripts])

    @cached_property
    def text(self) -> str:
        """The command and the content of its files, without comments."""
        return "\n".join([to_code(self.command), *(read_code(Path(file)) for file in self.files)])


def _is_script(file: Path) -> bool:
    return file.suffix in (".sh", ".bash", *_INTERPRETERS) or read_if_text(file).startswith("#!")


def read_scripts(*command_lines: str) -> list[Script]:
    """Return the lab's form of each script or command line. Raises UsageProblem."""
    parsed = map(_parse_command, command_lines)
    scripts = [Script(command, [os.path.relpath(each) for each in paths]) for command, paths in parsed]
    all_files = {file for each in scripts for file in each.files}  # one script may do both
    if len({*map(carried_path, all_files)}) < len(all_files):
        raise UsageProblem(message("Both scripts would have the same name in the lab. Copy them into this directory."))
    return scripts


def _parse_command(text: str) -> tuple[str, list[Path]]:
    """Return the lab's command for a script or a command line, and the files that it needs. Raises UsageProblem."""
    if script := _find_file(text):  # its name may have spaces
        return _command_for(script), [script]
    try:
        program, *arguments = shlex.split(text)
    except ValueError:
        raise UsageProblem(message("`{command}` is empty or has an unclosed quote.", command=text)) from None
    # An absolute path in an argument is one on the nodes. Only the project's files keep their paths in the lab.
    paths = (each.rpartition("=")[2] for each in arguments)
    needed = [Path(each) for each in paths if carried_path(each) == os.path.normpath(each) and _find_file(each)]
    is_installed = program.startswith(("/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/"))
    if not is_installed and (script := _find_file(program)):
        return _command_for(script) + _FIRST_WORD.sub("", text, count=1), [script, *needed]
    names_file = "=" not in program and ("/" in program or "." in program)
    if not is_installed and (names_file or not arguments):
        raise UsageProblem(message("there is no {file}", file=program))
    return text, needed


def _find_file(name: str) -> Path | None:
    path = os.path.expanduser(name)  # noqa: PTH111
    return Path(path) if os.path.isfile(path) else None  # noqa: PTH113 (Path.is_file raises for a long command)


def _command_for(script: Path) -> str:
    """Return the command that runs a script's copy in the lab, with its interpreter if it cannot run by itself."""
    path = shlex.quote(f"./{carried_path(os.path.relpath(script))}")
    try:
        with script.open("rb") as file:
            shebang = re.match(r"#!(.+)", decode(file.read(256), errors="replace"))
    except OSError as error:
        raise UsageProblem(message("{name}: {why}", name=script, why=str(error.strerror))) from None
    if not shebang and (interpreter := _INTERPRETERS.get(script.suffix.lower())):
        return f"{interpreter} {path}"  # even if it is executable, because the shell would take it for its own
    if os.access(script, os.X_OK):
        return path
    return f"{shebang[1].strip() if shebang else 'bash'} {path}"


def is_system_path(path: str) -> bool:
    """Return whether the recommended scripts skip a path as part of the operating system."""
    return bool(_system_paths().search(os.path.normpath(path)))


@cache
def _system_paths() -> re.Pattern[str]:
    """Return the pattern that common.sh has in SYSTEM_PATHS, so that it is defined in one place."""
    script = (_TEMPLATES / "common.sh").read_text(encoding="utf-8")
    return re.compile("".join(re.findall(r"(?m)^SYSTEM_PATHS\+?='(.*)'$", script)))
