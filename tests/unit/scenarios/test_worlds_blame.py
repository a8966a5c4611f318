"""Inject one fault into a simulated swarm. The scenario must notice it, and refute only the claim that it concerns.

A claim is a statement about Docker, with an id such as D4 (see claims.toml). A scenario tests claims with checks, and
the result of one check is a verdict. `result.outcome_of(claim)` is:

- HELD if the run confirms the claim.
- REFUTED if the fault contradicts the claim.
- UNKNOWN if the fault only broke a precondition of the claim's check, so that the run is no evidence either way.

`run_case(name, fault)` runs one case of a scenario. Names such as "hot" are keys of `DRILLS` or `UNPAIRED`. A fault is
a `Setup`, that is, a function that changes the simulation (`world`):

- `with_deviations(...)` makes the simulated Docker misbehave. `world.deviations` holds the active deviations.
- `with_refusal(pattern, error)` makes the matching Docker commands fail.

A fault is active from the start, unless one of these delays it:

- `inject_after(owner, "function", fault)` waits until that function returns, such as the `backup` of
  `DocumentProcedure`, which is the default cold backup.
- `SetupAtVerdict(text, fault)` waits until just before the check whose description starts with `text`.

`result.record` is the stored result: the scenario's `status`, the `reason` for a failure, and its `verdicts` in order.
The status is separate from the outcomes: a scenario can fail without refuting a claim, and refute one without failing.
A hot copy is a backup taken while Docker runs.
"""

from collections.abc import Callable
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from fakes.clock import FakeClock
from fakes.simulator import wal
from fakes.simulator.deviations import Deviation
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks.claims import combine_setups, with_deviations
from fakes.verdict_checks.drills import DRILLS
from fakes.verdict_checks.extra_setups import SetupAtVerdict, stop_all_containers, with_refusal
from fakes.verdict_checks.runner import ScenarioResult, Setup, no_setup
from fakes.verdict_checks.unpaired import UNPAIRED
from fakes.verdict_checks.verdict_hooks import VerdictHooks
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR
from swarmdrill._internal.members import quorum, upgrade
from swarmdrill._internal.observe import leadership
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import HotBackup
from swarmdrill._internal.scenario_support import archives

RunCase = Callable[..., ScenarioResult]
InjectAfter = Callable[[object, str, Setup], Setup]
# A fault after which tasks no longer answer, so users are not served.
OUTAGE = with_deviations(Deviation.TASKS_ARE_SILENT)

# Claim ids. Known Docker issues, such as moby#34384, are explained where they appear.
NO_CLAIM = ""  # the `claim` of a verdict whose check belongs to none
SWARM_RECOVERS_WITH_ITS_MANAGERS = "A16"  # a swarm that lost its quorum recovers once the managers return
ONLY_THE_BACKUPS_KEY_UNLOCKS = "A10"  # only the unlock key from the time of the backup works
SAME_REPORTED_STATE_IS_STORED = "R2"  # managers that report the same state also store it
LOST_LOG_IS_REPLICATED = "R8"  # a manager that lost its Raft log gets it back
STATE_IS_RESTORED = "D1"  # the state directory holds the swarm's state
HOT_COPY_RESTORES = "D4"  # a copy taken while Docker runs can be restored
HOT_COPY_IS_LESS_PREDICTABLE = "A11"  # it can be restored, but with less predictable results
ONE_MANAGER_IS_NOT_ENOUGH = "D6"  # restoring only one manager has no effect
RESTORE_NEEDS_SAME_VERSION = "E4"  # a restore needs the Docker version of the backup
BACKUP_HAS_KEYS_AND_OBJECTS = "E5"  # a backup has the keys, members, services, networks, configs and secrets
DEMOTED_MANAGER_RETURNS = "R5"  # a manager that was demoted after the backup is a manager again after the restore


def verdict_outcomes(result: ScenarioResult, claim: str) -> list[Outcome]:
    """Return the outcome of each verdict on `claim`, in order. `result.outcome_of` would combine them into one."""
    return [verdict.outcome for verdict in result.record.verdicts if verdict.claim == claim]


@pytest.fixture
def run_case(fake_time: FakeClock, tmp_path: Path) -> RunCase:
    """A function that runs the named scenario case on a simulated swarm with the given fault."""

    def run_with_fault(case_name: str, fault: Setup | SetupAtVerdict) -> ScenarioResult:
        hooks = VerdictHooks()
        setup = fault.begin(hooks) if isinstance(fault, SetupAtVerdict) else fault
        all_cases = {**DRILLS, **UNPAIRED}
        return all_cases[case_name].run(fake_time, tmp_path, setup=setup, hooks=hooks)

    return run_with_fault


@pytest.fixture
def inject_after(monkeypatch: pytest.MonkeyPatch) -> InjectAfter:
    """A function that returns a setup which injects `fault` each time that a function of `owner` returns."""

    def make_setup(owner: object, function_name: str, fault: Setup) -> Setup:
        def patch_function(world: Simulation, cluster: Cluster) -> None:
            real_function = getattr(owner, function_name)

            def call_and_inject(*args: Any, **options: Any) -> Any:
                result = real_function(*args, **options)
                fault(world, cluster)
                return result

            monkeypatch.setattr(owner, function_name, call_and_inject)

        return patch_function

    return make_setup


@pytest.mark.parametrize("case_name", ["beyond compose", "changed services", "allocation"])
def test_a_restored_state_that_cannot_be_read_refutes_the_restore(
    case_name: str, run_case: RunCase, inject_after: InjectAfter
) -> None:
    """The join tokens are part of the state, and after the restore the command that reads them fails."""
    unreadable_tokens = with_refusal("swarm join-token .*")
    result = run_case(case_name, inject_after(DocumentProcedure, "restore", unreadable_tokens))
    assert result.outcome_of(STATE_IS_RESTORED) is Outcome.REFUTED, str(result)


def test_one_bad_hot_copy_fails_the_scenario_and_leaves_its_claims_unknown(
    run_case: RunCase, inject_after: InjectAfter
) -> None:
    """The first two copies are good and later ones are not, which neither confirms nor refutes the two claims."""
    backup_numbers = count(1)

    def spoil_backups_after_the_second(world: Simulation, _: Cluster) -> None:
        if next(backup_numbers) == 2:  # called after each backup, so this affects the third and later ones
            world.deviations.add(Deviation.COPIES_LACK_OBJECTS)

    result = run_case("hot", inject_after(HotBackup, "backup", spoil_backups_after_the_second))
    assert "every hot copy restores" in result.record.reason
    assert result.outcome_of(HOT_COPY_RESTORES) == Outcome.UNKNOWN
    assert result.outcome_of(HOT_COPY_IS_LESS_PREDICTABLE) == Outcome.UNKNOWN


@pytest.mark.parametrize(("action", "outcome"), [("backup", Outcome.UNKNOWN), ("restore", Outcome.REFUTED)])
def test_hot_copies_must_serve_users(
    action: str, outcome: Outcome, run_case: RunCase, inject_after: InjectAfter
) -> None:
    """An outage after the restore refutes the claim. One that began with the backup says nothing about the restore."""
    result = run_case("hot", inject_after(HotBackup, action, OUTAGE))
    assert result.outcome_of(HOT_COPY_RESTORES) is outcome


def test_manager_that_only_forwards_requests_is_not_up_to_date(run_case: RunCase, inject_after: InjectAfter) -> None:
    """A manager that lost its log answers again, but only by forwarding to the leader: it never gets the log back."""
    # Normally this manager cannot rejoin at all. This deviation makes the leader ask what it has, and take it back.
    allow_rejoining = with_deviations(Deviation.LEADERS_FORGET)
    stop_replication = inject_after(quorum, "wait_can_manage", with_deviations(Deviation.FOLLOWERS_GET_NOTHING))
    result = run_case("lost log", combine_setups(allow_rejoining, stop_replication))
    assert result.outcome_of(LOST_LOG_IS_REPLICATED) is Outcome.REFUTED, str(result)


def test_unrelated_force_new_cluster_error_does_not_confirm_the_issue(run_case: RunCase) -> None:
    """moby#34384: after the leader's demotion, nobody is elected and `--force-new-cluster` fails as a result.

    Here both symptoms occur, but the command fails with an error that has nothing to do with the election.
    """
    no_election = with_deviations(Deviation.NOBODY_FOLLOWS)
    unrelated_error = with_refusal("swarm init .*", "address already in use")
    result = run_case("demoted leader", combine_setups(no_election, unrelated_error))
    assert result.outcome_of("moby#34384") == Outcome.UNKNOWN
    assert result.record.status == "failed"


@pytest.mark.parametrize(
    ("case_name", "claim"),
    [
        ("served", STATE_IS_RESTORED),
        ("new tokens", BACKUP_HAS_KEYS_AND_OBJECTS),
        ("other version", RESTORE_NEEDS_SAME_VERSION),
        ("demoted", DEMOTED_MANAGER_RETURNS),
    ],
)
def test_outage_caused_by_the_backup_leaves_the_restore_claim_unknown(
    case_name: str, claim: str, run_case: RunCase, inject_after: InjectAfter
) -> None:
    """The swarm is already broken before the restore, so the run says nothing about a claim on restores."""
    outage_without_election = with_deviations(Deviation.TASKS_ARE_SILENT, Deviation.NOBODY_FOLLOWS)
    result = run_case(case_name, inject_after(DocumentProcedure, "backup", outage_without_election))
    assert "after the backup: users are not served" in result.record.reason
    assert result.outcome_of(claim) is Outcome.UNKNOWN


@pytest.mark.parametrize(
    # The outage begins at the check whose description starts with `check`.
    ("case_name", "check", "refuted_claim"),
    [
        ("new tokens", "the backup's join tokens", NO_CLAIM),
        ("new root since", "the worker leaves and joins", NO_CLAIM),
        ("new addresses", "the managers cannot reach", NO_CLAIM),
        ("minority", "once the managers return", SWARM_RECOVERS_WITH_ITS_MANAGERS),
    ],
)
def test_swarm_that_serves_no_users_has_not_recovered(
    case_name: str, check: str, refuted_claim: str, run_case: RunCase
) -> None:
    """These checks concern recovery, so an outage refutes them, whether or not they belong to a claim."""
    record = run_case(case_name, SetupAtVerdict(check, OUTAGE)).record
    assert "not served" in record.reason
    assert record.verdicts[-1].claim == refuted_claim
    assert record.verdicts[-1].outcome == Outcome.REFUTED


@pytest.mark.parametrize(
    ("case_name", "check", "claim"),
    [
        ("restore one", "restoring every manager", ONE_MANAGER_IS_NOT_ENOUGH),
        ("nested copy", "with the directory deleted first", "D5"),  # the state directory must be deleted first
        ("new tokens", "the backup's join tokens", BACKUP_HAS_KEYS_AND_OBJECTS),
        ("demoted", "{member} is a manager again", DEMOTED_MANAGER_RETURNS),
        ("beyond compose", "the manually created service", "D2"),  # state outside Compose files needs a backup
    ],
)
def test_outage_fails_the_scenario_but_refutes_no_unrelated_claim(
    case_name: str, check: str, claim: str, run_case: RunCase
) -> None:
    """Serving users is only a precondition of these checks, so an outage is no evidence about their claims.

    The outage begins at the check whose description starts with `check`.
    """
    result = run_case(case_name, SetupAtVerdict(check, OUTAGE))
    assert "not served" in result.record.reason
    assert result.record.status == "failed"
    assert result.outcome_of(claim) == Outcome.UNKNOWN


@pytest.mark.parametrize(
    ("case_name", "command", "claim"),
    [
        ("large state", "node promote .*", "swarmkit#3113"),  # no manager can join a swarm with a large state
        ("two promoted", "node promote .*", "swarmkit#2196"),  # of two promoted workers, one stays unreachable
        ("promoted", "node promote .*", "moby#34160"),  # a worker that was rolled back cannot be promoted
        ("other machine", "swarm join --.*", "E3"),  # no manager can join after a restore at another address
    ],
)
def test_command_that_never_ran_leaves_the_claim_unknown(
    case_name: str, command: str, claim: str, run_case: RunCase
) -> None:
    """Each claim concerns the effect of `command`, which times out here."""
    result = run_case(
        case_name, with_refusal(command, "rpc error: code = DeadlineExceeded desc = context deadline exceeded")
    )
    assert verdict_outcomes(result, claim) == [Outcome.UNKNOWN], str(result)


def test_hot_copies_with_one_undecided_entry_do_not_confirm_less_predictable_results(
    run_case: RunCase, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A Raft entry is undecided if its survival depends on who wins the election after the restore.

    A cold backup can also leave one such entry, so these hot copies are no less predictable than cold ones.
    """
    monkeypatch.setattr(leadership, "count_undecided_entries", lambda _: 1)
    result = run_case("hot", no_setup)
    assert result.outcome_of(HOT_COPY_RESTORES) is Outcome.HELD
    assert result.outcome_of(HOT_COPY_IS_LESS_PREDICTABLE) is Outcome.UNKNOWN
    assert result.record.status == "passed"


def test_a_swarm_from_an_archive_must_serve_users(run_case: RunCase, inject_after: InjectAfter) -> None:
    """The outage begins once the scenario has unpacked the backup's archive."""
    result = run_case("same paths", inject_after(archives, "unpack", OUTAGE))
    assert "not served" in result.record.reason


def test_stale_manager_after_restoring_all_refutes_only_the_same_stored_state_claim(run_case: RunCase) -> None:
    """Once every manager is restored, the followers get the new leader's log, but none of its later entries."""
    result = run_case(
        "restore one", SetupAtVerdict("restoring every manager", with_deviations(Deviation.FOLLOWERS_CATCH_UP_ONCE))
    )
    assert result.outcome_of(ONE_MANAGER_IS_NOT_ENOUGH) is Outcome.HELD, str(result)
    assert result.outcome_of(SAME_REPORTED_STATE_IS_STORED) is Outcome.REFUTED, str(result)
    assert result.record.status == "passed", str(result)


def test_a_locked_swarm_must_serve_users_after_the_backup(run_case: RunCase, inject_after: InjectAfter) -> None:
    result = run_case("locked restore", inject_after(DocumentProcedure, "backup", OUTAGE))
    assert "after the backup: users are not served" in result.record.reason
    assert result.outcome_of(ONLY_THE_BACKUPS_KEY_UNLOCKS) is Outcome.UNKNOWN


def test_locked_swarm_is_repaired_after_both_unlocks(run_case: RunCase) -> None:
    """The scenario unlocks twice. Each unlock detaches the engine's networking (moby#34864), which confirms the bug."""
    result = run_case("locked restore", with_deviations(Deviation.UNLOCK_DETACHES))
    assert result.record.status == "passed", result.record.reason
    assert verdict_outcomes(result, "moby#34864") == [Outcome.HELD, Outcome.HELD]


@pytest.mark.parametrize("case_name", ["workers restarted", "managers in turn"])
def test_alternative_restart_orders_report_unserved_users(
    case_name: str, run_case: RunCase, inject_after: InjectAfter
) -> None:
    result = run_case(case_name, inject_after(DocumentProcedure, "replace_state_directories", OUTAGE))
    assert "after the restore: users are not served" in result.record.reason


def test_empty_task_database_scenario_fails_if_tasks_never_start(run_case: RunCase) -> None:
    tasks_never_start = combine_setups(stop_all_containers, with_deviations(Deviation.TASKS_NEVER_START))
    record = run_case("empty tasks", SetupAtVerdict("with an empty database", tasks_never_start)).record
    assert record.status == "failed"
    assert record.verdicts[-1].outcome == Outcome.REFUTED


def test_version_claim_is_unknown_if_the_restore_is_never_reached(run_case: RunCase, inject_after: InjectAfter) -> None:
    """The scenario fails right after it changes the Docker version, so it never reaches the restore."""

    def fail_without_leader(_: Simulation, __: Cluster) -> None:
        raise ConditionNotMet(message("no leader"))

    result = run_case("other version", inject_after(upgrade, "change_engine", fail_without_leader))
    assert verdict_outcomes(result, RESTORE_NEEDS_SAME_VERSION) == [Outcome.UNKNOWN]
    assert result.record.status == "failed"


def test_wal_file_lock_error_leaves_the_log_repair_claim_unknown(
    run_case: RunCase, monkeypatch: pytest.MonkeyPatch
) -> None:
    """swarmkit#2959 claims that a manager with a truncated Raft log (WAL) fails to start with an irreparable WAL error.

    Here the manager fails to start with an unrelated error, which does not confirm the claim.
    """

    def disable_log_repair(world: Simulation, _: Cluster) -> None:
        world.deviations.remove(Deviation.LOGS_ARE_MENDED)  # the case starts with this deviation

    # `CUT_OFF` is the simulated engine's error for a truncated log.
    monkeypatch.setattr(wal, "CUT_OFF", "failed to open WAL: fileutil: file already locked")
    result = run_case("log mended", disable_log_repair)
    assert result.outcome_of("swarmkit#2959") == Outcome.UNKNOWN, str(result)
    assert result.record.status == "failed", str(result)
    assert "already locked" in result.record.reason


def test_failed_join_leaves_the_duplicate_node_claim_unknown(run_case: RunCase) -> None:
    """moby#30059 claims that a node which leaves and joins again is listed twice. Here it never joins."""
    result = run_case("reinstalled", with_refusal("swarm join --advertise-addr .*", JOIN_TIMEOUT_ERROR))
    assert result.outcome_of("moby#30059") is Outcome.UNKNOWN, str(result)
