"""The code behind `swarmdrill inspect` (the inspector) finds the same objects in a backup as the live swarm had.

The inspector reads a backup without Docker. `expect((), ...)` records a verdict that belongs to no claim of
docs/claims.md. `cluster.client` is the engine through which the tests manage the swarm, and `engine.typed(LINE)`
runs `docker LINE` in a machine's shell.
"""

import json
import random
import secrets
import subprocess
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from swarmdrill._internal.backup.backup import BACKUP_DIR
from swarmdrill._internal.backup.inspector.backup_set import assess_backup_set
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.keys import decode_unlock_key
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import join_messages, message, quoted
from swarmdrill._internal.cli.verify.formatting import format_backup_set
from swarmdrill._internal.lab.swarm import formation
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.files import read_manifest
from swarmdrill._internal.lab.swarm.listing import inspect_objects
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.canaries import Canaries
from swarmdrill._internal.lab.workload.objects import (
    create_config,
    create_network,
    create_secret,
    label_node,
    remove_config,
)
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.members import autolock, membership, pki
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.object_listing import COMPARED_KINDS
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support.unlocking import UnlockingSteps

# These objects change by themselves while engines stop, so their versions are not compared.
VOLATILE_KINDS = (ObjectKind.NODE, ObjectKind.NETWORK, ObjectKind.CLUSTER)
COMPARED_DETAILS = {kind: readers for kind, (_endpoint, readers) in COMPARED_KINDS.items()}
# For each kind: the details that the inspector shows, and a function that reads each from the docker client's output.
DETAIL_READERS: Mapping[ObjectKind, Mapping[str, Callable[[Any], object]]] = {
    **COMPARED_DETAILS,
    ObjectKind.NODE: {
        **COMPARED_DETAILS[ObjectKind.NODE],
        "address": lambda each: each["Status"]["Addr"],
        "engine": lambda each: each["Description"]["Engine"]["EngineVersion"],
    },
    ObjectKind.CLUSTER: {
        "locked": lambda each: each["Spec"]["EncryptionConfig"]["AutoLockManagers"],
        "snapshot interval": lambda each: each["Spec"]["Raft"]["SnapshotInterval"],
        "snapshots kept": lambda each: each["Spec"]["Raft"]["KeepOldSnapshots"],
        "task history": lambda each: each["Spec"]["Orchestration"]["TaskHistoryRetentionLimit"],
        "certificates last, seconds": lambda each: each["Spec"]["CAConfig"]["NodeCertExpiry"] // 10**9,
        "data path port": lambda each: each["DataPathPort"],
    },
}
# This many configs of nearly 500 kB, the limit on 20.10.5, fill more than one log file.
LARGE_CONFIG_COUNT = 80
# An object's kind and id.
ObjectKey = tuple[ObjectKind, str]


class Summary(NamedTuple):
    """The compared fields of a swarm object."""

    name: str
    version: int  # 0 for `VOLATILE_KINDS`
    label_names: frozenset[str]
    details: tuple[object, ...]  # in the order of `DETAIL_READERS`


@scenario(id="inspected-backup", title="A backup that is looked into")
@pytest.mark.parametrize("entries", [10000, 5], ids=["log alone", "with snapshots"])
def test_inspected_backup(
    cluster: Cluster, procedure: DocumentProcedure, stack: Stack, tmp_path: Path, entries: int
) -> None:
    """Compare the objects in every manager's backup with the live swarm, by id, name, labels and version.

    Raft takes a snapshot every `entries` log entries. This scenario writes more than 5, and far fewer than 10000.
    """
    formation.configure_raft_snapshots(cluster.managers[0], interval_entries=entries, keep_old_snapshots=1)
    stack.deploy(cluster)
    create_network(cluster.client, "backbone", "10.214.0.0/24")
    Canaries().create(cluster, networks=["backbone"])
    label_node(cluster.client, "manager2", "zone", "north")
    stack.wait_running(cluster)

    expects_snapshot = entries < 100  # only the short interval is reached
    inspections = expect_backups_match_swarm(cluster, procedure, tmp_path)
    expect(
        (),
        message("they have a snapshot where one is made every {entries} entries", entries=entries),
        holds=all(has_snapshot(inspection) == expects_snapshot for inspection in inspections),
        observed=join_messages([quoted(str(inspection.log)) for inspection in inspections]),
    )


@scenario(id="inspected-long-log", title="A backup whose log has several files")
def test_inspected_long_log(cluster: Cluster, procedure: DocumentProcedure, tmp_path: Path) -> None:
    """Inspect a log of several files. Engines start a new file at 64 MB."""
    with trace.step("write more than that"):  # more than 64 MB
        # A removal writes the object to the log a second time.
        for number in range(LARGE_CONFIG_COUNT):
            create_and_remove_config(cluster, f"large-{number}", size=490_000)
    expect_backups_match_swarm(cluster, procedure, tmp_path)
    manifests = [read_manifest(machine, BACKUP_DIR) for machine in cluster.managers]
    wal_file_counts = [sum(path.endswith(".wal") for path in manifest) for manifest in manifests]
    expect(
        (),
        message("their logs have several files"),
        holds=min(wal_file_counts) > 1,
        observed=message("{n:,}", n=wal_file_counts),
    )


MAKE_INTERMEDIATE_CA = """set -e; cd /tmp
for name in company swarm; do openssl ecparam -name prime256v1 -genkey -noout -out $name.key; done
openssl req -x509 -key company.key -subj /CN=company -days 999 -out company.crt
printf '%s\\n' basicConstraints=critical,CA:TRUE keyUsage=critical,keyCertSign > extensions
openssl req -new -key swarm.key -subj /CN=swarm |
    openssl x509 -req -CA company.crt -CAkey company.key -set_serial 2 -days 999 -extfile extensions -out swarm.crt
"""


@scenario(id="inspected-unusual", title="An intermediate CA and an empty tasks.db", shape=Shape(managers=1, workers=1))
def test_inspected_unusual(cluster: Cluster, stack: Stack, tmp_path: Path) -> None:
    """The inspector must accept an intermediate CA and an empty task store, because Docker works with both."""
    manager, worker = cluster.machines
    manager.run(MAKE_INTERMEDIATE_CA)
    rotate = "swarm ca --rotate --quiet --ca-cert /tmp/swarm.crt --ca-key /tmp/swarm.key"
    manager.engine.typed(rotate, timeout=180).or_raise()
    manager.run("cmp /tmp/swarm.crt /var/lib/docker/swarm/certificates/swarm-root-ca.crt")
    # Empty the task store, and take the backup.
    cluster.stop_docker([manager])
    manager.run("truncate --size=0 /var/lib/docker/swarm/worker/tasks.db")
    archive = download_backup(cluster, manager, "/var/lib/docker/swarm", tmp_path)
    cluster.start_docker([manager])
    cluster.wait_ready()
    # Show that the swarm still works: a node can join, and a stack runs.
    membership.leave(worker).or_raise()
    membership.remove(worker.name, through=manager, force=True).or_raise()
    membership.join_with_token(worker, membership.read_join_tokens(manager).worker, manager).or_raise()
    cluster.wait_ready()
    stack.deploy(cluster)
    stack.wait_running(cluster)
    inspection = inspect(read_backup(archive)[0], datetime.now(UTC))
    findings = join_messages((each.what for each in inspection.findings), if_empty=message("nothing"))
    expect((), message("the backup is good"), holds=inspection.is_good, observed=findings)


def create_and_remove_config(cluster: Cluster, name: str, size: int = 1) -> None:
    """Create and remove a config, so that only the log contains it."""
    create_config(cluster.client, name, "x" * size)
    remove_config(cluster.client, name)


def lock_and_rotate_key(cluster: Cluster) -> None:
    """Enable autolock and rotate the key, so that the logs still have entries from before the rotation."""
    autolock.set_autolock(cluster.leader(), enabled=True)
    autolock.rotate_key(cluster.leader())


def demote_and_promote(cluster: Cluster) -> None:
    """Demote and promote a follower. It gets a new Raft id, and its log then starts with a snapshot."""
    leader = cluster.leader()
    member = next(machine for machine in cluster.managers if machine != leader)
    membership.demote(member, through=leader).or_raise()
    membership.wait_until_worker(cluster, leader, member)
    membership.promote(member, through=leader).or_raise()


def leave_and_rejoin(cluster: Cluster) -> None:
    """Make a manager leave and rejoin, with a new id and certificate."""
    leader = cluster.leader()
    member = next(machine for machine in cluster.managers if machine != leader)
    (old_id,) = (node.id for node in membership.read_members(leader) if node.hostname == member.name)
    membership.leave(member).or_raise()
    leader.engine.typed(f"node demote {old_id}").or_raise()
    membership.remove(old_id, through=leader, force=True).or_raise()
    membership.join_with_token(member, membership.read_join_tokens(leader).manager, leader).or_raise()


# Operations that can run in any order. Each gets a unique name for the objects that it creates.
OPERATIONS: Mapping[str, Callable[[Cluster, str], object]] = {
    "make a config": lambda cluster, name: create_config(cluster.client, name, "x" * 1000),
    "make a secret": lambda cluster, name: create_secret(cluster.client, name, "x" * 1000),
    "make a network": lambda cluster, name: create_network(cluster.client, name),
    "run a service": lambda cluster, name: services.run_global_service(cluster, cluster.managers[0], name),
    "make a config and remove it": create_and_remove_config,
    "label a node": lambda cluster, name: label_node(cluster.client, cluster.managers[1].name, name, "x"),
    "snapshot each five entries": lambda cluster, _: formation.configure_raft_snapshots(
        cluster.leader(), interval_entries=5, keep_old_snapshots=1
    ),
    "snapshot at once, and keep no other": lambda cluster, _: formation.configure_raft_snapshots(
        cluster.leader(), interval_entries=1, keep_old_snapshots=0
    ),
    "rotate the join tokens": lambda cluster, _: membership.rotate_tokens(cluster.leader()),
    "rotate the root": lambda cluster, _: pki.rotate_root_ca(cluster.leader()),
    "lock": lambda cluster, _: autolock.set_autolock(cluster.leader(), enabled=True),
    "lock, with another key": lambda cluster, _: lock_and_rotate_key(cluster),
    "unlock": lambda cluster, _: autolock.set_autolock(cluster.leader(), enabled=False),
    "demote and promote a manager": lambda cluster, _: demote_and_promote(cluster),
    "let a manager leave and join again": lambda cluster, _: leave_and_rejoin(cluster),
}


@scenario(id="inspected-life", title="A backup of a swarm that was lived in")
def test_inspected_life(
    cluster: Cluster, procedure: DocumentProcedure, tmp_path: Path, pytestconfig: pytest.Config
) -> None:
    """Run twelve random operations, seeded by `--hypothesis-seed` if given, then back up every manager."""
    seed = pytestconfig.getoption("--hypothesis-seed") or secrets.randbelow(1 << 32)
    chosen = random.Random(f"{seed}").choices(list(OPERATIONS), k=12)
    trace.observe(message("what is done, by seed {seed}", seed=seed), message("{chosen:lines}", chosen=chosen))
    for number, operation in enumerate(chosen):
        with trace.step(quoted(operation)):
            OPERATIONS[operation](cluster, f"it-{number}")
            cluster.wait_ready()

    expect_backups_match_swarm(cluster, procedure, tmp_path)


def expect_backups_match_swarm(cluster: Cluster, procedure: DocumentProcedure, scratch: Path) -> tuple[Inspection, ...]:
    """Back up every manager, and check that each backup is good and matches the live objects."""
    live = read_live_objects(cluster.client)
    reply = autolock.request_unlock_key(cluster.leader())
    is_locked = reply.succeeded and reply.text.startswith(autolock.KEY_PREFIX)
    unlock_key = decode_unlock_key(reply.text) if is_locked else b""
    steps = UnlockingSteps(procedure.steps, reply.text) if is_locked else procedure.steps
    backup = DocumentProcedure(steps).backup(cluster)
    archives = {
        machine.name: download_backup(cluster, machine, backup.directory, scratch) for machine in cluster.managers
    }
    files = {name: read_backup(archive)[0] for name, archive in archives.items()}
    now = datetime.now(UTC)
    inspections = {name: inspect(each, now, unlock_keys=[unlock_key]) for name, each in files.items()}

    for name, inspection in inspections.items():
        objects = inspection.state.objects if inspection.state else ()
        compared = (each for each in objects if each.kind in DETAIL_READERS and not each.is_predefined)
        in_backup = {(each.kind, each.id): summarize(each) for each in compared}
        differences = [
            f"{key}: {live.get(key)}, it has {in_backup.get(key)}" for key in differing_keys(live, in_backup)
        ]
        expect(
            (),
            message("{name}'s backup is good, cold, and holds what the managers said", name=name),
            # `hot` means copied while the engine ran.
            holds=inspection.is_good and not inspection.hot and not differences,
            observed=join_messages(
                map(quoted, [*differences, *(each.what for each in inspection.findings)]), if_empty=message("all")
            ),
        )
    backup_set = assess_backup_set([(files[name], inspection) for name, inspection in inspections.items()])
    if backup_set:
        set_description = quoted("; ".join(line.strip() for line in format_backup_set(backup_set, len(files))))
    else:
        set_description = message("nothing")
    # "Of one moment" means consistent: the restored state does not depend on which manager becomes the leader.
    expect(
        (),
        message("together the backups are of one moment"),
        holds=backup_set is not None and backup_set.is_restorable_together and not backup_set.without_backup,
        observed=set_description,
    )
    return tuple(inspections.values())


def has_snapshot(inspection: Inspection) -> bool:
    """Whether the backup's state is based on a Raft snapshot."""
    return inspection.log is not None and inspection.log.snapshot > 0


def download_backup(cluster: Cluster, machine: Machine, directory: str, scratch: Path) -> Path:
    """Download a manager's backup with plain ssh, so that its content stays out of the report."""
    archive = scratch / f"{machine.name}.tar.gz"
    command = ["ssh", "-F", str(cluster.lab.ssh_config), machine.name, f"sudo tar -czC {directory} ."]
    with archive.open("wb") as file:
        subprocess.run(command, stdout=file, check=True, timeout=60)
    return archive


def differing_keys(live: Mapping[ObjectKey, Summary], in_backup: Mapping[ObjectKey, Summary]) -> list[ObjectKey]:
    """Return the keys of the objects that differ between the live swarm and a backup."""
    return [key for key in live | in_backup if live.get(key) != in_backup.get(key)]


def summarize(stored: StoredObject) -> Summary:
    """Return the compared fields of a stored object."""
    version = 0 if stored.kind in VOLATILE_KINDS else stored.version
    details = tuple(stored.details.get(name) for name in DETAIL_READERS[stored.kind])
    return Summary(stored.name, version, frozenset(stored.labels), details)


def read_live_objects(engine: Engine) -> dict[ObjectKey, Summary]:
    """Return the compared fields of every swarm object, read with the docker client. Local networks are skipped."""
    objects = {}
    for kind, readers in DETAIL_READERS.items():
        for document in inspect_all(engine, kind):
            if kind is ObjectKind.NETWORK and document["Scope"] != "swarm":
                continue
            spec = document.get("Spec", document)  # a network has no Spec
            name = document["Description"]["Hostname"] if kind is ObjectKind.NODE else spec["Name"]
            version = 0 if kind in VOLATILE_KINDS else document["Version"]["Index"]
            details = tuple(read(document) for read in readers.values())
            object_id = document.get("ID") or document["Id"]
            objects[kind, object_id] = Summary(name, version, frozenset(spec["Labels"] or ()), details)
    return objects


def inspect_all(engine: Engine, kind: ObjectKind) -> Sequence[Mapping[str, Any]]:
    """Inspect all objects of a kind. The cluster object has no inspect command, so use `docker info`."""
    if kind is not ObjectKind.CLUSTER:
        return inspect_objects(engine, kind)
    return [json.loads(engine.typed("info --format '{{json .Swarm.Cluster}}'").or_raise())]
