"""Engine settings that are incompatible with swarm mode."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.observe.engine_state import wait_engine_failure
from swarmdrill._internal.pytestplugin.markers import scenario

REFUSAL = "incompatible with swarm mode"


@scenario(
    id="live-restore-in-a-swarm",
    revision=1,
    title=message("Live restore is enabled in a swarm"),
    claims=("docs#16059",),
    restarts=2,
)
def test_live_restore_in_a_swarm(cluster: Cluster) -> None:
    """Enable live-restore on a swarm node: Docker fails at its next start, which in practice can be weeks later."""
    victim = cluster.followers()[0]
    with phase("enable live-restore and restart the engine"):
        victim.stop_docker()
        mark = cluster.mark_logs([victim])
    with engines.with_daemon_settings(victim, {"live-restore": True}):
        victim.start_docker()
        failed, seen = try_wait(lambda: wait_engine_failure(cluster, victim, mark, REFUSAL))
    expect(("docs#16059",), message("its engine does not start"), holds=failed, observed=seen)
    with phase("restart the engine without the setting"):
        victim.stop_docker()
        victim.start_docker()
    with expecting((), message("without the setting the node is healthy")):
        cluster.wait_ready()
