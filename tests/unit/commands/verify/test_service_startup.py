"""`verify` distinguishes the reasons why a restored service cannot run in the lab.

`verify` restores a real swarm's backup in a lab, and then tries to run its services. The tests cover, in this order:

- requirements of a service that the lab does not meet, such as a plugin or a placement constraint;
- task errors, which explain why a service is still idle (has no running task) although its requirements are met;
- images. A stand-in is the lab's own image, which replaces a service's missing one.
"""

import json
from typing import Any

import pytest

from fakes.clock import FakeClock
from fakes.cluster import FAST_CLOCK, managers
from fakes.engine import FakeEngine
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.commands.verify.images import LabImages, load_images, unpin_image_digest
from swarmdrill._internal.commands.verify.requirements import (
    BackedUpNodes,
    EngineTraits,
    NodeResources,
    service_needs,
    unmet_requirements,
)
from swarmdrill._internal.commands.verify.service_startup import STARTUP_TIMEOUT_SECONDS, ServiceStartup

PLUGINS = {"Volume": ["local"], "Network": ["overlay"], "Log": ["json-file"]}
LAB_RESOURCES = NodeResources(
    EngineTraits("linux", "x86_64", {}), PLUGINS, bind_paths=["/etc"], cpus=2, memory_bytes=1 << 30
)
EXIT_ERROR = "task: non-zero exit (1)"
MISSING_COMMAND_ERROR = 'starting container failed: exec: "/serve": no such file or directory'


def node(name: str, role: str, address: str, availability: str = "active", **labels: str) -> StoredObject:
    details = {"role": role, "address": address, "availability": availability}
    return StoredObject(ObjectKind.NODE, f"id-{name}", name, 1, labels=labels, details=details)


# The nodes in the backup. Only m1 and m2 are restored in the lab, which overwrites the description of their original
# engines. So only w1's engine is known: it runs on Windows, and has the label zone=b.
NODES = BackedUpNodes(
    nodes=[
        node("m1", "manager", "10.0.0.1"),
        node("m2", "manager", "10.0.0.2", availability="drain"),
        node("w1", "worker", "10.1.0.1", disk="ssd"),
    ],
    restored_ids=["id-m1", "id-m2"],
    engines={"id-w1": EngineTraits("windows", "x86_64", {"zone": "b"})},
)


def list_unmet_requirements(task: dict[str, Any]) -> list[tuple[str, str]]:
    """Return the kind and subject of each requirement of a task template that the lab does not meet.

    The network "o" has the overlay driver, and "w" a plugin that the lab lacks.
    """
    needs = service_needs({"Spec": {"TaskTemplate": task}})
    driver_by_network = {"o": "overlay", "w": "weave"}
    unmet = unmet_requirements(needs, LAB_RESOURCES, NODES, driver_by_network)
    return [(each.kind, each.what) for each in unmet]


def with_mount(**mount: object) -> dict[str, Any]:
    """Return a task template with one mount."""
    return {"ContainerSpec": {"Mounts": [mount]}}


def with_reservation(**resources: object) -> dict[str, Any]:
    """Return a task template that reserves `resources`."""
    return {"Resources": {"Reservations": resources}}


@pytest.mark.parametrize(
    ("kind", "supported", "unsupported"),
    [
        ("bind-path", with_mount(Type="bind", Source="/etc"), with_mount(Type="bind", Source="/srv")),
        (
            "volume-plugin",
            with_mount(Type="volume", VolumeOptions={"DriverConfig": {"Name": "local"}}),
            with_mount(Type="volume", VolumeOptions={"DriverConfig": {"Name": "rexray"}}),
        ),
        ("volume-plugin", with_mount(Type="volume", Source="data"), with_mount(Type="cluster", Source="data")),
        ("network-plugin", {"Networks": [{"Target": "o"}]}, {"Networks": [{"Target": "w"}]}),
        ("log-driver", {"LogDriver": {"Name": "none"}}, {"LogDriver": {"Name": "loki"}}),
        (
            "generic-resource",
            {},
            with_reservation(GenericResources=[{"DiscreteResourceSpec": {"Kind": "gpu", "Value": 1}}]),
        ),
        ("resources", with_reservation(NanoCPUs=2 * 10**9), with_reservation(NanoCPUs=3 * 10**9)),
        ("resources", with_reservation(MemoryBytes=1 << 30), with_reservation(MemoryBytes=2 << 30)),
        (
            "platform",
            {"Placement": {"Platforms": [{"OS": "linux", "Architecture": each} for each in ("arm64", "amd64")]}},
            {"Placement": {"Platforms": [{"OS": "linux", "Architecture": "arm64"}]}},
        ),
    ],
    ids=[
        "bind",
        "volume-driver",
        "cluster-volume",
        "network-driver",
        "log-driver",
        "gpu",
        "cpus",
        "memory",
        "platform",
    ],
)
def test_each_unmet_requirement_gets_its_own_kind(
    kind: str, supported: dict[str, Any], unsupported: dict[str, Any]
) -> None:
    """Both are task templates. LAB_RESOURCES suffices for `supported`, but lacks one thing for `unsupported`."""
    assert list_unmet_requirements(supported) == []
    assert [unmet_kind for unmet_kind, _ in list_unmet_requirements(unsupported)] == [kind]


@pytest.mark.parametrize(
    # The `kind` says why no lab node can run the service, and `expected` is part of the explanation:
    #   ""                    a lab node can run it
    #   availability          only a drained node meets the constraints
    #   constraint-here       a node in the backup meets them, or might have with its original engine
    #   constraint-in-backup  no node in the backup meets them either
    ("constraints", "kind", "expected"),
    [
        (["Node.Role == Manager", "node.labels.disk != ssd", "node.ip==10.0.0.0/24", "node.id==id-m1"], "", ""),
        (["node.hostname==m2"], "availability", "m2"),
        (["node.role==worker"], "constraint-here", "in the backup: w1"),
        (["node.ip!=10.0.0.0/24"], "constraint-here", "in the backup: w1"),
        (["engine.labels.zone==b", "node.platform.os==windows"], "constraint-here", "in the backup: w1"),
        # w1 has zone=b, but the managers' engine labels are unknown. The next row rules the managers out.
        (["engine.labels.zone==a"], "constraint-here", "the original managers might"),
        (["engine.labels.zone==a", "node.role==worker"], "constraint-in-backup", "no node in the backup"),
        (["node.labels.disk==ssd", "node.role==manager"], "constraint-in-backup", "no node in the backup"),
        (["node.colour!=red"], "constraint-in-backup", "no node in the backup"),
    ],
    ids=[
        "met-by-m1",
        "only-the-drained-node",
        "role-of-w1",
        "address-of-w1",
        "engine-of-w1",
        "engine-label-that-a-manager-may-have-had",
        "engine-label-that-no-worker-has",
        "label-and-role-of-different-nodes",
        "unknown-attribute",
    ],
)
def test_unmet_constraint_names_the_matching_nodes(constraints: list[str], kind: str, expected: str) -> None:
    unmet = list_unmet_requirements({"Placement": {"Constraints": constraints}})
    assert [unmet_kind for unmet_kind, _ in unmet] == ([kind] if kind else [])
    assert all(expected in subject for _, subject in unmet), unmet


BACKED_UP_TASK = "t1"
NEW_TASK = "t2"
# The ids of the services that run a stand-in: either the only service, s1, or none.
USES_STAND_IN = ["s1"]
USES_OWN_IMAGE: list[str] = []


def task(state: str, error: str = "", **others: str) -> dict[str, str]:
    """Return a row of `docker service ps`: by default, for NEW_TASK on the restored node n1.

    Only BACKED_UP_TASK comes from the backup. Other tasks were created after the restore.
    """
    defaults = {"ID": NEW_TASK, "ServiceID": "s1", "NodeID": "n1", "DesiredState": "Running"}
    return {**defaults, "CurrentState": state, "Error": error, **others}


def find_idle_reasons(
    engine: FakeEngine, stand_ins: list[str], tasks_with_container: tuple[str, ...] = (NEW_TASK,)
) -> list[str]:
    """Return why the only service, s1, does not run: one kind of reason, or none if it runs.

    `stand_ins` are the ids of the services that run a stand-in. The kind "other" is an error without a kind of its own.
    """
    engine.set_rows("ps", *({"ID": f"c-{each}", "Service": "web", "Task": each} for each in tasks_with_container))
    cluster = managers({"manager1": engine})
    startup = ServiceStartup({"s1": "web"}, stand_ins, restored_node_ids=["n1"], stale_task_ids=[BACKED_UP_TASK])
    reason_by_service = startup.find_idle_services(cluster, cluster.managers[0])
    return [each.kind for each in reason_by_service.values()]


@pytest.mark.parametrize(
    # The service's only task, the services that run a stand-in, the expected reasons, and whether `verify` waits until
    # its timeout in case the task still starts.
    ("row", "stand_ins", "kinds", "waits"),
    [
        pytest.param(task("Running"), USES_STAND_IN, [], False, id="running"),
        pytest.param(
            task("Failed", MISSING_COMMAND_ERROR), USES_STAND_IN, ["stand-in"], False, id="stand-in-lacks-the-command"
        ),
        pytest.param(task("Failed", EXIT_ERROR), USES_STAND_IN, ["stand-in"], False, id="stand-in-exits"),
        # No error says that the task cannot start, so `verify` waits.
        pytest.param(task("Starting"), USES_STAND_IN, ["stand-in"], True, id="stand-in-never-starts"),
        pytest.param(
            task("Failed", MISSING_COMMAND_ERROR), USES_OWN_IMAGE, ["other"], False, id="own-image-lacks-the-command"
        ),
        pytest.param(task("Failed", EXIT_ERROR), USES_OWN_IMAGE, ["other"], True, id="own-image-exits"),
        pytest.param(
            task("Failed", "failed to initialize logging driver: refused"),
            USES_STAND_IN,
            ["log-driver"],
            False,
            id="log-driver-fails",
        ),
        pytest.param(task("Rejected", "network sandbox join failed"), USES_STAND_IN, ["other"], True, id="rejected"),
        # Task states from the backup say nothing about the lab's machines.
        pytest.param(task("Running", ID=BACKED_UP_TASK), USES_OWN_IMAGE, ["other"], True, id="running-in-the-backup"),
        pytest.param(
            task("Failed", EXIT_ERROR, ID=BACKED_UP_TASK), USES_STAND_IN, ["other"], True, id="failed-in-the-backup"
        ),
        pytest.param(
            task("Running", ID="t3", NodeID="worker"), USES_OWN_IMAGE, ["other"], True, id="on-an-absent-node"
        ),
    ],
)
def test_task_errors_explain_the_remaining_idle_services(
    row: dict[str, str], stand_ins: list[str], kinds: list[str], waits: bool, fake_time: FakeClock
) -> None:
    """`verify` stops waiting at a failure that a retry would repeat.

    Such failures are a missing command, a failing log driver, and the exit of a stand-in. A service's own image that
    exits may still start at the next attempt.
    """
    engine = FakeEngine("manager1")
    engine.set_rows("service ps", row)
    assert find_idle_reasons(engine, stand_ins) == kinds
    # A wait until the timeout sleeps for about all of it, so half of it separates the two cases.
    has_waited = sum(fake_time.slept) > FAST_CLOCK.seconds(STARTUP_TIMEOUT_SECONDS) / 2
    assert has_waited == waits


@pytest.mark.parametrize(
    ("task_id", "tasks_with_container", "kinds"),
    [
        pytest.param(NEW_TASK, (), ["other"], id="new-task-without-container"),
        pytest.param(BACKED_UP_TASK, (BACKED_UP_TASK,), [], id="backed-up-task-with-container"),
    ],
)
def test_task_counts_as_running_only_if_its_node_has_a_container_for_it(
    task_id: str, tasks_with_container: tuple[str, ...], kinds: list[str], fake_time: FakeClock
) -> None:
    engine = FakeEngine("manager1")
    engine.set_rows("service ps", task("Running", ID=task_id))
    assert find_idle_reasons(engine, stand_ins=USES_OWN_IMAGE, tasks_with_container=tasks_with_container) == kinds


def test_short_lived_task_does_not_count_as_running(fake_time: FakeClock) -> None:
    """The task runs at the first poll, and has exited at every later one."""
    engine = FakeEngine("manager1")

    def list_tasks(_command_line: str) -> str:
        is_first_call = len(engine.client_calls) <= 1
        return json.dumps(task("Running") if is_first_call else task("Failed", EXIT_ERROR))

    engine.set_reply("service ps", list_tasks)
    assert find_idle_reasons(engine, stand_ins=USES_STAND_IN) == ["stand-in"]


@pytest.mark.parametrize(
    ("stderr", "error"),
    [
        ("Cannot connect to the Docker daemon", LabBroken),
        ("Error response from daemon: The swarm does not have a leader.", ConditionNotMet),
    ],
    ids=["daemon-is-down", "no-leader"],
)
def test_failure_to_list_tasks_is_raised(stderr: str, error: type[Exception]) -> None:
    engine = FakeEngine("manager1")
    engine.fail_with(stderr)
    with pytest.raises(error):
        find_idle_reasons(engine, stand_ins=USES_OWN_IMAGE)


def service(image: str) -> StoredObject:
    return StoredObject(ObjectKind.SERVICE, "s1", "web", 1, details={"image": image})


def test_only_a_missing_image_is_replaced_by_a_stand_in_image() -> None:
    """The lab has "exact" with its digest, and "named" only by name. It lacks "gone" and the image id sha256:4."""
    engine = FakeEngine("manager1")
    present = ("exact@sha256:1", "named")
    engine.set_reply("image inspect", lambda line: "id" if line.split()[-1] in present else (1, "No such image"))
    services = [*map(service, ("exact@sha256:1", "named@sha256:2", "gone@sha256:3", "sha256:4"))]
    images = load_images(managers({"manager1": engine}), services, [])
    # An image id cannot be used as a tag, so it stays absent.
    assert images == LabImages(matched_by_digest={"exact@sha256:1"}, stand_ins={"gone"}, absent={"sha256:4"})
    assert [argv[-1] for argv in engine.client_calls if argv[0] == "tag"] == ["gone"]


def test_stand_in_is_recognized_under_each_of_its_names() -> None:
    """Tagging the stand-in as "shop" also makes "shop:latest" exist, which must not pass for the user's image."""
    engine = FakeEngine("manager1")

    def fail_until_tagged(_command_line: str) -> str | tuple[int, str]:
        is_tagged = any("tag" in argv for argv in engine.client_calls)
        return "id" if is_tagged else (1, "No such image")

    engine.set_reply("image", fail_until_tagged)
    images = load_images(managers({"manager1": engine}), [service("shop"), service("shop:latest")], [])
    assert images.stand_ins == {"shop", "shop:latest"}


@pytest.mark.parametrize(
    # `answer` is the reply to `docker service update`: its output, or its exit status and error.
    ("image", "images", "answer", "note"),
    [
        pytest.param("shop", LabImages(stand_ins=["shop"]), "", "", id="no-digest"),
        pytest.param("shop@sha256:1", LabImages(matched_by_digest=["shop@sha256:1"]), "", "", id="digest-matches"),
        pytest.param(
            "shop@sha256:1",
            LabImages(stand_ins=["shop"]),
            "",
            "web is tested with the stand-in image instead of its pinned digest",
            id="stand-in",
        ),
        pytest.param(
            "shop@sha256:1",
            LabImages(),
            "",
            "web is tested without its pinned digest: the lab's shop may be a different build",
            id="same-name",
        ),
        pytest.param(
            "shop@sha256:1",
            LabImages(),
            (1, "rpc error: no"),
            "web is still pinned to a digest that no image in the lab has: no",
            id="update-refused",
        ),
    ],
)
def test_digest_is_removed_only_if_no_image_has_it(
    image: str, images: LabImages, answer: str | tuple[int, str], note: str
) -> None:
    engine = FakeEngine("manager1")
    engine.set_reply("service update", answer)
    assert unpin_image_digest(managers({"manager1": engine}).managers[0], service(image), images) == note
    assert bool(engine.shell_commands) == bool(note)  # the service is updated only if there is a note
