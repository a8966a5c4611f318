"""Run builds of node images and Vagrant boxes one at a time, and always clean up their processes and files."""

import hashlib
import os
import shlex
import shutil
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from swarmdrill._internal.base import locations, locks, programs
from swarmdrill._internal.base.directories import contains_mount
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import Process
from swarmdrill._internal.lab.machines.build import mmdebstrap

BUILD_SECONDS = 900
LOCK_SECONDS = 4 * BUILD_SECONDS  # several builds may be queued ahead of this one
# How long cleanup waits for the lock. A killed build releases it within this time; a running one is left alone.
CLEANUP_SECONDS = 2
# In their own namespaces, a build's child processes and mounts end with it. This matters because mmdebstrap, as root,
# mounts the host's /dev/shm into the file system that it builds.
_UNSHARE = ("unshare", "--mount", "--propagation=private", "--pid", "--fork", "--kill-child")


@dataclass
class _BuildLock:
    """The build lock's file descriptor while this process holds it, and the build commands that are running."""

    descriptor: int | None = None
    builders: set[Process] = field(default_factory=set)


_build_lock = _BuildLock()


def build_directory() -> Path:
    return locations.state_directory() / "building"


def mmdebstrap_directory() -> Path:
    """Return mmdebstrap's work directory. Its name is fixed, so that a later command can remove leftovers.

    It is outside the state directory, because without root mmdebstrap runs as a user who may be unable to enter that.
    """
    suffix = hashlib.sha256(bytes(locations.state_directory())).hexdigest()[:6]
    return Path(tempfile.gettempdir()) / f"swarmdrill-build-{suffix}"


@contextmanager
def build_lock(timeout: float = LOCK_SECONDS) -> Iterator[Path]:
    """Hold the state directory's build lock, remove leftovers of interrupted builds, and yield an empty directory.

    Raises LabBroken if the lock is still taken after `timeout` seconds.
    """
    condition = message("other image and box builds finish")
    with locks.wait_for_lock(build_directory(), condition, timeout=timeout) as descriptor:
        _remove_leftovers()
        scratch = build_directory() / "scratch"
        scratch.mkdir()
        _build_lock.descriptor = descriptor
        try:
            yield scratch
        finally:
            # After Ctrl-C, other threads may still have builders running.
            for builder in list(_build_lock.builders):
                builder.kill()
                builder.wait()
            _build_lock.descriptor = None
            _remove_leftovers()


def remove_interrupted_builds() -> None:
    """Remove the leftovers of an interrupted build, unless a build is running."""
    if _leftovers():
        with suppress(LabBroken), build_lock(timeout=CLEANUP_SECONDS):
            pass  # taking the lock removes them


def run(command: Sequence[str]) -> None:
    """Run a build command. It inherits the build lock, if held, and is killed when this process dies.

    Raises LabBroken with the command and the end of its output.
    """
    adapted, variables = mmdebstrap.adapt_to_host(command)
    builder = programs.start_in_background(
        ["setpriv", "--pdeathsig=KILL", *(_UNSHARE if _can_unshare() else ()), *adapted],
        extra_env={"DEBIAN_FRONTEND": "noninteractive", **variables},
        descriptors=() if _build_lock.descriptor is None else (_build_lock.descriptor,),
    )
    _build_lock.builders.add(builder)
    try:
        output = programs.wait_for_stderr(builder, timeout=BUILD_SECONDS)
        if output is None:
            text = message("timed out after {seconds} s: {command}", seconds=BUILD_SECONDS, command=shlex.join(command))
            raise LabBroken(text)
    finally:
        builder.kill()
        builder.wait()
        _build_lock.builders.discard(builder)
    if builder.returncode != 0:
        tail = "\n".join(output.splitlines()[-15:])
        text = message("exit status {status} from: {command}", status=builder.returncode, command=shlex.join(command))
        raise LabBroken(text, tail)


@cache
def _can_unshare() -> bool:
    """Whether builds can be wrapped in namespaces. Without root, mmdebstrap creates its own."""
    return os.geteuid() == 0 and programs.run([*_UNSHARE, "true"], timeout=programs.CALL_TIMEOUT_SECONDS).ok


def _leftovers() -> list[Path]:
    return [path for path in (mmdebstrap_directory(), *build_directory().glob("*")) if path.exists()]


def _remove_leftovers() -> None:
    """Remove build leftovers, except paths that contain a mount or that another user created in /tmp."""
    for path in _leftovers():
        if path.lstat().st_uid == os.geteuid() and not contains_mount(path):
            # Without root, some of mmdebstrap's files belong to another user and cannot be removed.
            shutil.rmtree(path, ignore_errors=path == mmdebstrap_directory())
