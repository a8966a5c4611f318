"""Upgrades after they were drilled, as a test says."""

from typing import Any

from swarmdrill.base.messages import UNSAID, said
from swarmdrill.upgrade.decision import RunMetadata, decide, outcome
from swarmdrill.upgrade.moves import Move, Roster
from swarmdrill.upgrade.outcome import Requests, RollbackMethod, RollbackResult, UpgradeOutcome, UpgradeStep
from swarmdrill.upgrade.preflight.checks import Check, CheckResult
from swarmdrill.upgrade.request import UpgradeRequest
from swarmdrill.upgrade.run import UpgradeRun

VERSIONS, MOVES = ("26.1.5", "28.5.2"), (Move(("leader",)),)
REQUESTS = Requests(900, 12, {"http://{node}/": 0.4}, 0.002, 0.003, 0.02)


def step(**changed: Any) -> UpgradeStep:
    """A step that went well, but for what a test changes."""
    said_ = {"seconds": 14.0, "leaderless": None, "problem": "", "unmanaged": 0.0, "requests": REQUESTS}
    return UpgradeStep(["manager2"], "28.5.2", **{**said_, **changed})


def done(**changed: Any) -> UpgradeRun:
    """An upgrade that went well, but for what a test changes."""
    request = changed.pop("request", UpgradeRequest(VERSIONS, MOVES))
    found = {
        "checks": [Check("quorum", CheckResult.PASSING, said("3 managers"))],
        "steps": [step()],
        "requests": REQUESTS,
        "way_back": [
            RollbackResult(RollbackMethod.ENGINES, 1, False, "refused"),
            RollbackResult(RollbackMethod.BACKUP, 1, True, ""),
        ],
        "limit": 60.0,
        "compared": True,
    }
    return UpgradeRun(request, **{"roster": Roster(1, 0), **found, **changed})


def decided(upgrade: UpgradeRun, broke: str = "") -> UpgradeOutcome:
    """What is stored of it."""
    around = RunMetadata({"provider": "docker"}, "swarmdrill upgrade", 200)
    return outcome(upgrade, decide(upgrade, said(broke) if broke else UNSAID), around)
