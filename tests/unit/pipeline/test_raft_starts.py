"""`RaftStarts` finds in the engine logs each Docker start during a restore, even if the machine's clock went back."""

from types import SimpleNamespace
from typing import Any

from swarmdrill._internal.pipeline.raft_starts import RaftStarts


def engine_start_line(time: str, entries: int) -> str:
    """Return the log line of an engine that starts with this many Raft entries."""
    raft_line = f"newRaft 1a [peers: [], term: 2, commit: {entries}, applied: 0, lastindex: {entries}, lastterm: 2]"
    return f'time="2026-12-26T{time}:00.000000000Z" level=info msg="{raft_line}" module=raft\n'


def test_start_is_found_after_the_clock_went_back() -> None:
    logs = {"manager1": engine_start_line("12:00", entries=7), "manager2": engine_start_line("12:00", entries=7)}
    # A stub cluster whose managers return the current content of `logs`.
    cluster: Any = SimpleNamespace(
        managers=[SimpleNamespace(name=name, engine_log=lambda since, name=name: logs[name]) for name in logs],
        on_each=lambda action, machines: {each.name: action(each) for each in machines},
    )
    raft_starts = RaftStarts.from_current_logs(cluster)
    # manager1's clock goes back, and its engine starts three times: first without a Raft log, then with one.
    logs["manager1"] += engine_start_line("11:30", entries=0)
    logs["manager1"] += engine_start_line("11:31", entries=40)
    logs["manager1"] += engine_start_line("11:32", entries=50)
    start_counts = {name: len(starts) for name, starts in raft_starts.read_positions().items()}
    assert start_counts == {"manager1": 3, "manager2": 0}
    first_starts_with_log = raft_starts.first_positions_with_log()
    assert {name: start.last_index for name, start in first_starts_with_log.items()} == {"manager1": 40}
    assert not raft_starts.reverted_managers()

    logs["manager2"] = ""  # a machine that is reverted to a snapshot loses log lines
    assert raft_starts.reverted_managers() == ["manager2"]
