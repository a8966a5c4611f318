"""A scenario that replaces a machine's container, followed by one that needs a clean lab.

`expect((), ...)` records a verdict that belongs to no claim of docs/claims.md.
"""

from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import create_config, wait_everywhere
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.observe.state import read_cluster_state
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="exchange-a-machine", title="Exchange a machine")
def test_exchange(cluster: Cluster, drill_settings: Settings) -> None:
    """Replace a machine with the same Docker version: it keeps its volume, name and address."""
    create_config(cluster.client, "kept", "made before")
    machine = cluster.followers()[0]
    log_offset = machine.engine_log_position()
    log_before = machine.engine_log(0)
    upgrade.change_engine(cluster, [machine], drill_settings.engine)
    cluster.wait_ready()
    wait_everywhere(cluster, "config/kept")
    names = read_cluster_state(machine.engine).names
    # The new container must append to the old log, and the old offset must still point to the same place in it.
    # The engine keeps logging between these two reads, so they are compared by prefix.
    log_after = machine.engine_log(0)
    log_since_offset = machine.engine_log(log_offset)
    is_log_continued = log_after.startswith(log_before) and log_since_offset.startswith(log_after[log_offset:])
    expect(
        (),
        message("it is the manager that it was, and its engine's log goes on"),
        holds=f"node/{machine.name}" in names and is_log_continued,
        observed=quoted(f"{len(log_before)} and {len(log_after)} characters of log; {', '.join(names)}"),
    )


@scenario(id="next-after-an-exchange", title="The next scenario")
def test_next(cluster: Cluster) -> None:
    """The next scenario gets an empty swarm."""
    names = read_cluster_state(cluster.client).names
    expect(
        (),
        message("nothing of the scenario before is there"),
        holds="config/kept" not in names,
        observed=quoted(", ".join(names)),
    )
