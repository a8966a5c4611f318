"""Legacy API: wait for each phase of recovery after a restore. Superseded by `observe.recovery.wait`."""

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.events import Span
from swarmdrill._internal.base.messages import Message, as_message, join_messages, message, summarize_error
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import NodeView
from swarmdrill._internal.lab.workload.probes import PROBE_WAIT_SECONDS, ProbeService
from swarmdrill._internal.observe.engine_state import dockerd_pids, swarm_state
from swarmdrill._internal.pipeline.execution.roles import read_manager_views, wait_for_leader
from swarmdrill._internal.pipeline.monitoring.monitor import OWN_NAME_PREFIX, Monitor
from swarmdrill._internal.pipeline.monitoring.probe_counts import poll_probes
from swarmdrill.compat.serving import none_idle

# How long all engines may report no swarm before the wait gives up. A starting engine briefly does so.
SETTLED_SECONDS = 10
SERVED_SECONDS = 180  # the timeout for the probes to pass, and for the services to run
LOST_SECONDS = 15  # replaces SERVED_SECONDS if a user's service is gone, since waiting longer would not help
# The name of the probe service that `WayBack.found` creates if it is given none.
_NEW_PROBE_NAME = f"{OWN_NAME_PREFIX}probe-again"


@dataclass
class WayBack:
    """Waits for each phase of recovery after a restore, and records the phase's duration in `spans`.

    The phases are `led` (a leader), `complete` (all nodes ready), `served` (probes pass), `run` (services run) and
    `found` (service discovery).
    """

    cluster: Cluster
    pulse: Monitor  # the monitor that runs the probes
    began: float  # the restore's start time, in seconds since the epoch
    spans: list[Span] = field(default_factory=list)
    problems: dict[str, Message] = field(default_factory=dict)  # the cause of each failed phase, by phase name

    def reach(self, name: Message, wait: Callable[[], object]) -> bool:
        """Call `wait` for the phase `name`, and return whether it succeeded. If not, `problems` has the cause."""
        # A phase starts when the previous one ended. After a failed phase it starts now, to exclude the lost time.
        previous_phase_ended = max((span.ended for span in self.spans), default=self.began)
        phase_began = time.time() if self.problems else previous_phase_ended
        try:
            wait()
        except ConditionNotMet as problem:
            self.problems[str(name)] = summarize_error(problem)
            return False
        if all(span.what != name for span in self.spans):  # if a phase is checked twice, keep its first span
            self.spans.append(Span(name, phase_began, max(time.time(), phase_began)))
        return True

    def managers(self) -> tuple[Machine, ...]:
        """Return the managers whose engines are running."""
        pids = self.cluster.on_each(dockerd_pids, self.cluster.managers)
        return tuple(machine for machine in self.cluster.managers if pids[machine.name])

    def led(self) -> bool:
        """Wait until a manager names a leader. Give up if no engine is in a swarm."""
        leader_poll = _LeaderPoll(self.cluster)
        what = message("a manager reports a leader")
        return self.reach(
            as_message(Milestone.LEADER), lambda: self.cluster.wait(what, leader_poll, seconds=ELECTION_SECONDS)
        )

    def complete(self, problems: Callable[[Sequence[NodeView]], Sequence[Message]]) -> bool:
        """Wait until all nodes are ready: the callback `problems` finds nothing wrong in a manager's node list."""
        nodes_ready = partial(self._poll_nodes_ready, problems)
        what = message("every machine is a member, and ready")
        return self.reach(
            as_message(Milestone.NODES_READY), lambda: self.cluster.wait(what, nodes_ready, seconds=READY_SECONDS)
        )

    def _poll_nodes_ready(self, problems: Callable[[Sequence[NodeView]], Sequence[Message]]) -> Answer[None]:
        """Poll for a node list without problems. Give up if no engine is still joining."""
        nodes = next((view.nodes for view in read_manager_views(self.cluster) if view.leader), ())
        node_problems = problems(nodes)
        if not node_problems:
            return Done(None)
        why = join_messages(node_problems)
        return NotYet(why) if self._is_any_engine_joining(nodes) else Never(why)

    def _is_any_engine_joining(self, nodes: Sequence[NodeView]) -> bool:
        """Return whether a running engine may still become a ready node: it is not one yet, nor outside the swarm."""

        def is_joining(machine: Machine) -> bool:
            if not dockerd_pids(machine):
                return False
            listed = [node for node in nodes if node.hostname == machine.name]
            # A worker's reachability is empty, as is the swarm state of an engine that does not answer yet.
            is_ready = any(node.state == "ready" and node.reachability in ("reachable", "") for node in listed)
            # "inactive", "locked" and "error" are final: such an engine does not join without an operator.
            return not is_ready and swarm_state(machine.engine).state in ("", "active", "pending")

        return any(self.cluster.on_each(is_joining, self.cluster.machines).values())

    def served(self, expected: Mapping[str, int], *, lost: bool) -> bool:
        """Wait until each probe has its `expected` number of responses. If a service is `lost`, wait less."""
        seconds = LOST_SECONDS if lost else SERVED_SECONDS
        what = message("users are served")
        poll = partial(self._poll_probes, expected)
        return self.reach(as_message(Milestone.PROBES_PASS), lambda: self.cluster.wait(what, poll, seconds=seconds))

    def run(self) -> bool:
        """Wait until every service runs, including those without a probe."""
        cluster = led_first(self.cluster)
        what = message("every service runs")
        poll = partial(none_idle, cluster)  # an idle service is one that should run but does not
        return self.reach(
            as_message(Milestone.SERVICES_RUN), lambda: self.cluster.wait(what, poll, seconds=SERVED_SECONDS)
        )

    def _poll_probes(self, expected: Mapping[str, int]) -> Answer[None]:
        return poll_probes(self.pulse.fresh_samples(), expected)

    def found(self, service: ProbeService | None) -> bool:
        """Wait until every active machine resolves each task of the probe `service`, creating one if it is None."""
        active_machines = active(self.cluster)

        def wait() -> None:
            probed = service or ProbeService.create(
                led_first(self.cluster), _NEW_PROBE_NAME, _NEW_PROBE_NAME, published=False
            )
            probed.wait_running(active_machines, PROBE_WAIT_SECONDS)
            probed.wait_dns_exact(active_machines)

        with trace.step("find every task by name"):
            return self.reach(as_message(Milestone.DISCOVERY_WORKS), wait)


@dataclass
class _LeaderPoll:
    """Polls for a leader. Gives up once no engine has been in a swarm for `SETTLED_SECONDS`."""

    cluster: Cluster
    inactive_since: float | None = None

    def __call__(self) -> Answer[str]:
        views = read_manager_views(self.cluster)
        if leader := next((view.leader for view in views if view.leader), None):
            return Done(leader)
        why = join_messages(view.describe() for view in views)
        # There is no leader. Keep waiting while any manager is unlocked and in a swarm, even a broken one ("error").
        states = self.cluster.on_each(lambda machine: swarm_state(machine.engine), self.cluster.managers)
        # An engine that is running but reports no swarm state may still be starting.
        starting_pids = (dockerd_pids(each) for each in self.cluster.managers if not states[each.name].state)
        if any(state.state in ("active", "pending", "error") for state in states.values()) or any(starting_pids):
            self.inactive_since = None
            return NotYet(why)
        # Every manager is stopped, locked or outside a swarm. Give up once that has lasted for SETTLED_SECONDS.
        if self.inactive_since is None:
            self.inactive_since = time.time()
        waited = time.time() - self.inactive_since
        return Never(why) if waited > SETTLED_SECONDS else NotYet(why)


def active(cluster: Cluster) -> Cluster:
    """Return the machines that can get tasks: those that are neither drained nor down."""
    nodes = next((view.nodes for view in read_manager_views(cluster) if view.leader), ())
    names = {node.hostname for node in nodes if node.state == "ready" and node.availability == "active"}
    return cluster.of_machines([machine for machine in cluster.machines if machine.name in names])


def led_first(cluster: Cluster) -> Cluster:
    """Return the cluster with its leader first, so that commands go there: the others may have left the swarm."""
    leader = wait_for_leader(cluster)
    return cluster.of_machines(sorted(cluster.machines, key=lambda machine: machine != leader))
