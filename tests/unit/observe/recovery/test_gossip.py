"""Reading from Docker 26.1.5's logs when nodes joined the gossip cluster, which spreads task addresses between them."""

from fakes.cluster import cluster, machine
from swarmdrill._internal.observe.recovery.gossip import GossipJoin, parse_gossip_joins

MANAGER_ADDRESS = "10.213.0.11"
WORKER_ADDRESS = "10.213.0.14"
UNKNOWN_ADDRESS = "10.213.0.99"


def join_line(second: int, address: str) -> str:
    """Return the log line for the node at `address` joining at that second of 08:20."""
    at = f"2026-11-24T08:20:{second:02}.251185482Z"
    return f'time="{at}" level=info msg="Node 535ca91ded85/{address}, joined gossip cluster"\n'


def test_joins_are_sorted_by_time_and_exclude_the_node_itself() -> None:
    swarm = cluster(machine("manager1", address=MANAGER_ADDRESS), machine("worker1", address=WORKER_ADDRESS))
    logs = {
        "manager1": join_line(3, MANAGER_ADDRESS)
        + 'time="x" level=info msg="Starting up"\n'
        + join_line(41, WORKER_ADDRESS),
        "worker1": join_line(40, MANAGER_ADDRESS) + join_line(42, UNKNOWN_ADDRESS),
    }
    joins = parse_gossip_joins(swarm, logs)
    assert [(each.machine, each.peer) for each in joins] == [
        ("worker1", "manager1"),
        ("manager1", "worker1"),
        ("worker1", UNKNOWN_ADDRESS),
    ], "a node's own join is left out"
    assert joins[1].time - joins[0].time == 1


def test_join_is_described_relative_to_the_start() -> None:
    join = GossipJoin(time=141.5, machine="worker1", peer="manager1")
    assert join.describe(since=100) == "  41.5 s worker1 discovers manager1"
