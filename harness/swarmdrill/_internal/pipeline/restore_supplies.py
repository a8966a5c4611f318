"""Give the machines what a restore needs, such as backup files, bind paths and images. Report these as assumptions,
because after a real disaster the user would have to supply them.

`keep` in drill.yaml lists the paths to which the backup writes. The lab puts their files back only if the drill says
that production copies them off the nodes. The procedure itself has to restore what `data:` lists, so provisioning
leaves those paths empty, and the upload skips a listed bind mount inside a `keep` path.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.data.locations import paths_held_by, to_node_path, with_server_paths
from swarmdrill._internal.data.share_loss import describe_backups_on
from swarmdrill._internal.execution import prerequisites, provisioning
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.servers.shares import find_share, list_shares, require_own
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline import backup_transfer
from swarmdrill._internal.pipeline.context import DrillContext


def prepare_machines_for_restore(context: DrillContext, *, is_rollback: bool = False) -> list[Message]:
    """Provision the replacement machines, and upload the backup if the drill allows that. Return the assumptions.

    A rollback follows no disaster. It gets the backup because the lab may have rebuilt a node to change its engine.
    """
    roles = context.roles
    assumptions = [*provision_replacements(context), *context.data_tracker.lost_volumes.assumptions]
    if volumes := _list_spared_backups(context, has_lost_nodes=bool(roles.replacement_names)):
        assumptions.append(message("assumes that the disaster spares the backup in {volumes:,}", volumes=volumes))
    assumptions += describe_backups_on(context.data_tracker.lost_shares, context.declared)
    if roles.predecessors:  # some replacements have new names and addresses
        context.monitor.start_network_probes()
    if context.spec.returns_backup or (is_rollback and not context.spec.strict):
        return [*_upload_backup(context), *assumptions]
    context.data_tracker.lost_backups = _find_lost_backups(context)
    return [*_describe_lost_backups(context), *assumptions]


def provision_replacements(context: DrillContext) -> list[Message]:
    """Provision the machines that replace those lost in the disaster, and return the assumptions that this makes."""
    roles = context.roles
    replacements = [machine for machine in roles.cluster.machines if machine.name in roles.replacement_names]
    if not replacements:
        return []
    left_empty = ["/"] if context.spec.strict else context.data_tracker.listed_paths()
    provisioning.provision(
        context.request.drill, roles, replacements, stacks=context.request.stacks, excluded_paths=left_empty
    )
    return [*_replacement_assumptions(context, [machine.name for machine in replacements], left_empty)]


def _find_lost_backups(context: DrillContext) -> dict[str, list[str]]:
    """Return, by `keep` path, the machines on which none of the last backup's files is left."""
    roles, shares = context.roles, list_shares(context.cluster.lab)
    backups, old_names = context.journal.backups[-1].machine_backups, _list_old_names(roles)

    def list_lost_paths(machine: Machine) -> list[str]:
        backup = backups.get(old_names[machine.name])
        if backup is None or not backup.files:
            return []
        paths = paths_held_by(machine, context.spec.keep, shares)
        identities = {file.identity for file in backup.files}
        lost = []
        for path in backup_transfer.changed_paths(backup, backup_transfer.list_files(machine, paths), paths):
            if identities.isdisjoint(file.identity for file in backup_transfer.list_files(machine, [path])):
                lost.append(path)
        return lost

    machines_by_path = defaultdict[str, list[str]](list)
    for name, paths in sorted(roles.cluster.on_each(list_lost_paths, roles.all_machines).items()):
        for path in paths:
            machines_by_path[path].append(old_names[name])
    return dict(machines_by_path)


def _describe_lost_backups(context: DrillContext) -> Iterator[Message]:
    lost_shares = context.data_tracker.lost_shares  # `describe_backups_on` reports the backups on these
    for path, machines in context.data_tracker.lost_backups.items():
        if not find_share(to_node_path(path, lost_shares), lost_shares):
            name = context.request.drill.kept_volumes.get(path, path)
            yield message("the backup in {path} was lost on {machines:,}", path=name, machines=machines)


def _list_old_names(roles: MachineRoles) -> dict[str, str]:
    """Map each machine's name to the one under which its backup is stored. A replacement may have a new name."""
    old_names = {machine.name: machine.name for machine in roles.all_machines}
    return old_names | {new_name: old_name for new_name, (old_name, _address) in roles.predecessors.items()}


def _list_spared_backups(context: DrillContext, *, has_lost_nodes: bool) -> list[str]:
    """Return the destinations that the disaster left alone, although it might have destroyed them."""
    shares, lost_shares = list_shares(context.cluster.lab), context.data_tracker.lost_shares
    volumes = context.request.drill.kept_volumes
    spared = []
    for path in context.spec.keep:
        if share := find_share(to_node_path(path, shares), shares):
            is_spared = bool(lost_shares) and share not in lost_shares
        else:
            is_spared = path in volumes and not has_lost_nodes
        if is_spared:
            spared.append(volumes.get(path, path))
    return sorted(spared)


def _upload_backup(context: DrillContext) -> Iterator[Message]:
    """Upload the last backup's files where they are missing or changed, and yield the assumptions that this makes."""
    roles, keep_paths = context.roles, context.spec.keep
    backups_by_old_name = context.journal.backups[-1].machine_backups
    shares = list_shares(roles.cluster.lab)
    require_own(roles.cluster, shares)
    listed = (each for each in context.data_tracker.baseline.stores if each.is_listed)
    data_binds = with_server_paths([each.path for each in listed if each.kind == "bind" or each.share], shares)
    skipped_binds = [each for each in data_binds if any(map(PurePosixPath(each).is_relative_to, keep_paths))]
    old_names = _list_old_names(roles)

    def upload_and_list_changes(machine: Machine) -> Sequence[str]:
        backup = backups_by_old_name.get(old_names[machine.name])
        if backup is None:
            return ()
        paths = paths_held_by(machine, keep_paths, shares)
        changed = backup_transfer.changed_paths(
            backup, backup_transfer.list_files(machine, paths), paths, skipped_binds
        )
        if changed or machine.name in roles.replacement_names:
            backup_transfer.upload(machine, backup, paths, skipped_binds)
        # `describe_backups_on` reports those on a lost share.
        lost_shares = context.data_tracker.lost_shares
        return [each for each in changed if not find_share(to_node_path(each, shares), lost_shares)]

    machines_by_path = defaultdict[str, list[str]](list)
    for name, changed in sorted(roles.cluster.on_each(upload_and_list_changes, roles.all_machines).items()):
        for path in changed:
            machines_by_path[context.request.drill.kept_volumes.get(path, path)].append(old_names[name])
    # Paths that were put back on the same machines share one sentence.
    paths_by_machines = defaultdict[tuple[str, ...], list[str]](list)
    for path, names in machines_by_path.items():
        paths_by_machines[tuple(names)].append(path)
    for machines, same_paths in paths_by_machines.items():
        if len(same_paths) == 1:
            yield message("assumes that {path} is copied off {machines:,}", path=same_paths[0], machines=machines)
        else:
            yield message("assumes that {paths:,} are copied off {machines:,}", paths=same_paths, machines=machines)


def _replacement_assumptions(
    context: DrillContext, nodes: Sequence[str], excluded_paths: Sequence[str]
) -> Iterator[Message]:
    """Say what the lab gave the replacement `nodes`: bind paths, images and the drill's own files.

    What no disaster can take away is routine: an empty directory, and the files beside the drill file.
    """
    binds = prerequisites.supplied_binds(context.request.drill, context.request.stacks, excluded_paths)
    spared = [each for each in list_shares(context.cluster.lab) if each not in context.data_tracker.lost_shares]
    binds = {entry: has_content for entry, has_content in binds.items() if not find_share(entry, spared)}
    if filled := [entry for entry, has_content in binds.items() if has_content]:
        yield message("assumes that the files of {paths:,} are put back on {machines:,}", paths=filled, machines=nodes)
    empty = [entry for entry, has_content in binds.items() if not has_content]
    empty += [path for path in context.spec.keep_directories if path not in empty and not find_share(path, spared)]
    if empty:
        note = message("assumes that the paths {paths:,} are created on {machines:,}", paths=empty, machines=nodes)
        yield note.with_kind(NoteKind.ROUTINE)
    in_use = (image for image, services in context.data_tracker.baseline.images.items() if services)
    if images := [each for each in in_use if not context.spec.servers.hosts_image(each)]:
        yield message("assumes that {machines:,} can get these images again: {images:,}", machines=nodes, images=images)
    repository = [message("the repository")] if context.spec.deploy else []
    if files := [*repository, *context.spec.carry]:  # the drill's own files
        note = message("assumes that {machines:,} can get these files again: {files:,}", machines=nodes, files=files)
        yield note.with_kind(NoteKind.ROUTINE)
