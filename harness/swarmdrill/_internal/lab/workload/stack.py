"""Deploy and remove a stack, and wait until managers and machines agree that it runs or is gone.

A "scaled" timeout is longer on a slow host. `cluster.client` is the first manager's engine.
"""

import csv
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from io import StringIO
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.phases import Stage
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, done_if
from swarmdrill._internal.lab.swarm.api import lists
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS, CONTAINERS, NETWORKS, SERVICES, TASKS, Filters, Row
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.listing import filter_running_tasks, list_rows
from swarmdrill._internal.lab.swarm.replies import DaemonError, Reply, short_error
from swarmdrill._internal.lab.workload import image_supply
from swarmdrill._internal.lab.workload.services import read_running_containers

NAMESPACE_LABEL = "com.docker.stack.namespace"
START_TIMEOUT_SECONDS = 90
REMOVAL_TIMEOUT_SECONDS = 60


@dataclass(frozen=True)
class StackView:
    """One manager's view of a stack: the names of its services, configs and networks, or the manager's `error`.

    `networks` are read only when no service is left, that is, during a removal. Waits poll this view often, so the
    queries stop as soon as the stack is known to be neither running nor gone; the remaining fields keep their defaults.
    """

    manager: str
    services: tuple[str, ...] = ()
    running_services: tuple[str, ...] = ()  # the services that have a running task
    configs: tuple[str, ...] = ()
    is_listed: bool = False  # whether `docker stack ls` shows the stack
    networks: tuple[str, ...] = ()
    error: str = ""

    @property
    def is_gone(self) -> bool:
        return not (self.error or self.is_listed or self.services or self.configs or self.networks)

    @property
    def is_running(self) -> bool:
        all_services_run = bool(self.services) and set(self.services) == set(self.running_services)
        return not self.error and self.is_listed and all_services_run

    def describe(self) -> Message:
        if self.error:
            return message("{manager} reports: {error}", manager=self.manager, error=self.error)
        if self.is_gone:
            return message("{manager} no longer lists the stack", manager=self.manager)
        summary = message(
            "{manager} lists services {services:,} (running: {running:,})",
            manager=self.manager,
            services=self.services,
            running=self.running_services,
        )
        if self.configs:
            summary = message("{seen}, configs {configs:,}", seen=summary, configs=self.configs)
        if self.networks:
            summary = message("{seen}, networks {networks:,}", seen=summary, networks=self.networks)
        return summary


def quote_compose_path(path: Path) -> str:
    """Quote a path for `--compose-file`, whose value is parsed as CSV (pflag)."""
    line = StringIO()
    csv.writer(line, lineterminator="").writerow([str(path)])
    return line.getvalue()


@dataclass(frozen=True)
class Stack:
    """A Docker stack that is deployed from one Compose file."""

    name: str
    compose_file: Path

    def service(self, short_name: str) -> str:
        """Return Docker's name for a service of the Compose file, such as `shop_web` for `web`."""
        return f"{self.name}_{short_name}"

    def config(self, short_name: str) -> str:
        """Return Docker's name for a config of the Compose file."""
        return f"{self.name}_{short_name}"

    def deploy(self, cluster: Cluster) -> None:
        """Run `docker stack deploy` on the first manager, without resolving images.

        With `--registry`, the stack's images are first put on the nodes. Raises UsageProblem if one cannot be pulled.
        """
        image_supply.request_stack_images(self.compose_file)
        files: list[str | Path] = [quote_compose_path(self.compose_file)]
        cluster.client.ask(
            lambda client: client.stack.deploy(self.name, files, resolve_image="never"),
            why=message("deploy the stack"),
            timeout=60,
        )

    def deploy_again(self, cluster: Cluster) -> Reply:
        """Deploy the stack over the existing one, and return the engine's reply, which may be a refusal."""
        image_supply.request_stack_images(self.compose_file)
        arguments = ("--resolve-image", "never", "--compose-file", quote_compose_path(self.compose_file), self.name)
        return cluster.client.docker("stack", "deploy", *arguments, why=message("deploy the stack again"), timeout=60)

    def remove(self, cluster: Cluster) -> None:
        """Run `docker stack rm` on the first manager, without waiting for the objects to disappear."""
        why = message("remove the stack")
        cluster.client.ask(lambda client: client.stack.remove(self.name), why=why, timeout=60)

    def bring_up(self, cluster: Cluster) -> None:
        """Deploy the stack and wait until it runs, as one phase. Raises ConditionNotMet."""
        with trace.phase("deploy the stack"):
            self.deploy(cluster)
            self.wait_running(cluster)

    def take_away(self, cluster: Cluster) -> None:
        """Remove the stack and wait until it is gone, as one phase. Raises ConditionNotMet."""
        trace.begin_stage(Stage.BREAK)
        with trace.phase("remove the stack"):
            self.remove(cluster)
            self.wait_gone(cluster)

    def view(self, engine: Engine) -> StackView:
        """Return one manager's view of the stack. If it cannot answer, the view holds the error."""
        try:
            return self._read_view(engine, message("list the stack's objects"))
        except DaemonError as problem:
            return StackView(engine.name, error=short_error(problem.stderr))

    def _read_view(self, engine: Engine, why: Message) -> StackView:
        def list_objects(endpoint: lists.ListEndpoint) -> tuple[Row, ...]:
            return engine.listed(endpoint, self._label_filter, why=why).rows()

        services = list_objects(SERVICES)
        if services:  # the stack may be running: check its tasks
            running_ids = {task["ServiceID"] for task in filter_running_tasks(list_objects(TASKS))}
            running = _sorted_names(service for service in services if service["ID"] in running_ids)
            view = StackView(engine.name, services=_sorted_names(services), running_services=running)
        else:  # it may be gone: check for networks that are left
            view = StackView(engine.name, networks=_sorted_names(list_objects(NETWORKS)))
        if view.services != view.running_services or view.networks:  # neither running nor gone, so skip the rest
            return view
        configs = _sorted_names(list_objects(CONFIGS))
        with trace.polling():
            stacks = _sorted_names(list_rows(engine, "stack", "ls", why=why))
        return replace(view, configs=configs, is_listed=self.name in stacks)

    @property
    def _label_filter(self) -> Filters:
        return {"label": f"{NAMESPACE_LABEL}={self.name}"}

    def views(self, cluster: Cluster) -> tuple[StackView, ...]:
        """Return every manager's view of the stack. They are read in parallel."""
        return tuple(cluster.on_each(lambda manager: self.view(manager.engine), cluster.managers).values())

    def wait_running(self, cluster: Cluster) -> Message:
        """Wait until every manager lists the stack as running and each service has a running container.

        Containers are read from the machines' own engines, because managers list outdated tasks for a while after a
        restore. Returns a description of the views and the containers. Raises ConditionNotMet after 90 s (scaled).
        """
        what = message("stack {name} runs", name=self)
        views_summary = self._wait_for_views(cluster, what, START_TIMEOUT_SECONDS, lambda view: view.is_running)
        what = message("containers of stack {name} run", name=self)
        placement = cluster.wait(what, partial(self._poll_containers_run, cluster), seconds=START_TIMEOUT_SECONDS)
        return join_messages([views_summary, placement])

    def wait_gone(self, cluster: Cluster) -> Message:
        """Wait until no manager lists any object of the stack and none of its containers runs.

        Returns a description of the managers' views. Raises ConditionNotMet with them after 60 s (scaled).
        """
        what = message("stack {name} is gone", name=self)
        views_summary = self._wait_for_views(cluster, what, REMOVAL_TIMEOUT_SECONDS, lambda view: view.is_gone)
        what = message("containers of stack {name} are gone", name=self)
        cluster.wait(what, partial(self._poll_containers_gone, cluster), seconds=REMOVAL_TIMEOUT_SECONDS)
        return views_summary

    def _poll_containers_gone(self, cluster: Cluster) -> Answer[None]:
        why = message("list the containers of the stack")
        containers_by_machine = cluster.on_each(
            lambda machine: machine.engine.listed(CONTAINERS, self._label_filter, why=why).rows(), cluster.machines
        )
        descriptions = [
            message("containers still running on {machine}: {number}", machine=name, number=len(containers))
            for name, containers in containers_by_machine.items()
            if containers
        ]
        return NotYet(message("{machines:,}", machines=descriptions)) if descriptions else Done(None)

    def _wait_for_views(
        self, cluster: Cluster, what: Message, seconds: float, condition: Callable[[StackView], bool]
    ) -> Message:
        def poll_views() -> Answer[Message]:
            views = cluster.ask_managers(self.view, condition)  # asks the others only once the first one satisfies it
            return done_if(join_messages(view.describe() for view in views), holds=all(map(condition, views)))

        return cluster.wait(what, poll_views, seconds=seconds, last_words=lambda: describe_views(self.views(cluster)))

    def _poll_containers_run(self, cluster: Cluster) -> Answer[Message]:
        """Return `Done` once each service has a running container for a task that should run."""
        containers_poll = read_running_containers(cluster, cluster.managers[0])
        if not isinstance(containers_poll, Done):
            return containers_poll
        try:
            why = message("list the services of the stack")
            names = _sorted_names(cluster.client.listed(SERVICES, self._label_filter, why=why).rows())
        except DaemonError as problem:
            return NotYet(problem.message)
        placements = {name: containers_poll.value.placement(name) for name in names}
        descriptions = [
            message("{service} runs on {machines:,}", service=name, machines=sorted(placement))
            for name, placement in placements.items()
        ]
        summary = join_messages(descriptions, if_empty=message("no service"))
        return done_if(summary, holds=bool(placements) and all(placements.values()))


def _sorted_names(objects: Iterable[Row]) -> tuple[str, ...]:
    return tuple(sorted(row["Name"] for row in objects))


def describe_views(views: Sequence[StackView]) -> str:
    return "\n".join(f"  {view.describe()}" for view in views)
