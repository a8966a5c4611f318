"""Copy files of any size from this host to lab machines, without holding them in memory."""

import tarfile
from collections.abc import Iterable, Sequence
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

_BASE_SECONDS = 300
_SLOWEST_BYTES_PER_SECOND = 2_000_000


def send_files(
    files: Iterable[tuple[Path, str]],
    directory: str,
    cluster: Cluster,
    machines: Sequence[Machine],
    *,
    follow_links: bool = True,
) -> None:
    """Copy (path, name below `directory`) pairs. Modes and times are kept, and root owns the files.

    `follow_links` also recurses into directories. Raises LabBroken.
    """
    with TemporaryDirectory(dir=cluster.lab.directory) as scratch:  # /tmp may be in memory
        archive = Path(scratch, "files.tar")
        try:
            with tarfile.open(archive, "w", dereference=follow_links) as tar:
                for path, name in files:
                    tar.add(path, arcname=name.lstrip("/"), recursive=follow_links)
        except OSError as error:
            raise LabBroken(message("The files for the lab cannot be packed: {why}", why=str(error))) from error
        seconds = _BASE_SECONDS + archive.stat().st_size * len(machines) / _SLOWEST_BYTES_PER_SECOND
        line = f"mkdir -p {directory}; tar --extract --no-same-owner --directory={directory}"
        cluster.on_each(lambda machine: machine.shell.stream(line, stdin=archive, timeout=seconds), machines)
