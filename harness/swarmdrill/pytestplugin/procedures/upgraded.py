"""An upgrade of a user's swarm as a scenario: what `swarmdrill upgrade` runs."""

import pytest

from swarmdrill.base import places
from swarmdrill.base.errors import ClaimRefuted, LabBroken
from swarmdrill.base.messages import said
from swarmdrill.base.settings import variables
from swarmdrill.drill.course import Order
from swarmdrill.drill.job import Job
from swarmdrill.drill.request.coded import coded_in
from swarmdrill.drill.stage import network
from swarmdrill.procedures import loading
from swarmdrill.pytestplugin.markers import scenario
from swarmdrill.pytestplugin.procedures.channel import job_of
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.upgrade.decision import decide
from swarmdrill.upgrade.job import PLUGIN_NAME, UpgradeJob
from swarmdrill.upgrade.outcome import Decision


@scenario(id="upgrade", title=said("The swarm is upgraded and rolled back"), restarts=8)
def test_upgrade(cluster: Cluster, pytestconfig: pytest.Config) -> None:
    """Deploys the stack, changes the engines turn after turn, and goes the way back."""
    job = job_of(pytestconfig) or Job(pytestconfig.pluginmanager.get_plugin(PLUGIN_NAME))
    asked = job.request
    assert isinstance(asked, UpgradeJob)
    cluster.lab.use_up()
    assert cluster.outside is not None, "the lab was booted without a client"
    order = Order(
        asked.drill,
        asked.stacks,
        as_host=asked.as_host,
        coded=coded_in(asked.drill, loading.named),
        environment=variables(),
    )
    # Returned first, so that the findings so far survive a lab failure.
    job.results.append(asked.done)
    try:
        asked.done.execute(order, cluster, cluster.outside)
    finally:
        blocked = network.blocked_attempts(cluster.lab, asked.stacks)
        if asked.done.copy:  # it has no drill file, and these addresses are production's
            blocked = [each for each in blocked if each != network.HOW_TO_ALLOW]
        asked.done.untried += blocked
        if asked.done.refused and blocked:
            asked.done.refused = said("{lines:lines}", lines=[asked.done.refused, *blocked])
    changes = (each for stack in asked.stacks.values() for each in stack.adaptation.substitutions)
    if not asked.drill.file.path.is_relative_to(places.PACKAGE):
        asked.done.untried += [said("substituted: {what}", what=each) for each in changes]
    decision = decide(asked.done)
    if decision.verdict is not Decision.GO:
        told = said("{verdict}: {reasons:;}", verdict=decision.verdict.value, reasons=decision.reasons)
        raise ClaimRefuted(told) if decision.verdict is Decision.NO_GO else LabBroken(told)
