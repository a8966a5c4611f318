"""Tests for rating a repair as solved, healing or wrong, and for saving challenge state. "Healing" means that a problem
may clear up by itself.
"""

from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.observe.state import ClusterState, SwarmObject
from swarmdrill._internal.training.challenge_state import ChallengeState, has_challenge, load_challenge_state
from swarmdrill._internal.training.check_result import HEALING_SECONDS, RepairCheckResult, RepairFinding, RepairStatus

TOO_LONG = HEALING_SECONDS + 1
TRANSIENT = RepairFinding(
    "manager1", message("the leader gets no heartbeat from it"), message("it gets no task"), is_transient=True
)
PERMANENT = RepairFinding("manager1", message("Docker is not running"), message("it has no vote"))


@pytest.mark.parametrize(
    ("findings", "min_uptime_seconds", "transient_seconds", "expected"),
    [
        ((), 0, 0, RepairStatus.SOLVED),
        ((TRANSIENT,), 5, TOO_LONG, RepairStatus.HEALING),
        ((TRANSIENT,), TOO_LONG, 5, RepairStatus.HEALING),
        ((TRANSIENT,), TOO_LONG, TOO_LONG, RepairStatus.WRONG),
        ((PERMANENT,), 5, 5, RepairStatus.WRONG),
        ((TRANSIENT, PERMANENT), 5, 5, RepairStatus.WRONG),
    ],
    ids=[
        "no findings",
        "engine just started",
        "finding just appeared",
        "finding lasts",
        "permanent",
        "transient and permanent",
    ],
)
def test_only_transient_findings_count_as_healing_and_only_for_a_while(
    findings: tuple[RepairFinding, ...], min_uptime_seconds: int, transient_seconds: float, expected: RepairStatus
) -> None:
    """A transient finding is wrong only once both it and the most recently started engine exceed `HEALING_SECONDS`."""
    assert RepairCheckResult(findings, min_uptime_seconds).repair_status(transient_seconds) is expected


def test_challenge_state_is_saved_and_reloaded(tmp_path: Path) -> None:
    lab = Lab(tmp_path)
    with pytest.raises(UsageProblem, match="no challenge has been started"):
        load_challenge_state(lab)
    swarm_state = ClusterState((SwarmObject("service", "web", "abc", {"Spec": {"Name": "web"}}),))
    challenge_state = (
        ChallengeState.create("missing-manager", 100.0, swarm_state)
        .with_one_more_hint()
        .with_step_done(3)
        .after_check(120.0, ("it heals",))
    )
    challenge_state.save(lab)
    assert has_challenge(lab)
    assert load_challenge_state(lab) == challenge_state
    assert load_challenge_state(lab).healthy_state == swarm_state


def test_healing_timer_restarts_when_the_findings_change() -> None:
    """`after_check` takes a time and the transient findings. `passing_since` is when those first appeared."""
    started = ChallengeState.create("missing-manager", 100.0, ClusterState(()))
    down, isolated = ("manager3 is down",), ("manager1 cannot see manager3",)
    first_seen = started.after_check(110, down)
    unchanged = first_seen.after_check(120, down)
    assert unchanged.passing_since == 110
    reappeared = first_seen.after_check(120, ()).after_check(130, down)
    assert reappeared.passing_since == 130
    changed = first_seen.after_check(120, isolated)
    assert changed.passing_since == 120


def test_invalid_state_file_is_named_in_the_error(tmp_path: Path) -> None:
    (tmp_path / "challenge.json").write_text("{}")
    with pytest.raises(UsageProblem, match=r"challenge\.json: "):
        load_challenge_state(Lab(tmp_path))


def test_state_file_is_replaced_atomically(tmp_path: Path) -> None:
    """The two states differ only in their name. `at` is the start time, and `held` the healthy swarm's objects."""
    ChallengeState("old", at=1, held=()).save(Lab(tmp_path))
    with (tmp_path / "challenge.json").open("rb") as reader:
        ChallengeState("new", at=1, held=()).save(Lab(tmp_path))
        # A reader that opened the file earlier still gets the complete old version.
        assert b'"old"' in reader.read()
