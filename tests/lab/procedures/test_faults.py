"""`certify --fault` on a lab: flawed and good procedures get the verdicts that their case file expects."""

import gzip

import pytest

from nightly.faults.cases import load_cases
from nightly.faults.demo import DEMO_CASE, write_demo
from product.checkout import PROVIDER
from swarmdrill._internal.judge.faults.observation import read_fault_recordings

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]


@pytest.mark.parametrize("name", load_cases())
def test_procedure_gets_its_expected_verdict(product, name, saves_recordings):
    case, reports = load_cases()[name], product.tmp_path / "reports"
    options = [f"--reports-dir={reports}", *(f"--fault={each}" for each in (case.fault, *case.survives))]
    options += ["--record-states"] if name == DEMO_CASE else []
    process = product.swarmdrill("certify", str(case.drill_file), *options, seconds=1800)
    expected_status = 1 if case.violations else 0
    assert process.returncode == expected_status, process.stdout + process.stderr
    observations = (reports / "observations.json").read_bytes()
    (recording,) = read_fault_recordings(observations)
    assert case.find_mismatch(recording) == ""
    if saves_recordings:
        case.recording_file.write_bytes(gzip.compress(observations, mtime=0))
        if name == DEMO_CASE:
            write_demo(reports)
