"""Ask git for the files of the project, which is the directory of a drill."""

import os
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

# In a container or under sudo, the checkout belongs to another user. Git then refuses it, because its configuration
# could name a program to run; for these commands, only core.fsmonitor can.
_OPTIONS = ("-c", "safe.directory=*", "-c", "core.fsmonitor=")
# A hook's variables would select another repository.
GIT = ("env", "-u", "GIT_DIR", "-u", "GIT_WORK_TREE", "-u", "GIT_INDEX_FILE", "git", *_OPTIONS)
_NOT_IGNORED = 1  # outside a work tree, check-ignore exits 128


def is_in_repository(project: Path) -> bool:
    """Return whether the project is in a work tree that does not ignore it. Raises UsageProblem."""
    if os.path.lexists(project / ".git"):
        return True
    return bool(shutil.which("git")) and _run_git(project, "check-ignore", "--quiet", ".").exit_status == _NOT_IGNORED


def list_tracked_files(project: Path) -> list[str]:
    """Return the paths that git tracks below the project, with those of submodules. Raises UsageProblem."""
    return _list_files(project, "ls-files", "-z", "--recurse-submodules") if is_in_repository(project) else []


def list_unignored_files(project: Path) -> list[str]:
    """Return the paths below the project that git does not ignore, tracked or not. Raises UsageProblem."""
    list_untracked = ("ls-files", "-z", "--others", "--exclude-standard")
    if is_in_repository(project):
        return [*list_tracked_files(project), *_list_files(project, *list_untracked)]
    with TemporaryDirectory() as scratch:  # an exported copy of a repository still has its .gitignore files
        _list_files(project, "init", "--quiet", "--bare", scratch)
        return _list_files(project, f"--git-dir={scratch}", "--work-tree=.", *list_untracked)


def _list_files(project: Path, *arguments: str) -> list[str]:
    result = _run_git(project, *arguments)
    if not result.ok:
        text = message("git cannot list the files of {directory}: {why}", directory=project, why=result.stderr.strip())
        raise UsageProblem(text)
    return result.stdout.split("\0")[:-1]


def _run_git(project: Path, *arguments: str) -> programs.ProgramResult:
    if not shutil.which("git"):
        raise UsageProblem(message("Install git, which tells which of the project's files the lab may get."))
    return programs.run([*GIT, *arguments], timeout=programs.CALL_TIMEOUT_SECONDS, cwd=project)
