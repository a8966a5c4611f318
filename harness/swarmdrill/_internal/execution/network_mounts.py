"""Keep a procedure from being blamed because container nodes cannot mount NFS or CIFS."""

import re
from collections.abc import Iterable, Iterator

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.servers.shares import has_common_directory
from swarmdrill._internal.lab.swarm.cluster import Cluster

# From mount(8), its helpers, BusyBox and Docker's volume driver.
_MOUNT_ERROR = re.compile(
    r"unknown filesystem type '(nfs|cifs|smb)|filesystems \(e\.g\. nfs, cifs\)|NFS: mount program didn't pass"
    r"|\bmount\.(nfs4?|cifs): (?!timeout set|trying|prog )|\bmount error[:(]|mounting (\S*:/|//)\S* on .* failed"
    r"|error resolving passed in (network volume|nfs) address|failed to mount local volume: mount ([^\s/]*:/|//)"
)
_ADVICE = message(
    "The procedure mounts NFS or CIFS itself, which container nodes cannot do. For NFS, list the export in "
    "lab.shares and use VMs: --provider=libvirt. Otherwise, let the steps use a path in lab.shares."
)


def find_mount_failure(cluster: Cluster, texts: Iterable[str]) -> Iterator[Message]:
    """Yield the advice if these outputs or findings show a network mount that failed on a container node."""
    if any(map(_MOUNT_ERROR.search, texts)) and has_common_directory(cluster.lab):
        yield _ADVICE


def list_output(runs: Iterable[StepRun]) -> list[str]:
    return [text for run in runs for text in (*run.result.error_lines, run.result.output_tail)]


def require_mounts_supported(cluster: Cluster, runs: Iterable[StepRun]) -> None:
    """Raise LabBroken if a step failed with such a mount."""
    failed = (each for each in runs if not each.succeeded and not each.step.allow_failure)
    if advice := [*find_mount_failure(cluster, list_output(failed))]:
        raise LabBroken(join_messages(advice))
