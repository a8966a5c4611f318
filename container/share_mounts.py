"""Show this container's directories to the engine's container, read-only: `share_mounts.py PATHS`, one on each line.

`verify` asks the engine to mount a backup, but Docker cannot add a mount to the engine's running container. That
container shares its processes with this one, so its mount namespace is that of process 1. Needs Linux 5.2.
"""

import ctypes
import os
import subprocess
import sys
from pathlib import Path

# From <fcntl.h> and <sys/mount.h>.
AT_FDCWD = -100
AT_RECURSIVE = 0x8000
OPEN_TREE_CLONE = 1
MOVE_MOUNT_F_EMPTY_PATH = 4

libc = ctypes.CDLL(None, use_errno=True)


def check(result: int, path: Path) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), str(path))
    return result


def share(paths: set[Path]) -> None:
    trees = {path: check(libc.open_tree(AT_FDCWD, bytes(path), OPEN_TREE_CLONE | AT_RECURSIVE), path) for path in paths}
    namespace = Path("/proc/1/ns/mnt")
    check(libc.setns(os.open(namespace, os.O_RDONLY), 0), namespace)
    for path, tree in sorted(trees.items()):  # parents first
        if not path.exists():
            path.parent.mkdir(parents=True, exist_ok=True)
            if Path(f"/proc/self/fd/{tree}").is_dir():
                path.mkdir()
            else:
                path.touch()
        check(libc.move_mount(tree, b"", AT_FDCWD, bytes(path), MOVE_MOUNT_F_EMPTY_PATH), path)
        subprocess.run(["mount", "-o", "remount,bind,ro", path], check=True)


if __name__ == "__main__":
    share({Path(line).resolve() for line in sys.argv[1].splitlines() if line})
