"""Reading from engine logs how long there was no leader, and how many Raft entries depend on who wins the election.

`line` formats a Raft log line at a `second` after `NOON`. `A` and `B` are Raft ids.
"""

import pytest

from fakes.cluster import machine
from fakes.engine_log import NOON, A, B, line
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.observe import leadership
from swarmdrill._internal.observe.leadership import LeaderWatch


def output(stdout: str) -> CommandResult:
    return CommandResult(exit_status=0, stdout=stdout, stderr="", duration=0.0)


def mark_with_logs(logs: dict[str, str]) -> LogMark:
    """Return a `LogMark` after which each named machine's engine has logged the given text."""
    machines = [machine(name, run=lambda _, text=text: output(text)) for name, text in logs.items()]
    return LogMark(dict.fromkeys(machines, 0))


WATCH_START_SECOND = 1


class TestLeaderless:
    """The swarm counts as leaderless from the start of the watch until the last leader change in any manager's log."""

    @staticmethod
    def watch(*logs: str, clock_offset: float = 0) -> LeaderWatch:
        """Return a watch on these logs, one per manager. The last manager's clock is `clock_offset` s fast."""
        mark = mark_with_logs({f"manager{number}": text for number, text in enumerate(logs, 1)})
        start_times = {f"manager{number}": NOON + WATCH_START_SECOND for number in range(1, len(logs) + 1)}
        start_times[f"manager{len(logs)}"] += clock_offset
        return LeaderWatch(mark, start_times)

    def test_lasts_until_the_last_manager_has_a_leader(self) -> None:
        second_log = [
            line(f"raft.node: {B} lost leader {A} at term 3", second=14),
            line(f"raft.node: {B} elected leader {B} at term 4", second=15.25),
        ]
        first_log = line(f"raft.node: {A} elected leader {B} at term 4", second=14.5)
        assert self.watch(first_log, "\n".join(second_log)).leaderless_seconds() == 15.25 - WATCH_START_SECOND

    def test_uses_each_machines_own_clock(self) -> None:
        elected = line(f"raft.node: {A} elected leader {B} at term 4", second=41)
        assert self.watch("", elected, clock_offset=30).leaderless_seconds() == 41 - 30 - WATCH_START_SECOND

    def test_leadership_transfer_counts_as_a_change(self) -> None:
        changed = line(f"raft.node: {A} changed leader from {A} to {B} at term 5", second=3)
        assert self.watch(changed, "").leaderless_seconds() == 3 - WATCH_START_SECOND

    def test_is_none_without_a_leader_change(self) -> None:
        assert self.watch(line(f"{A} became follower at term 4"), "").leaderless_seconds() is None

    def test_watch_starts_at_the_machines_time_and_log_position(self) -> None:
        # The machine's log has 12 bytes, and its clock shows half a second after NOON.
        manager = machine("manager1", run=lambda command: output("12" if "wc" in command else f"{NOON + 0.5}"))
        watch = LeaderWatch.start([manager])
        assert watch.start_times == {"manager1": NOON + 0.5}
        assert watch.log_mark.positions == {manager: 12}


def start_line(term: int, index: int) -> str:
    """Return the line that an engine logs when Raft starts with a log that ends at this term and index."""
    return line(f"newRaft {A} [peers: [], term: 9, commit: 5, applied: 0, lastindex: {index}, lastterm: {term}]")


class TestElectionDependentEntries:
    @pytest.mark.parametrize(
        ("log_ends", "undecided_count"),
        [
            pytest.param([(3, 40), (3, 40), (3, 40)], 0, id="equal logs"),
            pytest.param([(3, 20), (3, 40), (3, 40)], 0, id="a manager that is behind cannot win"),
            pytest.param([(3, 20), (3, 33), (3, 40)], 7, id="the middle manager can win"),
            pytest.param([(3, 40), (3, 33), (3, 20)], 7, id="the order of managers is irrelevant"),
            pytest.param([(2, 90), (3, 33), (3, 40)], 7, id="the term takes precedence"),
            pytest.param([(3, 1), (3, 2), (3, 30), (3, 31), (3, 35)], 5, id="five managers"),
            pytest.param([(3, 1), (3, 30), (3, 31), (3, 35)], 4, id="a majority of four is three"),
        ],
    )
    def test_counts_entries_that_only_some_possible_winners_have(
        self, log_ends: list[tuple[int, int]], undecided_count: int
    ) -> None:
        """`log_ends` has the (term, index) of each manager's last Raft entry.

        A manager can win only if its log is at least as new as those of a majority, so it must reach the median log.
        The count is the difference between the last indexes of the newest and that median log, such as 40 - 33 = 7.
        """
        logs = {f"manager{number}": start_line(term, index) for number, (term, index) in enumerate(log_ends, 1)}
        assert leadership.count_undecided_entries(mark_with_logs(logs)) == undecided_count

    def test_only_the_first_raft_start_in_a_log_counts(self) -> None:
        first, later = start_line(term=3, index=40), start_line(term=3, index=50)
        mark = mark_with_logs({"manager1": f"{first}\n{later}", "manager2": first, "manager3": first})
        assert leadership.count_undecided_entries(mark) == 0

    def test_log_without_a_start_is_a_broken_lab(self) -> None:
        mark = mark_with_logs({"manager1": start_line(term=3, index=4), "manager2": ""})
        with pytest.raises(LabBroken, match="manager2's engine log does not show Raft starting"):
            leadership.count_undecided_entries(mark)
