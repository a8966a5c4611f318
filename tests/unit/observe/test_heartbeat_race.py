"""A node is falsely down only if the leader lists it as down while it has a session."""

from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.docker_failures import find_heartbeat_races
from swarmdrill._internal.judge.attribution import Culprit, LabHealth, find_culprit
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.observe import heartbeat_race

NODE_ID = "21luszcows3tfmeq0lr4w3q31"


def line(second, text):
    time = datetime(2027, 1, 5, 3, 27, tzinfo=UTC) + timedelta(seconds=second)
    return f'time="{time:%FT%T.%f}000Z" level=info msg="{text}"\n'


def attempt(second):
    return line(second, "manager selected by agent for new session: {uzxruqtwod5gmftx59yy2j1ba 10.213.2.11:2377}")


def registration(second, node_id=NODE_ID):
    return line(second, f"worker {node_id} was successfully registered")


RETURNED = line(42.6, "Starting up") + attempt(45.41)


@pytest.mark.parametrize(
    ("node_log", "leader_log", "expected"),
    [
        pytest.param(RETURNED, registration(45.53), True, id="registered"),
        pytest.param(RETURNED, registration(1), False, id="registered before the restart"),
        pytest.param(RETURNED, registration(45.53, "another"), False, id="another node registered"),
        pytest.param(RETURNED + attempt(60), registration(45.53), False, id="cut off since"),
        pytest.param(RETURNED, registration(44.9), True, id="the node's clock is slightly ahead"),
        pytest.param(RETURNED + attempt(-7000), registration(45.53), False, id="cut off with a clock set back"),
        pytest.param(RETURNED, registration(45.53) + line(50, "Starting up"), False, id="the leader restarted since"),
        pytest.param(RETURNED + line(55, "Starting up"), registration(45.53), False, id="locked since a restart"),
        pytest.param("", "", False, id="no logs"),
    ],
)
def test_only_an_accepted_last_attempt_is_a_session(node_log, leader_log, expected):
    assert heartbeat_race.has_session(NODE_ID, node_log, leader_log) is expected


def set_falsely_down(monkeypatch, *names):
    machines = [SimpleNamespace(name=each) for each in names]
    monkeypatch.setattr(heartbeat_race, "find_falsely_down_nodes", lambda _: machines)


@pytest.mark.parametrize(
    ("falsely_down", "other_failure", "culprit"),
    [
        (["manager3"], (Cause.SERVICE_DEGRADED, ""), Culprit.DOCKER),
        (["manager3"], (Cause.DATA_WRONG_NODE, ""), Culprit.DOCKER),
        (["manager3"], (Cause.DATABASE_UNUSABLE, ""), Culprit.DOCKER),
        (["manager3"], (Cause.QUERY_MISMATCH, ""), Culprit.DOCKER),
        ([], (Cause.SERVICE_DEGRADED, ""), Culprit.PROCEDURE),
        (["manager3"], (Cause.NODES_LOST, "worker1"), Culprit.PROCEDURE),
        (["manager3"], (Cause.DATA_MISSING, ""), Culprit.PROCEDURE),
    ],
)
def test_docker_is_blamed_only_if_the_race_explains_everything(monkeypatch, falsely_down, other_failure, culprit):
    set_falsely_down(monkeypatch, *falsely_down)
    failures = [(Cause.NODES_LOST, "manager3"), other_failure]
    reasons = [Reason(cause, message("failed"), machine) for cause, machine in failures]
    health = LabHealth(machines=(), docker=tuple(find_heartbeat_races(None, reasons)))
    assert find_culprit([each.cause for each in reasons], health).culprit is culprit


@pytest.mark.parametrize("falsely_down", [[], ["manager3"]])
def test_a_swarm_that_stays_unready_fails_after_at_most_one_restart(monkeypatch, falsely_down):
    def wait_ready():
        raise ConditionNotMet(message("timed out"))

    set_falsely_down(monkeypatch, *falsely_down)
    restarted = []
    with pytest.raises(ConditionNotMet):
        heartbeat_race.wait_ready_with_workaround(SimpleNamespace(wait_ready=wait_ready), restarted.append)
    assert [each.name for each in restarted] == falsely_down
