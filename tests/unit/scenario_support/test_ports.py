"""Reading a machine's ports from the output of `ss` and `docker info`."""

import json

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.scenario_support import ports

SS_OUTPUT = """LISTEN 0      4096       10.213.0.11:2377      0.0.0.0:*
LISTEN 0      128            0.0.0.0:22        0.0.0.0:*
LISTEN 0      4096                 *:7946            *:*
LISTEN 0      128               [::]:22           [::]:*
"""


def test_every_port_is_read_once() -> None:
    result = CommandResult(exit_status=0, stdout=SS_OUTPUT, stderr="", duration=0.0)
    assert ports.listening_ports(machine("manager1", run=lambda _: result)) == {2377, 22, 7946}


def test_empty_output_has_no_ports() -> None:
    assert ports.listening_ports(machine("manager1")) == frozenset()


def test_data_path_port_comes_from_docker_info() -> None:
    engine = FakeEngine("manager1")
    engine.set_reply("info", json.dumps({"Cluster": {"DataPathPort": 4789}}))
    assert ports.data_path_port(machine("manager1", engine)) == 4789


def test_data_path_port_raises_if_the_engine_refuses() -> None:
    engine = FakeEngine("manager1")
    engine.fail_with("Error response from daemon: no")
    with pytest.raises(EngineRefused):
        ports.data_path_port(machine("manager1", engine))
