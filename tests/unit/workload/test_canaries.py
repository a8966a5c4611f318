"""Canaries are read in the container, and one that holds something else is said."""

import json

import pytest

from pretended.cluster import cluster, machine
from pretended.engine import PretendedEngine
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.workload.canaries import CONFIG_FILE, SECRET_FILE, Canaries


@pytest.fixture
def engine(pretended_engine: PretendedEngine) -> PretendedEngine:
    """A manager that runs the service's task, whose files hold what they should."""
    row = {"ID": "t1", "Node": "manager1", "DesiredState": "Running", "CurrentState": "Running 2 seconds ago"}
    pretended_engine.lists("service ps", row)
    task = [{"Status": {"ContainerStatus": {"ContainerID": "c1"}}}]
    pretended_engine.knows("inspect --type task", json.dumps(task))
    for path, content in Canaries().contents.items():
        pretended_engine.knows(f"exec c1 cat {path}", content)
    return pretended_engine


def test_they_are_as_they_were(engine: PretendedEngine) -> None:
    told = Canaries().wait_intact(cluster(machine("manager1", engine)))
    assert told == "canary reads the original contents of /run/secrets/canary and /canary"


@pytest.mark.parametrize("path", [SECRET_FILE, CONFIG_FILE])
def test_one_that_holds_something_else_is_said(engine: PretendedEngine, path: str) -> None:
    engine.knows(f"exec c1 cat {path}", "another")
    with pytest.raises(ConditionNotMet, match=f"{path} contains 'another' instead of '.* as at the backup'"):
        Canaries().wait_intact(cluster(machine("manager1", engine)))


def test_they_are_removed_with_their_service_first(engine: PretendedEngine) -> None:
    Canaries().remove(cluster(machine("manager1", engine)))
    assert engine.lines == ["service rm canary"]
    assert engine.asked == [("secret", "rm", "canary"), ("config", "rm", "canary")]
