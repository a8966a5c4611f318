"""Run the restores of a fault drill: from the backup files that each fault left, and from damaged backups.

A generation is a version of the swarm's objects and data: "attempt" is the version in the backup under test,
"last-good" the one in the good backup before it, and "live" the one just before the disaster. A restore must yield one
of the `accepted` generations. `ANY_BACKUP_GENERATIONS` accepts all three, and `LIVE_GENERATION_ONLY` only "live".
"""

import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext, suppress
from dataclasses import dataclass, replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.certify.faults import swarm_checks
from swarmdrill._internal.commands.certify.faults.backups import SwarmContents
from swarmdrill._internal.commands.certify.faults.destinations import Destinations, SavedFiles
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.commands.certify.faults.watcher import watching
from swarmdrill._internal.data.file_reads import FileReads
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.roles import current_leader, wait_for_leader
from swarmdrill._internal.execution.ssh_access import describe_assumed_logins
from swarmdrill._internal.judge import checks
from swarmdrill._internal.judge.data import check_data
from swarmdrill._internal.judge.data_model import DataState
from swarmdrill._internal.judge.faults import runs
from swarmdrill._internal.judge.faults.observation import Generation, RestoreObservation, StepResults
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.queries import QUERY_SETTLE_SECONDS
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.takeover import NOT_REPEATABLE, find_retired_workers
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.raft_logs import read_raft_log
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.context import Deployment, DrillRequest, Journal
from swarmdrill._internal.pipeline.control.lab_copy import take_lab_copy
from swarmdrill._internal.pipeline.control.request import ControlRequest, with_control
from swarmdrill._internal.pipeline.disaster_stage import excuse_lost_containers
from swarmdrill._internal.pipeline.disasters import DisasterTarget, cause_disaster
from swarmdrill._internal.pipeline.late_files import add_restarts, watching_restore_reads
from swarmdrill._internal.pipeline.recovery import wait_until_healthy
from swarmdrill._internal.pipeline.restore_checks import RestoreChecks
from swarmdrill._internal.pipeline.restore_stage import build_restore_baseline
from swarmdrill._internal.pipeline.restore_supplies import prepare_machines_for_restore
from swarmdrill._internal.pipeline.settle_wait import wait_until_settled
from swarmdrill._internal.pipeline.watched_restore import WatchedRestore, watched_restore
from swarmdrill._internal.request.disaster_traits import Loss, LostMachines, traits_of
from swarmdrill._internal.request.drill_file import DisasterName

# Together, these are the checks of every restore. The first depend on the generation, so they run once for each.
_CONTENT_CHECKS = (checks.check_objects, check_data, checks.check_restored)
_SWARM_CHECKS = tuple(check for check in checks.ALL_CHECKS if check not in _CONTENT_CHECKS)
_Generations = Mapping[Generation, SwarmContents]  # in each, `restore_point` has the objects; `data` tracks volumes


@dataclass(frozen=True)
class _Expectation:
    baseline: Baseline  # what the checks expect of a swarm that was restored to one generation
    tracker: DataTracker  # compares the restored data with that generation's


_Expectations = Mapping[Generation, _Expectation]


def choose_disaster(request: DrillRequest) -> DisasterName:
    """Choose the disaster that precedes each restore: of those requested, the one that destroys the most."""
    drill = request.drill.spec
    has_data = drill.data.volumes or drill.data.binds or drill.data.queries or drill.data.databases
    partial_losses = (Loss.DATA, Loss.STATE) if has_data else (Loss.STATE, Loss.DATA)
    worst_first = (Loss.EVERYTHING, *partial_losses, Loss.MINOR)
    requested = request.disasters or drill.disaster_names
    return min(requested, key=lambda each: (worst_first.index(traits_of(each).loss), traits_of(each).rank))


def _name_unrestored_managers(failed: Checkpoint, expected: Baseline) -> Checkpoint:
    """Add the check that explains an unhealthy swarm by the managers whose state was not replaced properly."""
    baseline = replace(failed.baseline, seen=expected.seen)
    return replace(failed, baseline=baseline, checks=(*failed.checks, checks.check_id(checks.check_restored)))


class RestoreRunner:
    """Runs the restores of one fault drill. `assumptions` lists what the lab supplied for the first restore.

    `destinations` hold the backup files. `operator` makes the repairs that a person would, such as starting engines.
    """

    def __init__(
        self, deployment: Deployment, destinations: Destinations, operator: Operator, disaster: DisasterName
    ) -> None:
        self._deployment, self._context = deployment, deployment.context
        self._destinations, self._operator, self._disaster = destinations, operator, disaster
        self.assumptions: Sequence[Message] | None = None  # None until the first restore after a disaster
        self.lost_machines: set[str] = set()
        self._has_retired_worker = False
        self._newest_log_position = (0, 0)  # the highest that the drill has seen; every backup is older

    def restore_after_disaster(
        self,
        files: SavedFiles,
        generations: _Generations,
        accepted: Collection[Generation],
        stopped_services: Sequence[str] = (),
        *,
        checks_next_start: bool = False,
    ) -> RestoreObservation:
        """Put the `files` in place, cause the disaster and restore. Wait for one of the `accepted` generations.

        `stopped_services` were down when the backup was made, so the restore need not start them.
        """
        context = self._context
        self._destinations.put_back(files)
        self._note_log_position()
        damaged_tracker = self._cause_disaster(generations["live"], generations["attempt"].leader)
        with trace.phase("copy the backup back to the nodes"):
            # `prepare_machines_for_restore` copies the journal's last backup and ignores its times, so make one up.
            live_state = generations["live"].restore_point.state
            backup = TakenBackup(live_state, started_at=0, ended_at=0, machine_backups=files.keep)
            restore_context = replace(context, journal=Journal(backups=[backup]), data_tracker=damaged_tracker)
            assumptions = prepare_machines_for_restore(restore_context)
            self._destinations.refresh_mounts()
        if self.assumptions is None:
            self.assumptions = assumptions
        wait_until_settled(context.cluster, self._deployment.baseline)
        expected = self._build_expectations(generations, damaged_tracker)
        first_step_index = len(context.step_runner.runs)
        restore_checks = RestoreChecks.begin(self._deployment, self._disaster, self._newest_log_position)
        watching_reads = watching_restore_reads(context) if checks_next_start else nullcontext(FileReads())
        started_at = time.time()
        with watching_reads as reads, self._watching_data(expected) as watched:
            steps = self._run_restore_steps(watched)
            positions = restore_checks.raft_starts.first_positions_with_log()
            start_findings = restore_checks.check_manager_starts(positions, started_at)
            self._operator.restart_stopped_services(stopped_services)  # those that Swarm may not restart by itself
            restore = self._observe_restored_swarm(steps, restore_checks, started_at, expected, accepted)
        restore_checks.record_task_stops(started_at, restore.swarm.observation)
        logins = describe_assumed_logins(context.roles, context.roles.replacement_names, started_at)
        self.assumptions = list(dict.fromkeys([*self.assumptions, *logins]))
        restore = replace(restore, start_warnings={finding.cause: finding.text for finding in start_findings})
        if checks_next_start and not runs.assess_restore(restore, accepted).problems:
            *_, matched = restore.contents  # the comparisons end with the generation that came back
            deployment = replace(self._deployment, context=replace(context, data_tracker=expected[matched].tracker))
            # The later restores expect the data that the disaster spares to stay as it is.
            repeats_traffic = not expected[matched].baseline.data.survived
            restarted = add_restarts(deployment, restore.contents[matched], reads, repeats_traffic=repeats_traffic)
            restore = replace(restore, contents={**restore.contents, matched: restarted})
        return self._add_controls(self._add_lab_failures(restore, accepted, first_step_index), expected, accepted)

    def restore_in_place(self, generations: _Generations) -> RestoreObservation:
        """Restore over the running swarm, with no disaster first, and record what the restore steps stop."""
        if not self._context.data_tracker.lab_copy:  # the live data has changed since the last backup
            take_lab_copy(self._context)
        expected = self._build_expectations(generations, generations["live"].data)
        first_step_index = len(self._context.step_runner.runs)
        restore_checks = self._begin_live_checks()
        started_at = time.time()
        with self._watching_data(expected) as watched:
            with watching(self._deployment, self._destinations) as activity:
                steps = self._run_restore_steps(watched)
            # A restore that fails must change nothing.
            accepted = runs.LIVE_GENERATION_ONLY if steps.failures else runs.ANY_BACKUP_GENERATIONS
            restore = self._observe_restored_swarm(steps, restore_checks, started_at, expected, accepted)
        restore_checks.record_task_stops(started_at, restore.swarm.observation)
        restore = replace(restore, stopped=activity.describe_stops())
        if not restore.contents:  # the swarm is down, so its data was not compared
            restore = replace(restore, destroyed=expected["live"].tracker.find_destroyed_files(self._context.cluster))
        return self._add_controls(self._add_lab_failures(restore, accepted, first_step_index), expected, accepted)

    def recover(self, files: SavedFiles, generations: _Generations) -> bool:
        """Restore a good backup on a swarm that a failed restore has left behind. Return whether that worked."""
        with trace.phase("restore a good backup for the next test"):
            self._destinations.put_back(files)
            self._operator.start_damaged_engines()
            if traits_of(self._disaster).machines is LostMachines.ALL_MANAGERS:
                restore = self.restore_after_disaster(files, generations, runs.ANY_BACKUP_GENERATIONS)
            else:  # restore over whatever is there, without another disaster
                expected = self._build_expectations(generations, generations["live"].data)
                restore_checks, accepted = self._begin_live_checks(), runs.ANY_BACKUP_GENERATIONS
                started_at = time.time()
                with self._watching_data(expected) as watched:
                    steps = self._run_restore_steps(watched)
                    restore = self._observe_restored_swarm(steps, restore_checks, started_at, expected, accepted)
        # Judge it with empty `steps`: a failed step is harmless if the swarm is fit for the next test.
        return not runs.assess_restore(replace(restore, steps=StepResults()), runs.ANY_BACKUP_GENERATIONS).problems

    def _cause_disaster(self, live: SwarmContents, backup_leader: str) -> DataTracker:
        """Cause the disaster, and return a tracker that knows which data it destroyed.

        A `backup_leader` gets the restore's `on: leader` steps, because it has the files of the backup's.
        """
        context = self._context
        live.data.databases.stop_writers(context.cluster)
        context.probe_deployment.remove(context.cluster)
        damaged_tracker = live.data.fork()  # an independent copy
        earlier_renames = context.roles.predecessors  # each replacement machine's former name and address
        backup_leaders = context.roles.machines_for(backup_leader)  # its replacement, after `new-machines`
        if current_leader(context.cluster):  # without a leader, keep the old roles: replacing machines needs none
            context.refresh_roles()
        if backup_leaders:
            context.assign_roles(replace(context.roles, leader=backup_leaders[0].name))
        registry = servers.registry_of(context.spec, context.roles.client)
        stack_names = tuple(context.request.stacks)
        target = DisasterTarget(context.roles, stack_names, live.restore_point.state, damaged_tracker, registry)
        roles = cause_disaster(self._disaster, replace(target, victim=context.spec.victims.get(self._disaster, "")))
        if not earlier_renames:  # otherwise it lost the replacements of the user's machines
            self.lost_machines.update(roles.lost_names)
        # Machines that were renamed by an earlier disaster keep their new names.
        context.assign_roles(replace(roles, predecessors=earlier_renames or roles.predecessors))
        excuse_lost_containers(context, self._disaster)
        return damaged_tracker

    def _build_expectations(self, generations: _Generations, damaged_tracker: DataTracker) -> _Expectations:
        """Return each generation's baseline and data tracker. Generations with the same restore point share both."""
        context = self._context
        by_point_id: dict[int, _Expectation] = {}  # by the `id()` of the restore point
        for contents in generations.values():
            point = contents.restore_point
            if id(point) not in by_point_id:
                tracker = damaged_tracker.fork(expected_from=contents.data)  # knows the damage, expects this data
                baseline = build_restore_baseline(self._deployment, point, tracker.before_restore(context.roles))
                by_point_id[id(point)] = _Expectation(baseline, tracker)
        return {name: by_point_id[id(contents.restore_point)] for name, contents in generations.items()}

    def _note_log_position(self) -> None:
        cluster = self._context.cluster
        if current_leader(cluster):
            position = read_raft_log(wait_for_leader(cluster)).recency_key
            self._newest_log_position = max(self._newest_log_position, position)

    def _begin_live_checks(self) -> RestoreChecks:
        self._note_log_position()
        return RestoreChecks.begin(self._deployment, None, self._newest_log_position)

    def _watching_data(self, expected: _Expectations) -> AbstractContextManager[WatchedRestore]:
        return watched_restore(self._context, [each.tracker for each in expected.values()])

    def _run_restore_steps(self, watched: WatchedRestore) -> StepResults:
        if self._has_retired_worker:
            raise LabBroken(NOT_REPEATABLE)
        with trace.phase("restore"):
            return swarm_checks.summarize_steps(watched.run_steps())

    def _observe_restored_swarm(
        self,
        steps: StepResults,
        restore_checks: RestoreChecks,
        started_at: float,
        expected: _Expectations,
        accepted: Collection[Generation],
    ) -> RestoreObservation:
        baseline = expected["live"].baseline  # for the health checks only
        # The data is left to `_compare_contents`, which reads it once for each generation.
        observer = replace(restore_checks.create_observer(started_at), read_data=lambda _: DataState())
        with trace.phase("check the restored swarm"):
            health = wait_until_healthy(self._context, message("restore"), observer, baseline, _SWARM_CHECKS)
            self._has_retired_worker = bool(find_retired_workers(baseline, health.observation))
            if health.assess().problems:  # only a healthy swarm's contents are compared with the generations
                intended = expected["attempt" if "attempt" in accepted else "live"].baseline
                return RestoreObservation(steps, _name_unrestored_managers(health, intended))
            contents = self._compare_contents(observer, health.observation, expected, accepted)
            if failures := runs.assess_contents(contents, accepted).failures:
                trace.fail_step(failures[0].text)
            return RestoreObservation(steps, health, contents)

    def _compare_contents(
        self,
        observer: Observer,
        first_observation: Observation,
        expected: _Expectations,
        accepted: Collection[Generation],
    ) -> dict[Generation, Checkpoint]:
        """Compare objects and data with each generation. Retry until an accepted one matches: databases load slowly."""
        cluster = self._context.cluster
        comparisons: dict[Generation, Checkpoint] = {}  # those of the latest poll
        observer = replace(observer, read_only=True, tests_network=False)  # those checks have passed
        check_ids = tuple(map(checks.check_id, _CONTENT_CHECKS))
        unused = [first_observation]  # the first poll takes this instead of observing again
        # Try the accepted generations first. The others are compared only to show what was restored instead.
        names = [name for name in dict.fromkeys([*accepted, *expected]) if name in expected]

        def poll() -> Answer[None]:
            observation = unused.pop() if unused else observer.add_details(observer.observe_basics())
            comparisons.clear()
            for name in names:
                read_data = expected[name].tracker.create_reader(cluster)
                with_data = replace(observation, data=read_data(observation))
                comparisons[name] = Checkpoint(message("restore"), expected[name].baseline, with_data, check_ids)
                problems = runs.assess_contents(comparisons, accepted).problems
                if not problems:  # the objects and each volume match some accepted generation checked so far
                    return Done(None)
            return NotYet(join_messages(problems))

        with suppress(ConditionNotMet):  # a mismatch is a result, which the judge reads from the comparisons
            cluster.wait(message("the objects and data are back"), poll, seconds=QUERY_SETTLE_SECONDS)
        return comparisons

    def _add_controls(
        self, restore: RestoreObservation, expected: _Expectations, accepted: Collection[Generation]
    ) -> RestoreObservation:
        """Run a control for each accepted generation whose data came back, and then changed."""
        contents, doubts = dict(restore.contents), [*restore.doubts]
        if doubts or runs.assess_contents(contents, accepted).failures:
            return restore
        names = [each for each in accepted if each in contents]
        requests = {name: ControlRequest.create(expected[name].tracker, contents[name]) for name in names}
        for name, request in requests.items():
            if request:
                contents[name] = with_control(contents[name], request.run(self._deployment, contents[name]))
                doubts += (each.describe() for each in contents[name].assess().not_checked if each.required)
        is_lost = bool(runs.assess_contents(contents, accepted).failures)
        return replace(restore, contents=contents, doubts=() if is_lost else tuple(doubts))

    def _add_lab_failures(
        self, restore: RestoreObservation, accepted: Collection[Generation], first_step_index: int
    ) -> RestoreObservation:
        """Return `restore` with its `doubts`: the lab failures during its steps that could explain a bad result."""
        failures = runs.assess_restore(restore, accepted).failures
        return replace(restore, doubts=swarm_checks.find_lab_failures(self._context, failures, first_step_index))
