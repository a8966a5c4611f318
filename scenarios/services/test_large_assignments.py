"""Task assignments that exceed gRPC's message size limit."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_config
from swarmdrill._internal.lab.workload.options import FileMount
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.observe.engine_state import machines_that_logged
from swarmdrill._internal.pytestplugin.markers import scenario

SERVICE = "everywhere"
# Older engines limit a config to 500 kB. Ten of these exceed the former message limit of 4 MB.
NUMBER, BYTES = 10, 450_000
# gRPC's error for an oversized message.
TOO_LARGE = "received message larger than max"


@scenario(
    id="more-than-4-mb-for-each-machine",
    revision=1,
    title=message("Each machine's tasks use more than 4 MB of configs"),
    claims=("swarmkit#2733",),
    restarts=1,
)
def test_more_than_4_mb_for_each_machine(cluster: Cluster) -> None:
    """Check that nodes still receive task assignments when their tasks use more than 4 MB of configs.

    A node receives all its assignments in one message when Docker starts and after each leader change.
    """
    leader, follower = cluster.managers_leader_first()[:2]
    names = [f"large-{number}" for number in range(1, NUMBER + 1)]
    with phase("create {number} configs of {bytes} bytes for a service on every node", number=NUMBER, bytes=BYTES):
        for name in names:
            create_config(leader.engine, name, "x" * BYTES)
        configs = [FileMount(name, f"/{name}") for name in names]
        services.create(leader, SERVICE, is_global=True, configs=configs)

    def goes_on() -> Message:
        services.wait_everywhere(cluster, leader, SERVICE)
        with phase("restart the engine of {follower}", follower=follower):
            follower.stop_docker()
            follower.start_docker()
            cluster.wait_ready()
            services.wait_everywhere(cluster, leader, SERVICE)
        cluster.change_leader()
        return services.wait_everywhere(cluster, leader, SERVICE)

    mark = cluster.mark_logs()
    well, seen = try_wait(goes_on)
    complaining = machines_that_logged(mark, TOO_LARGE)
    observed = message(
        "{seen}; nodes that received an oversized message: {machines:,}",
        seen=seen,
        machines=complaining or [message("none")],
    )
    require(
        message("the service keeps running, or a node received an oversized message"),
        holds=well or bool(complaining),
        observed=observed,
    )
    expect(("swarmkit#2733",), message("a node stops receiving task assignments"), holds=not well, observed=observed)
