"""Find out which published ports of newly deployed stacks answer, and whether they speak HTTP."""

import json
import time
from collections.abc import Mapping
from contextlib import suppress
from http import HTTPStatus

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.background import run_watcher_once, upload_watcher
from swarmdrill._internal.execution.provisioning import StackRefused
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, TASKS
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.deploy_needs import find_unplaced_services
from swarmdrill._internal.request.deployment import PortAnswer
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.resolved import Model, section
from swarmdrill._internal.request.stacks.substitutes import SSH_PORT

_PROGRAM = "ask-pages"
# A service with more ports than this publishes a range, most of which has no listener until it is needed.
_MAX_PORTS = 5
_DEADLINE_SECONDS = 180
_LISTEN_SECONDS = 30  # from the start of a service's task
_REQUEST_SECONDS = 3


def find_answering_ports(context: DrillContext, models: Mapping[str, Model]) -> dict[int, PortAnswer]:
    """Wait until each port answers, or has had time to. Raises StackRefused if a service can run on no node."""
    cluster, services = context.cluster, _list_ports(models)
    answers = dict.fromkeys(sorted(services), PortAnswer.SILENT)
    settled, running_since = set[int](), dict[str, float]()
    upload_watcher(context.roles.client, _PROGRAM)

    def poll() -> Answer[None]:
        leader = wait_for_leader(cluster)
        if problems := [*find_unplaced_services(context.spec, models, cluster, leader)]:
            raise StackRefused(message("{lines:lines}", lines=problems))
        context.interval_shortener.poll(cluster)
        running, now = _list_running_services(leader), time.monotonic()
        for port in answers.keys() - settled:
            if services[port] not in running:
                running_since.pop(services[port], None)
                continue
            answers[port], is_final = _ask(context, port)
            if is_final or now - running_since.setdefault(services[port], now) > cluster.clock.seconds(_LISTEN_SECONDS):
                settled.add(port)
        waiting = sorted(answers.keys() - settled)
        return NotYet(message("{names:,}", names=map(str, waiting))) if waiting else Done(None)

    with suppress(ConditionNotMet):  # the drill's own lab reports a service that never runs
        cluster.wait(message("the published ports answer"), poll, seconds=_DEADLINE_SECONDS)
    return answers


def _list_ports(models: Mapping[str, Model]) -> dict[int, str]:
    """Return the long-running service behind each published TCP port."""
    services: dict[int, str] = {}
    for name, model in models.items():
        for key, service in model["services"].items():
            is_job = str(section(service, "deploy").get("mode")).endswith("-job")
            if is_job or not placement.required_node_count(service):
                continue
            ports = [port for port in service.get("ports") or () if port.get("protocol", "tcp") == "tcp"]
            numbers = sorted({int(port.get("published") or 0) for port in ports} - {0, SSH_PORT})
            services |= dict.fromkeys(numbers[:1] if len(numbers) > _MAX_PORTS else numbers, f"{name}_{key}")
    return services


def _list_running_services(leader: Machine) -> set[str]:
    tasks = leader.engine.listed(TASKS.full_documents).documents()
    ids = {task["ServiceID"] for task in tasks if task["Status"]["State"] == "running"}
    return {row["Name"] for row in leader.engine.listed(SERVICES).rows() if row["ID"] in ids}


def _ask(context: DrillContext, port: int) -> tuple[PortAnswer, bool]:
    """Return how a port answers, and whether that is final. A server error may come from a server that is starting."""

    def read_statuses(scheme: str) -> set[int]:
        urls = [f"{scheme}://{node.address}:{port}" for node in context.cluster.machines]
        request = {"once": urls, "headers": {}, "timeout": context.cluster.clock.seconds(_REQUEST_SECONDS)}
        return set(map(int, run_watcher_once(context.roles.client, _PROGRAM, json.dumps(request)).split()))

    statuses = read_statuses("http") - {HTTPStatus.BAD_REQUEST}  # which is how an HTTPS server answers plain HTTP
    if any(status < HTTPStatus.INTERNAL_SERVER_ERROR for status in statuses):
        return PortAnswer.HTTP, True
    if statuses:
        return PortAnswer.TCP, False
    if HTTPStatus.OK not in read_statuses("tcp"):
        return PortAnswer.SILENT, False
    # The server may have begun to listen between the two requests.
    return PortAnswer.TCP, not read_statuses("http") - {HTTPStatus.BAD_REQUEST}
