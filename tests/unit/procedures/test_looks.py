"""What the inspector reads in the copies that a procedure takes, and what the managers have to hold then."""

import json
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any

import pytest

from pretended import cluster as pretended
from pretended.engine import PretendedEngine
from pretended.logs.copied_backup import FOR_GOOD, a_backup, on_machine
from pretended.logs.written_backup import WrittenBackup
from swarmdrill.backup.inspector.inspection import Inspection
from swarmdrill.backup.manifest import File
from swarmdrill.base.errors import ClaimRefuted
from swarmdrill.base.events import VerdictGiven
from swarmdrill.base.trace import TRACE
from swarmdrill.machines.ssh import Completed
from swarmdrill.observe.verdicts import Judgement, judged
from swarmdrill.procedures.looks import backup_in, expect_held, looked_into
from swarmdrill.swarm.machine import Machine

NODE = ("node", {"ID": "n1", "Description": {"Hostname": "manager1"}, "Spec": {"Role": "manager"}})
NODE[1]["Spec"]["Availability"] = "active"  # type: ignore[index]


def service(name: str = "web", replicas: int = 0) -> tuple[str, dict[str, Any]]:
    """The one that the written backup has, as engines list it."""
    mode, task = {"Replicated": {"Replicas": replicas}}, {"ContainerSpec": {"Image": ""}}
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


def manager(*objects: tuple[str, dict[str, Any]]) -> Machine:
    """One that lists these."""
    engine = PretendedEngine("manager1")
    for kind in ("node", "service", "network", "secret", "config"):
        documents = [document for which, document in objects if which == kind]
        engine.knows(f"{kind} inspect", json.dumps(documents))
    return pretended.machine("manager1", engine)


def found_in(written: WrittenBackup) -> Inspection:
    """What is looked into on a machine."""
    return looked_into(pretended.machine("manager1", run=on_machine(written)), "/copy")


@pytest.fixture
def verdicts() -> Iterator[list[VerdictGiven]]:
    """Those that are given."""
    given: list[VerdictGiven] = []
    leave = TRACE.subscribe(lambda event: given.append(event) if isinstance(event, VerdictGiven) else None)
    yield given
    leave()


def told(verdicts: list[VerdictGiven]) -> list[tuple[str, str]]:
    return [(str(event.outcome), str(event.observed)) for event in verdicts]


def test_what_is_in_a_backup_and_in_the_swarm_is_held(verdicts: list[VerdictGiven]) -> None:
    """The networks that each engine has of its own do not count."""
    own = ("network", {"Id": "w2", "Name": "bridge", "Scope": "local"})
    expect_held(manager(NODE, service(), own), [found_in(a_backup())])
    assert told(verdicts) == [("held", "no problems found"), ("held", "2 objects")]


def test_what_is_lost_refutes_the_claim_that_the_scenario_names(verdicts: list[VerdictGiven]) -> None:
    """Else a scenario that judges something else would be through, and the claim held."""
    with pytest.raises(ClaimRefuted), judged(Judgement(named=("D1", "R10"))):
        expect_held(manager(NODE), [found_in(a_backup())])
    assert [(event.claims, str(event.outcome)) for event in verdicts] == [((), "held"), (("D1",), "refuted")]


@pytest.mark.parametrize(
    ("objects", "words"),
    [
        ([NODE], "service/web is missing"),
        ([NODE, service(), SECRET], "secret/tls is not in any backup"),
        ([NODE, service(), NETWORK], "network/mesh is not in any backup"),
        ([NODE, service(replicas=2)], "service/web differs from its backup: replicas was 0 and is now 2"),
        ([NODE, service("other")], "service/other differs from its backup: name was web and is now other"),
    ],
)
def test_what_is_not_as_in_the_backup_is_named_and_the_scenario_goes_on(
    verdicts: list[VerdictGiven], objects: Sequence[tuple[str, dict[str, Any]]], words: str
) -> None:
    expect_held(manager(*objects), [found_in(a_backup())])
    assert told(verdicts)[1:] == [("refuted", words)]


def test_the_log_of_one_of_them_is_enough(verdicts: list[VerdictGiven]) -> None:
    """Backups of different moments: whoever leads has the state of one."""
    expect_held(manager(NODE), [found_in(a_backup()), found_in(WrittenBackup(days=FOR_GOOD))])
    assert told(verdicts) == [("held", "no problems found"), ("held", "1 objects")]


def test_a_backup_that_came_back_was_no_bad_one(verdicts: list[VerdictGiven]) -> None:
    """Else the inspector would cry wolf, and nobody would hear of it."""
    expect_held(manager(NODE), [found_in(WrittenBackup(days=-30))])
    assert told(verdicts)[0] == ("refuted", "manager1: its certificate expired on 2026-11-01")


def test_of_what_is_locked_or_hot_no_more_is_expected(verdicts: list[VerdictGiven]) -> None:
    for found in (found_in(a_backup(locked=True)), replace(found_in(WrittenBackup(days=-30)), hot=True)):
        expect_held(pretended.machine("manager1"), [found])
    assert told(verdicts) == [("held", "no problems found")] * 2


def test_a_backup_has_the_files_of_each_copy_and_what_is_read_in_it() -> None:
    look = on_machine(a_backup())

    def run(line: str) -> Completed:
        return (
            Completed(0, "state.json\t7\t600\n\n0ff  ./state.json\n", "", 0.0) if "digest-files" in line else look(line)
        )

    backup = backup_in("/copy", [pretended.machine(name, run=run) for name in ("manager1", "manager2")])
    assert backup.manifests == {name: {"state.json": File(7, "0ff", "600")} for name in ("manager1", "manager2")}
    assert [each.is_good for each in backup.inspections.values()] == [True, True]
