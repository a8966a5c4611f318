"""What can be known to go wrong before anything is upgraded. Each check only looks."""

import ipaddress
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from enum import StrEnum
from typing import Any

from swarmdrill.backup.inspector import identity
from swarmdrill.backup.layout import SWARM_DIR
from swarmdrill.base.messages import UNSAID, Message, in_turn, said
from swarmdrill.host.tools import as_numbers
from swarmdrill.upgrade.preflight.facts import SwarmFacts

_BOUND, _LABEL = ("node.id", "node.hostname"), "node.labels."
# SwarmKit renews a certificate when half to four fifths of its life are over; one that lasts 90 days has 18 left then.
SOON = timedelta(days=14)
FRESH = timedelta(days=1)
FROM_VERSION = "from-version"
# What services can have, by the first version of Docker that knows it (the Engine API's version history), as paths.
_SINCE = {
    "20.10": ("Mode.ReplicatedJob", "Mode.GlobalJob"),
    "25": (
        *("Healthcheck.StartInterval", "Privileges.Seccomp", "Privileges.AppArmor", "Privileges.NoNewPrivileges"),
        *("BindOptions.ReadOnlyNonRecursive", "BindOptions.ReadOnlyForceRecursive"),
    ),
    "26": ("VolumeOptions.Subpath",),
    "27": ("ContainerSpec.OomScoreAdj",),
}
_CLUSTER_VOLUMES = "23"
# These refuse a subnet with host bits in a network that is there already (moby#47331; mended by moby#47482).
_STRICT_SUBNETS = ("25.0.0", "25.0.1", "25.0.2", "25.0.3")


class CheckResult(StrEnum):
    """What a check comes to."""

    PASSING = "passing"
    WARNING = "warning"
    ERROR = "error"
    UNKNOWN = "unknown"


@dataclass(frozen=True)
class Check:
    """A check by its `id`: what was found, and what to do where it is not passing; `of` is what was looked at."""

    id: str
    result: CheckResult
    found: Message
    advice: Message = UNSAID
    of: str = ""

    @property
    def is_unanswered(self) -> bool:
        """Whether it was asked for by name, and is unknown. What no manager tells is unknown of every swarm."""
        return self.result is CheckResult.UNKNOWN and self.id in ("daemon-json", "clients")


def checks(facts: SwarmFacts, *wanted: str) -> Iterator[Check]:
    """Every check, in the order in which a person would look; `wanted` are the versions to come, if they are known."""
    if not facts.nodes:
        return iter([replace(_backups(facts), of=facts.of)])
    found = [_quorum(facts), _alike(facts), _available(facts), _subnets(facts, wanted), _single(facts)]
    if facts.backups:
        found += [_backups(facts), _certificates_of(facts)]
        unread = said("not checked in backups; use --check-context")
        found += [Check(name, CheckResult.UNKNOWN, unread) for name in ("constraints", "updates")]
    else:
        found += [_bound(facts), _updating(facts)]
    if facts.asked is not None:
        found += [_live_restore(facts.asked), _certificates()]
    if wanted:
        found.append(_known(facts, min(wanted, key=as_numbers)))
    return (replace(each, of=facts.of) for each in found)


def other_versions(facts: SwarmFacts, drilled: str) -> Iterator[Check]:
    """A warning where the user's machines have another version than the one from which the upgrade is `drilled`."""
    if others := sorted({_version(node).partition("+")[0] for node in facts.nodes} - {drilled.partition("+")[0]}):
        found = said(
            "your machines have Docker {versions:,}, and {drilled} is drilled", versions=others, drilled=drilled
        )
        yield Check(FROM_VERSION, CheckResult.WARNING, found, said("name their packages with --from"), facts.of)


def no_backup() -> Check:
    """What is known of the user's own backups where he names none."""
    advice = said("name it with --backup, and restore it with `swarmdrill verify`")
    return Check("backup", CheckResult.UNKNOWN, said("no backup of your swarm was checked"), advice, said("your swarm"))


def _backups(facts: SwarmFacts) -> Check:
    if bad := [said("{backup}: {why:,}", backup=each.name, why=each.fatal) for each in facts.backups if each.fatal]:
        return Check("backup", CheckResult.ERROR, in_turn(bad), said("take a new backup: a rollback depends on it"))
    if not facts.agree:
        found = said("the backups are from different times or swarms")
        return Check("backup", CheckResult.WARNING, found, said("`swarmdrill inspect` says what a restore leads to"))
    if closed := [each.name for each in facts.backups if not each.state]:
        return Check("backup", CheckResult.UNKNOWN, said("what the backup holds cannot be read: {why:;}", why=closed))
    age = datetime.now(UTC) - min(each.written for each in facts.backups)
    found = said(
        "{number} can be read, the oldest of {hours:.0f} hours ago",
        number=len(facts.backups),
        hours=age / timedelta(hours=1),
    )
    if age > FRESH:
        return Check("backup", CheckResult.WARNING, found, said("take a new backup: a rollback depends on it"))
    return Check("backup", CheckResult.PASSING, found)


def _certificates_of(facts: SwarmFacts) -> Check:
    ends = [(each.identity.valid_until, each.node) for each in facts.backups if each.identity]
    if not ends:
        return _certificates()
    until, node = min(ends)
    left = until - datetime.now(UTC)
    found = said("the certificate of {node} expires first, on {day}", node=node, day=f"{until:%Y-%m-%d}")
    if left > SOON:
        return Check("certificates", CheckResult.PASSING, said("{found}, in {days} days", found=found, days=left.days))
    advice = said("a manager cannot start with an expired certificate: renew it, then take a new backup")
    return Check("certificates", CheckResult.WARNING if left > timedelta(0) else CheckResult.ERROR, found, advice)


def _known(facts: SwarmFacts, wanted: str) -> Check:
    """Whether the version to come knows all that the swarm holds. An older one drops the rest when it writes it."""
    later = [path for since, paths in _SINCE.items() if as_numbers(wanted) < as_numbers(since) for path in paths]
    unknown = [
        f"{each['Spec']['Name']} ({path})" for each in facts.services for path in later if _has(each["Spec"], path)
    ]
    if as_numbers(wanted) < as_numbers(_CLUSTER_VOLUMES):
        unknown += [f"volume/{name}" for name in facts.volumes]
    if unknown:
        found = said("Docker {version} does not know {things:,}", version=wanted, things=unknown)
        return Check(
            "known",
            CheckResult.ERROR,
            found,
            said("choose a version that supports these features; an older engine discards them (moby#38014)"),
        )
    if later and facts.backups:
        return Check("known", CheckResult.UNKNOWN, said("not checked in backups; use --check-context"))
    return Check(
        "known", CheckResult.PASSING, said("nothing that is newer than Docker {version} is used", version=wanted)
    )


def _has(value: Any, path: str) -> bool:
    """Whether a field is set anywhere below, as `PARENT.NAME`."""
    if isinstance(value, list):
        return any(_has(each, path) for each in value)
    if not isinstance(value, Mapping):
        return False
    parent, _, name = path.partition(".")
    here = isinstance(value.get(parent), Mapping) and value[parent].get(name) not in (None, 0, "")
    return here or any(_has(each, path) for each in value.values())


def _quorum(facts: SwarmFacts) -> Check:
    managers = [node for node in facts.nodes if node["Spec"]["Role"] == "manager"]
    gone = [_name(node) for node in managers if (node.get("ManagerStatus") or {}).get("Reachability") != "reachable"]
    if gone:
        advice = said("bring it back first: while another one is upgraded, the majority can be lost")
        return Check("quorum", CheckResult.ERROR, said("not reachable: {names:,}", names=gone), advice)
    found = said("{number} managers, all reachable", number=len(managers))
    if len(managers) < 3:
        advice = said("nobody can manage the swarm while a manager is upgraded")
        return Check("quorum", CheckResult.WARNING, found, advice)
    return Check("quorum", CheckResult.PASSING, found)


def _alike(facts: SwarmFacts) -> Check:
    versions = sorted({_version(node) for node in facts.nodes})
    if len(versions) == 1:
        return Check(
            "engines-alike", CheckResult.PASSING, said("every machine has Docker {version}", version=versions[0])
        )
    advice = said("end the earlier upgrade first: three versions at the same time are not drilled")
    return Check("engines-alike", CheckResult.WARNING, said("Docker {versions:,}", versions=versions), advice)


def _available(facts: SwarmFacts) -> Check:
    away = [_name(node) for node in facts.nodes if not _takes_tasks(node)]
    if not away:
        return Check("availability", CheckResult.PASSING, said("every machine takes tasks"))
    advice = said("the others carry its tasks, and are upgraded too")
    return Check("availability", CheckResult.WARNING, said("takes no tasks: {names:,}", names=away), advice)


def _takes_tasks(node: Mapping[str, Any]) -> bool:
    return node["Spec"]["Availability"] == "active" and (node.get("Status") or {}).get("State") != "down"


def _certificates() -> Check:
    file = f"{SWARM_DIR}/{identity.CERTIFICATE}"
    advice = said("on each machine: openssl x509 -enddate -noout -in {file}", file=file)
    return Check("certificates", CheckResult.UNKNOWN, said("the Docker API does not report expiry dates"), advice)


def _live_restore(asked: Mapping[str, Any]) -> Check:
    name = str(asked.get("Name"))
    if asked.get("LiveRestoreEnabled"):
        advice = said("remove it from daemon.json: an engine of a swarm does not start again with it (docs#16059)")
        return Check("live-restore", CheckResult.ERROR, said("set on {name}", name=name), advice)
    return Check("live-restore", CheckResult.PASSING, said("not set on {name}, which was asked", name=name))


def _subnets(facts: SwarmFacts, wanted: Sequence[str]) -> Check:
    odd = []
    # An engine's own bridge is listed with its address.
    for network in (each for each in facts.networks if each.get("Scope") != "local"):
        for pool in (network.get("IPAM") or {}).get("Config") or ():
            subnet = str(pool.get("Subnet") or "")
            if subnet and str(ipaddress.ip_interface(subnet).ip) != str(ipaddress.ip_interface(subnet).network[0]):
                odd.append(said("{name} ({subnet})", name=network["Name"], subnet=subnet))
    if odd:
        advice = said(
            "use the network address: Docker 25 rejects new subnets with host bits, and 25.0.0 to 25.0.3 run "
            "no tasks on existing ones"
        )
        is_refused = any(each.partition("+")[0] in _STRICT_SUBNETS for each in wanted)
        return Check("subnets", CheckResult.ERROR if is_refused else CheckResult.WARNING, in_turn(odd), advice)
    return Check("subnets", CheckResult.PASSING, said("no subnet has host bits set"))


def _single(facts: SwarmFacts) -> Check:
    alone = [
        each["Spec"]["Name"]
        for each in facts.services
        if (each["Spec"]["Mode"].get("Replicated") or {}).get("Replicas") == 1
    ]
    if not alone:
        return Check("replicas", CheckResult.PASSING, said("no service has only one replica"))
    advice = said(
        "Plan for downtime while each service's node is upgraded. If a service keeps data in a local "
        "volume or bind mount, back up the data and pin the service to its current node first: on another"
        " node it starts without that data. Add replicas only to stateless services."
    )
    return Check("replicas", CheckResult.WARNING, said("one task only: {names:,}", names=alone), advice)


def _bound(facts: SwarmFacts) -> Check:
    bound = [each["Spec"]["Name"] for each in facts.services if any(_binds(one, facts) for one in _constraints(each))]
    if not bound:
        return Check("constraints", CheckResult.PASSING, said("every task can move"))
    advice = said("their tasks wait until their machine is back")
    return Check("constraints", CheckResult.WARNING, said("bound to a machine: {names:,}", names=bound), advice)


def _constraints(service: Mapping[str, Any]) -> list[str]:
    return list((service["Spec"]["TaskTemplate"].get("Placement") or {}).get("Constraints") or ())


def _binds(constraint: str, facts: SwarmFacts) -> bool:
    """Whether it names a machine, or a label that only one has."""
    what, equals, value = map(str.strip, constraint.partition("=="))
    label = what.removeprefix(_LABEL) if what.startswith(_LABEL) else None
    labelled = [node for node in facts.nodes if (node["Spec"].get("Labels") or {}).get(label) == value]
    return bool(equals) and (what in _BOUND or len(labelled) == 1)


def _updating(facts: SwarmFacts) -> Check:
    going_on = ("updating", "rollback_started", "paused", "rollback_paused")
    under_way = [
        each["Spec"]["Name"] for each in facts.services if (each.get("UpdateStatus") or {}).get("State") in going_on
    ]
    if not under_way:
        return Check("updates", CheckResult.PASSING, said("no update is under way"))
    advice = said("let the update finish first, or a leader with a different version may continue it")
    return Check("updates", CheckResult.WARNING, said("under way: {names:,}", names=under_way), advice)


def _version(node: Mapping[str, Any]) -> str:
    """Empty for one that never came."""
    return str((node["Description"].get("Engine") or {}).get("EngineVersion") or "")


def _name(node: Mapping[str, Any]) -> str:
    return str(node["Description"].get("Hostname") or node.get("ID"))
