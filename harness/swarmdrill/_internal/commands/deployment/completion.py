"""Complete a drill with what its `deploy` steps were seen to deploy, as `init` drafts one from stack files."""

from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.databases import list_databases
from swarmdrill._internal.pipeline.monitoring.probe_counts import port_of
from swarmdrill._internal.preflight.procedure_checks import holds_database, list_writable_mounts
from swarmdrill._internal.preflight.uncovered import find_uncovered
from swarmdrill._internal.request.carried_files import PROCEDURE_DIRECTORY
from swarmdrill._internal.request.databases import DatabaseEntry
from swarmdrill._internal.request.declared import DeclaredData, Mount
from swarmdrill._internal.request.deployment import ObservedDeployment, PortAnswer
from swarmdrill._internal.request.drill_file import Data, Drill, LoadedDrill, Probe
from swarmdrill._internal.request.stacks.deployed import load_deployed_stacks
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import list_services

_KEEP_FILES = (".gitkeep", ".keep", ".gitignore")


def complete_drill(drill: LoadedDrill, deployment: ObservedDeployment) -> LoadedDrill:
    """Return the drill with the stacks, and with the stores, databases and ports that it does not mention itself."""
    spec = drill.spec.with_deployment(deployment)
    external = spec.external.model_copy(update={"binds": [*spec.external.binds, *deployment.missing_paths]})
    images = [*dict.fromkeys([*spec.images, *deployment.images])]
    probes = [*spec.probes, *_list_probes(spec, deployment)]
    drill = drill.with_spec(spec.model_copy(update={"external": external, "images": images, "probes": probes}))
    stacks = load_deployed_stacks(drill)
    declared = DeclaredData(drill, stacks)
    stores = _list_stores(declared, stacks)
    additions = {
        "volumes": [*spec.data.volumes, *sorted({mount.name for mount in stores if mount.kind == "volume"})],
        "binds": [*spec.data.binds, *sorted({mount.name for mount in stores if mount.kind == "bind"})],
        "databases": [*spec.data.databases, *_list_databases(declared, stacks)],
    }
    return drill.with_spec(drill.spec.model_copy(update={"data": spec.data.model_copy(update=additions)}))


def _list_probes(spec: Drill, deployment: ObservedDeployment) -> Iterator[Probe]:
    probed = {port_of(probe) for probe in spec.probes if probe.url}
    for port, answer in deployment.ports.items():
        if port not in probed and answer is PortAnswer.HTTP:
            yield Probe(name=f"port {port}", http=f"http://{{node}}:{port}/", status="baseline")
        elif port not in probed and answer is PortAnswer.TCP:
            yield Probe(name=f"port {port}", tcp=f"{{node}}:{port}")


def _list_stores(declared: DeclaredData, stacks: Mapping[str, ResolvedStack]) -> list[Mount]:
    """Return the mounts with data. The preflight check asks the user about those that it leaves out."""
    running = {service.name for service in list_services(stacks) if not service.is_on_demand}
    stores = []
    for mount in find_uncovered(declared).mounts:
        if mount.service in running and not mount.unsupported_reason and not _has_carried_file(mount, declared.drill):
            stores.append(mount)
    return stores


def _has_carried_file(mount: Mount, drill: LoadedDrill) -> bool:
    """Return whether a mount has files of the repository, other than those that only keep a directory in git."""
    paths = (PurePosixPath(PROCEDURE_DIRECTORY, name) for name in drill.carried)
    return any(path.is_relative_to(mount.node_path) and path.name not in _KEEP_FILES for path in paths)


def _list_databases(declared: DeclaredData, stacks: Mapping[str, ResolvedStack]) -> Iterator[DatabaseEntry]:
    """Yield the recognised databases whose service the drill does not list, and whose data it does not exclude."""
    listed = {name for entry in declared.data.databases for name in declared.resolve_services(entry.service)}
    excluded = declared.resolve_stores(*declared.data.exclude) | declared.kept_volumes
    for entry in Data.model_validate({"databases": list_databases(stacks)}).databases:
        mounts = list_writable_mounts(entry.service, declared)
        holders = [mount for mount in mounts if holds_database(mount, entry, declared)] or mounts
        if entry.service not in listed and not all(mount.name in excluded for mount in holders):
            yield entry


def describe_deployment(drill: LoadedDrill) -> Iterator[Message]:
    """Say what the completed drill checks."""
    spec, none = drill.spec, [message("none")]
    assert spec.deployment, "the drill is complete"
    yield message("The deployment has these stacks: {names:,}", names=list(spec.deployment.stacks))
    yield message("  data: {names:,}", names=[*spec.data.volumes, *spec.data.binds] or none)
    yield message("  databases: {names:,}", names=dict.fromkeys(entry.service for entry in spec.data.databases) or none)
    yield message("  probes: {names:,}", names=[probe.name for probe in spec.probes] or none)
