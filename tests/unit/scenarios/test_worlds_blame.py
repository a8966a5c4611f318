"""Inject one fault into a simulated swarm. The scenario must notice the fault, and refute only the claim (statement
about Docker) that the fault concerns.

Strings such as "hot" name scenario cases in `DRILLS` or `UNPAIRED`; ids such as D4 are in claims.toml. `says` returns a
claim's reported outcome. `SetupAtVerdict` injects its fault at the verdict whose expectation starts with that text.
A `Deviation` is a way in which the simulated Docker misbehaves; `world.lies` holds the active ones.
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
from swarmdrill._internal.procedures import archives
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.rolling import HotBackup

Run = Callable[..., ScenarioResult]
After = Callable[[object, str, Setup], Setup]
# A fault after which tasks no longer answer, so users are not served.
SILENT = with_deviations(Deviation.TASKS_ARE_SILENT)


@pytest.fixture
def run(fake_time: FakeClock, tmp_path: Path) -> Run:
    """A function that runs the named scenario case on a simulated swarm with the given fault."""

    def drilled(name: str, world: Setup | SetupAtVerdict) -> ScenarioResult:
        watch = VerdictHooks()
        before = world.begin(watch) if isinstance(world, SetupAtVerdict) else world
        return {**DRILLS, **UNPAIRED}[name].run(fake_time, tmp_path, before=before, watch=watch)

    return drilled


@pytest.fixture
def after(monkeypatch: pytest.MonkeyPatch) -> After:
    """`after(owner, name, fault)` returns a set-up that applies the fault each time that `owner.name()` returns."""

    def world_of(owner: object, name: str, happens: Setup) -> Setup:
        def begin(world: Simulation, cluster: Cluster) -> None:
            real = getattr(owner, name)

            def then(*args: Any, **options: Any) -> Any:
                result = real(*args, **options)
                happens(world, cluster)
                return result

            monkeypatch.setattr(owner, name, then)

        return begin

    return world_of


@pytest.mark.parametrize("drill", ["beyond compose", "changed services", "allocation"])
def test_a_restored_state_that_cannot_be_read_refutes_the_restore(drill: str, run: Run, after: After) -> None:
    drilled = run(drill, after(DocumentProcedure, "restore", with_refusal("swarm join-token .*")))
    assert drilled.says("D1") is Outcome.REFUTED, str(drilled)


def test_one_bad_hot_copy_fails_the_scenario_and_leaves_its_claims_unknown(run: Run, after: After) -> None:
    copies = count(1)

    def spoil_the_third(world: Simulation, _: Cluster) -> None:
        if next(copies) == 2:
            world.lies.add(Deviation.COPIES_LACK_OBJECTS)

    drilled = run("hot", after(HotBackup, "backup", spoil_the_third))
    assert "every hot copy restores" in drilled.record.reason
    assert (drilled.says("D4"), drilled.says("A11")) == (Outcome.UNKNOWN, Outcome.UNKNOWN)


@pytest.mark.parametrize(("action", "outcome"), [("backup", Outcome.UNKNOWN), ("restore", Outcome.REFUTED)])
def test_hot_copies_must_serve_users(action: str, outcome: Outcome, run: Run, after: After) -> None:
    assert run("hot", after(HotBackup, action, SILENT)).says("D4") is outcome


def test_manager_that_only_forwards_requests_is_not_up_to_date(run: Run, after: After) -> None:
    freeze_followers = after(quorum, "wait_can_manage", with_deviations(Deviation.FOLLOWERS_GET_NOTHING))
    drilled = run("lost log", combine_setups(with_deviations(Deviation.LEADERS_FORGET), freeze_followers))
    assert drilled.says("R8") is Outcome.REFUTED, str(drilled)


def test_unrelated_force_new_cluster_error_does_not_confirm_the_issue(run: Run) -> None:
    drilled = run(
        "demoted leader",
        combine_setups(
            with_deviations(Deviation.NOBODY_FOLLOWS), with_refusal("swarm init .*", "address already in use")
        ),
    )
    assert (drilled.says("moby#34384"), drilled.record.status) == (Outcome.UNKNOWN, "failed")


@pytest.mark.parametrize(
    ("drill", "claim"), [("served", "D1"), ("new tokens", "E5"), ("other version", "E4"), ("demoted", "R5")]
)
def test_outage_caused_by_the_backup_leaves_the_restore_claim_unknown(
    drill: str, claim: str, run: Run, after: After
) -> None:
    drilled = run(
        drill, after(DocumentProcedure, "backup", with_deviations(Deviation.TASKS_ARE_SILENT, Deviation.NOBODY_FOLLOWS))
    )
    assert "after the backup: users are not served" in drilled.record.reason
    assert drilled.says(claim) is Outcome.UNKNOWN


@pytest.mark.parametrize(
    # `at` is the verdict at which the outage begins. `refuted` is the claim that it refutes; "" if it concerns none.
    ("drill", "at", "refuted"),
    [
        ("new tokens", "the backup's join tokens", ""),
        ("new root since", "the worker leaves and joins", ""),
        ("new addresses", "the managers cannot reach", ""),
        ("minority", "once the managers return", "A16"),
    ],
)
def test_swarm_that_serves_no_users_has_not_recovered(drill: str, at: str, refuted: str, run: Run) -> None:
    record = run(drill, SetupAtVerdict(at, SILENT)).record
    assert "not served" in record.reason
    assert (record.verdicts[-1].claim, record.verdicts[-1].outcome) == (refuted, Outcome.REFUTED)


@pytest.mark.parametrize(
    ("drill", "at", "claim"),
    [
        ("restore one", "restoring every manager", "D6"),
        ("nested copy", "with the directory deleted first", "D5"),
        ("new tokens", "the backup's join tokens", "E5"),
        ("demoted", "{member} is a manager again", "R5"),
        ("beyond compose", "the manually created service", "D2"),
    ],
)
def test_outage_fails_the_scenario_but_refutes_no_unrelated_claim(drill: str, at: str, claim: str, run: Run) -> None:
    drilled = run(drill, SetupAtVerdict(at, SILENT))
    assert "not served" in drilled.record.reason
    assert (drilled.record.status, drilled.says(claim)) == ("failed", Outcome.UNKNOWN)


@pytest.mark.parametrize(
    ("drill", "command", "claim"),
    [
        ("large state", "node promote .*", "swarmkit#3113"),
        ("two promoted", "node promote .*", "swarmkit#2196"),
        ("promoted", "node promote .*", "moby#34160"),
        ("other machine", "swarm join --.*", "E3"),
    ],
)
def test_command_that_never_ran_leaves_the_claim_unknown(drill: str, command: str, claim: str, run: Run) -> None:
    drilled = run(drill, with_refusal(command, "rpc error: code = DeadlineExceeded desc = context deadline exceeded"))
    assert [each.outcome for each in drilled.record.verdicts if each.claim == claim] == [Outcome.UNKNOWN], str(drilled)


def test_live_backups_that_happen_to_agree_leave_the_claim_unknown(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leadership, "count_undecided_entries", lambda _: 1)
    drilled = run("hot", no_setup)
    assert (drilled.says("D4"), drilled.says("A11"), drilled.record.status) == (Outcome.HELD, Outcome.UNKNOWN, "passed")


def test_a_swarm_from_an_archive_must_serve_users(run: Run, after: After) -> None:
    assert "not served" in run("same paths", after(archives, "unpack", SILENT)).record.reason


def test_stale_manager_after_restoring_all_refutes_only_the_same_stored_state_claim(run: Run) -> None:
    drilled = run(
        "restore one", SetupAtVerdict("restoring every manager", with_deviations(Deviation.FOLLOWERS_CATCH_UP_ONCE))
    )
    found = (drilled.says("D6"), drilled.says("R2"), drilled.record.status)
    assert found == (Outcome.HELD, Outcome.REFUTED, "passed"), str(drilled)


def test_a_locked_swarm_must_serve_users_after_the_backup(run: Run, after: After) -> None:
    drilled = run("locked restore", after(DocumentProcedure, "backup", SILENT))
    assert "after the backup: users are not served" in drilled.record.reason
    assert drilled.says("A10") is Outcome.UNKNOWN


def test_locked_swarm_is_repaired_after_both_unlocks(run: Run) -> None:
    record = run("locked restore", with_deviations(Deviation.UNLOCK_DETACHES)).record
    assert record.status == "passed", record.reason
    assert [each.outcome for each in record.verdicts if each.claim == "moby#34864"] == [Outcome.HELD] * 2


@pytest.mark.parametrize("drill", ["workers restarted", "managers in turn"])
def test_alternative_restart_orders_report_unserved_users(drill: str, run: Run, after: After) -> None:
    assert (
        "after the restore: users are not served"
        in run(drill, after(DocumentProcedure, "put_back", SILENT)).record.reason
    )


def test_empty_task_database_scenario_fails_if_tasks_never_start(run: Run) -> None:
    record = run(
        "empty tasks",
        SetupAtVerdict(
            "with an empty database", combine_setups(stop_all_containers, with_deviations(Deviation.TASKS_NEVER_START))
        ),
    ).record
    assert (record.status, record.verdicts[-1].outcome) == ("failed", Outcome.REFUTED)


def test_version_claim_is_unknown_if_the_stack_was_never_removed(run: Run, after: After) -> None:
    def fails(_: Simulation, __: Cluster) -> None:
        raise ConditionNotMet(message("no leader"))

    record = run("other version", after(upgrade, "change_engine", fails)).record
    assert [each.outcome for each in record.verdicts if each.claim == "E4"] == [Outcome.UNKNOWN]
    assert record.status == "failed"


def test_wal_file_lock_error_leaves_the_log_repair_claim_unknown(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(wal, "CUT_OFF", "failed to open WAL: fileutil: file already locked")
    drilled = run("log mended", lambda world, _: world.lies.remove(Deviation.LOGS_ARE_MENDED))
    assert (drilled.says("swarmkit#2959"), drilled.record.status) == (Outcome.UNKNOWN, "failed"), str(drilled)
    assert "already locked" in drilled.record.reason


def test_failed_join_leaves_the_duplicate_node_claim_unknown(run: Run) -> None:
    drilled = run("reinstalled", with_refusal("swarm join --advertise-addr .*", JOIN_TIMEOUT_ERROR))
    assert drilled.says("moby#30059") is Outcome.UNKNOWN, str(drilled)
