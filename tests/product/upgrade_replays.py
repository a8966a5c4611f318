"""Replay each rehearsal that a lab test of `upgrade` has run, and save its recording for the unit tests."""

import gzip
import hashlib
import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from product.checkout import ROOT
from swarmdrill._internal.commands.upgrade.decision import UpgradeVerdict, decide
from swarmdrill._internal.commands.upgrade.recording import read_recording

REPLAYS = ROOT / "tests/unit/commands/upgrade/recorded/cases"
_REFUSED = {"decision": "refused", "causes": [], "missing_proof": []}


@dataclass(frozen=True)
class Rehearsal:
    recording: bytes
    expected: dict[str, Any]  # what the command reported, in the form of `summarize`


def summarize(decision: UpgradeVerdict) -> dict[str, Any]:
    if decision.refusal:
        return _REFUSED
    missing_proof = [[proof.name, proof.ruling] for proof in decision.missing_proof]
    return {"decision": decision.verdict, "causes": [*decision.causes], "missing_proof": missing_proof}


def find_rehearsals(reports: Path, since: float = 0) -> Iterator[Rehearsal]:
    """Yield the rehearsals that have ended since this Unix time. Trials and shards have directories of their own."""
    for file in sorted(reports.rglob("observations*.json")):
        if file.stat().st_mtime >= since:
            recording = file.read_bytes()
            yield Rehearsal(recording, _read_report(file.with_name("upgrade.json"), recording))


def _read_report(file: Path, recording: bytes) -> dict[str, Any]:
    report = json.loads(file.read_bytes()) if file.exists() else {}
    if report.get("observations") != hashlib.sha256(recording).hexdigest():
        return _REFUSED
    missing_proof = [[proof["name"], proof["ruling"]] for proof in report["missing_proof"]]
    return {"decision": report["verdict"], "causes": report["causes"], "missing_proof": missing_proof}


def require_same_decision(rehearsal: Rehearsal) -> None:
    replayed = summarize(decide(*read_recording(rehearsal.recording)))
    assert replayed == rehearsal.expected, f"the replay gives {replayed}, but the command gave {rehearsal.expected}"


def save(rehearsals: Sequence[Rehearsal], test_name: str, directory: Path) -> None:
    """Save the rehearsals of a test that has passed, without the paths of its `directory` and of this checkout."""
    name = re.sub(r"[^a-z0-9]+", "-", test_name.lower().removeprefix("test_")).strip("-")
    REPLAYS.mkdir(exist_ok=True)
    for number, rehearsal in enumerate(rehearsals, 1):
        stem = f"{name}-{number}" if number > 1 else name
        recording = rehearsal.recording.replace(bytes(directory), b"/case").replace(bytes(ROOT), b"/checkout")
        (REPLAYS / f"{stem}.json.gz").write_bytes(gzip.compress(recording, mtime=0))
        (REPLAYS / f"{stem}.expected.json").write_text(json.dumps(rehearsal.expected) + "\n", encoding="utf-8")
