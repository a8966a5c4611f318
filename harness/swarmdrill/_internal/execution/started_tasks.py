"""Start the tasks of a job or of a service without replicas, and wait until they have ended."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from uuid import uuid4

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.service_tasks import (
    ENDED_STATES,
    ServiceSpec,
    ServiceView,
    read_service,
    update_spec,
)
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster

_WHY = message("a step of the procedure")
_SERVICE_NAME_TEMPLATE = re.compile(r"{{\s*\.Service\.Name\s*}}")


@contextmanager
def triggered(cluster: Cluster, service: ServiceView) -> Iterator[str]:
    """Force an update, as swarm-cronjob does, and yield the service's name. One without replicas has one meanwhile."""
    name = service.spec["Name"]

    def start(spec: ServiceSpec) -> None:
        spec["TaskTemplate"]["ForceUpdate"] = spec["TaskTemplate"].get("ForceUpdate", 0) + 1
        if service.is_scaled_to_zero:
            spec["Mode"] = {"Replicated": {"Replicas": 1}}

    update_spec(cluster, name, start, why=_WHY)
    yield name
    if service.is_scaled_to_zero:
        update_spec(cluster, name, lambda spec: spec.update(Mode=service.spec["Mode"]), why=_WHY)


@contextmanager
def temporary_copy(
    service: ServiceView,
    command: Sequence[str],
    variables: Mapping[str, str],
    *,
    tty: bool,
    user: str | None = None,
    mounted_file: str | None = None,
) -> Iterator[str]:
    """Run `command` once in a copy of the service, and yield the copy's name.

    The service itself is left alone, because giving a job its own command back would run it.
    """
    original_name = service.spec["Name"]
    template = json.loads(_SERVICE_NAME_TEMPLATE.sub(original_name, json.dumps(service.spec["TaskTemplate"])))
    container = template["ContainerSpec"]
    added = [f"{name}={value}".replace("{{", '{{"{{"}}') for name, value in variables.items()]  # escapes templates
    environment = [*(container.get("Env") or ()), *added]
    container.update(Command=command, Args=[], Env=environment, TTY=tty, Healthcheck={"Test": ["NONE"]})
    if user:
        container["User"] = user
    if mounted_file:
        mount = {"Type": "bind", "Source": mounted_file, "Target": mounted_file, "ReadOnly": True}
        container["Mounts"] = [*(container.get("Mounts") or ()), mount]
    name = f"{original_name[:48]}-step-{uuid4().hex[:6]}"  # Swarm allows 63 characters
    spec = {
        "Name": name,
        "TaskTemplate": {**template, "RestartPolicy": {"Condition": "none"}},
        "Mode": {"Global": {}} if service.is_global else {"Replicated": {"Replicas": 1}},
        "EndpointSpec": {"Mode": "dnsrr"},
    }
    service.manager.engine.create_service(spec, why=_WHY).or_raise()
    yield name
    service.manager.engine.docker("service", "rm", name, why=_WHY).or_raise()


def wait_for_new_tasks(cluster: Cluster, name: str, old_tasks: Sequence[Document], seconds: float) -> list[Document]:
    """Return the deciding task of each replica or node. After `seconds`, some may not have ended, or be missing."""
    old_ids = {each["ID"] for each in old_tasks}
    attempts_by_place: dict[object, dict[str, Document]] = {}  # remembered, because Swarm keeps only a few
    deciding: list[Document] = []

    def poll() -> Answer[None]:
        answer = read_service(cluster, name)
        if not isinstance(answer, Done):
            return answer
        service = answer.value
        for task in (each for each in service.tasks if each["ID"] not in old_ids):
            place = task.get("NodeID") if service.is_global else task.get("Slot")
            attempts_by_place.setdefault(place, {})[task["ID"]] = task
        deciding[:] = [_deciding_attempt([*each.values()], service) for each in attempts_by_place.values()]
        states = [each["Status"]["State"] for each in deciding]
        completions = service.spec["Mode"].get("ReplicatedJob", {}).get("TotalCompletions", 1)
        expects_more = service.is_updating or (len(states) < completions and set(states) <= {"complete"})
        # Swarm sets a failed task's desired state when it decides on the retry.
        undecided = (each for each in deciding if each["DesiredState"] in ("running", "complete"))
        if service.restart_policy.get("MaxAttempts"):
            expects_more |= any(each["Status"]["State"] != "complete" for each in undecided)
        if expects_more or not set(states).issubset(ENDED_STATES):
            return NotYet(message("it is still running"))
        return Done(None)

    with suppress(ConditionNotMet):
        cluster.wait(message("the tasks of {service} have ended", service=name), poll, seconds=seconds)
    return deciding


def _deciding_attempt(attempts: Sequence[Document], service: ServiceView) -> Document:
    """Return the first success, or else the last attempt. Retries count only if `max_attempts` limits them."""
    counted = attempts[: 1 + service.restart_policy.get("MaxAttempts", 0)]
    return next((each for each in counted if each["Status"]["State"] == "complete"), counted[-1])
