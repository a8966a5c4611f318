"""Empties the state directory of what this product makes there, by name; what else is in it stays, and is named.

Only where swarmdrill made the state directory (`base.directories.is_state`). Somebody may have put more into it since,
so a name alone is no reason to remove a whole directory: what is directly in it is looked at as well, and each thing
has to be one that set-up, a drill, a build or a target of the Makefile makes.
"""

import os
import re
import shutil
import stat
from collections.abc import Iterator
from pathlib import Path

from swarmdrill.base import locks, places
from swarmdrill.base.directories import (
    GIT_IGNORE,
    STATE_MARK,
    contents,
    is_hidden_from_git,
    is_state,
    mounted_below,
    owner,
)
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import Message, said
from swarmdrill.machines.lab import LABS
from swarmdrill.machines.ownership import NUMBER
from swarmdrill.setup import daemon

_VAGRANT = r"boxes|bundler|data|gems|insecure_private_keys?|plugins\.(d|json)|rgloader|setup_version|tmp|.*\.sha256"
# The directories, each with what can be directly in it.
DIRECTORIES = {
    "allure": r"node_modules|package(-lock)?\.json|stamp",
    "bench": r"[0-9a-f]{7}",
    "bin": r"docker",
    "booting": r"\d+\.lock",
    "boxes": r"metadata\.json|stock-host|\d+\.\d+\.\d+\.\d+",
    "building": r"",
    "bundle": r"parts",
    "class": r"(roster|limits)\.json|roster\.new|host-key|trainee\d\d\.jsonl",
    "drilling": r"\d+\.lock",
    "engine": r"docker\.pid|dockerd\.(log|pid)",
    "engines": r"[\d.]+\+[0-9a-f]{12}|packages-[0-9a-f]{12}|parts-[0-9a-f]{12}\.json|new-\w{8}",
    "hypervisor": r"(virtlogd|libvirtd)\.(log|pid)",
    "hypothesis": r"\.gitignore|charmap|constants|examples|patches|tmp|unicode_data",
    "labs": r"identity|\.identity-[0-9a-f]{8}|.+\.lock",
    "pytest": r"\.gitignore|CACHEDIR\.TAG|README\.md|d|v",
    # tox names a directory for each environment.
    "sabotage": r"[a-z-]+",
    "tox": r"\.gitignore|\.tmp|\.pkg.*|CACHEDIR\.TAG|[a-z]+",
    "uv": r"\.gitignore|bin|include|lib|lib64|pyvenv\.cfg|share",
    "vagrant-home": _VAGRANT,
    "vagrant-home-virtualbox": _VAGRANT,
}
# Beside what a directory must have for that: the names in it are too common to say whose they are.
PROOF = {"pytest": "CACHEDIR.TAG", "tox": "CACHEDIR.TAG", "uv": "pyvenv.cfg"}
FILES = re.compile(
    r"containers-[0-9a-f]{8}\.json|docker-hosts|acceleration\.(json|\d+)|history\.jsonl|swarmdrill\.pot|reaped\.log"
    r"|history\.sqlite(-journal|-wal|-shm)?|upgrade(-[0-9a-f]+)?\.drill\.yaml"
    r"|(fresh|lab-tests)\.lock|privileged\.json"  # the last one from before containers ran systemd
)
# Signs certificates: without it, those that there are count for nothing any more.
KEYS = "keys"
# The links that this product makes; what else has such a name is somebody's own.
LINKS = ("bin/docker", "uv/lib64")


def remove() -> list[Message]:
    """Remove them, and the state directory where nothing else is in it; say of each thing that stays why.

    The keys of certificates stay, and are no reason for the caller to fail (`keys_that_stay`). For when no lab is left,
    and what set-up started is stopped. The caller has the turn to remove labs.
    """
    state = places.state()
    if not state.is_dir():
        return []
    if contents(state) and not is_state(state):
        return [_stays(state, said("swarmdrill did not create it"))]
    marks = [*([state / GIT_IGNORE] if is_hidden_from_git(state) else []), state / STATE_MARK]
    left = [line for path in contents(state) if path not in (*marks, state / KEYS) for line in _removed(path)]
    if not left and not (state / KEYS).exists():
        # The last to go: they protect whatever stays.
        for mark in marks:
            mark.unlink(missing_ok=True)
        if not state.is_symlink() and not state.is_mount():
            state.rmdir()
    return left


def keys_that_stay() -> Message | None:
    """Where the keys are that sign certificates, and how they go; None where there are none."""
    keys = places.state() / KEYS
    if not keys.exists():
        return None
    return said("kept {keys}, which is needed to verify your certificates; remove it with `rm -r {keys}`", keys=keys)


def _removed(path: Path) -> Iterator[Message]:
    """Remove one thing of the state directory, and yield a line for each part of it that stays."""
    directory = path.name in DIRECTORIES
    try:
        if not directory and not FILES.fullmatch(path.name):
            yield _stays(path, said("it is not one of swarmdrill's files"))
        elif reason := _doubt(path, directory=directory) or (_used if directory else _locked)(path):
            yield _stays(path, reason)
        elif directory:
            yield from _emptied(path)
        else:
            path.unlink()
    except OSError as problem:
        yield _stays(path, said("{problem}", problem=problem))


def _emptied(directory: Path) -> Iterator[Message]:
    """Remove what may be in the directory, then the directory; yield a line for each thing that stays."""
    stays = False
    # The number of the labs goes last: it proves what else is there.
    for path in sorted(directory.iterdir(), key=lambda path: (path.name == NUMBER, path)):
        if not re.fullmatch(DIRECTORIES[directory.name], path.name):
            reason: Message | None = said("it is not one of swarmdrill's files")
        else:
            reason = _doubt(path, directory=path.is_dir()) or _used_below(path)
        if reason:
            stays = True
            yield _stays(path, reason)
        else:
            shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink()
    if not stays:
        directory.rmdir()


def _doubt(path: Path, *, directory: bool) -> Message | None:
    """Why it is not what this product and this user made; None when it is."""
    found = path.lstat()
    if found.st_uid != os.geteuid():
        return said("it belongs to {owner}", owner=owner(found.st_uid))
    link = f"{path.parent.name}/{path.name}" in LINKS
    if stat.S_ISLNK(found.st_mode):
        return None if link else said("it is a link")
    if link:
        return said("it is not the link that swarmdrill creates")
    if not (stat.S_ISDIR if directory else stat.S_ISREG)(found.st_mode):
        return said("it is not one of swarmdrill's files")
    return said("it contains a mount point") if directory and mounted_below(path) else None


def _locked(path: Path) -> Message | None:
    """Why a lock file has to stay; None for every other file."""
    return said("it is in use") if path.suffix == ".lock" and locks.is_held(path) else None


def _used(directory: Path) -> Message | None:
    """Why all of the directory has to stay; None when it need not."""
    if running := daemon.running(directory):
        return said("its process {process} is still running", process=running)
    if directory.name == "building":
        try:
            with locks.turn(directory, said("other image and box builds finish"), timeout=0):
                return None
        except LabBroken:
            return said("a build is in progress")
    if directory.name == LABS and any(path.is_dir() or _locked(path) for path in directory.iterdir()):
        return said("it contains labs")
    if (proof := PROOF.get(directory.name)) and any(directory.iterdir()) and not (directory / proof).is_file():
        return said("there is no {file} in it", file=proof)
    return None


def _used_below(path: Path) -> Message | None:
    """Why one thing in a directory has to stay: a checkout of the bench has a state directory of its own."""
    if path.parent.name != "bench":
        return None
    if not (path / ".git").is_file():
        return said("it is not a benchmark checkout")
    state = path / places.STATE_NAME
    labs = [lab for lab in (state / LABS).glob("*") if lab.is_dir()]
    if labs or any(daemon.running(state / name) for name in ("engine", "hypervisor")):
        return said("it has labs or an engine of its own: run `make clean` there")
    return None


def _stays(path: Path, reason: Message) -> Message:
    return said("not removed: {path}: {reason}", path=path, reason=reason)
