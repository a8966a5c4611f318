"""Link a run of `verify --drill` to the earlier ones in its reports directory, and add them to its evidence."""

import hashlib
import hmac
import json
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.drill.evidence import Evidence
from swarmdrill._internal.commands.verify.drill.recording import Nights, PassedRestore
from swarmdrill._internal.commands.verify.drill.report import DrillVerification, StoredFinding
from swarmdrill._internal.commands.verify.drill.verdict import Judgement
from swarmdrill._internal.commands.verify.history import store
from swarmdrill._internal.commands.verify.history.records import PastRun
from swarmdrill._internal.commands.verify.history.sealing import Seal
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.judge.recording import StageFinding
from swarmdrill._internal.reports import signature
from swarmdrill._internal.reports.signed_results import VERIFICATIONS_DIRECTORY
from swarmdrill._internal.request.drill_file import Drill


class EarlierRuns:
    """The chain of results in `reports`, as the owner of the signing key in `key_file` sees it."""

    def __init__(self, reports: Path, key_file: Path) -> None:
        self._reports, self._key = reports, signature.read_private_key(key_file)
        self._history = store.read_history(reports, self._key.public_key())
        self.seal = Seal(self._key)

    def link(self, result: DrillVerification) -> DrillVerification:
        """Give a result its place in the chain."""
        follows = self._find_predecessor(result, good_only=False)
        return replace(result, previous=self._history.find_newest(result.issued), follows=follows)

    def gather_nights(self, result: DrillVerification) -> Nights:
        """Return a linked result's sizes, which must be sealed, with those of its drill's earlier runs."""
        runs = self._history.runs
        # Search the good runs afresh: a run that found them damaged does not lead to them, even after their repair.
        last_good = self._find_predecessor(result, good_only=True)
        earlier = dict(store.walk_back(runs, last_good)) | dict(store.walk_back(runs, result.follows))
        return Nights(
            _as_past_run(result),
            dict(sorted(earlier.items(), key=lambda item: item[1].issued)),
            tuple(sorted(self._history.unverified.intersection(earlier))),
            tuple(self._history.problems),
        )

    def keep_restore(self, result: DrillVerification, judgement: Judgement, request: str) -> DrillVerification:
        """Record the restore in a result that is not judged yet, if accepting its sizes would make it pass."""
        if not (judgement.has_restored and judgement.comparison.to_accept):
            return result
        missing_proof, seconds = judgement.missing_before_nights, result.recovery_seconds
        passed = PassedRestore(self._digest(request), result.sizes, missing_proof, result.notes, seconds)
        return replace(result, passed_restore=passed)

    def reuse_restore(self, result: DrillVerification, request: str) -> tuple[DrillVerification, Evidence] | None:
        """Return the measurements and evidence of the drill's last run, if it kept a restore for the same request."""
        last = self._read_signed(self._find_predecessor(result, good_only=False))
        if not (last and last.passed_restore and last.passed_restore.request == self._digest(request)):
            return None
        passed = last.passed_restore
        note = message(
            "The backup and the drill are unchanged, so the restore of {day} was not repeated.",
            day=f"{last.issued:%Y-%m-%d %H:%M} UTC",
        )
        result = replace(
            last,
            issued=result.issued,
            size_rules=result.size_rules,
            sizes=passed.sizes,
            notes=[note, *passed.notes],
            recovery_seconds=passed.recovery_seconds,
            passed_restore=None,
        )
        evidence = Evidence().with_lab(
            findings=tuple(map(_as_warning, last.findings)),
            not_covered=tuple(last.not_checked),
            assumptions=tuple(last.assumptions),
        )
        return result, evidence.with_host(passed_restore=passed)

    def _digest(self, request: str) -> str:
        key = hmac.digest(self._key.private_bytes_raw(), b"swarmdrill requests", "sha256")
        return hmac.digest(key, request.encode(errors="backslashreplace"), "sha256").hex()

    def _find_predecessor(self, result: DrillVerification, *, good_only: bool) -> str:
        runs = self._history.runs
        if good_only:
            runs = {digest: run for digest, run in runs.items() if run.verdict is BackupVerdict.GOOD}
        has_own_name = result.name != Drill.model_fields["name"].default
        return store.find_predecessor(runs, _as_past_run(result), self._reports, has_own_name=has_own_name)

    def _read_signed(self, digest: str) -> DrillVerification | None:
        """Return the result with this digest, if this key has signed it and it kept a restore."""
        if not digest or digest in self._history.unverified:
            return None
        for file in (self._reports / VERIFICATIONS_DIRECTORY).glob(f"*-{digest[:8]}.json"):
            content = file.read_bytes()
            document = json.loads(content) if hashlib.sha256(content).hexdigest() == digest else {}
            if document.get("passed_restore"):
                del document["good"]  # a computed field
                return TypeAdapter(DrillVerification).validate_python(document)
        return None


def _as_past_run(result: DrillVerification) -> PastRun:
    return PastRun(
        name=result.name,
        verdict=BackupVerdict.UNKNOWN,
        issued=result.issued,
        backup=result.backup,
        backup_written=result.backup_written,
        origin=result.origin,
        sizes=result.sizes,
    )


def _as_warning(finding: StoredFinding) -> StageFinding:
    return StageFinding(Cause(finding.id), finding.text, finding.machine, allowed=True)
