"""Forcing a new cluster, and rejoining the other managers to it."""

import json
from itertools import chain, repeat
from typing import NamedTuple

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR, EngineRefused
from swarmdrill._internal.members import membership
from swarmdrill._internal.members.repair import rejoin, request_new_cluster


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ({}, "--advertise-addr 10.213.0.11"),
        ({"address": "10.213.0.111"}, "--advertise-addr 10.213.0.111"),
        ({"port": 2378}, "--listen-addr 0.0.0.0:2378 --advertise-addr 10.213.0.11:2378"),
        ({"data_path_port": 5789}, "--advertise-addr 10.213.0.11 --data-path-port 5789"),
    ],
    ids=["defaults", "another address", "another port", "another data path port"],
)
def test_force_new_cluster_passes_address_and_port_options(options: dict[str, object], expected: str) -> None:
    engine = FakeEngine("manager1")
    assert request_new_cluster(machine("manager1", engine), **options).succeeded
    assert engine.shell_commands == [f"swarm init --force-new-cluster {expected}"]


def test_refusal_is_returned_instead_of_raised() -> None:
    engine = FakeEngine("manager1")
    engine.fail_with("Error response from daemon: Swarm is encrypted and needs to be unlocked")
    assert request_new_cluster(machine("manager1", engine)).refused("unlock")


JOIN_TIMEOUT = (
    f"Error response from daemon: {JOIN_TIMEOUT_ERROR}. The attempt to join the swarm will continue in the background."
)


class NodeEntry(NamedTuple):
    """A manager's entry in the leader's node list."""

    id: str
    hostname: str
    manager_status: str


LEADER_ENTRY = NodeEntry("1", "manager1", "Leader")
STALE_ENTRY = NodeEntry("2", "manager2", "Unreachable")


def format_node_list(entries: list[NodeEntry]) -> str:
    """Return the output of `docker node ls` for these entries."""
    common = {"Status": "Ready", "Availability": "Active"}
    rows = [{"ID": node.id, "Hostname": node.hostname, "ManagerStatus": node.manager_status} for node in entries]
    return "".join(json.dumps(row | common) + "\n" for row in rows)


def leader_engine(*node_lists: list[NodeEntry]) -> FakeEngine:
    """Return manager1's engine, which answers `node ls` with `node_lists` in turn, repeating the last."""
    answers = chain(node_lists, repeat(node_lists[-1]))
    engine = FakeEngine("manager1")
    engine.set_reply("node ls", lambda _: format_node_list(next(answers)))
    return engine


def joining_manager(name: str, *, swarm_state: str = "inactive", join_error: str = "") -> Machine:
    """Return a manager that is to rejoin. Its `docker swarm join` fails with `join_error`, if one is given."""
    engine = FakeEngine(name)
    engine.set_reply("info", json.dumps({"LocalNodeState": swarm_state, "Error": ""}))
    if join_error:
        engine.set_reply("swarm join", (1, join_error))  # exit status and error text
    # Its only shell command is the test for the swarm's state file, which it does not have.
    return machine(name, engine, run=lambda _: CommandResult(exit_status=1, stdout="", stderr="", duration=0.0))


class TestRejoining:
    @pytest.fixture(autouse=True)
    def _fake_join_tokens(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(membership, "read_join_tokens", lambda _: membership.JoinTokens(manager="M", worker="W"))

    def test_late_join_is_awaited_before_the_old_entry_is_removed(self) -> None:
        """On a slow machine, a join times out after 20 s but continues in the background, so it is not a refusal."""
        before_join = [LEADER_ENTRY, STALE_ENTRY]
        after_join = [*before_join, NodeEntry("3", "manager2", "Reachable")]
        # `rejoin` lists the nodes once to find the stale entries, and then polls. The third poll sees the new entry.
        leader = leader_engine(before_join, before_join, before_join, after_join)
        rejoin(machine("manager1", leader), [joining_manager("manager2", join_error=JOIN_TIMEOUT)])
        assert leader.shell_commands[-2:] == [f"node demote {STALE_ENTRY.id}", f"node rm --force {STALE_ENTRY.id}"]

    def test_a_failed_attempt_does_not_remove_a_manager_that_has_rejoined(self) -> None:
        """manager2 rejoins at once. manager3's first attempt has failed, and left an entry without a host name."""
        manager2 = NodeEntry("2", "manager2", "Reachable")
        failed_attempt = NodeEntry("3", "", "Unreachable")
        manager3 = NodeEntry("4", "manager3", "Reachable")
        leader = leader_engine(
            [LEADER_ENTRY],  # before any join
            [LEADER_ENTRY, manager2],  # after manager2's join
            [LEADER_ENTRY, manager2, failed_attempt],  # when manager3 is found in the state "error"
            [LEADER_ENTRY, manager2, failed_attempt, manager3],  # after manager3's second attempt
        )
        others = [joining_manager("manager2"), joining_manager("manager3", swarm_state="error")]
        rejoin(machine("manager1", leader), others)
        removals = [line for line in leader.shell_commands if line.startswith("node rm")]
        assert removals == [f"node rm --force {failed_attempt.id}"]

    def test_join_that_never_completes_times_out(self) -> None:
        leader = leader_engine([LEADER_ENTRY, STALE_ENTRY])
        with pytest.raises(ConditionNotMet, match="manager2 is a member again"):
            rejoin(machine("manager1", leader), [joining_manager("manager2", join_error=JOIN_TIMEOUT)])

    def test_other_refusals_are_raised(self) -> None:
        refusal = "Error response from daemon: remote CA does not match fingerprint."
        with pytest.raises(EngineRefused, match="fingerprint"):
            rejoin(machine("manager1", leader_engine([])), [joining_manager("manager2", join_error=refusal)])
