"""Networks that older Docker versions accept and newer ones reject."""

from functools import partial

from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_network
from swarmdrill._internal.lab.workload.stuck_networks import read_task_errors
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import Shape, scenario

SERVICE, NETWORK = "office", "office"
# A host address instead of the network address.
SUBNET = "10.11.0.1/16"
# The first Docker version that rejects it.
STRICT_SINCE = 25


@scenario(
    id="subnet-with-host-bits",
    revision=1,
    title=message("Upgrade with a network whose subnet has host bits set"),
    claims=("moby#47331",),
    needs=(ENGINE_CHANGE,),
    shape=Shape(
        managers=1,
        engine=lambda run: upgrade.upgrade_from_oldest(run, STRICT_SINCE).before,
        engine_after=lambda run: upgrade.upgrade_from_oldest(run, STRICT_SINCE).after,
    ),
)
def test_subnet_with_host_bits(cluster: Cluster, drill_settings: Settings) -> None:
    """Upgrade with a network whose subnet has host bits set, which Docker ignored before 25.0."""
    versions, manager = upgrade.upgrade_from_oldest(drill_settings.engine, STRICT_SINCE), cluster.managers[0]
    upgrade.prepare_engine_image(cluster, versions.after)
    create_network(manager.engine, NETWORK, SUBNET)
    services.create(manager, SERVICE, networks=[NETWORK], is_global=True)
    services.wait_everywhere(cluster, manager, SERVICE)
    upgrade.change_engine(cluster, cluster.managers, versions.after)
    cluster.wait_ready()
    runs, seen = try_wait(partial(services.wait_everywhere, cluster, manager, SERVICE))
    errors = read_task_errors(manager, SERVICE).values()
    observed = join_messages([versions.describe(), seen, *errors])
    refused = any(SUBNET in error for error in errors)
    require(
        message("a task runs on the network or reports an invalid subnet"), holds=runs or refused, observed=observed
    )
    expect(("moby#47331",), message("tasks no longer run on the network"), holds=not runs, observed=observed)
