"""Run the steps under `upgrade` one after the other, as a script does: without a pause, until one fails."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import UpgradePlan
from swarmdrill._internal.commands.upgrade.move_plan import Move
from swarmdrill._internal.commands.upgrade.outcome import RehearsedCommand
from swarmdrill._internal.commands.upgrade.procedure.nodes import leave_to_procedure
from swarmdrill._internal.commands.upgrade.procedure.quorum import EngineTimeline
from swarmdrill._internal.commands.upgrade.watch import SwarmWatch
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.roles import MachineRoles, current_leader
from swarmdrill._internal.execution.service_steps import ProcedureRunner
from swarmdrill._internal.execution.stack_adapter import StackAdapter
from swarmdrill._internal.execution.steps import CommandExit, StepRun, name_of, title_of
from swarmdrill._internal.lab.faults.reboot import reboot_machines
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backup_checks import check_steps
from swarmdrill._internal.request.drill_file import Step
from swarmdrill._internal.request.fields import On, UpgradeTarget

_TARGETS_BY_LEADER = (On.LEADER, On.FOLLOWERS, On.ANY_FOLLOWER, UpgradeTarget.OTHER_MANAGER)


@dataclass
class Turn:
    """The part of the procedure that changes some nodes' version. `upgrade.steps` is one turn for all. Unix times."""

    machines: Sequence[Machine]
    engine: str
    began: float
    ended: float = 0.0
    is_downgrade: bool = False
    replacement_reason: Message = NO_MESSAGE
    problem: Message = NO_MESSAGE  # why the lab could not install or restart Docker for the short form
    engine_by_node: Mapping[str, str] = field(default_factory=dict)  # the versions that it should leave

    @property
    def title(self) -> Message:
        return message("{machines:,} to {version}", machines=self.machines, version=self.engine)


class _Ended(Exception):
    """The procedure does not go on."""

    def __init__(self, reason: Message) -> None:
        super().__init__(reason)
        self.reason = reason


@dataclass
class Driver:
    """Runs the procedure. It ends early if a step fails, or once `find_failure` returns what settles the verdict."""

    installer: DockerInstaller
    watch: SwarmWatch
    timeline: EngineTimeline
    commands: list[RehearsedCommand]
    find_failure: Callable[[], Message]
    turns: list[Turn] = field(default_factory=list)
    runs: list[StepRun] = field(default_factory=list)
    failed_runs: Sequence[StepRun] = ()
    _has_ended: bool = False

    def run(self, plan: UpgradePlan) -> None:
        if steps := self.installer.context.spec.upgrade.steps:
            self._begin_turn_of_all(plan.request.versions[-1])
            with trace.phase("run your procedure"), self._ending_on_failure():
                self._run_steps("upgrade.steps", steps, {})
        else:
            self._run_short_form(plan)
        self.turns[-1].ended = time.time()

    def roll_back(self, plan: UpgradePlan) -> None:
        self._begin_turn_of_all(plan.request.versions[0])
        with trace.phase("run your rollback"), self._ending_on_failure():
            self._run_steps("upgrade.rollback", self.installer.context.spec.upgrade.rollback, {})
        self.turns[-1].ended = time.time()

    def _begin_turn_of_all(self, engine: str) -> None:
        engine_by_node = dict.fromkeys(self.installer.engine_by_node, engine)
        self.turns.append(Turn(self.installer.cluster.machines, engine, time.time(), engine_by_node=engine_by_node))

    @contextmanager
    def _ending_on_failure(self) -> Iterator[None]:
        """Show an early end as a failure of the current phase."""
        try:
            yield
        except _Ended as ended:
            trace.fail_step(ended.reason)
            self._has_ended = True

    def _run_short_form(self, plan: UpgradePlan) -> None:
        cluster = self.installer.cluster
        machine_by_role: dict[str, Machine] = {}
        for move, version_index in plan.swarm_size.with_target_versions(plan.request.moves):
            if len(set(self.installer.engine_by_node.values())) == 1:
                leader = self._find_leader(cluster)
                leader_first = sorted(cluster.machines, key=lambda machine: machine.name != leader)
                machine_by_role = dict(zip(plan.swarm_size.roles, leader_first, strict=True))
            machines = [machine_by_role[role] for role in move.roles]
            engine = plan.request.versions[version_index]
            phase = trace.phase("upgrade {machines:,} to Docker {version}", machines=machines, version=engine)
            with phase, self._ending_on_failure():
                self._take_turn(move, machines, engine)
            if self._has_ended:
                return

    def _take_turn(self, move: Move, machines: Sequence[Machine], engine: str) -> None:
        section = self.installer.context.spec.upgrade
        engine_by_node = self.installer.engine_by_node | {machine.name: engine for machine in machines}
        turn = Turn(machines, engine, time.time(), is_downgrade=move.is_downgrade, engine_by_node=engine_by_node)
        self.turns.append(turn)
        self._run_for_each_node("upgrade.before", section.before, machines)
        try:
            self._install(turn)
            log_positions = self.installer.cluster.on_each(Machine.engine_log_position, machines)
            self._restart(machines)
            self._run_for_each_node("upgrade.after", section.after, machines)  # one may start Docker
            for machine in () if section.reboot else machines:  # a script would have stopped at its failed restart
                self.installer.require_running(machine, log_positions[machine.name])
        except ConditionNotMet as problem:
            turn.problem = summarize_error(problem)
            raise _Ended(turn.problem) from None
        if move.pause_seconds:
            with trace.step("pause for {seconds} s", seconds=move.pause_seconds):
                time.sleep(move.pause_seconds)
        turn.ended = time.time()

    def _install(self, turn: Turn) -> None:
        installer = self.installer
        turn.replacement_reason = installer.stage_packages(turn.machines, turn.engine)
        if not turn.replacement_reason:
            installer.install_on(turn.machines, turn.engine)
            return
        self.timeline.note_replacement(turn.machines)
        installer.replace_nodes(turn.machines, turn.engine)
        leave_to_procedure(installer.cluster, turn.machines)

    def _restart(self, machines: Sequence[Machine]) -> None:
        cluster = self.installer.cluster
        if self.installer.context.spec.upgrade.reboot:
            reboot_machines(cluster, machines)
            return
        with trace.phase("restart Docker on {machines:,}", machines=machines):
            self.installer.stop_for_restart(machines)
            cluster.start_docker(machines)

    def _run_for_each_node(self, phase: str, steps: Sequence[Step], machines: Sequence[Machine]) -> None:
        for machine in machines:
            variables = {
                "UPGRADE_NODE": machine.hostname,
                "UPGRADE_ADDRESS": machine.address,
                "UPGRADE_ROLE": machine.node.role,
            }
            self._run_steps(phase, steps, variables)

    def _run_steps(self, phase: str, steps: Sequence[Step], node_variables: Mapping[str, str]) -> None:
        context = self.installer.context
        node = context.roles.client.host_names.lab_name(node_variables.get("UPGRADE_NODE", ""))
        variables = {**node_variables, **servers.step_variables(context.spec)}
        if self.installer.unlock_key:
            variables["UNLOCK_KEY"] = self.installer.unlock_key
        adapter = StackAdapter(context.request.drill, context.request.stacks, context.request.environment)
        runner = ProcedureRunner(variables, context.declared.resolve_services, context.interval_shortener, adapter)
        runner.find_leader, runner.allows_reboots = self._find_leader, True
        for step in steps:
            roles = self._assign_roles() if step.on in _TARGETS_BY_LEADER else context.roles
            placed = step.model_copy(update={"on": self._resolve_target(step.on, node, roles)})
            runs = _run_step(runner, phase, placed, roles)
            self.commands.append(_describe_command(phase, step, node, runs))
            self.runs += runs
            self.failed_runs = [run for run in runs if not run.succeeded and not step.allow_failure]
            if self.failed_runs:
                raise _Ended(next(check_steps(self.failed_runs)).text)
            if failure := self.find_failure():
                raise _Ended(failure)

    def _find_leader(self, cluster: Cluster) -> str:
        """Return the leader's name or, during an election or a reboot, that of the last one that was seen."""
        with suppress(LabBroken):
            if leader := current_leader(cluster):
                return leader
        return self.watch.sightings[-1].leader

    def _assign_roles(self) -> MachineRoles:
        context = self.installer.context
        leader = self._find_leader(context.cluster) or context.roles.leader
        followers = [machine.name for machine in context.cluster.managers if machine.name != leader]
        return replace(context.roles, leader=leader, any_follower=next(iter(followers), ""))

    def _resolve_target(self, target: str, node: str, roles: MachineRoles) -> str:
        """Return the target as any other step would name it. `node` is the one that is being upgraded."""
        if target == UpgradeTarget.NODE:
            return node
        if target != UpgradeTarget.OTHER_MANAGER:
            return target
        listed = self.installer.context.monitor.nodes
        managers = [row["Hostname"] for row in listed if row["ManagerStatus"] in ("Leader", "Reachable")]
        others = {machine.name for machine in roles.cluster.machines if machine not in self.turns[-1].machines}
        return next((name for name in (roles.leader, *managers) if name in others), roles.leader)


def _run_step(runner: ProcedureRunner, phase: str, step: Step, roles: MachineRoles) -> list[StepRun]:
    """Run a step. It may reboot its own node, but it fails if an earlier step has left that node rebooting."""
    began = time.time()
    try:
        return list(runner.run(phase, [step], roles))
    except MachineUnreachable as problem:
        result = CommandExit(None, summarize_error(problem), "", connection_lost=True)
        return [StepRun(phase, step.service or step.on, step, result, began, time.time())]


def _describe_command(phase: str, step: Step, node: str, runs: Sequence[StepRun]) -> RehearsedCommand:
    seconds = max(run.ended_at for run in runs) - min(run.started_at for run in runs) if runs else 0.0
    return RehearsedCommand(
        phase=phase,
        name=name_of(step),
        run=title_of(step),
        on=step.service or step.on,
        machines=[run.machine for run in runs],
        node=node,
        seconds=round(seconds, 1),
        succeeded=all(run.succeeded for run in runs),
    )
