"""Adapt the spec of a service restored from a backup so that it can run in the lab."""

from collections.abc import Collection, Iterator, Mapping
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.commands.upgrade.preflight.facts import Document, constraints, lookup, satisfies_constraints
from swarmdrill._internal.commands.upgrade.restored.plan import is_active
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.request.stacks.constraints import LABEL_PREFIX, ROLE, Constraint

Spec = dict[str, Any]
# The ports of the nodes' SSH server and of the probe service (workload/probe.yaml).
_RESERVED_PORTS = (22, 29999)
_LOCAL_LOG_DRIVERS = ("json-file", "local", "journald", "none")
# A restart delay this long marks a periodic job, which has no running task most of the time.
_PERIODIC_JOB_DELAY_NS = 60 * 10**9
_UPDATE_ALL_AT_ONCE = {"Parallelism": 0, "FailureAction": "continue", "Order": "stop-first"}


@dataclass(frozen=True)
class LabResources:
    """The lab's resources for services. `nodes` maps each lab machine to the backed-up node that it stands in for."""

    nodes: Mapping[str, Document]
    images: Collection[str] = ()
    bind_paths: Collection[str] = ()
    network_ids: Collection[str] = ()

    def eligible_machines(self, service: Document) -> list[str]:
        nodes = self.nodes.items()
        return [name for name, node in nodes if is_active(node) and satisfies_constraints(node, constraints(service))]


def image_name(service: Document) -> str:
    """Return a service's image without its digest, which `docker load` does not restore."""
    return str(lookup(service, "Spec.TaskTemplate.ContainerSpec.Image") or "").partition("@")[0]


def always_restarts(service: Document) -> bool:
    policy = lookup(service, "Spec.TaskTemplate.RestartPolicy") or {}
    return policy.get("Condition", "any") == "any" and not policy.get("MaxAttempts")


def skip_reason(service: Document, lab: LabResources, *, was_active: bool) -> Message:
    """Say why the lab does not run a service; empty if it does. `was_active` means it had a task at backup time."""
    mode = service["Spec"]["Mode"]
    if not image_name(service):
        return message("it runs a plugin")
    if not mode.keys() & {"Replicated", "Global"}:
        return message("it is a job")
    if lookup(mode, "Replicated.Replicas") == 0 or not (was_active or always_restarts(service)):
        return message("it had no running task at backup time")
    if (lookup(service, "Spec.TaskTemplate.RestartPolicy.Delay") or 0) >= _PERIODIC_JOB_DELAY_NS:
        return message("its restart delay is a minute or more")
    return NO_MESSAGE if lab.eligible_machines(service) else message("no lab node satisfies its constraints")


def spec_without_tasks(service: Document) -> Spec:
    """Return a spec that starts no task. Its other settings stay, and are compared after the upgrade."""
    spec: Spec = deepcopy(service["Spec"])
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"]["Replicas"] = 0
    else:
        spec["TaskTemplate"].setdefault("Placement", {})["Constraints"] = ["node.id==none"]  # no node matches this
    _drop_reserved_ports(spec)
    return spec


def adapt_spec(service: Document, lab: LabResources) -> tuple[Spec, list[Message]]:
    """Return a spec for the lab that restarts all tasks, and notes on what was dropped, without any secret values."""
    spec: Spec = deepcopy(service["Spec"])
    task = spec["TaskTemplate"]
    spec["UpdateConfig"] = dict(_UPDATE_ALL_AT_ONCE)
    task["ForceUpdate"] = task.get("ForceUpdate", 0) + 1  # a changed counter makes Swarm replace every task
    notes = [*_translate_placement(spec, service, lab), *_drop_unavailable(spec, lab)]
    if image_name(service) in lab.images:
        task["ContainerSpec"]["Image"] = image_name(service)
    else:
        _use_stand_in_image(task["ContainerSpec"])
        notes.append(message("images and health checks (a stand-in ran; supply them with --images)"))
    return spec, notes


def _translate_placement(spec: Spec, service: Document, lab: LabResources) -> Iterator[Message]:
    """Keep constraints on node labels and roles. Turn others, such as node ids, into exclusions of lab machines."""
    placement = spec["TaskTemplate"].setdefault("Placement", {})
    eligible = lab.eligible_machines(service)  # those whose original node was active and met all constraints
    portable = [each for each in constraints(service) if Constraint.parse(each).key.startswith((LABEL_PREFIX, ROLE))]
    allowed_by_portable = (name for name, node in lab.nodes.items() if satisfies_constraints(node, portable))
    excluded = [name for name in allowed_by_portable if name not in eligible]
    placement["Constraints"] = [*portable, *(f"node.hostname!={name}" for name in excluded)]
    placement.pop("Platforms", None)
    if (lookup(spec, "Mode.Replicated.Replicas") or 0) > len(eligible):
        spec["Mode"]["Replicated"]["Replicas"] = len(eligible)
        yield message("replicas beyond one for each eligible node")


def _drop_unavailable(spec: Spec, lab: LabResources) -> Iterator[Message]:
    """Remove the settings that the lab cannot provide from `spec`, and yield a note on each kind."""
    task = spec["TaskTemplate"]
    resources = task.get("Resources") or {}
    if resources.pop("Reservations", None):
        yield message("resource reservations")
    if (lookup(task, "LogDriver.Name") or "local") not in _LOCAL_LOG_DRIVERS:
        yield message("the {name} log driver", name=task.pop("LogDriver")["Name"])
    mounts = task["ContainerSpec"].get("Mounts") or []
    usable = [each for each in mounts if _is_mountable(each, lab)]
    if usable != mounts:
        task["ContainerSpec"]["Mounts"] = usable
        yield message("host paths and remote volumes")
    networks = task.get("Networks") or spec.pop("Networks", None) or []  # older specs have them at the top level
    task["Networks"] = [each for each in networks if each["Target"] in lab.network_ids]
    if task["Networks"] != networks:
        yield message("networks that need host interfaces or plugins")
    if _drop_reserved_ports(spec):
        yield message("published ports that the lab uses itself")


def _is_mountable(mount: Document, lab: LabResources) -> bool:
    if mount.get("Type", "bind") == "bind":
        return mount["Source"] in lab.bind_paths
    driver = lookup(mount, "VolumeOptions.DriverConfig") or {}
    is_local = (driver.get("Name") or "local") == "local" and not driver.get("Options")
    # A subpath must exist, and the lab's volumes are empty.
    return mount["Type"] in ("volume", "tmpfs") and is_local and not lookup(mount, "VolumeOptions.Subpath")


def _drop_reserved_ports(spec: Spec) -> bool:
    """Remove the ports that the lab uses itself. Return whether there were any."""
    ports = lookup(spec, "EndpointSpec.Ports") or []
    free = [each for each in ports if each.get("PublishedPort") not in _RESERVED_PORTS]
    if free != ports:
        spec["EndpointSpec"]["Ports"] = free
    return free != ports


def _use_stand_in_image(container: Spec) -> None:
    """Run `sleep` in the lab's own image. It needs SIGKILL, because as process 1 it ignores SIGTERM."""
    container |= {"Image": WORKLOAD_IMAGE, "Command": ["/bin/sleep"], "Args": ["infinity"], "StopSignal": "SIGKILL"}
    container.setdefault("Healthcheck", {})["Test"] = ["NONE"]
    for name in ("User", "Groups"):
        container.pop(name, None)
