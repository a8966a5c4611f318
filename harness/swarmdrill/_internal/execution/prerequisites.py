"""Give a lab what the stacks and the procedure expect to find: packages, images, bind paths and external objects."""

import io
import shlex
import tarfile
from base64 import b64encode
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.file_transfer import send_files
from swarmdrill._internal.execution.images.loading import (
    LOAD_PURPOSE,
    collect_archives,
    load_archive,
    needs_built_in_copy,
    tag_built_in_copy,
)
from swarmdrill._internal.execution.placeholders import make_up_object
from swarmdrill._internal.execution.supplied_images import tag_aliases
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.servers.shares import file_server, find_share, list_shares, require_own
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill
from swarmdrill._internal.request.stacks.binds import Bind, looks_like_file, read_bind
from swarmdrill._internal.request.stacks.loading import interpolated_externals, interpolated_nodes
from swarmdrill._internal.request.stacks.needs import find_needs
from swarmdrill._internal.request.stacks.placement import EMULATED_LABEL_PREFIX
from swarmdrill._internal.request.stacks.resolved import ResolvedStack, section
from swarmdrill._internal.request.stacks.shares import SharedVolume, plan_shares

LOAD_SECONDS = 300
_DEB_DIR = "/var/cache/swarmdrill-tools"


def pack_files(files: Iterable[tuple[Path, str]]) -> str:
    """Return a base64 tar of (path, name in archive) pairs. Links are followed.

    It stays in memory, which suits secrets. Use `send_files` for anything that may be large.
    """
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as archive:
        for path, name in files:
            archive.add(path, arcname=name.lstrip("/"))
    return b64encode(packed.getvalue()).decode()


def unpack_files(machine: Machine, encoded_archive: str, directory: str) -> None:
    """Extract the result of `pack_files` on a machine. Modes and times are kept, and root owns the files."""
    line = f"mkdir -p {directory}; base64 --decode | tar --extract --no-same-owner --directory={directory}"
    machine.shell.quietly(line, encoded_archive, timeout=LOAD_SECONDS)


def install_packages(names: Sequence[str], cluster: Cluster, nodes: Sequence[Machine]) -> None:
    """Download Debian packages on the host and install them on the nodes. Raises UsageProblem for an unknown one."""
    plan = cluster.lab.plan()
    engines = {node.name: releases.find_release(node.engine or plan.engine) for node in plan.nodes}
    debs_by_node: dict[str, Sequence[Path]] = {}

    def install(node: Machine) -> None:
        if debs := debs_by_node[node.name]:
            send_files(((deb, deb.name) for deb in debs), _DEB_DIR, cluster, [node])
            line = f"DEBIAN_FRONTEND=noninteractive apt-get install --yes {_DEB_DIR}/*.deb && rm -r {_DEB_DIR}"
            node.run(line, timeout=LOAD_SECONDS)

    with trace.phase("install the packages {names:,}", names=names):
        dpkg_statuses = cluster.on_each(lambda node: node.shell.quietly("cat /var/lib/dpkg/status"), nodes)
        for name, dpkg_status in dpkg_statuses.items():
            debs_by_node[name] = packages.download_tool_packages(engines[name], names, dpkg_status)
        cluster.on_each(install, nodes)


def _binds_by_entry(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], excluded_paths: Sequence[str]
) -> dict[str, Bind]:
    """Return a `Bind` per `external.binds` entry, with `excluded_paths` removed from its `content`.

    `content` lists the local paths to copy: the bind's own path first and then, for a directory, everything below it.
    It is empty if there is nothing to copy, as for a path outside the project.
    """
    binds = {}
    # A store that the drill excludes gets its files even inside a listed one, because no restore has to bring them.
    declared = DeclaredData(drill, stacks)
    excluded_stores = declared.excluded_stores
    supplied = [mount.node_path for mount in declared.mounts if mount.name in excluded_stores]
    is_excluded = {} if drill.spec.strict else {Path(path): False for path in supplied if path}
    is_excluded |= {Path(path): True for path in excluded_paths}
    for entry in interpolated_externals(drill.spec, stacks).binds:
        bind = read_bind(entry, drill.directory)
        excluded = {path for path in bind.content if _look_up_innermost(path, is_excluded)}
        if bind.is_directory:  # the directory itself is always copied, even if everything in it is excluded
            excluded.discard(bind.path)
        content = tuple(path for path in bind.content if path not in excluded)
        is_excluded_file = bool(bind.content) and not content  # a file bind whose only file is excluded
        if not is_excluded_file:  # a bind that never had content is kept, and created empty
            binds[entry] = replace(bind, content=content)
    return binds


def _look_up_innermost(path: Path, flags: Mapping[Path, bool]) -> bool:
    return next((flags[place] for place in (path, *path.parents) if place in flags), False)


def supplied_binds(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], excluded_paths: Sequence[str]
) -> dict[str, bool]:
    """Return each `external.binds` entry that `create_binds` creates, and whether it also gets files."""
    binds = _binds_by_entry(drill, stacks, excluded_paths)
    # The first path in a directory's `content` is the directory itself, so it gets files only if there are more.
    return {entry: len(bind.content) > (1 if bind.is_directory else 0) for entry, bind in binds.items()}


def create_binds(
    drill: LoadedDrill,
    stacks: Mapping[str, ComposeFile],
    cluster: Cluster,
    nodes: Sequence[Machine],
    excluded_paths: Sequence[str] = (),  # the project's files at or below these paths are not copied
) -> None:
    """Create the source paths of bind mounts. Empty ones are writable for every user; existing ones are kept."""
    binds = [*_binds_by_entry(drill, stacks, excluded_paths).values()]
    _share_root_mount(stacks.values(), cluster, nodes)
    plan = plan_shares(drill.spec, stacks)
    binds += [Bind(Path(each.path), is_directory=True) for each in plan.volumes]
    shared = [each for each in binds if find_share(str(each.path), plan.shares)]
    _create_paths(drill, [each for each in binds if each not in shared], cluster, nodes)
    if shared:  # a share outlives its nodes, so the project's files must not replace what it has
        require_own(cluster, list_shares(cluster.lab))
        client = file_server(cluster)
        new = [each for each in shared if not (each.content and _has_files(client, each.path))]
        _create_paths(drill, new, cluster, [client])


def create_missing_binds(
    drill: LoadedDrill, stack: ResolvedStack, cluster: Cluster, volume_paths: Sequence[str]
) -> list[str]:
    """Create the sources of a stack's bind mounts that no node has, and return their entries for `external.binds`.

    The `volume_paths` become directories on each node, in place of the shares that this lab lacks.
    """
    needs = {need.name: need for need in find_needs({"": stack}) if need.kind == "binds" and "{{" not in need.name}
    list_existing = 'while IFS= read -r path; do [ ! -e "$path" ] || printf "%s\\n" "$path"; done'
    paths = "".join(f"{path}\n" for path in needs)
    existing = cluster.on_each(lambda node: node.shell.quietly(list_existing, paths), cluster.machines) if needs else {}
    entries = []
    for path in sorted(needs.keys() - {line for output in existing.values() for line in output.splitlines()}):
        entries.append(path if looks_like_file(path, needs[path].mount_target) else f"{path}/")
    binds = [Bind(Path(entry), is_directory=entry.endswith("/")) for entry in entries]
    binds += [Bind(Path(path), is_directory=True) for path in volume_paths]
    _create_paths(drill, binds, cluster, cluster.machines)
    _share_root_mount([stack], cluster, cluster.machines)
    return entries


def _share_root_mount(stacks: Iterable[ComposeFile], cluster: Cluster, nodes: Sequence[Machine]) -> None:
    """Propagation needs a shared root mount. systemd makes it one on a real host, but not in a container."""
    services = (service for stack in stacks for service in stack.services.values())
    mounts = (mount for service in services for mount in service.get("volumes") or ())
    if any(section(mount, "bind").get("propagation") for mount in mounts):
        cluster.on_each(lambda node: node.run("mount --make-shared /"), nodes)


def _has_files(machine: Machine, path: Path) -> bool:
    return bool(machine.shell.quietly(f"find {shlex.quote(str(path))} ! -type d -printf found -quit || true"))


def _create_paths(drill: LoadedDrill, binds: Sequence[Bind], cluster: Cluster, nodes: Sequence[Machine]) -> None:
    if not binds:
        return
    names_in_archive = {path: str(path) for bind in binds for path in bind.content}  # each gets the same path on a node
    send_files(names_in_archive.items(), "/", cluster, nodes, follow_links=False)
    lines = ["set -e"]  # a script that creates the paths which the archive lacks; `rm` removes a dangling link
    for bind in sorted(binds, key=lambda each: each.path):
        path = shlex.quote(str(bind.path))
        options = "-d -m 777" if bind.is_directory else "-D -m 666 /dev/null"  # an empty directory or file
        lines.append(f"[ -e {path} ] || {{ rm -f {path}; install {options} {path}; }}")

    def create(node: Machine) -> None:
        result = node.run("\n".join(lines), check=False)
        if result.exit_status:
            text = message("{name}: {why}", name=node, why=result.stderr.strip())
            raise drill.file.error_at(("external", "binds"), text)

    cluster.on_each(create, nodes)


def load_images_and_volumes(
    drill: LoadedDrill,
    stacks: Mapping[str, ComposeFile],
    cluster: Cluster,
    nodes: Sequence[Machine],
    publisher: Machine | None = None,
    loaded_images: Collection[str] = (),  # names of images and paths of archives that the nodes already have
) -> None:
    """Load the images and create the external volumes on each node. Raises UsageProblem if Docker refuses one.

    Images that nodes pull from the lab's registry are loaded only on `publisher`, from which the caller then pushes
    them. Without a `publisher`, they are skipped: an earlier call has supplied them.
    """
    archives = collect_archives(drill, stacks, cluster.lab, loaded_images)
    # A stand-in is a service that runs the lab's built-in image in place of its own.
    has_stand_ins = any(stack.adaptation.stand_ins for stack in stacks.values())
    external = interpolated_externals(drill.spec, stacks).volumes
    shared = {each.name: each for each in plan_shares(drill.spec, stacks).volumes if each.name in external}

    def load(node: Machine) -> None:
        # A node that may pull boots without the built-in image, which stand-ins need.
        if has_stand_ins and cluster.lab.plan().registry:
            node.run("load-workload", why=LOAD_PURPOSE, timeout=LOAD_SECONDS)  # loads WORKLOAD_IMAGE
        if needs_built_in_copy(stacks, cluster.lab):
            tag_built_in_copy(node)
        for archive in archives:
            if node == publisher or not archive.is_for_lab_registry:
                load_archive(archive, node, cluster.lab)
        tag_aliases(stacks, node)
        create_shared_volumes(shared.values(), node)
        for name in (each for each in external if each not in shared):
            _run_docker(node, "volume", "create", "--", name)

    cluster.on_each(load, nodes)


def create_shared_volumes(volumes: Iterable[SharedVolume], node: Machine) -> None:
    """Create the volumes in advance. Docker then ignores the file server that a service's mount names."""
    for volume in volumes:
        options = (f"--opt={key}={value}" for key, value in volume.driver_opts.items())
        _run_docker(node, "volume", "create", *options, "--", volume.name)


def create_external_objects(drill: Drill, stacks: Mapping[str, ComposeFile], manager: Machine) -> None:
    """Label the nodes, and create external networks, secrets and configs. Raises UsageProblem if Docker refuses one."""
    external = interpolated_externals(drill, stacks)
    for name, node in interpolated_nodes(drill, stacks).items():
        # A lab cannot set a node's attributes, so labels stand in for them.
        attribute_labels = {EMULATED_LABEL_PREFIX + key: value for key, value in node.attributes.items()}
        if labels := node.labels | attribute_labels:
            options = (f"--label-add={key}={value}" for key, value in labels.items())
            _run_docker(manager, "node", "update", *options, manager.host_names.host_name(name))
    for name in dict.fromkeys(external.networks):  # without duplicates
        _run_docker(manager, "network", "create", "--driver=overlay", "--attachable", "--", name)
    for kind, names in (("secret", external.secrets), ("config", external.configs)):
        for name in dict.fromkeys(names):
            _run_docker(manager, kind, "create", "--", name, "-", stdin=make_up_object(name))


def _run_docker(node: Machine, *argv: str, stdin: str = "") -> None:
    why = message("create the stack's external resources")
    reply = node.engine.typed(shlex.join(argv), why=why, stdin=stdin)  # runs `docker ...` in the node's shell
    if not reply.succeeded:
        raise UsageProblem(message("{name}: {why}", name=shlex.join(["docker", *argv]), why=reply.text))
