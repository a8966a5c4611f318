"""Replay each rehearsal that a lab test of `upgrade` has run."""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from product.checkout import ROOT
from product.replays import Replay
from swarmdrill._internal.commands.upgrade.decision import UpgradeVerdict, decide
from swarmdrill._internal.commands.upgrade.recording import read_recording

REPLAYS = ROOT / "tests/unit/commands/upgrade/recorded/cases"
_REFUSED = {"decision": "refused", "causes": [], "missing_proof": []}


def summarize(decision: UpgradeVerdict) -> dict[str, Any]:
    if decision.refusal:
        return _REFUSED
    missing_proof = [[proof.name, proof.ruling] for proof in decision.missing_proof]
    return {"decision": decision.verdict, "causes": [*decision.causes], "missing_proof": missing_proof}


def find_rehearsals(reports: Path, since: float = 0) -> Iterator[Replay]:
    """Yield the rehearsals that have ended since this Unix time. Trials and shards have directories of their own."""
    for file in sorted(reports.rglob("observations*.json")):
        if file.stat().st_mtime >= since:
            recording = file.read_bytes()
            yield Replay(recording, _read_report(file.with_name("upgrade.json"), recording))


def _read_report(file: Path, recording: bytes) -> dict[str, Any]:
    report = json.loads(file.read_bytes()) if file.exists() else {}
    if report.get("observations") != hashlib.sha256(recording).hexdigest():
        return _REFUSED
    missing_proof = [[proof["name"], proof["ruling"]] for proof in report["missing_proof"]]
    return {"decision": report["verdict"], "causes": report["causes"], "missing_proof": missing_proof}


def require_same_decision(rehearsal: Replay) -> None:
    replayed = summarize(decide(*read_recording(rehearsal.recording)))
    assert replayed == rehearsal.expected, f"the replay gives {replayed}, but the command gave {rehearsal.expected}"
