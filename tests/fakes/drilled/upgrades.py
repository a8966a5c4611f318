"""Build the results of upgrade rehearsals for tests."""

from dataclasses import replace
from typing import Any

from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.upgrade.conclusion import RunMetadata, build_outcome
from swarmdrill._internal.commands.upgrade.decision import decide
from swarmdrill._internal.commands.upgrade.job import (
    ComparisonResult,
    Ending,
    LabSpeed,
    LoadResult,
    UpgradeNotes,
    UpgradePlan,
    UpgradeResults,
)
from swarmdrill._internal.commands.upgrade.move_plan import Move, SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import (
    Requests,
    RollbackMethod,
    RollbackResult,
    UpgradeOutcome,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.policy import STRICT

VERSIONS, MOVES = ("26.1.5", "28.5.2"), (Move(("leader",)),)
REQUESTS = Requests(900, 12, {"http://{node}/": 0.4}, 0.002, 0.003, 0.02)


def step(**changed: Any) -> UpgradeStep:
    """Return a successful step, with the given fields changed."""
    defaults = {"seconds": 14.0, "leaderless": None, "problem": "", "unmanaged": 0.0, "requests": REQUESTS}
    return UpgradeStep(["manager2"], "28.5.2", **{**defaults, **changed})


def successful_upgrade(**changed: Any) -> UpgradeResults:
    """Return the results of a successful upgrade, with the given values changed."""
    take = changed.pop
    rollbacks = [
        RollbackResult(RollbackMethod.ENGINES, 1, False, "refused"),
        RollbackResult(RollbackMethod.BACKUP, 1, True, ""),
    ]
    results = UpgradeResults(
        UpgradePlan(take("request", UpgradeRequest(VERSIONS, MOVES)), take("roster", SwarmSize(1, 0))),
        LabSpeed(take("pace", 1.0), take("limit", 60.0)),
        take("checks", [Check("quorum", CheckResult.PASSING, message("3 managers"))]),
        take("steps", [step()]),
        LoadResult(take("requests", REQUESTS), take("silent", ())),
        take("changes", []),
        ComparisonResult(take("compared", True), take("crowded", ())),
        take("way_back", rollbacks),
        take("interruptions", []),
        UpgradeNotes(take("untried", []), take("docker", []), take("missing_images", [])),
        Ending(early_end_reason=take("cut_short", NO_MESSAGE)),
    )
    assert not changed, f"unknown values: {changed}"
    return results


def decide_outcome(upgrade: UpgradeResults, lab_failure: str = "") -> UpgradeOutcome:
    """Return the content of upgrade.json for these results."""
    metadata = RunMetadata({"provider": "docker"}, "swarmdrill upgrade", 200)
    if lab_failure:
        upgrade = replace(upgrade, ending=Ending(lab_failure=message(lab_failure)))
    return build_outcome(upgrade, decide(upgrade, STRICT), metadata)
