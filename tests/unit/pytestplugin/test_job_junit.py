"""The JUnit file and progress lines of `swarmdrill certify`, from a real pytest session with faked drill outcomes."""

import os
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

from fakes import ROOT
from fakes.drilled.certified import write_drill
from swarmdrill._internal.judge.reasons import Cause

# Runs certify's real scenario with fixed outcomes: stack-removed loses data, and swarm-left has no verdict.
SCENARIO = """
from unittest.mock import MagicMock

import pytest

import fakes.drilled.hooks
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.pipeline.outcome import DrillOutcome, StepErrors, StoredReason
from swarmdrill._internal.pytestplugin.jobs import certify
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="outcome", title=message("Drill"))
@pytest.mark.parametrize("disaster", ["stack-removed", "swarm-left"])
def test_outcome(disaster, pytestconfig, monkeypatch):
    lost = StoredReason.from_reason(Reason(Cause.DATA_EMPTY, message("uploads is empty")), disaster)
    errors = StepErrors("backup", "./backup.sh", ["manager1"], ["tar: uploads: Cannot stat"])
    outcome = DrillOutcome(disaster, DrillVerdict.WITH_LOSSES, [lost], step_errors=[errors])
    if disaster == "swarm-left":
        outcome = DrillOutcome(disaster, DrillVerdict.UNKNOWN, unknown_causes=["Strict mode requires evidence"])
    monkeypatch.setattr(certify, "run_drill", lambda *_, **__: outcome)
    monkeypatch.setattr(certify, "_timeline", lambda _: None)
    certify.test_disaster(MagicMock(), disaster, pytestconfig, MagicMock())
"""
# Starts the job as `swarmdrill certify` does. Its argument is the number of xdist workers.
COMMAND = """
import pathlib, sys
import fakes.drilled.hooks
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.launcher import run_job
from swarmdrill._internal.cli.main import parse_options
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.request.drill_file import read_drill

job = Job(DrillRequest(read_drill(pathlib.Path("drill.yaml")), {}))
options = parse_options(["certify"])
scenario = pathlib.Path("installed/certify.py").resolve()
run_job(job, scenario, Settings.read({}, lambda _: None), options, workers=sys.argv[1])
"""


@pytest.mark.session
@pytest.mark.parametrize(("workers", "transcript"), [("0", "transcript.txt"), ("1", "transcript-gw0.txt")])
def test_failure_has_reasons_and_advice_and_an_unknown_verdict_is_not_called_broken(
    workers: str, transcript: str, tmp_path: Path
) -> None:
    write_drill(tmp_path)
    (tmp_path / "installed").mkdir()
    (tmp_path / "installed" / "certify.py").write_text(SCENARIO, encoding="utf-8")
    command = [sys.executable, "-c", COMMAND, workers]
    environment = {**os.environ, "PYTHONPATH": str(ROOT / "tests")}
    result = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, check=True)

    failed, unknown = ElementTree.parse(tmp_path / "reports" / "junit" / "scenarios.xml").iter("testcase")
    assert failed.get("classname") == unknown.get("classname") == "swarmdrill.certify"
    failure, unknown_failure = failed[0], unknown[0]
    assert (failure.tag, unknown_failure.tag) == ("failure", "error")
    assert "data-empty" in failure.get("message", "")
    for part in ("stack-removed", "uploads is empty", "tar: uploads: Cannot stat", transcript):
        assert part in (failure.text or "")
    assert " ".join(Cause.DATA_EMPTY.advice.split()) in " ".join((failure.text or "").split())
    assert (tmp_path / "reports" / transcript).exists()
    assert unknown_failure.get("message") == "Strict mode requires evidence"
    assert " s  unknown\n" in result.stdout
    assert "broken" not in result.stdout
    assert "results:" not in result.stdout
