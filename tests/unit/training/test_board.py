"""What a room sees of a swarm: who leads, whose log is the newest, what was done, what a start of all would lead to."""

from collections.abc import Iterator, Sequence

import pytest

from pretended.clock import PretendedTime
from pretended.world.deaths import Death
from pretended.world.lab import lab
from pretended.world.world import World
from swarmdrill.backup.layout import SWARM_DIR
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.training.board.board import Board, Row
from swarmdrill.training.board.sight import SwarmRole, Watched
from swarmdrill.workload.objects import create_config


class Room:
    """Who looks on, again and again."""

    def __init__(self, world: World, cluster: Cluster) -> None:
        self.world, self.cluster, self.board = world, cluster, Board()
        self._watched = [Watched(each) for each in cluster.machines]

    def look(self) -> list[str]:
        """Look at every machine once; return what has happened."""
        news: list[str] = []
        for each in self._watched:
            sight = each.look()
            news += self.board.news(sight)
            self.board = self.board.after(sight)
        return news

    def part(self, machine: str) -> SwarmRole:
        return self.board.sights[machine].part

    def row(self, machine: str, name: str) -> Row:
        return next(row for row in self.board.told(self.board.sights[machine]) if row.name == name)

    def write(self, names: Sequence[str]) -> None:
        for name in names:
            create_config(self.cluster.client, name, "x")


@pytest.fixture
def room(pretended_time: PretendedTime) -> Iterator[Room]:
    found = Room(*lab(pretended_time, workers=1))
    found.look()
    yield found
    assert not found.world.unknown


def test_one_leads_and_the_others_follow_it(room: Room) -> None:
    parts = [room.part(each.name) for each in room.cluster.managers]
    assert sorted(parts) == [SwarmRole.FOLLOWS, SwarmRole.FOLLOWS, SwarmRole.LEADS]
    leader = room.cluster.leader()
    for follower in room.cluster.followers():
        assert room.row(follower.name, "swarm").text == f"follows {leader.name}"
        assert room.row(follower.name, "swarm/").newest
    assert room.part("worker1") is SwarmRole.WORKS
    assert room.look() == [], "nothing has happened since"


def test_who_is_stopped_falls_behind_and_is_told_of(room: Room) -> None:
    away = room.cluster.followers()[-1]
    away.stop_docker()
    assert f"{away.name}: Docker was stopped" in room.look()
    room.write([f"late-{number}" for number in range(9)])
    room.look()
    assert room.part(away.name) is SwarmRole.STOPPED
    behind = room.row(away.name, "swarm/")
    assert "behind" in behind.text
    assert not behind.newest
    assert behind.share is not None
    assert 0 < behind.share < 1
    away.start_docker()
    room.cluster.wait_ready()
    assert f"{away.name}: Docker was started" in room.look()
    assert room.row(away.name, "swarm/").newest


def test_a_backup_is_seen_and_an_older_state_that_takes_the_place_of_the_own_one(room: Room) -> None:
    machine = room.cluster.managers[0]
    room.cluster.stop_docker()
    machine.run(f"cp -r {SWARM_DIR} {SWARM_DIR}-bk")
    assert any("swarm-bk/ appeared" in line for line in room.look())
    room.cluster.start_docker()
    room.cluster.wait_ready()
    room.write([f"late-{number}" for number in range(9)])
    room.cluster.stop_docker()
    room.look()
    assert not room.row(machine.name, "swarm-bk/").newest
    machine.run(f"rm -r {SWARM_DIR}")
    assert f"{machine.name}: swarm/ is gone" in room.look()
    machine.run(f"cp -r {SWARM_DIR}-bk {SWARM_DIR}")
    assert any(line.startswith(f"{machine.name}: swarm/ appeared") for line in room.look())


def test_what_a_start_leads_to_is_said_only_where_nobody_runs(room: Room) -> None:
    assert list(room.board.explained()) == [
        "3 of 3 managers are active; the quorum is 2.",
    ]
    room.cluster.stop_docker()
    room.look()
    first, *rest = room.board.explained()
    assert first == "0 of 3 managers are active; the quorum is 2."
    assert rest[0] == "If Docker is started on all managers now:"
    assert "all managers hold the same log" in rest[1]


def test_without_a_majority_nobody_leads(room: Room) -> None:
    leader = room.cluster.leader()
    rest = room.cluster.followers()
    room.cluster.stop_docker([leader, rest[0]])
    room.look()
    assert room.part(rest[1].name) is SwarmRole.LEADERLESS


def test_a_machine_that_does_not_answer_is_no_error(room: Room) -> None:
    room.world.die("manager2", Death.UNREACHABLE)
    room.look()
    assert room.part("manager2") is SwarmRole.UNREACHABLE
    assert [row.text for row in room.board.told(room.board.sights["manager2"])] == ["cannot be reached"]
    assert next(room.board.explained()).startswith("2 of 3 managers are active"), "it is a manager all the same"


def test_elections_are_told_as_they_happen_and_not_those_of_before(room: Room) -> None:
    before = room.cluster.leader().name
    room.cluster.change_leader()
    news = room.look()
    winners = {line.partition(":")[0] for line in news if "wins the election in term" in line}
    assert winners
    assert before not in winners
    assert any(line.startswith(f"{winner}: stands for election") for line in news for winner in winners)
