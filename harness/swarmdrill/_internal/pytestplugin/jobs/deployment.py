"""Run a drill's `deploy` steps as a scenario, to learn the stacks that `certify`, `verify` and `upgrade` then test."""

from dataclasses import replace

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.commands.deployment.first_lab import observe_deployment
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pytestplugin.jobs.channel import required_job
from swarmdrill._internal.pytestplugin.jobs.host_names import drill_host_names  # noqa: F401
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="deployment", title=message("Learn the stacks from their deployment"), restarts=1)
def test_deployment(cluster: Cluster, pytestconfig: pytest.Config) -> None:
    """Runs the user's deploy steps, and records the stacks that they deploy and the ports that answer."""
    job = required_job(pytestconfig)
    assert cluster.client_machine is not None, "the lab was booted without a client"
    cluster.lab.mark_not_reusable()  # the steps can change anything on a machine
    request = replace(job.request, environment=process_environment(), private_names=job.private_names)
    job.results.append(observe_deployment(request, cluster, cluster.client_machine))
