"""Plant each loss that a restore can cause, one at a time, and check that the state comparison reports it.

`swarm.install_replies(engine)` makes the fake engine answer with the sample swarm's current documents.
"""

from collections.abc import Callable
from typing import Any

import pytest

from fakes.engine import FakeEngine
from fakes.inspect_output.swarm import SampleSwarm, task, text
from swarmdrill._internal.observe.state import (
    compare_states,
    describe_differences,
    read_cluster_state,
    summarize_changes,
)

DELETE = None
Plant = Callable[[SampleSwarm], None]  # a function that makes one change to the sample swarm's documents


def set_field(document: Any, path: str, value: Any) -> None:
    """Set the value at a dotted path, in which numbers are list indexes. `DELETE` deletes the field."""
    *parents, last = [int(each) if each.isdigit() else each for each in path.split(".")]
    for each in parents:
        document = document[each]
    if value is DELETE:
        del document[last]
    else:
        document[last] = value


def change_node_field(path: str, value: Any) -> Plant:
    return lambda swarm: set_field(swarm.nodes[1], path, value)


def change_service_field(path: str, value: Any) -> Plant:
    return lambda swarm: set_field(swarm.services[0], path, value)


def change_network_field(path: str, value: Any) -> Plant:
    return lambda swarm: set_field(swarm.networks[0], path, value)


def change_cluster_field(path: str, value: Any) -> Plant:
    return lambda swarm: set_field(swarm.cluster, path, value)


TASK = "Spec.TaskTemplate."
CONTAINER = f"{TASK}ContainerSpec."
# Losses that an earlier comparison missed: how to plant each, and the field that must be reported.
FORMERLY_MISSED: dict[str, tuple[Plant, str]] = {
    "node availability": (change_node_field("Spec.Availability", "drain"), "node/manager2 Spec.Availability"),
    "node role": (change_node_field("Spec.Role", "worker"), "node/manager2 Spec.Role"),
    "node state": (change_node_field("Status.State", "down"), "node/manager2 Status.State"),
    "manager reachability": (
        change_node_field("ManagerStatus.Reachability", "unreachable"),
        "node/manager2 ManagerStatus.Reachability",
    ),
    "environment": (change_service_field(f"{CONTAINER}Env", ["VERSION=1"]), f"service/web {CONTAINER}Env"),
    "arguments": (change_service_field(f"{CONTAINER}Args", DELETE), f"service/web {CONTAINER}Args"),
    "user": (change_service_field(f"{CONTAINER}User", "root"), f"service/web {CONTAINER}User"),
    "labels of the container": (change_service_field(f"{CONTAINER}Labels", {}), f"service/web {CONTAINER}Labels"),
    "health check": (
        change_service_field(f"{CONTAINER}Healthcheck.Test", ["NONE"]),
        f"service/web {CONTAINER}Healthcheck.Test",
    ),
    "mounts": (
        change_service_field(f"{CONTAINER}Mounts.0.Source", "other"),
        f"service/web {CONTAINER}Mounts[0].Source",
    ),
    "reference to a secret": (change_service_field(f"{CONTAINER}Secrets", []), f"service/web {CONTAINER}Secrets"),
    "reference to a config": (change_service_field(f"{CONTAINER}Configs", []), f"service/web {CONTAINER}Configs"),
    "networks": (change_service_field(f"{TASK}Networks", []), f"service/web {TASK}Networks"),
    "constraints": (change_service_field(f"{TASK}Placement.Constraints", []), f"service/web {TASK}Placement"),
    "resources": (
        change_service_field(f"{TASK}Resources.Limits.MemoryBytes", 1),
        f"service/web {TASK}Resources.Limits.MemoryBytes",
    ),
    "restart policy": (
        change_service_field(f"{TASK}RestartPolicy.Condition", "none"),
        f"service/web {TASK}RestartPolicy.Condition",
    ),
    "log driver": (change_service_field(f"{TASK}LogDriver.Name", "none"), f"service/web {TASK}LogDriver.Name"),
    "order of updates": (
        change_service_field("Spec.UpdateConfig.Order", "start-first"),
        "service/web Spec.UpdateConfig.Order",
    ),
    "previous specification": (change_service_field("PreviousSpec", DELETE), "service/web PreviousSpec"),
    "endpoint mode": (change_service_field("Spec.EndpointSpec.Mode", "dnsrr"), "service/web Spec.EndpointSpec.Mode"),
    "protocol of a port": (
        change_service_field("Spec.EndpointSpec.Ports.0.Protocol", "udp"),
        "service/web Spec.EndpointSpec.Ports[0].Protocol",
    ),
    "publish mode": (
        change_service_field("Spec.EndpointSpec.Ports.0.PublishMode", "host"),
        "service/web Spec.EndpointSpec.Ports[0].PublishMode",
    ),
    "virtual address": (
        change_service_field("Endpoint.VirtualIPs.0.Addr", "10.214.0.9/24"),
        "service/web Endpoint.VirtualIPs[0].Addr",
    ),
    "attachable": (change_network_field("Attachable", False), "network/mesh Attachable"),
    "internal": (change_network_field("Internal", False), "network/mesh Internal"),
    "encrypted": (change_network_field("Options.encrypted", DELETE), "network/mesh Options.encrypted"),
    "gateway": (change_network_field("IPAM.Config.0.Gateway", "10.214.0.254"), "network/mesh IPAM.Config[0].Gateway"),
    "labels of a network": (change_network_field("Labels", {}), "network/mesh Labels"),
    "labels of a secret": (lambda swarm: set_field(swarm.secrets[0], "Spec.Labels", {}), "secret/pw Spec.Labels"),
    "task history limit": (
        change_cluster_field("Spec.Orchestration.TaskHistoryRetentionLimit", 1),
        "cluster Spec.Orchestration.TaskHistoryRetentionLimit",
    ),
    "raft snapshot interval": (
        change_cluster_field("Spec.Raft.SnapshotInterval", 5),
        "cluster Spec.Raft.SnapshotInterval",
    ),
    "heartbeat": (
        change_cluster_field("Spec.Dispatcher.HeartbeatPeriod", 1),
        "cluster Spec.Dispatcher.HeartbeatPeriod",
    ),
    "lifetime of certificates": (
        change_cluster_field("Spec.CAConfig.NodeCertExpiry", 1),
        "cluster Spec.CAConfig.NodeCertExpiry",
    ),
    "auto-lock": (
        change_cluster_field("Spec.EncryptionConfig.AutoLockManagers", False),
        "cluster Spec.EncryptionConfig.AutoLockManagers",
    ),
    "labels of the cluster": (change_cluster_field("Spec.Labels", {}), "cluster Spec.Labels"),
    "trust root": (change_cluster_field("TLSInfo.TrustRoot", "root-2"), "cluster TLSInfo.TrustRoot"),
    "address pool": (change_cluster_field("DefaultAddrPool", ["10.1.0.0/16"]), "cluster DefaultAddrPool"),
    "data path port": (change_cluster_field("DataPathPort", 4790), "cluster DataPathPort"),
}
# Fields that the earlier comparison did not read at all, and other likely losses.
OTHER_LOSSES: dict[str, tuple[Plant, str]] = {
    "labels of a config": (lambda swarm: set_field(swarm.configs[0], "Spec.Labels", {}), "config/settings Spec.Labels"),
    "content of a config": (
        lambda swarm: set_field(swarm.configs[0], "Spec.Data", text("new")),
        "config/settings Spec.Data",
    ),
    "a task": (lambda swarm: swarm.tasks.pop(), "service/web Tasks.2"),
    "a task of a node": (
        lambda swarm: set_field(swarm.tasks, "1", task("t2", "web.n2", "Running")),
        "service/web Tasks.n2",
    ),
    "join token": (
        lambda swarm: set_field(swarm.tokens_by_command, "join-token worker", "SWMTKN-1-b-w"),
        "cluster JoinTokens.Worker",
    ),
    "unlock key": (lambda swarm: set_field(swarm.tokens_by_command, "unlock-key", "L"), "cluster UnlockKey"),
    "raft member": (change_node_field("ManagerStatus", DELETE), "node/manager2 ManagerStatus"),
    "address of a raft member": (
        change_node_field("ManagerStatus.Addr", "10.9.9.9:2377"),
        "node/manager2 ManagerStatus.Addr",
    ),
    "plugins": (change_node_field("Description.Engine.Plugins", []), "node/manager2 Description.Engine.Plugins"),
    "issuer of a node's certificate": (
        change_node_field("Description.TLSInfo.CertIssuerPublicKey", "key-2"),
        "node/manager2 Description.TLSInfo.CertIssuerPublicKey",
    ),
    "label of a node": (change_node_field("Spec.Labels.zone", "south"), "node/manager2 Spec.Labels.zone"),
    "mode": (change_service_field("Spec.Mode", {"Global": {}}), "service/web Spec.Mode.Global"),
    "image": (change_service_field(f"{CONTAINER}Image", "nginx:2"), f"service/web {CONTAINER}Image"),
    "recreated secret": (lambda swarm: set_field(swarm.secrets[0], "ID", "p2"), "secret/pw ID"),
    "cluster id": (change_cluster_field("ID", "c2"), "cluster ID"),
    "a whole secret": (lambda swarm: swarm.secrets.clear(), "secret/pw"),
    "a whole node": (lambda swarm: set_field(swarm.nodes, "1", DELETE), "node/manager2"),
}


def test_all_38_formerly_missed_losses_are_listed() -> None:
    assert len(FORMERLY_MISSED) == 38


@pytest.mark.parametrize(
    ("plant", "field"), [pytest.param(*each, id=name) for name, each in (FORMERLY_MISSED | OTHER_LOSSES).items()]
)
def test_planted_loss_is_reported(fake_engine: FakeEngine, plant: Plant, field: str) -> None:
    swarm = SampleSwarm()
    before = read_cluster_state(swarm.install_replies(fake_engine))
    assert read_cluster_state(fake_engine) == before
    plant(swarm)
    after = read_cluster_state(swarm.install_replies(fake_engine))
    assert after != before
    assert field in [str(each) for each in compare_states(before, after)]
    assert any(line.startswith((f"{field}: was ", f"lost {field} (")) for line in describe_differences(before, after))
    summary = summarize_changes(before, after)
    assert field in summary or "more" in summary, "a long summary may omit the field, but must say that there is more"


RESTART_CHANGES: dict[str, Plant] = {
    "version": change_service_field("Version", {"Index": 99}),
    "time of the last write": change_node_field("UpdatedAt", "2026-02-02T10:00:00Z"),
    # None deletes the field. A swarm reports its default pool only after its first restart.
    "implicit default address pool": change_cluster_field("DefaultAddrPool", None),
    "leader's address": change_node_field("Status.Addr", "0.0.0.0"),
    "leader": change_node_field("ManagerStatus.Leader", True),
    "node status message": change_node_field("Status.Message", "heartbeat failure"),
    "update status": change_service_field("UpdateStatus", DELETE),
    "when an engine joined a network": change_network_field("Created", "2026-02-02T10:00:00Z"),
    "network peers": change_network_field("Peers", DELETE),
    "endpoints on the engine": change_network_field("Containers", {"ingress-sbox": {"Name": "x"}}),
    "ids and states of tasks": lambda swarm: set_field(
        swarm.tasks, "1", {**task("t9", "web.2", "Running"), "CurrentState": "Preparing"}
    ),
    "replaced task": lambda swarm: set_field(swarm.tasks, "1", task("t9", "web.2", "Ready")),
    "empty instead of missing options": change_network_field("IPAM.Options", {}),
}


@pytest.mark.parametrize("plant", [pytest.param(each, id=name) for name, each in RESTART_CHANGES.items()])
def test_change_caused_by_a_restart_is_not_reported(fake_engine: FakeEngine, plant: Plant) -> None:
    swarm = SampleSwarm()
    before = read_cluster_state(swarm.install_replies(fake_engine))
    plant(swarm)
    after = read_cluster_state(swarm.install_replies(fake_engine))
    assert describe_differences(before, after) == ()
    assert after == before
    assert summarize_changes(before, after) == "7 objects, identical in every field"
