"""The status board on a simulated swarm: roles, log positions, operator actions and predictions.

The board has a column per machine. Its row "swarm" shows the node's role. The rows "swarm/" and "swarm-bk/" show the
Raft logs in the state directory and in its backup.
"""

from collections.abc import Iterator, Sequence

import pytest

from fakes.clock import FakeClock
from fakes.simulator.lab import simulated_lab
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from swarmdrill._internal.backup.layout import SWARM_DIR
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import create_config
from swarmdrill._internal.observe.node_status import NodePoller, SwarmRole
from swarmdrill._internal.training.board.board import Board, BoardRow


class BoardViewer:
    """Polls a simulated swarm into a board, as the screen does."""

    def __init__(self, simulation: Simulation, cluster: Cluster) -> None:
        self.simulation = simulation
        self.cluster = cluster
        self.board = Board()
        self._pollers = [NodePoller(each) for each in cluster.machines]

    def poll(self) -> list[str]:
        """Poll every machine once, and return the new event lines."""
        event_lines: list[str] = []
        for each in self._pollers:
            status = each.poll()
            event_lines += self.board.describe_changes(status)
            self.board = self.board.with_status(status)
        return event_lines

    def role(self, machine: str) -> SwarmRole:
        return self.board.statuses[machine].role

    def row(self, machine: str, name: str) -> BoardRow:
        """Return the board's row called `name` for this machine."""
        return next(row for row in self.board.rows_for(self.board.statuses[machine]) if row.name == name)

    def create_configs(self, names: Sequence[str]) -> None:
        """Create a config for each name, which advances the Raft log."""
        for name in names:
            create_config(self.cluster.client, name, "x")


@pytest.fixture
def viewer(fake_time: FakeClock) -> Iterator[BoardViewer]:
    """A board of three managers and a worker that has been polled once."""
    viewer = BoardViewer(*simulated_lab(fake_time, workers=1))
    viewer.poll()
    yield viewer
    assert not viewer.simulation.unknown_commands, "the simulator got commands that it does not support"


def test_board_shows_one_leader_and_its_followers(viewer: BoardViewer) -> None:
    roles = [viewer.role(each.name) for each in viewer.cluster.managers]
    assert sorted(roles) == [SwarmRole.FOLLOWS, SwarmRole.FOLLOWS, SwarmRole.LEADS]
    leader = viewer.cluster.leader()
    for follower in viewer.cluster.followers():
        assert viewer.row(follower.name, "swarm").text == f"follows {leader.name}"
        assert viewer.row(follower.name, "swarm/").is_newest
    assert viewer.role("worker1") is SwarmRole.WORKS
    assert viewer.poll() == [], "nothing has happened since"


def test_stopped_manager_is_reported_and_falls_behind(viewer: BoardViewer) -> None:
    follower = viewer.cluster.followers()[-1]
    follower.stop_docker()
    assert f"{follower.name}: Docker was stopped" in viewer.poll()
    viewer.create_configs([f"late-{number}" for number in range(9)])
    viewer.poll()
    assert viewer.role(follower.name) is SwarmRole.STOPPED
    log_row = viewer.row(follower.name, "swarm/")
    assert "behind" in log_row.text
    assert not log_row.is_newest
    # The bar shows this log's length as a fraction of the newest log's.
    assert log_row.bar_fraction is not None
    assert 0 < log_row.bar_fraction < 1
    follower.start_docker()
    viewer.cluster.wait_ready()
    assert f"{follower.name}: Docker was started" in viewer.poll()
    assert viewer.row(follower.name, "swarm/").is_newest


def test_backup_deletion_and_restore_are_reported(viewer: BoardViewer) -> None:
    machine = viewer.cluster.managers[0]
    viewer.cluster.stop_docker()
    machine.run(f"cp -r {SWARM_DIR} {SWARM_DIR}-bk")
    assert any("swarm-bk/ appeared" in line for line in viewer.poll())
    viewer.cluster.start_docker()
    viewer.cluster.wait_ready()
    viewer.create_configs([f"late-{number}" for number in range(9)])
    viewer.cluster.stop_docker()
    viewer.poll()
    assert not viewer.row(machine.name, "swarm-bk/").is_newest
    machine.run(f"rm -r {SWARM_DIR}")
    assert f"{machine.name}: swarm/ is gone" in viewer.poll()
    machine.run(f"cp -r {SWARM_DIR}-bk {SWARM_DIR}")
    assert any(line.startswith(f"{machine.name}: swarm/ appeared") for line in viewer.poll())


def test_restart_outcome_is_predicted_only_if_all_managers_are_stopped(viewer: BoardViewer) -> None:
    assert list(viewer.board.explain_quorum()) == [
        "3 of 3 managers are active; the quorum is 2.",
    ]
    viewer.cluster.stop_docker()
    viewer.poll()
    quorum_line, *prediction = viewer.board.explain_quorum()
    assert quorum_line == "0 of 3 managers are active; the quorum is 2."
    assert prediction[0] == "If Docker is started on all managers now:"
    assert "all managers hold the same log" in prediction[1]


def test_manager_is_leaderless_without_a_majority(viewer: BoardViewer) -> None:
    leader = viewer.cluster.leader()
    stopped_follower, survivor = viewer.cluster.followers()
    viewer.cluster.stop_docker([leader, stopped_follower])
    viewer.poll()
    assert viewer.role(survivor.name) is SwarmRole.LEADERLESS


def test_unreachable_machine_is_shown_instead_of_raising(viewer: BoardViewer) -> None:
    viewer.simulation.inject_failure("manager2", MachineFailure.UNREACHABLE)
    viewer.poll()
    assert viewer.role("manager2") is SwarmRole.UNREACHABLE
    assert [row.text for row in viewer.board.rows_for(viewer.board.statuses["manager2"])] == ["cannot be reached"]
    assert next(viewer.board.explain_quorum()).startswith("2 of 3 managers are active"), "it still counts as a manager"


def test_only_elections_since_the_last_poll_are_reported(viewer: BoardViewer) -> None:
    old_leader = viewer.cluster.leader().name
    viewer.cluster.change_leader()
    event_lines = viewer.poll()
    winners = {line.partition(":")[0] for line in event_lines if "wins the election in term" in line}
    assert winners
    assert old_leader not in winners
    assert any(line.startswith(f"{winner}: stands for election") for line in event_lines for winner in winners)
