"""Detecting lost quorum: a single refusal is not proof, and a won election disproves it."""

from collections.abc import Iterator
from itertools import chain, repeat

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS, EngineSilent
from swarmdrill._internal.members import quorum

CannedReply = str | tuple[int, str]  # the output, or an exit status and an error
NO_LEADER = (1, "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.")
DEADLINE_EXCEEDED = (
    1,
    "Error response from daemon: rpc error: code = DeadlineExceeded desc = context deadline exceeded",
)
NODE_LIST = "id1\n"  # a successful `docker node ls`


def manager(name: str, *answers: CannedReply, log: str = "") -> Machine:
    """Return a fake manager that gives `answers` in turn, repeating the last. `log` is its dockerd log."""
    replies: Iterator[CannedReply] = chain(answers, repeat(answers[-1]))
    engine = FakeEngine(name)
    engine.set_reply("node ls", lambda _: next(replies))

    def read_log(command: str) -> CommandResult:
        """Report an empty log to `wc -c`, so that `log` counts as new lines when it is read later."""
        return CommandResult(0, "0" if command.endswith("wc -c") else log, "", 0.0)

    return machine(name, engine, run=read_log)


def verify_leaderless(*managers: Machine) -> str:
    """Verify that these managers stay without a leader, and return the evidence as text."""
    return quorum.verify_leaderless(cluster(*managers, clock=Clock(1)), managers)


class TestStaysLeaderless:
    def test_reports_refusals_duration_and_election_counts(self) -> None:
        log = "is starting a new election\n" * 3
        evidence = verify_leaderless(
            manager("manager1", DEADLINE_EXCEEDED, NO_LEADER, log=log), manager("manager2", NO_LEADER)
        )
        assert "manager2, docker node ls: refused: The swarm does not have a leader" in evidence
        assert "times in 40 s" in evidence
        assert evidence.endswith("manager1, manager2 started 3 elections and won 0")

    def test_timeouts_without_elections_are_a_lab_failure(self) -> None:
        """Without a leader the managers would have started elections, so there may be a slow one."""
        with pytest.raises(LabBroken, match="cannot determine whether there is a leader: manager1 started 0 elections"):
            verify_leaderless(manager("manager1", DEADLINE_EXCEEDED))

    def test_single_timeout_does_not_prove_lost_quorum(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"no longer true after .*: .* have no leader; .*manager1, .*: done"):
            verify_leaderless(manager("manager1", DEADLINE_EXCEEDED, NODE_LIST))

    def test_fails_if_the_manager_never_refuses(self) -> None:
        with pytest.raises(ConditionNotMet, match="timed out waiting until manager1 notices that the quorum is lost"):
            verify_leaderless(manager("manager1", NODE_LIST))

    def test_fails_if_any_manager_answers(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"manager2, .*: done"):
            verify_leaderless(manager("manager1", NO_LEADER), manager("manager2", NO_LEADER, NO_LEADER, NODE_LIST))

    def test_fails_if_an_election_was_won(self) -> None:
        with pytest.raises(ConditionNotMet, match="started 1 elections and won 1"):
            verify_leaderless(
                manager("manager1", NO_LEADER, log="is starting a new election\nbecame leader at term 3\n")
            )

    def test_engine_that_goes_silent_raises(self) -> None:
        with pytest.raises(EngineSilent):
            # Without the daemon's prefix, this is the client's own timeout.
            verify_leaderless(manager("manager1", NO_LEADER, (1, "context deadline exceeded")))


class TestCanManage:
    def test_true_once_the_manager_catches_up(self) -> None:
        recovering = manager("manager1", NO_LEADER, DEADLINE_EXCEEDED, NODE_LIST)
        can_manage, _ = quorum.can_manage(cluster(clock=Clock(1)), recovering)
        assert can_manage

    def test_false_with_the_last_refusal(self) -> None:
        can_manage, answer = quorum.can_manage(cluster(), manager("manager1", NO_LEADER))
        assert not can_manage
        assert "does not have a leader" in answer


def test_management_calls_include_reads_and_writes() -> None:
    engine = FakeEngine("manager1")
    _, no_leader_error = NO_LEADER
    engine.fail_with(no_leader_error)
    replies = quorum.try_management_calls(machine("manager1", engine), name="probe")
    assert all(reply.refused(*LEADERLESS_ERRORS) for reply in replies)
    assert [line.split()[0] for line in engine.shell_commands] == ["node", "service", "swarm", "service", "network"]
