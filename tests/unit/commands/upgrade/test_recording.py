"""An upgrade's recording holds all that its decision depends on, and nothing that is private."""

from dataclasses import replace

import pytest
from pydantic import ValidationError

from fakes.drilled.upgrades import MOVES, VERSIONS, successful_upgrade
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.commands.upgrade.decision import decide, has_no_decision
from swarmdrill._internal.commands.upgrade.job import Ending, Incident, SessionEnd
from swarmdrill._internal.commands.upgrade.outcome import Decision
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.recording import dump_recording, read_recording
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.attribution import difference_finding
from swarmdrill._internal.judge.policy import STRICT, Policy
from swarmdrill._internal.judge.proof import ProofRule
from swarmdrill._internal.judge.recording import read_recordings

COMPLETE, REFUSED = Ending(is_complete=True), Ending(refusal=message("the stack does not start"))
BAD_CONFIG = Check("daemon-json", CheckResult.ERROR, message("no such key"))


def save(results, policy=STRICT):
    return f"[{dump_recording(results, policy)}]".encode()


def test_results_and_policy_are_read_back():
    results = successful_upgrade(changes=[difference_finding(quoted("config/{page} is lost"))], checks=[BAD_CONFIG])
    results.notes.left_data.failures["db worker1 data"] = message("db left its data")
    policy = Policy(frozenset({"data-left"}), ProofRule(frozenset({"app_data"})))
    saved_results, saved_policy = read_recording(save(results, policy))
    assert saved_policy == policy
    assert decide(saved_results, saved_policy) == decide(results, policy)


def test_recording_has_no_daemon_json_no_quoted_evidence_and_no_token():
    finding = replace(difference_finding(message("a label has changed")), evidence=("auth=planted-label",))
    request = UpgradeRequest(VERSIONS, MOVES, daemon_json='{"proxies": {"http-proxy": "planted-proxy"}}')
    results = successful_upgrade(request=request, changes=[finding], docker=[quoted(f"SWMTKN-1-{'planted' * 7}-x")])
    results.notes.step_failures[1] = [finding]
    results.notes.incidents.append(Incident("engine-crashed", finding))
    assert b"planted" not in save(results)
    assert results.changes == [finding]


def test_file_name_with_invalid_bytes_is_saved():
    results = successful_upgrade(checks=[replace(BAD_CONFIG, finding=quoted("caf\udce9"), source="caf\udce9.yaml")])
    assert decide(*read_recording(save(results))).reasons == ["daemon-json: caf\\udce9"]


def test_it_is_also_a_plain_recording_and_another_version_is_refused():
    content = save(successful_upgrade())
    assert len(read_recordings(content)) == 1
    with pytest.raises(ValidationError):
        read_recording(content.replace(b'"version": 1', b'"version": 2'))


@pytest.mark.parametrize(
    ("ending", "session", "checks", "verdict", "reason"),
    [
        (COMPLETE, SessionEnd(ExitStatus.GOOD), [], Decision.GO, None),
        (COMPLETE, SessionEnd(ExitStatus.LAB_BROKE, message("no disk")), [], Decision.UNKNOWN, "lab broke: no disk"),
        (Ending(), SessionEnd(ExitStatus.GOOD), [], Decision.UNKNOWN, "ended without a result"),
        (Ending(lab_failure=message("ssh")), SessionEnd(ExitStatus.LAB_BROKE), [], Decision.UNKNOWN, "lab broke: ssh"),
        (Ending(), SessionEnd(ExitStatus.BAD_REQUEST), [BAD_CONFIG], Decision.NO_GO, "before the upgrade: no such key"),
        (REFUSED, SessionEnd(ExitStatus.BAD_REQUEST), [BAD_CONFIG], Decision.NO_GO, "the stack does not start"),
    ],
)
def test_end_of_the_session_is_evidence(ending, session, checks, verdict, reason):
    results, policy = read_recording(save(replace(successful_upgrade(checks=checks), ending=ending, session=session)))
    decision = decide(results, policy)
    assert (decision.verdict, decision.refusal, has_no_decision(results)) == (verdict, "", False)
    assert reason in decision.reasons[-1] if reason else not decision.reasons


def test_refusal_without_a_failed_check_is_no_decision():
    results = replace(successful_upgrade(), ending=REFUSED, session=SessionEnd(ExitStatus.BAD_REQUEST))
    assert decide(results, STRICT).refusal == "the stack does not start"


@pytest.mark.parametrize("status", [ExitStatus.INTERRUPTED, ExitStatus.BAD_REQUEST])
def test_aborted_session_has_no_decision(status):
    assert has_no_decision(replace(successful_upgrade(), session=SessionEnd(status)))
