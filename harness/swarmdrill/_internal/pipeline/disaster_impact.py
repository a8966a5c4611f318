"""Determine what a disaster did to the swarm state (the managers' Raft data), and whether the backup restored it."""

from dataclasses import replace
from typing import Literal

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge import checks
from swarmdrill._internal.judge.data_model import DataState
from swarmdrill._internal.judge.images import check_registry
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.recovery import create_observer
from swarmdrill._internal.request.disaster_traits import StateImpact, traits_of
from swarmdrill._internal.request.drill_file import DisasterName


def assess_state_impact(deployment: Deployment, disaster: DisasterName | None, baseline: Baseline) -> StateImpact:
    """Return a disaster's effect on the swarm state. For a custom disaster, that takes inspecting the cluster.

    `disaster` is None for a rollback. Raises LabBroken if a custom disaster changed nothing that the drill checks.
    """
    if disaster is None:
        return StateImpact.DAMAGED
    if known_impact := traits_of(disaster).state:
        return known_impact
    context = deployment.context
    # A custom disaster: observe once, changing nothing. Skip the data, because the tracker knows of any damage.
    observer = create_observer(deployment, since=0)
    observer = replace(observer, read_only=True, read_data=lambda _: DataState())
    observation = observer.add_details(observer.observe_basics())
    baseline = replace(baseline, stable_seconds=0)  # do not require that tasks have run for a while
    state_checks = checks.check_engines, checks.check_nodes, checks.check_objects
    if not observation.leader or checks.assess(baseline, observation, state_checks).failures:
        return StateImpact.DAMAGED
    workload_checks = checks.check_services, checks.check_probes, check_registry
    is_harmed = context.data_tracker.is_damaged or checks.assess(baseline, observation, workload_checks).failures
    if not is_harmed:  # only the network is left, and its test needs the probe service
        context.probe_deployment.create(context.cluster.machine(observation.leader))
        is_harmed = checks.assess(baseline, observer.add_details(observation), (checks.check_traffic,)).failures
    if not is_harmed:
        text = message(
            "The disaster {name} changed nothing that the drill checks, so any restore would pass. "
            "Check its steps, and add a query that reads what it destroys.",
            name=disaster.value,
        )
        raise LabBroken(text)
    return StateImpact.UNTOUCHED  # only the workload or its data was harmed


def find_state_source(
    context: DrillContext,
    impact: StateImpact,
    baseline: Baseline,
    observation: Observation,
    *,
    managers_with_log: set[str],
    restore_started_at: float,
) -> Literal["untouched", "backup", "unknown"]:
    """Return the source of the state after the restore: "backup" only if there is proof, since surviving managers
    could also have supplied it. `managers_with_log` already had a Raft log when they started.
    """
    if impact is StateImpact.UNTOUCHED:
        return "untouched"
    backup_ended = context.journal.backups[-1].ended_at
    # Marks are configs that the monitor creates every few seconds. If all those from between the backup and the restore
    # are gone, the state was rewound to the backup.
    writes_since_backup = (each for each in context.monitor.timed_writes if backup_ended < each.requested_at)
    later_marks = {each.name for each in writes_since_backup if each.acknowledged_at < restore_started_at}
    is_rewound = observation.marks is not None and bool(later_marks) and later_marks.isdisjoint(observation.marks)
    # A replacement manager can get the old node id only from the backup: rejoining would give it a new one.
    hosts_before = baseline.seen.hosts  # by machine name, as observed before the disaster
    replacement_has_old_id = any(
        observation.hosts[name].node_id == hosts_before[baseline.old_name(name)].node_id
        for name in context.roles.replacement_names & managers_with_log
    )
    is_from_backup = impact is StateImpact.DESTROYED or is_rewound or replacement_has_old_id
    # A procedure that recreates the objects, with new ids, does not restore the state itself.
    return "backup" if context.requires_same_ids and is_from_backup else "unknown"
