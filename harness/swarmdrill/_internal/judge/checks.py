"""Check an observation of a swarm (`now`) against `baseline.seen`, the observation before the disaster or upgrade.

Each check yields a `Reason` for a failure, `NotChecked` for missing data, and nothing for a pass. A failure's
`final_after` is how many seconds it must last to end the wait for recovery early; None means that it may still heal.
A field of `now` is None if it was not read. `discovery`, `raft` and `scheduling` hold a problem's text, or "" for none.
`baseline.same_ids` is true if the procedure restores the swarm's state, and false if it deploys the objects again.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.judge import objects, observation, takeover
from swarmdrill._internal.judge.addresses import check_addresses
from swarmdrill._internal.judge.data import check_data
from swarmdrill._internal.judge.expectations import check_expected_data, check_expected_services
from swarmdrill._internal.judge.images import check_registry
from swarmdrill._internal.judge.network_paths import compare_paths
from swarmdrill._internal.judge.observation import PROBE_SERVICE, Baseline, Member, Observation
from swarmdrill._internal.judge.old_entries import is_harmless, list_old_entries, without_old_entries
from swarmdrill._internal.judge.placeholders import with_placeholders_put_back
from swarmdrill._internal.judge.plain_containers import check_plain_containers
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import LOAD_BALANCING, NotChecked
from swarmdrill._internal.judge.services import SETTLE_SECONDS, compare_service
from swarmdrill._internal.judge.split_swarms import check_one_swarm
from swarmdrill._internal.judge.symptoms import Symptom

Findings = Iterator[Reason | NotChecked]
Check = Callable[[Baseline, Observation], Findings]

# A minority can elect a leader only if it was forced into a new cluster. That takes one round of 10 to 20 s.
_MINORITY_SECONDS = 45
_REPLICATION_SECONDS = 30  # the `final_after` of differing Raft logs
_OBJECT_SECONDS = 5  # the `final_after` of a lost or changed object
MISNAMED_NODE_BUG = "moby#46167"
STOPPED_ENGINE_ADVICE = message("Start Docker on the managers. If it was started, its log says why it exited.")


def check_leader(_: Baseline, now: Observation) -> Iterator[Reason]:
    """A manager names a leader."""
    if now.leader:
        return
    managers = {name: host for name, host in now.hosts.items() if host.manager}
    in_swarm = [host for host in managers.values() if not host.is_outside_swarm]  # not stopped, locked or inactive
    final_after = None  # never end the wait early: a majority may elect a leader at any time
    if len(in_swarm) <= len(managers) / 2:  # no majority is left
        final_after = _MINORITY_SECONDS if in_swarm else SETTLE_SECONDS
    details = [_describe_host(name, host) for name, host in managers.items()]
    advice = STOPPED_ENGINE_ADVICE if all(host.running is False for host in managers.values()) else None
    text = message("No leader: {details:;}", details=details)
    yield Reason(Cause.NO_LEADER, text, final_after=final_after, specific_advice=advice)


def _describe_host(name: str, host: observation.MachineReport) -> Message:
    if host.running is False:
        return message("Docker is not running on {machine}", machine=name)
    return message("{machine}: {line}", machine=name, line=host.error or host.swarm or message("no leader"))


def check_engines(_: Baseline, now: Observation) -> Findings:
    """Docker runs on every machine. Without a leader, `check_leader` names the stopped engines."""
    for name, host in now.hosts.items():
        if host.running is None:  # the machine could not be read
            yield NotChecked(f"node/{name}", host.error, required=True)
        elif not host.running and now.leader:
            yield Reason(Cause.NODES_LOST, _describe_host(name, host), name, final_after=SETTLE_SECONDS)


def check_nodes(baseline: Baseline, now: Observation) -> Findings:
    """Every machine (`hosts`) is in the node list (`members`) under its ID, is ready, and has its old availability."""
    if now.members is None:
        yield now.report_unread(message("Nodes"), "members")
        return
    real_name_by_id = _find_misnamed_nodes(baseline, now)
    retired = takeover.find_retired_workers(baseline, now)
    for name, host in now.hosts.items():
        if host.running is False or name in retired:  # `check_engines` reports a stopped engine
            continue
        old_entries = list_old_entries(name, baseline, now)
        named = (member for member in now.members if real_name_by_id.get(member.id, member.hostname) == name)
        entries = [member for member in named if member not in old_entries]
        is_misnamed = host.node_id in real_name_by_id  # a known Docker bug: this node has another machine's name
        if is_misnamed:
            listed, bug = entries[0].hostname, MISNAMED_NODE_BUG
            text = message("Docker lists {machine} under the name {other} ({bug})", machine=name, other=listed, bug=bug)
        else:
            text = _describe_node_problem(name, entries, baseline, now)
        if text:
            # A node that is in the swarm but not ready yet may still become ready. Any other problem needs an operator.
            is_joining = not host.is_outside_swarm and not any(each.is_ready for each in entries)
            final_after = None if is_joining else SETTLE_SECONDS
            advice = takeover.advise_on_lost_worker(baseline, now, name)
            symptoms = (Symptom.NODE_MISNAMED,) if is_misnamed else ()
            yield Reason(
                Cause.NODES_LOST, text, name, final_after=final_after, specific_advice=advice, symptoms=symptoms
            )
        else:
            yield from (_report_old_entry(name, entry) for entry in old_entries if not is_harmless(entry))


def _report_old_entry(name: str, entry: Member) -> Reason:
    if entry.reachability:
        text = message("The old entry of {machine} still counts towards the managers' quorum", machine=name)
        return Reason(Cause.NODES_LOST, text, name, final_after=SETTLE_SECONDS)
    return Reason(Cause.NODES_LOST, message("The old entry of {machine} is not down yet", machine=name), name)


def _describe_node_problem(name: str, entries: Sequence[Member], baseline: Baseline, now: Observation) -> Message:
    """Return the first problem with a machine's `entries` in the node list; empty if there is none."""
    if not entries:
        return message("{machine} is not a member of the swarm", machine=name)
    if len(entries) > 1:
        return message("{machine} is listed {number} times", machine=name, number=len(entries))
    entry, host = entries[0], now.hosts[name]
    old_name = baseline.old_name(name)  # differs from `name` if this machine replaced another
    if not entry.is_ready:
        state = ", ".join(filter(None, (entry.state, entry.reachability)))
        return message("{machine} is {state}", machine=name, state=state)
    if host.is_outside_swarm or (host.running and host.node_id != entry.id):  # the entry is a leftover from the backup
        return message("{machine} is not a member of the swarm", machine=name)
    old_availability = {each.hostname: each.availability for each in _sort_old_entries_first(baseline.seen)}
    may_change = any(now.accepts(f"node/{each}", "Spec.Availability") for each in (name, old_name))
    if entry.availability != old_availability.get(old_name, "active") and not may_change:
        return message("{machine} has availability {what}", machine=name, what=entry.availability)
    return NO_MESSAGE


def _sort_old_entries_first(seen: Observation) -> list[Member]:
    """Return the node list with the machines' own entries last. A later round's baseline may have old ones too."""
    current_ids = {host.node_id for host in seen.hosts.values()}
    return sorted(seen.members or (), key=lambda member: member.id in current_ids)


def _find_misnamed_nodes(baseline: Baseline, now: Observation) -> dict[str, str]:
    """Map the id of each node listed under another machine's name to its real name. Empty if any node id changed."""
    names_by_id = {host.node_id: name for name, host in now.hosts.items()}
    if names_by_id != {host.node_id: name for name, host in baseline.seen.hosts.items()}:
        return {}
    lab_nodes = (node for node in now.members or () if node.id in names_by_id and node.hostname in now.hosts)
    return {node.id: names_by_id[node.id] for node in lab_nodes if node.hostname != names_by_id[node.id]}


def check_services(baseline: Baseline, now: Observation) -> Findings:
    """Every service has as many running, healthy and stable tasks as it had."""
    if now.services is None or baseline.seen.services is None:
        yield now.report_unread(message("Services"), "services")
        return
    for name, old_service in baseline.seen.services.items():
        if name == PROBE_SERVICE:  # the lab removes its own service before any step, and `check_discovery` tests it
            continue
        if name in now.services:
            yield from compare_service(name, old_service, now.services[name], baseline, now)
        else:
            text = message("{object} is lost", object=f"service/{name}")
            yield Reason(Cause.OBJECTS_LOST, text, subject=name, final_after=_OBJECT_SECONDS)


def check_containers(_: Baseline, now: Observation) -> Findings:
    """Every running container of a service belongs to a task. A container without one has its grace period to stop."""
    by_machine_and_service = defaultdict[tuple[str, str], list[observation.UnmanagedContainer]](list)
    for each in now.unmanaged:  # the containers without a task
        by_machine_and_service[each.machine, each.service].append(each)
    for (machine, service), containers in by_machine_and_service.items():
        if overdue := [each for each in containers if each.seconds >= each.grace]:  # seconds without a task
            text = message(
                "{machine} runs containers of {service} that Swarm no longer manages: {number}",
                machine=machine,
                service=service,
                number=len(overdue),
            )
            evidence = tuple(message("the container of task {task} still runs", task=each.task) for each in overdue)
            symptoms = (Symptom.CONTAINER_WITHOUT_TASK,)
            yield Reason(
                Cause.UNMANAGED_CONTAINER, text, machine, evidence=evidence, subject=service, symptoms=symptoms
            )
        else:
            why = message("A container without a task is within its stop grace period on {machine}", machine=machine)
            yield NotChecked(f"service/{service}", why, required=True)


def check_probes(baseline: Baseline, now: Observation) -> Findings:
    """Each probe (an HTTP or TCP request, or a command, from drill.yaml) gets the required number of good answers."""
    if now.probes is None:
        yield now.report_unread(message("Probes"), "probes")
        return
    # A probe cannot recover after final failures (with `final_after`) of the swarm, or of a machine that it needs.
    swarm_failures = assess(baseline, now, (check_leader, check_services)).failures
    is_swarm_beyond_recovery = bool(swarm_failures) and all(each.final_after for each in swarm_failures)
    node_failures = assess(baseline, now, (check_engines, check_nodes)).failures
    # A machine that can run tasks (is eligible) is not lost, even if the node list has a stale entry for it.
    lost_machines = {each.machine for each in node_failures if each.final_after} - set(now.eligible_machines)
    for name, wanted in takeover.count_required_responses(baseline, now).items():
        probe = replace(now.probes[name], wanted=wanted)
        if probe.good >= probe.wanted:  # counts of good answers; `problems` has the bad ones, by machine
            continue
        machines_that_may_heal = probe.problems.keys() - lost_machines
        needs_lost_machine = bool(lost_machines) and probe.good + len(machines_that_may_heal) < probe.wanted
        has_started = not swarm_failures and probe.good + probe.wrong >= probe.wanted
        lacks_data = has_started and _has_store_that_stays_empty(baseline, now)
        cannot_recover = needs_lost_machine or is_swarm_beyond_recovery or lacks_data
        details = [
            message("{machine}: {line}", machine=machine, line=problem) if machine else problem
            for machine, problem in probe.problems.items()
        ]
        text = message("The probe {probe} fails: {details:;}", probe=name, details=details[:3])
        yield Reason(Cause.NOT_SERVING, text, subject=name, final_after=SETTLE_SECONDS if cannot_recover else None)


def _has_store_that_stays_empty(baseline: Baseline, now: Observation) -> bool:
    """Whether a store is empty, and no job or additional service is at work that might still fill it."""
    servers = {name for name, each in (baseline.seen.services or {}).items() if each.running and not each.completed}
    if any(each.running for name, each in (now.services or {}).items() if name not in servers):
        return False
    return any(each.cause is Cause.DATA_EMPTY for each in assess(baseline, now, (check_data,)).failures)


def check_discovery(_: Baseline, now: Observation) -> Findings:
    """Every eligible node resolves the tasks on all the others."""
    if now.discovery is None:
        yield now.report_unread(message("Service discovery"), "discovery")
    elif now.discovery:  # the text of the problem
        yield Reason(Cause.DISCOVERY_SPLIT, message("Service discovery fails: {why}", why=now.discovery))


def check_traffic(baseline: Baseline, now: Observation) -> Findings:
    """Every network path that worked still carries traffic."""
    if not now.has_ipvs:
        yield NotChecked(LOAD_BALANCING, message("The lab's kernel has no IPVS"))
    if now.paths is None or baseline.seen.paths is None:
        yield now.report_unread(message("Overlay traffic"), "paths")
        return
    yield from compare_paths(baseline, now.paths)


def check_usable(_: Baseline, now: Observation) -> Findings:
    """The swarm accepts a new service and runs its task."""
    if now.scheduling is None:
        yield now.report_unread(message("Scheduling a new task"), "scheduling")
    elif now.scheduling:  # the text of the problem
        yield Reason(Cause.SWARM_UNUSABLE, message("The swarm cannot run a new task: {why}", why=now.scheduling))


def check_raft(_: Baseline, now: Observation) -> Findings:
    """Every manager holds the leader's Raft log."""
    if now.raft is None:
        yield now.report_unread(message("Raft logs"), "raft")
    elif now.raft:  # the text of the difference
        # A manager that knows no leader yet ("") may still catch up, so the difference is not final.
        leaders = {host.leader for host in now.hosts.values() if host.manager and not host.is_outside_swarm}
        text = message("The managers' Raft logs differ: {why}", why=now.raft)
        yield Reason(Cause.MANAGERS_DISAGREE, text, final_after=None if "" in leaders else _REPLICATION_SECONDS)


def check_objects(baseline: Baseline, now: Observation) -> Findings:
    """The swarm, its objects and every acknowledged write are as they were."""
    old_state, now = baseline.seen.state, with_placeholders_put_back(baseline, now)
    if now.state is None or now.marks is None or old_state is None:
        yield now.report_unread(message("Swarm objects"), "state" if now.state is None else "marks")
        return
    if baseline.same_ids and now.state.cluster_id != old_state.cluster_id:  # a restore must keep the swarm's id
        text = message("The swarm id changed from {old} to {new}", new=now.state.cluster_id, old=old_state.cluster_id)
        yield Reason(Cause.NEW_EMPTY_SWARM, text, final_after=_OBJECT_SECONDS)
        return
    old_state, state = takeover.without_moves(old_state, now.state, takeover.find_retired_workers(baseline, now))
    failures = [*objects.compare_states(old_state, state, same_ids=baseline.same_ids)]
    # What is accepted for a replaced machine applies under both of its names.
    of_nodes = [each for each in now.accepted if each.kind == "node"]
    renamed = [
        replace(each, name=name)
        for each in of_nodes
        for names in baseline.former.items()
        if each.name in names
        for name in names
    ]
    old_nodes = without_old_entries(old_state, baseline, baseline.seen).without(renamed)
    nodes = without_old_entries(state, baseline, now).without(renamed)
    failures += objects.find_node_changes(old_nodes, nodes, baseline.former)
    # Marks are the configs that the drill creates at known times to detect lost writes.
    lost = sorted(set(baseline.seen.marks or ()) - set(now.marks))
    if baseline.same_ids and lost:  # a redeployment is not expected to bring marks back
        text = message("{number} acknowledged writes are lost, such as config/{one}", number=len(lost), one=lost[0])
        failures.append(Reason(Cause.OBJECTS_LOST, text))
    yield from (replace(each, final_after=_OBJECT_SECONDS) for each in failures)


def check_secrets(baseline: Baseline, now: Observation) -> Findings:
    """Tasks read the same secret contents. Managers never reveal them, so only mounted secrets can be compared."""
    now = with_placeholders_put_back(baseline, now)
    old_digests = baseline.seen.contents  # `contents` has, for each secret, the digests of its mounted files
    if now.contents is None or old_digests is None:
        yield now.report_unread(message("Secret contents"), "contents")
        return
    secrets = {str(each): each for each in now.state.objects_with_prefix("secret/")} if now.state else {}
    for name in sorted({*old_digests, *secrets}):  # each is `secret/NAME`
        if now.accepts(name, "Spec.Data"):
            continue
        if name in secrets and secrets[name].fields["Spec"].keys() & {"Templating", "Driver"}:
            yield NotChecked(name, message("Its content can differ from task to task"))
        elif name not in old_digests or name not in now.contents:
            yield NotChecked(name, message("No running task mounts it, so its content cannot be compared"))
        elif "" in (*old_digests[name], *now.contents[name]):  # an empty digest
            yield NotChecked(name, message("Its file could not be read on the node"), required=True)
        elif set(now.contents[name]) - set(old_digests[name]):
            text = message("The content of {object} has changed", object=name)
            advice = message(
                "The secret has another value, and Docker cannot export the old one. Keep the value in a safe place "
                "outside the swarm, and create the secret from it: `docker secret create NAME FILE`."
            )
            yield Reason(Cause.OBJECTS_CHANGED, text, subject=name, final_after=_OBJECT_SECONDS, specific_advice=advice)


def check_identities(baseline: Baseline, now: Observation) -> Findings:
    """No manager has another manager's state. Skipped if only one manager was restored (--force-new-cluster)."""
    names_by_id = {host.node_id: name for name, host in baseline.seen.hosts.items() if host.node_id}
    # A node id is stored in the state directory, so it shows whose state each machine has now.
    state_owners = {name: names_by_id[host.node_id] for name, host in now.hosts.items() if host.node_id in names_by_id}
    restored_managers = [name for name in state_owners if now.hosts[name].manager]
    if len(restored_managers) > 1:  # a single manager may be restored from any manager's backup
        for name, owner in state_owners.items():
            if owner != baseline.old_name(name):
                text = message("{machine} has the state of {owner}", machine=name, owner=owner)
                yield Reason(Cause.WRONG_MACHINE, text, name, final_after=_OBJECT_SECONDS)


def check_restored(baseline: Baseline, now: Observation) -> Findings:
    """Explain other checks' failures by naming the managers whose state directory was not replaced properly."""
    failures = assess(baseline, now, (check_leader, check_engines, check_nodes, check_objects)).failures
    final_causes = {each.cause for each in failures if each.final_after}  # of the failures that cannot heal
    for name, host in now.hosts.items():
        # Blame a nested copy if any failure is final, or if there is a failure and this machine is outside the swarm.
        has_related_failure = bool(final_causes) or (bool(failures) and host.is_outside_swarm)
        if host.nested and has_related_failure:  # `nested`: the path of a backup copied into the live directory
            text = message("The backup is nested inside the state directory: {path}", path=host.nested)
            yield Reason(Cause.NESTED_COPY, text, name, final_after=SETTLE_SECONDS if final_causes else None)
    if baseline.same_ids and final_causes & {Cause.OBJECTS_LOST, Cause.OBJECTS_CHANGED, Cause.OBJECTS_EXTRA}:
        for name, has_restarted in now.unrestored.items():  # the managers that kept their state through the restore
            text = message("Docker was not restarted on {machine}", machine=name)
            if has_restarted:
                text = message("{machine} restarted with the state that it had after the disaster", machine=name)
            yield Reason(Cause.NOT_RESTORED, text, name, final_after=_OBJECT_SECONDS)


# These need no running baseline, so they apply to `verify` too.
SWARM_CHECKS: tuple[Check, ...] = (check_leader, check_engines, check_one_swarm, check_raft, check_usable)
# After each backup and each upgrade step.
WORKLOAD_CHECKS = (
    *SWARM_CHECKS,
    check_nodes,
    check_services,
    check_containers,
    check_plain_containers,
    check_probes,
    check_discovery,
    check_traffic,
    check_data,
    check_registry,
)
# After a restore, a whole upgrade and a rollback.
ALL_CHECKS = (*WORKLOAD_CHECKS, check_objects, check_secrets, check_identities, check_addresses, check_restored)
# The ids that observations.json stores. An id never changes, even if its function is renamed.
CHECKS_BY_ID: dict[str, Check] = {
    "check_leader": check_leader,
    "check_engines": check_engines,
    "check_one_swarm": check_one_swarm,
    "check_raft": check_raft,
    "check_usable": check_usable,
    "check_nodes": check_nodes,
    "check_services": check_services,
    "check_containers": check_containers,
    "check_plain_containers": check_plain_containers,
    "check_probes": check_probes,
    "check_discovery": check_discovery,
    "check_traffic": check_traffic,
    "check_data": check_data,
    "check_registry": check_registry,
    "check_objects": check_objects,
    "check_secrets": check_secrets,
    "check_identities": check_identities,
    "check_addresses": check_addresses,
    "check_restored": check_restored,
    "check_expected_services": check_expected_services,
    "check_expected_data": check_expected_data,
}


def check_id(check: Check) -> str:
    """Return a check's id. A custom check is registered under a new id, which only this process can look up."""
    for known_id, known_check in CHECKS_BY_ID.items():
        if known_check is check:
            return known_id
    id_ = f"{check.__module__}.{check.__name__}"
    CHECKS_BY_ID[id_] = check
    return id_


@dataclass(frozen=True)
class Assessment:
    failures: tuple[Reason, ...]
    not_checked: tuple[NotChecked, ...]

    @property
    def problems(self) -> list[Message]:
        """The messages of the failures or, if there are none, of the required checks that could not be made."""
        return [each.text for each in self.failures] or [each.describe() for each in self.not_checked if each.required]

    def only_conclusive(self) -> Assessment:
        """Return the results for a wait that ended early: failures that might still heal become "not checked"."""
        pending = [
            NotChecked(each.cause.value, message("Still recovering when the verdict was decided: {why}", why=each.text))
            for each in self.failures
            if not each.final_after
        ]
        return Assessment(tuple(each for each in self.failures if each.final_after), (*self.not_checked, *pending))


def assess(baseline: Baseline, now: Observation, checks: Sequence[Check] = ALL_CHECKS) -> Assessment:
    """Run the checks. A failure that two of them find is reported once."""
    findings = [each for check in checks for each in check(baseline, now)]
    failures = {(each.machine, each.text): each for each in findings if isinstance(each, Reason)}
    return Assessment(tuple(failures.values()), tuple(each for each in findings if isinstance(each, NotChecked)))
