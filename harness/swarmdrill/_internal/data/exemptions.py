"""Tell the stores (volumes and bind mounts) that hold data from those that need no mention under `data:`.

The same rule applies to the mounts in the stack files before a lab boots, and to those that a lab really has.
"""

import re
from collections.abc import Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.data.locations import to_node_path
from swarmdrill._internal.request.declared import DeclaredData, Mount, why_bind_unsupported

_SOCKET = re.compile(r".*\.sock(et)?")
_VOLUME_PATH = re.compile(r"/var/lib/docker/volumes/([^/]+)(/.*)?")
# Sockets and PID files, which Linux itself discards at each boot. Services share them through named volumes.
_RUNTIME_PATH = re.compile(r"/((var/)?run|dev/shm)(/.*)?")
# Images declare these as volumes so that they work with a read-only root file system. A named volume is no such case:
# some servers keep their data below /tmp by default.
_SCRATCH_PATH = re.compile(r"/(tmp|var/(tmp|cache))(/.*)?")


def why_exempt(mounts: Sequence[Mount], declared: DeclaredData) -> Message:
    """Return why a store may be lost although the drill does not exclude it; empty if it holds data.

    `mounts` are all the mounts of that store.
    """
    store = mounts[0]
    path = store.name if store.kind == "bind" else store.bound_path
    if _holds_backups(store, path, declared):
        return message("It holds the backup")
    if path and (why_bind_unsupported(path) or _SOCKET.fullmatch(path)):
        return message("It is part of the node's system")
    if _is_inside_stack_volume(path, declared):
        return message("It is part of a volume of the stack")
    writable = [mount for mount in mounts if not mount.read_only]
    if not writable:
        return message("No service can write to it")
    return message("It holds temporary files") if all(map(_is_temporary, writable)) else NO_MESSAGE


def _holds_backups(store: Mount, path: str, declared: DeclaredData) -> bool:
    if store.name in declared.kept_volumes:
        return True
    for entry in declared.drill.spec.keep:
        keep_path = to_node_path(entry, declared.share_plan.shares)
        if path and PurePosixPath(path).is_relative_to(keep_path):
            return True
        if store.kind == "volume" and PurePosixPath(keep_path).match(f"volumes/{store.name}/_data"):
            return True
    return False


def _is_inside_stack_volume(path: str, declared: DeclaredData) -> bool:
    """Whether a bind leads into a volume that the drill judges under its own name."""
    match = _VOLUME_PATH.fullmatch(path)
    return match is not None and any(mount.kind == "volume" and mount.name == match[1] for mount in declared.mounts)


def _is_temporary(mount: Mount) -> bool:
    if mount.is_in_memory or (mount.kind == "volume" and _RUNTIME_PATH.fullmatch(mount.target)):
        return True
    return mount.is_anonymous and bool(_SCRATCH_PATH.fullmatch(mount.target))


def describe_exclusion(entries: Sequence[str], declared: DeclaredData) -> str:
    """Return the line of a drill file, or else the options, with which the user excludes these stores."""
    if declared.drill.is_generated:
        return " ".join(f"--exclude-store={entry}" for entry in entries)
    quoted = (entry if re.fullmatch(r"[\w./-]+", entry) else f"'{entry}'" for entry in entries)
    return f"data: {{exclude: [{', '.join(quoted)}]}}"
