"""Rehearse the operator's procedure: let it run while the lab watches, and judge only after its last step."""

import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from itertools import pairwise

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, summarize_error
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.commands.upgrade import comparison, load
from swarmdrill._internal.commands.upgrade.attribution import require_upgrade_at_fault
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import Incident, LoadResult, StopCause, UpgradeResults, UpgradeStopped
from swarmdrill._internal.commands.upgrade.outcome import UpgradeStep
from swarmdrill._internal.commands.upgrade.procedure import end_state
from swarmdrill._internal.commands.upgrade.procedure.driver import Driver, Turn
from swarmdrill._internal.commands.upgrade.procedure.failed_steps import blame_failed_step
from swarmdrill._internal.commands.upgrade.procedure.missing_packages import unless_package_was_missing
from swarmdrill._internal.commands.upgrade.procedure.nodes import ask_for_reboots, left_to_procedure
from swarmdrill._internal.commands.upgrade.procedure.quorum import EngineTimeline, ManagementHistory
from swarmdrill._internal.commands.upgrade.task_moves import TaskMoves
from swarmdrill._internal.commands.upgrade.watch import Sighting, SwarmWatch
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.judge.attribution import difference_finding, timeout_finding
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.lab.faults.reboot import list_rebooted
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes

_DURING_PROCEDURE = message("during your procedure")


@dataclass
class ProcedureStage:
    installer: DockerInstaller
    deployment: Deployment
    membership: comparison.Membership
    task_moves: TaskMoves
    watch: SwarmWatch
    results: UpgradeResults
    is_rollback: bool = False  # whether to run upgrade.rollback instead of the upgrade
    _rebooted: Sequence[str] = ()  # the machines that the procedure has rebooted

    def run(self) -> dict[int, Mapping[str, str]]:
        """Add the procedure's steps and incidents to the results. Return each node's engine after each good step.

        Raises UpgradeStopped if the procedure has failed so that its rollback is of no interest, and LabBroken.
        """
        context, notes = self.deployment.context, self.results.notes
        settings, log_mark = end_state.SwarmSettings.read(context), context.cluster.mark_logs()
        timeline = EngineTimeline()
        driver = Driver(self.installer, self.watch, timeline, notes.commands, self._describe_left_data)
        self.watch.on_sighting = self._note_left_data
        if not self.is_rollback:
            notes.reboot_required = ask_for_reboots(context.cluster)
        without_probe = context.probe_deployment.removed(context.cluster, keeps_load_server=True)
        with without_probe, left_to_procedure(self.installer):
            run_steps = driver.roll_back if self.is_rollback else driver.run
            run_steps(self.results.plan)
        notes.step_starts += [turn.began for turn in driver.turns]
        first, last = driver.turns[0], driver.turns[-1]
        notes.procedure_seconds = round(last.ended - first.began, 1)
        self._rebooted = notes.rebooted = list_rebooted(context.cluster)
        notes.not_covered += self._describe_untested_boot()
        self.watch.look()
        for machine, log in log_mark.read_all().items():
            for error in end_state.find_crashes(log):
                text = message("{machine}'s engine crashed: {words}", machine=machine, words=error)
                notes.incidents.append(Incident("engine-crashed", difference_finding(text)))
        for turn, following in pairwise(driver.turns):
            self.results.steps.append(self._measure(turn, until=following.began))
        try:
            with _stopping_in(last), unless_package_was_missing(context, driver.runs):
                problem = self._check_end_state(driver, settings)
                step = self._check_swarm(last, problem)
        except UpgradeStopped:  # the earlier turns alone would understate what the procedure cost
            required = self.deployment.required_responses
            self.results.load = LoadResult(load.summarize_requests(context.monitor, required, first.began, time.time()))
            raise
        finally:
            self._judge_outages(timeline, first.began)
        require_upgrade_at_fault(context.cluster, step, self.results)
        self.results.steps.append(step)
        if step.failures:
            notes.step_failures[len(self.results.steps)] = notes.checkpoints[-1].assess().failures
        good_turns = driver.turns[:-1] if problem else driver.turns
        return {number: turn.engine_by_node for number, turn in enumerate(good_turns, 1)}

    def _describe_untested_boot(self) -> Iterator[Message]:
        context = self.deployment.context
        section = context.spec.upgrade
        if not (self._rebooted or section.reboot or section.steps):
            yield message("rebooting nodes (upgrade.reboot)")
        elif not (self._rebooted or section.reboot):
            yield message("rebooting nodes (your steps rebooted none)")
        elif not context.cluster.hypervisor.is_available:
            yield message("a new kernel, and the boot of a real host (a container node keeps this host's kernel)")

    def _note_left_data(self, sighting: Sighting) -> None:
        data = self.deployment.context.data_tracker.baseline
        self.results.notes.left_data.observe(data, sighting.placements, _DURING_PROCEDURE)

    def _describe_left_data(self) -> Message:
        failures = [*self.results.notes.left_data.failures.values()]  # a copy, because the watch's thread adds to them
        return failures[0] if failures else NO_MESSAGE

    def _check_end_state(self, driver: Driver, before: end_state.SwarmSettings) -> Message:
        """Return why a node has not come back; empty if all have. Raises UpgradeStopped for any other failure."""
        installer, context, last = self.installer, self.deployment.context, driver.turns[-1]
        if (
            self.is_rollback or context.spec.upgrade.steps
        ):  # so that a rollback installs the original packages on every node
            installer.engine_by_node.update(last.engine_by_node)
        errors = end_state.find_stopped_engines(installer)
        start_failures = []
        for machine, error in errors.items():
            if error:
                start_failures.append(
                    message("Docker does not start on {machine}: {words}", machine=machine, words=error)
                )
        if last.problem or start_failures:  # this also explains a failed step
            return last.problem or join_messages(start_failures)
        self.task_moves.require_none()
        if driver.failed_runs:
            blame_failed_step(context, driver.failed_runs, self.watch.sightings, before.node_ids, self._rebooted)
        if errors:
            texts = [message("Docker is not running on {machine}", machine=machine) for machine in errors]
            require_healthy_lab(context.cluster, texts)
            raise UpgradeStopped(StopCause.LEFT_STOPPED, texts)
        try:
            end_state.require_versions(installer, last.engine_by_node, driver.runs)
            end_state.require_unlocked(installer)
            installer.reload_lost_images(context.cluster.machines)
            after = end_state.SwarmSettings.read(context)
        except ConditionNotMet as problem:
            return summarize_error(problem)
        self.task_moves.check(_DURING_PROCEDURE)
        end_state.require_settings_back(before, after, has_window=context.spec.upgrade.window)
        installer.rejoined.update(after.node_ids.items() - before.node_ids.items())  # only a step can join a node
        return NO_MESSAGE

    def _check_swarm(self, turn: Turn, problem: Message) -> UpgradeStep:
        """Wait for the swarm to recover, and return the last step with the findings of the whole procedure."""
        context = self.deployment.context
        if problem:
            trace.fail_step(problem)
            return replace(self._measure(turn, until=time.time()), problem=problem)
        context.traffic.cover_new_machines(context.roles)
        times = RecoveryTimes(turn.began)
        failures = comparison.check_workload(self.deployment, turn.title, turn.ended, times=times)
        self.task_moves.check(_DURING_PROCEDURE)
        self.watch.look()
        discovery_at = None if Cause.DISCOVERY_SPLIT in failures else times.ended_at(Milestone.DISCOVERY_WORKS)
        step = replace(
            self._measure(turn, until=time.time()),
            failures=failures,
            discovery=failures.get(Cause.DISCOVERY_SPLIT, ""),
            serving=failures.get(Cause.NOT_SERVING, ""),
            # The probe service was removed during the steps, so nothing is known of discovery before their end.
            discovery_recovery_seconds=None if discovery_at is None else round(discovery_at - turn.ended, 1),
        )
        membership = self.membership.with_new_ids(self.installer.rejoined)
        with suppress(ConditionNotMet):  # the checks have reported that there is no leader
            step = replace(step, members=membership.describe_misnamed_nodes())
        return replace(step, ingress=membership.describe_missing_ingress(context.cluster.machines))

    def _measure(self, turn: Turn, until: float) -> UpgradeStep:
        context = self.deployment.context
        names = [machine.name for machine in turn.machines]
        before, after = self.watch.at(turn.began), self.watch.at(until)
        unmanaged = load.longest_outage_seconds(context.monitor.management_samples, turn.began, until)
        leaders = {seen.leader for seen in self.watch.sightings if before.at <= seen.at <= until}
        has_leader_restarted = before.leader in names and bool(unmanaged)
        return UpgradeStep(
            machines=names,
            version=turn.engine,
            seconds=round(turn.ended - turn.began, 1),
            leaderless=round(unmanaged, 1) if len(leaders) > 1 or has_leader_restarted else None,
            problem=NO_MESSAGE,
            unmanaged=unmanaged,
            requests=load.summarize_requests(
                context.monitor, self.deployment.required_responses, turn.began, until, names
            ),
            moved=comparison.count_moved_tasks(before.placements, after.placements),
            exchanged=turn.replacement_reason,
            back=turn.is_downgrade,
            led=before.leader in names,
            rebooted=any(name in self._rebooted for name in names),
        )

    def _judge_outages(self, timeline: EngineTimeline, since: float) -> None:
        context, incidents, now = self.deployment.context, self.results.notes.incidents, time.time()
        if context.spec.upgrade.window:
            return
        stops = timeline.read_stops(context.cluster.managers, since, now)
        history = ManagementHistory(stops, [*context.monitor.management_samples], lambda at: self.watch.at(at).leader)
        for stop in history.find_stopped_majorities():
            text = message(
                "the steps stopped a majority of the managers at once: {machines:,}, for {seconds:.0f} s",
                machines=stop.managers,
                seconds=max(stop.ended - stop.began, 1),
            )
            incidents.append(Incident("majority-stopped", difference_finding(text)))
        for seconds in history.find_unexplained_outages(since, now, self.results.speed.election_seconds):
            text = message("{who}: management outage of {seconds:.0f} s", who=_DURING_PROCEDURE, seconds=seconds)
            finding = timeout_finding(text)
            require_healthy_lab(context.cluster, [text], reasons=[finding])
            incidents.append(Incident("quorum-lost", finding))


@contextmanager
def _stopping_in(turn: Turn) -> Iterator[None]:
    """Note in which turn the rehearsal stopped. A failed step's reasons name it too, because each node has one."""
    try:
        yield
    except UpgradeStopped as stopped:
        stop = stopped.stop
        reasons: Sequence[Message] = stop.reasons
        if stop.cause is StopCause.STEP_FAILED:
            reasons = [message("{who}: {problem}", who=turn.title, problem=reason) for reason in reasons]
        raise UpgradeStopped(stop.cause, reasons, stop.advice, turn.title) from None
