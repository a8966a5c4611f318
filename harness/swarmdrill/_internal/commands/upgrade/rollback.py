"""Test whether an upgrade can be undone: by a downgrade of the engines alone, or by a downgrade and a restore.

`step_number` is the upgrade step after which a rollback is tested. A restore point is the swarm as it was backed up.
A `timeout_finding` is a failure that an overloaded host could explain. A `difference_finding` is one that it cannot.
"""

import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.actions import ActionLog
from swarmdrill._internal.commands.upgrade.attribution import OverloadGuard, require_restore_at_fault, rollback_failures
from swarmdrill._internal.commands.upgrade.comparison import find_changes, wait_for_workload
from swarmdrill._internal.commands.upgrade.decision import list_causes_of_no_go
from swarmdrill._internal.commands.upgrade.downgrade import downgrade, save_packages
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import Incident, UpgradeResults
from swarmdrill._internal.commands.upgrade.outcome import RollbackMethod, RollbackResult
from swarmdrill._internal.commands.upgrade.procedure.own_rollback import rehearse_own_rollback
from swarmdrill._internal.commands.upgrade.rollback_impact import (
    describe_downtime,
    describe_outages,
    weigh_listed_stores,
)
from swarmdrill._internal.commands.upgrade.rollback_record import list_commands, list_repairs, list_step_commands
from swarmdrill._internal.execution.roles import current_leader
from swarmdrill._internal.judge.attribution import difference_finding, is_timeout, timeout_finding
from swarmdrill._internal.judge.findings import list_later_findings
from swarmdrill._internal.judge.objects import with_credentials_of
from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.pipeline.backup_stage import run_backup
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.control.lab_copy import take_lab_copy
from swarmdrill._internal.pipeline.control.request import ControlRequest, judge_by_control
from swarmdrill._internal.pipeline.disasters import DisasterTarget, cause_disaster
from swarmdrill._internal.pipeline.history import add_snapshot
from swarmdrill._internal.pipeline.proof_rule import read_policy
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.pipeline.restore_stage import RestorePoint, read_restore_point, run_restore
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed, require_step_needs_met
from swarmdrill._internal.request.drill_file import Disaster

Problems = Sequence[Reason]


def back_up_for_rollback(deployment: Deployment) -> tuple[RestorePoint, Problems]:
    """Run the user's backup. Return the state that a restore must recover, and the backup's failures.

    Raises ConditionNotMet if there is no leader afterwards, and LabBroken if Docker itself failed.
    """
    journal = deployment.context.journal
    deployment.context.traffic.resume(deployment.context.roles)  # an earlier restore has stopped it
    backup = run_backup(deployment, len(journal.backups) + 1, download=True)
    failures = without_warnings(backup.findings)
    texts = [each.text for each in failures]
    if not backup.has_leader:
        raise ConditionNotMet(message("the swarm cannot be managed after the backup: {why:;}", why=texts))
    if journal.unknown_causes:  # why the verdict must be unknown
        raise LabBroken(message("{problems:;}", problems=[*journal.unknown_causes, *texts]))
    if not failures:
        take_lab_copy(deployment.context)
        add_snapshot(deployment)
        if deployment.context.data_tracker.lab_copy:  # the requests that it held up must not count against the upgrade
            deployment.wait_for_probes()
    restore_point = read_restore_point(deployment)
    if after_backup := journal.checkpoints[-1].observation.state:  # only the backup may rotate credentials
        restore_point = replace(restore_point, state=with_credentials_of(restore_point.state, after_backup))
    return restore_point, failures


def prepare_rollback(installer: DockerInstaller, results: UpgradeResults) -> None:
    """Save the nodes' packages, and note the commands on which the lab's rollback depends. Raises LabBroken."""
    notes, versions = results.notes, results.plan.request.versions
    if notes.has_built_in_rollback:
        notes.state_backup = [*list_step_commands(installer, installer.context.step_runner.runs, "backup")]
    notes.package_backup = save_packages(installer, versions[0], versions[-1])


@dataclass
class RollbackTester:
    """Rolls every node back to `original_engine`, and appends each result to `results`.

    Each restore test takes its own backup, because a procedure restores its latest one.
    """

    installer: DockerInstaller
    overload_guard: OverloadGuard  # raises LabBroken for failures that the lab explains
    original_engine: str
    results: list[RollbackResult]
    same_ids: bool = True  # False if the upgrade may have created objects again, which a downgrade does not undo
    is_built_in: bool = False  # whether the backup and the restore are the lab's own
    _replacement_reason: Message = NO_MESSAGE  # of the current test's downgrade
    _old_engine_read_state: bool | None = None  # whether the old engine could load the state intact; None if unknown
    _check_seconds: float = 0.0  # of the traffic and the control, which are no part of the rollback

    @property
    def _deployment(self) -> Deployment:
        return self.overload_guard.deployment

    def test_rollback(self, step_number: int, restore_point: RestorePoint) -> bool:
        """Test a downgrade alone after a step, and then a restore. Return whether `restore_point` was recovered."""
        self._old_engine_read_state = None
        self._run_and_record(RollbackMethod.ENGINES, step_number, lambda: self._test_downgrade(restore_point.state))
        # `_test_downgrade` has set `_old_engine_read_state`. Store it in the field `read` of the result just recorded.
        self.results[-1] = replace(self.results[-1], read=self._old_engine_read_state)
        return self._run_and_record(RollbackMethod.BACKUP, step_number, lambda: self._test_restore(restore_point))

    def test_own_rollback(self, upgrade: UpgradeResults, restore_point: RestorePoint) -> bool:
        """Test upgrade.rollback and, if it works, a restore. Its failures become incidents of the `upgrade`."""
        failures: list[Reason] = []
        outages: list[Message] = []

        def roll_back() -> Problems:
            try:
                own = rehearse_own_rollback(
                    self.installer, self._deployment, upgrade, restore_point.state, same_ids=self.same_ids
                )
            except ConditionNotMet as problem:
                failures.append(timeout_finding(summarize_error(problem)))
            else:
                failures.extend(list_causes_of_no_go(own, read_policy(self._deployment.context.declared)))
                outages.extend(describe_downtime(own.notes.downtime))
            return failures

        step_number = len(upgrade.steps)
        works = self._run_and_record(RollbackMethod.ENGINES, step_number, roll_back)
        self.results[-1] = replace(self.results[-1], is_own=True, outages=[*self.results[-1].outages, *outages])
        for failure in failures:  # conclusive, because the lab has been ruled out
            finding = difference_finding(message("your rollback failed: {why}", why=failure.text))
            upgrade.notes.incidents.append(
                Incident("own-rollback-failed", replace(finding, specific_advice=failure.specific_advice))
            )
        return works and self._run_and_record(
            RollbackMethod.BACKUP, step_number, partial(self._test_restore, restore_point)
        )

    def upgrade_and_test_rollback(self, step_number: int, engine_by_node: Mapping[str, str]) -> bool:
        """Back up, upgrade to `engine_by_node`, then test a downgrade and a restore. Raises ConditionNotMet."""
        restore_point, _ = back_up_for_rollback(self._deployment)
        self._upgrade(engine_by_node)
        return self.test_rollback(step_number, restore_point)

    def test_restore_of_post_upgrade_backup(self, step_number: int, engine_by_node: Mapping[str, str]) -> bool:
        """Test whether a backup taken after the upgrade restores on the old engine. Raises ConditionNotMet."""

        def roll_back() -> Problems:
            restore_point, failures = back_up_for_rollback(self._deployment)
            if failures:
                return rollback_failures(failures)
            with suppress(ConditionNotMet):  # the downgrade itself may fail: the restore replaces the state
                downgrade_problem = self._downgrade()
                if not downgrade_problem:  # let the services start again before the restore
                    wait_for_workload(self._deployment)
            return self._test_restore(restore_point)

        self._upgrade(engine_by_node)
        return self._run_and_record(RollbackMethod.LATER_BACKUP, step_number, roll_back)

    def _upgrade(self, engine_by_node: Mapping[str, str]) -> None:
        cluster, current = self.installer.cluster, self.installer.engine_by_node
        outdated = [each for each in cluster.machines if engine_by_node[each.name] != current[each.name]]
        for engine in dict.fromkeys(engine_by_node[each.name] for each in outdated):  # each target engine once
            machines = [each for each in outdated if engine_by_node[each.name] == engine]
            self.installer.change_and_recover(self._deployment, machines, engine)

    def _downgrade(self) -> Message:
        """Put every node back on the original engine. Return why the nodes did not recover; empty if they did."""
        cluster, engine_by_node = self.installer.cluster, self.installer.engine_by_node
        upgraded = [each for each in cluster.machines if engine_by_node[each.name] != self.original_engine]
        self._deployment.context.container_reader.excuse_machines(each.name for each in upgraded)
        change = downgrade(self.installer, upgraded, self.original_engine)
        self._replacement_reason = change.replacement_reason
        return change.problem

    def _test_downgrade(self, before: ClusterState) -> Problems:
        """Downgrade, compare the swarm with its state `before` the upgrade, and set `_old_engine_read_state`."""
        times = RecoveryTimes(time.time())
        self._deployment.context.journal.recovery_times.append(times)
        if problem := self._downgrade():
            # The old engine has provably rejected the state only if all nodes have it and it exited on a manager.
            all_downgraded = set(self.installer.engine_by_node.values()) == {self.original_engine}
            has_rejected = all_downgraded and any(not dockerd_pids(each) for each in self.installer.cluster.managers)
            self._old_engine_read_state = False if has_rejected else None
            return [timeout_finding(problem)]
        # Even fields that the newer API omitted must match.
        rejoined = self.installer.rejoined
        differences = list(find_changes(self._deployment, before, rejoined, times=times, same_ids=self.same_ids))
        # Timeouts only show that something did not recover. Any other difference means lost or altered state.
        self._old_engine_read_state = all(map(is_timeout, differences))
        return differences

    def _test_restore(self, restore_point: RestorePoint) -> Problems:
        """Restore on the original engine; return the failures. Raises LabBroken if the lab or Docker explains them."""
        version = self.original_engine
        stuck = [name for name, engine in self.installer.engine_by_node.items() if engine != version]
        if stuck:
            text = message("{machines:,} could not be downgraded to Docker {version}", machines=stuck, version=version)
            return [timeout_finding(text)]
        context = self._deployment.context
        monitor = context.monitor
        backup = context.journal.backups[-1]
        context.traffic.stop(context.roles)
        context.data_tracker.databases.stop_writers(context.cluster)
        context.data_tracker.databases.after_backup(context.cluster)  # the application has changed more rows since
        earlier_run_count = len(context.step_runner.runs)  # the step runs after these are the restore's
        # An upgrade leaves the user's objects unchanged, so they cannot prove that a restore happened. The monitor's
        # writes (configs that it keeps creating) can: a restore must undo those that were made after the backup.
        must_be_undone = {each.name for each in monitor.timed_writes if backup.ended_at < each.requested_at}
        if current_leader(context.cluster):  # else keep the last known roles: a restore stops all managers anyway
            context.refresh_roles()  # note which manager leads now, for steps that name the leader or a follower
            # Remove the stacks if the restore is to redeploy them, or a restore that does nothing would pass.
            if not context.requires_same_ids:  # the procedure recreates objects instead of restoring the Raft state
                target = DisasterTarget(context.roles, tuple(context.request.stacks), restore_point.state)
                context.assign_roles(cause_disaster(Disaster.STACK_REMOVED, target))
        if context.requires_same_ids:
            context.data_tracker.databases.note_no_disaster()
        if self.is_built_in:  # a plain container that the lab's own restart leaves down is not the operator's fault
            context.container_reader.excuse_machines(each.name for each in context.cluster.machines)
        else:
            context.container_reader.withdraw_excuses(context.cluster.machines)
        restored = run_restore(self._deployment, restore_point)
        if rollback_failures(restored.findings):
            require_step_needs_met(context.step_runner.runs, context.declared, context.roles, has_drill_failed=True)
        # The backup may also lack writes made while it ran. Tell the monitor that the undone writes are not data loss.
        may_be_undone = {each.name for each in monitor.timed_writes if each.acknowledged_at >= backup.started_at}
        monitor.discard_writes(may_be_undone - restored.surviving_writes)
        leftovers = must_be_undone & restored.surviving_writes
        if context.requires_same_ids and leftovers:  # only a restore of the Raft state undoes writes
            text = message(
                "the restore had no effect on the swarm's state: {n} changes made after the backup still exist",
                n=len(leftovers),
            )
            return [*rollback_failures(restored.findings), difference_finding(text)]
        require_restore_at_fault(context.cluster, restored.findings, context.step_runner.runs[earlier_run_count:])
        if failures := rollback_failures(restored.findings):
            return failures
        request = ControlRequest.create(context.data_tracker, context.journal.checkpoints[-1])
        began = time.time()
        context.repeat_traffic()
        losses = judge_by_control(self._deployment, request) if request else []
        self._check_seconds = time.time() - began
        later_findings = list_later_findings(context.journal.checkpoints[-1:], read_policy(context.declared))
        return rollback_failures([*losses, *later_findings])

    def _run_and_record(self, method: RollbackMethod, step_number: int, action: Callable[[], Problems]) -> bool:
        started_at, self._check_seconds = time.time(), 0.0
        journal = self._deployment.context.journal
        earlier_checkpoint_count = len(journal.checkpoints)
        step_runs = self._deployment.context.step_runner.runs
        earlier_run_count = len(step_runs)
        self.installer.actions, self._replacement_reason = ActionLog(), NO_MESSAGE
        with trace.phase("test rollback after step {number}: {way}", number=step_number, way=method.value):
            try:
                problems = action()
            except UnmetStepNeed:
                raise
            except (ConditionNotMet, UsageProblem) as problem:
                make_finding = timeout_finding if isinstance(problem, ConditionNotMet) else difference_finding
                problems = [make_finding(summarize_error(problem))]
            summary = self.overload_guard.confirm_failures(problems, started_at)
            if problems:
                trace.fail_step(message("{problems:;}", problems=[each.text for each in problems]))
        ended_at = time.time() - self._check_seconds
        times = next((each for each in reversed(journal.recovery_times) if each.began >= started_at), None)
        result = RollbackResult(
            method,
            step_number,
            works=not problems,
            found=summary,
            seconds=round(ended_at - started_at, 1),
            outages=[*describe_outages(self._deployment, times, started_at, ended_at)],
            stores=weigh_listed_stores(journal.checkpoints[earlier_checkpoint_count:]),
            commands=[*list_commands(self.installer, step_runs[earlier_run_count:] if self.is_built_in else ())],
            replacement_reason=self._replacement_reason,
            repairs=[*list_repairs(self.installer, started_at)],
        )
        self.results.append(result)
        return not problems
