"""Read a Compose file as the services and networks that `docker stack deploy` would create.

This needs neither a Docker client nor the secret and environment files that the stack refers to.
"""

import ipaddress
from collections.abc import Mapping
from pathlib import Path

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import Document, SwarmFacts
from swarmdrill._internal.commands.upgrade.preflight.sources import compose_fields as fields
from swarmdrill._internal.commands.upgrade.preflight.sources.compose_fields import read_fields, read_ports
from swarmdrill._internal.commands.upgrade.preflight.sources.compose_setting import Setting
from swarmdrill._internal.request.compose_file import ComposeFile

_MODES = {"replicated": "Replicated", "global": "Global", "replicated-job": "ReplicatedJob", "global-job": "GlobalJob"}
_API_VERSION = "DOCKER_API_VERSION"


def read_stack(path: Path, variables: Mapping[str, str]) -> SwarmFacts:
    """Read a Compose file, interpolating `variables`. Raises UsageProblem with the position of an invalid value."""
    return describe_stack(ComposeFile(read_yaml(path), variables))


def describe_stack(compose: ComposeFile) -> SwarmFacts:
    """Return the services and networks of a loaded Compose file. Raises UsageProblem as `read_stack` does."""
    file = compose.file
    # A `Setting` is a value in the file. Indexing it with a missing key gives a `Setting` whose value is None.
    root = Setting(compose, file.data if isinstance(file.data, dict) else None, unresolved_settings=set())
    extends = (each["extends"] for each in root["services"].as_mapping().values())
    for setting in (root["include"], *extends):
        if setting.value is not None:
            text = message("Swarm does not support {key}. Pass the merged file that you deploy.", key=setting.path[-1])
            raise file.error_at(setting.path, text)
    services = [_service_document(name, each, root["volumes"]) for name, each in root["services"].as_mapping().items()]
    if not services:
        raise root["services"].invalid_value_error(message("at least one service"))
    attached = {each["Target"] for service in services for each in service["Spec"]["TaskTemplate"]["Networks"]}
    networks = [_network_document(name, root["networks"][name]) for name in sorted(attached)]
    unresolved = sorted(root.unresolved_settings)  # the settings read above that use an unset variable
    mounts = (mount for each in services for mount in each["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"])
    volumes = sorted({each["Source"] for each in mounts if each["Type"] == "volume"})
    return SwarmFacts(
        nodes=(),
        services=services,
        networks=networks,
        source=file.path.name,
        unresolved_settings=unresolved,
        services_with_env_file=[name for name, each in root["services"].as_mapping().items() if each["env_file"].value],
        external_volumes=[name for name in volumes if root["volumes"][name]["external"].value],
    )


def _service_document(name: str, service: Setting, volumes: Setting) -> Document:
    """Return the service as an Engine API object. `read_fields` converts the settings that a `fields` table lists."""
    deploy, placement, logging = service["deploy"], service["deploy"]["placement"], service["logging"]
    constraints = [each.as_text() for each in placement["constraints"].as_sequence()]
    task = {
        "ContainerSpec": _container_document(service, volumes),
        "Resources": read_fields(fields.RESOURCES, service),
        "RestartPolicy": _restart_policy(service),
        "Placement": {**read_fields(fields.PLACEMENT, placement), "Constraints": constraints},
        "LogDriver": {**read_fields(fields.LOG_DRIVER, logging), "Name": logging["driver"].as_text()},
        "Networks": _network_attachments(service["networks"]),
    }
    ports = [port for each in service["ports"].as_sequence() for port in read_ports(each)]
    mode = deploy["mode"].as_choice(*_MODES)
    spec = {
        **read_fields(fields.SERVICE, service),
        "Name": name,
        "Mode": {_MODES[mode]: {"Replicas": deploy["replicas"].as_int(default=1)}},
        "TaskTemplate": task,
        "EndpointSpec": {"Mode": "vip", **read_fields(fields.ENDPOINT, service), "Ports": ports},
    }
    return {"Spec": spec}


def _container_document(service: Setting, volumes: Setting) -> Document:
    container_fields = read_fields(fields.CONTAINER, service)
    other_variables = [each for each in container_fields.get("Env", ()) if not each.startswith(f"{_API_VERSION}=")]
    ulimits = [
        {"Name": name, **read_fields(fields.ULIMIT if isinstance(limit.value, dict) else fields.SINGLE_ULIMIT, limit)}
        for name, limit in service["ulimits"].as_mapping().items()
    ]
    return {
        **container_fields,
        "Image": service["image"].as_text(),
        "Env": sorted([*other_variables, *_api_version_env(service["environment"])]),
        "Mounts": [_mount_document(each, volumes) for each in service["volumes"].as_sequence()],
        "Ulimits": ulimits,
        "OomScoreAdj": service["oom_score_adj"].as_int(),
    }


def _restart_policy(service: Setting) -> Document:
    policy = service["deploy"]["restart_policy"]
    condition = policy["condition"].as_choice("any", "on-failure", "none")
    # The client warns that it ignores `restart`, but uses it if there is no restart_policy.
    if policy.value is None and service["restart"].as_text().startswith("on-failure"):
        condition = "on-failure"
    return {**read_fields(fields.RESTART_POLICY, policy), "Condition": condition}


def _network_attachments(networks: Setting) -> list[Document]:
    if isinstance(networks.value, list):
        attachments: list[Document] = [{"Target": each.as_text()} for each in networks.as_sequence()]
    else:
        named = networks.as_mapping().items()
        attachments = [{**read_fields(fields.ATTACHMENT, each), "Target": name} for name, each in named]
    return attachments or [{"Target": "default"}]


def _variable_name(entry: Setting) -> str:
    """Return the NAME of a NAME=VALUE entry. Either the name or the whole entry can come from a variable."""
    return entry.compose.expand_variables(entry.value).partition("=")[0]


def _api_version_env(environment: Setting) -> list[str]:
    """Return the service's `DOCKER_API_VERSION=VALUE` entry in a list; empty if it has none.

    Like `docker stack deploy`, take a missing or empty value from the user's environment. Unlike other variables,
    this one is recorded in `unresolved_settings` if it is unset.
    """
    if isinstance(environment.value, list):
        entries = [each for each in environment.as_sequence() if _variable_name(each) == _API_VERSION]
        definitions = [(each, each.as_text().partition("=")[2]) for each in entries]  # each setting, with its VALUE
    else:
        definitions = [(each, each.as_text()) for key, each in environment.as_mapping().items() if key == _API_VERSION]
    if not definitions:
        return []
    setting, value = definitions[-1]  # the last definition wins
    value = value or environment.compose.variables.get(_API_VERSION, "")
    is_name_only = setting.value in (None, _API_VERSION)  # `NAME:` in a mapping, or `- NAME` in a list
    if is_name_only and not value:
        environment.unresolved_settings.add(setting.name)
    return [f"{_API_VERSION}={value}"]


def _mount_document(mount: Setting, volumes: Setting) -> Document:
    """Convert an entry of `volumes`, in the long syntax or as `[SOURCE:]TARGET[:FLAGS]`, to a mount of the API."""
    if isinstance(mount.value, dict):
        kind, source, read_only = mount["type"].as_text(), mount["source"].as_text(), mount["read_only"].as_bool()
        extra_fields = read_fields(fields.MOUNT, mount)
        subpath = mount["volume"]["subpath"].as_text()
        no_copy = mount["volume"]["nocopy"].value is True
    else:
        parts = mount.as_text().split(":")
        source, target = parts[:2] if len(parts) > 1 else ("", parts[0])
        flags = parts[-1].split(",") if len(parts) > 2 else []
        subpath = ""
        kind = "bind" if source.startswith(("/", ".", "~")) else "volume"
        read_only, no_copy = "ro" in flags, "nocopy" in flags
        extra_fields = {"Target": target}
        if propagation := [each for each in flags if each.endswith(("private", "shared", "slave"))]:
            extra_fields["BindOptions"] = {"Propagation": propagation[-1]}
    volume = volumes[source]
    driver = {**read_fields(fields.VOLUME_DRIVER, volume), "Name": volume["driver"].as_text()}
    options = {**read_fields(fields.VOLUME, volume), "DriverConfig": driver, "Subpath": subpath, "NoCopy": no_copy}
    return {**extra_fields, "Type": kind, "Source": source, "ReadOnly": read_only, "VolumeOptions": options}


def _network_document(key: str, network: Setting) -> Document:
    if isinstance(network["external"].value, dict) or network["external"].as_bool():
        naming = read_fields(fields.EXTERNAL_NAME, network["external"]) or read_fields(fields.EXTERNAL_NAME, network)
        return {"Id": key, "Name": naming.get("Name", key), "External": True}
    pools = network["ipam"]["config"].as_sequence()
    return {
        **read_fields(fields.NETWORK, network),
        "Id": key,
        "Name": key,
        "Driver": network["driver"].as_text() or "overlay",
        "IPAM": {
            **read_fields(fields.IPAM, network["ipam"]),
            "Config": [{**read_fields(fields.POOL, each), "Subnet": _subnet(each["subnet"])} for each in pools],
        },
    }


def _subnet(subnet: Setting) -> str:
    text = subnet.as_text()
    is_known = text and subnet.name not in subnet.unresolved_settings
    try:
        return str(ipaddress.ip_interface(text)) if is_known else ""
    except ValueError:
        raise subnet.invalid_value_error(message("a subnet such as 10.0.0.0/24")) from None
