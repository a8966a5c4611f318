"""Rewrite a stack to run in a lab. Each rewrite edits the parsed Compose file (the model) and describes its change.

A stand-in is a stub nginx that replaces a service's real image, and answers on the same ports.
"""

import json
import shlex
from collections.abc import Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass, field

import yaml

from swarmdrill._internal.base.durations import parse_seconds
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY
from swarmdrill._internal.request.compose_file import Adaptation
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.images import ImageSources, Source, canonical_image, pinned_tag
from swarmdrill._internal.request.stacks.needs import is_bound_volume
from swarmdrill._internal.request.stacks.resolved import Model, ResolvedStack, section
from swarmdrill._internal.request.stacks.shares import SharePlan

# A second tag of the built-in nginx, which survives the loading of another `nginx:latest`.
STAND_IN_IMAGE = f"{LOCAL_REGISTRY}/stand-in:latest"
SSH_PORT = 22
_LOCAL_LOG_DRIVERS = ("json-file", "local", "none")
# A stand-in drops these settings: only the real program needs them, and a lab node may be unable to grant them.
_DROPPED_SETTINGS = ("cap_add", "ulimits", "sysctls", "stop_signal", "oom_score_adj")
# Writable for every user, even with a read-only root file system.
_TEMP_PATH = "/dev/shm/stand-in"
# A restart delay of at least this long is taken to be the schedule of a periodic task.
_SCHEDULE_SECONDS = 60
_NOBODY_ID = "65534"
# Keys that Compose format 3.9, the newest that every supported client reads, does not have.
_NEWER_KEYS = ('"start_interval":', '"oom_score_adj":')


@dataclass(frozen=True)
class LabTraits:
    """The properties of a lab that decide how a stack is rewritten and checked."""

    nodes: placement.Nodes
    image_sources: ImageSources
    host_mode_ports: bool = False  # publish every port in host mode
    has_vips: bool = True  # services can have virtual IPs
    is_isolated: bool = False  # cut off from other networks
    is_sealed: bool = False  # isolated, and without an allow-list
    labels_known: bool = True  # false if the drill's steps may label nodes
    shares: SharePlan = field(default_factory=SharePlan)
    host_names: Mapping[str, str] = field(default_factory=dict)  # those that the nodes really get, by lab name


def adapt(name: str, stack: ResolvedStack, lab: LabTraits) -> Adaptation:
    """Apply all rewrites to a copy of the stack, and return it with a description of the changes."""
    model: Model = deepcopy(stack.file.data)
    services_by_change: dict[Message, list[str]] = {}
    stand_ins, host_images, supplied = set[str](), set[str](), set[str]()
    for key, service in model["services"].items():
        image = str(service.get("image", ""))
        source = lab.image_sources.source_of(image)
        changes: list[Message] = []
        if source is Source.STAND_IN:
            stand_ins.add(key)
            changes += _use_stand_in(service)
        elif source is Source.BUILT_IN:
            changes.append(message("the lab's built-in nginx replaces the official image").with_kind(NoteKind.ROUTINE))
        elif source is Source.ARCHIVE and "@" in image:
            service["image"] = image.partition("@")[0]
            changes.append(message("the archived image runs without a check of its digest"))
        # The host supplies the image, except one that is pinned by digest if the nodes can pull it themselves.
        elif source is Source.HOST or (source is Source.REGISTRY and (lab.is_isolated or "@" not in image)):
            host_images.add(canonical_image(image))
            changes += _use_host_image(service, source)
        if source in (Source.ARCHIVE, Source.HOST):
            supplied.add(key)
        if lab.image_sources.use_stand_ins:
            changes += _use_local_logging(service)
        changes += _free_ssh_port(service)
        if lab.host_mode_ports:
            changes += _publish_in_host_mode(service, lab)
        changes += _rewrite_constraints(service, lab)
        for change in changes:
            services_by_change.setdefault(change, []).append(f"{name}_{key}")
    lines = []
    for change, names in services_by_change.items():
        lines.append(message("{names:,}: {change}", names=names, change=change).with_kind(change.kind))
    lines += lab.shares.rewrite_volumes(name, model)
    if lab.image_sources.use_stand_ins:
        lines += _use_local_drivers(model)
    return Adaptation(model, tuple(lines), frozenset(stand_ins), frozenset(host_images), frozenset(supplied))


def render(model: Mapping[str, object], root: str = "") -> str:
    """Return a Compose file that Docker reads as exactly this model. The files that it names are below `root`."""

    def escape_dollars(value: object) -> object:
        if isinstance(value, dict):
            return {key: escape_dollars(each) for key, each in value.items()}
        if isinstance(value, list):
            return [escape_dollars(each) for each in value]
        return value.replace("$", "$$") if isinstance(value, str) else value

    document: Model = deepcopy({key: each for key, each in model.items() if not key.startswith("x-")})
    for each in (*section(document, "secrets").values(), *section(document, "configs").values()):
        if each and each.get("file"):
            each["file"] = root + each["file"]
    for service in document["services"].values():
        if service.get("env_file"):
            service["env_file"] = [root + each for each in service["env_file"]]
    # Old formats reject the model's long syntax, so declare 3.9, or for newer keys "3": the client's newest format.
    document["version"] = "3" if _has_newer_keys(document) else "3.9"
    # Every text is quoted and every other value tagged, so that no YAML version reads one as another type.
    return yaml.safe_dump(escape_dollars(document), default_style='"', sort_keys=False)


def _has_newer_keys(document: Model) -> bool:
    attachments = [section(service, "networks") for service in document["services"].values()]
    return '"driver_opts":' in json.dumps(attachments) or any(key in json.dumps(document) for key in _NEWER_KEYS)


def _use_stand_in(service: Model) -> Iterator[Message]:
    """Make the service an nginx that answers 200 on its TCP ports, or that exits at once if it is a batch job."""
    ports = sorted({port["target"] for port in service.get("ports") or () if port.get("protocol", "tcp") == "tcp"})
    paths = "".join(f"{kind}_temp_path {_TEMP_PATH};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    listen_directives = "".join(f"listen {port};" for port in ports)
    server = f"server {{ {listen_directives} return 200 stand-in; }}" if ports else ""
    # A single process never changes its user or the owner of a file, so it needs no capability.
    config = (
        f"daemon off; master_process off; user root; pid {_TEMP_PATH}.pid; error_log stderr; "
        f"events {{ worker_connections {len(ports) + 256}; }} http {{ access_log off; {paths} {server} }}"
    )
    serve_script = f"echo {shlex.quote(config)} > {_TEMP_PATH}.conf && exec /usr/sbin/nginx -c {_TEMP_PATH}.conf"
    exits_at_once = is_batch_job(service)
    script = "exit 0" if exits_at_once else serve_script
    service.update(image=STAND_IN_IMAGE, entrypoint=["/bin/sh", "-c"], command=[script], healthcheck={"disable": True})
    yield message("a stand-in replaces the image, entrypoint, command and health check")
    if exits_at_once:
        yield message("the stand-in exits 0 at once, like a job or a periodic task")
    dropped = [key for key in _DROPPED_SETTINGS if service.pop(key, None)]
    if section(service, "deploy").pop("resources", None):
        dropped.append("deploy.resources")
    for key in dropped:
        yield message("the stand-in runs without {setting}", setting=key)
    # The names of users and groups exist only in the real image.
    user = str(service.get("user") or "root")
    numeric_user = ":".join(each if each.isdecimal() or each == "root" else _NOBODY_ID for each in user.split(":"))
    if numeric_user != user:
        service["user"] = numeric_user
        yield message("user {old} becomes {new}", old=user, new=numeric_user)


def is_batch_job(service: Model) -> bool:
    """Guess whether a service is a job, or uses a long restart delay as its schedule. Only stand-ins rely on this."""
    policy, health = section(service, "deploy", "restart_policy"), section(service, "healthcheck")
    has_health_check = bool(health) and not health.get("disable") and health.get("test") != ["NONE"]
    is_server = service.get("ports") or service.get("expose") or has_health_check
    restarts_forever = policy.get("condition", "any") == "any" and not policy.get("max_attempts")
    may_be_periodic = restarts_forever and not is_server
    is_periodic = may_be_periodic and (parse_seconds(str(policy.get("delay"))) or 0) >= _SCHEDULE_SECONDS
    return is_periodic or str(section(service, "deploy").get("mode")).endswith("-job")


def _use_host_image(service: Model, source: Source) -> Iterator[Message]:
    if source is Source.HOST:
        yield message("the image comes from this host's Docker, not from a registry").with_kind(NoteKind.ROUTINE)
    if "@" in service.get("image", ""):
        service["image"] = pinned_tag(service["image"])
        yield message("the pinned image runs under a local tag").with_kind(NoteKind.ROUTINE)


def _use_local_logging(service: Model) -> Iterator[Message]:
    driver = section(service, "logging").get("driver")
    if driver and driver not in _LOCAL_LOG_DRIVERS:
        service["logging"] = {"driver": "json-file"}
        yield message("json-file replaces the log driver {driver}", driver=str(driver))


def needs_remote_storage(volume: Model) -> bool:
    """Return whether a volume needs a plugin, a file server or a device."""
    options = section(volume, "driver_opts")
    has_local_options = not options or options.get("type") == "tmpfs" or is_bound_volume(volume)
    return (volume.get("driver") or "local") != "local" or not has_local_options


def _use_local_drivers(model: Model) -> Iterator[Message]:
    for name, volume in section(model, "volumes").items():
        if volume and needs_remote_storage(volume):
            driver = volume.get("driver", "local")
            if driver == "local":  # name the remote storage in the message, such as nfs
                driver = section(volume, "driver_opts").get("type") or "driver_opts"
            volume.update(driver="local", driver_opts={})
            yield message("volume {name}: a local volume replaces {driver}", name=name, driver=str(driver))
    for name, network in section(model, "networks").items():
        driver = network.get("driver") if network else None
        if driver and driver != "overlay":
            network.update(driver="overlay", driver_opts={})
            yield message("network {name}: an overlay replaces {driver}", name=name, driver=str(driver))


def _free_ssh_port(service: Model) -> Iterator[Message]:
    for port in service.get("ports") or ():
        if port.get("published") == SSH_PORT and port.get("protocol", "tcp") == "tcp":
            del port["published"]
            yield message("port 22 is published on a random port, because the node's SSH server uses it")


def _publish_in_host_mode(service: Model, lab: LabTraits) -> Iterator[Message]:
    """Publish the ports in host mode, and adjust the settings that rely on the ingress mesh or a virtual IP."""
    deploy = section(service, "deploy")
    if ingress_ports := [port for port in service.get("ports") or () if port.get("mode") != "host"]:
        for port in ingress_ports:
            port["mode"] = "host"
        yield message("ports are published in host mode").with_kind(None if lab.has_vips else NoteKind.LOAD_BALANCING)
    if any(port.get("published") for port in ingress_ports):
        nodes = len(placement.eligible_nodes(service, lab.nodes) or (() if lab.labels_known else lab.nodes))
        replicas = deploy.get("replicas", 1)
        if 0 < nodes < replicas:  # a node can bind a host port for only one task
            deploy["replicas"] = nodes
            yield message("replicas are reduced from {old} to {new}, one per eligible node", old=replicas, new=nodes)
        if section(deploy, "update_config").get("order") == "start-first":
            deploy["update_config"]["order"] = "stop-first"
            yield message("updates are stop-first, because two tasks cannot share a host port")
    if not lab.has_vips and deploy.get("endpoint_mode") != "dnsrr":
        service["deploy"] = {**deploy, "endpoint_mode": "dnsrr"}
        change = message("DNS round robin replaces the virtual IP, because the kernel has no IPVS")
        yield change.with_kind(NoteKind.LOAD_BALANCING)


def _rewrite_constraints(service: Model, lab: LabTraits) -> Iterator[Message]:
    constraints = section(service, "deploy", "placement").get("constraints") or []
    for number, old in enumerate(constraints):
        new = placement.rewrite_constraint(old, lab.nodes, renamed=lab.host_names)
        if new != old:
            constraints[number] = new
            yield message("the constraint `{old}` becomes `{new}`", old=old, new=new).with_kind(NoteKind.ROUTINE)
