"""The Raft simulation of a restore produces only outcomes that the Raft model's rules allow, and every outcome that the
model calls usual. An outcome says whose state wins, and whether the managers' logs converge.

`RestoreCase(3, 2)` restores 2 of 3 managers, one election after the backup. `LogPosition` takes the term, the last
entry's term and index, the commit index, and a name for the state.
"""

import random
from collections import Counter

import pytest
from hypothesis import given, settings, strategies as st

from swarmdrill._internal.backup.raft.model import LogPosition, ReplicaFate, StartOutcome, predict
from swarmdrill._internal.backup.raft.replica import Replica
from swarmdrill._internal.backup.raft.replicated_log import Entry, ReplicatedLog
from swarmdrill._internal.backup.raft.simulated_cluster import DEFAULT_TIMING, SimulatedCluster, SimulationTiming
from swarmdrill._internal.backup.raft.simulation import BACKED_UP, NEWEST, RestoreCase, classify_log, simulate_restart

# Ticks of different managers are further apart than a message takes: elections do not overlap.
IDEAL = SimulationTiming(start_skew_seconds=0.9, network_seconds=0.00001, disk_seconds=0.00002)


def restarts(case, trials, timing=DEFAULT_TIMING, seed=1):
    """Simulate the case's restart `trials` times, and return the results."""
    return [
        simulate_restart(case.newest_entries(), case.log_positions(), random.Random(f"{seed} {n}"), timing)
        for n in range(trials)
    ]


def count_outcomes(case, trials, timing=DEFAULT_TIMING, seed=1):
    return Counter(run.outcome for run in restarts(case, trials, timing, seed))


@st.composite
def clusters(draw: st.DrawFn) -> tuple[list[Entry], dict[str, LogPosition]]:
    """Generate managers whose logs are prefixes of the same entries, with arbitrary terms."""
    term_draws = draw(st.lists(st.integers(0, 5), min_size=2, max_size=20))
    entries, term = [], 1
    for term_draw in term_draws:
        is_new_leader = term_draw >= 4  # a new leader, after 0 or 1 elections that failed
        term += term_draw - 3 if is_new_leader else 0
        entries.append(Entry(term, "" if is_new_leader else f"entry {len(entries) + 1}"))
    lengths = draw(st.lists(st.integers(1, len(entries)), min_size=1, max_size=3))
    logs = {}
    for number in range(draw(st.integers(1, 7))):
        length = draw(st.sampled_from(lengths))
        last_term = entries[length - 1].term
        commit = max(0, length - draw(st.sampled_from([0, 0, 0, 1, 3])))
        term = last_term + draw(st.sampled_from([0, 0, 0, 1, 2]))
        logs[f"manager{number}"] = LogPosition(term, last_term, length, commit, f"{length} entries")
    return entries, logs


CONDITIONS = st.builds(
    SimulationTiming,
    start_skew_seconds=st.sampled_from([0.01, 0.5, 5.0]),
    network_seconds=st.sampled_from([0.001, 0.05]),
    disk_seconds=st.sampled_from([0.001, 0.05]),
    write_count=st.sampled_from([0, 3, 30]),
)


class TestAgainstTheModel:
    @settings(max_examples=200)
    @given(clusters(), CONDITIONS, st.integers(0, 10**6))
    def test_model_allows_every_simulated_outcome(
        self, cluster: tuple[list[Entry], dict[str, LogPosition]], conditions: SimulationTiming, seed: int
    ) -> None:
        entries, logs = cluster
        run = simulate_restart(entries, logs, random.Random(seed), conditions)
        prediction = predict(logs)
        assert prediction.allows(run.outcome), prediction.reasoning

    def test_a_committed_empty_entry_is_written_again_by_another_leader_of_its_term(self) -> None:
        """The newest log has committed only a leader's empty entry beyond the backup, so the logs can converge."""
        entries = [*(Entry(1, f"entry {n}") for n in range(14)), Entry(2), Entry(3), Entry(3, "a"), Entry(3, "b")]
        positions = [
            LogPosition(3, 3, 18, 15, NEWEST),
            *[LogPosition(1, 1, 1, 1, "oldest")] * 3,
            LogPosition(1, 1, 14, 14, BACKED_UP),
        ]
        logs = {f"manager{number}": log for number, log in enumerate(positions)}
        run = simulate_restart(
            entries,
            logs,
            random.Random(1),
            SimulationTiming(start_skew_seconds=0.5, network_seconds=0.001, disk_seconds=0.001, write_count=0),
        )
        assert run.outcome == StartOutcome(BACKED_UP, ReplicaFate.ALIKE)
        assert predict(logs).allows(run.outcome)
        # With a real entry committed too, they cannot.
        assert not predict(logs | {"manager0": LogPosition(3, 3, 18, 17, NEWEST)}).allows(run.outcome)

    @pytest.mark.parametrize("uneven", [0, 1])
    @pytest.mark.parametrize("elections", [0, 1, 2])
    @pytest.mark.parametrize(("managers", "restored"), [(3, 1), (3, 2), (4, 3), (5, 2), (5, 3), (5, 4)])
    def test_ideal_conditions_produce_exactly_the_usual_outcomes(
        self, managers: int, restored: int, elections: int, uneven: int
    ) -> None:
        case = RestoreCase(managers, restored, elections, backup_length_step=uneven)
        assert set(count_outcomes(case, 40, IDEAL)) == predict(case.log_positions()).usual_outcomes

    def test_slow_network_produces_an_unusual_outcome(self) -> None:
        slow = SimulationTiming(start_skew_seconds=0.1, network_seconds=0.05, disk_seconds=0.001)
        counts = count_outcomes(RestoreCase(3, 2, elections=1, failed_elections=1), 150, slow)
        assert StartOutcome(NEWEST, ReplicaFate.STUCK) in counts


class TestOdds:
    def test_first_candidate_wins_after_one_election(self) -> None:
        runs = restarts(RestoreCase(3, 2), 100, IDEAL)
        assert {(run.first_candidate == "manager3", run.outcome.state_name) for run in runs} == {
            (True, NEWEST),
            (False, BACKED_UP),
        }

    def test_newest_state_wins_a_third_of_trials_with_two_of_three_restored(self) -> None:
        counts = count_outcomes(RestoreCase(3, 2), 600)
        # A third of 600 trials is 200, with a standard deviation of about 12.
        assert counts[StartOutcome(NEWEST, ReplicaFate.ALIKE)] == pytest.approx(200, abs=40)

    def test_newest_state_always_wins_after_two_elections(self) -> None:
        assert count_outcomes(RestoreCase(3, 2, elections=2), 100, IDEAL) == Counter(
            {StartOutcome(NEWEST, ReplicaFate.ALIKE): 100}
        )

    @pytest.mark.nightly
    def test_newest_state_wins_two_thirds_of_trials_with_uneven_backups(self) -> None:
        counts = count_outcomes(RestoreCase(3, 2, backup_length_step=1), 600)
        assert counts[StartOutcome(NEWEST, ReplicaFate.ALIKE)] == pytest.approx(400, abs=40)

    def test_the_same_seed_gives_the_same_counts(self) -> None:
        case = RestoreCase(5, 3)
        assert count_outcomes(case, 20) == count_outcomes(case, 20) != count_outcomes(case, 20, seed=2)

    def test_an_election_takes_ten_to_twenty_seconds(self) -> None:
        seconds = [run.seconds_to_leader for run in restarts(RestoreCase(3, 0), 50, IDEAL)]
        assert 10 <= min(seconds) < 12 < max(seconds) < 21

    @pytest.mark.parametrize(
        "wrong",
        [
            {"managers": 3, "restored": 4},
            {"managers": 3, "restored": 1, "elections": 0, "failed_elections": 1},
            {"managers": 3, "restored": 2, "backup_length_step": 9},
        ],
    )
    def test_impossible_restore_parameters_raise(self, wrong: dict[str, int]) -> None:
        with pytest.raises(ValueError, match=r"cannot|end with"):
            RestoreCase(**wrong)

    def test_log_that_is_not_a_prefix_raises(self) -> None:
        with pytest.raises(ValueError, match="not the beginning"):
            simulate_restart([Entry(1)], {"one": LogPosition(2, 2, 1, 1, "")}, random.Random(1))


class TestTime:
    def test_manager_receives_no_messages_before_its_start(self) -> None:
        case = RestoreCase(3, 0)
        late = SimulationTiming(start_skew_seconds=300)
        cluster = SimulatedCluster.from_logs(case.newest_entries(), case.log_positions(), random.Random(1), late)
        cluster.run(lambda: cluster.first_candidate != "")
        until = cluster.now + 5
        cluster.run(lambda: cluster.now > until)
        assert [name for name, each in cluster.replicas.items() if each.term > 2] == [cluster.first_candidate]

    def test_simulation_ends_leaderless_at_its_time_limit(self) -> None:
        run = simulate_restart(*single_manager(), random.Random(1), SimulationTiming(timeout_seconds=5))
        assert run.outcome == StartOutcome("", ReplicaFate.LEADERLESS)


def single_manager() -> tuple[tuple[Entry, ...], dict[str, LogPosition]]:
    case = RestoreCase(1, 0)
    return case.newest_entries(), case.log_positions()


class TestFate:
    LEADER_LOG = ReplicatedLog([Entry(1, "a"), Entry(3), Entry(3, "b")], 3)

    @pytest.mark.parametrize(
        ("entries", "expected"),
        [
            ([Entry(1, "a"), Entry(3), Entry(3, "b")], ReplicaFate.ALIKE),
            ([Entry(1, "a"), Entry(3), Entry(3, "other")], ReplicaFate.DIVERGED),
            ([Entry(1, "a"), Entry(2), Entry(3, "b")], ReplicaFate.FROZEN),
            ([Entry(1, "a")], ReplicaFate.FROZEN),
        ],
    )
    def test_follower_log_is_classified_against_the_leaders(self, entries: list[Entry], expected: ReplicaFate) -> None:
        assert classify_log(self.LEADER_LOG, ReplicatedLog(entries, 1)) is expected


class TestWhileTheOthersRun:
    """Simulate the cases that `predict_live_restore` predicts."""

    def cluster(self) -> tuple[SimulatedCluster, str]:
        case = RestoreCase(3, 0)
        cluster = SimulatedCluster.from_logs(case.newest_entries(), case.log_positions(), random.Random(3), IDEAL)
        cluster.run(lambda: cluster.leader() != "")
        cluster.settle()
        return cluster, cluster.leader()

    def restore(self, cluster: SimulatedCluster, name: str, length: int) -> None:
        """Keep a manager down for 3 s, so that its leader notices, then restart it with its log cut to `length`."""
        # The simulation treats a manager with a panic message as stopped.
        cluster.panic_messages[name] = "down"
        until = cluster.now + 3
        cluster.run(lambda: cluster.now > until)
        del cluster.panic_messages[name]
        old = ReplicatedLog(cluster.replicas[name].log.entries_from()[:length], length)
        cluster.replicas[name] = Replica(name, tuple(cluster.replicas), old, old.last_term, random.Random(1))

    def test_a_restored_follower_panics_at_the_first_heartbeat(self) -> None:
        cluster, leader = self.cluster()
        follower = next(name for name in cluster.replicas if name != leader)
        self.restore(cluster, follower, 20)
        started = cluster.now
        cluster.run(lambda: follower in cluster.panic_messages)
        assert "is out of range [lastIndex(20)]" in cluster.panic_messages[follower]
        assert cluster.now - started < 1.1

    def test_restored_follower_catches_up_under_a_new_leader(self) -> None:
        cluster, leader = self.cluster()
        follower = next(name for name in cluster.replicas if name != leader)
        self.restore(cluster, follower, 20)
        cluster.panic_messages[leader] = "stopped, before its heartbeat"
        cluster.run(lambda: cluster.leader() not in ("", leader))
        cluster.settle()
        assert cluster.leader() not in (leader, follower)
        assert follower not in cluster.panic_messages
        assert classify_log(cluster.replicas[cluster.leader()].log, cluster.replicas[follower].log) is ReplicaFate.ALIKE

    def test_restored_leader_catches_up_under_a_new_leader(self) -> None:
        cluster, leader = self.cluster()
        self.restore(cluster, leader, 20)
        cluster.run(lambda: cluster.leader() not in ("", leader))
        cluster.settle()
        leader_log = cluster.replicas[cluster.leader()].log
        assert {classify_log(leader_log, replica.log) for replica in cluster.replicas.values()} == {ReplicaFate.ALIKE}
        assert not cluster.panic_messages
