"""The recordings of upgrades on real labs get the decisions that their lab tests assert.

`pytest tests/lab/procedures/FILE::TEST --save-recordings` saves or renews one.
"""

import gzip
import json
import re
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from unittest.mock import patch

import pytest

from product.upgrade_replays import REPLAYS, summarize
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import decision
from swarmdrill._internal.commands.upgrade.conclusion import RunMetadata, build_outcome
from swarmdrill._internal.commands.upgrade.decision import decide
from swarmdrill._internal.commands.upgrade.recording import read_recording
from swarmdrill._internal.commands.upgrade.report import page
from swarmdrill._internal.judge.attribution import difference_finding

CASES = sorted(file.name.removesuffix(".json.gz") for file in REPLAYS.glob("*.json.gz"))
A_GO = "upgrade-quotes-no-password"


def read_content(case):
    return gzip.decompress((REPLAYS / f"{case}.json.gz").read_bytes())


def read_expected(case):
    return json.loads((REPLAYS / f"{case}.expected.json").read_bytes())


@contextmanager
def without_clock_and_files():
    with ExitStack() as patches:
        for name in ("time.time", "time.monotonic", "builtins.open", "io.open", "os.open"):
            patches.enter_context(patch(name, side_effect=AssertionError(f"the judge has called {name}")))
        yield


@pytest.mark.parametrize("case", CASES)
def test_case_gets_its_decision(case):
    content = read_content(case)
    results, policy = read_recording(content)
    with without_clock_and_files():
        verdict = decide(results, policy)
    assert summarize(verdict) == read_expected(case)
    assert not re.search(rb"/home/|/pytest-of-", content)

    # The checks still see what failed after each step, and nothing in a swarm that passed.
    failed_keys = [{failure.key for failure in point.assess().failures} for point in results.notes.checkpoints]
    for failures in results.notes.step_failures.values():
        assert {failure.key for failure in failures} in failed_keys
    if verdict.verdict == "go":
        for count in (results.comparison.checkpoint_count, *results.notes.restore_ends.values()):
            assert failed_keys[count - 1] == set()
    if not verdict.refusal:
        outcome = build_outcome(results, verdict, RunMetadata({"provider": "docker"}, "swarmdrill upgrade", 1))
        assert page.with_details(outcome, REPLAYS).status is verdict.verdict.exit_status


@pytest.mark.parametrize(("after_restore", "cause"), [(False, "changed"), (True, "no-way-back")])
def test_new_finding_in_the_shared_list_reaches_the_decision(monkeypatch, after_restore, cause):
    def list_later_findings(checkpoints, _policy, *, follows_restore=True):
        return [difference_finding(message("a new rule"))] if checkpoints and follows_restore is after_restore else []

    results, policy = read_recording(read_content(A_GO))
    results.notes.has_built_in_rollback = False
    assert decide(results, policy).verdict == "go"
    monkeypatch.setattr(decision, "list_later_findings", list_later_findings)
    assert decide(replace(results, session=None), policy).causes == [cause]
