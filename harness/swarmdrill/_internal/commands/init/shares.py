"""Add a share for each NFS or CIFS volume to a draft, and ask about the bind mounts that may be on one."""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

import yaml

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.draft import Draft, is_data_path
from swarmdrill._internal.preflight.share_checks import list_unpinned_binds
from swarmdrill._internal.request.shares import Export
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.file_servers import read_remote_volume
from swarmdrill._internal.request.stacks.resolved import ResolvedStack, section
from swarmdrill._internal.request.stacks.shares import is_system_directory
from swarmdrill._internal.request.stacks.stack_service import list_services

_PARENTS_OF_MOUNT_POINTS = ("/home", "/media", "/mnt", "/srv")


@dataclass(frozen=True)
class _NetworkVolume:
    name: str
    export: Export
    is_literal: bool  # a drill never holds the value of a variable, so it can name only such an export
    has_tasks: bool


def add_shares(draft: Draft) -> None:
    volumes = list(_list_network_volumes(draft.stacks))
    if entries := list(_list_entries(volumes)):
        for lab in filter(None, (draft.sections["lab"], draft.smallest_lab)):
            lab["shares"] = entries
    if volumes:
        names = sorted({each.name for each in volumes})
        draft.notes.append(message("The lab supplies its own file server for these volumes: {names:,}", names=names))
    if in_use := {each.name for each in volumes if each.has_tasks}:
        data = draft.sections["data"]
        data["volumes"] = sorted(in_use.union(data.get("volumes", ())))
    draft.notes += _ask_about_binds(draft)


def list_shared_volumes(draft: Draft) -> set[str]:
    """Return the volumes that the draft puts on a share of the lab."""
    return {volume.name for volume in _list_network_volumes(draft.stacks)}


def _list_network_volumes(stacks: Mapping[str, ResolvedStack]) -> Iterator[_NetworkVolume]:
    """Yield one for each mount."""
    for service in list_services(stacks):
        for mount in (each for each in service.mounts if each.volume):
            key, stack = mount.volume.removeprefix(f"{service.stack_name}_"), service.stack
            remote = read_remote_volume(key, section(stack.file.data, "volumes", key))
            if remote and remote.export:
                texts = (text for file in stack.sources for text in file.texts_under(("volumes", key)))
                is_literal = not any("$" in each for each in texts) and _can_be_written(remote.export)
                has_tasks = placement.required_node_count(service.model) > 0
                yield _NetworkVolume(mount.volume, remote.export, is_literal, has_tasks)


def _can_be_written(export: Export) -> bool:
    with suppress(ValueError):
        return Export.parse(str(export)) == export
    return False


def _list_entries(volumes: list[_NetworkVolume]) -> Iterator[dict[str, str]]:
    """Yield an entry of `lab.shares` for each outermost export. The volumes below it use the same share."""
    listed: list[Export] = []
    for volume in sorted(volumes, key=lambda each: each.export):
        if not any(each.holds(volume.export) for each in listed):
            listed.append(volume.export)
            yield {"export": str(volume.export)} if volume.is_literal else {"volume": volume.name}


def _ask_about_binds(draft: Draft) -> Iterator[Message]:
    paths = [*filter(is_data_path, list_unpinned_binds(draft.stacks, Path()))]
    if not paths:
        return
    values = {value for stack in draft.stacks.values() for value in stack.variables.values() if value}
    guesses = {_guess_mount_point(each) for each in paths}
    any_value = re.compile("|".join(map(re.escape, values)))
    prefixes = {value[:length] for length in {*map(len, guesses)} for value in values}
    public = sorted(each for each in guesses - prefixes if not (values and any_value.search(each)))
    yield message(
        "Services that can run on any node write to host directories. Are those on shared storage, such as NFS? "
        "If so, list the mount points under `lab`, as in `shares: {example}`. Otherwise each lab node gets its own.",
        example=yaml.safe_dump(
            public or ["/mnt/swarm"], default_flow_style=True, allow_unicode=True, width=1000
        ).strip(),
    )


def _guess_mount_point(path: str) -> str:
    parents = map(str, reversed(PurePosixPath(path).parents))
    return next(
        (each for each in parents if each not in _PARENTS_OF_MOUNT_POINTS and not is_system_directory(each)), path
    )
