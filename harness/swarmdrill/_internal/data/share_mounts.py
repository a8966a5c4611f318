"""Tell whether a task really uses the share, because a name alone does not show that.

`docker run -v NAME:...` creates a local volume on a node that lacks NAME, and later tasks there mount that one.
"""

import shlex
from collections.abc import Sequence
from enum import StrEnum
from typing import NamedTuple

from swarmdrill._internal.lab.swarm.machine import Machine

# A task that has ended, or a path that root may not enter, gives no evidence against the share.
_CLASSIFY = """classify_mount() {
    mounted=/proc/$1/root$2 entry=$(grep -sF " $2 " /proc/$1/mountinfo)
    if [ -z "$entry" ]; then echo shared
    elif ! grep -qF -e "/$4/" -e " - nfs" <<< "$entry"; then echo local
    elif [ -e "$3" ] && [ -z "$(find -H "$3" -samefile "$mounted" -print -quit)" ] && [ -e /proc/$1/root/ ]
    then echo replaced
    else echo shared
    fi 2>/dev/null
}"""


class MountState(StrEnum):
    SHARED = "shared"
    REPLACED = "replaced"  # the task has a directory on the share that has since been moved or deleted
    LOCAL = "local"  # it has a directory on its node's disk instead


class TaskMount(NamedTuple):
    pid: int
    target: str  # in the container
    path: str  # of the store


def classify_mounts(node: Machine, lab_id: str, mounts: Sequence[TaskMount]) -> list[MountState]:
    """Return the state of each mount. Raises LabBroken."""
    calls = [shlex.join(["classify_mount", *map(str, each), lab_id]) for each in mounts]
    return [*map(MountState, node.shell.quietly("\n".join([_CLASSIFY, *calls])).split())] if calls else []
