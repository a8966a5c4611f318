"""Parse the protobuf messages that a manager stores. Only the fields that swarmdrill needs are defined.

Names follow the sources: raftpb, walpb and snappb are etcd's packages, and the rest is SwarmKit's api/*.proto. Objects
in entries and snapshots stay as bytes until needed, because for most of them only the id is read.
"""

from collections.abc import Mapping
from typing import Any

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto
from google.protobuf.message import DecodeError

_PACKAGE = "swarmdrill"
_SCALARS = {
    "uint64": FieldDescriptorProto.TYPE_UINT64,
    "int64": FieldDescriptorProto.TYPE_INT64,
    "float": FieldDescriptorProto.TYPE_FLOAT,
    "bool": FieldDescriptorProto.TYPE_BOOL,
    "string": FieldDescriptorProto.TYPE_STRING,
    "bytes": FieldDescriptorProto.TYPE_BYTES,
}
# The fields that every SwarmKit object starts with.
_OBJECT = {"id": (1, "string"), "meta": (2, "Meta")}
# Message name -> field name -> (number, type). "[T]" is a repeated field, and "|T" is part of the message's only oneof.
_MESSAGES: Mapping[str, Mapping[str, tuple[int, str]]] = {
    # etcd: the structure of the log.
    "walpb.Record": {"type": (1, "uint64"), "crc": (2, "uint64"), "data": (3, "bytes")},
    "walpb.Snapshot": {"index": (1, "uint64"), "term": (2, "uint64")},
    "raftpb.Entry": {"Type": (1, "uint64"), "Term": (2, "uint64"), "Index": (3, "uint64"), "Data": (4, "bytes")},
    "raftpb.HardState": {"term": (1, "uint64"), "vote": (2, "uint64"), "commit": (3, "uint64")},
    "raftpb.ConfChange": {"Type": (2, "uint64"), "NodeID": (3, "uint64"), "Context": (4, "bytes")},
    "raftpb.Snapshot": {"data": (1, "bytes"), "metadata": (2, "SnapshotMetadata")},
    "SnapshotMetadata": {"conf_state": (1, "ConfState")},
    "ConfState": {"voters": (1, "[uint64]")},
    "snappb.Snapshot": {"crc": (1, "uint64"), "data": (2, "bytes")},
    # SwarmKit: the payloads.
    "MaybeEncryptedRecord": {"algorithm": (1, "uint64"), "data": (2, "bytes"), "nonce": (3, "bytes")},
    "RaftMember": {"raft_id": (1, "uint64"), "node_id": (2, "string"), "addr": (3, "string")},
    "InternalRaftRequest": {"action": (2, "[StoreAction]")},
    "StoreAction": {
        "action": (1, "uint64"),
        "node": (2, "|bytes"),
        "service": (3, "|bytes"),
        "task": (4, "|bytes"),
        "network": (5, "|bytes"),
        "cluster": (6, "|bytes"),
        "secret": (7, "|bytes"),
        "resource": (8, "|bytes"),
        "extension": (9, "|bytes"),
        "config": (10, "|bytes"),
        "volume": (11, "|bytes"),
    },
    "Snapshot": {"membership": (2, "ClusterSnapshot"), "store": (3, "StoreSnapshot")},
    "ClusterSnapshot": {"members": (1, "[RaftMember]")},
    "StoreSnapshot": {
        "nodes": (1, "[bytes]"),
        "services": (2, "[bytes]"),
        "networks": (3, "[bytes]"),
        "tasks": (4, "[bytes]"),
        "clusters": (5, "[bytes]"),
        "secrets": (6, "[bytes]"),
        "resources": (7, "[bytes]"),
        "extensions": (8, "[bytes]"),
        "configs": (9, "[bytes]"),
        "volumes": (10, "[bytes]"),
    },
    # SwarmKit's objects. All have their id in field 1, so `Identified` reads the id of any of them.
    "Identified": {"id": (1, "string")},
    "Node": {
        **_OBJECT,
        "spec": (3, "NodeSpec"),
        "description": (4, "NodeDescription"),
        "status": (5, "NodeStatus"),
        "role": (9, "uint64"),
    },
    "NodeSpec": {"annotations": (1, "Annotations"), "availability": (4, "uint64")},
    "NodeDescription": {"hostname": (1, "string"), "engine": (4, "EngineDescription")},
    "EngineDescription": {"engine_version": (1, "string")},
    "NodeStatus": {"state": (1, "uint64"), "addr": (3, "string")},
    "Service": {**_OBJECT, "spec": (3, "ServiceSpec")},
    "ServiceSpec": {
        "annotations": (1, "Annotations"),
        "task": (2, "TaskSpec"),
        "replicated": (3, "|ReplicatedService"),
        "global": (4, "|Nothing"),
        "replicated_job": (10, "|Nothing"),
        "global_job": (11, "|Nothing"),
    },
    "ReplicatedService": {"replicas": (1, "uint64")},
    "Nothing": {},  # for messages whose presence matters, but none of their fields
    "TaskSpec": {"container": (1, "ContainerSpec")},
    "ContainerSpec": {"image": (1, "string"), "mounts": (8, "[Mount]")},
    "Mount": {"type": (1, "uint64"), "source": (2, "string"), "readonly": (4, "bool")},
    "Task": {
        **_OBJECT,
        "service_id": (4, "string"),
        "slot": (5, "uint64"),
        "node_id": (6, "string"),
        "service_annotations": (8, "Annotations"),
        "status": (9, "TaskStatus"),
        "desired_state": (10, "uint64"),
    },
    "TaskStatus": {"state": (2, "uint64")},
    "Network": {**_OBJECT, "spec": (3, "NetworkSpec"), "driver_state": (4, "Driver"), "ipam": (5, "IPAMOptions")},
    "NetworkSpec": {
        "annotations": (1, "Annotations"),
        "driver_config": (2, "Driver"),
        "internal": (4, "bool"),
        "attachable": (6, "bool"),
    },
    "Driver": {"name": (1, "string")},
    "IPAMOptions": {"configs": (3, "[IPAMConfig]")},
    "IPAMConfig": {"subnet": (2, "string")},
    "Cluster": {**_OBJECT, "spec": (3, "ClusterSpec"), "root_ca": (4, "RootCA"), "VXLANUDPPort": (13, "uint64")},
    "ClusterSpec": {
        "annotations": (1, "Annotations"),
        "orchestration": (3, "OrchestrationConfig"),
        "raft": (4, "RaftConfig"),
        "ca_config": (6, "CAConfig"),
        "encryption_config": (8, "EncryptionConfig"),
    },
    "OrchestrationConfig": {"task_history_retention_limit": (1, "int64")},
    "RaftConfig": {"snapshot_interval": (1, "uint64"), "keep_old_snapshots": (2, "uint64")},
    "CAConfig": {"node_cert_expiry": (1, "Time")},
    "EncryptionConfig": {"auto_lock_managers": (1, "bool")},
    "RootCA": {"ca_key": (1, "bytes")},
    "Secret": {**_OBJECT, "spec": (3, "ContentSpec")},
    "Config": {**_OBJECT, "spec": (3, "ContentSpec")},
    "ContentSpec": {"annotations": (1, "Annotations"), "data": (2, "bytes")},
    "Volume": {**_OBJECT, "spec": (3, "VolumeSpec")},
    "VolumeSpec": {"annotations": (1, "Annotations")},
    "Resource": {**_OBJECT, "annotations": (3, "Annotations")},
    "Extension": {**_OBJECT, "annotations": (3, "Annotations")},
    "Meta": {"version": (1, "Version"), "created_at": (2, "Time"), "updated_at": (3, "Time")},
    "Version": {"index": (1, "uint64")},
    "Annotations": {"name": (1, "string"), "labels": (2, "[Label]")},
    "Label": {"key": (1, "string"), "value": (2, "bytes")},
    # google.protobuf's Timestamp and Duration.
    "Time": {"seconds": (1, "int64")},
}


class InvalidProtobuf(ValueError):
    """The bytes are not a valid protobuf message of the expected type."""


def parse(name: str, content: bytes) -> Any:
    """Parse `content` as the message `name`, such as `raftpb.Entry`. Raises InvalidProtobuf."""
    try:
        return _CLASSES[name].FromString(content)
    except DecodeError as problem:
        raise InvalidProtobuf(f"these bytes are not a valid {name}") from problem


def message_classes(messages: Mapping[str, Mapping[str, tuple[int, str]]]) -> dict[str, Any]:
    """Build protobuf classes, by name, from a table in the format of `_MESSAGES`."""
    file = FileDescriptorProto(name=f"{_PACKAGE}.proto", package=_PACKAGE, syntax="proto3")
    flat_names = {name: name.replace(".", "_") for name in messages}  # protobuf allows no dot in a message's name
    for name, fields in messages.items():
        message = file.message_type.add(name=flat_names[name])
        for field, (number, kind) in fields.items():
            is_repeated, type_ = kind.startswith("["), kind.strip("[]|")
            label = FieldDescriptorProto.LABEL_REPEATED if is_repeated else FieldDescriptorProto.LABEL_OPTIONAL
            descriptor = message.field.add(name=field, number=number, label=label)
            if type_ in _SCALARS:
                descriptor.type = _SCALARS[type_]
            else:
                descriptor.type, descriptor.type_name = FieldDescriptorProto.TYPE_MESSAGE, f".{_PACKAGE}.{type_}"
            if kind.startswith("|"):
                if not message.oneof_decl:
                    message.oneof_decl.add(name="one")
                descriptor.oneof_index = 0
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(file.SerializeToString())
    return {
        name: message_factory.GetMessageClass(pool.FindMessageTypeByName(f"{_PACKAGE}.{flat_names[name]}"))
        for name in messages
    }


_CLASSES = message_classes(_MESSAGES)
