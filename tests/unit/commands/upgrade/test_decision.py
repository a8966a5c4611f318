"""The decision of an upgrade rehearsal (go, no-go or unknown), and the reports that state it.

Most tests call `outcome_with(...)`, which decides on an upgrade that is successful except for the given results.
The default upgrade has one step, which upgrades manager2 to 28.5.2. Of 900 requests, 12 failed, and the longest outage
was 0.4 s. All times are in seconds.

Two keywords look alike: `request` is the user's options, such as limits, and `requests` is the statistics of the HTTP
requests that a load generator sends on a fixed schedule.

An outcome's `verdict` is the decision, and `reasons` explain it. `causes` are the ids of its failures, and
`not_covered` lists what was not tested.
"""

from dataclasses import replace
from html import unescape
from pathlib import Path
from typing import Any

import pytest

from fakes.drilled.upgrades import MOVES, VERSIONS, decide_outcome, step, successful_upgrade
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import using_language
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import main
from swarmdrill._internal.commands.upgrade.conclusion import NEEDS_FULL_DEPTH
from swarmdrill._internal.commands.upgrade.move_plan import Move, SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import (
    UPGRADE_ADAPTER,
    Call,
    Decision,
    Interruption,
    Requests,
    RollbackMethod,
    RollbackResult,
    UpgradeOutcome,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.report import page
from swarmdrill._internal.commands.upgrade.request import Depth, UpgradeRequest
from swarmdrill._internal.judge.attribution import difference_finding, timeout_finding
from swarmdrill._internal.reports import signature

# An outage of 1 s was measured, but the load generator once stalled for 1.9 s (`latest` is its greatest lag).
REQUESTS_WITH_STALL = Requests(sent=900, failed=0, outages={"page": 1.0}, latest=1.9)
# `late` is the load generator's lag (99th percentile). Above 0.1 s, the host counts as overloaded.
REQUESTS_ON_OVERLOADED_HOST = Requests(sent=900, late=9)


def request_with(**options: Any) -> UpgradeRequest:
    """Return the request for the default one-step upgrade, with `options` such as limits."""
    return UpgradeRequest(VERSIONS, MOVES, **options)


def outcome_with(**changed: Any) -> UpgradeOutcome:
    """Return the outcome of an upgrade that is successful except for the `changed` results."""
    return decide_outcome(successful_upgrade(**changed))


def failed_rollback(method: RollbackMethod, error: str) -> RollbackResult:
    """Return the result of a rollback that failed after step 1.

    The method ENGINES only downgrades Docker. BACKUP also restores the backup from before the upgrade.
    """
    return RollbackResult(method, after=1, works=False, found=error)


def step_with_outage(
    management_outage: float, *, leaderless_seconds: float | None = None, includes_leader: bool = False, **changed: Any
) -> UpgradeStep:
    """Return a step during which the swarm could not be managed for `management_outage` seconds."""
    return step(unmanaged=management_outage, leaderless=leaderless_seconds, led=includes_leader, **changed)


def write_reports(outcome: UpgradeOutcome, directory: Path) -> None:
    """Write the reports of `outcome` to `directory`, signed with a new key."""
    key = directory.with_name(f"{directory.name}.key")
    signature.generate_key_pair(key)
    page.render_report(outcome).write_signed(directory, key)


def test_the_page_is_japanese_and_its_json_english(tmp_path: Path) -> None:
    outcome = outcome_with(steps=[step(problem=message("{program} is missing", program="dockerd"))])
    with using_language("ja"):
        write_reports(outcome, tmp_path)
    for name in (page.HTML_FILE, page.MARKDOWN_FILE):
        assert "dockerdがありません" in (tmp_path / name).read_text(encoding="utf-8")
    assert (tmp_path / page.JSON_FILE).read_bytes().isascii()


class TestDecision:
    def test_outages_and_failed_requests_alone_are_a_go(self) -> None:
        outcome = outcome_with()
        assert outcome.verdict == Decision.GO
        assert outcome.reasons == []
        assert outcome.not_covered

    @pytest.mark.parametrize(
        ("changed", "reason"),
        [
            # The preflight check with the id "subnets" found an error. The text of its finding is arbitrary.
            pytest.param(
                {"checks": [Check("subnets", CheckResult.ERROR, message("front"))]},
                "subnets: front",
                id="preflight-error",
            ),
            # In this and the next four rows, the argument of `step` is the message of a check that failed after it.
            pytest.param(
                {"steps": [step(problem="no leader")]}, "manager2 to 28.5.2: no leader", id="node-does-not-recover"
            ),
            pytest.param(
                {"steps": [step(discovery="worker1 does not find web.1")]},
                "does not find web.1",
                id="service-discovery",
            ),
            pytest.param(
                {"steps": [step(serving="web does not run")]}, "manager2 to 28.5.2: web does not run", id="service-down"
            ),
            pytest.param(
                {"steps": [step(members="manager1 is not a member")]},
                "manager2 to 28.5.2: manager1 is not a member",
                id="membership",
            ),
            pytest.param({"steps": [step(ingress="not joined")]}, "manager2 to 28.5.2: not joined", id="ingress"),
            # The upgrade of machine m was interrupted on purpose, and a `problem` remained after the repair.
            pytest.param(
                {"interruptions": [Interruption("it dies", "m", left="", repair="", problem="no leader", seconds=1)]},
                "the repair failed: no leader",
                id="failed-repair",
            ),
            # `changes` are the differences between the swarm before and after the upgrade.
            pytest.param(
                {"changes": [difference_finding(message("config/page is lost"))]},
                "config/page is lost",
                id="lost-object",
            ),
            # `way_back` holds the results of the rollbacks.
            pytest.param(
                {"way_back": [failed_rollback(RollbackMethod.BACKUP, "no leader")]},
                "rollback from the backup failed after step 1: no leader",
                id="failed-restore",
            ),
            # The user's limits are just below the default results: an outage of 0.4 s, and 12 failed requests.
            pytest.param(
                {"request": request_with(max_outage=0.3)},
                "outage of 0.4 s exceeds the limit of 0.3 s",
                id="outage-limit",
            ),
            pytest.param(
                {"request": request_with(max_failed=11)},
                "12 requests failed; the limit is 11",
                id="failed-request-limit",
            ),
        ],
    )
    def test_each_regression_is_a_no_go(self, changed: dict[str, Any], reason: str) -> None:
        outcome = outcome_with(**changed)
        assert outcome.verdict is Decision.NO_GO
        assert reason in "\n".join(outcome.reasons)

    @pytest.mark.parametrize(
        ("changed", "reason"),
        [
            pytest.param({"steps": []}, "0 of 1 steps were completed", id="no-steps"),
            # `roster` is the swarm's size. The plan's only step upgrades one of these three managers.
            pytest.param(
                {"roster": SwarmSize(managers=3, workers=0)},
                "the plan does not upgrade every node",
                id="plan-omits-nodes",
            ),
            # `cut_short` is the reason why the run ended early.
            pytest.param({"cut_short": message("no leader")}, "ended early: no leader", id="ended-early"),
            pytest.param({"requests": Requests()}, "no requests were sent", id="no-requests"),
            # `silent` lists the targets whose monitoring stopped.
            pytest.param(
                {"silent": ["the page on manager1"]},
                "monitoring stopped early for the page on manager1",
                id="monitoring-stopped",
            ),
            # The only rollback (`way_back`) was a downgrade, so no restore was tried.
            pytest.param(
                {"way_back": [failed_rollback(RollbackMethod.ENGINES, "refused")]},
                "the pre-upgrade backup was not",
                id="restore-not-tested",
            ),
            # In this and the next two rows, the lag (`late`) is above 0.1 s, so the host is overloaded.
            pytest.param(
                {
                    "requests": Requests(sent=9, failed=9, outages={"page": 99.0}, late=0.4),
                    "request": request_with(max_failed=0),
                },
                "this host is overloaded",
                id="overload-with-failures",
            ),
            pytest.param(
                {"requests": Requests(sent=900, failed=0, outages={}, late=0.4)},
                "this host is overloaded",
                id="overload-without-failures",
            ),
            pytest.param(
                {"requests": Requests(sent=900, failed=0, outages={}, late=9), "steps": [step(problem="not ready")]},
                "28.5.2: not ready",
                id="overload-with-failed-step",
            ),
            # The outage of 1 s is uncertain by the stall of 1.9 s, so it may be on either side of both 0.5 s and 2 s.
            pytest.param(
                {"requests": REQUESTS_WITH_STALL, "request": request_with(max_outage=0.5)},
                "sent for 1.9 s",
                id="stall-and-outage-over-limit",
            ),
            pytest.param(
                {"requests": REQUESTS_WITH_STALL, "request": request_with(max_outage=2.0)},
                "sent for 1.9 s",
                id="stall-and-outage-under-limit",
            ),
            # No request failed, but those that the stall held back might have.
            pytest.param(
                {"requests": REQUESTS_WITH_STALL, "request": request_with(max_failed=0)},
                "sent for 1.9 s",
                id="stall-and-request-limit",
            ),
            # The user asked for this preflight check (with --api-client), but it could not run.
            pytest.param(
                {"checks": [Check("clients", CheckResult.UNKNOWN, message("not asked"))]},
                "clients: not asked",
                id="unknown-preflight-check",
            ),
        ],
    )
    def test_incomplete_run_is_unknown(self, changed: dict[str, Any], reason: str) -> None:
        """Missing evidence rules out a go. Overload or a stall can explain failures, ruling out a no-go."""
        outcome = outcome_with(**changed)
        assert outcome.verdict is Decision.UNKNOWN
        assert reason in "\n".join(outcome.reasons)

    def test_stalled_load_generator_matters_only_near_a_limit(self) -> None:
        """The stall of 1.9 s makes the outage uncertain by that much: 1 s stays under 3 s, and 5 s stays over it."""
        # At 30 requests a second, the stall held back 57. Even if all of those had failed, the limit of 60 is met.
        distant_limits = request_with(max_outage=3.0, max_failed=60)
        assert outcome_with(requests=REQUESTS_WITH_STALL, request=distant_limits).verdict is Decision.GO
        long_outage = replace(REQUESTS_WITH_STALL, outages={"page": 5.0})
        assert outcome_with(requests=long_outage, request=distant_limits).verdict is Decision.NO_GO

    def test_busy_host_explains_a_timeout_but_not_a_loss(self) -> None:
        timeout = timeout_finding(message("b does not run"))
        only_timeout = outcome_with(requests=REQUESTS_ON_OVERLOADED_HOST, changes=[timeout])
        assert only_timeout.verdict is Decision.UNKNOWN
        assert "b does not run" in only_timeout.reasons

        loss = difference_finding(message("a is lost"))
        timeout_and_loss = outcome_with(requests=REQUESTS_ON_OVERLOADED_HOST, changes=[timeout, loss])
        assert timeout_and_loss.verdict is Decision.NO_GO
        assert timeout_and_loss.reasons[0] == "a is lost"

    def test_busy_host_does_not_explain_a_changed_membership(self) -> None:
        outcome = outcome_with(requests=REQUESTS_ON_OVERLOADED_HOST, steps=[step(members="m is not a member")])
        assert outcome.causes == ["members-changed"]

    @pytest.mark.parametrize(("late", "verdict"), [(0.3, Decision.GO), (0.5, Decision.UNKNOWN)])
    def test_allowed_lag_scales_with_the_labs_pace(self, late: float, verdict: Decision) -> None:
        """`pace` is the lab's slowdown factor. At 4, the load generator may lag (`late`) by 0.4 s, not just 0.1 s."""
        assert outcome_with(requests=Requests(sent=900, late=late), pace=4).verdict is verdict

    def test_lab_failure_keeps_an_earlier_no_go(self) -> None:
        lab_failure = "ssh: no route"
        assert decide_outcome(successful_upgrade(), lab_failure).verdict is Decision.UNKNOWN
        with_loss = successful_upgrade(changes=[difference_finding(message("config/page is lost"))])
        assert decide_outcome(with_loss, lab_failure).verdict is Decision.NO_GO


@pytest.mark.parametrize(
    ("machines", "causes"),
    [
        pytest.param("manager1 manager2 manager3", [], id="three-of-five-managers"),
        pytest.param("manager1 manager2", ["quorum-lost"], id="two-of-five-managers"),
        pytest.param("worker1 worker2", ["quorum-lost"], id="only-workers"),
    ],
)
def test_quorum_loss_is_excused_only_if_a_majority_is_upgraded(machines: str, causes: list[str]) -> None:
    """A step that stops most managers at once must lose the quorum, so its outage of 600 s is no regression."""
    # `machines` are the nodes that the step upgrades at once, and `roster` is the swarm's size.
    steps = [replace(step_with_outage(management_outage=600.0), machines=machines.split())]
    assert outcome_with(steps=steps, roster=SwarmSize(managers=5, workers=2)).causes == causes


@pytest.mark.parametrize(
    # The management outage may last 10 s, or 60 s if the step included the leader. A single manager has no limit.
    ("managers", "leaderless_seconds", "outage_seconds", "causes"),
    [
        pytest.param(3, None, 9.0, [], id="follower-within-limit"),
        pytest.param(3, None, 11.0, ["quorum-lost"], id="follower-over-limit"),
        pytest.param(3, 58.0, 59.0, [], id="leader-within-limit"),
        pytest.param(3, 60.0, 61.0, ["quorum-lost"], id="leader-over-limit"),
        pytest.param(1, None, 61.0, [], id="single-manager"),
    ],
)
def test_long_management_outage_is_excused_only_for_the_leader(
    managers: int, leaderless_seconds: float | None, outage_seconds: float, causes: list[str]
) -> None:
    includes_leader = leaderless_seconds is not None
    steps = [step_with_outage(outage_seconds, leaderless_seconds=leaderless_seconds, includes_leader=includes_leader)]
    assert outcome_with(steps=steps, roster=SwarmSize(managers=managers, workers=0)).causes == causes


def test_later_election_does_not_excuse_a_followers_quorum_loss() -> None:
    """The step did not include the leader, so its outage of 55 s exceeds the limit (10 s) despite the election."""
    follower_step = step_with_outage(55.0, leaderless_seconds=56.0, includes_leader=False)
    outcome = outcome_with(steps=[follower_step], roster=SwarmSize(managers=3, workers=0))
    assert outcome.causes == ["quorum-lost"]


@pytest.mark.parametrize(("outage", "verdict"), [(0, Decision.UNKNOWN), (3.5, Decision.UNKNOWN), (6, Decision.NO_GO)])
def test_outage_limit_is_undecided_if_requests_are_too_far_apart(outage: float, verdict: Decision) -> None:
    """Requests 3.5 s apart (`gap`) make an outage uncertain by that much. Only 6 s is sure to exceed the 2 s limit."""
    request_with_limit = request_with(max_outage=2.0)
    sparse_requests = Requests(sent=90, failed=0, outages={"page": outage}, gap=3.5)
    assert outcome_with(requests=sparse_requests, request=request_with_limit).verdict is verdict


def test_point_of_no_return_requires_a_tested_restore() -> None:
    """The point of no return is the first step with no working rollback. Here a restore might still have worked."""
    outcome = outcome_with(way_back=[failed_rollback(RollbackMethod.ENGINES, "refused")])
    assert page.rollback_summary(outcome) == ""


@pytest.mark.parametrize("bad_option", ["--backup={}/none", "--api-client=x", "--max-failed=-1"])
def test_refused_request_removes_the_reports_of_the_previous_run(
    bad_option: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    reports = tmp_path / "reports"
    write_reports(outcome_with(), reports)
    argv = ["upgrade", "--from=26.1.5", "--to=28.5.2", f"--reports-dir={reports}", bad_option.format(tmp_path)]
    assert main.main(argv) == ExitStatus.BAD_REQUEST
    assert not [*reports.iterdir()]


def test_lag_during_the_steps_does_not_excuse_a_failed_restore() -> None:
    """A lag (`late`) of 0.11 s is just over the overload limit, 0.1 s. "no-way-back" means a failed rollback."""
    rollbacks = [failed_rollback(RollbackMethod.BACKUP, "secret/token is lost")]
    assert outcome_with(requests=Requests(sent=900, late=0.11), way_back=rollbacks).causes == ["no-way-back"]


@pytest.mark.parametrize(
    ("rejoined", "expected"), [([], "Fix the restore until"), (["worker1"], "does not have the new node ID of worker1")]
)
def test_advice_for_a_failed_restore_fits_the_backup(rejoined: list[str], expected: str) -> None:
    results = successful_upgrade(way_back=[failed_rollback(RollbackMethod.BACKUP, "worker1 is down")])
    results.notes.rejoined_workers = rejoined
    assert expected in decide_outcome(results).advice["no-way-back"]


def test_failed_restore_of_the_labs_own_backup_is_unknown() -> None:
    results = successful_upgrade(way_back=[failed_rollback(RollbackMethod.BACKUP, "worker1 is down")])
    results.notes.has_built_in_rollback = True
    outcome = decide_outcome(results)
    assert outcome.verdict is Decision.UNKNOWN
    assert "worker1 is down" in outcome.reasons[0]
    assert "the lab's own backup" in outcome.reasons[1]


def test_failed_restore_of_the_labs_own_backup_is_not_among_the_reasons_for_a_no_go() -> None:
    results = successful_upgrade(way_back=[failed_rollback(RollbackMethod.BACKUP, "worker1 is down")])
    results.notes.has_built_in_rollback = True
    results.changes = [difference_finding(message("{object} is lost", object="config/site"))]
    outcome = decide_outcome(results)
    assert (outcome.verdict, outcome.reasons) == (Decision.NO_GO, ["config/site is lost"])


@pytest.mark.parametrize(("second_manager", "is_covered"), [("manager1", False), ("manager2", True)])
def test_mixed_version_coverage_needs_calls_through_both_versions(
    second_manager: str, is_covered: bool, tmp_path: Path
) -> None:
    """The rehearsal runs commands on one manager per version, so calls through two managers mean two versions."""
    outcome = outcome_with(steps=[step(calls=[Call("deploy", "manager1"), Call("deploy", second_manager)])])
    write_reports(outcome, tmp_path)
    is_listed_as_not_covered = "management commands on managers with different versions" in outcome.not_covered
    assert is_listed_as_not_covered == (not is_covered)
    gaps = (tmp_path / page.MARKDOWN_FILE).read_text().partition("## Not covered")[2]
    assert ("management commands on managers with different versions" in gaps) == (not is_covered)


def test_default_depth_lists_the_full_depth_cases_as_not_covered() -> None:
    two_steps = outcome_with(request=UpgradeRequest(VERSIONS, (Move(("follower1",)), *MOVES)), roster=SwarmSize(3, 0))
    assert set(NEEDS_FULL_DEPTH) < set(two_steps.not_covered)
    assert set(NEEDS_FULL_DEPTH) - set(outcome_with().not_covered) == {"rollback from earlier steps (--depth=full)"}


def test_full_depth_lists_an_early_end_and_untested_cases_as_not_covered() -> None:
    """A complete run at full depth ends by restoring a post-upgrade backup. These results have no such rollback."""
    full_depth = request_with(depth=Depth.FULL)
    assert "the drill ended early" in outcome_with(request=full_depth).not_covered[0]
    # `untried` cases follow the early end in the list.
    assert outcome_with(request=full_depth, untried=[message("a power cut")]).not_covered[1] == "a power cut"


# Whether each rollback method works: ENGINES only downgrades Docker, and BACKUP also restores a backup.
BOTH_WORK = {RollbackMethod.ENGINES: True, RollbackMethod.BACKUP: True}
ONLY_DOWNGRADE_WORKS = {RollbackMethod.ENGINES: True, RollbackMethod.BACKUP: False}
ONLY_RESTORE_WORKS = {RollbackMethod.ENGINES: False, RollbackMethod.BACKUP: True}
NEITHER_WORKS = {RollbackMethod.ENGINES: False, RollbackMethod.BACKUP: False}


@pytest.mark.parametrize(
    ("rollbacks_by_step", "expected"),
    [
        pytest.param({1: BOTH_WORK, 2: ONLY_RESTORE_WORKS}, "Rollback works after every step.", id="all work"),
        pytest.param(
            {2: ONLY_DOWNGRADE_WORKS},
            "After step 2, a downgrade works, but restoring the backup does not.",
            id="restore fails",
        ),
        pytest.param(
            {2: BOTH_WORK}, "Rollback works after step 2; other steps were not tested.", id="only step 2 tested"
        ),
        pytest.param(
            {2: NEITHER_WORKS, 1: ONLY_DOWNGRADE_WORKS},
            "Point of no return: step 2 (manager2 to 28.5.2). No tested",
            id="fails at step 2",
        ),
        pytest.param(
            {2: NEITHER_WORKS},
            "Point of no return: step 2 (manager2 to 28.5.2) or earlier (not all earlier steps were tested).",
            id="fails at step 2 and step 1 is untested",
        ),
    ],
)
def test_point_of_no_return_is_the_first_step_without_a_rollback(
    rollbacks_by_step: dict[int, dict[RollbackMethod, bool]], expected: str
) -> None:
    rollbacks = [
        RollbackResult(method, after=step_number, works=works, found="")
        for step_number, works_by_method in rollbacks_by_step.items()
        for method, works in works_by_method.items()
    ]
    outcome = outcome_with(steps=[step(), step()], way_back=rollbacks)
    assert page.rollback_summary(outcome).startswith(expected)


@pytest.mark.parametrize("tampered_file", [None, page.JSON_FILE, page.HTML_FILE, page.MARKDOWN_FILE])
def test_signature_verifies_only_if_no_report_was_changed(tampered_file: str | None, tmp_path: Path) -> None:
    write_reports(outcome_with(changes=[difference_finding(message("config/page is lost"))]), tmp_path)
    if tampered_file:
        (tmp_path / tampered_file).write_text("GO", encoding="utf-8")
    status = main.main(["verify-certificate", str(tmp_path / page.FILES.envelope_file), f"--key={tmp_path}.key.pub"])
    assert status == (ExitStatus.FAILED if tampered_file else ExitStatus.GOOD)


@pytest.mark.parametrize(
    ("managers", "expected"),
    [(["manager1", "manager2"], "on managers of either version"), (["manager1"], "none had the old version")],
)
def test_page_reports_mixed_versions_only_if_calls_used_both(
    tmp_path: Path, managers: list[str], expected: str
) -> None:
    """The rehearsal runs commands on one upgraded manager and, if any is left, on one with the old version.

    The page therefore only counts the managers in the calls: a single one, whatever its name, is taken as upgraded.
    """
    calls = [Call("deploy", each) for each in managers]
    write_reports(outcome_with(steps=[step(calls=calls)]), tmp_path)
    assert expected in (tmp_path / page.HTML_FILE).read_text(encoding="utf-8")


def test_page_claims_only_what_was_tested(tmp_path: Path) -> None:
    # No step ran, the swarm was not compared with its state before the upgrade, and no rollback was tried.
    outcome = outcome_with(steps=[], compared=False, way_back=[])
    assert outcome.verdict is Decision.UNKNOWN
    write_reports(outcome, tmp_path)
    html = (tmp_path / page.HTML_FILE).read_text(encoding="utf-8")
    assert "Not compared with the baseline." in html
    assert "Not tested." in html
    assert "not compared" in (tmp_path / page.MARKDOWN_FILE).read_text(encoding="utf-8")


def test_decision_is_written_in_human_and_machine_readable_formats(tmp_path: Path) -> None:
    # The command, the manager that ran it, and its error. The angle brackets must be escaped in HTML.
    refused = Call("scale", "manager1", "rpc error: <unknown>")
    outcome = outcome_with(
        steps=[step_with_outage(11.5, leaderless_seconds=12.0, includes_leader=True, calls=[refused])],
        changes=[difference_finding(message("a <b> is lost"))],
    )
    write_reports(outcome, tmp_path)
    assert UPGRADE_ADAPTER.validate_json((tmp_path / page.JSON_FILE).read_bytes()) == outcome
    html, markdown = ((tmp_path / name).read_text(encoding="utf-8") for name in (page.HTML_FILE, page.MARKDOWN_FILE))
    for text in (html, markdown):
        assert "✗ NO-GO" in text
        assert outcome.advice["changed"] in unescape(text)
        assert all(each in unescape(text) for each in outcome.not_covered)
    assert "a &lt;b&gt; is lost" in html
    assert "rpc error: &lt;unknown&gt;" in html
    result = page.with_details(outcome, tmp_path)
    details = "\n".join(result.details)
    assert "✗ after step 1: scale, run on manager1: rpc error" in details
    assert "new leader after 12 s, management outage 11.5 s, 12 of 900 requests failed" in details
    assert outcome.advice["changed"] in result.format()
    page.FILES.remove(tmp_path)
    assert not [*tmp_path.iterdir()]


@pytest.mark.parametrize(("late", "verdict"), [(0.05, Decision.NO_GO), (0.12, Decision.UNKNOWN)])
def test_lag_in_one_step_explains_its_timeouts_and_outages(late: float, verdict: Decision) -> None:
    """Above a lag (`late`) of 0.1 s the host is overloaded, so the step's failures prove nothing about the upgrade."""
    requests = Requests(sent=90, late=late)
    request_with_limit = request_with(max_outage=0)
    assert outcome_with(steps=[step(serving="web is down", requests=requests)]).verdict is verdict
    # The whole run has the default outage of 0.4 s, which exceeds the limit of 0 s.
    assert outcome_with(steps=[step(requests=requests)], request=request_with_limit).verdict is verdict


@pytest.mark.parametrize(("call", "verdict"), [("deploy", Decision.UNKNOWN), ("join", Decision.GO)])
def test_failed_deploy_after_the_last_step_is_unknown_but_a_failed_join_is_a_go(call: str, verdict: Decision) -> None:
    """Only commands on services affect the decision, and one failed attempt is too little evidence for a no-go."""
    assert outcome_with(steps=[step(calls=[Call(call, "manager1", "an error")])]).verdict is verdict
