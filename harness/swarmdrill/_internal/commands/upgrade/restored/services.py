"""Start the services of a restored swarm. Those that the lab cannot run are kept, but without tasks."""

import shlex
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.commands.upgrade.preflight.facts import Document, lookup
from swarmdrill._internal.commands.upgrade.restored import specs
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.commands.verify.images import load_archives
from swarmdrill._internal.commands.verify.service_startup import TIMEOUT_WITHOUT_ERROR
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.health_intervals import IntervalShortener
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.observation import OWN_PREFIX, Service
from swarmdrill._internal.lab.swarm.api.lists import SERVICES
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS, WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.replies import OUT_OF_SEQUENCE, Reply
from swarmdrill._internal.members import conditions
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.context import PROBE_WAIT_SECONDS
from swarmdrill._internal.pipeline.recovery import wait_for_services

_TRACE_REASON = message("adapt the services to the lab")
_LAB_DRIVERS = ("overlay", "bridge", "host")  # the network drivers that work in a lab
# Gets the task error of each service that fails with its own image, as opposed to a stand-in.
OnFailures = Callable[[Mapping[str, str]], None]


def start_services(cluster: Cluster, swarm_copy: SwarmCopy, on_failures: OnFailures = lambda _: None) -> list[Message]:
    """Start as many services as possible, and return notes on what is not covered. Raises LabBroken if none starts."""
    services = _list_services(cluster)
    active_ids = swarm_copy.active_service_ids()
    resources = _read_lab_resources(cluster, swarm_copy, [*services.values()])
    skip_reasons: dict[str, str] = {}  # by service name
    services_by_note = defaultdict[Message, list[str]](list)  # each note names something that was adapted
    for name, service in services.items():
        if why := specs.skip_reason(service, resources, was_active=service["ID"] in active_ids):
            skip_reasons[name] = why
            _update_service(cluster, service, specs.spec_without_tasks)
        else:
            _update_service(cluster, service, lambda current: specs.adapt_spec(current, resources)[0])  # only the spec
            _spec, adaptation_notes = specs.adapt_spec(service, resources)  # again, only for the notes
            for note in adaptation_notes:
                services_by_note[note].append(name)
    shortener = IntervalShortener(PROBE_WAIT_SECONDS)
    if startup_errors := _wait_for_startup(cluster, services.keys() - skip_reasons.keys(), shortener):
        # Rule out an overloaded or broken lab before these services are given up.
        has_timed_out = TIMEOUT_WITHOUT_ERROR in startup_errors.values()
        require_healthy_lab(cluster, reasons=[timeout_finding(TIMEOUT_WITHOUT_ERROR)] if has_timed_out else ())
    with_own_image = {name for name, each in services.items() if specs.image_name(each) in resources.images}
    on_failures({name: error for name, error in startup_errors.items() if name in with_own_image})
    for name in startup_errors:  # keep the services that failed to start, but without tasks
        _update_service(cluster, services[name], specs.spec_without_tasks)
    problems = startup_errors | skip_reasons
    not_running = [message("{service} did not run: {why}", service=name, why=why) for name, why in problems.items()]
    if services and len(not_running) == len(services):
        raise LabBroken(join_messages([message("no service of the backup runs in the lab"), *not_running]))
    notes = [message("{what}: {services:,}", what=note, services=names) for note, names in services_by_note.items()]
    return [*not_running, *notes, *shortener.substitutions.values()]


def restart_services(cluster: Cluster, names: Collection[str]) -> None:
    def spec_with_forced_update(service: Document) -> specs.Spec:
        task = service["Spec"]["TaskTemplate"]
        return {**service["Spec"], "TaskTemplate": {**task, "ForceUpdate": task.get("ForceUpdate", 0) + 1}}

    for name, service in _list_services(cluster).items():
        if name in names:
            _update_service(cluster, service, spec_with_forced_update)


def _list_services(cluster: Cluster, **filters: str) -> dict[str, Document]:
    documents = cluster.client.listed(SERVICES.full_documents, filters, why=_TRACE_REASON).documents()
    by_name = {each["Spec"]["Name"]: each for each in documents}
    return {name: by_name[name] for name in sorted(by_name) if not name.startswith(OWN_PREFIX)}


def _update_service(cluster: Cluster, service: Document, change: Callable[[Document], specs.Spec]) -> None:
    """Write the spec that `change` makes of the current service. The leader writes to it too, so retry a lost race."""

    def write() -> Reply:
        (current,) = _list_services(cluster, id=service["ID"]).values()
        return cluster.client.update_service(current, change(current), why=_TRACE_REASON)

    try_write = partial(conditions.poll_reply, write, lambda reply: not reply.refused(OUT_OF_SEQUENCE))
    what = message("{service} is updated", service=service["Spec"]["Name"])
    cluster.wait(what, try_write, seconds=READY_SECONDS).or_raise()


def _read_lab_resources(cluster: Cluster, swarm_copy: SwarmCopy, services: Sequence[Document]) -> specs.LabResources:
    """Load the user's image archives, and return which of the services' images, paths and networks the lab has."""
    manager = cluster.managers[0]
    cluster.on_each(partial(load_archives, archives=swarm_copy.image_archives), cluster.machines)
    # The lab's own nginx is not the user's image of that name.
    ignored_images = {"", WORKLOAD_IMAGE, WORKLOAD_IMAGE.partition(":")[0]}
    image_names = ({*map(specs.image_name, services)} - ignored_images) if swarm_copy.image_archives else ()
    inspect_image = partial(manager.engine.docker, "image", "inspect", "--format={{.Id}}", "--", why=_TRACE_REASON)
    mounts = (mount for each in services for mount in lookup(each, "Spec.TaskTemplate.ContainerSpec.Mounts") or ())
    paths = {each["Source"] for each in mounts if each.get("Type", "bind") == "bind"}
    print_existing_paths = f'for path in {shlex.join(paths)}; do [ ! -e "$path" ] || printf "%s\\n" "$path"; done'
    return specs.LabResources(
        nodes=swarm_copy.nodes,
        images=[name for name in image_names if inspect_image(name).succeeded],
        bind_paths=manager.shell.quietly(print_existing_paths).splitlines(),
        network_ids={each.id for each in swarm_copy.restore_plan.objects if each.details.get("driver") in _LAB_DRIVERS},
    )


def _wait_for_startup(cluster: Cluster, names: Collection[str], shortener: IntervalShortener) -> dict[str, str]:
    """Return the last task error of each service that does not start all its tasks."""
    observer = Observer(cluster, time.time(), read_only=True)
    last_observed: dict[str, Service] = {}  # by service name

    def is_settled(name: str, service: Service) -> bool:  # not awaited, finished, or running all its tasks
        return name not in names or bool(service.completed) or len(service.running) >= max(service.wanted, 1)

    def on_poll(services: Mapping[str, Service]) -> None:
        last_observed.update(services)
        if not all(is_settled(name, each) for name, each in services.items()):
            shortener.poll(cluster)

    with suppress(ConditionNotMet):  # after a timeout, the last poll shows which services are pending
        wait_for_services(observer, is_settled, PROBE_WAIT_SECONDS, on_poll=on_poll)
    pending = sorted(name for name in names if name not in last_observed or not is_settled(name, last_observed[name]))
    errors = {name: service.error for name, service in last_observed.items()}
    return {name: errors.get(name) or TIMEOUT_WITHOUT_ERROR for name in pending}
