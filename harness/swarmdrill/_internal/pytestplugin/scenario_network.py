"""Fit scenarios to isolated labs: decide which need one, supply their images, and say what the lab has blocked."""

from collections import defaultdict
from contextlib import AbstractContextManager, nullcontext, suppress
from functools import partial
from pathlib import Path

import pytest

from swarmdrill._internal.base import locations, trace
from swarmdrill._internal.base.errors import LabBroken, SwarmdrillError, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import PROCEDURES, Settings, process_environment
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.images.host_pulls import HostPulls
from swarmdrill._internal.judge.task_errors import is_missing_image_error
from swarmdrill._internal.lab.machines import network_policy
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import image_supply
from swarmdrill._internal.pytestplugin.collecting import precollection, project_conftest
from swarmdrill._internal.pytestplugin.items import needs_cluster, uses_foreign_fixture
from swarmdrill._internal.pytestplugin.jobs.channel import job_of

_PULL_ADVICE = message(
    "The nodes of an isolated lab cannot pull. With --registry, this host pulls the images of `Stack` and "
    "`create_service`. To pull on the nodes, add --network=open --registry."
)


def needs_isolation(item: pytest.Item, settings: Settings) -> bool:
    """Whether the test can run anything of the user's. Only the others may run where no lab can be isolated."""
    if job := job_of(item.config):
        return job.needs_isolation
    return not _is_built_in(item.path) or settings.procedure not in PROCEDURES or uses_foreign_fixture(item)


def session_needs_isolation(session: pytest.Session, settings: Settings) -> bool:
    """Whether any test `needs_isolation`. An xdist controller collects none, so it goes by the files."""
    if session.items:
        return any(needs_isolation(item, settings) for item in session.items if needs_cluster(item))
    if job := job_of(session.config):
        return job.needs_isolation
    has_own_files = not all(map(_is_built_in, precollection.list_scenario_files(session.config)))
    overrides_fixtures = bool(session.config.getini(project_conftest.CONFTEST_INI_KEY))
    return has_own_files or overrides_fixtures or settings.procedure not in PROCEDURES


def _is_built_in(file: Path) -> bool:
    return file.resolve().is_relative_to(locations.scenarios_directory().resolve())


def prepare_lab(item: pytest.Item, cluster: Cluster, settings: Settings) -> AbstractContextManager[None]:
    """Have the firewall record the lookups of a user's scenario. Return the context in which the host pulls images."""
    if _is_isolated_own_scenario(item, settings) and network_policy.has_firewall(cluster.lab):
        if not _has_unused_firewall(cluster.lab):
            network_policy.isolate(cluster.lab)
        cluster.on_each(partial(network.configure_name_resolution, cluster.lab), cluster.machines)
    if settings.registry and not job_of(item.config) and not cluster.lab.plan().registry:
        return image_supply.using(HostPulls(cluster, process_environment()))
    return nullcontext()


def _has_unused_firewall(lab: Lab) -> bool:
    """Whether an earlier scenario has left the firewall running, and without blocked attempts to report."""
    try:
        return not network.describe_blocked_connections(lab, {})
    except LabBroken:
        return False


def _is_isolated_own_scenario(item: pytest.Item, settings: Settings) -> bool:
    return settings.is_isolated and not job_of(item.config) and needs_isolation(item, settings)


def explain_failure(item: pytest.Item, problem: Exception, cluster: Cluster, settings: Settings) -> None:
    """Add to a scenario's error what its isolated lab has kept from it, and the setting that opens the lab."""
    if not _is_isolated_own_scenario(item, settings) or isinstance(problem, UsageProblem):  # that names its own remedy
        return
    errors_by_image = _read_task_errors(cluster)
    lines = []
    with suppress(LabBroken):  # the scenario's own error matters more
        lines += network.describe_blocked_connections(cluster.lab, {}, network.OPEN_LAB_ADVICE, errors_by_image)
    if any(map(is_missing_image_error, (str(problem), *errors_by_image.values()))):
        lines.append(_PULL_ADVICE)
    if lines:
        explanation = message("{lines:lines}", lines=lines)
        trace.notify(message("the lab is isolated"), explanation)  # the summary shows only an error's first line
        problem.add_note(explanation)


def _read_task_errors(cluster: Cluster) -> dict[str, str]:
    """Return the errors of all tasks, by their image; nothing if the first manager does not answer."""
    line = "service ps --no-trunc --format '{{.Image}} {{.Error}}' $(docker service ls --quiet)"
    errors_by_image: dict[str, str] = defaultdict(str)
    with suppress(SwarmdrillError), trace.polling():
        for task in cluster.client.typed(line, why=message("list the tasks' images")).stdout.splitlines():
            image, _, error = task.partition(" ")
            errors_by_image[image] += error
    return errors_by_image
