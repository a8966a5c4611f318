"""Upgrade nodes by the operator's own procedure: the steps and the reboot under `upgrade` in drill.yaml.

The lab only installs the packages, and restarts Docker or the node. It neither unlocks nor activates anything.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.upgrade.attribution import rollback_failures
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller, EngineChange
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeStopped
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.execution.service_steps import ProcedureRunner
from swarmdrill._internal.execution.steps import StepRun, title_of
from swarmdrill._internal.judge.state import SwarmObject
from swarmdrill._internal.lab.faults.reboot import reboot_machines
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.swarm.views import read_manager_view
from swarmdrill._internal.members import autolock
from swarmdrill._internal.observe.leadership import LeaderWatch
from swarmdrill._internal.observe.observer import read_node_ids, read_user_objects
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.pipeline.backup_checks import check_steps
from swarmdrill._internal.pipeline.step_needs import require_step_needs_met
from swarmdrill._internal.request.drill_file import NodeStep
from swarmdrill._internal.request.fields import On, UpgradeTarget

_TARGETS_THAT_NEED_LEADER = (On.LEADER, On.FOLLOWERS, On.ANY_FOLLOWER)
_NodeSettings = Mapping[tuple[str, str], str]  # the availability and the role, by node name and field


@dataclass(frozen=True)
class OwnProcedure:
    """Runs the drill's steps around a change of engine. `after_step` is called after each step that passed."""

    installer: DockerInstaller
    after_step: Callable[[], None]

    def change_engine(self, machines: Sequence[Machine], engine: str) -> EngineChange:
        """Upgrade the nodes. Raises UpgradeStopped if the procedure is at fault, and LabBroken if the lab is."""
        settings = _settings_of(self._read_nodes())
        old_ids = read_node_ids(self.installer.cluster.of_machines(machines))
        watch = LeaderWatch.start(self.installer.cluster.managers)
        self._run_steps("upgrade.before", self.installer.context.spec.upgrade.before, machines)
        handover_seconds = watch.leaderless_seconds()  # a demoted leader hands over before the installation
        change = self.installer.change_engine(machines, engine, activate=partial(self._finish, settings))
        if not change.problem:  # only a step can join a node again, so a new id is intended
            ids = read_node_ids(self.installer.cluster.of_machines(machines))
            self.installer.rejoined.update(ids.items() - old_ids.items())
        return replace(change, leaderless_seconds=handover_seconds) if change.leaderless_seconds is None else change

    def _finish(self, earlier_settings: _NodeSettings, machines: Sequence[Machine]) -> None:
        """Bring the nodes back after the installation. Raises ConditionNotMet if Docker does not start."""
        installer, cluster = self.installer, self.installer.cluster
        section = installer.context.spec.upgrade
        log_positions = cluster.on_each(Machine.engine_log_position, machines)

        def require_engines() -> None:
            for machine in machines:
                installer.require_running(machine, log_positions[machine.name])

        if section.reboot:
            reboot_machines(cluster, machines)
        else:
            installer.stop_for_restart(machines)
            cluster.start_docker(machines)
        installer.reload_lost_images(machines)
        try:  # even if Docker is down, because a step may start it
            self._run_steps("upgrade.after", section.after, machines)
        except UpgradeStopped:
            require_engines()  # an engine that did not start explains the step's failure
            raise
        require_engines()
        installer.reload_lost_images(machines)
        self._require_unlocked([each for each in machines if installer.unlock_key and each in cluster.managers])
        nodes = self._read_nodes()
        _require_listed_once(machines, nodes)
        if changes := [*_describe_changes(earlier_settings, _settings_of(nodes))]:
            raise UpgradeStopped(StopCause.NODE_NOT_RETURNED, changes)

    def _require_unlocked(self, managers: Sequence[Machine]) -> None:
        for machine in managers:
            if isinstance(autolock.poll_swarm_states(self.installer.cluster, [machine], "locked"), Done):
                text = message("the steps leave {machine} locked", machine=machine)
                raise UpgradeStopped(StopCause.LEFT_LOCKED, [text])
            self.installer.restart_without_gossip(machine)

    def _read_nodes(self) -> Sequence[SwarmObject]:
        """Read the node list, without the fields that `judge.accept` lists. Raises ConditionNotMet."""
        cluster = self.installer.cluster

        def poll() -> Answer[ClusterState]:  # a step may have begun a change of leader
            if not (leader := current_leader(cluster)):
                return NotYet(message("no manager reports a leader"))
            try:
                return Done(read_user_objects(cluster.machine(leader)))
            except DaemonError as problem:
                return NotYet(problem.message)

        state = cluster.wait(message("a manager lists the nodes"), poll, seconds=ELECTION_SECONDS)
        return state.without(self.installer.context.ignored_fields).objects_with_prefix("node/")

    def _run_steps(self, phase: str, steps: Sequence[NodeStep], machines: Sequence[Machine]) -> None:
        """Run the steps for each node in turn, and stop at the first that fails, as a playbook does."""
        for machine in machines:
            runner = self._create_runner(machine)
            for step in steps:
                try:
                    placed = step.model_copy(update={"on": self._resolve_target(step, machine, machines)})
                except ConditionNotMet as problem:
                    why = summarize_error(problem)
                    text = message("{phase}: `{line}`: {problem}", phase=phase, line=title_of(step), problem=why)
                    require_healthy_lab(self.installer.cluster, [text])
                    raise UpgradeStopped(StopCause.STEP_FAILED, [text]) from None
                self._require_success(runner.run(phase, [placed], self.installer.context.roles))
                self.after_step()

    def _create_runner(self, machine: Machine) -> ProcedureRunner:
        context = self.installer.context
        variables = {
            "UPGRADE_NODE": machine.name,
            "UPGRADE_ADDRESS": machine.address,
            "UPGRADE_ROLE": machine.node.role,
            **servers.step_variables(context.spec),
        }
        if self.installer.unlock_key:
            variables["UNLOCK_KEY"] = self.installer.unlock_key
        return ProcedureRunner(variables, context.declared.resolve_services, context.interval_shortener)

    def _resolve_target(self, step: NodeStep, machine: Machine, upgraded: Sequence[Machine]) -> str:
        """Return the step's target as any other step would name it. Raises ConditionNotMet without a leader."""
        cluster = self.installer.cluster
        if step.on == UpgradeTarget.NODE:
            return machine.name
        if step.on == UpgradeTarget.OTHER_MANAGER:
            leader = wait_for_leader(cluster, ELECTION_SECONDS)
            managers = (
                each.hostname for each in read_manager_view(leader.engine).nodes if each.reachability == "reachable"
            )
            names = {each.name for each in cluster.machines if each not in upgraded}
            return next((each for each in (leader.name, *managers) if each in names), leader.name)
        if step.on in _TARGETS_THAT_NEED_LEADER:  # an earlier step or the restart may have caused an election
            wait_for_leader(cluster, ELECTION_SECONDS)
            self.installer.context.refresh_roles()
        return step.on

    def _require_success(self, runs: Sequence[StepRun]) -> None:
        if unreachable := [each.machine for each in runs if each.result.connection_lost]:
            text = message(
                "{machines:,} cannot be reached after a step. To reboot a node, set upgrade.reboot instead.",
                machines=unreachable,
            )
            raise LabBroken(text)
        require_step_needs_met(runs, self.installer.context.declared)
        if failures := rollback_failures([*check_steps(runs)]):
            texts = [*dict.fromkeys(each.text for each in failures)]
            require_healthy_lab(self.installer.cluster, texts, reasons=failures)
            raise UpgradeStopped(StopCause.STEP_FAILED, texts)


def _settings_of(nodes: Sequence[SwarmObject]) -> _NodeSettings:
    """Return what a procedure changes for a while."""
    return {(node.name, key): node.fields["Spec"].get(key, "") for node in nodes for key in ("Availability", "Role")}


def _require_listed_once(machines: Sequence[Machine], nodes: Sequence[SwarmObject]) -> None:
    for machine in machines:
        if (count := sum(node.name == machine.name for node in nodes)) > 1:
            text = message("{machine} is listed {number} times", machine=machine, number=count)
            advice = message(
                "A node that leaves the swarm keeps its entry. Remove that with `docker node rm $UPGRADE_NODE` "
                "before the node joins again."
            )
            raise UpgradeStopped(StopCause.NODE_NOT_RETURNED, [text], advice)


def _describe_changes(before: _NodeSettings, after: _NodeSettings) -> Iterator[Message]:
    for (name, key), old in before.items():
        new = after.get((name, key), old)  # the check of the membership reports a node that is gone
        if new != old and key == "Role":
            yield message(
                "the steps leave {machine} with the role {new} instead of {old}", machine=name, new=new, old=old
            )
        elif new != old:
            yield message(
                "the steps leave {machine} with the availability {new} instead of {old}", machine=name, new=new, old=old
            )
