"""The change ticket has what a board and an operator need, once, and leaves the rest to the HTML page."""

import json
import re
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.upgrades import decide_outcome, step, successful_upgrade
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.cli.upgrade.user_drill import describe_procedure
from swarmdrill._internal.commands.upgrade.job import ComparisonResult
from swarmdrill._internal.commands.upgrade.outcome import (
    UPGRADE_ADAPTER,
    Downtime,
    DrillCommand,
    Procedure,
    Requests,
    RollbackMethod,
    RollbackResult,
)
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, RiskMatch
from swarmdrill._internal.commands.upgrade.report import answer, page
from swarmdrill._internal.judge.results import Coverage, CoverageRow
from swarmdrill._internal.request.drill_file import read_drill

STORED = Path(__file__).parents[2] / "stored"
DOWNTIME = [Downtime("app_db", 31, 20, recovered=True), Downtime("app_web", 0, 0, recovered=True)]
ROLLBACKS = [
    RollbackResult(RollbackMethod.ENGINES, 1, True, "", 131, outages=["service outage 80.0 s"]),
    RollbackResult(RollbackMethod.BACKUP, 1, True, "", 50, outages=["service outage 30.0 s"]),
]


def render(outcome, name=page.MARKDOWN_FILE):
    return page.render_report(outcome).contents[name].decode()


def section(outcome, heading):
    return render(outcome).partition(f"## {heading}\n")[2].partition("\n## ")[0]


def outcome_with(**fields):
    return replace(decide_outcome(successful_upgrade(way_back=ROLLBACKS)), **fields)


def test_steps_are_listed_as_written_with_production_hosts():
    script = "set -e\necho '```'\nsystemctl restart docker"
    steps = [DrillCommand("./check.sh *", "worker1"), DrillCommand(script, "managers", "rolling")]
    outcome = outcome_with(drill="Redmine", procedure=Procedure(steps=steps), hosts={"worker1": "swarm-w1"})
    assert "Drill: Redmine." in render(outcome)
    procedure = section(outcome, "Procedure")
    assert "2. On swarm-w1: ` ./check.sh * `" in procedure
    assert "3. On every manager, one after the other, waiting until all nodes are ready:" in procedure
    assert "\n    ````sh\n    set -e\n    echo '```'\n    systemctl restart docker\n    ````\n" in procedure


def test_short_form_names_the_hosts_in_order_and_each_command_once():
    drain, activate = (DrillCommand(f"{verb} $UPGRADE_NODE", "other-manager") for verb in ("drain", "activate"))
    outcome = outcome_with(
        steps=[step(), replace(step(led=True), machines=["manager1"])],
        procedure=Procedure(before=[drain], reboot=True, after=[activate]),
        hosts={"manager1": "alpha", "manager2": "beta"},
    )
    procedure = section(outcome, "Procedure")
    assert "For beta and alpha (the leader), in this order:" in procedure
    assert procedure.index(drain.run) < procedure.index("and reboot") < procedure.index(activate.run)
    assert procedure.count(drain.run) == 1
    assert "On another manager" in procedure
    assert "On alpha: ` drain" in section(replace(outcome, lab={"managers": "1"}), "Procedure")


def test_only_an_unsigned_ticket_quotes_steps_and_only_those_of_the_upgrade_without_a_name(tmp_path):
    before = [{"run": "drain -pQUOTED"}, {"name": "log in", "run": "ssh -pCANARY $UPGRADE_NODE"}]
    steps = [{"run": "dump -pCANARY"}]
    keys = {"version": 2, "stack": "c.yaml", "backup": steps, "restore": steps, "upgrade": {"before": before}}
    (tmp_path / "drill.yaml").write_text(json.dumps(keys))
    drill = read_drill(tmp_path / "drill.yaml", check_files=False).spec
    outcome = outcome_with(procedure=describe_procedure(drill, has_own_rollback=True))
    documents = page.render_report(outcome, describe_procedure(drill, has_own_rollback=True, for_ticket=True))
    assert [*documents.contents] == [page.JSON_FILE, page.HTML_FILE]
    assert not re.search(b"QUOTED|CANARY", b"".join(documents.contents.values()))
    ticket = documents.unsigned_contents[page.MARKDOWN_FILE].decode()
    assert "CANARY" not in ticket
    for text in ("drain -pQUOTED", "log in", "backup.0", "restore.0", "Set `UPGRADE_NODE`", "is not signed"):
        assert text in ticket
    assert page.MARKDOWN_FILE in page.render_report(outcome, outcome.procedure).contents


def test_each_service_has_its_downtime():
    downtime = section(outcome_with(downtime=[*DOWNTIME, Downtime("app_queue", 9, 9, recovered=False)]), "Downtime")
    assert "| all tasks of app_db | 31 s in all; at most 20 s at a time |" in downtime
    assert "| all tasks of app_queue | 9 s, and still down at the end |" in downtime
    assert "| all tasks of app_web | 0 s |" in downtime


def test_restore_has_its_commands_and_its_time_includes_the_downgrade():
    procedure = Procedure(backup=[DrillCommand("./backup.sh", "client")], restore=[DrillCommand("./undo.sh", "all")])
    outcome = outcome_with(procedure=procedure)
    assert "./backup.sh" in section(outcome, "Procedure")
    rollback = section(outcome, "Rollback")
    assert "On every node, at once: ` ./undo.sh `" in rollback
    assert "Worked in 131 s." in rollback
    assert "Worked in 181 s, including the downgrade." in rollback
    assert "181.0 s" in render(outcome, page.HTML_FILE)
    assert "pre-upgrade backup): 181 s in all" in render(outcome, page.HTML_FILE)


def test_lost_store_is_explained_once():
    stores = [
        CoverageRow("volume", "app_db", Coverage.LOST, "its 3 files are gone", ("manager1",)),
        CoverageRow("volume", "app_files", Coverage.NOT_EXERCISED, nodes=("manager1",)),
    ]
    outcome = outcome_with(coverage=stores, hosts={"manager1": "alpha"})
    assert "✗ volume app_db: lost" in section(outcome, "Data")
    assert "✓ still on alpha, and no check found damage: volume app_files" in section(outcome, "Data")
    assert render(outcome).count("its 3 files are gone") == 1


def warning(check_id, source="lab", **fields):
    return Check(check_id, CheckResult.WARNING, quoted(f"found {check_id}"), quoted("Mind it."), source, **fields)


def risk(rule, service):
    return warning(rule, "compose.yaml", risk=RiskMatch("service", [service], "", services=[service]))


@pytest.mark.parametrize(
    ("check", "is_measured", "is_shown"),
    [
        (Check("updates", CheckResult.PASSING, quoted("found nothing")), True, False),
        (warning("replicas"), True, False),
        (warning("replicas"), False, True),
        (warning("replicas", "context prod"), True, True),
        (risk("local-volume-unpinned", "app_db"), True, False),
        (risk("local-volume-unpinned", "app_web"), True, True),  # its task stayed only by chance
        (risk("restart-policy", "app_web"), True, False),
        (risk("restart-policy", "app_web"), False, True),
        (risk("restart-policy", "not_in_the_lab"), True, True),
        (risk("traefik-api", "app_web"), True, True),
    ],
)
def test_passed_checks_and_settled_warnings_are_only_in_the_html_page(check, is_measured, is_shown):
    results = successful_upgrade(checks=[check, warning("constraints", pinned_services=["app_db"])])
    results.notes.downtime = DOWNTIME if is_measured else ()
    results.comparison = ComparisonResult(is_complete=is_measured)
    outcome = decide_outcome(results)
    assert render(outcome).count(check.finding) == int(is_shown)
    assert check.finding in render(outcome, page.HTML_FILE)


def test_decision_of_an_earlier_release_has_a_ticket():
    outcome = UPGRADE_ADAPTER.validate_json((STORED / "e5301082/upgrade.json").read_bytes())
    assert outcome.steps[0].machines[0] in section(outcome, "Procedure")
    assert "including the downgrade" in section(outcome, "Rollback")


@pytest.mark.parametrize("failed", [0, 40])
def test_failed_requests_are_explained_beside_the_downtime(failed):
    measured = replace(step(), requests=Requests(sent=100, failed=failed))
    downtime = section(outcome_with(steps=[measured], requests=measured.requests, downtime=DOWNTIME), "Downtime")
    assert ("nodes that are drained or down" in downtime) == bool(failed)


def test_rollback_is_not_promised_between_the_operators_steps():
    own = outcome_with(procedure=Procedure(steps=[DrillCommand("./upgrade.sh", "client")]))
    assert "not tested between your steps" in answer.rollback_summary(own)
    assert answer.rollback_summary(outcome_with()) == "Rollback works after every step."


def test_stop_is_not_placed_at_a_step_that_the_operator_never_wrote():
    own = outcome_with(procedure=Procedure(steps=[DrillCommand("./upgrade.sh", "client")]), stopped_step="all to 28")
    assert "all to 28" not in section(own, "Procedure")
    assert "The rehearsal stopped at the failure above." in section(own, "Procedure")


@pytest.mark.parametrize(("outage", "lead"), [(0.0, "would have seen no outage"), (70.0, "an outage of up to 70.0 s")])
def test_ticket_leads_with_what_users_would_have_seen(outage, lead):
    requests = Requests(3462, 763, {"http://{node}/": outage}, failed_behind_balancer=21)
    outcome = outcome_with(requests=requests, downtime=DOWNTIME)
    opening = render(outcome).split("\n\n")[1]
    assert lead in opening
    assert "21 of 3462" in opening
    assert "app_db" in opening
    assert "763 failed without one" in section(outcome, "Downtime")
    assert ("on all nodes | at most 70.0 s at a time |" in section(outcome, "Downtime")) == bool(outage)
    assert "would have seen" not in render(replace(outcome, has_added_server=True))


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({"replacement_reason": "manager1 reported: E: Held packages"}, "alpha reported: E: Held packages"),
        ({"repairs": ["manager1 was restarted"]}, "alpha was restarted"),
    ],
)
def test_rollback_that_needed_the_labs_help_has_not_simply_worked(fields, expected):
    outcome = outcome_with(way_back=[replace(ROLLBACKS[0], **fields)], hosts={"manager1": "alpha"})
    assert expected in section(outcome, "Rollback")
    assert "Worked" not in render(outcome)
    assert "needed the lab's help" in answer.warning_rows(outcome)[0][1]
    assert not answer.rollback_summary(outcome)


def test_findings_name_production_hosts_and_keep_their_commands():
    warning = "manager1 and manager10 ran `ssh manager1 a*b` in /srv/manager1, not on manager2."
    ticket = render(outcome_with(warnings=[warning], hosts={"manager1": "manager2", "manager2": "db_1"}))
    assert "manager2 and manager10 ran `ssh manager1 a*b` in /srv/manager1, not on db_1." in ticket


def test_tab_in_a_command_is_kept():
    command = "cut -d'\t' -f1"
    ticket = render(outcome_with(procedure=Procedure(steps=[DrillCommand(command, "client")]), repeat=command))
    assert ticket.count(command) == 2


def test_images_that_the_lab_replaced_are_named():
    note = quoted("app_web: the lab's built-in nginx replaces the official image").with_kind(NoteKind.ROUTINE)
    assert note in section(decide_outcome(successful_upgrade(untried=[note])), "Not covered")


def test_first_step_links_a_backup_if_the_lab_has_recorded_none():
    assert "docs/maintenance-backup.md" in section(outcome_with(procedure=Procedure()), "Procedure").splitlines()[1]


def test_rebooted_nodes_have_their_production_names():
    fields = {"rebooted": ["manager1"], "reboot_required": ["manager1", "manager2"], "hosts": {"manager1": "alpha"}}
    procedure = section(outcome_with(procedure=Procedure(), **fields), "Procedure")
    assert "rebooted alpha. The lab had created `/var/run/reboot-required` on alpha, manager2." in procedure
