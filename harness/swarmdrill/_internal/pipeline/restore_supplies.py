"""Give the machines what a restore needs, such as backup files, bind paths and images. Report these as assumptions,
because after a real disaster the user would have to supply them.

`keep` in drill.yaml lists the paths to which the backup writes. Except in strict mode, the lab saves the files in those
paths and puts them back. The procedure itself has to restore what `data:` lists, so provisioning leaves those paths
empty, and the upload skips a listed bind mount inside a `keep` path.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backups import transfer
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.execution import prerequisites, provisioning


def prepare_machines_for_restore(context: DrillContext) -> list[Message]:
    """Provision the replacement machines. Except in strict mode, also upload the saved backup files (`keep` in
    drill.yaml). Return messages that say what the lab supplied.
    """
    roles, assumptions = context.roles, list[Message]()
    if replacements := [machine for machine in roles.cluster.machines if machine.name in roles.replacement_names]:
        left_empty = ["/"] if context.drill.strict else context.data_tracker.listed_paths()
        provisioning.provision(
            context.request.drill, roles, replacements, stacks=context.request.stacks, excluded_paths=left_empty
        )
        assumptions += _replacement_assumptions(context, [each.name for each in replacements], left_empty)
    if roles.predecessors:  # some replacements have new names and addresses
        context.monitor.start_network_probes()
    return assumptions if context.drill.strict else [*_upload_backup(context), *assumptions]


def _upload_backup(context: DrillContext) -> Iterator[Message]:
    """Upload the last backup's files to the machines on which they are missing or changed. Yield messages that say
    which paths the user must copy off those machines.
    """
    roles, copies, paths = context.roles, context.journal.backups[-1].machine_backups, context.drill.keep
    data_binds = [each.path for each in context.data_tracker.baseline.stores if each.kind == "bind" and each.is_listed]
    data_binds_in_keep = [each for each in data_binds if any(map(PurePosixPath(each).is_relative_to, paths))]
    # Backups are stored under the old names. `predecessors` has the old name and address of each renamed machine.
    old_names = {each.name: roles.predecessors.get(each.name, (each.name, ""))[0] for each in roles.all_machines}

    def upload(machine: Machine) -> Sequence[str]:
        if (copy := copies.get(old_names[machine.name])) is None:
            return ()
        changed = transfer.changed_paths(copy, transfer.list_files(machine, paths), paths, data_binds_in_keep)
        if changed or machine.name in roles.replacement_names:
            transfer.upload(machine, copy, paths, data_binds_in_keep)
        return changed

    machines_by_path = defaultdict[str, list[str]](list)
    for name, changed in sorted(roles.cluster.on_each(upload, roles.all_machines).items()):
        for path in changed:
            machines_by_path[path].append(old_names[name])
    # Paths that were put back on the same machines share one sentence.
    for machines in dict.fromkeys(map(tuple, machines_by_path.values())):
        same_paths = [path for path, each in machines_by_path.items() if tuple(each) == machines]
        if len(same_paths) == 1:
            yield message("assumes that {path} is copied off {machines:,}", path=same_paths[0], machines=machines)
        else:
            yield message("assumes that {paths:,} are copied off {machines:,}", paths=same_paths, machines=machines)


def _replacement_assumptions(
    context: DrillContext, machines: Sequence[str], excluded_paths: Sequence[str]
) -> Iterator[Message]:
    """Say what the lab gave the replacement `machines`: bind paths, images and the drill's own files."""
    drill = context.drill
    binds = prerequisites.supplied_binds(context.request.drill, context.request.stacks, excluded_paths)
    if filled := [entry for entry, has_content in binds.items() if has_content]:
        yield message(
            "assumes that the files of {paths:,} are put back on {machines:,}", paths=filled, machines=machines
        )
    if empty := [entry for entry, has_content in binds.items() if not has_content]:
        yield message("assumes that the paths {paths:,} are created on {machines:,}", paths=empty, machines=machines)
    in_use = (image for image, services in context.data_tracker.baseline.images.items() if services)
    if images := [each for each in in_use if not drill.servers.hosts_image(each)]:
        yield message(
            "assumes that {machines:,} can get these images again: {images:,}", machines=machines, images=images
        )
    if drill.carry:
        yield message(
            "assumes that {machines:,} can get these files again: {files:,}", machines=machines, files=drill.carry
        )
