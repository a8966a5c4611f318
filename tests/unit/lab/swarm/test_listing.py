"""Listing and inspecting objects through the docker client.

On the fake engine, `set_rows` and `set_reply` define the output of a docker command.
"""

import pytest

from fakes.engine import FakeEngine
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.replies import EngineRefused


def test_a_list_of_any_length_takes_one_call(fake_engine: FakeEngine) -> None:
    fake_engine.set_rows("config ls", {"ID": "a", "Name": "one"}, {"ID": "b", "Name": "two"})
    rows = listing.list_rows(fake_engine, "config", "ls", "--filter", "label=x=y")
    assert [row["Name"] for row in rows] == ["one", "two"]
    assert fake_engine.client_calls == [("config", "ls", "--filter", "label=x=y", "--format", "{{json .}}")]


def test_an_empty_list_has_no_rows(fake_engine: FakeEngine) -> None:
    assert listing.list_rows(fake_engine, "secret", "ls") == ()


def test_details_of_any_number_of_objects_take_two_calls(fake_engine: FakeEngine) -> None:
    fake_engine.set_reply("node ls", "a\nb\n")
    fake_engine.set_reply("node inspect", '[{"ID": "a"}, {"ID": "b"}]')
    assert listing.inspect_objects(fake_engine, "node", "--filter", "x") == ({"ID": "a"}, {"ID": "b"})
    assert fake_engine.client_calls == [("node", "ls", "--quiet", "--filter", "x"), ("node", "inspect", "a", "b")]


def test_empty_list_is_not_inspected(fake_engine: FakeEngine) -> None:
    assert listing.inspect_objects(fake_engine, "network") == ()
    assert fake_engine.client_calls == [("network", "ls", "--quiet")]


@pytest.mark.parametrize(
    ("desired", "current", "is_running"),
    [
        ("Running", "Running 3 seconds ago", True),
        ("Running", "Running less than a second ago", True),
        ("Running", "Preparing 3 seconds ago", False),
        ("Shutdown", "Running 3 seconds ago", False),
        ("Ready", "Ready 3 seconds ago", False),
        ("Running", "", False),
    ],
)
def test_task_is_running_only_if_desired_and_current_state_are(desired: str, current: str, is_running: bool) -> None:
    task = {"DesiredState": desired, "CurrentState": current}
    assert listing.filter_running_tasks([task]) == ((task,) if is_running else ())


def test_swarm_section_is_read_from_docker_info(fake_engine: FakeEngine) -> None:
    fake_engine.set_reply("info", '{"LocalNodeState": "active", "Error": "", "Cluster": {"ID": "c"}}\n')
    assert listing.swarm_info(fake_engine)["Cluster"] == {"ID": "c"}


def test_refusal_raises_with_the_clients_message(fake_engine: FakeEngine) -> None:
    fake_engine.fail_with("Error response from daemon: This node is not a swarm manager.")
    with pytest.raises(EngineRefused, match="not a swarm manager"):
        listing.list_rows(fake_engine, "node", "ls")
