"""An upgrade's answer has its costs and warnings in every output, and refers to the user's own files."""

from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.upgrades import decide_outcome, successful_upgrade
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.upgrade.options import WORKLOAD_DIRECTORY
from swarmdrill._internal.cli.upgrade.rehearsal import _conclude
from swarmdrill._internal.cli.upgrade.stack_drill import build_stack_drill
from swarmdrill._internal.commands.upgrade.preflight.checks import Check, CheckResult, run_preflight_checks
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.commands.upgrade.preflight.sources.lab import with_declared_replicas
from swarmdrill._internal.commands.upgrade.report import page
from swarmdrill._internal.commands.upgrade.report.answer import as_result
from swarmdrill._internal.judge.results import BeforeAfter
from swarmdrill._internal.reports import signature
from swarmdrill._internal.request.compose_file import Adaptation, ComposeFile

STACK = """\
volumes: {data: {}}
services:
  web:
    image: nginx
    volumes: ["data:/data"]
"""
PORTS = "    ports: [{target: 80, published: 8080, mode: host}]\n"


@pytest.fixture(autouse=True)
def compose(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    return tmp_path / "compose.yaml"


def test_every_output_has_the_costs_and_warnings(tmp_path):
    warning = Check("replicas", CheckResult.WARNING, quoted("only one replica: db"), quoted("Plan for downtime."))
    outcome = decide_outcome(successful_upgrade(checks=[warning]))
    signature.generate_key_pair(tmp_path / "key")
    page.render_report(outcome).write_signed(tmp_path, tmp_path / "key")
    conclusion = _conclude(outcome, tmp_path, tmp_path / "key")
    summary = conclusion.result
    for text in (
        conclusion.terminal_text,
        summary.as_text(),
        summary.as_markdown().partition("<details>")[0],
        Path(page.HTML_FILE).read_text().partition("</header>")[0],
        Path(page.MARKDOWN_FILE).read_text(),
    ):
        assert "longest outage on the probed ports: 0.4 s; 12 of 900 requests failed" in text
        assert "only one replica: db" in text
        assert "Plan for downtime." in text
        assert "a rollback after step 1 failed (downgrade only): refused" in text


def test_service_that_stayed_down_comes_before_the_measured_outage():
    services = [BeforeAfter("search", "1/1", "0/1", ok=False), BeforeAfter("web", "3/3", "3/3", ok=True)]
    _, first, *_ = as_result(replace(decide_outcome(successful_upgrade()), services=services)).format().splitlines()
    assert first == "  Time  still down or degraded after the upgrade: search (0/1)"


def test_replicas_that_the_lab_reduced_get_no_warning(compose):
    compose.write_text("services: {web: {deploy: {replicas: 3}}, db: {image: db}}")
    stack = ComposeFile(read_yaml(compose), {})
    stack.adaptation = Adaptation({"services": {"web": {"deploy": {"replicas": 1}}, "db": {}}})
    deployed = [{"Spec": {"Name": each, "Mode": {"Replicated": {"Replicas": 1}}}} for each in ("app_web", "app_db")]
    checks = run_preflight_checks(with_declared_replicas(SwarmFacts([], deployed, []), {"app": stack}))
    assert [each.finding for each in checks if each.id == "replicas"] == ["only one replica: app_db"]


def test_error_of_a_probe_points_at_its_port(compose):
    compose.write_text(STACK + PORTS)
    drill = build_stack_drill(compose, (), WORKLOAD_DIRECTORY / "document.yaml")
    assert str(drill.file.error_at(("probes", 0, "http"), quoted("no mesh"))) == f"{compose}:6:12: no mesh"


@pytest.mark.parametrize(
    ("ports", "options", "status", "remedy"),
    [
        ("", [], 2, "publish a web server's port"),
        (PORTS, ["--http-port=81"], 2, "--http-port 81: choose 8080"),
    ],
    ids=["no port", "wrong port"],
)
def test_messages_about_a_stack_assume_no_drill_file(compose, capsys, ports, options, status, remedy):
    compose.write_text(STACK + ports)
    assert main(["upgrade", "--from=26.1.5", "--to=28.5.2", "--stack=compose.yaml", "--plan", *options]) == status
    errors = capsys.readouterr().err
    assert remedy in errors
    assert [each for each in ("drill.yaml", "data.exclude", "lab.network") if each in errors] == []


def test_stack_can_exclude_only_a_store_that_it_has(compose, capsys):
    compose.write_text(STACK + PORTS)
    command = ["upgrade", "--from=26.1.5", "--to=28.5.2", "--plan"]
    assert main([*command, "--stack=compose.yaml", "--exclude-store=web:/cache"]) == 0
    assert main([*command, "--stack=compose.yaml", "--exclude-store=misspelt"]) == 2
    assert "The stacks do not use misspelt" in capsys.readouterr().err
    assert main([*command, "--exclude-store=web:/cache"]) == 2
    assert "requires --stack or --from-backup" in capsys.readouterr().err


@pytest.mark.parametrize(("ids", "options"), [("any", []), ("same", ["--max-failed=0"]), ("same", ["--max-outage=5s"])])
def test_drill_without_an_http_probe_is_told_what_to_add_if_no_added_server_will_do(compose, capsys, ids, options):
    compose.write_text(STACK)
    drill = "{version: 2, stack: compose.yaml, backup: [{run: sync}], restore: [{run: sync}], judge: {ids: %s}}"
    compose.with_name("drill.yaml").write_text(drill % ids)
    assert main(["upgrade", "--from=26.1.5", "--to=28.5.2", "--drill=drill.yaml", "--plan", *options]) == 2
    assert "Add one under `probes`, and a web server" in capsys.readouterr().err
