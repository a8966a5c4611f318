"""`docker stack deploy`, `ls`, `ps` and `rm`."""

from collections.abc import Mapping
from pathlib import Path

import yaml

from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.client import Call, Refused, command
from fakes.simulator.docker.networks import add_network
from fakes.simulator.docker.objects import create_secret_or_config
from fakes.simulator.docker.services import USER_KINDS, add_service, format_tasks, replace_spec
from fakes.simulator.wal import Change

NAMESPACE = "com.docker.stack.namespace"


@command("stack ps")
def list_stack_tasks(call: Call) -> str:
    return format_tasks(
        call, [each for each in call.store.all("service") if each["Spec"]["Labels"].get(NAMESPACE) == call.words[0]]
    )


@command("stack ls")
def list_stacks(call: Call) -> str:
    namespaces = {each["Spec"]["Labels"].get(NAMESPACE) for each in call.store.all("service")} - {None}
    return call.shown({"Name": name} for name in sorted(map(str, namespaces)))


@command("stack deploy")
def deploy(call: Call) -> str:
    """Create or update a Compose file's configs, default network and services."""
    path = Path(call.option("compose-file").strip('"'))
    file, name = yaml.safe_load(path.read_text(encoding="utf-8")), call.words[0]
    if Deviation.DEPLOY_BRINGS_ALL_BACK in call.world.deviations:
        call.change(*_removed(call))
    labels = {NAMESPACE: name}
    configs = {
        each: _config(call, f"{name}_{each}", (path.parent / about["file"]).read_text(encoding="utf-8"), labels)
        for each, about in file.get("configs", {}).items()
    }
    networks = [each["ID"] for each in call.store.all("network") if each["Name"] == f"{name}_default"]
    default = networks[0] if networks else add_network(call, f"{name}_default", "", labels)
    for each, about in file["services"].items():
        mounted = [
            {
                "File": {"Name": one["target"]},
                "ConfigID": configs[one["source"]],
                "ConfigName": f"{name}_{one['source']}",
            }
            for one in about.get("configs", ())
        ]
        container = {"Image": about["image"], "Env": [], "Secrets": [], "Configs": mounted}
        template = {"ContainerSpec": container, "Networks": [{"Target": default}], "ForceUpdate": 0}
        if volumes := about.get("volumes"):
            container["Mounts"] = [_mount(name, one) for one in volumes]
        if policy := about["deploy"].get("restart_policy"):
            template["RestartPolicy"] = {"Condition": policy["condition"]}
        if placement := about["deploy"].get("placement"):
            template["Placement"] = {"Constraints": placement["constraints"]}
        mode = {"Replicated": {"Replicas": about["deploy"]["replicas"]}}
        spec = {"Name": f"{name}_{each}", "Labels": labels, "TaskTemplate": template, "Mode": mode}
        spec["EndpointSpec"] = {"Ports": [_port(one) for one in about.get("ports", ())]}
        if endpoint_mode := about["deploy"].get("endpoint_mode"):
            spec["EndpointSpec"]["Mode"] = endpoint_mode
        existing = [candidate for candidate in call.store.all("service") if candidate["Spec"]["Name"] == spec["Name"]]
        replace_spec(call, existing[0], spec) if existing else add_service(call, spec)
    return ""


def _mount(stack: str, mount: Mapping[str, object]) -> dict[str, object]:
    """Convert a mount in Compose's long syntax."""
    source = mount.get("source", "")
    if source and mount["type"] == "volume":
        source = f"{stack}_{source}"
    return {
        "Type": mount["type"],
        "Source": source,
        "Target": mount["target"],
        "ReadOnly": bool(mount.get("read_only")),
    }


def _port(port: Mapping[str, object]) -> dict[str, object]:
    """Convert a port in Compose's long syntax."""
    mode = port.get("mode", "ingress")
    return {"Protocol": "tcp", "PublishedPort": port["published"], "TargetPort": port["target"], "PublishMode": mode}


def _config(call: Call, name: str, text: str, labels: Mapping[str, str]) -> str:
    """Create a stack's config if it is missing, and return its id. An existing config's content cannot change."""
    there = [each["ID"] for each in call.store.all("config") if each["Spec"]["Name"] == name]
    if not there:
        return create_secret_or_config(call, "config", name, text, labels)
    if call.store.get("content", there[0]) != {"Text": text}:
        if Deviation.CONFIGS_CAN_CHANGE not in call.world.deviations:
            raise Refused("rpc error: code = InvalidArgument desc = only updates to Labels are allowed")
        call.change(("content", there[0], {"Text": text}))
    return str(there[0])


def _removed(call: Call) -> list[Change]:
    """Return the changes that recreate every removed object that belonged to no stack."""
    there = {(kind, each["Spec"]["Name"]) for kind in USER_KINDS for each in call.store.all(kind)}
    return [
        (kind, id_, document)
        for (kind, id_), document in call.world.made.items()
        if NAMESPACE not in document.get("Labels", {}) | document.get("Spec", {}).get("Labels", {})
        and (kind, document.get("Spec", {}).get("Name")) not in there
    ]


@command("stack rm")
def remove_stack(call: Call) -> str:
    labels = {"service": lambda each: each["Spec"]["Labels"], "network": lambda each: each["Labels"]}
    for kind in ("service", "config", "network"):
        for each in call.store.all(kind):
            if labels.get(kind, labels["service"])(each).get(NAMESPACE) == call.words[0]:
                call.change((kind, each["ID"], None))
    return ""
