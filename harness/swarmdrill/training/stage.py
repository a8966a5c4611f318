"""Put a swarm into a challenge: what it holds, what has happened to it, and then what breaks it."""

import shlex
from collections.abc import Mapping, Sequence
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.members import autolock, membership
from swarmdrill.observe.comparison.history import OF_SERVICES
from swarmdrill.observe.state import ClusterState, state_of
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.views import leader_of, view_of
from swarmdrill.training.challenge import Challenge, Deed, Script, TrainingStep
from swarmdrill.workload.canaries import Canaries
from swarmdrill.workload.probes import Probed

# What every challenge has on its swarm: users who ask a service on every machine, and a secret and a config in use.
WEB = Probed("web", "mesh")


def begin(cluster: Cluster, challenge: Challenge) -> ClusterState:
    """Set up a healthy swarm and break it; return its state from before the break.

    Raises LabBroken, ConditionNotMet or EngineRefused when the swarm does not become healthy, and CommandFailed when a
    script of the challenge fails.
    """
    state = set_up(cluster, challenge)
    if challenge.breaks:
        with trace.phase("it breaks: what is wrong is yours to find out"):
            do(cluster, challenge.breaks)
    return state


def set_up(cluster: Cluster, challenge: Challenge) -> ClusterState:
    """Make a swarm that is well, and let happen what has happened before it breaks; return what it holds.

    Raises LabBroken, ConditionNotMet or EngineRefused where the swarm does not even come to be well.
    """
    with trace.phase("a swarm that is well: a service on every machine, one with a secret and a config"):
        service = Probed.create(cluster, WEB.name, WEB.network, published=False)
        Canaries().plant(cluster, networks=[WEB.network])
        service.wait_whole(cluster)
    if challenge.prepare:
        with trace.phase("what has happened before"):
            do(cluster, challenge.prepare)
            cluster.wait_ready()
            service.wait_whole(cluster)
    return state_of(cluster.client).without(OF_SERVICES)


def do(cluster: Cluster, deeds: Sequence[Deed]) -> None:
    """Run scripts one after another, each on its machines at the same time. Raises CommandFailed."""
    for deed in deeds:
        why = said("a step of the challenge")
        cluster.on_each(partial(_carry_out, deed, _told(cluster, deed.run), why, True), who(cluster, deed.on))


def undone(cluster: Cluster, step: TrainingStep) -> tuple[str, ...]:
    """The machines on which a step was not done, or not right, by name. Changes nothing."""
    why = said("see whether the step was done")
    ended = cluster.on_each(partial(_carry_out, step, _told(cluster, step.run), why, False), who(cluster, step.on))
    return tuple(name for name, status in ended.items() if status != 0)


def who(cluster: Cluster, on: str) -> tuple[Machine, ...]:
    """The machines of a group, or the one of that name. Raises ConditionNotMet where nobody leads and it takes that."""
    match on:
        case "managers":
            return cluster.managers
        case "workers":
            return cluster.workers
        case "all":
            return cluster.machines
        case "leader":
            return (cluster.wait(said("somebody leads"), partial(_somebody_leads, cluster), seconds=ELECTION_SECONDS),)
        case "followers":
            (leader,) = who(cluster, "leader")
            return tuple(each for each in cluster.managers if each != leader)
    return (cluster.machine(on),)


def _somebody_leads(cluster: Cluster) -> Answer[Machine]:
    """The managers name a leader; the value is its machine."""
    views = cluster.on_each(lambda each: view_of(each.engine), cluster.managers)
    name = leader_of(views.values())
    return Done(cluster.machine(name)) if name else NotYet(in_turn(view.describe() for view in views.values()))


def _carry_out(script: Script, told: Mapping[str, str], why: Message, check: bool, machine: Machine) -> int:
    """Run it on a machine, and return how it ended."""
    words = {"NODE": machine.name, "ADDRESS": machine.address, **told}
    line = " ".join(f"{name}={shlex.quote(value)}" for name, value in words.items())
    line = f"{line} /bin/bash -ec {shlex.quote(script.run)}"
    return machine.run(line, why=why, check=check, timeout=script.timeout).exit_status


def _told(cluster: Cluster, script: str) -> Mapping[str, str]:
    """What only a manager knows, where the script names it, and the address of that manager."""
    wanted = [name for name in ("MANAGER_TOKEN", "WORKER_TOKEN", "UNLOCK_KEY") if name in script]
    if not wanted:
        return {"FIRST": cluster.managers[0].address}
    # Use the harness's own socket: a request at Docker's socket would start a stopped engine.
    views = cluster.on_each(lambda each: view_of(each.engine), cluster.managers)
    knows = next((each for each in cluster.managers if views[each.name].leader), cluster.managers[0])
    told = {"FIRST": knows.address}
    if "UNLOCK_KEY" in wanted:
        told["UNLOCK_KEY"] = autolock.key(knows)
    if wanted != ["UNLOCK_KEY"]:
        tokens = membership.tokens(knows)
        told |= {"MANAGER_TOKEN": tokens.manager, "WORKER_TOKEN": tokens.worker}
    return told
