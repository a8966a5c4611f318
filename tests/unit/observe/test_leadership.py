"""What elections cost and decide, read from the logs of engines."""

import pytest

from pretended.cluster import machine
from pretended.engine_log import NOON, A, B, line
from swarmdrill.base.errors import LabBroken
from swarmdrill.machines.ssh import Completed
from swarmdrill.observe import leadership
from swarmdrill.observe.leadership import LeaderWatch
from swarmdrill.swarm.logs import LogMark


class TestLeaderless:
    @staticmethod
    def watch(*logs: str, ahead: float = 0) -> LeaderWatch:
        """Managers with these logs, watched since a second after noon; the last one's clock is `ahead`."""
        mark = of_logs({f"manager{place}": text for place, text in enumerate(logs, 1)})
        return LeaderWatch(
            mark,
            {f"manager{place}": NOON + 1 for place in range(1, len(logs))} | {f"manager{len(logs)}": NOON + 1 + ahead},
        )

    def test_until_the_last_of_them_has_a_leader(self) -> None:
        again = [
            line(f"raft.node: {B} lost leader {A} at term 3", second=14),
            line(f"raft.node: {B} elected leader {B} at term 4", second=15.25),
        ]
        assert (
            self.watch(line(f"raft.node: {A} elected leader {B} at term 4", second=14.5), "\n".join(again)).leaderless()
            == 14.25
        )

    def test_each_by_its_own_clock(self) -> None:
        elected = line(f"raft.node: {A} elected leader {B} at term 4", second=41)
        assert self.watch("", elected, ahead=30).leaderless() == 10

    def test_a_leader_that_hands_over_is_a_change_too(self) -> None:
        changed = line(f"raft.node: {A} changed leader from {A} to {B} at term 5", second=3)
        assert self.watch(changed, "").leaderless() == 2

    def test_none_where_all_keep_their_leader(self) -> None:
        assert self.watch(line(f"{A} became follower at term 4"), "").leaderless() is None

    def test_the_clocks_are_the_machines(self) -> None:
        manager = machine("manager1", run=lambda line: Completed(0, "12" if "wc" in line else "1795508400.5", "", 0.0))
        watch = LeaderWatch.now([manager])
        assert (watch.begun, watch.mark.positions) == ({"manager1": NOON + 0.5}, {manager: 12})


def started(*ends: tuple[int, int]) -> LogMark:
    """Managers that started once, each with a log that ends at that term and index."""
    said = "newRaft {} [peers: [], term: 9, commit: 5, applied: 0, lastindex: {}, lastterm: {}]"
    logs = {f"manager{place}": line(said.format(A, index, term)) for place, (term, index) in enumerate(ends, 1)}
    return of_logs(logs)


def of_logs(logs: dict[str, str]) -> LogMark:
    return LogMark(
        {machine(name, run=lambda _, text=text: Completed(0, text, "", 0.0)): 0 for name, text in logs.items()}
    )


class TestUndecided:
    @pytest.mark.parametrize(
        ("ends", "entries"),
        [
            ([(3, 40), (3, 40), (3, 40)], 0),
            ([(3, 20), (3, 40), (3, 40)], 0),  # who is behind gets no majority
            ([(3, 20), (3, 33), (3, 40)], 7),
            ([(3, 40), (3, 33), (3, 20)], 7),
            ([(2, 90), (3, 33), (3, 40)], 7),  # the term counts first
            ([(3, 1), (3, 2), (3, 30), (3, 31), (3, 35)], 5),
            ([(3, 1), (3, 30), (3, 31), (3, 35)], 4),  # of four, three have to agree
        ],
    )
    def test_what_some_winners_have_and_others_have_not(self, ends: list[tuple[int, int]], entries: int) -> None:
        assert leadership.undecided(started(*ends)) == entries

    def test_the_first_start_counts(self) -> None:
        first, later = (started((3, index)).since()["manager1"] for index in (40, 50))
        assert (
            leadership.undecided(of_logs({"manager1": f"{first}\n{later}", "manager2": first, "manager3": first})) == 0
        )

    def test_a_log_that_tells_of_no_start_is_the_labs(self) -> None:
        with pytest.raises(LabBroken, match="manager2's engine log does not show Raft starting"):
            leadership.undecided(of_logs({"manager1": started((3, 4)).since()["manager1"], "manager2": ""}))
