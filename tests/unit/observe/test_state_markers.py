"""Marker configs, read from a manager's API or its Raft log, show whether it has the backed-up or the newest state.

A config named BACKED_UP_MARKER identifies the state in the backup (OLD), and NEWEST_MARKER the state after it.
"""

from typing import Any

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import state_markers
from swarmdrill._internal.observe.state_markers import (
    BACKED_UP_MARKER,
    MANAGERS_DISAGREE,
    NEWEST_MARKER,
    NO_LEADER,
    ManagerState,
    NextLeader,
    ReferenceLogs,
)

# `entries` takes a term and the indexes of its entries.
OLD_LOG = LogBuilder().entries(1, range(1, 5)).read()
NEWEST_LOG = LogBuilder().entries(1, range(1, 5)).entries(2, range(5, 9)).read()
REFERENCE_LOGS = ReferenceLogs(OLD_LOG, NEWEST_LOG)


def test_state_is_identified_from_each_log() -> None:
    # Each log is classified by the reference log that it continues: `diverged` the old one, `truncated` neither.
    diverged = LogBuilder().entries(1, range(1, 5)).entries(3, range(5, 20)).read()
    truncated = LogBuilder().entries(1, [1]).read()
    assert REFERENCE_LOGS.states_by_manager({"a": NEWEST_LOG, "b": OLD_LOG, "c": diverged, "d": truncated}) == {
        "a": ManagerState.NEWEST,
        "b": ManagerState.OLD,
        "c": ManagerState.OLD,
        "d": ManagerState.NEITHER,
    }


def engine_with_configs(*names: str) -> FakeEngine:
    engine = FakeEngine("manager1")
    engine.set_rows("config ls", *({"Name": name} for name in names))
    return engine


@pytest.mark.parametrize(
    ("configs", "state"),
    [
        ((BACKED_UP_MARKER,), ManagerState.OLD),
        ((NEWEST_MARKER, "entry-7"), ManagerState.NEWEST),
        ((BACKED_UP_MARKER, NEWEST_MARKER), ManagerState.BOTH),
        ((), ManagerState.NEITHER),
    ],
    ids=["backed-up marker", "newest marker and another config", "both markers", "no marker"],
)
def test_shown_state_follows_the_marker_configs(configs: tuple[str, ...], state: ManagerState) -> None:
    cluster = fake.managers({"manager1": engine_with_configs(*configs)})
    assert state_markers.read_shown_states(cluster) == {"manager1": state}


def test_manager_without_a_leader_is_reported_as_giving_no_answer() -> None:
    engine = FakeEngine("manager2")
    engine.fail_with("Error response from daemon: The swarm does not have a leader.")
    states = state_markers.read_shown_states(
        fake.managers({"manager1": engine_with_configs(NEWEST_MARKER), "manager2": engine})
    )
    assert states == {"manager1": ManagerState.NEWEST, "manager2": ManagerState.SILENT}
    assert state_markers.common_state(states) == MANAGERS_DISAGREE
    assert state_markers.describe_states(states) == "manager1 has the newest state, manager2 has no answer"


def fake_leader_change(cluster: Cluster, monkeypatch: pytest.MonkeyPatch, *, fails: bool) -> list[str]:
    """Make `change_leader` succeed or fail, and return a list that records engine starts.

    The real one fails if no leader is elected, and also if there is one but some node does not become ready.
    """
    starts: list[str] = []

    def change(_: Any) -> None:
        if fails:
            raise ConditionNotMet(message("a new leader is elected"))

    monkeypatch.setattr(Cluster, "change_leader", change)
    monkeypatch.setattr(Cluster, "start_docker", lambda _: starts.append("start"))
    return starts


def test_failed_election_returns_no_leader_and_restarts_the_engine(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = FakeEngine("manager1")
    engine.fail_with("Error response from daemon: The swarm does not have a leader.")
    cluster = fake.managers({"manager1": engine})
    starts = fake_leader_change(cluster, monkeypatch, fails=True)
    assert state_markers.force_leader_change(cluster) == NextLeader(name="", reported_state=NO_LEADER)
    assert starts == ["start"]


def test_new_leader_is_returned_even_if_some_nodes_are_not_ready(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = engine_with_configs(NEWEST_MARKER)
    member = {"ID": "1", "Hostname": "manager2", "Status": "Ready", "Availability": "Active"}
    engine.set_rows("node ls", member | {"ManagerStatus": "Leader"})
    cluster = fake.managers({"manager1": engine})
    fake_leader_change(cluster, monkeypatch, fails=True)
    next_leader = state_markers.force_leader_change(cluster)
    assert next_leader.name == "manager2"
    assert next_leader.reported_state == str(ManagerState.NEWEST)
    assert next_leader.describe_outcome(next_leader.reported_state).endswith("not all are ready")


def test_forced_leader_change_reports_the_new_leaders_name_and_state(monkeypatch: pytest.MonkeyPatch) -> None:
    engine = engine_with_configs(BACKED_UP_MARKER)
    member = {"ID": "1", "Hostname": "manager1", "Status": "Ready", "Availability": "Active"}
    engine.set_rows("node ls", member | {"ManagerStatus": "Leader"})
    cluster = fake.managers({"manager1": engine})
    fake_leader_change(cluster, monkeypatch, fails=False)
    next_leader = state_markers.force_leader_change(cluster)
    assert next_leader.name == "manager1"
    assert next_leader.reported_state == str(ManagerState.OLD)
