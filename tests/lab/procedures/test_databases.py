"""Backup procedures for real databases get their expected verdicts. tests/unit/judge replays these drills.

`drill` runs a case on a lab. Its `problem` says how the result differs from the expected one, and is empty on a match.
"""

from dataclasses import replace

import pytest

from nightly.databases.cases import cases
from nightly.sabotage.running import drill
from product.checkout import PROVIDER
from product.database_cases import assert_expected_verdict
from product.database_images import SCRIPTS, require

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")
QUICK_CASES = ("own-sequence-reset", "rows-and-uploads")


@pytest.mark.parametrize("name", QUICK_CASES)
def test_small_drill_gets_its_verdict(name, saves_recordings):
    require("build")
    assert_expected_verdict(name, saves_recordings)


@pytest.mark.nightly
def test_a_database_on_an_nfs_volume_is_restored_on_a_share():
    require("build")
    local = cases()["own-sequence"]
    volume = "pgdata: {driver_opts: {type: nfs, o: addr=nas.invalid, device: ':/export/pg'}}"
    shared = replace(
        local,
        name="own-sequence-on-share",
        change=[*local.change, ["compose.yaml", "pgdata: {}", volume]],
        assumes=[*local.assumes, "stood in for nas.invalid:/export/pg"],
    )
    assert not drill(shared).problem


@pytest.mark.nightly
@pytest.mark.parametrize("name", [name for name, case in cases().items() if name not in QUICK_CASES and not case.needs])
def test_database_case_gets_its_verdict(name, saves_recordings):
    for script in SCRIPTS:
        require(script)
    if cases()[name].of.startswith("servers-"):
        require("build-servers")
    assert_expected_verdict(name, saves_recordings)
