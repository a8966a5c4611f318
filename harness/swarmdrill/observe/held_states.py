"""Two states of a swarm, the one that was backed up and the newest: which of them managers show, and which they hold.

A manager shows its leader's state. Its own state is in its own log.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from functools import partial

from swarmdrill.backup.log_comparison import continues
from swarmdrill.backup.log_entries import HeldLog
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, as_message, of_error, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.verdicts import require_no_doubts
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError, EngineRefused
from swarmdrill.workload.objects import (
    configs,
    create_config,
    create_config_once_led,
    remove_config_once_led,
    wait_everywhere,
    wait_nowhere,
    without_leader,
)

# One config for each history: the first is there when the backup is made and removed later, the second is made later.
BACKED_UP = "backed-up"
NEWEST = "newest"
SHOWN_SECONDS = 30


class Holds(StrEnum):
    """What a manager has of the two states."""

    OLD = said("the old state")
    NEWEST = said("the newest state")
    BOTH = said("both states mixed")
    NEITHER = said("neither state")
    SILENT = said("no answer")


DISAGREE = said("managers disagree")
NOBODY_LEADS = said("no leader")


@dataclass(frozen=True)
class NextLeader:
    """The leader after a change of leader ("" if there is none), and which state all managers show then.

    Where not all managers got `ready` in time, `shown` is the answer of one manager that has the leader.
    """

    name: str
    shown: Message
    ready: bool = True

    def outcome(self, before: Message) -> Message:
        """In a few words, what all managers showed `before` and show now."""
        if not self.name:
            return said("{first}, and nobody leads after the change of leader", first=before)
        if not self.ready:
            return said(
                "{first}, and {second} under the next leader, but not all are ready", first=before, second=self.shown
            )
        if self.shown == before:
            return before
        return said("{first}, and {second} under the next leader", first=before, second=self.shown)


@dataclass(frozen=True)
class TwoStates:
    """The log as it was when every manager had the old state, and when every manager had the newest."""

    old: HeldLog
    newest: HeldLog

    def in_log(self, log: HeldLog) -> Holds:
        """Which of them a manager holds, by its own log; the newest one has both states' entries."""
        if continues(log, self.newest):
            return Holds.NEWEST
        return Holds.OLD if continues(log, self.old) else Holds.NEITHER

    def held(self, logs: Mapping[str, HeldLog]) -> Mapping[str, Holds]:
        """Which of them each manager holds, by its name."""
        return {name: self.in_log(log) for name, log in logs.items()}


def make_old_state(cluster: Cluster) -> None:
    """Make what only the backup will have, on every manager."""
    create_config(cluster.client, BACKED_UP, "made before the backup, removed after it")
    wait_everywhere(cluster, f"config/{BACKED_UP}")


def make_newest_state(cluster: Cluster) -> None:
    """Remove what the backup has and make what it does not have: the newest state, on every manager."""
    with trace.phase("change the state after the backup"):
        remove_config_once_led(cluster, cluster.managers[0], BACKED_UP)
        create_config_once_led(cluster, cluster.managers[0], NEWEST, "made after the backup")
        wait_everywhere(cluster, f"config/{NEWEST}")
        wait_nowhere(cluster, f"config/{BACKED_UP}")


def states_shown(cluster: Cluster) -> Mapping[str, Holds]:
    """What every manager shows now, by its name: its leader's state, which need not be its own.

    One that has no leader for 30 s (scaled) gives no answer. Raises EngineError where an engine says anything else.
    """
    return cluster.on_each(lambda machine: _shown_by(cluster, machine), cluster.managers)


def _shown_by(cluster: Cluster, machine: Machine) -> Holds:
    try:
        names = cluster.wait(
            said("{machine} answers", machine=machine), partial(_lists_configs, machine), seconds=SHOWN_SECONDS
        )
    except EngineRefused:  # for another reason than a leader that it has not
        raise
    except ConditionNotMet as problem:
        trace.observe(said("unresponsive manager"), of_error(problem))
        return Holds.SILENT
    old, newest = BACKED_UP in names, NEWEST in names
    if old and newest:
        return Holds.BOTH
    return Holds.OLD if old else Holds.NEWEST if newest else Holds.NEITHER


def _lists_configs(machine: Machine) -> Answer[tuple[str, ...]]:
    """The manager has a leader, and lists the names of its configs."""
    try:
        return Done(configs(machine.engine))
    except EngineError as problem:
        return NotYet(without_leader(machine, problem))


def common_state(found: Mapping[str, Holds]) -> Message:
    """The state that all managers have, or that they disagree."""
    kinds = set(found.values())
    return as_message(kinds.pop()) if len(kinds) == 1 else DISAGREE


def let_another_lead(cluster: Cluster) -> NextLeader:
    """Stop the leader until another manager leads; return the new leader, if any, and the state that all then show.

    The former leader's engine is started again in any case. That nobody leads, or not all get ready in time, is an
    outcome. Raises LabBroken where the lab may be the reason.
    """
    try:
        cluster.change_leader()
    except ConditionNotMet as problem:
        require_no_doubts(of_error(problem))
        found = leader_of_unready(cluster)
        if found.name:
            trace.observe(said("there is a new leader, but not all nodes are ready"), of_error(problem))
        else:
            trace.observe(said("no new leader is elected"), of_error(problem))
        cluster.start_docker()
        return found
    return NextLeader(cluster.leader().name, common_state(states_shown(cluster)))


def leader_of_unready(cluster: Cluster) -> NextLeader:
    """Who leads a cluster that did not get ready, and which state it shows, by the first manager that has a leader."""
    for name, view in cluster.views().items():
        if view.leader:
            return NextLeader(view.leader, as_message(_shown_by(cluster, cluster.machine(name))), ready=False)
    return NextLeader("", NOBODY_LEADS)


def describe(found: Mapping[str, Holds]) -> Message:
    """One line: which manager has which state."""
    each = [said("{machine} has {state}", machine=name, state=holds) for name, holds in found.items()]
    return said("{managers:,}", managers=each)
