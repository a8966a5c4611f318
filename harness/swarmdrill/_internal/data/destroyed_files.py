"""Count the live files that a failed restore removed. It may have left Docker stopped, so only the disks are read."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.locations import list_holders, location_of
from swarmdrill._internal.data.nodes import Scan, Scanner
from swarmdrill._internal.data.restored_copies import Original
from swarmdrill._internal.judge.data import count_files
from swarmdrill._internal.judge.data_model import FileGroup
from swarmdrill._internal.judge.file_conditions import FileCondition, condition_of
from swarmdrill._internal.lab.swarm.cluster import Cluster

_SHARE_REMOVED_BY_SHUTDOWN = 0.5  # a server that stops removes some of its own files, such as locks and journals


def describe_destroyed_files(cluster: Cluster, scanner: Scanner, originals: Sequence[Original]) -> Iterator[Message]:
    """Yield a line for each store that has lost files. A node that cannot be read is left out."""
    stores = {each.name: str(each) for each in scanner.stores}
    for machine in list_holders(cluster, scanner.stores):
        own = [each for each in originals if each.copy.machine == location_of(machine)]
        manifests = {}
        with suppress(LabBroken):
            manifests = scanner.list_named_stores(machine) if own else {}
        for original in (each for each in own if each.copy.store in manifests):
            lost, total = count_destroyed(original.compare(Scan(original.copy, manifests[original.copy.store]), None))
            if lost:
                yield message(
                    "{store} on {machine} ({number} of {all} files are gone or cut short)",
                    store=stores[original.copy.store],
                    machine=original.copy.machine,
                    number=lost,
                    all=total,
                )


def count_destroyed(groups: Iterable[FileGroup]) -> tuple[int, int]:
    """Return how many files are destroyed, and the total. None count if the application itself explains them."""
    files = [each for each in groups if each.kind == "file"]
    lost = [each for each in files if condition_of(each) in (FileCondition.MISSING, FileCondition.TRUNCATED)]
    total = count_files(files)
    are_in_use = all(each.busy or each.database or each.replaced for each in lost)
    is_explained = are_in_use and count_files(lost) <= total * _SHARE_REMOVED_BY_SHUTDOWN
    return 0 if is_explained else count_files(lost), total
