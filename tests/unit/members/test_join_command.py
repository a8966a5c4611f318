"""Parsing the join command that `docker swarm join-token worker` prints."""

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.members import membership

OUTPUT = """To add a worker to this swarm, run the following command:

    docker swarm join --token SWMTKN-1-abc 10.213.0.12:2377

"""


def parse_output(answer: str) -> membership.JoinCommand:
    engine = FakeEngine("manager1")
    engine.set_reply("swarm join-token worker", answer)
    return membership.read_join_command(machine("manager1", engine))


def test_command_and_address_come_from_the_last_line() -> None:
    command = parse_output(OUTPUT)
    assert command.address == "10.213.0.12"
    assert command.command_line == "docker swarm join --token SWMTKN-1-abc 10.213.0.12:2377"


def test_repr_hides_the_token() -> None:
    assert "SWMTKN" not in repr(parse_output(OUTPUT))


def test_refusal_has_an_empty_address() -> None:
    engine = FakeEngine("manager1")
    engine.fail_with("Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.")
    command = membership.read_join_command(machine("manager1", engine))
    assert command.address == ""
    assert command.command_line == "The swarm does not have a leader."


def test_empty_output_gives_an_empty_command() -> None:
    assert parse_output("") == membership.JoinCommand(address="", command_line="")


@pytest.mark.parametrize(("endpoint", "host"), [("10.213.0.11:2377", "10.213.0.11"), ("[::1]:2377", "[::1]"), ("", "")])
def test_host_of_strips_the_port(endpoint: str, host: str) -> None:
    assert membership.host_of(endpoint) == host
