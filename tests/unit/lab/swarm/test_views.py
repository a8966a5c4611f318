"""The swarm as one manager reports it (its view): the leader, the nodes' health and a one-line description."""

import pytest

from fakes.engine import FakeEngine
from swarmdrill._internal.lab.swarm.replies import DockerClientFailed
from swarmdrill._internal.lab.swarm.views import ManagerView, NodeView, read_manager_view


def node(name: str, *, state: str = "ready", reachability: str = "reachable", leader: bool = False) -> NodeView:
    return NodeView(
        id=f"id-{name}", hostname=name, state=state, availability="active", reachability=reachability, is_leader=leader
    )


LEADER = node("manager1", leader=True)
FOLLOWER = node("manager2")
WORKER = node("worker1", reachability="")  # only managers have a reachability


@pytest.mark.parametrize(
    ("view", "healthy", "description"),
    [
        (ManagerView("m", (LEADER, FOLLOWER, WORKER)), True, "m reports leader manager1, 3 nodes"),
        (ManagerView("m", (node("manager1"), FOLLOWER)), False, "m reports leader none, 2 nodes"),
        (ManagerView("m"), False, "m reports leader none, 0 nodes"),
        (ManagerView("m", error="context deadline exceeded"), False, "m reports: context deadline exceeded"),
        (
            ManagerView("m", (LEADER, node("manager2", state="down", reachability="unreachable"))),
            False,
            "m reports leader manager1, 2 nodes, manager2 down/unreachable",
        ),
        (
            ManagerView("m", (LEADER, node("manager2", reachability="unreachable"))),
            False,
            "m reports leader manager1, 2 nodes, manager2 ready/unreachable",
        ),
        (
            ManagerView("m", (LEADER, node("m2", state="unknown"))),
            False,
            "m reports leader manager1, 2 nodes, m2 unknown/reachable",
        ),
        (
            ManagerView(
                "m", (LEADER, node("worker1", state="down", reachability=""), node("w2", state="x", reachability=""))
            ),
            False,
            "m reports leader manager1, 3 nodes, worker1 down, w2 x",
        ),
    ],
    ids=[
        "healthy",
        "no leader",
        "no nodes",
        "error",
        "manager down",
        "manager unreachable",
        "manager in unknown state",
        "unhealthy workers",
    ],
)
def test_view_reports_health_and_unhealthy_nodes(view: ManagerView, healthy: bool, description: str) -> None:
    assert view.describe() == description
    assert view.is_healthy() is healthy


def test_leader_is_a_host_name_or_none() -> None:
    assert ManagerView("m", (FOLLOWER, LEADER)).leader == "manager1"
    assert ManagerView("m", (FOLLOWER, WORKER)).leader is None
    assert ManagerView("m", error="x").leader is None


def node_ls_row(name: str, manager: str, state: str = "Ready") -> dict[str, object]:
    """A row of `docker node ls`, as the client 26.1 prints it."""
    return {"ID": f"id-{name}", "Hostname": name, "Status": state, "Availability": "Active", "ManagerStatus": manager}


def test_view_has_the_listed_nodes_sorted_by_name(fake_engine: FakeEngine) -> None:
    fake_engine.set_rows(
        "node ls",
        node_ls_row("worker1", ""),
        node_ls_row("manager3", "Unreachable", state="Down"),
        node_ls_row("manager2", "Reachable"),
        node_ls_row("manager1", "Leader"),
    )
    view = read_manager_view(fake_engine)
    assert [node.hostname for node in view.nodes] == ["manager1", "manager2", "manager3", "worker1"]
    assert [node.is_leader for node in view.nodes] == [True, False, False, False]
    assert [node.reachability for node in view.nodes] == ["reachable", "reachable", "unreachable", ""]
    assert [node.state for node in view.nodes] == ["ready", "ready", "down", "ready"]
    assert {node.availability for node in view.nodes} == {"active"}
    assert view.manager == "manager1"
    assert not view.is_healthy()
    assert len(fake_engine.client_calls) == 1


def test_an_engine_that_cannot_answer_gives_a_view_with_its_error(fake_engine: FakeEngine) -> None:
    fake_engine.fail_with(
        "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader."
    )
    view = read_manager_view(fake_engine)
    assert view == ManagerView("manager1", error="The swarm does not have a leader.")
    assert not view.is_healthy()


def test_client_failure_raises_instead_of_giving_a_view(fake_engine: FakeEngine) -> None:
    fake_engine.fail_with(" ")  # a failure without an error from the daemon
    with pytest.raises(DockerClientFailed):
        read_manager_view(fake_engine)
