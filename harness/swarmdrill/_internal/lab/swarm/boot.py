"""Boot a lab's machines and form its swarm."""

from collections.abc import Callable
from importlib import import_module

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import network_policy, vagrant
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.planning import make_plan
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.formation import ensure_swarm_formed
from swarmdrill._internal.lab.swarm.snapshots import save_golden_snapshot

# Masks Docker on the client, the optional machine outside the swarm. A container does that itself (node-init), but all
# virtual machines boot from the same disk image.
_MASK_DOCKER_SCRIPT = (
    "set -e; units='swarmdrill-workload.service docker.socket docker.service containerd.service'; "
    "cd /etc/systemd/system; [ ! -L docker.service ] || exit 0; systemctl stop $units; "
    "for unit in $units; do ln -sf /dev/null $unit; done; systemctl daemon-reload"
)
# Libraries that the first commands on the machines need. They are imported while Vagrant runs.
_SLOW_IMPORTS = ("asyncssh", "python_on_whales")
_MANAGER_COUNTS = {
    1: message("one manager"),
    3: message("three managers"),
    5: message("five managers"),
    7: message("seven managers"),
}


def boot(
    lab: Lab,
    settings: Settings,
    clock: Clock,
    during_boot: Callable[[Lab], None] = lambda _: None,
    *,
    needs_isolation: bool = True,
) -> Cluster:
    """Boot the lab and form its swarm. Raises UsageProblem if this host cannot run it, and LabBroken on failure.

    `during_boot` runs in a thread while the machines boot. The lab has its plan and its network by then.
    Unless the settings open it, the lab is isolated. Without `needs_isolation`, it also boots where that is impossible.
    """
    make_plan(lab, settings)
    network_policy.require_same_network(lab, settings)
    if settings.is_isolated and needs_isolation:
        with trace.phase("isolate the lab's network"):
            network_policy.isolate(lab)

    def prepare() -> None:
        if settings.is_isolated and not needs_isolation:
            network_policy.isolate_if_possible(lab)
        during_boot(lab)

    lab_size = _MANAGER_COUNTS.get(settings.managers) or message("{number} managers", number=settings.managers)
    if settings.workers == 1:
        lab_size = message("{managers} and one worker", managers=lab_size)
    elif settings.workers:
        lab_size = message("{managers} and {number} workers", managers=lab_size, number=settings.workers)
    with trace.phase(
        "boot {machines} with Docker {engine} ({provider})",
        machines=lab_size,
        engine=settings.engine,
        provider=settings.provider,
    ):
        with (
            in_background(lambda: [import_module(name) for name in _SLOW_IMPORTS]),
            in_background(prepare) as preparation,
        ):
            vagrant.up(lab, clock)
        preparation.result()
        cluster = Cluster.of(lab, clock)
        if client := cluster.client_machine:
            # Check the client's address here: unlike a node, it never joins the swarm, which would reveal a wrong one.
            find_address = f"ip -oneline -4 address | grep -F ' {client.address}/'"
            client.run(find_address, why=message("check the node's address"))
            client.run(_MASK_DOCKER_SCRIPT, why=message("stop Docker on the client"))
        try:
            ensure_swarm_formed(cluster)
            require_version(cluster.client, settings.engine)  # asks the first manager, not the client machine
        except ConditionNotMet as problem:
            raise LabBroken(message("cannot form a swarm: {problem}", problem=problem)) from problem
    save_golden_snapshot(cluster)  # the state that a reset returns to
    return cluster


def require_version(engine: Engine, version: str) -> None:
    with trace.polling():
        server = engine.ask(lambda client: client.version().server, why=message("read the Docker version"))
    actual = str(server.version) if server else "nothing"
    if actual.partition("+")[0] != version.partition("+")[0]:  # ignore build suffixes such as +dfsg1
        problem = message(
            "{engine} runs Docker {found}, not {version}: its image is stale; run `swarmdrill clean`",
            engine=engine,
            found=actual,
            version=version,
        )
        raise LabBroken(problem)
