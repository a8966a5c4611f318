"""Every upgrade and downgrade between the supported versions reaches a decision. A NO-GO is a finding about Docker."""

import time

import pytest

from nightly.upgrades import page, plans, record
from nightly.upgrades.running import WORK, drill
from product.checkout import PROVIDER
from product.upgrade_replays import find_rehearsals
from swarmdrill._internal.commands.upgrade.outcome import Decision
from swarmdrill._internal.lab.machines.build.releases import builtin_releases

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
VERSIONS = [*builtin_releases()]
PLANS = [*plans.plan_bug_drills(VERSIONS), *plans.plan_standard_drills(VERSIONS, len(plans.ORDERS))]


@pytest.mark.parametrize("plan", PLANS, ids=lambda plan: f"{plan.before} to {plan.after}, {plan.variant}")
def test_pair_reaches_a_decision(plan, publish, product):
    started = time.time()
    result = drill(plan)
    product.rehearsals += find_rehearsals(WORK / f"{plan.before}-{plan.after}", since=started)
    publish(lambda: page.write(record.append_records([result])))
    assert result.verdict is not Decision.UNKNOWN, result.reasons
