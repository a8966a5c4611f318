"""Whether managers are without a leader: one refusal is not enough, and an election that somebody wins says no."""

from collections.abc import Iterator
from itertools import chain, repeat

import pytest

from pretended.cluster import cluster, machine
from pretended.engine import PretendedEngine
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.waiting import Clock
from swarmdrill.machines.ssh import Completed
from swarmdrill.members import quorum
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import LEADERLESS, EngineSilent

Said = str | tuple[int, str]
NO_LEADER = (1, "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.")
TOO_LATE = (1, "Error response from daemon: rpc error: code = DeadlineExceeded desc = context deadline exceeded")
MANAGES = "id1\n"


def manager(name: str, *answers: Said, log: str = "") -> Machine:
    """A manager that gives these answers one after the other, the last one for ever; `log` is what its engine says."""
    told: Iterator[Said] = chain(answers, repeat(answers[-1]))
    engine = PretendedEngine(name)
    engine.knows("node ls", lambda _: next(told))
    return machine(name, engine, lambda line: Completed(0, "0" if line.endswith("wc -c") else log, "", 0.0))


def watch(*managers: Machine) -> str:
    return quorum.stays_leaderless(cluster(*managers, clock=Clock(1)), managers)


class TestStaysLeaderless:
    def test_says_what_they_refuse_for_how_long_and_how_often_they_tried(self) -> None:
        log = "is starting a new election\n" * 3
        seen = watch(manager("manager1", TOO_LATE, NO_LEADER, log=log), manager("manager2", NO_LEADER))
        assert "manager2, docker node ls: refused: The swarm does not have a leader" in seen
        assert "times in 40 s" in seen
        assert seen.endswith("manager1, manager2 started 3 elections and won 0")

    def test_a_leader_that_is_too_slow_to_answer_is_the_lab_s(self) -> None:
        """Without one, managers stand for election within the time."""
        with pytest.raises(LabBroken, match="cannot determine whether there is a leader: manager1 started 0 elections"):
            watch(manager("manager1", TOO_LATE))

    def test_one_answer_that_came_too_late_is_no_lost_quorum(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"no longer true after .*: .* have no leader; .*manager1, .*: done"):
            watch(manager("manager1", TOO_LATE, MANAGES))

    def test_a_manager_that_manages_from_the_beginning_has_a_leader(self) -> None:
        with pytest.raises(ConditionNotMet, match="timed out waiting until manager1 notices that the quorum is lost"):
            watch(manager("manager1", MANAGES))

    def test_one_of_several_that_manages_is_enough(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"manager2, .*: done"):
            watch(manager("manager1", NO_LEADER), manager("manager2", NO_LEADER, NO_LEADER, MANAGES))

    def test_an_election_that_was_won_says_no(self) -> None:
        with pytest.raises(ConditionNotMet, match="started 1 elections and won 1"):
            watch(manager("manager1", NO_LEADER, log="is starting a new election\nbecame leader at term 3\n"))

    def test_an_engine_that_is_silent_later_says_nothing_of_leaders(self) -> None:
        with pytest.raises(EngineSilent):
            watch(manager("manager1", NO_LEADER, (1, "context deadline exceeded")))


class TestManages:
    def test_one_that_catches_up_manages(self) -> None:
        assert quorum.manages(cluster(clock=Clock(1)), manager("manager1", NO_LEADER, TOO_LATE, MANAGES))[0]

    def test_one_that_does_not_says_why(self) -> None:
        manages, answer = quorum.manages(cluster(), manager("manager1", NO_LEADER))
        assert not manages
        assert "does not have a leader" in answer


def test_management_is_reading_and_changing() -> None:
    engine = PretendedEngine("manager1")
    engine.fails(NO_LEADER[1])
    replies = quorum.ask_management(machine("manager1", engine), "meanwhile")
    assert all(reply.refused(*LEADERLESS) for reply in replies)
    assert [line.split()[0] for line in engine.lines] == ["node", "service", "swarm", "service", "network"]
