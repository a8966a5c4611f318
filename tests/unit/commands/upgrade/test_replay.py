"""Judge again an upgrade of two VMs, in which ingress was dead on the manager while the versions were mixed.

The drill is tools/nightly/databases/drills/load-balanced/upgrade.yaml.
"""

import gzip
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.upgrades import successful_upgrade
from swarmdrill._internal.commands.upgrade.decision import decide
from swarmdrill._internal.commands.upgrade.move_plan import Move, SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import UPGRADE_ADAPTER, Decision
from swarmdrill._internal.commands.upgrade.report import answer, page
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.policy import STRICT
from swarmdrill._internal.judge.recording import read_recordings

MIXED, UPGRADED = "manager1 to 28.5.2", "worker1 to 28.5.2"


def read(name):
    return gzip.decompress((Path(__file__).parent / "recorded/mixed-ingress" / f"{name}.json.gz").read_bytes())


@pytest.fixture(scope="module")
def checkpoints():
    (recording,) = read_recordings(read("observations"))
    return recording.checkpoints


def replay(checkpoints, *stages):
    """Decide on the stored measurements. Each step's failures come only from the observation of its stage."""
    stored = UPGRADE_ADAPTER.validate_json(read("upgrade"))
    results = successful_upgrade(
        request=UpgradeRequest(tuple(stored.versions), (Move(("leader",)), Move(("worker1",)))),
        roster=SwarmSize(1, 1),
        steps=[replace(each, failures={}, serving="") for each in stored.steps],
        requests=stored.requests,
        way_back=stored.way_back,
    )
    by_stage = {each.stage: each for each in checkpoints}
    results.notes.step_failures = {number: by_stage[stage].assess().failures for number, stage in enumerate(stages, 1)}
    return decide(results, STRICT)


def test_only_the_mixed_versions_fail(checkpoints):
    assert [each.stage for each in checkpoints if each.assess().problems] == [MIXED]


def test_no_go_names_the_step_the_port_and_the_node(checkpoints):
    decision = replay(checkpoints, MIXED, UPGRADED)
    cause, probe = decision.reasons
    assert decision.verdict is Decision.NO_GO
    assert cause.startswith(f"{MIXED}: Traffic fails on network ingress: port 8080 of app_web on manager1 ")
    assert decision.consequences == (probe,)


def test_same_upgrade_with_working_ingress_is_a_go(checkpoints):
    assert replay(checkpoints, UPGRADED, UPGRADED).verdict is Decision.GO


def test_summary_says_when_the_failure_ended():
    stored = UPGRADE_ADAPTER.validate_json(read("upgrade"))
    assert f"passed again after step 2 ({UPGRADED})" in page.with_details(stored, Path()).format()


def test_no_recovery_is_claimed_unless_it_was_seen():
    stored = UPGRADE_ADAPTER.validate_json(read("upgrade"))
    failed, passed = stored.steps
    for steps in ([passed, passed], [passed, failed], [replace(passed, ingress="not joined"), passed]):
        assert not answer.describe_recovery(replace(stored, steps=steps))
    assert not answer.describe_recovery(replace(stored, compared=False))
    assert not answer.describe_recovery(replace(stored, changes=["a secret is lost"]))
    assert not answer.describe_recovery(replace(stored, not_checked=[{"what": "the VIP of app_db", "why": "no port"}]))
