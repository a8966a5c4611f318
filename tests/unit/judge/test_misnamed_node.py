"""A recorded rolling restart after which Docker listed manager1 under manager3's name (moby#46167)."""

import gzip
from dataclasses import replace
from pathlib import Path

import pytest

from swarmdrill._internal.execution.docker_failures import find_bugs_in_nodes
from swarmdrill._internal.judge.attribution import Culprit, LabHealth, find_culprit
from swarmdrill._internal.judge.checks import assess, check_engines, check_nodes
from swarmdrill._internal.judge.recording import read_recordings


@pytest.mark.parametrize(
    ("machine", "change", "culprit"),
    [
        pytest.param("manager1", {}, Culprit.DOCKER, id="as recorded"),
        pytest.param("manager1", {"node_id": "another"}, Culprit.PROCEDURE, id="new node id"),
        pytest.param("manager2", {"running": False}, Culprit.PROCEDURE, id="stopped engine"),
    ],
)
def test_docker_is_blamed_only_if_nothing_else_is_wrong(machine, change, culprit):
    """`change` alters what was recorded for `machine`: nothing, a new node id, or a stopped engine."""
    (recording,) = read_recordings(gzip.decompress(Path(__file__).with_name("misnamed-node.json.gz").read_bytes()))
    checkpoint = recording.checkpoints[0]
    hosts = dict(checkpoint.observation.hosts)
    hosts[machine] = replace(hosts[machine], **change)
    observation = replace(checkpoint.observation, hosts=hosts)
    failures = assess(checkpoint.baseline, observation, (check_engines, check_nodes)).failures
    assert failures
    health = LabHealth(machines=(), docker=tuple(find_bugs_in_nodes(failures)))
    assert find_culprit([each.cause for each in failures], health).culprit is culprit
