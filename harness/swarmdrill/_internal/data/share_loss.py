"""Decide what a disaster destroys on the shares besides the stores, and what a restore then takes for granted."""

import re
import shlex
from collections.abc import Iterable, Iterator, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.locations import holder_of, to_node_path
from swarmdrill._internal.data.nodes import READ_SECONDS
from swarmdrill._internal.judge.data_model import ON_SHARE, Store
from swarmdrill._internal.lab.servers.shares import Share, find_share
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.declared import DeclaredData


def _is_below(path: str, parents: Iterable[str]) -> bool:
    return any(map(PurePosixPath(path).is_relative_to, parents))


def _list_keep_paths(declared: DeclaredData) -> list[str]:
    return [to_node_path(each, declared.share_plan.shares) for each in declared.drill.spec.keep]


def find_data_shares(declared: DeclaredData, stores: Iterable[Store]) -> list[Share]:
    """Return the shares with data among these stores. Any other is a backup's destination, like the lab's servers."""
    keep = _list_keep_paths(declared)
    data = (each for each in stores if each.is_listed or (each.policy != "excluded" and not _is_below(each.path, keep)))
    names = {each.share for each in data}
    return [each for each in declared.share_plan.shares if each.name in names]


def empty_shares(cluster: Cluster, shares: Sequence[Share]) -> None:
    """Delete everything on the shares. Raises LabBroken."""
    for share in shares:
        command = shlex.join(["find", "-H", share.path, "-xdev", "-mindepth", "1", "-delete"])
        holder_of(cluster, ON_SHARE).shell.quietly(command, timeout=READ_SECONDS)


def lose_backups(cluster: Cluster, declared: DeclaredData, wiped: Sequence[Store], stores: Sequence[Store]) -> None:
    """Delete the files that are on the same share as `wiped` data, but in no store. Raises LabBroken."""
    keep = _list_keep_paths(declared)
    lost = [*keep, *(each.path for each in wiped)]
    # A store that encloses the data or the backup is a backup service's view of the share.
    spared = [
        each.path
        for each in stores
        if each.share and not _is_below(each.path, keep) and not any(_is_below(path, [each.path]) for path in lost)
    ]
    patterns = [re.sub(r"[][*?\\]", r"\\\g<0>", each) for each in spared]
    skipped = [word for each in patterns for word in ("!", "-path", each, "!", "-path", f"{each}/*")]
    for share in find_data_shares(declared, wiped):
        command = shlex.join(["find", "-H", share.path, "-xdev", "!", "-type", "d", *skipped, "-delete"])
        holder_of(cluster, ON_SHARE).shell.quietly(command, timeout=READ_SECONDS)


def describe_backups_on(lost_shares: Sequence[Share], declared: DeclaredData) -> Iterator[Message]:
    """Say what became of a backup on the shares that have lost their data."""
    drill = declared.drill.spec
    for entry, path in zip(drill.keep, _list_keep_paths(declared), strict=True):
        name, share = declared.drill.kept_volumes.get(entry, entry), find_share(path, lost_shares)
        if share and drill.returns_backup:
            yield message("assumes that {path} is copied off the share {share}", path=name, share=share.name)
        elif share:
            yield message("the backup in {path} was lost with the share {share}", path=name, share=share.name)
