"""Replay each run of `verify --drill` in a lab test."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from product.checkout import ROOT
from product.replays import Replay
from swarmdrill._internal.commands.verify.drill.recording import read_backup_recordings
from swarmdrill._internal.commands.verify.drill.verdict import judge_backup
from swarmdrill._internal.reports.evidence import find_observations

REPLAYS = ROOT / "tests/unit/commands/verify/drill/replays"


def replay(content: bytes) -> dict[str, Any]:
    (recording,) = read_backup_recordings(content)
    assert recording.policy
    judgement = judge_backup(recording, recording.policy)
    return {
        "verdict": judgement.verdict,
        "findings": sorted({finding.id for finding in (*judgement.file_failures, *judgement.findings)}),
        "missing_proof": [[proof.name, proof.ruling] for proof in judgement.missing_proof],
    }


def find_runs(reports: Path, since: float = 0) -> Iterator[Replay]:
    """Yield the run that has ended in this reports directory since that Unix time, if there is one."""
    file = reports / "verification.json"
    if not file.exists() or file.stat().st_mtime < since:
        return
    result = json.loads(file.read_bytes())
    observations = find_observations(reports, result["observations"])
    assert observations, "the result has no recording"
    expected = {
        "verdict": result["verdict"],
        "findings": sorted({finding["id"] for finding in result["findings"]}),
        "missing_proof": [[proof["name"], proof["ruling"]] for proof in result["missing_proof"]],
    }
    yield Replay(observations.read_bytes(), expected)
