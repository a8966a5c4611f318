"""`upgrade --from-backup` rehearses an upgrade on a small lab copy of a backed-up swarm.

These tests cover the planning: which input is refused, which of the swarm's nodes get a lab machine, and how the
services' specs are adapted to the lab.
"""

import json
from copy import deepcopy
from pathlib import Path

import pytest

from fakes.logs.backup_builder import SECRET, SERVICE, UNLOCK_KEY, BackupBuilder, encode_object
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.cli import main
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.commands.upgrade.restored import specs
from swarmdrill._internal.commands.upgrade.restored.origin import require_overlay_traffic
from swarmdrill._internal.commands.upgrade.restored.plan import assign_nodes, hostname
from swarmdrill._internal.judge.observation import PROBE_SERVICE, NetworkPath, Observation

CENTURY_DAYS = 36500  # a certificate lifetime that outlasts these tests


def write_inconsistent_locked_backups():
    """Write the backups "n1" and "n2": two managers of one locked swarm, whose logs have conflicting entries."""
    for name, uncommitted_entries in (("n1", 0), ("n2", 1)):
        builder = BackupBuilder(name, days=CENTURY_DAYS, locked=True, first="n1")  # n1 created the swarm
        # `encode_object` takes an id, a name and a version. The service differs between the logs; the secret does not.
        builder.change(SERVICE, encode_object(f"of-{name}", name, 3))
        builder.change(SECRET, encode_object("x1", "later", 4))
        builder.write_to(Path(name), committed=builder.last_index - uncommitted_entries)


def write_backup_without_raft_log(directory):
    backup = BackupBuilder(days=CENTURY_DAYS).write_to(directory)
    next(backup.rglob("*.wal")).unlink()


@pytest.mark.parametrize(
    ("options", "error"),
    [
        pytest.param("--from-backup=missing", "missing", id="no such backup"),
        pytest.param("--from-backup=n1", "give its unlock key", id="locked without a key"),
        pytest.param("--from-backup=damaged", "A damaged backup", id="no Raft log"),
        pytest.param("--from-backup=n1 --from-backup=n2 --unlock-key-file=key", "inconsistent", id="conflicting logs"),
        pytest.param("--from-backup=n1 --from-backup=n1 --unlock-key-file=key", "several backups", id="one node twice"),
        pytest.param("--from-backup=n1 --stack=compose.yaml", "cannot be combined with --stack", id="with a stack"),
        pytest.param("--backup=n1 --images=.", "require --from-backup", id="images without --from-backup"),
    ],
)
def test_unusable_input_is_refused(options, error, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    Path("pytest.ini").write_text("[pytest]")
    Path("key").write_text(UNLOCK_KEY)
    write_inconsistent_locked_backups()
    write_backup_without_raft_log(Path("damaged"))
    assert main.main(["upgrade", "--to=28.5.2", *options.split()]) == ExitStatus.BAD_REQUEST
    assert error in capsys.readouterr().err


def node(name, availability="active", **labels):
    """Return a node in Engine API format. It is a manager if its name starts with "m"."""
    spec = {"Role": "manager" if name[0] == "m" else "worker", "Availability": availability, "Labels": labels}
    return {"ID": name, "Spec": spec, "Status": {"State": "ready"}, "Description": {"Hostname": name}}


def service(*constraints, mode=None, container=(), **task):
    """Return a service with nine replicas. `container` and `task` add fields to its container and task template."""
    task_template = {
        **task,
        "ContainerSpec": {"Image": "app:1@sha256:ab", **dict(container)},
        "Placement": {"Constraints": list(constraints)},
    }
    return {"Spec": {"Name": "app", "Mode": mode or {"Replicated": {"Replicas": 9}}, "TaskTemplate": task_template}}


BACKED_UP_NODES = [
    node("m1"),
    node("m2"),
    node("w1"),
    node("w2"),
    node("w3", disk="ssd"),
    node("w4", "drain", old="yes"),
]
NODE_BY_NAME = {each["ID"]: each for each in BACKED_UP_NODES}
# Each lab machine represents one of the backed-up nodes.
LAB = specs.LabResources(
    {"manager1": NODE_BY_NAME["m2"], "worker1": NODE_BY_NAME["w2"], "worker2": NODE_BY_NAME["w3"]},
    bind_paths=["/run/docker.sock"],
)


@pytest.mark.parametrize(
    ("nodes", "constraints", "requested_workers", "expected_nodes"),
    [
        # w1 and w3 each bring a new set of labels (none, and disk=ssd). w2 duplicates w1, and w4 is drained.
        pytest.param(BACKED_UP_NODES, (), None, "m2 m1 w1 w3", id="default"),
        # The service needs w2, which then also represents the workers without labels.
        pytest.param(BACKED_UP_NODES, ("node.hostname==w2",), None, "m2 m1 w2 w3", id="pinned-to-a-worker"),
        pytest.param(BACKED_UP_NODES, ("node.labels.disk==ssd",), 1, "m2 m1 w3", id="label-decides-the-only-worker"),
        pytest.param(BACKED_UP_NODES, (), 8, "m2 m1 w1 w2 w3", id="more-requested-than-active"),
        # The manager runs no tasks, so overlay traffic needs two workers.
        pytest.param(
            [node("m2", "drain"), node("w1"), node("w2"), node("w3")], (), None, "m2 w1 w2", id="drained-manager"
        ),
    ],
)
def test_lab_workers_are_chosen_to_suit_the_services_placement(nodes, constraints, requested_workers, expected_nodes):
    """Every manager gets a lab machine, starting with m2, whose backup is restored.

    Unless a number of workers is requested, an active worker gets a machine only if it lets another service run, has
    a set of labels that no chosen worker has, or is needed as a second node for overlay traffic.
    """
    facts = SwarmFacts(nodes, services=[service(*constraints)], networks=())
    node_by_lab_machine = assign_nodes(facts, restored_manager_ids=["m2"], workers=requested_workers)
    assert " ".join(map(hostname, node_by_lab_machine.values())) == expected_nodes


def test_a_lab_that_could_run_nothing_is_refused():
    facts = SwarmFacts(nodes=[node("m1", "drain"), node("w1")], services=(), networks=())
    with pytest.raises(UsageProblem, match="drained"):
        assign_nodes(facts, restored_manager_ids=["m1"], workers=0)


@pytest.mark.parametrize(
    ("constraints", "translated", "replicas"),
    [
        # worker1 represents w2, so the other two machines are excluded.
        pytest.param(["node.hostname == w2"], ["node.hostname!=manager1", "node.hostname!=worker2"], 1, id="host name"),
        # Roles are the same in the lab. Excluding w2 means excluding worker1, which leaves worker2.
        pytest.param(
            ["node.role==worker", "node.id!=w2"],
            ["node.role==worker", "node.hostname!=worker1"],
            1,
            id="role and node id",
        ),
        # Node labels are the same in the lab, where only worker2 has this one.
        pytest.param(["node.labels.disk==ssd"], ["node.labels.disk==ssd"], 1, id="label"),
        # Without the constraint, all three machines are eligible.
        pytest.param(["node.platform.arch==aarch64"], [], 3, id="platform"),
    ],
)
def test_placement_constraints_and_replicas_are_adapted_to_the_labs_nodes(constraints, translated, replicas):
    """The lab's machines have other names and ids, so such a constraint becomes a list of the machines to avoid.
    A platform constraint is dropped. The nine replicas shrink to one for each eligible machine.
    """
    spec, _ = specs.adapt_spec(service(*constraints), LAB)
    assert spec["TaskTemplate"]["Placement"]["Constraints"] == translated
    assert spec["Mode"] == {"Replicated": {"Replicas": replicas}}


def test_adapted_spec_drops_only_unsupported_settings_and_notes_omit_their_values():
    """The lab lacks the remote volume, the host path /mnt, the log driver, and the image, which defines the user.

    The notes tell the operator what was dropped. "planted" stands for a secret value, which they must not reveal.
    """
    usable_mounts = [{"Type": "bind", "Source": "/run/docker.sock"}, {"Type": "volume", "Source": "data"}]
    remote_volume = {"Type": "volume", "VolumeOptions": {"DriverConfig": {"Options": {"o": "password=planted"}}}}
    container = {
        "Mounts": [*usable_mounts, remote_volume, {"Type": "bind", "Source": "/mnt"}],
        "User": "app",
        "Env": ["A=planted"],
    }
    original = service(container=container, LogDriver={"Name": "splunk", "Options": {"token": "planted"}})
    copy_of_original = deepcopy(original)
    spec, notes = specs.adapt_spec(original, LAB)
    adapted_container = spec["TaskTemplate"]["ContainerSpec"]
    assert adapted_container["Mounts"] == usable_mounts
    assert adapted_container["Env"] == ["A=planted"]
    assert adapted_container["Image"] == "nginx:latest"  # the lab's own image replaces the missing one
    remaining_keys = {*adapted_container, *spec["TaskTemplate"]}
    assert remaining_keys.isdisjoint({"User", "LogDriver"})
    assert {"host paths and remote volumes", "the splunk log driver"} <= {*notes}
    assert "planted" not in json.dumps(notes)
    assert original == copy_of_original, "the input must not be modified"


def test_restored_swarm_without_overlay_traffic_is_a_broken_lab():
    """swarmdrill deploys its own probe service, on a network of the same name. Only that network has to work."""

    def observation_with_failed_ping(network):
        ping = NetworkPath(network, kind="ping", source="manager1", target="worker1", service="app", works=False)
        return Observation({}, paths=(ping,))

    require_overlay_traffic(observation_with_failed_ping("encrypted"))  # another network, so this does not raise
    with pytest.raises(LabBroken, match="manager1 -> worker1"):
        require_overlay_traffic(observation_with_failed_ping(PROBE_SERVICE))


def test_a_supplied_image_keeps_its_command():
    """The user has supplied the service's image, so the service needs no replacement and only loses its digest."""
    lab_with_image = specs.LabResources(LAB.nodes, images=["app:1"])
    spec, _ = specs.adapt_spec(service(container={"Args": ["serve"]}), lab_with_image)
    assert spec["TaskTemplate"]["ContainerSpec"] == {"Image": "app:1", "Args": ["serve"]}


@pytest.mark.parametrize(
    ("backed_up_service", "was_active", "skip_reason"),
    [
        # By default a service always restarts, so it is meant to run even if it had no task.
        pytest.param(service(), False, "", id="always restarts"),
        pytest.param(service(RestartPolicy={"Condition": "on-failure"}), True, "", id="was running"),
        pytest.param(
            service(RestartPolicy={"Condition": "none"}), False, "it had no running task at backup time", id="finished"
        ),
        pytest.param(
            service(RestartPolicy={"Delay": 3600 * 10**9}),
            True,
            "its restart delay is a minute or more",
            id="runs hourly",
        ),
        pytest.param(service(mode={"GlobalJob": {}}), True, "it is a job", id="job"),
        pytest.param(
            service("node.hostname==w1"), True, "no lab node satisfies its constraints", id="pinned to an absent node"
        ),
    ],
)
def test_finished_and_scheduled_work_is_not_started(backed_up_service, was_active, skip_reason):
    """`was_active` says whether the service had a task at backup time. An empty `skip_reason` means that it starts."""
    assert specs.skip_reason(backed_up_service, LAB, was_active=was_active) == skip_reason
