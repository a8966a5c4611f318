"""Check whether a swarm is ready for any upgrade. Version-specific problems are in `commands.upgrade.risks`."""

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Any

from swarmdrill._internal.backup.inspector import identity
from swarmdrill._internal.backup.layout import SWARM_DIR
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.upgrade.preflight.facts import (
    SwarmFacts,
    constraints,
    engine_version,
    lookup,
    subnets,
)
from swarmdrill._internal.host.tools import parse_version

LIVE_RESTORE_ADVICE = message("Remove live-restore from daemon.json: Docker cannot start in swarm mode with it.")
_INCOMPLETE_SERVICES = message("not checked: the service definitions are incomplete")
# SwarmKit renews a certificate after 50 to 80 % of its lifetime, so a 90-day one normally has at least 18 days left.
CERTIFICATE_WARNING_PERIOD = timedelta(days=14)
MAX_BACKUP_AGE = timedelta(days=1)
FROM_VERSION_CHECK_ID = "from-version"
# Service options by the first Docker version that supports them (Engine API version history).
_OPTIONS_SINCE = {
    "20.10": ("Mode.ReplicatedJob", "Mode.GlobalJob"),
    "25": (
        *("Healthcheck.StartInterval", "Privileges.Seccomp", "Privileges.AppArmor", "Privileges.NoNewPrivileges"),
        *("BindOptions.ReadOnlyNonRecursive", "BindOptions.ReadOnlyForceRecursive"),
    ),
    "26.1": ("VolumeOptions.Subpath",),  # 26.0 does not pass it to the container (moby#47711)
    "27": ("ContainerSpec.OomScoreAdj", "TmpfsOptions.Options"),
    "29": ("Resources.SwapBytes", "Resources.MemorySwappiness"),
}
_FIRST_UNLISTED_VERSION = (30,)  # the first Docker version whose options are not in that table
_CLUSTER_VOLUMES_SINCE = "23"
# These reject existing networks whose subnet has host bits (moby#47331; fixed by moby#47482).
_STRICT_SUBNET_VERSIONS = ("25.0.0", "25.0.1", "25.0.2", "25.0.3")


class CheckResult(StrEnum):
    """The result of a check. UNKNOWN means not checked."""

    PASSING = "passing"
    WARNING = "warning"
    ERROR = "error"
    UNKNOWN = "unknown"


class RiskScope(StrEnum):
    """The relevance of a known risk to this swarm and this upgrade."""

    SPECIFIC = "specific"
    COMMON = "common"  # nearly every stack has it
    EXISTING = "existing"  # the current version has it too
    DEFAULT = "default"  # a changed default, although nothing that was checked is known to depend on it
    CONTENTS = "contents"  # a regression that depends on what is inside an image, although no image's name matches


@dataclass(frozen=True)
class RiskMatch:
    """The objects of one `kind` that match a known risk, and the unknown values on which the match depends."""

    kind: str
    names: Sequence[str]
    symptom: str
    undetermined: Sequence[str] = ()
    scope: RiskScope = RiskScope.SPECIFIC
    services: Sequence[str] = ()  # the matching services, or those that use the matching networks or volumes
    advised_version: str = ""  # the target to use instead; empty if no release fixes the risk
    in_any_upgrade: bool = False  # it comes from restarting or draining nodes, and the target does not add it
    depends_on_tag: bool = False  # every match has a tag such as `latest`, which does not say what it runs


@dataclass(frozen=True)
class Check:
    """The outcome of one preflight check. Only a check that did not pass has `advice`."""

    id: str
    result: CheckResult
    finding: Message
    advice: Message = NO_MESSAGE
    source: str = ""  # the name of what was checked, such as "backup" or a Docker version
    risk: RiskMatch | None = None
    pinned_services: Sequence[str] = ()  # set only by the check "constraints"

    @property
    def scope(self) -> RiskScope | None:
        return self.risk.scope if self.risk else None

    @property
    def is_requested_but_unchecked(self) -> bool:
        """Whether this check could not run although the user requested it, with --daemon-json or --api-client."""
        return self.result is CheckResult.UNKNOWN and self.id in ("daemon-json", "clients")


def run_preflight_checks(facts: SwarmFacts, *targets: str) -> Iterator[Check]:
    """Run every check that the source of `facts` has data for. `targets` are the Docker versions to upgrade to."""
    if facts.is_unreadable:  # all its backups are damaged
        return iter([replace(_check_backups(facts), source=facts.source)])
    if facts.nodes:
        results = [_check_quorum(facts), _check_same_versions(facts), _check_availability(facts)]
    else:
        results = [*_list_compose_file_limitations(facts)]  # only a Compose file has no nodes
    results += [_check_subnets(facts, targets), _check_replicas(facts)]
    if facts.backups:
        results += [_check_backups(facts), _check_certificates(facts)]
    if not _has_task_templates(facts):  # the service definitions are incomplete
        results += [Check(name, CheckResult.UNKNOWN, _INCOMPLETE_SERVICES) for name in ("constraints", "updates")]
    else:
        results.append(_check_pinned_services(facts))
        if facts.nodes:
            results.append(_check_updates(facts))
    if facts.docker_info is not None:  # the source is a running swarm
        results += [_check_live_restore(facts.docker_info), _certificates_not_checked()]
    if targets:
        oldest = min(targets, key=parse_version)  # the version that supports the fewest options
        results += [*_check_downgrade(facts, oldest), _check_service_options(facts, oldest)]
    return (replace(each, source=facts.source) for each in results)


def check_start_version(facts: SwarmFacts, start_version: str) -> Iterator[Check]:
    """Warn if the user's nodes do not run `start_version`, the version that the rehearsal starts from."""
    node_versions = {engine_version(node).partition("+")[0] for node in facts.nodes}
    if others := sorted(node_versions - {start_version.partition("+")[0]}):
        finding = message(
            "your nodes run Docker {versions:,}, but the rehearsal starts from {drilled}",
            versions=others,
            drilled=start_version,
        )
        advice = message("Pass the path to their packages as --from.")
        yield Check(FROM_VERSION_CHECK_ID, CheckResult.WARNING, finding, advice, facts.source)


def check_stated_version(facts: SwarmFacts, stated_version: str) -> Iterator[Check]:
    """Warn if the nodes do not run `stated_version`, the value of --current."""
    node_versions = {engine_version(node) for node in facts.nodes} - {""}
    if others := sorted(each for each in node_versions if parse_version(each) != parse_version(stated_version)):
        finding = message("your nodes run Docker {versions:,}, so --current was ignored", versions=others)
        advice = message("If you have upgraded them since, check a newer backup or the swarm itself.")
        yield Check("current-version", CheckResult.WARNING, finding, advice, facts.source)


def check_node_names(swarms: Sequence[SwarmFacts]) -> Iterator[Check]:
    """Warn of moby#46167, unless the swarm is known to have one node. A rehearsal looks for it after each step."""
    if max((len(each.nodes) for each in swarms), default=0) != 1:
        finding = message("a restarted node can be listed under another node's name or ID")
        advice = message(
            "Do not demote or remove the apparent duplicate: both nodes are healthy, and another rolling restart can "
            "correct the list (moby#46167)."
        )
        yield Check("node-names", CheckResult.WARNING, finding, advice, message("your swarm"))


def warn_of_leftover_vxlan_links() -> Check:
    """Warn of libnetwork#1765, which any restart of Docker can cause on a node with an overlay network."""
    finding = message("a restart can leave a VXLAN link behind, so that tasks on its network fail with 'file exists'")
    advice = message("Remove the link as in docs/runbook.md#stale-overlay-interfaces (libnetwork#1765).")
    return Check("leftover-vxlan", CheckResult.WARNING, finding, advice, message("your swarm"))


def missing_backup_check() -> Check:
    advice = message("Pass one with --backup, and test it with `swarmdrill verify`.")
    finding = message("no backup of your swarm was checked").with_kind(NoteKind.OUT_OF_SCOPE)
    return Check("backup", CheckResult.UNKNOWN, finding, advice, message("your swarm"))


def _check_backups(facts: SwarmFacts) -> Check:
    damaged = [message("{backup}: {why:,}", backup=each.name, why=each.fatal) for each in facts.backups if each.fatal]
    if damaged:
        advice = message("take a new backup: a rollback depends on it")
        if any(each.locked and each.fatal for each in facts.backups):
            advice = message("Check the unlock key. If it is right, take a new backup: a rollback depends on it.")
        return Check("backup", CheckResult.ERROR, join_messages(damaged), advice)
    if not facts.backups_agree:
        finding = message("the backups are from different times or swarms")
        advice = message("Run `swarmdrill inspect` to see the effect of restoring them.")
        return Check("backup", CheckResult.WARNING, finding, advice)
    if unreadable := [each.name for each in facts.backups if not each.state]:
        return Check("backup", CheckResult.UNKNOWN, message("the backup cannot be read: {why:;}", why=unreadable))
    age = datetime.now(UTC) - min(each.state_time for each in facts.backups)
    hours = age / timedelta(hours=1)
    finding = message("{number} readable; the oldest is {hours:.0f} h old", number=len(facts.backups), hours=hours)
    if age > MAX_BACKUP_AGE:
        return Check("backup", CheckResult.WARNING, finding, message("take a new backup: a rollback depends on it"))
    return Check("backup", CheckResult.PASSING, finding)


def _check_certificates(facts: SwarmFacts) -> Check:
    expiries = [(each.identity.valid_until, each.node) for each in facts.backups if each.identity]
    if not expiries:
        return _certificates_not_checked()
    expiry, node = min(expiries)
    remaining = expiry - datetime.now(UTC)
    finding = message("the certificate of {node} expires first, on {day}", node=node, day=f"{expiry:%Y-%m-%d}")
    if remaining > CERTIFICATE_WARNING_PERIOD:
        finding = message("{found}, in {days} days", found=finding, days=remaining.days)
        return Check("certificates", CheckResult.PASSING, finding)
    advice = message("a manager cannot start with an expired certificate: renew it, then take a new backup")
    result = CheckResult.WARNING if remaining > timedelta(0) else CheckResult.ERROR
    return Check("certificates", result, finding, advice)


def _newest_node_version(facts: SwarmFacts) -> str:
    return max(map(engine_version, facts.nodes), key=parse_version, default="")


def _check_downgrade(facts: SwarmFacts, target: str) -> Iterator[Check]:
    current = _newest_node_version(facts)
    target_parts = parse_version(target)
    # Compare only as many parts as the target has: 28.1.2 to "28" is not a downgrade.
    if parse_version(current)[: len(target_parts)] > target_parts:
        finding = message("{version} is older than Docker {current} on your nodes", version=target, current=current)
        yield Check("downgrade", CheckResult.WARNING, finding, message("Rehearse it: the rules describe upgrades."))


def _check_service_options(facts: SwarmFacts, target: str) -> Check:
    """Check that `target` knows every option in use (check id "known"). An engine drops the others when it writes."""
    version = parse_version(target)
    newer_options = [
        path for since, paths in _OPTIONS_SINCE.items() if version < parse_version(since) for path in paths
    ]
    specs = [each["Spec"] for each in facts.services]
    unsupported = [f"{spec['Name']} ({path})" for spec in specs for path in newer_options if _is_field_set(spec, path)]
    if version < parse_version(_CLUSTER_VOLUMES_SINCE):
        unsupported += [f"volume/{name}" for name in facts.cluster_volume_names]
    if unsupported:
        finding = message("Docker {version} does not support {things:,}", version=target, things=unsupported)
        advice = message("choose a version that supports these features; an older engine discards them (moby#38014)")
        return Check("known", CheckResult.ERROR, finding, advice)
    current = _newest_node_version(facts)
    if parse_version(current) >= _FIRST_UNLISTED_VERSION and version < parse_version(current):
        finding = message("not checked: the service options of Docker {version} are not known", version=current)
        return Check("known", CheckResult.UNKNOWN, finding)
    if newer_options and not _has_task_templates(facts):
        return Check("known", CheckResult.UNKNOWN, _INCOMPLETE_SERVICES)
    finding = message("no known option requires a version newer than {version}", version=target)
    return Check("known", CheckResult.PASSING, finding)


def _is_field_set(value: Any, path: str) -> bool:
    """Whether a field, written `PARENT.NAME`, is set anywhere in a nested document."""
    if isinstance(value, list):
        return any(_is_field_set(each, path) for each in value)
    if not isinstance(value, Mapping):
        return False
    parent, _, name = path.partition(".")
    unset = (None,) if parent == "Resources" else (None, 0, "")  # in Resources, 0 is a setting: it disables swap
    is_set_here = isinstance(value.get(parent), Mapping) and value[parent].get(name) not in unset
    return is_set_here or any(_is_field_set(each, path) for each in value.values())


def _check_quorum(facts: SwarmFacts) -> Check:
    managers = [node for node in facts.nodes if node["Spec"]["Role"] == "manager"]
    unreachable = [_node_name(node) for node in managers if lookup(node, "ManagerStatus.Reachability") != "reachable"]
    if unreachable:
        advice = message("Recover these managers first, or upgrading another one may lose the quorum.")
        return Check("quorum", CheckResult.ERROR, message("not reachable: {names:,}", names=unreachable), advice)
    if len(managers) < 3:
        finding = message("managers: {number}, so the quorum needs all of them", number=len(managers))
        advice = message("Expect a management outage while a manager is upgraded.")
        return Check("quorum", CheckResult.WARNING, finding, advice)
    return Check("quorum", CheckResult.PASSING, message("managers: {number}, all reachable", number=len(managers)))


def _check_same_versions(facts: SwarmFacts) -> Check:
    versions = sorted({engine_version(node) for node in facts.nodes})
    if len(versions) == 1:
        finding = message("every node runs Docker {version}", version=versions[0])
        return Check("engines-alike", CheckResult.PASSING, finding)
    advice = message("Finish the previous upgrade first: a mix of three versions is not tested.")
    return Check("engines-alike", CheckResult.WARNING, message("Docker {versions:,}", versions=versions), advice)


def _check_availability(facts: SwarmFacts) -> Check:
    unavailable = [_node_name(node) for node in facts.nodes if not _accepts_tasks(node)]
    if not unavailable:
        return Check("availability", CheckResult.PASSING, message("every node accepts tasks"))
    advice = message("The remaining nodes must run all tasks while they are upgraded in turn.")
    finding = message("not accepting tasks: {names:,}", names=unavailable)
    return Check("availability", CheckResult.WARNING, finding, advice)


def _accepts_tasks(node: Mapping[str, Any]) -> bool:
    return node["Spec"]["Availability"] == "active" and (node.get("Status") or {}).get("State") != "down"


def _certificates_not_checked() -> Check:
    file = f"{SWARM_DIR}/{identity.CERTIFICATE_FILE}"
    advice = message("on each machine: openssl x509 -enddate -noout -in {file}", file=file)
    return Check("certificates", CheckResult.UNKNOWN, message("the Docker API does not report expiry dates"), advice)


def _check_live_restore(info: Mapping[str, Any]) -> Check:
    name = str(info.get("Name"))
    if info.get("LiveRestoreEnabled"):
        return Check("live-restore", CheckResult.ERROR, message("set on {name}", name=name), LIVE_RESTORE_ADVICE)
    return Check("live-restore", CheckResult.PASSING, message("not set on {name}, the only node queried", name=name))


def _check_subnets(facts: SwarmFacts, targets: Sequence[str]) -> Check:
    with_host_bits = []
    # Skip local networks: an engine lists its own bridge with its address, which has host bits.
    for network in (each for each in facts.networks if each.get("Scope") != "local"):
        for subnet in subnets(network):
            interface = ipaddress.ip_interface(subnet)
            if str(interface.ip) != str(interface.network[0]):  # the first address; both lack an IPv6 zone id
                with_host_bits.append(message("{name} ({subnet})", name=network["Name"], subnet=subnet))
    if with_host_bits:
        advice = message(
            "Avoid Docker 25.0.0 to 25.0.3, which run no tasks on subnets with host bits. Later versions accept "
            "existing networks, so do not recreate them."
        )
        is_refused = any(each.partition("+")[0] in _STRICT_SUBNET_VERSIONS for each in targets)
        result = CheckResult.ERROR if is_refused else CheckResult.WARNING
        return Check("subnets", result, join_messages(with_host_bits), advice)
    return Check("subnets", CheckResult.PASSING, message("no subnet has host bits set"))


def _check_replicas(facts: SwarmFacts) -> Check:
    names = _services_where(facts, "Spec.Mode.Replicated.Replicas", 1)
    if not names:
        return Check("replicas", CheckResult.PASSING, message("no service has only one replica"))
    advice = message(
        "Plan for downtime while each service's node is upgraded. If a service keeps data in a local "
        "volume or bind mount, back up the data and pin the service to its current node first: on another"
        " node it starts without that data. Add replicas only to stateless services."
    )
    if all(constraints(each) and facts.is_pinned(each) for each in facts.services if each["Spec"]["Name"] in names):
        advice = message("Add replicas only to stateless services.")  # `_check_pinned_services` advises on downtime
    return Check("replicas", CheckResult.WARNING, message("only one replica: {names:,}", names=names), advice)


def _check_pinned_services(facts: SwarmFacts) -> Check:
    # `is_pinned` returns None if the answer depends on nodes that are not known.
    pin_states = [(each["Spec"]["Name"], facts.is_pinned(each)) for each in facts.services if constraints(each)]
    if pinned := [name for name, is_pinned in pin_states if is_pinned]:
        advice = message("Plan for downtime while their nodes are upgraded. Keep constraints that protect local data.")
        finding = message("pinned to one node: {names:,}", names=pinned)
        return Check("constraints", CheckResult.WARNING, finding, advice, pinned_services=tuple(pinned))
    if unknown := [name for name, is_pinned in pin_states if is_pinned is None]:
        finding = message("placement depends on the nodes: {names:,}", names=unknown)
        return Check("constraints", CheckResult.UNKNOWN, finding)
    return Check("constraints", CheckResult.PASSING, message("no service is pinned to one node"))


def _has_task_templates(facts: SwarmFacts) -> bool:
    return all("TaskTemplate" in each["Spec"] for each in facts.services)


def _list_compose_file_limitations(facts: SwarmFacts) -> Iterator[Check]:
    yield Check("nodes", CheckResult.UNKNOWN, message("nodes and running updates need --backup or --check-context"))
    if external := [each["Name"] for each in facts.networks if each.get("External")]:
        finding = message("external networks were not checked: {names:,}", names=external)
        yield Check("networks", CheckResult.UNKNOWN, finding)
    if names := _services_where(facts, "Spec.TaskTemplate.ContainerSpec.Image", ""):
        finding = message("rules about images were not checked for services without an image: {names:,}", names=names)
        advice = message(
            "If this is an override file, pass the output of docker stack config with all the stack's files."
        )
        yield Check("images", CheckResult.UNKNOWN, finding, advice)
    if facts.unresolved_settings:
        finding = message("these settings use unset variables: {names:,}", names=facts.unresolved_settings)
        advice = message("Export the variables as for docker stack deploy.")
        yield Check("variables", CheckResult.UNKNOWN, finding, advice)


def _check_updates(facts: SwarmFacts) -> Check:
    names = _services_where(facts, "UpdateStatus.State", "updating", "rollback_started", "paused", "rollback_paused")
    if not names:
        return Check("updates", CheckResult.PASSING, message("no update is in progress"))
    advice = message("let the update finish first, or a leader with a different version may continue it")
    return Check("updates", CheckResult.WARNING, message("update in progress: {names:,}", names=names), advice)


def _services_where(facts: SwarmFacts, path: str, *values: object) -> list[str]:
    return [each["Spec"]["Name"] for each in facts.services if lookup(each, path) in values]


def _node_name(node: Mapping[str, Any]) -> str:
    return str(node["Description"].get("Hostname") or node.get("ID"))
