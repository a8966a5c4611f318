"""Verify that a directory is one of this user's swarmdrill labs. Nothing else is ever deleted.

Containers, networks and volumes name their lab's directory in a label, but anyone can write a label, so the directory
must confirm it. Each `labs` directory has a random identity, generated once. A lab's id is derived from its name, its
path and that identity, so another directory gives another id, even at the same path in another container.
"""

import hashlib
import json
import os
import re
import secrets
import stat
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.base import directories
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message

IDENTITY_FILE = "identity"
PLAN_FILE = "lab.json"  # a lab's plan, which includes its id
_IDENTITY_FORMAT = re.compile(rb"[0-9a-f]{16}\n")
_OPEN_FLAGS = os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK | os.O_CLOEXEC  # follow no link; don't hang on a FIFO


def ensure_identity(labs: Path) -> None:
    """Create the `labs` directory and its identity, a random token from which lab ids are derived, if missing."""
    labs.mkdir(parents=True, exist_ok=True)
    if (labs / IDENTITY_FILE).exists():
        return
    temporary = labs / f".{IDENTITY_FILE}-{secrets.token_hex(4)}"
    temporary.write_text(f"{secrets.token_hex(8)}\n", encoding="ascii")
    try:
        with suppress(FileExistsError):  # another process was first
            (labs / IDENTITY_FILE).hardlink_to(temporary)  # atomic, and never replaces an existing identity
    finally:
        temporary.unlink()


def lab_id(directory: Path) -> str:
    """Return the id for a lab directory: its name and eight hex digits. It is stable once `ensure_identity` has run."""
    try:
        identity = (directory.parent / IDENTITY_FILE).read_bytes()
    except OSError:
        identity = b""
    return _derive_lab_id(directory, identity)


def find_ownership_problem(lab: str, directory: str) -> str:
    """Return why the directory cannot be verified as this user's lab with the id `lab`, or "" if it can.

    If the directory is gone, its parent is verified instead. Without a readable plan, it counts as an interrupted lab
    if its lock file exists or it is still empty.
    """
    path = Path(directory)
    if not path.is_absolute() or path.parent == path or os.path.normpath(directory) != directory or "//" in directory:
        return message("that is not a normalised absolute path")
    if not directory.isprintable():
        return message("that path contains unprintable characters")
    try:
        with directories.open_directory(path.parent) as labs_fd:
            return _find_lab_problem(lab, path, labs_fd)
    except OSError as problem:
        return _describe_error(problem)


def delete_lab_directory(lab: str, directory: Path) -> None:
    """Delete the lab's directory, verifying it again through the descriptor used to delete it. Raises LabBroken."""
    try:
        with directories.open_directory(directory.parent) as labs_fd:
            with directories.open_subdirectory(labs_fd, directory) as lab_fd:
                if reason := _find_contents_problem(lab, directory, labs_fd, lab_fd):
                    raise LabBroken(message("{path} was not removed: {reason}", path=directory, reason=reason))
                directories.remove_contents(lab_fd)
            os.rmdir(directory.name, dir_fd=labs_fd)
    except FileNotFoundError:
        return
    except OSError as problem:
        summary = message("{path} cannot be removed: {reason}", path=directory, reason=_describe_error(problem))
        raise LabBroken(summary) from None


def _derive_lab_id(directory: Path, identity: bytes) -> str:
    digest = hashlib.sha256(os.fsencode(directory) + b"\0" + identity).hexdigest()
    return f"{directory.name}-{digest[:8]}"


def _find_lab_problem(lab: str, path: Path, labs_fd: int) -> str:
    """Return why `path` is not the lab with the id `lab`, or "". `labs_fd` is its open parent directory."""
    identity = _read_file(labs_fd, IDENTITY_FILE)
    if identity is None or not _IDENTITY_FORMAT.fullmatch(identity):
        return message("{path} is not a directory where swarmdrill stores labs", path=path.parent)
    derived_id = _derive_lab_id(path, identity)
    if lab != derived_id:
        return message("that directory belongs to lab '{lab}'", lab=derived_id)
    try:
        with directories.open_subdirectory(labs_fd, path) as lab_fd:
            return _find_contents_problem(lab, path, labs_fd, lab_fd)
    except FileNotFoundError:  # the lab's directory is already gone
        return _find_owner_problem(path.parent, labs_fd)


def _find_contents_problem(lab: str, path: Path, labs_fd: int, lab_fd: int) -> str:
    """Return why the open directory `lab_fd` does not hold the lab with the id `lab`, or "" if it does."""
    if reason := _find_owner_problem(path, lab_fd):
        return reason
    if directories.contains_mount(path):
        return message("{path} contains a mount point", path=path)
    text = _read_file(lab_fd, PLAN_FILE)
    try:
        plan = None if text is None else json.loads(text)
    except ValueError:  # the write was interrupted
        plan = None
    if plan is None:
        is_interrupted = _is_file(labs_fd, f"{path.name}.lock") or not os.listdir(lab_fd)
        return "" if is_interrupted else message("{path} has no lab plan and no lock file", path=path)
    planned_id = plan.get("id") if isinstance(plan, dict) else None
    if planned_id != lab:
        return message("the plan in {path} belongs to lab '{lab}'", path=path / PLAN_FILE, lab=str(planned_id))
    return ""


def _find_owner_problem(path: Path, descriptor: int) -> str:
    user = os.fstat(descriptor).st_uid
    if user == os.geteuid():
        return ""
    return message("{path} belongs to {owner}", path=path, owner=directories.name_of_user(user))


def _read_file(directory_fd: int, name: str) -> bytes | None:
    """Read a regular file in an open directory; None if there is none. Raises OSError for a symbolic link."""
    try:
        descriptor = os.open(name, _OPEN_FLAGS, dir_fd=directory_fd)
    except FileNotFoundError:
        return None
    with os.fdopen(descriptor, "rb") as file:
        return file.read() if stat.S_ISREG(os.fstat(descriptor).st_mode) else None


def _is_file(directory_fd: int, name: str) -> bool:
    try:
        return stat.S_ISREG(os.stat(name, dir_fd=directory_fd, follow_symlinks=False).st_mode)
    except FileNotFoundError:
        return False


def _describe_error(problem: OSError) -> str:
    if isinstance(problem, FileNotFoundError):
        return message("{path} does not exist on this host", path=str(problem.filename))
    return message("{path}: {problem}", path=str(problem.filename), problem=str(problem.strerror))
