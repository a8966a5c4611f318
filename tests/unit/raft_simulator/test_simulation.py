"""The Raft simulation of a restore agrees with the rule-based model, `predict`, and gives the expected odds.

Some managers (the lowest-numbered ones) are restored from a backup, the others keep their newer logs, and all start
again. By default, a `RestoreCase` has one election between the backup and the restore. A manager votes only for a
candidate whose log is at least as recent as its own, and whose term is not behind its own.

The result is a `StartOutcome`. Its first part names the state that wins: BACKED_UP, or NEWEST for that of the managers
that were not restored. Its second part, the `ReplicaFate`, says how the logs end up:

    ALIKE       the followers have the leader's log
    DIVERGED    a follower has other content at the same index and term
    FROZEN      a follower stays behind, or has an entry of another term
    STUCK       the leader can commit nothing
    LEADERLESS  no leader is elected

The model calls an outcome "usual" if it can occur under ideal timing. `Entry(term, data)` is an entry of a Raft log.
A `LogPosition` describes a manager at its start: its current `term`, the term and index of its last entry, its `commit`
index, and a name for the swarm state in its log. `start_skew_seconds` is the spread of the managers' start times.
"""

import random
from collections import Counter

import pytest
from hypothesis import given, settings, strategies as st

from raft_simulator.replica import Replica
from raft_simulator.replicated_log import Entry, ReplicatedLog
from raft_simulator.simulated_cluster import DEFAULT_TIMING, SimulatedCluster, SimulationTiming
from raft_simulator.simulation import (
    BACKED_UP,
    NEWEST,
    RestoreCase,
    SimulatedRun,
    classify_log,
    simulate_restart,
)
from swarmdrill._internal.backup.raft.model import LogPosition, ReplicaFate, StartOutcome, predict

# Messages are much faster than the gaps between the managers' timers, so elections do not overlap.
IDEAL_TIMING = SimulationTiming(start_skew_seconds=0.9, network_seconds=0.00001, disk_seconds=0.00002)


def simulate_restarts(
    case: RestoreCase, trials: int, timing: SimulationTiming = DEFAULT_TIMING, seed: int = 1
) -> list[SimulatedRun]:
    """Simulate the case's restart `trials` times, and return the results."""
    return [
        simulate_restart(case.newest_entries(), case.log_positions(), random.Random(f"{seed} {n}"), timing)
        for n in range(trials)
    ]


def count_outcomes(
    case: RestoreCase, trials: int, timing: SimulationTiming = DEFAULT_TIMING, seed: int = 1
) -> Counter[StartOutcome]:
    return Counter(run.outcome for run in simulate_restarts(case, trials, timing, seed))


def run_for(cluster: SimulatedCluster, seconds: float) -> None:
    """Advance the simulation by `seconds`."""
    deadline = cluster.now + seconds
    cluster.run(until=lambda: cluster.now > deadline)


@st.composite
def raft_histories(draw: st.DrawFn) -> list[Entry]:
    """Generate the entries that a cluster's leaders wrote."""
    # Most entries stay in their term. A step of 1 is a new leader, and 2 a new leader after a failed election.
    term_steps = draw(st.lists(st.sampled_from([0, 0, 0, 0, 1, 2]), min_size=2, max_size=20))
    entries: list[Entry] = []
    term = 1
    for index, term_step in enumerate(term_steps, start=1):
        term += term_step
        is_new_leader = term_step > 0
        data = "" if is_new_leader else f"entry {index}"  # a leader's first entry is empty
        entries.append(Entry(term, data))
    return entries


@st.composite
def prefix_positions(draw: st.DrawFn, entries: list[Entry], length: int) -> LogPosition:
    """Generate the position of a manager that has the first `length` entries. Repeated zeros make 0 the usual draw."""
    last_term = entries[length - 1].term
    uncommitted_entries = draw(st.sampled_from([0, 0, 0, 1, 3]))
    failed_candidacies = draw(st.sampled_from([0, 0, 0, 1, 2]))  # each raises the term without adding an entry
    return LogPosition(
        term=last_term + failed_candidacies,
        last_term=last_term,
        last_index=length,
        commit=max(0, length - uncommitted_entries),
        state_name=f"{length} entries",
    )


@st.composite
def clusters(draw: st.DrawFn) -> tuple[list[Entry], dict[str, LogPosition]]:
    """Generate a history, and up to seven managers whose logs are prefixes of it."""
    entries = draw(raft_histories())
    # Draw from only a few lengths, so that several managers often have the same log.
    lengths = draw(st.lists(st.integers(1, len(entries)), min_size=1, max_size=3))
    logs = {}
    manager_count = draw(st.integers(1, 7))
    for number in range(manager_count):
        length = draw(st.sampled_from(lengths))
        logs[f"manager{number}"] = draw(prefix_positions(entries, length))
    return entries, logs


TIMINGS = st.builds(
    SimulationTiming,
    start_skew_seconds=st.sampled_from([0.01, 0.5, 5.0]),
    network_seconds=st.sampled_from([0.001, 0.05]),
    disk_seconds=st.sampled_from([0.001, 0.05]),
    write_count=st.sampled_from([0, 3, 30]),
)


class TestAgainstTheModel:
    @settings(max_examples=200)
    @given(clusters(), TIMINGS, st.integers(0, 10**6))
    def test_model_allows_every_simulated_outcome(
        self, cluster: tuple[list[Entry], dict[str, LogPosition]], timing: SimulationTiming, seed: int
    ) -> None:
        entries, logs = cluster
        run = simulate_restart(entries, logs, random.Random(seed), timing)
        prediction = predict(logs)
        assert prediction.allows(run.outcome), prediction.reasoning

    def test_logs_can_converge_on_the_backup_if_only_an_empty_entry_was_committed_since(self) -> None:
        """A committed entry cannot be overwritten, which normally keeps a newer log from following a restored leader.

        But every leader starts its term with an empty entry. A restored manager that wins the same term again writes
        an identical entry at the same index, so there is no conflict.
        """
        backed_up_entries = [Entry(1, f"entry {n}") for n in range(14)]
        # Entries 15 and 16 are the empty first entries of the leaders of terms 2 and 3. Entries 17 and 18 have data.
        entries = [*backed_up_entries, Entry(2), Entry(3), Entry(3, "a"), Entry(3, "b")]
        not_restored = LogPosition(term=3, last_term=3, last_index=18, commit=15, state_name=NEWEST)
        old_backup = LogPosition(term=1, last_term=1, last_index=1, commit=1, state_name="oldest")
        recent_backup = LogPosition(term=1, last_term=1, last_index=14, commit=14, state_name=BACKED_UP)
        # The three managers with the old backup can give the one with the recent backup a majority.
        positions = [not_restored, old_backup, old_backup, old_backup, recent_backup]
        logs = {f"manager{number}": log for number, log in enumerate(positions)}
        run = simulate_restart(
            entries,
            logs,
            random.Random(1),
            SimulationTiming(start_skew_seconds=0.5, network_seconds=0.001, disk_seconds=0.001, write_count=0),
        )
        # A restored manager wins term 2, and writes an empty entry 15 that equals the one already committed.
        assert run.outcome == StartOutcome(BACKED_UP, ReplicaFate.ALIKE)
        assert predict(logs).allows(run.outcome)
        # If entry 17, which has data, is committed too, the logs cannot converge on the backed-up state.
        committed_further = LogPosition(term=3, last_term=3, last_index=18, commit=17, state_name=NEWEST)
        assert not predict(logs | {"manager0": committed_further}).allows(run.outcome)

    @pytest.mark.parametrize("backup_length_step", [0, 1])
    @pytest.mark.parametrize("elections", [0, 1, 2])
    @pytest.mark.parametrize(("managers", "restored"), [(3, 1), (3, 2), (4, 3), (5, 2), (5, 3), (5, 4)])
    def test_ideal_conditions_produce_exactly_the_usual_outcomes(
        self, managers: int, restored: int, elections: int, backup_length_step: int
    ) -> None:
        """Each restored manager's backup has `backup_length_step` more entries than the previous one's."""
        case = RestoreCase(managers, restored, elections, backup_length_step=backup_length_step)
        simulated_outcomes = set(count_outcomes(case, trials=40, timing=IDEAL_TIMING))
        assert simulated_outcomes == predict(case.log_positions()).usual_outcomes

    def test_slow_network_produces_an_unusual_outcome(self) -> None:
        """Slow messages let elections overlap, so the model's usual outcomes are not the only ones."""
        slow = SimulationTiming(start_skew_seconds=0.1, network_seconds=0.05, disk_seconds=0.001)
        counts = count_outcomes(
            RestoreCase(managers=3, restored=2, elections=1, failed_elections=1), trials=150, timing=slow
        )
        assert StartOutcome(NEWEST, ReplicaFate.STUCK) in counts


class TestOdds:
    def test_first_candidate_wins_after_one_election(self) -> None:
        """The two restored managers are a majority, so they can elect one of themselves if they are first."""
        runs = simulate_restarts(RestoreCase(managers=3, restored=2), trials=100, timing=IDEAL_TIMING)
        # manager3 is the one that was not restored.
        assert {run.outcome.state_name for run in runs if run.first_candidate == "manager3"} == {NEWEST}
        assert {run.outcome.state_name for run in runs if run.first_candidate != "manager3"} == {BACKED_UP}

    def test_newest_state_wins_a_third_of_trials_with_two_of_three_restored(self) -> None:
        """Each of the three managers is equally likely to be the first candidate, and one has the newest state."""
        counts = count_outcomes(RestoreCase(managers=3, restored=2), trials=600)
        # A third of 600 trials is 200, with a standard deviation of about 12.
        assert counts[StartOutcome(NEWEST, ReplicaFate.ALIKE)] == pytest.approx(200, abs=40)

    def test_newest_state_always_wins_after_two_elections(self) -> None:
        """The manager that was not restored is two terms ahead, and a restored candidate advances by only one.

        The candidate therefore sees a higher term in that manager's reply, and steps down.
        """
        counts = count_outcomes(RestoreCase(managers=3, restored=2, elections=2), trials=100, timing=IDEAL_TIMING)
        assert counts == Counter({StartOutcome(NEWEST, ReplicaFate.ALIKE): 100})

    @pytest.mark.nightly
    def test_newest_state_wins_two_thirds_of_trials_with_uneven_backups(self) -> None:
        """One backup is an entry longer, so the manager with the shorter one gets no vote.

        The backed-up state then wins only if the first candidate has the longer backup, which is one trial in three.
        """
        counts = count_outcomes(RestoreCase(managers=3, restored=2, backup_length_step=1), trials=600)
        assert counts[StartOutcome(NEWEST, ReplicaFate.ALIKE)] == pytest.approx(400, abs=40)  # two thirds of 600

    def test_the_same_seed_gives_the_same_counts(self) -> None:
        case = RestoreCase(managers=5, restored=3)
        counts = count_outcomes(case, trials=20, seed=1)
        assert count_outcomes(case, trials=20, seed=1) == counts
        assert count_outcomes(case, trials=20, seed=2) != counts

    def test_an_election_takes_ten_to_twenty_seconds(self) -> None:
        """Each manager waits a random 10 to 20 s before it stands for election. The trials spread over that range."""
        seconds = [
            run.seconds_to_leader
            for run in simulate_restarts(RestoreCase(managers=3, restored=0), trials=50, timing=IDEAL_TIMING)
        ]
        assert 10 <= min(seconds) < 12
        assert 12 < max(seconds) < 21

    @pytest.mark.parametrize(
        "arguments",
        [
            {"managers": 3, "restored": 4},
            {"managers": 3, "restored": 1, "elections": 0, "failed_elections": 1},
            {"managers": 3, "restored": 2, "backup_length_step": 9},
        ],
        ids=["more restored than exist", "only failed elections", "backups differ too much"],
    )
    def test_impossible_restore_parameters_raise(self, arguments: dict[str, int]) -> None:
        with pytest.raises(ValueError, match=r"cannot|end with"):
            RestoreCase(**arguments)

    def test_log_that_is_not_a_prefix_raises(self) -> None:
        """The only entry is from term 1, but the manager's log claims to end with one from term 2."""
        with pytest.raises(ValueError, match="not the beginning"):
            simulate_restart(
                [Entry(1)],
                {"one": LogPosition(term=2, last_term=2, last_index=1, commit=1, state_name="")},
                random.Random(1),
            )


class TestTime:
    def test_manager_receives_no_messages_before_its_start(self) -> None:
        case = RestoreCase(managers=3, restored=0)
        late = SimulationTiming(start_skew_seconds=300)  # the others start long after the first manager
        cluster = SimulatedCluster.from_logs(case.newest_entries(), case.log_positions(), random.Random(1), late)
        cluster.run(until=lambda: cluster.first_candidate != "")
        run_for(cluster, seconds=5)
        # All start in term 2. A manager that had received the vote request would be in a higher term.
        assert [name for name, each in cluster.replicas.items() if each.term > 2] == [cluster.first_candidate]

    def test_simulation_ends_leaderless_at_its_time_limit(self) -> None:
        case = RestoreCase(managers=1, restored=0)
        too_short = SimulationTiming(timeout_seconds=5)  # an election takes at least 10 s
        run = simulate_restart(case.newest_entries(), case.log_positions(), random.Random(1), too_short)
        assert run.outcome == StartOutcome("", ReplicaFate.LEADERLESS)


class TestFate:
    """`classify_log` gives the `ReplicaFate` of one follower, by comparing its log with the leader's."""

    LEADER_LOG = ReplicatedLog([Entry(1, "a"), Entry(3), Entry(3, "b")], commit_index=3)

    @pytest.mark.parametrize(
        ("entries", "expected"),
        [
            pytest.param([Entry(1, "a"), Entry(3), Entry(3, "b")], ReplicaFate.ALIKE, id="identical"),
            pytest.param(
                [Entry(1, "a"), Entry(3), Entry(3, "other")], ReplicaFate.DIVERGED, id="other content in the same term"
            ),
            pytest.param([Entry(1, "a"), Entry(2), Entry(3, "b")], ReplicaFate.FROZEN, id="entry of another term"),
            pytest.param([Entry(1, "a")], ReplicaFate.FROZEN, id="shorter"),
        ],
    )
    def test_follower_log_is_classified_against_the_leaders(self, entries: list[Entry], expected: ReplicaFate) -> None:
        assert classify_log(self.LEADER_LOG, ReplicatedLog(entries, commit_index=1)) is expected


class TestWhileTheOthersRun:
    """Restore one manager while the other two keep running. The backup has the log's first BACKUP_LENGTH entries.

    These are the cases of `predict_live_restore`. A leader remembers how long each follower's log was, and a follower
    panics when told to commit entries that it no longer has. A new leader has no such memory.
    """

    BACKUP_LENGTH = 20

    def start_cluster(self) -> tuple[SimulatedCluster, str]:
        """Return a settled cluster of three managers, and the name of its leader."""
        case = RestoreCase(managers=3, restored=0)
        cluster = SimulatedCluster.from_logs(
            case.newest_entries(), case.log_positions(), random.Random(3), IDEAL_TIMING
        )
        cluster.run(until=lambda: cluster.leader() != "")
        cluster.settle()
        return cluster, cluster.leader()

    def restore(self, cluster: SimulatedCluster, name: str, length: int) -> None:
        """Keep a manager down for 3 s, so that its leader notices, then restart it with its log cut to `length`."""
        # The simulation treats a manager with a panic message as stopped.
        cluster.panic_messages[name] = "down"
        run_for(cluster, seconds=3)
        del cluster.panic_messages[name]
        all_entries = cluster.replicas[name].log.entries_from()
        restored_log = ReplicatedLog(all_entries[:length], commit_index=length)
        cluster.replicas[name] = Replica(
            name, tuple(cluster.replicas), restored_log, restored_log.last_term, random.Random(1)
        )

    def test_a_restored_follower_panics_at_the_first_heartbeat(self) -> None:
        cluster, leader = self.start_cluster()
        follower = next(name for name in cluster.replicas if name != leader)
        self.restore(cluster, follower, length=self.BACKUP_LENGTH)
        started = cluster.now
        cluster.run(until=lambda: follower in cluster.panic_messages)
        assert f"is out of range [lastIndex({self.BACKUP_LENGTH})]" in cluster.panic_messages[follower]
        assert cluster.now - started < 1.1  # a heartbeat is sent every second

    def test_restored_follower_catches_up_under_a_new_leader(self) -> None:
        """The old leader stops before its next heartbeat, and the new one never knew the follower's longer log."""
        cluster, leader = self.start_cluster()
        follower = next(name for name in cluster.replicas if name != leader)
        self.restore(cluster, follower, length=self.BACKUP_LENGTH)
        # Stop the leader, which the simulation does for any manager with a panic message.
        cluster.panic_messages[leader] = "stopped, before its heartbeat"
        cluster.run(until=lambda: cluster.leader() not in ("", leader))
        cluster.settle()
        assert cluster.leader() not in (leader, follower)  # the follower's short log gets no vote
        assert follower not in cluster.panic_messages
        assert classify_log(cluster.replicas[cluster.leader()].log, cluster.replicas[follower].log) is ReplicaFate.ALIKE

    def test_restored_leader_catches_up_under_a_new_leader(self) -> None:
        """Restoring the leader forces an election, so nobody remembers how long its log was."""
        cluster, leader = self.start_cluster()
        self.restore(cluster, leader, length=self.BACKUP_LENGTH)
        cluster.run(until=lambda: cluster.leader() not in ("", leader))
        cluster.settle()
        leader_log = cluster.replicas[cluster.leader()].log
        assert {classify_log(leader_log, replica.log) for replica in cluster.replicas.values()} == {ReplicaFate.ALIKE}
        assert not cluster.panic_messages
