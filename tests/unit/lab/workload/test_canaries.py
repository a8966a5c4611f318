"""Checking that a secret and a config with known content (canaries) are intact inside a container."""

import json

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.workload.canaries import CONFIG_FILE, SECRET_FILE, Canaries


@pytest.fixture
def engine(fake_engine: FakeEngine) -> FakeEngine:
    """A manager that runs the canary task, with the expected content in both files."""
    row = {"ID": "t1", "Node": "manager1", "DesiredState": "Running", "CurrentState": "Running 2 seconds ago"}
    fake_engine.set_rows("service ps", row)
    task = [{"Status": {"ContainerStatus": {"ContainerID": "c1"}}}]
    fake_engine.set_reply("inspect --type task", json.dumps(task))
    for path, content in Canaries().expected_files.items():
        fake_engine.set_reply(f"exec c1 cat {path}", content)
    return fake_engine


def test_intact_files_pass(engine: FakeEngine) -> None:
    summary = Canaries().wait_intact(cluster(machine("manager1", engine)))
    assert summary == "canary reads the original contents of /run/secrets/canary and /canary"


@pytest.mark.parametrize("path", [SECRET_FILE, CONFIG_FILE])
def test_changed_file_is_reported(engine: FakeEngine, path: str) -> None:
    engine.set_reply(f"exec c1 cat {path}", "another")
    with pytest.raises(ConditionNotMet, match=f"{path} contains 'another' instead of '.* as at the backup'"):
        Canaries().wait_intact(cluster(machine("manager1", engine)))


def test_service_is_removed_before_its_secret_and_config(engine: FakeEngine) -> None:
    Canaries().remove(cluster(machine("manager1", engine)))
    # The service is removed in the machine's shell, and the other objects by this host's Docker client.
    assert engine.shell_commands == ["service rm canary"]
    assert engine.client_calls == [("secret", "rm", "canary"), ("config", "rm", "canary")]
