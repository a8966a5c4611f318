"""Repair the swarm between two fault tests as an operator would, so that the next is not blamed for old damage."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from contextlib import suppress

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.data.containers import running_containers
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.members import autolock
from swarmdrill._internal.observe.engine_state import swarm_state
from swarmdrill._internal.pipeline.context import Deployment


class Operator:
    """Repairs a lab's swarm. Create it while the swarm is healthy, because the constructor reads the unlock key."""

    def __init__(self, deployment: Deployment) -> None:
        self._deployment = deployment
        self._context = deployment.context
        has_autolock = self._context.spec.lab.autolock
        self._unlock_key = autolock.read_unlock_key(wait_for_leader(self._context.cluster)) if has_autolock else ""

    def start_engines(self, machines: Sequence[Machine]) -> None:
        """Start Docker on the machines, and unlock those that ask for it."""

        def start(machine: Machine) -> None:
            machine.start_docker()
            if self._unlock_key and swarm_state(machine.engine).matches("locked"):
                autolock.unlock(machine, self._unlock_key)

        self._context.cluster.on_each(start, machines)

    def start_damaged_engines(self) -> None:
        """Start Docker everywhere. An engine may keep crashing on the state that the procedure has left."""
        with suppress(CommandFailed):
            self.start_engines(self._context.cluster.machines)

    def start_containers(self, machines: Sequence[Machine]) -> None:
        """Start the plain containers that ran in the baseline. The next check reports one that does not start."""
        names_by_machine = defaultdict[str, list[str]](list)
        for container in self._deployment.baseline.containers or ():
            names_by_machine[container.machine].append(container.name)
        for machine in machines:
            if names := names_by_machine[machine.name]:
                machine.engine.docker("start", *names, why=message("repair the swarm"))

    def restart_stopped_services(self, services: Collection[str]) -> None:
        """Restart those `services` whose restart policy may leave them down. Do nothing if there is no leader."""
        cluster = self._context.cluster
        deployed = self._deployment.baseline.services or {}
        long_running = {name: each for name, each in deployed.items() if each.mode != "job" and not each.completed}
        to_restart = [name for name, each in long_running.items() if name in services and not each.always_restarts]
        if not to_restart:
            return
        with suppress(ConditionNotMet):
            wait_for_leader(cluster)
        if leader := current_leader(cluster):
            for name in to_restart:
                update = ("service", "update", "--detach", "--force", "--no-resolve-image", name)
                cluster.machine(leader).engine.docker(*update, why=message("restart the service"))

    def replace_tasks(self, services: Collection[str]) -> None:
        """Make Swarm replace the services' containers. `service update --force` would change their specifications."""

        def kill_tasks(machine: Machine) -> None:  # a stopped task could exit 0, and then count as finished work
            if containers := [each.id for each in running_containers(machine) if each.service in services]:
                machine.engine.docker("kill", *containers, why=message("restart the service"))

        self._context.cluster.on_each(kill_tasks, self._context.cluster.machines)

    def repair(self, observation: Observation) -> None:
        """Start Docker, and undo pauses, drains and scaling. `observation` shows the damaged swarm.

        Gives up if an engine stays down, so the caller must check the result.
        """
        cluster = self._context.cluster
        baseline = self._deployment.baseline
        why = message("repair the swarm")
        with trace.phase("repair the swarm for the next test"), suppress(ConditionNotMet, DaemonError):
            self.start_damaged_engines()
            cluster.on_each(_unpause_containers, cluster.machines)
            engine = wait_for_leader(cluster).engine
            for member in baseline.members or ():
                engine.docker("node", "update", f"--availability={member.availability}", member.id, why=why)
            for name, service in (baseline.services or {}).items():
                if service.mode == "replicated":
                    engine.docker("service", "scale", "--detach", f"{name}={service.wanted}", why=why)
            observed = observation.services or {}
            fully_running = {name for name, each in observed.items() if 0 < each.wanted <= len(each.running)}
            self.restart_stopped_services(set(baseline.services or {}) - fully_running)
            self.start_containers(cluster.machines)


def _unpause_containers(machine: Machine) -> None:
    why = message("repair the swarm")
    if paused := machine.engine.docker("ps", "--quiet", "--filter=status=paused", why=why).stdout.split():
        machine.engine.docker("unpause", *paused, why=why)
