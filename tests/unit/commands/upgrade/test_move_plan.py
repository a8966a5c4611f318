"""Generating, formatting and shrinking upgrade plans (the order in which nodes change version), and counting moved
tasks. Shrinking reduces a failing plan to a shorter one that still fails.

A plan is a comma-separated list of steps, each WHO[+WHO][:back][:mixed][:5s]. `+` joins nodes that change together,
`back` downgrades, `mixed` tests management commands afterwards, and `5s` pauses.
"""

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.upgrade import comparison
from swarmdrill._internal.commands.upgrade.move_plan import MemberOrder, Moves, SwarmSize, format_moves
from swarmdrill._internal.commands.upgrade.report import plan
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest

SIZE = SwarmSize(managers=3, workers=1)


@pytest.mark.parametrize(
    ("order", "expected"),
    [
        (MemberOrder.FOLLOWERS_FIRST, "follower1,follower2,leader,worker1"),
        (MemberOrder.LEADER_FIRST, "leader,follower1,follower2,worker1"),
        (MemberOrder.TOGETHER, "leader+follower1+follower2,worker1"),
    ],
)
def test_each_order_upgrades_the_nodes_in_its_sequence(order: MemberOrder, expected: str) -> None:
    assert format_moves(SIZE.generate_moves(order)).replace(":mixed", "") == expected
    assert all(each.tests_mixed_versions for each in SIZE.generate_moves(order))


@pytest.mark.parametrize(
    "size",
    [SIZE, SwarmSize(managers=1, workers=0), SwarmSize(managers=5, workers=2, upgrade_count=2)],
    ids=["usual", "single node", "two upgrades"],
)
def test_random_plans_are_complete_and_reproducible(size: SwarmSize) -> None:
    for seed in range(100):
        moves = size.generate_moves(MemberOrder.RANDOM, seed)
        assert size.is_complete_plan(moves)
        assert size.parse_moves(format_moves(moves)) == moves
        assert size.generate_moves(MemberOrder.RANDOM, seed) == moves


def test_most_random_plans_include_a_downgrade() -> None:
    plans = [format_moves(SIZE.generate_moves(MemberOrder.RANDOM, seed)) for seed in range(100)]
    assert 50 < sum(":back" in each for each in plans) < 100
    assert len(set(plans)) > 90


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("", id="empty"),
        pytest.param("boss", id="unknown node"),
        pytest.param("leader:back", id="downgrade before an upgrade"),
        pytest.param("leader,leader", id="upgraded twice"),
        pytest.param("leader+leader", id="twice in one step"),
        pytest.param("leader,leader+worker1:back", id="downgrade of a node that was not upgraded"),
        pytest.param("leader:5", id="pause without a unit"),
    ],
)
def test_invalid_plans_are_refused(text: str) -> None:
    with pytest.raises(UsageProblem, match="each step must have the form WHO"):
        SIZE.parse_moves(text)


@pytest.mark.parametrize(
    # The fake upgrade fails if its plan has all the `needed` steps.
    ("needed", "shortest"),
    [
        (["worker1"], "worker1"),
        (["follower2:back"], "follower2,follower2:back"),
        (["follower1", "leader:mixed"], "follower1,leader:mixed"),
    ],
)
def test_failing_plan_is_shrunk_without_repeating_a_candidate(needed: list[str], shortest: str) -> None:
    candidates: list[Moves] = []

    def fails(moves: Moves) -> bool:
        candidates.append(moves)
        return all(each in format_moves(moves) for each in needed)

    moves = SIZE.parse_moves("follower2:mixed:3s,follower1:7s,follower2:back:mixed,follower2,leader:mixed:2s,worker1")
    assert format_moves(SIZE.shrink_plan(moves, fails)) == shortest
    assert len(candidates) == len(set(candidates))
    assert len(candidates) < 30
    assert all(map(SIZE.is_valid_plan, candidates))


def test_the_plan_names_versions_and_elections() -> None:
    size = SwarmSize(managers=3, workers=1, upgrade_count=2)  # each node is upgraded twice
    request = UpgradeRequest(("20.10.24", "26.1.5", "28.5.2"), size.generate_moves(MemberOrder.LEADER_FIRST))
    text = "\n".join(plan.render_plan(request, size, ["http://{node}/"]))
    assert "leader to 26.1.5: one election;" in text
    assert "follower1 to 26.1.5: an election, if that node is the leader by then;" in text
    assert "worker1 to 26.1.5: no election;" in text
    assert "leader to 28.5.2: one election;" in text
    assert "downgrade to 20.10.24" in text


def test_moved_tasks_and_unbalanced_services_are_counted() -> None:
    # The number of tasks, by service and node.
    before = {"web": {"a": 1, "b": 1}, "db": {"a": 1}, "all": {"a": 1, "b": 1}}
    after = {"web": {"b": 2}, "db": {"c": 1}, "all": {"a": 1, "b": 1}}
    assert comparison.count_moved_tasks(before, after) == {"web": 1, "db": 1}
    assert comparison.unbalanced_services(before, after) == ["web"]
