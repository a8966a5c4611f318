"""`docker node`, `docker info` and the API's view of the cluster object."""

from typing import Any

from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.client import LEADERLESS, Call, Refused, command
from fakes.simulator.identity import MANAGER, WORKER, Identity, hex_of
from fakes.simulator.wal import Object


def find_node(call: Call, name: str) -> Object:
    """Return the node with this id or host name. Raises Refused."""
    if name == "self":
        assert call.daemon.part is not None
        name = call.daemon.part.identity.node
    nodes = [each for each in call.store.all("node") if name in (each["ID"], each["Description"]["Hostname"])]
    if not nodes:
        raise Refused(f"node {name} not found")
    if len(nodes) > 1:
        raise Refused(f"node {name} is ambiguous ({len(nodes)} matches found)")
    return nodes[0]


def raft_id(node: str) -> str:
    """Return a node's Raft id."""
    return hex_of("raft", node, letters=16)


def _manager(call: Call, node: Object) -> dict[str, Any] | None:
    """Return a node's ManagerStatus, or None if it is not a Raft member."""
    member = call.store.get("member", raft_id(node["ID"]))
    if member is None:
        return None
    leads = call.leader.id == raft_id(node["ID"])
    there = (
        leads
        or Deviation.ALL_IS_WELL in call.world.deviations
        or any(each.id == raft_id(node["ID"]) and each.leader is call.leader for each in call.world.raft.running)
    )
    return {
        **({"Leader": True} if leads else {}),
        "Reachability": "reachable" if there else "unreachable",
        "Addr": member["Addr"],
    }


@command("node ls")
def list_nodes(call: Call) -> str:
    rows = []
    for node in call.store.all("node"):
        manager = _manager(call, node)
        rows.append(
            {
                "ID": node["ID"],
                "Hostname": node["Description"]["Hostname"],
                "EngineVersion": node["Description"]["Engine"]["EngineVersion"],
                "Status": node["Status"]["State"].title(),
                "Availability": node["Spec"]["Availability"].title(),
                "ManagerStatus": ("Leader" if "Leader" in manager else manager["Reachability"].title())
                if manager
                else "",
            }
        )
    return call.shown(rows)


@command("node inspect")
def inspect_nodes(call: Call) -> str:
    nodes = [find_node(call, word) for word in call.words or call.store.ids("node")]
    return call.inspected(
        [{**node, **({"ManagerStatus": manager} if (manager := _manager(call, node)) else {})} for node in nodes]
    )


@command("node update")
def update_node(call: Call) -> str:
    node = find_node(call, call.words[0])
    labels = dict(node["Spec"]["Labels"]) | dict(word.split("=", 1) for word in call.options.get("label-add", ()))
    for gone in call.options.get("label-rm", ()):
        labels.pop(gone, None)
    spec = {**node["Spec"], "Labels": labels, "Availability": call.option("availability", node["Spec"]["Availability"])}
    call.change(("node", node["ID"], {**node, "Spec": spec}))
    return call.words[0]


@command("node demote")
def demote(call: Call) -> str:
    node = find_node(call, call.words[0])
    if Deviation.ANYBODY_CAN_GO in call.world.deviations and len(call.store.ids("member")) == 1:
        return f"Manager {call.words[0]} demoted in the swarm.\n"
    if call.store.get("member", raft_id(node["ID"])) is None and node["Spec"]["Role"] == "worker":
        return f"Node {call.words[0]} is already a worker.\n"
    if len(call.store.ids("member")) == 1 and call.leader.id == raft_id(node["ID"]):
        raise Refused("rpc error: code = FailedPrecondition desc = attempting to demote the last manager of the swarm")
    left = [
        each.id
        for each in call.world.raft.running
        if each.id in call.store.ids("member") and each.id != raft_id(node["ID"])
    ]
    if len(left) <= (len(call.store.ids("member")) - 1) // 2:
        raise Refused(
            "rpc error: code = FailedPrecondition desc = can't remove member from the raft: this would result in a "
            "loss of quorum"
        )
    worker = {**node, "Spec": {**node["Spec"], "Role": "worker"}}
    call.change(("node", node["ID"], worker), ("member", raft_id(node["ID"]), None))
    call.world.take_role(node["ID"], WORKER)
    return f"Manager {call.words[0]} demoted in the swarm.\n"


@command("node promote")
def promote(call: Call) -> str:
    for word in call.words:
        node = find_node(call, word)
        member = {"Addr": f"{node['Status']['Addr']}:2377"}
        manager = {**node, "Spec": {**node["Spec"], "Role": "manager"}}
        call.change(("node", node["ID"], manager))
        call.world.take_role(node["ID"], MANAGER, call.leader)
        call.change(("member", raft_id(node["ID"]), member))
    return "".join(f"Node {word} promoted to a manager in the swarm.\n" for word in call.words)


@command("node rm")
def remove(call: Call) -> str:
    for word in call.words:
        node = find_node(call, word)
        if Deviation.ANYBODY_CAN_GO in call.world.deviations:
            continue
        refusal = "rpc error: code = FailedPrecondition desc = node "
        if call.store.get("member", raft_id(node["ID"])):
            raise Refused(
                f"{refusal}{node['ID']} is a cluster manager and is a member of the raft cluster. It must be "
                "demoted to worker before removal"
            )
        if "force" not in call.options and node["Status"]["State"] != "down":
            raise Refused(f"{refusal}{node['ID']} is not down and can't be removed")
        call.change(("node", node["ID"], None))
    return "\n".join(call.words)


def new_node(call: Call, identity: Identity) -> Object:
    """Return the node object of a joining engine."""
    return {
        "ID": identity.node,
        "Version": {"Index": 1},
        "Spec": {"Labels": {}, "Role": "manager" if identity.role == MANAGER else "worker", "Availability": "active"},
        "Description": {"Hostname": call.daemon.name, "Engine": {"EngineVersion": call.daemon.version}},
        "Status": {"State": "unknown", "Addr": call.daemon.address},
    }


# The cluster in `docker info` without a leader. 26.1.5 prints it with an error, and exits with status 0.
LEADERLESS_CLUSTER = {
    "ID": "",
    "Version": {},
    "CreatedAt": "0001-01-01T00:00:00Z",
    "UpdatedAt": "0001-01-01T00:00:00Z",
    "Spec": {
        "Labels": None,
        "Raft": {"ElectionTick": 0, "HeartbeatTick": 0},
        "EncryptionConfig": {"AutoLockManagers": False},
    },
    "TLSInfo": {},
    "RootRotationInProgress": False,
    "DefaultAddrPool": None,
    "SubnetSize": 0,
    "DataPathPort": 0,
}


@command("info")
def info(call: Call) -> str:
    part = call.daemon.part
    swarm_info: dict[str, Any] = {"LocalNodeState": "inactive", "Error": "", "ControlAvailable": False, "Cluster": None}
    if part is not None:
        swarm_info |= {"LocalNodeState": "active", "NodeID": part.identity.node, "NodeAddr": call.daemon.address}
        swarm_info["ControlAvailable"] = part.replica is not None
        if part.error:
            swarm_info |= {"LocalNodeState": "error", "Error": part.error}
        if part.locked:
            swarm_info["LocalNodeState"] = "locked"
        if leader := call.world.swarm_of(call.daemon):
            swarm_info["RemoteManagers"] = [{"Addr": each["Addr"]} for each in leader.store.all("member")]
            if part.replica:
                swarm_info["Cluster"] = without_secrets(leader.store.cluster)
        elif part.replica:
            swarm_info |= {"Error": LEADERLESS, "Cluster": LEADERLESS_CLUSTER}
    plugins = {"Volume": ["local"], "Network": ["bridge", "host", "overlay"], "Log": ["json-file"]}
    machine = {"OSType": "linux", "Architecture": "x86_64", "NCPU": 2, "MemTotal": 2 << 30, "Plugins": plugins}
    return call.shown([{"Swarm": swarm_info, "Name": call.daemon.name, **machine}])


def without_secrets(cluster: Object) -> Object:
    """Return the cluster object without its tokens and keys."""
    return {key: value for key, value in cluster.items() if key not in ("JoinTokens", "UnlockKey", "CAKey")}


@command("swarm inspect")
def inspect_swarm(call: Call) -> str:
    return call.inspected([{**without_secrets(call.store.cluster), "JoinTokens": call.store.cluster["JoinTokens"]}])
