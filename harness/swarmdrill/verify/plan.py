"""What a backup says before anything boots: whose it is, which machines it needs, and what would be missing."""

import ipaddress
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime

from swarmdrill.backup.inspector.inspection import Inspection, changes_of, inspect
from swarmdrill.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill.backup.inspector.several import BackupSet, together
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.host.tools import as_numbers
from swarmdrill.machines.build import releases

# What managers talk through (Docker's own documentation of swarm ports).
MANAGEMENT_PORT = 2377


class Unrestorable(UsageProblem):
    """What is wrong is the backups, and not what was asked for."""


@dataclass(frozen=True)
class BackedUpManager:
    """A manager whose backup is restored: the machine's name and address as the swarm knows them."""

    name: str
    address: str
    files: StateFiles
    inspection: Inspection

    @property
    def node_id(self) -> str:
        """Its id in the swarm."""
        return self.inspection.identity.node_id if self.inspection.identity else ""


@dataclass(frozen=True)
class RestorePlan:
    """Which backups are restored, and how.

    Args:
        members: those whose backups are put on machines.
        forced: whether a new cluster is forced from the only one, since they are too few to elect a leader.
        others: addresses of managers that nobody has a backup of.
        engine: the newest version of Docker among the managers whose backups these are; empty where none is known.
        together: what all backups come to, also those that are not restored.
    """

    members: tuple[BackedUpManager, ...]
    forced: bool
    others: tuple[str, ...]
    engine: str
    locked: bool
    together: BackupSet | None

    @property
    def objects(self) -> tuple[StoredObject, ...]:
        """What the newest backup holds, tasks left out: they come and go."""
        newest = max(
            (each.inspection.state for each in self.members if each.inspection.state),
            key=lambda state: state.index,
            default=None,
        )
        return tuple(each for each in newest.objects if each.kind is not ObjectKind.TASK) if newest else ()

    @property
    def task_ids(self) -> frozenset[str]:
        """The tasks that any of the restored backups holds."""
        states = (each.inspection.state for each in self.members if each.inspection.state)
        return frozenset(task.id for state in states for task in state.of_kind(ObjectKind.TASK))


def looked_into(files: Sequence[StateFiles], now: datetime, keys: Sequence[bytes]) -> tuple[Inspection, ...]:
    """What is known of each backup."""
    return tuple(inspect(each, now, unlock_keys=keys) for each in files)


def plan(files: Sequence[StateFiles], found: Sequence[Inspection], keys: Sequence[bytes]) -> RestorePlan:
    """How these backups can be restored; `keys` are the unlock keys with which they were looked into.

    Raises:
        UsageProblem: they cannot: of a worker, of two swarms, twice of one manager, or none of them is good.
    """
    pairs = [(each, look) for each, look in zip(files, found, strict=True) if look.is_good]
    all_ = together(list(zip(files, found, strict=True)), keys)
    _require(found, all_, bool(pairs))
    members = tuple(BackedUpManager(_host_name(look), _host(look), each, look) for each, look in pairs)
    elects = all_ is None or all_.elects
    newest = max(members, key=_newness)
    chosen = members if elects else (newest,)
    state = newest.inspection.state
    known = {member.address for member in members}
    others = [_host_of(each.address) for each in state.members] if state else []
    return RestorePlan(
        chosen,
        not elects,
        tuple(address for address in others if address not in known),
        max((engine_of(member.inspection) for member in chosen), key=as_numbers),
        any(look.locked for look in found),
        all_,
    )


def _require(found: Sequence[Inspection], all_: BackupSet | None, any_good: bool) -> None:
    """Raise UsageProblem where these backups come to no swarm."""
    if all_ and not all_.of_one_swarm:
        raise UsageProblem(said("these are backups of different swarms: verify each swarm separately"))
    if all_ and all_.twice:
        raise UsageProblem(
            said(
                "there are several backups of {managers:,}: specify one per manager, or use --latest",
                managers=all_.twice,
            )
        )
    if any_good:
        locked = any(look.is_good and look.locked and look.state is None for look in found)
        if locked:
            raise UsageProblem(said("the swarm is locked: give its unlock key (--unlock-key-file, --ask-unlock-key)"))
        if all_ and not all_.elects and any(look.locked for look in found):
            raise UsageProblem(
                said("there are too few backups for a quorum, and autolock prevents forcing a new cluster (moby#36852)")
            )
        return
    reasons = [said("{backup}: {why:,}", backup=look.name, why=look.fatal) for look in found]
    raise Unrestorable(said("no backup can be restored: {reasons:;}", reasons=reasons))


def _newness(member: BackedUpManager) -> tuple[int, int]:
    log = member.inspection.log
    return (log.last_term, log.last_index) if log else (0, 0)


def _host_name(look: Inspection) -> str:
    """The machine's name where the backup can be opened, else one made of its node's id."""
    name = look.node
    return name if look.state and name else f"node-{name[:8]}"


def _host(look: Inspection) -> str:
    """Where the swarm looks for the manager; what its own settings say where its state cannot be opened.

    Raises UsageProblem where that is no IPv4 address: the machines have no others.
    """
    members = look.state.members if look.state else ()
    own = [each.address for each in members if look.identity and each.node_id == look.identity.node_id]
    address = _host_of(own[0] if own else look.address)
    if not _is_address(address):
        raise UsageProblem(
            said(
                "{backup}: its manager's address {address!r} is not an IPv4 address", backup=look.name, address=address
            )
        )
    return address


def _host_of(address: str) -> str:
    return address.rpartition(":")[0].strip("[]") or address


def engine_of(look: Inspection) -> str:
    """The version of Docker that the manager itself ran; other nodes may have others."""
    nodes = look.state.of_kind(ObjectKind.NODE) if look.state else ()
    own = (each for each in nodes if look.identity and each.id == look.identity.node_id)
    return next((str(each.details["engine"]).partition("+")[0] for each in own), "")


def is_older(engine: str, other: str) -> bool:
    """Whether an engine is of an older release than another; not where either has no version number."""
    return () < as_numbers(engine)[:2] < as_numbers(other)[:2]


def nearest(version: str, default: str) -> str:
    """The engine that is nearest to a version: the next newer one that can be had here, else the last.

    `default` for no version. The user's own engines (`engines.toml`) are among them.
    """
    if not as_numbers(version):
        return default
    known = sorted({**releases.releases(), **releases.own()}, key=as_numbers)
    newer = [each for each in known if as_numbers(each) >= as_numbers(version)]
    return newer[0] if newer else known[-1]


def crowded(subnet: str, addresses: Sequence[str]) -> bool:
    """Whether one of the backup's addresses lies in a network that a lab could have: it would be there twice."""
    network = ipaddress.ip_network(subnet)
    return any(ipaddress.ip_address(each) in network for each in addresses if _is_address(each))


def _is_address(text: str) -> bool:
    try:
        ipaddress.IPv4Address(text)
    except ValueError:
        return False
    return True


def expected(names: Sequence[str], objects: Sequence[StoredObject]) -> Mapping[str, bool]:
    """Whether each wanted object is there: `stack=web`, `secret=tls`. Raises UsageProblem for another form."""
    there = {f"{each.kind}={each.name}" for each in objects} | {f"stack={each.stack}" for each in objects if each.stack}
    kinds = {"stack", *map(str, ObjectKind)}
    for name in names:
        if name.partition("=")[0] not in kinds or not name.partition("=")[2]:
            raise UsageProblem(
                said("--expect {name!r}: expected KIND=NAME, such as stack=web or secret=tls", name=name)
            )
    return {name: name in there for name in names}


def unsettled(chosen: RestorePlan, keys: Sequence[bytes]) -> frozenset[str]:
    """The ids of the objects that a log changes after the newest entry that is known to be committed.

    A new leader commits such a change or drops it, and either is right (Raft paper, section 5.4.2).
    """
    known = max((each.inspection.state.index for each in chosen.members if each.inspection.state), default=0)
    longer = (each for each in chosen.members if each.inspection.log and each.inspection.log.last_index > known)
    later = (change for each in longer for change in changes_of(each.files, unlock_keys=keys) if change.index > known)
    return frozenset(change.object.id for change in later if isinstance(change.object, StoredObject))
