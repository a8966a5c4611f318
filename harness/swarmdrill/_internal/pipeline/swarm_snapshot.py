"""Read the layout of a running swarm through a Docker context, with GET requests only."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.api import http_client
from swarmdrill._internal.lab.swarm.api.lists import Document

REQUEST_TIMEOUT_SECONDS = 30
_STACK_LABEL = "com.docker.stack.namespace"


@dataclass(frozen=True)
class NodeSnapshot:
    name: str
    labels: Mapping[str, str]
    address: str = ""
    attributes: Mapping[str, str] = field(default_factory=dict)  # what else a constraint can test, by its key


@dataclass(frozen=True)
class SwarmSnapshot:
    """The layout of a running swarm, which a lab copies. An external object is one that stacks use but none created."""

    managers: tuple[NodeSnapshot, ...]
    workers: tuple[NodeSnapshot, ...]
    engine: str  # the leader's Docker version
    autolock: bool
    stacks: tuple[str, ...]
    ports: tuple[int, ...]  # the published TCP ports
    networks: Mapping[str, bool]  # the external networks, and whether each is attachable
    secrets: tuple[str, ...]  # only external ones
    configs: tuple[str, ...]  # only external ones
    volumes: tuple[str, ...] = ()  # those with the local driver and no options
    network_options: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # for `docker network create`
    other_engines: tuple[str, ...] = ()  # the Docker versions that differ from the leader's
    packages: str = ""  # docker-ce or docker.io on the context's manager; empty for any other build


def query_context(docker: str, context: str, resource: str) -> Any:
    """Send a GET request to a context's engine and return the JSON response. Raises UsageProblem."""
    try:
        answer = http_client.get_by_context(docker, context, resource, timeout=REQUEST_TIMEOUT_SECONDS)
    except (http_client.NoAnswer, OSError) as problem:
        raise UsageProblem(message("context {name}: {problem}", name=context, problem=problem)) from None
    if answer.error:
        raise UsageProblem(message("context {name}: {problem}", name=context, problem=answer.error))
    return answer.document


def read_swarm_snapshot(docker: str, context: str) -> SwarmSnapshot:
    """Read the swarm of a Docker context. Raises UsageProblem if its engine does not answer or is not a manager."""
    get = partial(query_context, docker, context)
    nodes = sorted(get("/nodes"), key=_host_name)
    services = [each for each in get("/services") if _STACK_LABEL in _labels(each)]
    containers = [each["Spec"]["TaskTemplate"].get("ContainerSpec") or {} for each in services]
    leader = next((each for each in nodes if (each.get("ManagerStatus") or {}).get("Leader")), nodes[0])
    networks = get("/networks")
    network_options = [(each["Name"], tuple(_network_options(each))) for each in networks]
    return SwarmSnapshot(
        managers=tuple(_nodes_with_role(nodes, "manager")),
        workers=tuple(_nodes_with_role(nodes, "worker")),
        engine=_engine_version(leader),
        autolock=get("/swarm")["Spec"]["EncryptionConfig"]["AutoLockManagers"],
        stacks=tuple(sorted({_labels(each)[_STACK_LABEL] for each in services})),
        ports=tuple(sorted(set(_published_ports(services)))),
        networks=_external_networks(services, networks),
        secrets=_external_names(containers, "Secret", get("/secrets")),
        configs=_external_names(containers, "Config", get("/configs")),
        volumes=tuple(sorted(set(_local_volumes(services)))),
        network_options={name: options for name, options in network_options if options},
        other_engines=tuple(sorted(set(map(_engine_version, nodes)) - {"", _engine_version(leader)})),
        packages=_read_packages(get("/version")),
    )


def _read_packages(version: Document) -> str:
    """Only Docker's own builds name their platform. Debian's mark the version, and Ubuntu's the commit."""
    if (version.get("Platform") or {}).get("Name") == "Docker Engine - Community":
        return "docker-ce"
    is_distributions = "+dfsg" in version.get("Version", "") or "ubuntu" in version.get("GitCommit", "")
    return "docker.io" if is_distributions else ""


def _engine_version(node: Document) -> str:
    return str((node["Description"].get("Engine") or {}).get("EngineVersion") or "")


def _network_options(network: Document) -> Iterator[str]:
    if network.get("Internal"):
        yield "--internal"
    # Docker encrypts if the key is present, whatever its value.
    if "encrypted" in (network.get("Options") or {}):
        yield "--opt=encrypted"


def _host_name(node: Document) -> str:
    return str(node["Description"].get("Hostname") or node["ID"])


def _labels(document: Document) -> Mapping[str, str]:
    return document["Spec"].get("Labels") or {}


def _nodes_with_role(nodes: Sequence[Document], role: str) -> Iterator[NodeSnapshot]:
    for node in nodes:
        if node["Spec"]["Role"] == role:
            yield NodeSnapshot(_host_name(node), _labels(node), _advertised_address(node), _attributes(node))


def _attributes(node: Document) -> dict[str, str]:
    description = node["Description"]
    platform = description.get("Platform") or {}
    attributes = {
        "node.id": node.get("ID"),
        "node.ip": _advertised_address(node),
        "node.platform.os": platform.get("OS"),
        "node.platform.arch": platform.get("Architecture"),
    }
    for key, value in ((description.get("Engine") or {}).get("Labels") or {}).items():
        attributes[f"engine.labels.{key}"] = value
    return {key: value for key, value in attributes.items() if value}


def _advertised_address(node: Document) -> str:
    """Return a worker's status address, or a manager's Raft address, since its status address may be 0.0.0.0."""
    raft_address = (node.get("ManagerStatus") or {}).get("Addr", "").rpartition(":")[0]
    return str(raft_address or (node.get("Status") or {}).get("Addr", ""))


def _local_volumes(services: Sequence[Document]) -> Iterator[str]:
    """Yield the plain volumes (local driver, no options) of global services and of those with at least one replica."""
    for spec in (each["Spec"] for each in services):
        for mount in (spec["TaskTemplate"].get("ContainerSpec") or {}).get("Mounts") or ():
            driver = (mount.get("VolumeOptions") or {}).get("DriverConfig") or {}
            is_plain = (driver.get("Name") or "local") == "local" and not driver.get("Options")
            has_tasks = "Global" in spec["Mode"] or spec["Mode"].get("Replicated", {}).get("Replicas")
            if mount["Type"] == "volume" and mount.get("Source") and is_plain and has_tasks:
                yield mount["Source"]


def _published_ports(services: Sequence[Document]) -> Iterator[int]:
    for service in services:
        for port in (service["Spec"].get("EndpointSpec") or {}).get("Ports") or ():
            if port["Protocol"] == "tcp" and port.get("PublishedPort"):
                yield port["PublishedPort"]


def _external_networks(services: Sequence[Document], existing: Sequence[Document]) -> Mapping[str, bool]:
    used = {each["Target"] for service in services for each in service["Spec"]["TaskTemplate"].get("Networks") or ()}
    return {
        network["Name"]: bool(network["Attachable"])
        for network in sorted(existing, key=lambda each: str(each["Name"]))
        if network["Id"] in used and network["Scope"] == "swarm" and _STACK_LABEL not in (network["Labels"] or {})
    }


def _external_names(containers: Sequence[Document], kind: str, existing: Sequence[Document]) -> tuple[str, ...]:
    """Return the secrets or configs that services use and that no stack created. `kind` is `Secret` or `Config`."""
    used = {each[f"{kind}ID"] for container in containers for each in container.get(f"{kind}s") or ()}
    external = (each for each in existing if each["ID"] in used and _STACK_LABEL not in _labels(each))
    return tuple(sorted(each["Spec"]["Name"] for each in external))
