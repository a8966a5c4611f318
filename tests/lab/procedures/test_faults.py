"""`certify --fault` on a lab: a flawed and a good procedure each get the verdict that their case file expects."""

import pytest

from nightly.faults.cases import load_cases
from product.checkout import PROVIDER
from swarmdrill._internal.judge.faults.observation import read_fault_recordings

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]


# The first procedure is flawed, and the second is good.
@pytest.mark.parametrize("name", ["unfinished-newest", "pull-every-node"])
def test_procedure_gets_its_expected_verdict(product, name):
    case, reports = load_cases()[name], product.tmp_path / "reports"
    options = (f"--fault={case.fault}", f"--reports-dir={reports}")
    process = product.swarmdrill("certify", str(case.drill_file), *options, seconds=1800)
    expected_status = 1 if case.violations else 0
    assert process.returncode == expected_status, process.stdout + process.stderr
    (recording,) = read_fault_recordings((reports / "observations.json").read_bytes())
    assert case.find_mismatch(recording) == ""
