"""The decision of an upgrade rehearsal (go, no-go or unknown), and the reports that state it.

`done(...)` builds the results of a successful one-step upgrade, `step(...)` one step, and `decided` their outcome.
By default, 12 of 900 requests failed and the longest outage was 0.4 s. Times are in seconds.

- `done`: `roster` is the swarm's size, `way_back` the rollback results, and `pace` the lab's slowdown factor.
  `cut_short` is why the run ended early, `silent` lists unmonitored targets, and `untried` the cases not tested.
- `step`: `problem`, `discovery`, `serving`, `members` and `ingress` hold failures. `unmanaged` is the management
  outage, and `led` is whether the step included the leader.
- `Requests(sent, failed, outages)`: `late` is the load generator's lag (99th percentile), and `latest` its maximum.
  A `late` above 0.1 times `pace` means that the host is overloaded.
- `RollbackResult(method, step number, works, error)` and `Call(command, manager, error)`.
"""

from dataclasses import replace
from html import unescape
from pathlib import Path
from typing import Any

import pytest

from fakes.drilled.upgrades import MOVES, VERSIONS, decided, done, step
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import using_language
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import main
from swarmdrill._internal.commands.upgrade.decision import NEEDS_FULL_DEPTH
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import (
    UPGRADE_ADAPTER,
    Call,
    Decision,
    Interruption,
    Requests,
    RollbackMethod,
    RollbackResult,
    UpgradeOutcome,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult
from swarmdrill._internal.commands.upgrade.report import page
from swarmdrill._internal.commands.upgrade.request import Depth, UpgradeRequest
from swarmdrill._internal.judge.attribution import difference_finding, timeout_finding
from swarmdrill._internal.pipeline import signature

# An outage of 1 s was measured, but the load generator once stalled for 1.9 s.
STALLED_LOAD = Requests(900, 0, {"page": 1.0}, latest=1.9)


def write(outcome: UpgradeOutcome, directory: Path) -> None:
    """Write the reports of `outcome` to `directory`, signed with a new key."""
    key = directory.with_name(f"{directory.name}.key")
    signature.generate_key_pair(key)
    page.write(outcome, directory, key)


def test_the_page_is_japanese_and_its_json_english(tmp_path: Path) -> None:
    outcome = decided(done(steps=[step(problem=message("{program} is missing", program="dockerd"))]))
    with using_language("ja"):
        write(outcome, tmp_path)
    for name in (page.HTML, page.MARKDOWN):
        assert "dockerdがありません" in (tmp_path / name).read_text(encoding="utf-8")
    assert (tmp_path / page.JSON).read_bytes().isascii()


class TestDecision:
    def test_outages_and_failed_requests_alone_are_a_go(self) -> None:
        outcome = decided(done())
        assert (outcome.verdict, outcome.reasons) == (Decision.GO, [])
        assert outcome.not_covered

    @pytest.mark.parametrize(
        ("changed", "reason"),
        [
            ({"checks": [Check("subnets", CheckResult.ERROR, message("front"))]}, "subnets: front"),
            ({"steps": [step(problem="no leader")]}, "manager2 to 28.5.2: no leader"),
            ({"steps": [step(discovery="worker1 does not find web.1")]}, "does not find web.1"),
            ({"steps": [step(serving="web does not run")]}, "manager2 to 28.5.2: web does not run"),
            ({"steps": [step(members="manager1 is not a member")]}, "manager2 to 28.5.2: manager1 is not a member"),
            ({"steps": [step(ingress="not joined")]}, "manager2 to 28.5.2: not joined"),
            ({"interruptions": [Interruption("it dies", "m", "", "", "no leader", 1)]}, "the repair failed: no leader"),
            ({"changes": [difference_finding(message("config/page is lost"))]}, "config/page is lost"),
            (
                {"way_back": [RollbackResult(RollbackMethod.BACKUP, 1, False, "no leader")]},
                "rollback from the backup failed after step 1: no leader",
            ),
            (
                {"request": UpgradeRequest(VERSIONS, MOVES, max_outage=0.3)},
                "outage of 0.4 s exceeds the limit of 0.3 s",
            ),
            ({"request": UpgradeRequest(VERSIONS, MOVES, max_failed=11)}, "12 requests failed; the limit is 11"),
        ],
    )
    def test_each_regression_is_a_no_go(self, changed: dict[str, Any], reason: str) -> None:
        outcome = decided(done(**changed))
        assert outcome.verdict is Decision.NO_GO
        assert reason in "\n".join(outcome.reasons)

    @pytest.mark.parametrize(
        ("changed", "reason"),
        [
            ({"steps": []}, "0 of 1 steps were completed"),
            ({"roster": SwarmSize(3, 0)}, "the plan does not upgrade every node"),
            ({"cut_short": message("no leader")}, "ended early: no leader"),
            ({"requests": Requests()}, "no requests were sent"),
            ({"silent": ["the page on manager1"]}, "monitoring stopped early for the page on manager1"),
            (
                {"way_back": [RollbackResult(RollbackMethod.ENGINES, 1, False, "refused")]},
                "the pre-upgrade backup was not",
            ),
            (
                {
                    "requests": Requests(9, 9, {"page": 99.0}, late=0.4),
                    "request": UpgradeRequest(VERSIONS, MOVES, max_failed=0),
                },
                "this host is overloaded",
            ),
            ({"requests": Requests(900, 0, {}, late=0.4)}, "this host is overloaded"),
            ({"requests": Requests(900, 0, {}, late=9), "steps": [step(problem="not ready")]}, "28.5.2: not ready"),
            ({"requests": STALLED_LOAD, "request": UpgradeRequest(VERSIONS, MOVES, max_outage=0.5)}, "sent for 1.9 s"),
            ({"requests": STALLED_LOAD, "request": UpgradeRequest(VERSIONS, MOVES, max_outage=2.0)}, "sent for 1.9 s"),
            ({"requests": STALLED_LOAD, "request": UpgradeRequest(VERSIONS, MOVES, max_failed=0)}, "sent for 1.9 s"),
            ({"checks": [Check("clients", CheckResult.UNKNOWN, message("not asked"))]}, "clients: not asked"),
        ],
    )
    def test_incomplete_run_is_unknown(self, changed: dict[str, Any], reason: str) -> None:
        outcome = decided(done(**changed))
        assert outcome.verdict is Decision.UNKNOWN
        assert reason in "\n".join(outcome.reasons)

    def test_stalled_load_generator_matters_only_near_a_limit(self) -> None:
        distant_limits = UpgradeRequest(VERSIONS, MOVES, max_outage=3.0, max_failed=60)
        assert decided(done(requests=STALLED_LOAD, request=distant_limits)).verdict is Decision.GO
        assert (
            decided(done(requests=replace(STALLED_LOAD, outages={"page": 5.0}), request=distant_limits)).verdict
            is Decision.NO_GO
        )

    def test_busy_host_explains_a_timeout_but_not_a_loss(self) -> None:
        late = Requests(900, late=9)
        timeout = timeout_finding(message("b does not run"))
        lost = difference_finding(message("a is lost"))
        only_timeout, both = (decided(done(requests=late, changes=each)) for each in ([timeout], [timeout, lost]))
        assert (only_timeout.verdict, "b does not run" in only_timeout.reasons) == (Decision.UNKNOWN, True)
        assert (both.verdict, both.reasons[0]) == (Decision.NO_GO, "a is lost")
        assert decided(done(requests=late, steps=[step(members="m is not a member")])).causes == ["members-changed"]

    @pytest.mark.parametrize(("late", "verdict"), [(0.3, Decision.GO), (0.5, Decision.UNKNOWN)])
    def test_allowed_lag_scales_with_the_labs_pace(self, late: float, verdict: Decision) -> None:
        assert decided(done(requests=Requests(900, late=late), pace=4)).verdict is verdict

    def test_lab_failure_keeps_an_earlier_no_go(self) -> None:
        assert decided(done(), "ssh: no route").verdict is Decision.UNKNOWN
        assert (
            decided(done(changes=[difference_finding(message("config/page is lost"))]), "ssh: no route").verdict
            is Decision.NO_GO
        )


@pytest.mark.parametrize(
    ("machines", "causes"),
    [("manager1 manager2 manager3", []), ("manager1 manager2", ["quorum-lost"]), ("worker1 worker2", ["quorum-lost"])],
)
def test_quorum_loss_is_excused_only_if_a_majority_is_upgraded(machines: str, causes: list[str]) -> None:
    steps = [replace(step(unmanaged=600.0), machines=machines.split())]
    assert decided(done(steps=steps, roster=SwarmSize(5, 2))).causes == causes


@pytest.mark.parametrize(
    # The management outage may last 10 s, or 60 s if the step included the leader. A single manager has no limit.
    ("managers", "leaderless", "unmanaged", "causes"),
    [
        (3, None, 9.0, []),
        (3, None, 11.0, ["quorum-lost"]),
        (3, 58.0, 59.0, []),
        (3, 60.0, 61.0, ["quorum-lost"]),
        (1, None, 61.0, []),
    ],
)
def test_long_management_outage_is_excused_only_for_the_leader(
    managers: int, leaderless: float | None, unmanaged: float, causes: list[str]
) -> None:
    steps = [step(leaderless=leaderless, unmanaged=unmanaged, led=leaderless is not None)]
    assert decided(done(steps=steps, roster=SwarmSize(managers, 0))).causes == causes


def test_later_election_does_not_excuse_a_followers_quorum_loss() -> None:
    assert decided(done(steps=[step(leaderless=56.0, unmanaged=55.0)], roster=SwarmSize(3, 0))).causes == [
        "quorum-lost"
    ]


@pytest.mark.parametrize(("outage", "verdict"), [(0, Decision.UNKNOWN), (3.5, Decision.UNKNOWN), (6, Decision.NO_GO)])
def test_outage_limit_is_undecided_if_requests_are_too_far_apart(outage: float, verdict: Decision) -> None:
    limited = UpgradeRequest(VERSIONS, MOVES, max_outage=2.0)
    assert decided(done(requests=Requests(90, 0, {"page": outage}, gap=3.5), request=limited)).verdict is verdict


def test_point_of_no_return_requires_a_tested_restore() -> None:
    assert (
        page.rollback_summary(decided(done(way_back=[RollbackResult(RollbackMethod.ENGINES, 1, False, "refused")])))
        == ""
    )


@pytest.mark.parametrize("wrong", ["--backup={}/none", "--api-client=x", "--max-failed=-1"])
def test_refused_request_removes_the_reports_of_the_previous_run(
    wrong: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    write(decided(done()), reports := tmp_path / "reports")
    assert (
        main.main(["upgrade", "--from=26.1.5", "--to=28.5.2", f"--reports-dir={reports}", wrong.format(tmp_path)]) == 2
    )
    assert not [*reports.iterdir()]


def test_lag_during_the_steps_does_not_excuse_a_failed_restore() -> None:
    rollbacks = [RollbackResult(RollbackMethod.BACKUP, 1, False, "secret/token is lost")]
    assert decided(done(requests=Requests(900, late=0.11), way_back=rollbacks)).causes == ["no-way-back"]


@pytest.mark.parametrize(("through", "is_covered"), [("manager1", False), ("manager2", True)])
def test_mixed_version_coverage_needs_calls_through_both_versions(
    through: str, is_covered: bool, tmp_path: Path
) -> None:
    outcome = decided(done(steps=[step(calls=[Call("deploy", "manager1"), Call("deploy", through)])]))
    write(outcome, tmp_path)
    assert ("management commands on managers with different versions" not in outcome.not_covered) == is_covered
    assert ("2 commands were run on managers of either version" in (tmp_path / page.MARKDOWN).read_text()) == is_covered


def test_untested_cases_are_listed_as_not_covered() -> None:
    assert {*NEEDS_FULL_DEPTH} < {*decided(done()).not_covered}
    full = UpgradeRequest(VERSIONS, MOVES, depth=Depth.FULL)
    assert "the drill ended early" in decided(done(request=full)).not_covered[0]
    assert decided(done(request=full, untried=[message("a power cut")])).not_covered[1] == "a power cut"


@pytest.mark.parametrize(
    # `works` has, by step number, whether each of the first two rollback methods works.
    ("works", "expected"),
    [
        ({1: (True, True), 2: (False, True)}, "Rollback works after every step."),
        ({2: (True, True)}, "Rollback works after step 2; other steps were not tested."),
        ({2: (False, False), 1: (True, False)}, "Point of no return: step 2 (manager2 to 28.5.2). No tested"),
        (
            {2: (False, False)},
            "Point of no return: step 2 (manager2 to 28.5.2) or earlier (not all earlier steps were tested).",
        ),
    ],
)
def test_point_of_no_return_is_the_first_step_without_a_rollback(
    works: dict[int, tuple[bool, bool]], expected: str
) -> None:
    rollbacks = [
        RollbackResult(method, n, ok, "")
        for n, both in works.items()
        for method, ok in zip(RollbackMethod, both, strict=False)
    ]
    assert page.rollback_summary(decided(done(steps=[step(), step()], way_back=rollbacks))).startswith(expected)


@pytest.mark.parametrize("changed", [None, page.JSON, page.HTML, page.MARKDOWN])
def test_decision_is_signed(changed: str | None, tmp_path: Path) -> None:
    write(decided(done(changes=[difference_finding(message("config/page is lost"))])), tmp_path)
    if changed:
        (tmp_path / changed).write_text("GO", encoding="utf-8")
    status = main.main(["verify-certificate", str(tmp_path / page.ENVELOPE), f"--key={tmp_path}.key.pub"])
    assert status == (ExitStatus.FAILED if changed else ExitStatus.GOOD)


@pytest.mark.parametrize(
    ("through", "expected"),
    [(["manager1", "manager2"], "on managers of either version"), (["manager1"], "none had the old version")],
)
def test_page_reports_mixed_versions_only_if_calls_used_both(tmp_path: Path, through: list[str], expected: str) -> None:
    calls = [Call("deploy", each) for each in through]
    write(decided(done(steps=[step(calls=calls)])), tmp_path)
    assert expected in (tmp_path / page.HTML).read_text(encoding="utf-8")


def test_page_claims_only_what_was_tested(tmp_path: Path) -> None:
    outcome = decided(done(steps=[], compared=False, way_back=[]))
    assert outcome.verdict is Decision.UNKNOWN
    write(outcome, tmp_path)
    html = (tmp_path / page.HTML).read_text(encoding="utf-8")
    assert "Not compared with the baseline." in html
    assert "Not tested." in html
    assert "not compared" in (tmp_path / page.MARKDOWN).read_text(encoding="utf-8")


def test_decision_is_written_in_human_and_machine_readable_formats(tmp_path: Path) -> None:
    refused = Call("scale", "manager1", "rpc error: <unknown>")
    outcome = decided(
        done(
            steps=[step(calls=[refused], leaderless=12.0, unmanaged=11.5, led=True)],
            changes=[difference_finding(message("a <b> is lost"))],
        )
    )
    write(outcome, tmp_path)
    assert UPGRADE_ADAPTER.validate_json((tmp_path / page.JSON).read_bytes()) == outcome
    html, markdown = ((tmp_path / name).read_text(encoding="utf-8") for name in (page.HTML, page.MARKDOWN))
    for text in (html, markdown):
        assert "✗ NO-GO" in text
        assert outcome.advice["changed"] in unescape(text)
        assert all(each in unescape(text) for each in outcome.not_covered)
    assert "a &lt;b&gt; is lost" in html
    assert "rpc error: &lt;unknown&gt;" in html
    terminal = "\n".join(page.terminal_summary(outcome, tmp_path))
    assert "✗ after step 1: scale, run on manager1: rpc error" in terminal
    assert "new leader after 12 s, management outage 11.5 s, 12 of 900 requests failed" in terminal
    assert outcome.advice["changed"] in terminal
    page.remove(tmp_path)
    assert not [*tmp_path.iterdir()]


@pytest.mark.parametrize(("late", "verdict"), [(0.05, Decision.NO_GO), (0.12, Decision.UNKNOWN)])
def test_lag_in_one_step_explains_its_timeouts_and_outages(late: float, verdict: Decision) -> None:
    requests, limited = Requests(90, late=late), UpgradeRequest(VERSIONS, MOVES, max_outage=0)
    assert decided(done(steps=[step(serving="web is down", requests=requests)])).verdict is verdict
    assert decided(done(steps=[step(requests=requests)], request=limited)).verdict is verdict


@pytest.mark.parametrize(("call", "verdict"), [("deploy", Decision.UNKNOWN), ("join", Decision.GO)])
def test_failed_deploy_after_the_last_step_is_unknown_but_a_failed_join_is_a_go(call: str, verdict: Decision) -> None:
    assert decided(done(steps=[step(calls=[Call(call, "manager1", "no")])])).verdict is verdict
