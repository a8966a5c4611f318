"""`expect_restored_objects` gives two verdicts: that inspecting the backups finds nothing fatal, and that the restored
swarm's objects match them. A verdict is "held" if its check passed, and "refuted" if it failed.

`sample_backup()` has one node and the service `web`. A plain `BackupBuilder` has only the node, and its `days` is the
remaining validity of its certificate.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from fakes.logs.backup_builder import BackupBuilder
from fakes.logs.remote_backup import NEVER_EXPIRES, sample_backup, shell_with_backup
from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.manifest import File
from swarmdrill._internal.base.errors import ClaimRefuted
from swarmdrill._internal.base.events import VerdictGiven
from swarmdrill._internal.base.trace import TRACE
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.assertions import Judgement, use_judgement
from swarmdrill._internal.procedures.copy_checks import expect_restored_objects, inspect_copy, read_backup_from

# Objects of the restored swarm, each as (kind, document in the Docker API).
NODE = (
    "node",
    {"ID": "n1", "Description": {"Hostname": "manager1"}, "Spec": {"Role": "manager", "Availability": "active"}},
)


def service(name: str = "web", replicas: int = 0) -> tuple[str, dict[str, Any]]:
    """Return the test backup's service as the Docker API lists it."""
    mode = {"Replicated": {"Replicas": replicas}}
    task = {"ContainerSpec": {"Image": ""}}
    return "service", {"ID": "s1", "Spec": {"Name": name, "Mode": mode, "TaskTemplate": task}}


NETWORK = (
    "network",
    {
        "Id": "w3",
        "Name": "mesh",
        "Scope": "swarm",
        "Driver": "overlay",
        "IPAM": {"Config": None},
        "Attachable": False,
        "Internal": False,
    },
)
SECRET = ("secret", {"ID": "x1", "Spec": {"Name": "tls", "Labels": None}})


def manager_with(*objects: tuple[str, dict[str, Any]]) -> Machine:
    """Return a fake manager that lists these objects."""
    engine = FakeEngine("manager1")
    for kind in ("node", "service", "network", "secret", "config"):
        documents = [document for object_kind, document in objects if object_kind == kind]
        engine.set_reply(f"{kind} inspect", json.dumps(documents))
    return fake.machine("manager1", engine)


def inspection_of(builder: BackupBuilder) -> Inspection:
    """Put the backup on a fake machine and inspect it there."""
    return inspect_copy(fake.machine("manager1", run=shell_with_backup(builder)), "/copy")


@pytest.fixture
def verdicts() -> Iterator[list[VerdictGiven]]:
    """Collect the verdicts that are emitted during the test."""
    events: list[VerdictGiven] = []
    unsubscribe = TRACE.subscribe(lambda event: events.append(event) if isinstance(event, VerdictGiven) else None)
    yield events
    unsubscribe()


def outcomes_of(verdicts: list[VerdictGiven]) -> list[tuple[str, str]]:
    """Return each verdict's outcome and the observation that it reports."""
    return [(str(event.outcome), str(event.observed)) for event in verdicts]


def test_swarm_that_matches_the_backup_passes(verdicts: list[VerdictGiven]) -> None:
    """Networks with local scope are ignored."""
    local_network = ("network", {"Id": "w2", "Name": "bridge", "Scope": "local"})
    expect_restored_objects(manager_with(NODE, service(), local_network), [inspection_of(sample_backup())])
    # The first verdict is on the inspection, and the second on the objects: the node and `web`.
    assert outcomes_of(verdicts) == [("held", "no problems found"), ("held", "2 objects")]


def test_missing_object_refutes_the_claim_that_the_scenario_names(verdicts: list[VerdictGiven]) -> None:
    """The scenario fails at its end. If it passed, all the claims that it declares would count as held."""
    # The scenario declares that it tests two claims of docs/claims.md. D1 says that a backup brings back the state.
    with pytest.raises(ClaimRefuted), use_judgement(Judgement(declared_claims=("D1", "R10"))):
        expect_restored_objects(manager_with(NODE), [inspection_of(sample_backup())])
    # The passed inspection names no claim, because it alone does not prove D1. The failed comparison refutes D1.
    assert [(event.claims, str(event.outcome)) for event in verdicts] == [((), "held"), (("D1",), "refuted")]


@pytest.mark.parametrize(
    ("objects", "difference"),
    [
        ([NODE], "service/web is missing"),
        ([NODE, service(), SECRET], "secret/tls is not in any backup"),
        ([NODE, service(), NETWORK], "network/mesh is not in any backup"),
        ([NODE, service(replicas=2)], "service/web differs from its backup: replicas was 0 and is now 2"),
        ([NODE, service("other")], "service/other differs from its backup: name was web and is now other"),
    ],
    ids=["missing service", "extra secret", "extra network", "scaled service", "renamed service"],
)
def test_difference_from_the_backup_is_reported_without_raising(
    verdicts: list[VerdictGiven], objects: Sequence[tuple[str, dict[str, Any]]], difference: str
) -> None:
    expect_restored_objects(manager_with(*objects), [inspection_of(sample_backup())])
    _inspection, comparison = outcomes_of(verdicts)
    assert comparison == ("refuted", difference)


def test_matching_one_of_several_backups_is_enough(verdicts: list[VerdictGiven]) -> None:
    """If the backups were taken at different times, the leader has the state of just one."""
    expect_restored_objects(
        manager_with(NODE), [inspection_of(sample_backup()), inspection_of(BackupBuilder(days=NEVER_EXPIRES))]
    )
    # The swarm has only the node, like the second backup.
    assert outcomes_of(verdicts) == [("held", "no problems found"), ("held", "1 objects")]


def test_fatal_finding_in_a_backup_is_reported_although_the_restore_worked(verdicts: list[VerdictGiven]) -> None:
    """The inspector calls the backup unusable, but it did restore. Such a false alarm must not go unnoticed."""
    expect_restored_objects(manager_with(NODE), [inspection_of(BackupBuilder(days=-30))])
    # `days` counts from the builder's fixed date, 2026-12-01.
    assert outcomes_of(verdicts)[0] == ("refuted", "manager1: its certificate expired on 2026-11-01")


def test_objects_of_locked_or_hot_backups_are_not_compared(verdicts: list[VerdictGiven]) -> None:
    """A locked backup cannot be read. A hot one (copied while Docker ran) is skipped, even with a fatal finding."""
    for inspection in (
        inspection_of(sample_backup(locked=True)),
        replace(inspection_of(BackupBuilder(days=-30)), hot=True),
    ):
        expect_restored_objects(fake.machine("manager1"), [inspection])
    # Each call gives only the verdict on the inspection.
    assert outcomes_of(verdicts) == [("held", "no problems found")] * 2


def test_backup_has_a_manifest_and_an_inspection_per_machine() -> None:
    backup_shell = shell_with_backup(sample_backup())

    def run(line: str) -> CommandResult:
        if "digest-files" in line:  # the program that lists sizes and modes, and then digests
            listing = "state.json\t7\t600\n\n0ff  ./state.json\n"
            return CommandResult(exit_status=0, stdout=listing, stderr="", duration=0.0)
        return backup_shell(line)

    backup = read_backup_from("/copy", [fake.machine(name, run=run) for name in ("manager1", "manager2")])
    assert backup.manifests == {
        name: {"state.json": File(size=7, digest="0ff", mode="600")} for name in ("manager1", "manager2")
    }
    assert [each.is_good for each in backup.inspections.values()] == [True, True]
