"""On VMs, which have IPVS and NFS, a drill notices a dead VIP or ingress port, and files that root cannot read."""

import json

import pytest

from nightly.databases.cases import cases
from product.checkout import PROVIDER
from product.database_cases import assert_expected_verdict
from product.database_images import require

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "libvirt", reason="needs virtual machines")]


@pytest.mark.parametrize("name", [name for name, case in cases().items() if case.needs])
def test_drill_gets_its_verdict(name, saves_recordings):
    require("build")
    assert_expected_verdict(name, saves_recordings)


def test_ingress_that_is_dead_while_versions_are_mixed_is_a_no_go(product):
    require("build")
    file, reports = cases()["load-balanced"].source / "upgrade.yaml", product.tmp_path / "reports"
    options = ("--from=26.1.5", "--to=28.5.2", "--moves=leader,worker1", f"--drill={file}", f"--reports-dir={reports}")

    process = product.swarmdrill("upgrade", *options, seconds=5400)

    assert process.returncode == 1, process.stdout + process.stderr
    outcome = json.loads((reports / "upgrade.json").read_bytes())
    mixed, upgraded = outcome["steps"]
    assert "port 8080 of app_web on manager1" in mixed["failures"]["network-broken"]
    assert not upgraded["failures"]
    assert [each["works"] for each in outcome["way_back"]] == [True, True]
