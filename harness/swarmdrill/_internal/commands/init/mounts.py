"""Tell from its names and options what a mount probably holds: data, backups, configuration or the node's system."""

import re
from pathlib import Path

from swarmdrill._internal.commands.init.draft import Draft, is_data_path
from swarmdrill._internal.request.backup_services.recognition import BACKUP_WORD
from swarmdrill._internal.request.declared import why_bind_unsupported
from swarmdrill._internal.request.stacks import binds
from swarmdrill._internal.request.stacks.stack_service import NodeMount, list_services

_CONFIGURATION = re.compile("/(etc/|usr/local/(etc|bin)|docker-entrypoint).*")
_BACKUP_PLACE = re.compile(f"{BACKUP_WORD.pattern}|restic|borg|restore", re.I)


def name_of(mount: NodeMount) -> str:
    return mount.volume or binds.path_to_entry(str(mount.path), Path())


def is_in_project(mount: NodeMount) -> bool:
    return not mount.volume and mount.path.is_relative_to(Path.cwd())


def is_storage(mount: NodeMount) -> bool:
    return bool(mount.volume) or not why_bind_unsupported(str(mount.path))


def may_hold_data(mount: NodeMount) -> bool:
    """Return whether a draft lists a mount as data. It leaves a writable one that seems to be none to the user."""
    if mount.volume:
        return True
    if is_in_project(mount):
        is_file = not binds.bind_entry(str(mount.path), str(mount.target), Path()).endswith("/")
        is_database = mount.path.suffix in (".db", ".sqlite", ".sqlite3")
        return not (mount.read_only or _CONFIGURATION.fullmatch(str(mount.target)) or (is_file and not is_database))
    return is_data_path(str(mount.path))


def is_configuration(mount: NodeMount) -> bool:
    """Return whether a mount from the project cannot be the application's data, so that a draft may exclude it.

    No name shows that: applications write certificates into /etc/traefik/acme.json, and peers into wg0.conf.
    """
    return mount.read_only


def is_for_backups(mount: NodeMount) -> bool:
    """Return whether the last part of its source or its target is named like a place for backups."""
    source = mount.volume.partition("_")[2] or mount.path.name
    return bool(_BACKUP_PLACE.search(f"{source} {mount.target.name}"))


def is_among_backups(mount: NodeMount) -> bool:
    """Return whether any part of its source is named like a place for backups, as in /srv/backups/shop."""
    return bool(_BACKUP_PLACE.search(mount.volume.partition("_")[2] or name_of(mount)))


def list_data_entries(draft: Draft) -> dict[str, list[NodeMount]]:
    """Return the draft's entries of `data.volumes` and `data.binds`, each with the mounts that use it."""
    by_source: dict[str, list[NodeMount]] = {}
    for service in list_services(draft.stacks):
        for mount in () if service.is_on_demand else service.mounts:
            by_source.setdefault(mount.volume or str(mount.path), []).append(mount)
    data = draft.sections["data"]
    volumes = {entry: by_source.get(entry, []) for entry in data.get("volumes", ())}
    return volumes | {entry: by_source.get(str(draft.path_of(entry)), []) for entry in data.get("binds", ())}


def list_job_binds(draft: Draft) -> dict[str, list[NodeMount]]:
    """Return the entries of the bind mounts that are not listed as data, and that only services on demand write to."""
    services = list_services(draft.stacks)
    taken = {mount.path for service in services if not service.is_on_demand for mount in service.mounts}
    taken.update(map(draft.path_of, draft.sections["data"].get("binds", ())))
    job_mounts = [mount for service in services for mount in service.mounts if mount.path not in taken]
    uses_by_entry = {}
    for entry in draft.sections.get("external", {}).get("binds", ()):
        uses = [mount for mount in job_mounts if not mount.volume and mount.path == draft.path_of(entry)]
        if any(is_storage(mount) and not mount.read_only for mount in uses):
            uses_by_entry[entry.rstrip("/")] = uses
    return uses_by_entry


def list_backup_entries(draft: Draft) -> list[str]:
    """Return those entries that are named like a place for backups."""
    entries = list_data_entries(draft).items()
    return [entry for entry, uses in entries if any(map(may_hold_data, uses)) and all(map(is_for_backups, uses))]
