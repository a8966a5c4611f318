"""The offline check of `swarmdrill upgrade` (no --from, so no lab): exit codes, custom rules and invalid input.

Exit codes: 0 nothing is certain to break, 1 something must be fixed, 2 bad request, 3 the check is incomplete.
In the output, ✗ marks a certain match of a risk rule, and ! a possible one.
"""

import io
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest

from fakes import ROOT
from fakes.logs.backup_builder import UNLOCK_KEY, BackupBuilder
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.base.text import display_width
from swarmdrill._internal.cli import main

CENTURY_DAYS = 36500  # a certificate lifetime that outlasts these tests
# The documentation's example rule, `old-log-agent`. For Docker ">=29", it matches a service with
# `image = "*/log-agent", tag = "<4.2"`, and the match is certain if the service mounts the Docker socket.
RULES_README = ROOT / "harness/swarmdrill/_internal/commands/upgrade/risks/README.md"
EXAMPLE_RULE = RULES_README.read_text(encoding="utf-8").split("```toml\n")[1].split("```")[0]
# One service that mounts the Docker socket. %s is its image.
STACK_TEMPLATE = """\
services:
  app: {image: '%s', volumes: ['/run/docker.sock:/s'], ports: [{target: 80, published: 80, mode: host}]}
secrets: {key: {file: missing}}"""
# The inputs that the tests name in options: stacks (.yaml), daemon.json files (.json), custom rules (.toml) and keys.
FILES = {
    # Docker 29.0 rejects the API version of Traefik 2.11 (the built-in rule `traefik-api`).
    "old.yaml": STACK_TEMPLATE % "traefik:${TRAEFIK_TAG:-v2.11.2}",
    # Only a possible risk under the built-in rules, because it mounts the Docker socket.
    "agent.yaml": STACK_TEMPLATE % "team/log-agent:4.1",
    "telegraf.yaml": STACK_TEMPLATE % "telegraf:1.19",
    "unset.yaml": STACK_TEMPLATE % "traefik:${TRAEFIK_TAG}",
    "external.yaml": "services: {app: {networks: [lan]}}\nnetworks: {lan: {external: true}}",
    "web.yaml": "services: {web: {image: x, ports: ['80:80']}}\nnetworks: {default: {driver_opts: {encrypted: ''}}}",
    "api.json": '{"min-api-version": "1.24"}',
    "nft.json": '{"firewall-backend": "nftables"}',
    # Says that Docker 29 breaks log-agent before 4.2, which makes agent.yaml a certain risk.
    "own.toml": EXAMPLE_RULE,
    # A custom rule with the id of a built-in one replaces it.
    "replace.toml": EXAMPLE_RULE.replace("old-log-agent", "traefik-api"),
    # Declares that the rules are complete for Docker 99.0.
    "covers.toml": 'covers = "=99.0"',
    # `when = false` disables a built-in rule. The second and third file name rules that do not exist.
    "off.toml": '[[rule]]\nid = "traefik-api"\nwhen = false',
    "misspelt.toml": '[[rule]]\nid = "open-file-limit"\nwhen = false',
    "invented.toml": '[[rule]]\nid = "zzz"\nwhen = false',
    "override.yaml": "services: {proxy: {deploy: {replicas: 2}}, web: {image: nginx}}",
    # The stack gives the full name of a Docker Hub image, and the rule its short name.
    "hub.yaml": STACK_TEMPLATE % "docker.io/library/log-agent:4.1",
    "hub.toml": EXAMPLE_RULE.replace("*/", ""),
    "wrong-key": "SWMKEY-1-" + "B" * 42 + "A",
    "key": UNLOCK_KEY,
    "pytest.ini": "[pytest]",
}


class CommandResult(NamedTuple):
    status: int
    output: str


@pytest.fixture
def upgrade(tmp_path, monkeypatch, capsys):
    """Write `FILES`, and return a function that runs `swarmdrill upgrade` and returns its exit code and output."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    for name, text in FILES.items():
        Path(name).write_text(text)

    def run(options: str) -> CommandResult:
        status = main.main(["upgrade", *options.split()])
        return CommandResult(status, "".join(capsys.readouterr()))

    return run


@pytest.mark.parametrize(
    ("options", "status", "text"),
    [
        ("--current=27.5.0 --to=27.5.1 --stack=old.yaml", 0, "✓ No known risk of Docker 27.5.1 applies"),
        ("--to=5:29.0.0-1~debian.13~trixie --stack=old.yaml", 1, "✗ app (traefik-api, old.yaml)"),
        ("--to=29.0.0 --stack=old.yaml --lang=ja", 1, "デーモン"),
        ("--to=v29.0.0 --stack=agent.yaml", 0, "! app (docker-socket-api"),
        ("--to=29.0.0 --stack=unset.yaml", 0, "unset variables: services.app.image"),
        ("--to=29.0.0 --stack=external.yaml", 0, "were not checked: lan"),
        ("--to=29.9.0 --stack=agent.yaml", 0, "! Nothing is certain to break"),
        # A version that the rules do not cover makes the check incomplete, unless something is certain to break.
        ("--to=99.0.0 --stack=agent.yaml", 3, "the rules are complete only up to Docker 29.10.2"),
        ("--to=29 --stack=agent.yaml", 3, "Give the full version"),
        ("--to=19.03.15 --stack=agent.yaml", 3, "the rules cover only Docker >=20.10"),
        ("--to=29 --stack=agent.yaml", 3, "cover only Docker >=20.10, <=29.10.2"),
        ("--to=20 --stack=agent.yaml", 3, "cover only Docker >=20.10, <=29.10.2"),
        ("--to=29.9.0 --stack=telegraf.yaml --daemon-json=api.json", 0, "! app (telegraf-docker-input"),
        ("--to=99.0.0 --stack=old.yaml", 1, "complete only up to Docker 29.10.2"),
        ("--to=99.0.0 --stack=agent.yaml --rules=covers.toml", 0, "Nothing is certain"),
        ("--to=100.0.0 --stack=agent.yaml --rules=covers.toml", 3, "complete only up to Docker 99.0"),
        ("--to=29.0.0 --stack=agent.yaml --rules=own.toml", 1, "✗ app (old-log-agent"),
        # The replacement rule is about log-agent, so Traefik no longer matches.
        ("--to=29.0.0 --stack=old.yaml --rules=replace.toml", 0, "Nothing is certain"),
        # Only the target engine itself can validate a daemon.json, so without it that is listed as not checked.
        ("--to=29.0.0 --stack=old.yaml --daemon-json=api.json", 0, "(daemon-json, Docker 29.0.0)"),
        ("--to=29.0.0 --daemon-json=api.json", 0, "only known problems were checked"),
        ("--to=29.0.0 --daemon-json=nft.json", 1, "✗ all nodes (nftables-backend"),
        # The minimum API is 1.44 from Docker 29.0, and 1.40 from 29.3.
        ("--to=29.2.1 --api-client=ci=1.41", 1, "rejects ci=1.41"),
        ("--to=29.3.0 --api-client=ci=1.41 -v", 0, "✓ the minimum API is 1.40"),
        ("--to=29.0.0 --api-client=ci=1.24 --daemon-json=api.json -v", 0, "✓ the minimum API is 1.24"),
        ("--to=29.0.0 --stack=old.yaml --rules=off.toml", 0, "disabled rules: traefik-api"),
        ("--to=29.0.0 --stack=hub.yaml --rules=hub.toml", 1, "✗ app (old-log-agent"),
        ("--to=29.0.0 --stack=old.yaml --rules=misspelt.toml", 2, "to disable; did you mean open-files-limit?"),
        ("--to=29.0.0 --stack=old.yaml --rules=invented.toml", 2, "no rule zzz to disable; the rules are"),
        ("--to=29.0.0 --stack=override.yaml", 0, "services without an image: proxy (images,"),
        # Several rehearsals (upgrades of a lab) would each read the backup, but a pipe can be read only once.
        ("--pair=26.1.5,28.5.2 --backup=-", 2, "- is a pipe"),
        ("--from=26.1.5 --to=28.5.2 --order=random --trials=2 --backup=-", 2, "- is a pipe"),
        ("--current=26.1.5 --to=29.9.0 --stack=web.yaml", 0, "✓ Docker 29.9.0 adds no known risk"),
        ("--current=5:28.2.2-1~debian.12 --to=29.9.0 --stack=web.yaml", 0, "(encrypted-overlay-from"),
        ("--to=29.9.0 --stack=web.yaml", 0, "Add --current=VERSION"),
        ("--current=29.3.0 --to=29.9.0 --stack=agent.yaml", 0, "Already in your current version: docker-socket-api"),
        ("--current=29.3.0 --to=29.9.0 --stack=old.yaml", 1, "✗ app (traefik-api"),
        ("--current=26.1.5 --to=28.0.0", 0, "! all nodes (ipset-required"),
        ("--current=26 --to=29.9.0 --stack=web.yaml", 2, "expected a full version"),
        ("--current= --to=29.9.0 --stack=web.yaml", 2, "expected a full version"),
        ("--current=26.1.5 --stack=web.yaml", 2, "--current requires --to"),
        ("--current=26.1.5 --from=26.1.5 --to=28.5.2 --plan", 2, "only for the offline check"),
        ("--to=latest --stack=old.yaml", 2, "expected a version"),
        ("--to=29.0.0 --stack=old.yaml --rules=none.toml", 2, "none.toml"),
        ("--to=29.0.0 --stack=old.yaml --depth=full", 2, "require --from"),
    ],
)
def test_each_finding_gives_its_exit_code_and_message(upgrade, options, status, text):
    code, output = upgrade(options)
    assert code == status, output
    assert text in output


def test_output_has_the_answer_then_the_affected_services_then_the_next_command(upgrade):
    lines = upgrade("--to=29.0.0 --stack=old.yaml").output.splitlines()
    assert lines[:4] == [
        "✗ Do not upgrade to Docker 29.0.0 yet. Problems to fix first: 1.",
        "",
        "Must be fixed:",
        "  ✗ app (traefik-api, old.yaml)",
    ]
    assert lines[-1] == "  swarmdrill upgrade --to=29.10.2 --stack=old.yaml"  # the advised version
    assert max(map(len, lines)) <= 100


def test_common_risks_are_explained_but_only_named_in_the_summary(upgrade):
    options = "--current=26.1.5 --to=28.5.2 --stack=web.yaml"
    assert "default-ulimits" in upgrade(options).output
    summary = upgrade(f"{options} -q").output
    assert "  For nearly every stack: iptables-raw-table, containerd-open-files, lxc-apparmor\n" in summary
    assert "  Other changed defaults: ip6tables-default, " in summary
    document, _ = json.JSONDecoder().raw_decode(upgrade(f"{options} --json").output)  # standard error follows it
    assert [each["result"] for each in document["checks"] if each["scope"] == "common"] == ["warning"] * 3


def test_the_version_in_a_backup_outranks_the_stated_one(upgrade):
    shutil.copy(Path(__file__).parent / "recorded" / "backup.tar.gz", ".")
    options = "--to=29.9.0 --stack=web.yaml --backup=backup.tar.gz"
    assert "--current" not in upgrade(options).output
    output = upgrade(f"{options} --current=29.8.0").output
    assert "--current was ignored" in output
    assert "open-files-limit" in output


def test_the_stated_version_counts_if_no_node_has_reported_one(upgrade):
    BackupBuilder(days=CENTURY_DAYS).write_to(Path("swarm"))
    assert "image-store-new-nodes" in upgrade("--to=29.9.0 --backup=swarm").output
    assert "image-store-new-nodes" not in upgrade("--current=29.8.0 --to=29.9.0 --backup=swarm").output


def test_the_manual_shows_the_real_output(upgrade):
    page = (ROOT / "docs/upgrade-risks.md").read_text(encoding="utf-8")
    Path("compose.yaml").write_text(page.split("```yaml\n")[1].split("```")[0])
    options, _, output = page.split("$ swarmdrill upgrade ")[1].split("```")[0].partition("\n")
    assert upgrade(options).output == output


def test_passed_checks_appear_only_with_verbose(upgrade):
    options = "--to=29.0.0 --stack=agent.yaml"
    assert "✓" not in upgrade(options).output
    assert "✓ no subnet has host bits" in upgrade(f"{options} -v").output


@pytest.mark.parametrize(
    ("options", "command"),
    [
        ("--to=29.9.0 --stack=agent.yaml", "--from=CURRENT --to=29.9.0 --stack=agent.yaml --registry"),
        ("--to=29.9.0 --backup=swarm --unlock-key-file=key", "--from-backup=swarm --to=29.9.0 --unlock-key-file=key"),
        ("--to=29.9.0 --api-client=ci=1.44", "--to=29.9.0 --stack=COMPOSE_FILE --api-client=ci=1.44"),
        ("--to=29 --stack=agent.yaml", "--to=29.10.2 --stack=agent.yaml"),
        ("--to=27.5 --stack=agent.yaml", "--to=X.Y.Z --stack=agent.yaml"),
        (
            "--current=26.1.5 --to=29.9.0 --stack=web.yaml",
            "--from=26.1.5 --to=29.9.0 --stack=web.yaml --registry",
        ),
        ("--current=26.1.5 --to=29.9.0 --stack=old.yaml", "--current=26.1.5 --to=29.9.0 --stack=old.yaml"),
        ("--backup=swarm", "--to=X.Y.Z --backup=swarm"),
    ],
)
def test_the_next_command_continues_with_the_same_inputs(upgrade, options, command):
    BackupBuilder(days=CENTURY_DAYS).write_to(Path("swarm"))
    assert list_commands(upgrade(options))[0] == command


def list_commands(result):
    return re.findall(r"^  swarmdrill upgrade (.*)", result.output, re.MULTILINE)


@pytest.mark.parametrize(
    ("versions", "own_builds"),
    [
        ("--current=28.5.2 --to=29.9.0", ["--from=28.5.2+docker --to=29.9.0"]),
        ("--current=27.5.1 --to=v28.5.2", ["--from=27.5.1 --to=28.5.2+docker"]),
        ("--to=29.9.0", ["--from=CURRENT+docker --to=29.9.0"]),
        ("--current=27.5.1 --to=29.9.0", []),
        ("--current=28.5.2+dfsg4 --to=29.9.0", []),
        ("--current=5:28.5.2-1 --to=29.9.0", []),
    ],
)
def test_a_second_command_selects_dockers_builds_if_the_first_has_debians(upgrade, versions, own_builds):
    _, *others = list_commands(upgrade(f"{versions} --stack=agent.yaml"))
    assert [each.partition(" --stack")[0] for each in others] == own_builds


def test_variables_come_from_the_environment(upgrade, monkeypatch):
    monkeypatch.setenv("TRAEFIK_TAG", "v3.6.1")  # replaces old.yaml's default, v2.11.2, which would fail
    assert upgrade("--to=29.0.0 --stack=old.yaml").status == 0


@pytest.mark.parametrize(
    ("pattern", "image", "mark"),
    [
        ("postgres:16", "postgres:16", "✗"),
        ("postgres:16", "docker.io/library/postgres:16@sha256:0", "✗"),
        ("postgres:*", "postgres", "✗"),
        ("postgres:<17", "postgres:16.3-alpine", "✗"),
        # The image has no tag (or, two rows below, no digest) to compare, so the match is only possible.
        ("postgres:<17", "postgres", "!"),
        ("postgres@sha256:0", "postgres:16@sha256:0", "✗"),
        ("postgres@sha256:0", "postgres:16", "!"),
        ("docker.io/library/postgres", "postgres:16", "✗"),
        ("docker.io/postgres:16", "index.docker.io/library/postgres:16", "✗"),
        ("library/postgres", "postgres:16", "✗"),
        ("docker.io/team/*", "team/db:1", "✗"),
        ("hub.example:5000/db:1", "hub.example:5000/db:1", "✗"),
        ("hub.example:5000*", "hub.example:5000/db:1", "✗"),
        ("postgres:16", "postgres:15", None),
        ("postgres:*", "postgres-exporter:1", None),
        ("postgres@sha256:0", "postgres@sha256:1", None),
        ("docker.io/*", "ghcr.io/team/db:1", None),
        ("docker.io/library/*", "team/db:1", None),
        # A wildcard matches neither the implied registry, docker.io, nor the tag.
        ("*docker*", "postgres:16", None),
        ("*alpine", "postgres:16-alpine", None),
    ],
)
def test_an_image_pattern_may_be_a_whole_reference(upgrade, pattern, image, mark):
    """The example rule gets `pattern` as its image, and is checked against a service that runs `image`."""
    Path("own.toml").write_text(EXAMPLE_RULE.replace('"*/log-agent", tag = "<4.2"', f'"{pattern}"'))
    Path("own.yaml").write_text(STACK_TEMPLATE % image)
    output = upgrade("--to=29.0.0 --stack=own.yaml --rules=own.toml").output
    marks = (line.strip()[0] for line in output.splitlines() if "old-log-agent," in line)
    assert next(marks, None) == mark  # None: the rule does not match


@pytest.mark.parametrize(
    # The service's `environment` and the shell's DOCKER_API_VERSION. Docker 29.0 rejects API 1.40, but not 1.44.
    ("environment", "exported", "status", "reports_unset"),
    [
        pytest.param("[DOCKER_API_VERSION]", "1.40", 1, False, id="inherited"),
        pytest.param("[DOCKER_API_VERSION=]", "1.40", 1, False, id="inherited by empty value"),
        pytest.param("{DOCKER_API_VERSION: }", "1.40", 1, False, id="inherited by null"),
        pytest.param("['${NAME:-DOCKER_API_VERSION}=1.40']", "", 1, False, id="interpolated name"),
        pytest.param("[DOCKER_API_VERSION]", "1.44", 0, False, id="inherited new version"),
        pytest.param("[DOCKER_API_VERSION=1.44]", "1.40", 0, False, id="own value wins"),
        pytest.param("[PASSWORD]", "1.40", 0, False, id="other variable"),
        pytest.param("{PASSWORD: }", "1.40", 0, False, id="other variable by null"),
        pytest.param("[DOCKER_API_VERSION]", "", 0, True, id="not exported"),
        pytest.param("{DOCKER_API_VERSION: }", "", 0, True, id="not exported by null"),
    ],
)
def test_the_api_version_can_come_from_the_environment(
    upgrade, monkeypatch, environment, exported, status, reports_unset
):
    if exported:
        monkeypatch.setenv("DOCKER_API_VERSION", exported)
    service = f"image: agent, volumes: ['/run/docker.sock:/s'], environment: {environment}"
    Path("own.yaml").write_text(f"services: {{agent: {{{service}}}}}")
    code, output = upgrade("--to=29.0.0 --stack=own.yaml")
    assert code == status, output
    assert ("unset variables" in output) == reports_unset, output


@pytest.mark.parametrize("path", ["-", "backup.zip/swarm"])
def test_a_backup_can_be_piped_or_lie_inside_an_archive(upgrade, monkeypatch, path):
    BackupBuilder(days=CENTURY_DAYS).write_to(Path("swarm"))
    archive = Path(shutil.make_archive("backup", "zip", base_dir="swarm"))
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(archive.read_bytes())))
    assert "(known-risks, backup)" in upgrade(f"--to=27.5.1 -v --backup={path}").output


def test_a_locked_backup_needs_its_key(upgrade):
    BackupBuilder(locked=True, days=CENTURY_DAYS).write_to(Path("swarm"))
    options = "--to=27.5.1 -v --backup=swarm"
    code, output = upgrade(options)
    assert code == 2
    assert "--unlock-key-file" in output
    assert "Check the unlock key" in upgrade(f"{options} --unlock-key-file=wrong-key").output
    assert "(known-risks, backup)" in upgrade(f"{options} --unlock-key-file=key").output


def test_a_backup_without_its_raft_log_passes_no_check(upgrade):
    backup = BackupBuilder(locked=True, days=CENTURY_DAYS).write_to(Path("swarm"))
    next(backup.rglob("*.wal")).unlink()
    code, output = upgrade("--to=27.5.1 -v --backup=swarm --unlock-key-file=key")
    assert code == 1
    assert "✓" not in output


@pytest.mark.parametrize(
    # Each row replaces the text `old` with `new` in the documentation's example rule.
    ("old", "new", "error"),
    [
        ("image =", "imgae =", "rule old-log-agent: when: unknown key imgae"),
        ('">=29"', '">=29, <28"', "no version is >=29, <28"),
        ("docker_socket = true", 'mode = "replicas"', "mode: expected replicated | global"),
        ("unless", 'component = "crun"\nunless', "component: expected docker | containerd | runc"),
        ("unless", 'common = "yes"\nunless', "common: expected true or false"),
        ("[[rule]]", 'runc = { "30" = 1.5 }\n[[rule]]', "runc: expected"),
        ("unless", "except", "unknown key except"),
        ("[[rule]]", "[rule]", "expected [[rule]]"),
        ('">=29"', '"29"', "versions: expected a version range"),
        ('"<4.2"', '"<4.x"', "tag: expected a version range"),
        ('"<4.2"', "4.2", "tag: expected a string"),
        ('"service"', '"task"', "kind: expected service"),
        ("docker_socket = true", 'docker_socket = "yes"', "docker_socket: expected true or false"),
        ("source =", "# ", "source is missing"),
        ("[[rule]]", EXAMPLE_RULE + "[[rule]]", "a unique name"),
        ("[[rule]]", "min_api = { 30 = 1.40 }\n[[rule]]", "min_api: expected"),
    ],
)
def test_an_invalid_rule_is_rejected(upgrade, old, new, error):
    Path("own.toml").write_text(EXAMPLE_RULE.replace(old, new))
    code, output = upgrade("--to=29.0.0 --stack=old.yaml --rules=own.toml")
    assert code == 2, output
    assert "own.toml: " in output
    assert error in output


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("{include: [old.yaml], services: {a: {}}}", "does not support include"),
        ("services: {a: {extends: b}}", "does not support extends"),
        ("[]", "at least one service"),
        ("services: {a: 1}", "services.a: expected a mapping"),
        ("services: {a: {volumes: x}}", "volumes: expected a list"),
        ("services: {a: {deploy: {replicas: two}}}", "replicas: expected an integer"),
        ("services: {a: {deploy: {mode: all}}}", "mode: expected replicated"),
        ("{services: {a: {}}, networks: {default: {ipam: {config: [{subnet: x}]}}}}", "expected a subnet"),
    ],
)
def test_an_invalid_stack_is_rejected_with_its_position(upgrade, text, error):
    Path("bad.yaml").write_text(text)
    code, output = upgrade("--to=29.0.0 --stack=bad.yaml")
    assert code == 2, output
    assert "bad.yaml:1:" in output
    assert error in output


def test_the_reports_of_the_last_rehearsal_are_untouched(upgrade):
    Path("reports/results").mkdir(parents=True)
    Path("reports/upgrade.json").write_text("{}")
    upgrade("--to=29.0.0 --stack=old.yaml --reports-dir=reports")
    assert {each.name for each in Path("reports").iterdir()} == {"results", "upgrade.json"}


def test_the_command_does_not_import_the_lab():
    """The lab's code needs pytest and pydantic, so neither may be loaded."""
    code = (
        "import sys, swarmdrill._internal.cli.upgrade.upgrade; sys.exit(bool({'pytest', 'pydantic'} & {*sys.modules}))"
    )
    assert subprocess.run([sys.executable, "-c", code]).returncode == 0


@pytest.mark.parametrize("language", ["en", "ja"])
def test_advice_fits_the_terminal(upgrade, monkeypatch, language):
    monkeypatch.setenv("COLUMNS", "80")
    lines = upgrade(f"--to=29.0.0 --stack=old.yaml --lang={language}").output.splitlines()
    advice = [line for line in lines if line.startswith("  ") and "https://" not in line]
    assert 70 < max(map(display_width, advice)) <= 80


def list_advised_versions(result):
    return re.findall(r"Use\s+Docker\s+([\d.]+)", result.output)


def test_all_risks_advise_one_version_that_needs_no_further_advice(upgrade):
    (first,) = list_advised_versions(upgrade("--current=26.1.5 --to=29.0.0 --stack=web.yaml -v"))
    assert list_advised_versions(upgrade(f"--current=26.1.5 --to={first} --stack=web.yaml -v")) == []


@pytest.mark.parametrize("target", ["28.0.0", "28.2.2", "29.0.0"])
def test_the_next_command_checks_the_advised_version_and_finds_no_specific_risk(upgrade, target):
    Path("plain.yaml").write_text("services: {web: {image: nginx, ports: [80]}}")
    result = upgrade(f"--current=26.1.5 --to={target} --stack=plain.yaml")
    options = result.output.splitlines()[-1].removeprefix("  swarmdrill upgrade ")
    assert options == f"--current=26.1.5 --to={list_advised_versions(result)[0]} --stack=plain.yaml"
    assert upgrade(options).output.startswith("✓")


def test_the_advised_version_avoids_a_later_regression(upgrade):
    rule = '[[rule]]\nid="r{0}"\nkind="service"\nversions="={0}"\nfixed_in="{1}"\nsymptom="s"\nremedy="r"\nsource="u"\n'
    Path("chain.toml").write_text(rule.format(97, "98.0.0") + rule.format(98, "99.0.0"))
    result = upgrade("--to=97.0.0 --stack=web.yaml --rules=chain.toml")
    assert list_advised_versions(result) == ["99.0.0"]
    Path("chain.toml").write_text(rule.format(97, "soon"))
    assert upgrade("--to=97.0.0 --stack=web.yaml --rules=chain.toml").status == 2


SHOP = "services: {web: {image: 'nginx:1.28', ports: ['80:80'], deploy: {replicas: 2}}, cache: {image: 'redis:7'}}"


def test_the_newest_version_without_a_regression_is_advised(upgrade):
    Path("shop.yaml").write_text(SHOP)
    assert list_advised_versions(upgrade("--current=28.5.2 --to=29.4.1 --stack=shop.yaml")) == ["29.10.2"]
    assert "ingress-host-firewall" not in upgrade("--current=28.5.2 --to=29.10.2 --stack=shop.yaml").output


@pytest.mark.parametrize(("image", "advised"), [("redis", "29.9.1"), ("mariadb", "29.10.2")])
def test_a_regression_that_no_release_fixes_is_avoided_only_if_it_affects_the_stack(upgrade, image, advised):
    Path("shop.yaml").write_text(SHOP.replace("ports: ['80:80'], ", ""))
    rule = '[[rule]]\nkind="service"\nsymptom="s"\nremedy="r"\nsource="u"\n'
    old = 'id="old"\nversions="=29.4.1"\nfixed_in="29.9.1"\n'
    Path("own.toml").write_text(f'{rule}{old}{rule}id="new"\nversions=">29.9.1"\nwhen.image="{image}"\n')
    assert list_advised_versions(upgrade("--current=28.5.2 --to=29.4.1 --stack=shop.yaml --rules=own.toml")) == [
        advised
    ]


def test_the_advice_does_not_lead_to_a_version_that_is_certain_to_break_the_stack(upgrade):
    proxy = "{image: 'traefik:v3.1.2', ports: [80], volumes: ['/var/run/docker.sock:/var/run/docker.sock']}"
    Path("proxy.yaml").write_text(f"services: {{proxy: {proxy}}}")
    assert list_advised_versions(upgrade("--current=26.1.5 --to=28.0.0 --stack=proxy.yaml")) == ["28.5.2"]


def test_the_advice_for_a_downgrade_is_still_a_downgrade(upgrade):
    Path("shop.yaml").write_text(SHOP)
    assert list_advised_versions(upgrade("--current=29.0.0 --to=28.0.0 --stack=shop.yaml")) == ["28.5.2"]


def test_leftover_vxlan_links_are_named_before_any_upgrade(upgrade):
    Path("shop.yaml").write_text(SHOP)
    result = upgrade("--current=28.3.0 --to=28.5.2 --stack=shop.yaml")
    assert result.status == 0
    general = " ".join(result.output.partition("Before any upgrade:")[2].split())
    assert "'file exists'" in general
    assert "docs/runbook.md#stale-overlay-interfaces" in general
