"""The estimate of failed requests behind a load balancer. Each node gets two requests a second."""

import pytest

from swarmdrill._internal.commands.upgrade import balancer
from swarmdrill._internal.pipeline.monitoring.monitor import Sample


@pytest.mark.parametrize(
    ("answers", "failed"),
    [
        pytest.param(["..xxxxxxxxxx....", "................"], 3, id="a node fails until its next check"),
        pytest.param(["....xxxxxxxx....", "....xxxxxxxx...."], 16, id="an outage fails every request"),
        pytest.param([".x.x.x.x.x.x.x.x", "................"], 8, id="errors between the checks get through"),
        pytest.param(["....xxxxxx......"], 6, id="the only node is used as soon as it answers"),
        pytest.param(["xxxxxxxxxxxx", ".........xx."], 5, id="redirected requests fail with their node"),
        pytest.param(["........", "........"], 0, id="healthy"),
    ],
)
def test_failures(answers, failed):
    samples = {
        f"node{number}": [Sample(index / 2, "refused" if mark == "x" else "") for index, mark in enumerate(marks)]
        for number, marks in enumerate(answers)
    }
    assert len([*balancer.find_failures(samples)]) == failed
