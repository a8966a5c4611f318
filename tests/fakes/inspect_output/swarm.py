"""Sample `docker inspect` documents of a whole swarm, in the format of Docker 26.1.5."""

import base64
import copy
import json
from collections.abc import Mapping, Sequence
from typing import Any

from fakes.engine import FakeEngine

VXLAN = "com.docker.network.driver.overlay.vxlanid_list"
STAMPS = {"Version": {"Index": 20}, "CreatedAt": "2026-01-01T10:00:00Z", "UpdatedAt": "2026-01-01T10:00:05Z"}


def node(id_: str, name: str, address: str, *, leader: bool = False) -> dict[str, Any]:
    """`docker node inspect` of a manager."""
    return {
        "ID": id_,
        **STAMPS,
        "Spec": {"Labels": {"zone": "north"}, "Role": "manager", "Availability": "active"},
        "Description": {
            "Hostname": name,
            "Platform": {"Architecture": "x86_64", "OS": "linux"},
            "Resources": {"NanoCPUs": 2_000_000_000, "MemoryBytes": 8_000_000_000},
            "Engine": {"EngineVersion": "26.1.5", "Plugins": [{"Type": "Network", "Name": "overlay"}]},
            "TLSInfo": {"TrustRoot": "root-1", "CertIssuerSubject": "subject", "CertIssuerPublicKey": "key-1"},
        },
        "Status": {"State": "ready", "Addr": address},
        "ManagerStatus": {
            "Reachability": "reachable",
            "Addr": f"{address}:2377",
            **({"Leader": True} if leader else {}),
        },
    }


def service() -> dict[str, Any]:
    """`docker service inspect` of a service that uses most features."""
    container = {
        "Image": "nginx",
        "Labels": {"part": "web"},
        "Args": ["nginx", "-g", "daemon off;"],
        "Env": ["VERSION=2", "MODE=fast"],
        "User": "www",
        "Mounts": [{"Type": "volume", "Source": "data", "Target": "/data"}],
        "Healthcheck": {"Test": ["CMD-SHELL", "true"], "Interval": 10_000_000_000},
        "Secrets": [{"File": {"Name": "pw", "Mode": 292}, "SecretID": "p1", "SecretName": "pw"}],
        "Configs": [{"File": {"Name": "/settings", "Mode": 292}, "ConfigID": "f1", "ConfigName": "settings"}],
    }
    spec = {
        "Name": "web",
        "Labels": {"tier": "front"},
        "TaskTemplate": {
            "ContainerSpec": container,
            "Resources": {"Limits": {"MemoryBytes": 64_000_000}, "Reservations": {}},
            "RestartPolicy": {"Condition": "any", "MaxAttempts": 0},
            "Placement": {"Constraints": ["node.labels.zone==north"]},
            "Networks": [{"Target": "k1"}],
            "LogDriver": {"Name": "json-file"},
            "ForceUpdate": 0,
        },
        "Mode": {"Replicated": {"Replicas": 2}},
        "UpdateConfig": {"Parallelism": 1, "Order": "stop-first"},
        "EndpointSpec": {
            "Mode": "vip",
            "Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 8080, "PublishMode": "ingress"}],
        },
    }
    previous = copy.deepcopy(spec)
    previous["TaskTemplate"]["ContainerSpec"]["Env"] = ["VERSION=1"]  # type: ignore[index]
    return {
        "ID": "s1",
        **STAMPS,
        "Spec": spec,
        "PreviousSpec": previous,
        "Endpoint": {
            "Spec": spec["EndpointSpec"],
            "Ports": [{"Protocol": "tcp", "TargetPort": 80, "PublishedPort": 8080, "PublishMode": "ingress"}],
            "VirtualIPs": [{"NetworkID": "k1", "Addr": "10.214.0.2/24"}],
        },
        "UpdateStatus": {"State": "completed", "Message": "update completed"},
    }


def network() -> dict[str, Any]:
    """`docker network inspect` of an overlay network."""
    return {
        "Name": "mesh",
        "Id": "k1",
        "Created": "2026-01-01T10:00:00Z",
        "Scope": "swarm",
        "Driver": "overlay",
        "EnableIPv6": False,
        "IPAM": {
            "Driver": "default",
            "Options": None,
            "Config": [{"Subnet": "10.214.0.0/24", "Gateway": "10.214.0.1"}],
        },
        "Internal": True,
        "Attachable": True,
        "Ingress": False,
        "ConfigFrom": {"Network": ""},
        "ConfigOnly": False,
        "Containers": None,
        "Options": {VXLAN: "4097", "encrypted": ""},
        "Labels": {"layer": "data"},
        "Peers": [{"Name": "a", "IP": "10.213.0.11"}],
    }


def cluster() -> dict[str, Any]:
    """The cluster object, as `docker info` shows it."""
    return {
        "ID": "c1",
        **STAMPS,
        "Spec": {
            "Name": "default",
            "Labels": {"site": "one"},
            "Orchestration": {"TaskHistoryRetentionLimit": 5},
            "Raft": {"SnapshotInterval": 10_000, "KeepOldSnapshots": 0, "HeartbeatTick": 1, "ElectionTick": 10},
            "Dispatcher": {"HeartbeatPeriod": 5_000_000_000},
            "CAConfig": {"NodeCertExpiry": 7_776_000_000_000_000},
            "TaskDefaults": {},
            "EncryptionConfig": {"AutoLockManagers": True},
        },
        "TLSInfo": {"TrustRoot": "root-1", "CertIssuerSubject": "subject", "CertIssuerPublicKey": "key-1"},
        "RootRotationInProgress": False,
        "DefaultAddrPool": ["10.0.0.0/8"],
        "SubnetSize": 24,
        "DataPathPort": 4789,
    }


class SampleSwarm:
    """A swarm with one or two objects of each kind. Edit its documents, then call `install_replies`."""

    def __init__(self) -> None:
        self.nodes = [node("n1", "manager1", "10.213.0.11", leader=True), node("n2", "manager2", "10.213.0.12")]
        self.services = [service()]
        self.secrets = [{"ID": "p1", **STAMPS, "Spec": {"Name": "pw", "Labels": {"of": "web"}}}]
        self.configs = [
            {"ID": "f1", **STAMPS, "Spec": {"Name": "settings", "Labels": {"of": "web"}, "Data": text("old")}}
        ]
        self.networks = [network()]
        self.cluster: dict[str, Any] | None = cluster()
        self.tasks = [task("t1", "web.1", "Running"), task("t2", "web.2", "Running")]
        self.tokens_by_command = {
            "join-token manager": "SWMTKN-1-a-m",
            "join-token worker": "SWMTKN-1-a-w",
            "unlock-key": "K",
        }

    def install_replies(self, engine: FakeEngine) -> FakeEngine:
        """Make the stub engine reply with the current documents."""
        kinds: Mapping[str, Sequence[Mapping[str, Any]]] = {
            "node": self.nodes,
            "service": self.services,
            "secret": self.secrets,
            "config": self.configs,
            "network": self.networks,
        }
        for kind, documents in kinds.items():
            ids = [each.get("ID") or each["Id"] for each in documents]
            engine.set_reply(f"{kind} ls", "".join(f"{each}\n" for each in ids))
            engine.set_reply(f"{kind} inspect", json.dumps(documents))
        engine.set_rows("service ps", *self.tasks)
        engine.set_reply("info", json.dumps({"Cluster": self.cluster}))
        for words, secret in self.tokens_by_command.items():
            engine.set_reply(f"swarm {words}", f"{secret}\n")
        return engine


def task(id_: str, name: str, desired: str) -> dict[str, Any]:
    """Return a row of `docker service ps`, with the API's Slot or NodeID."""
    place = name.partition(".")[2]
    return {
        "ID": id_,
        "Name": name,
        "ServiceID": "s1",
        **({"Slot": place} if place.isdigit() else {"NodeID": place}),
        "Node": "manager1",
        "DesiredState": desired,
        "CurrentState": "Running 5 seconds ago",
    }


def text(content: str) -> str:
    """Encode a config's content as `docker config inspect` shows it."""
    return base64.b64encode(content.encode()).decode()
