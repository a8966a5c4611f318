"""Check what the procedure has left: running, unlocked engines of the target version, on nodes with their settings."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeStopped
from swarmdrill._internal.execution.roles import current_leader
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.engine_log import FATAL_MARKERS, SHUTDOWN_LINE, STARTUP_LINE, find_crash
from swarmdrill._internal.judge.state import SwarmObject
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, read_start_error
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.members import autolock
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.observe.observer import read_node_ids, read_user_objects
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.pipeline.context import DrillContext

_RESTART_SECONDS = 10  # the last step may have begun a restart without waiting for it
_APT_ERROR = re.compile(r"^E: .*", re.MULTILINE)
_INITIALIZED_LINE = "Daemon has completed initialization"


@dataclass(frozen=True)
class SwarmSettings:
    """The nodes and services that must be the same after the procedure as before it."""

    node_ids: Mapping[str, str]  # by machine
    nodes: Sequence[SwarmObject]  # without the fields that `judge.accept` lists
    service_ids: Mapping[str, str]  # by name

    @classmethod
    def read(cls, context: DrillContext) -> SwarmSettings:
        """Read the settings once there is a leader. Raises ConditionNotMet."""
        cluster = context.cluster

        def poll() -> Answer[ClusterState]:
            if not (leader := current_leader(cluster)):
                return NotYet(message("no manager reports a leader"))
            try:
                return Done(read_user_objects(cluster.machine(leader)))
            except DaemonError as problem:
                return NotYet(problem.message)

        state = cluster.wait(message("a manager lists the nodes"), poll, seconds=ELECTION_SECONDS)
        state = state.without(context.ignored_fields)
        service_ids = {service.name: service.id for service in state.objects_with_prefix("service/")}
        return cls(read_node_ids(cluster), state.objects_with_prefix("node/"), service_ids)

    def spec_of(self, machine: str) -> Mapping[str, str]:
        """Return a node's spec, found by its ID, because Docker can list it under another's name. Empty if unlisted."""
        return next((node.fields["Spec"] for node in self.nodes if node.id == self.node_ids.get(machine)), {})

    def list_stale_entries(self) -> list[str]:
        """Return the names of the machines that are also listed under an ID that no machine has any more."""
        stale = [node.name for node in self.nodes if node.id not in self.node_ids.values()]
        return [name for name in stale if self.spec_of(name)]


def find_crashes(log: str) -> Iterator[str]:
    """Yield the error of each crash in the log of an engine that ran when that log began.

    A start that fails is no crash, because a later step may put it right. Neither is an error during a shutdown.
    """
    for number, process_log in enumerate(log.split(STARTUP_LINE)):
        has_started = number == 0 or _INITIALIZED_LINE in process_log
        while_running, _, _ = process_log.partition(SHUTDOWN_LINE)
        has_fatal_line = any(marker in while_running for marker in FATAL_MARKERS)
        if has_started and has_fatal_line and (error := find_crash(STARTUP_LINE + while_running, running=False)):
            yield error


def find_stopped_engines(installer: DockerInstaller) -> dict[str, str]:
    """Return the machines whose engine does not run, each with its error, or with "" if it was stopped in order."""
    cluster = installer.cluster

    def describe(machine: Machine) -> Message:
        if dockerd_pids(machine):
            return NO_MESSAGE
        return message("Docker is not running on {machine}", machine=machine)

    with suppress(ConditionNotMet):
        what = message("Docker runs on every node")
        cluster.wait_for_each(what, describe, seconds=_RESTART_SECONDS, machines=cluster.machines)
    stopped = [machine for machine in cluster.machines if describe(machine)]
    return {machine.name: read_start_error(machine) for machine in stopped}


def require_unlocked(installer: DockerInstaller) -> None:
    for machine in installer.cluster.managers if installer.unlock_key else ():
        if isinstance(autolock.poll_swarm_states(installer.cluster, [machine], "locked"), Done):
            raise UpgradeStopped(StopCause.LEFT_LOCKED, [message("the steps leave {machine} locked", machine=machine)])


def require_versions(installer: DockerInstaller, engine_by_node: Mapping[str, str], runs: Sequence[StepRun]) -> None:
    """Raise UpgradeStopped unless `runs` left each node on its engine, and ConditionNotMet if one does not answer."""
    cluster, why = installer.cluster, message("read the Docker version")

    def poll(machine: Machine) -> Answer[str]:
        try:
            server = machine.engine.ask(lambda client: client.version().server, why=why)
        except DaemonError as problem:
            return NotYet(problem.message)
        return Done(str(server.version if server else "").partition("+")[0])

    problems = []
    for machine in cluster.machines:
        what = message("{machine}'s engine answers", machine=machine)
        found = cluster.wait(what, partial(poll, machine), seconds=ELECTION_SECONDS)
        wanted = releases.find_release(engine_by_node[machine.name]).version.partition("+")[0]
        if found == wanted:
            installer.record_runtimes(machine)
        else:
            text = message(
                "{machine} runs Docker {found} instead of {version}", machine=machine, found=found, version=wanted
            )
            problems.append(text)
    if problems:
        raise UpgradeStopped(StopCause.NOT_UPGRADED, [*problems, *_quote_apt_errors(runs)])


def _quote_apt_errors(runs: Sequence[StepRun]) -> Iterator[Message]:
    """Quote the errors after which a step went on."""
    errors_by_step = defaultdict[str, list[str]](list)
    for run in runs:
        errors_by_step[run.title] += map(str.strip, _APT_ERROR.findall(run.result.masked_output))
    for step, errors in errors_by_step.items():
        if errors:
            yield message("{step} printed: {lines}", step=f"`{step}`", lines=" | ".join(dict.fromkeys(errors)))


def require_settings_back(before: SwarmSettings, after: SwarmSettings, *, has_window: bool) -> None:
    """Raise UpgradeStopped if a node has another role or availability, or a service was removed."""
    if changes := [*_describe_changes(before, after)]:
        raise UpgradeStopped(StopCause.NODE_NOT_RETURNED, changes)
    recreated = [name for name, id_ in before.service_ids.items() if after.service_ids.get(name, id_) != id_]
    if recreated and not has_window:
        text = message("the steps removed {services:,} outside a maintenance window", services=recreated)
        raise UpgradeStopped(StopCause.NO_WINDOW, [text])


def _describe_changes(before: SwarmSettings, after: SwarmSettings) -> Iterator[Message]:
    for name in before.node_ids:
        for key in ("Availability", "Role"):
            old = before.spec_of(name).get(key, "")
            new = after.spec_of(name).get(key, old)  # the check of the membership reports a node that is gone
            if new != old and key == "Role":
                yield message(
                    "the steps leave {machine} with the role {new} instead of {old}", machine=name, new=new, old=old
                )
            elif new != old:
                yield message(
                    "the steps leave {machine} with the availability {new} instead of {old}",
                    machine=name,
                    new=new,
                    old=old,
                )
