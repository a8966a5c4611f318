"""Copy backups from a trainee's nodes to the host, so that a class login can `inspect` them.

The trainee's paths are used only on the nodes. On the host, each copy is one file that is named after its node, and
`inspect` reads it without unpacking it.
"""

import shlex
from collections.abc import Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.parallel_ssh import machines_in_group
from swarmdrill._internal.lab.machines.ssh import SshConnection

# The options of `inspect` that name no file.
OPTIONS = ("--history", "--ask-unlock-key")
_MAX_MEGABYTES = 100  # a lab's state takes less than 1 MB when it is compressed
_COPY_SECONDS = 120


@dataclass(frozen=True)
class NodeBackup:
    """An archive or a directory on a node."""

    machine: str
    path: PurePosixPath

    def __str__(self) -> str:
        return f"{self.machine}:{self.path}"


def parse_backups(words: Sequence[str], lab: Lab) -> list[NodeBackup]:
    """Parse words such as `manager1:/root/swarm.tgz` and `managers:/root/swarm.tgz`. Raises UsageProblem."""
    if not lab.ssh_config.exists():
        raise UsageProblem(message("your lab is not up: `challenge start NAME` boots it"))
    usage = message(
        "name each backup by its machine and its absolute path there, as in `inspect manager1:/root/swarm.tgz` or "
        "`inspect managers:/var/lib/docker/swarm-bk`; the only options are {options:,}",
        options=OPTIONS,
    )
    names = [node.name for node in lab.plan().nodes]
    backups = []
    for word in words:
        target, _, path = word.partition(":")
        if not path.startswith("/") or not path.isprintable():
            raise UsageProblem(usage)
        for machine in machines_in_group(lab, target) or [target]:
            if machine not in names:
                text = message("there is no machine '{machine}'; this lab has {names:,}", machine=machine, names=names)
                raise UsageProblem(text)
            backups.append(NodeBackup(machine, PurePosixPath(path)))
    if not backups:
        raise UsageProblem(usage)
    return list(dict.fromkeys(backups))


def copy_backups(backups: Sequence[NodeBackup], lab: Lab, directory: Path) -> list[str]:
    """Copy the backups into `directory`, and return their file names. Raises UsageProblem, or LabBroken."""
    files = []
    for number, backup in enumerate(backups):
        earlier = [other.machine for other in backups[:number]].count(backup.machine)
        file = f"{backup.machine}-{earlier + 1}.tar.gz" if earlier else f"{backup.machine}.tar.gz"
        _copy(backup, lab, directory / file)
        files.append(file)
    return files


def _copy(backup: NodeBackup, lab: Lab, file: Path) -> None:
    path = shlex.quote(str(backup.path))
    max_bytes = _MAX_MEGABYTES * 10**6
    read = f"if [ -d {path} ]; then tar --create --sparse --gzip --directory={path} .; else cat {path}; fi"
    with closing(SshConnection(backup.machine, lab.ssh_config)) as connection:
        result = connection.stream(f"set -o pipefail; {read} | head -c {max_bytes}", timeout=_COPY_SECONDS, stdout=file)
    if file.stat().st_size >= max_bytes:
        text = message("{backup} has over {size} MB: name only the backup", backup=str(backup), size=_MAX_MEGABYTES)
        raise UsageProblem(text)
    if result.exit_status != 0:
        text = message(
            "{backup} is missing, or changed while it was copied: check it with `ssh {machine} ls -l {path}`",
            backup=str(backup),
            machine=backup.machine,
            path=path,
        )
        raise UsageProblem(text)
