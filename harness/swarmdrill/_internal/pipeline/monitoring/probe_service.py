"""Run the lab's probe service only while the lab checks the swarm.

Many procedures scale, stop, count or wait for every service or container, so they must find only the user's. The
service's network and its canaries stay. The canaries are a secret and a config with random content: managers never
reveal a secret, and the user's may not be mounted anywhere. A backup of the swarm's state has all three, and the
service that is created after the restore shows whether they still work.
"""

import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.images.built_in import reload_built_in_image
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.judge.observation import OWN_PREFIX, PROBE_SERVICE
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, Filters
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_config, create_network, create_secret, list_object_names
from swarmdrill._internal.lab.workload.options import FileMount
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.observer import SCHEDULING_TEST_PREFIX
from swarmdrill._internal.pipeline.monitoring.load_server import LoadServer
from swarmdrill._internal.pipeline.monitoring.monitor import DRILL_LABEL
from swarmdrill._internal.request.stacks.substitutes import STAND_IN_IMAGE

CANARY = FileMount(f"{OWN_PREFIX}canary")
_START_SECONDS = 10
_GOSSIP_SECONDS = 2  # a healthy swarm announces a new task to all nodes within a second
_STOP_SECONDS = 60
_SERVICE_LABEL = "com.docker.swarm.service.name"
_ALL_TASKS: Filters = {"label": _SERVICE_LABEL, "status": ("created", "running", "paused", "exited", "removing")}


@dataclass
class ProbeDeployment:
    """Creates and removes the probe service.

    Attributes:
        has_canaries: false for a procedure that recreates the swarm's objects, because it cannot know them.
        uses_stand_in: one of the user's images has taken the name of the built-in one.
        swarm_restarts_tasks: false if the monitor does that (`probe_restarts`).
        load_server: another service of the lab's, which is removed along with it.
    """

    service: ProbeService = field(default_factory=lambda: ProbeService(PROBE_SERVICE, PROBE_SERVICE))
    has_canaries: bool = False
    uses_stand_in: bool = False
    swarm_restarts_tasks: bool = True
    load_server: LoadServer | None = None
    is_created: bool = False
    _is_starting: bool = False

    def create_canaries(self, manager: Machine) -> None:
        if self.has_canaries:
            create_secret(manager.engine, CANARY.source, secrets.token_hex(16))
            create_config(manager.engine, CANARY.source, secrets.token_hex(16))

    def create(self, manager: Machine) -> None:
        """Create the service. Raises DaemonError.

        A step may have pruned its unused network or a canary. That is no loss: the marks show what a restore has lost.
        """
        if self.service.network not in list_object_names(manager.engine, "network"):
            create_network(manager.engine, self.service.network)
        services.create(
            manager,
            self.service.name,
            is_global=True,
            networks=[self.service.network],
            secrets=self._list_canaries(manager, "secret"),
            configs=self._list_canaries(manager, "config"),
            restarted=self.swarm_restarts_tasks,
            labels={DRILL_LABEL: "probe"},
            image=STAND_IN_IMAGE if self.uses_stand_in else "nginx",
        )
        self.is_created = self._is_starting = True

    def _list_canaries(self, manager: Machine, kind: str) -> list[FileMount]:
        return [CANARY] if self.has_canaries and CANARY.source in list_object_names(manager.engine, kind) else []

    def wait_if_starting(self, nodes: Cluster) -> bool:
        """Give a new service the time to start on `nodes`, so that its start is not taken for a fault of the swarm.

        Returns whether it was new. If it does not start, the checks say why.
        """
        if not self._is_starting:
            return False
        self._is_starting = False
        with suppress(ConditionNotMet, LabBroken), trace.polling():
            self.service.wait_running(nodes, _START_SECONDS)
            self.service.wait_dns_complete(nodes, _GOSSIP_SECONDS)
        return True

    @contextmanager
    def removed(self, cluster: Cluster, *, keeps_load_server: bool = False) -> Iterator[None]:
        """Remove the service before the user's steps in the block. The next check of the swarm creates it again."""
        self.remove(cluster, keeps_load_server=keeps_load_server)
        yield
        self.reload_image(cluster)

    def remove(self, cluster: Cluster, *, keeps_load_server: bool = False) -> None:
        """Remove the service and any unfinished scheduling test, and wait for their containers. Raises LabBroken."""
        self.is_created = self._is_starting = False
        what = message("remove service {name}", name=self.service.name)
        load_server = None if keeps_load_server else self.load_server
        try:
            with trace.polling():
                poll = partial(_poll_services_removed, cluster, load_server)
                has_leader = cluster.wait(what, poll, seconds=_STOP_SECONDS)
                describe_task = partial(_describe_remaining_task, load_server=load_server, has_leader=has_leader)
                cluster.wait_for_each(what, describe_task, seconds=_STOP_SECONDS, machines=cluster.machines)
        except ConditionNotMet as problem:
            text = message("the lab could not remove its own service: {why}", why=summarize_error(problem))
            raise LabBroken(text) from None

    def reload_image(self, cluster: Cluster) -> None:
        """Load the service's image where a step has pruned it, which it could while no task used it."""
        if cluster.has_workload_image:
            cluster.on_each(partial(reload_built_in_image, is_stand_in=self.uses_stand_in), cluster.machines)


def _is_own_service(name: str, load_server: LoadServer | None = None) -> bool:
    is_load_server = load_server is not None and name == load_server.name
    return name == PROBE_SERVICE or name.startswith(SCHEDULING_TEST_PREFIX) or is_load_server


def _poll_services_removed(cluster: Cluster, load_server: LoadServer | None) -> Answer[bool]:
    """Remove the lab's services, and return whether there is a leader. Without one, no step can see them either."""
    if not current_leader(cluster):
        return Done(False)
    try:
        leader = wait_for_leader(cluster)
        for name in filter(_is_own_service, list_object_names(leader.engine, "service")):
            services.remove(leader, name)
        if load_server:
            load_server.remove(leader)
    except DaemonError as problem:
        return NotYet(summarize_error(problem))
    return Done(True)


def _describe_remaining_task(machine: Machine, *, load_server: LoadServer | None, has_leader: bool) -> Message:
    """Remove the lab's containers that Swarm may never remove, and say whether the machine had any."""
    why = message("remove service {name}", name=PROBE_SERVICE)
    try:
        containers = machine.engine.listed(CONTAINERS.full_documents, _ALL_TASKS, why=why).documents()
        own = [task for task in containers if _is_own_service(task["Labels"][_SERVICE_LABEL], load_server)]
        if abandoned := [task["Id"] for task in own if not has_leader or task["State"] == "exited"]:
            machine.engine.docker("rm", "--force", *abandoned, why=why)
    except DaemonError, LabBroken:  # Docker or the machine is down, and its tasks with it
        return NO_MESSAGE
    return message("it is still running") if own else NO_MESSAGE
