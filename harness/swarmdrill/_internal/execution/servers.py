"""Run the registry, SFTP and S3 servers of drill.yaml on the lab's client machine, which no disaster destroys."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.execution.network_mounts import find_mount_failure
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.machines.plan import CLIENT_OCTET
from swarmdrill._internal.lab.servers import names, s3, sftp, units
from swarmdrill._internal.lab.servers.registry import Registry
from swarmdrill._internal.lab.servers.shares import has_common_directory, list_shares
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Disaster, Drill, LoadedDrill
from swarmdrill._internal.request.stacks.images import canonical_image

_SERVERS_STARTED_MARKER = "servers-started"  # a file in the lab's directory
# The AWS CLI reads AWS_ENDPOINT_URL from 2.13 on. Debian 12 has 2.9.
_SUITES_WITH_OLD_AWS_CLI = ("bullseye", "bookworm")
# An env file's values for these describe production's hosts, so steps keep those of the lab's machines.
_MACHINE_VARIABLES = {
    *("HOME", "PATH", "PWD", "UID", "EUID"),
    *("DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_CERT_PATH", "DOCKER_TLS_VERIFY"),
}


def step_variables(drill: Drill) -> dict[str, str]:
    """Return the environment of the drill's steps, with defaults for S3 clients if the drill has an S3 server."""
    from_file = {name: value for name, value in drill.env_file_variables.items() if name not in _MACHINE_VARIABLES}
    variables = from_file | drill.variables
    if not drill.servers.s3:
        return variables
    return {
        "AWS_ENDPOINT_URL": drill.servers.s3.endpoint,
        "AWS_ACCESS_KEY_ID": s3.DEFAULT_ACCESS_KEY,
        "AWS_SECRET_ACCESS_KEY": s3.DEFAULT_SECRET_KEY,
        "AWS_DEFAULT_REGION": "us-east-1",
        # The AWS CLI has its own authorities. It also reads AWS_CA_BUNDLE, but with that, Debian's rclone cannot start.
        "REQUESTS_CA_BUNDLE": names.CA_BUNDLE,
        **variables,
    }


def registry_of(drill: Drill, client: Machine) -> Registry | None:
    return Registry(client, drill.servers.registry.host) if drill.servers.registry else None


def hosted_images(drill: Drill, stacks: Mapping[str, ComposeFile]) -> list[str]:
    """Return the names of the stacks' images that nodes pull from the lab's registry."""
    models = (stack.adaptation.model or stack.file.data for stack in stacks.values())  # as the lab deploys them
    images = {str(service.get("image")) for model in models for service in model["services"].values()}
    return sorted({canonical_image(each) for each in images if drill.servers.hosts_image(each)})


def find_server_errors(drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    """Yield an error for each setting that would keep the servers or the disaster `registry-lost` from working."""
    spec = drill.spec
    has_all_stacks = spec.has_all_stacks(stacks)  # a stack that is not loaded may use the registry
    if Disaster.REGISTRY_LOST in spec.disasters and has_all_stacks and not hosted_images(spec, stacks):
        text = message("registry-lost needs servers.registry, and a service that runs a tagged image from that host")
        yield drill.file.error_at(("disasters",), text).message
    allowed_hosts = {each.partition(":")[0] for each in spec.lab.allow}
    for kind, (name, _port) in spec.servers.endpoints.items():
        if name in allowed_hosts:
            why = message("{name} is also in lab.allow, which leads to the real server. Remove one of them.", name=name)
            yield drill.file.error_at(("servers", kind), why).message
    if spec.servers.endpoints:
        try:
            packages.require_apt()
        except UsageProblem:
            text = message("Lab servers need apt with a Debian mirror on this host.")
            yield drill.file.error_at(("servers",), text).message
    if spec.servers.s3:
        try:
            s3.require_available()
        except UsageProblem as problem:
            yield drill.file.error_at(("servers", "s3"), problem.message).message


def provide_servers(drill: Drill, roles: MachineRoles, machines: Sequence[Machine]) -> None:
    """Configure the machines to reach the servers. If the client is among them, start the servers. Raises LabBroken."""
    servers, client = drill.servers, roles.client
    hosts = sorted({name for name, _port in servers.endpoints.values()})
    subnet, _, _ = client.address.rpartition(".")
    # Each server name gets a further address on the client, numbered on from the client's own.
    addresses = {name: f"{subnet}.{octet}" for octet, name in enumerate(hosts, CLIENT_OCTET + 1)}
    if not addresses:
        return
    if servers.s3:
        s3_address = addresses[servers.endpoints["s3"][0]]
        for name in s3.list_host_names(servers.s3.endpoint):
            if not any(allowed.partition(":")[0] == name for allowed in drill.lab.allow):
                addresses.setdefault(name, s3_address)
    if client in machines and not (roles.cluster.lab.directory / _SERVERS_STARTED_MARKER).exists():
        with trace.phase("start the lab's servers: {names:,}", names=hosts):
            _start_servers(drill, roles, addresses)

    def configure(machine: Machine) -> None:
        if machine != client:
            names.configure_name_and_trust(client, machine, addresses)
            names.use_dns(client, machine)
        if registry := registry_of(drill, client):
            registry.trust_on_node(machine)
        if servers.sftp:
            sftp.configure_ssh_client(client, machine, *servers.endpoints["sftp"], servers.sftp.user)

    roles.cluster.on_each(configure, machines)


def _start_servers(drill: Drill, roles: MachineRoles, addresses: Mapping[str, str]) -> None:
    servers, client, lab = drill.servers, roles.client, roles.cluster.lab
    address_by_kind = {kind: addresses[name] for kind, (name, _port) in servers.endpoints.items()}
    for address in dict.fromkeys(addresses.values()):
        names.add_address(client, address)
    names.issue_certificate(client, addresses)
    names.configure_name_and_trust(client, client, addresses)
    names.start_dns(lab, client, addresses)
    if registry := registry_of(drill, client):
        registry.start(lab, address_by_kind["registry"])
    if servers.sftp:
        sftp.start(client, address_by_kind["sftp"], servers.sftp.port, servers.sftp.user, servers.sftp.directories)
    if servers.s3:
        s3.start(client, address_by_kind["s3"], servers.s3.endpoint, servers.s3.buckets)
    (lab.directory / _SERVERS_STARTED_MARKER).touch()


def read_server_failures(cluster: Cluster) -> tuple[Message, ...]:
    if cluster.client_machine is None:
        return ()
    has_nfs_server = list_shares(cluster.lab) and not has_common_directory(cluster.lab)
    if not has_nfs_server and not (cluster.lab.directory / _SERVERS_STARTED_MARKER).exists():
        return ()
    return tuple(units.find_server_failures(cluster.client_machine))


@contextmanager
def attribute_errors_to_failed_servers(cluster: Cluster) -> Iterator[None]:
    """Convert a UsageProblem in the block, such as a failed `prepare` step, to LabBroken if a lab server failed."""
    try:
        yield
    except UsageProblem as problem:
        if failed := (*read_server_failures(cluster), *find_mount_failure(cluster, [str(problem)])):
            raise LabBroken(join_messages(failed)) from problem
        raise


def find_old_aws_cli(drill: Drill, engine: str) -> Iterator[Message]:
    """Yield a warning if the drill installs an AWS CLI that does not find the lab's S3 server by itself."""
    s3 = drill.servers.s3
    if not s3 or "awscli" not in (*drill.lab.packages, *drill.client.packages):
        return
    if (suite := releases.find_release(engine).suite) in _SUITES_WITH_OLD_AWS_CLI:
        yield message(
            "These nodes run Debian {suite}, whose AWS CLI ignores AWS_ENDPOINT_URL. Unless your commands pass "
            "--endpoint-url={endpoint}, they contact AWS instead of the lab's S3 server.",
            suite=suite,
            endpoint=s3.endpoint,
        )
