"""Recognise the programs with which an entry point corrects the owners and modes in a volume.

They list its directories, but tell the application nothing about the files. Any other program that lists one may.
"""

from __future__ import annotations

import time
from pathlib import PurePath

from .processes import Process, all_processes

_FIXERS = {"chown", "chgrp", "chmod", "setfacl"}
_RUNNING_ACTIONS = {"-exec", "-execdir", "-ok", "-okdir"}  # of find
_WRITING_ACTIONS = {"-fprint", "-fprint0", "-fprintf", "-fls", "-delete"}
_PRINTING_ACTIONS = {"-print", "-print0", "-printf", "-ls"}
_PIPELINE_SECONDS = 1.0  # for the shell to start the next program of a pipeline


def only_fixes_owners(lister: Process) -> bool:
    """Return whether a process is one of `_FIXERS`, or a `find` that passes names to no other program."""
    if lister.name != "find":
        return lister.name in _FIXERS
    arguments = lister.arguments
    commands = [
        PurePath(command).name for action, command in zip(arguments, arguments[1:]) if action in _RUNNING_ACTIONS
    ]
    if _WRITING_ACTIONS.intersection(arguments) or not _FIXERS.issuperset(commands):
        return False
    if commands and not _PRINTING_ACTIONS.intersection(arguments):
        return True
    return _is_piped_to_fixer(lister)


def _is_piped_to_fixer(lister: Process) -> bool:
    """Return whether its output goes only to `xargs` with one of `_FIXERS`."""
    output = lister.link("fd/1")
    deadline = time.monotonic() + _PIPELINE_SECONDS
    while output.startswith("pipe:") and time.monotonic() < deadline:
        readers = [process for process in all_processes() if process.link("fd/0") == output]
        if readers and all(map(_runs_fixer, readers)):
            return True
        time.sleep(0.05)
    return False


def _runs_fixer(process: Process) -> bool:
    words = (word for word in process.arguments[1:] if not word.startswith("-") and not word.isdigit())
    return process.name == "xargs" and PurePath(next(words, "")).name in _FIXERS
