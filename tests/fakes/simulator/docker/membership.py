"""`docker swarm init` with and without --force-new-cluster, `join`, `leave` and `join-token`."""

from typing import Any

from fakes.simulator import state_directory, wal
from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.client import LOCKED, NO_MANAGER, Call, Refused, command
from fakes.simulator.docker.networks import add_network
from fakes.simulator.docker.nodes import new_node, raft_id
from fakes.simulator.docker.tokens import root_of, tokens
from fakes.simulator.identity import MANAGER, WORKER, Identity, hex_of, id_of
from fakes.simulator.raft import Replica
from fakes.simulator.wal import Change, Object

NINETY_DAYS = 7_776_000_000_000_000
# With the root CA's key and certificates, the cluster object fills most of a real log's first 4 kB.
KEY_LINES = 85
ALREADY_IN_SWARM = (
    'This node is already part of a swarm. Use "docker swarm leave" to leave this swarm and join another one.'
)
JOIN_TIMED_OUT = (
    "Timeout was reached before node joined. The attempt to join the swarm will continue in the background. Use the "
    '"docker info" command to see the current swarm status of your node.'
)


def _advertised(call: Call) -> str:
    """Return the manager's advertised address and port."""
    address = call.option("advertise-addr", call.daemon.address)
    return address if ":" in address else f"{address}:2377"


@command("swarm init")
def init(call: Call) -> str:
    daemon = call.daemon
    if "force-new-cluster" in call.options and (daemon.part or state_directory.LOG_FILE in daemon.files):
        return _force(call)
    if daemon.part is not None:
        raise Refused(ALREADY_IN_SWARM)
    root = id_of("root", daemon.name, call.now)
    identity = Identity(id_of("node", daemon.name, call.now), MANAGER, root)
    daemon.join(identity, call.now, daemon.address)
    spec: dict[str, Any] = {
        "Name": "default",
        "Labels": {},
        "Orchestration": {"TaskHistoryRetentionLimit": 5},
        "Raft": {"SnapshotInterval": state_directory.DEFAULT_SNAPSHOT_INTERVAL, "KeepOldSnapshots": 0},
        "Dispatcher": {"HeartbeatPeriod": 5_000_000_000},
        "CAConfig": {"NodeCertExpiry": NINETY_DAYS},
        "EncryptionConfig": {"AutoLockManagers": False},
    }
    cluster = {
        "ID": id_of("cluster", root),
        "Version": {"Index": 1},
        "Spec": spec,
        "TLSInfo": {"TrustRoot": f"root CA {root}"},
        "DataPathPort": 4789,
        "JoinTokens": tokens(root, "first"),
        "UnlockKey": "",
        "CAKey": "".join(hex_of(root, line) for line in range(KEY_LINES)),
    }
    first: tuple[Change, ...] = (
        ("cluster", str(cluster["ID"]), cluster),
        ("node", identity.node, new_node(call, identity)),
        ("member", raft_id(identity.node), {"Addr": _advertised(call)}),
    )
    daemon.manage(wal.Log([wal.Entry(1, first)], 1, 1), call.now)
    call.world.tick()
    add_network(call, "ingress", "10.0.0.0/24", {}, ingress=True)
    return f"Swarm initialized: current node ({identity.node}) is now a manager.\n"


def _force(call: Call) -> str:
    """Force a new cluster. This manager becomes the only Raft member, at the address recorded in its log."""
    daemon, lies = call.daemon, call.world.deviations
    if daemon.part is None or (daemon.part.error and Deviation.FORCE_MENDS_ALL in lies):
        daemon.take_part(call.now, forced=True)
    part = daemon.part
    if part is None or part.replica is None or Deviation.FORCE_IS_REFUSED in lies:
        raise Refused(NO_MANAGER)
    daemon.save()
    if state_directory.is_locked(daemon.files, "", lies) and Deviation.FORCE_UNLOCKS not in lies:
        daemon.step_down(call.now)
        daemon.part = None
        raise Refused(LOCKED)
    if (
        len(daemon.addresses) > 1
        and "advertise-addr" not in call.options
        and Deviation.ADDRESSES_ARE_CHOSEN not in lies
    ):
        daemon.stop_managing(call.now)
        raise Refused("could not choose an IP address to advertise since this system has multiple addresses")
    old = part.replica
    daemon.step_down(call.now)
    log = wal.Log(old.entries[: old.commit], old.term, old.commit)
    if Deviation.FORCE_LOSES_OBJECTS in lies:
        log = state_directory.without_objects(log)
    if "listen-addr" in call.options:
        daemon.port = int(call.option("listen-addr").rpartition(":")[2])
    last = wal.Entry(old.term, tuple(_single_member_changes(call, old)))
    daemon.manage(wal.Log([*log.entries, last], old.term, old.commit + 1), call.now)
    call.world.tick()
    return f"Swarm initialized: current node ({part.identity.node}) is now a manager.\n"


def _single_member_changes(call: Call, old: Replica) -> list[Change]:
    """Return the changes of --force-new-cluster, which remove the other Raft members."""
    lies, cluster = call.world.deviations, dict(old.store.cluster)
    changes: list[Change] = [("member", each, None) for each in old.store.ids("member") if each != old.id]
    if Deviation.FORCE_MOVES in lies:
        changes.append(("member", old.id, {"Addr": _advertised(call)}))
        cluster["DataPathPort"] = int(call.option("data-path-port", "4789"))
        changes.append(("cluster", cluster["ID"], cluster))
    if Deviation.FORCE_RENAMES in lies:
        id_ = id_of("cluster", call.now)
        changes += [("cluster", cluster["ID"], None), ("cluster", id_, {**cluster, "ID": id_})]
    return changes


@command("swarm join")
def join(call: Call) -> str:
    daemon, lies = call.daemon, call.world.deviations
    if daemon.part is not None:
        raise Refused(ALREADY_IN_SWARM)
    through = call.world.listening(call.words[0])
    leader = through and call.world.raft.leader_of(through)
    if leader is None:
        raise Refused(JOIN_TIMED_OUT)
    cluster, given = leader.store.cluster, call.option("token")
    role = next((role for role, token in cluster["JoinTokens"].items() if token == given), "")
    if not role:
        if given.split("-")[2] != cluster["JoinTokens"]["Worker"].split("-")[2]:
            raise Refused(f"remote CA does not match fingerprint. Expected: {given.split('-')[2]}")
        raise Refused("rpc error: code = InvalidArgument desc = A valid join token is necessary to join this cluster")
    if Deviation.NO_RETURN in lies and daemon.was_member:
        raise Refused(JOIN_TIMED_OUT)
    if Deviation.NEWCOMERS_NEED_THE_KEY in lies and cluster["UnlockKey"]:
        raise Refused("the swarm is locked, and no key was given")
    node = id_of("node", daemon.name, call.now, len(leader.entries))
    identity = Identity(node, MANAGER if role == "Manager" else WORKER, root_of(cluster), int(daemon.ahead / 86400))
    daemon.join(identity, call.now, daemon.address)
    changes: list[Change] = [("node", node, _with_inherited_labels(leader, new_node(call, identity), lies))]
    if Deviation.NAMES_ARE_UNIQUE in lies:
        old = [each["ID"] for each in leader.store.all("node") if each["Description"]["Hostname"] == daemon.name]
        changes += [(kind, id_, None) for each in old for kind, id_ in (("node", each), ("member", raft_id(each)))]
    call.world.change(leader, changes)
    if role == "Manager":
        address = _advertised(call)
        daemon.manage(wal.Log([], 0, 0), call.now, {**leader.members, raft_id(node): address})
        call.world.change(leader, [("member", raft_id(node), {"Addr": address})])
        if daemon.part is None or daemon.part.replica is None or not call.world.raft.leader_of(daemon.part.replica):
            raise Refused(JOIN_TIMED_OUT)
    return f"This node joined a swarm as a {role.lower()}.\n"


def _with_inherited_labels(leader: Replica, node: Object, lies: set[Deviation]) -> Object:
    """Return a joining node. With `Deviation.LABELS_ARE_KEPT`, it inherits the labels of a node with its name."""
    if Deviation.LABELS_ARE_KEPT not in lies:
        return node
    name = node["Description"]["Hostname"]
    old = [each["Spec"]["Labels"] for each in leader.store.all("node") if each["Description"]["Hostname"] == name]
    return {**node, "Spec": {**node["Spec"], "Labels": old[0] if old else {}}}


@command("swarm leave")
def leave(call: Call) -> str:
    part = call.daemon.part
    if part is None:
        raise Refused("This node is not part of a swarm")
    if part.replica is not None and "force" not in call.options:
        raise Refused("You are attempting to leave the swarm on a node that is participating as a manager.")
    call.daemon.forget(call.now)
    if Deviation.LEAVING_SHRINKS in call.world.deviations:
        for other in call.world.raft.running:
            gone = set(other.members) - {each.id for each in call.world.raft.running}
            other.entries.append(wal.Entry(other.term, tuple(("member", each, None) for each in gone)))
            other.commit = len(other.entries)
            other.store.follow(other.entries)
    return "Node left the swarm.\n"


@command("swarm join-token")
def join_token(call: Call) -> str:
    cluster, role = call.store.cluster, call.words[0].title()
    if "rotate" in call.options:
        new = tokens(root_of(cluster), call.now, len(call.leader.entries))
        cluster = {**cluster, "JoinTokens": {**cluster["JoinTokens"], role: new[role]}}
        call.change(("cluster", cluster["ID"], cluster))
    token = cluster["JoinTokens"][role]
    if "quiet" in call.options:
        return f"{token}\n"
    assert call.daemon.part is not None
    own = call.store.get("member", raft_id(call.daemon.part.identity.node))
    assert own is not None
    address = (
        own["Addr"] if Deviation.JOIN_COMMANDS_ARE_RIGHT not in call.world.deviations else f"{call.daemon.address}:2377"
    )
    line = f"docker swarm join --token {token} {address}"
    return f"To add a {call.words[0]} to this swarm, run the following command:\n\n    {line}\n\n"
