"""Docker crashes after it has created a task's container, but before it starts it."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults.engines import kill_engines
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_network
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.assertions import expect, expecting
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import prepared_tasks

# Long enough to kill the engine before the task starts.
RESTART_DELAY = 30
# A single node needs no gossip, so a task resolves by name as soon as it has started.
FOUND_SECONDS = 30


@scenario(
    id="engine-crashes-before-a-task-starts",
    revision=1,
    title=message("Docker crashes while a task is waiting to start"),
    claims=("R23",),
    shape=Shape(managers=1),
    restarts=1,
)
def test_engine_crashes_before_a_task_starts(cluster: Cluster) -> None:
    """Crash Docker while a task is waiting to start.

    It later runs, but does not resolve by name until it is replaced.
    """
    manager, web = cluster.managers[0], ProbeService("web", "mesh")

    def found() -> Message:
        web.wait_dns_complete(cluster, FOUND_SECONDS)
        return message("the task resolves by name")

    with phase("create a service whose task resolves by name"):
        create_network(manager.engine, web.network)
        services.create(manager, web.name, networks=[web.network], restart_delay=RESTART_DELAY)
        web.wait_healthy(cluster)
    with phase("the task fails, and its replacement waits to start"):
        container = prepared_tasks.prepare_replacement_task(cluster, manager, web.name)
    kill_engines(cluster, [manager])
    with phase("start the engine, and wait for the task"):
        cluster.start_docker()
        web.wait_running(cluster)
    is_found, answer = try_wait(found)
    runs = prepared_tasks.list_running_containers(manager, web.name)
    expect(
        ("R23",),
        message(
            "the container created before the crash runs, but does not resolve by name for {seconds} s",
            seconds=FOUND_SECONDS,
        ),
        # If this container had started before the crash, a different one runs now and the trial is inconclusive.
        holds=not is_found if runs == (container,) else None,
        observed=message(
            "created: {created:,}; running: {running:,}; {answer}",
            created=services.short_ids([container]),
            running=services.short_ids(runs),
            answer=answer,
        ),
    )

    with expecting((), message("a forced update replaces it with a task that resolves")) as seen:
        services.rebalance(manager, web.name).or_raise()
        web.wait_healthy(cluster)
        seen.append(message("the task resolves by name"))
