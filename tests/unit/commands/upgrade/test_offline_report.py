"""The offline check of realistic stacks: the order of risks, blind spots, and advice that can be followed."""

import json
import re
import shutil
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import main
from swarmdrill._internal.lab.machines.containers.provider import Containers

HERE = Path(__file__).parent
BY_TAG = "Risks only for some releases of an image whose tag names no exact one:"
ORDINARY = "--current=27.5.1 --to=29.10.2 --stack=ordinary.yaml"


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """Return a function that runs the offline check, requires its exit code, and returns its output."""
    shutil.copytree(HERE / "stacks", tmp_path, dirs_exist_ok=True)
    (tmp_path / "pytest.ini").write_text("[pytest]")  # ends the search for settings
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))

    def run(options, status=0):
        code = main.main(["upgrade", *options.split()])
        output = capsys.readouterr().out
        assert code == status, output
        return output

    return run


def list_ids(output):
    """Return the ids of the checks under each heading."""
    sections = (each.partition("\n") for each in output.split("\n\n"))
    return {heading: re.findall(r"\(([a-z0-9-]+),\s", text) for heading, _, text in sections}


def unwrap(output):
    return " ".join(output.split())


def test_risks_that_the_upgrade_adds_come_first_and_are_explained(check):
    output = check(ORDINARY)
    (_, _), (first, added), (_, defaults), (second, general), *_ = list_ids(output).items()
    assert (first, second) == ("Risks of this upgrade for nearly every stack:", "Before any upgrade:")
    assert added == [
        "iptables-raw-table",
        "image-store-new-nodes",
        "ingress-ipv6-exposure",
        "open-files-limit",
        "lxc-apparmor",
    ]
    assert "interface-order" in defaults
    assert general[0] == "restart-policy"
    assert "Known risks to review: 6." in output
    assert "drops from 1048576 to 1024" in unwrap(output)


@pytest.mark.parametrize(
    ("current", "heading"), [("28.5.2", "Risks of this upgrade:"), ("29.3.0", "Before any upgrade:")]
)
def test_a_risk_of_any_restart_is_added_only_if_the_current_version_lacks_it(check, current, heading):
    assert "overlay-dns-29" in list_ids(check(f"--current={current} --to=29.4.0 --stack=stateless.yaml"))[heading]


@pytest.mark.parametrize("target", ["25.0.0", "28.0.0", "29.0.2"])
def test_another_version_is_advised_once(check, target):
    assert unwrap(check(f"--current=24.0.7 --to={target} --stack=ordinary.yaml")).count("Use Docker") == 1


def test_a_risk_in_two_sources_is_explained_once(check):
    shutil.copy(HERE / "recorded" / "backup.tar.gz", ".")
    options = "--to=29.9.0 --stack=stateless.yaml --backup=backup.tar.gz"
    output = unwrap(check(options, status=1))  # the backup's certificate has expired
    assert output.count("(open-files-limit,") == 2
    assert output.count("drops from 1048576 to 1024") == 1


@pytest.mark.parametrize("addition", ["--daemon-json=daemon.json", "--api-client=ci=1.41"])
def test_following_the_advice_keeps_the_answer(check, addition):
    before, after = check(ORDINARY), check(f"{ORDINARY} {addition}")
    option = addition.partition("=")[0]
    assert option in before
    assert after.splitlines()[0] == before.splitlines()[0]
    assert ("daemon-json" in list_ids(after)["Not checked:"]) == (option == "--daemon-json")


@pytest.mark.parametrize("problem", [None, LabBroken, UsageProblem])
def test_an_engine_that_cannot_be_run_here_is_not_checked(check, monkeypatch, problem):
    def prepare(*_):
        raise problem(message("mmdebstrap is missing"))

    monkeypatch.setattr(Containers, "answers", lambda _: problem is not None)
    monkeypatch.setattr(Containers, "prepare", prepare)
    options = "--current=26.1.5 --to=28.5.2 --stack=ordinary.yaml --daemon-json=daemon.json"
    output = check(options)
    assert "daemon-json" in list_ids(output)["Not checked:"]
    assert ("mmdebstrap is missing" in unwrap(output)) == (problem is not None)
    assert "rejects old=1.23" in unwrap(check(f"{options} --api-client=old=1.23", status=1))


@pytest.mark.parametrize(
    ("options", "minimum"),
    [
        ("--current=28.5.2 --to=29.1.3", "1.44"),
        ("--to=29.9.0", "1.40"),
        ("--current=29.1.3 --to=29.9.0", None),
        ("--current=26.1.5 --to=28.5.2", None),
        ("--current=28.5.2 --to=29.1.3 --api-client=ci=1.44", None),
    ],
)
def test_tools_outside_the_swarm_are_named_if_the_minimum_api_rises(check, options, minimum):
    match = re.search(r"CI jobs.*? API (\S+) or later", unwrap(check(f"{options} --stack=stateless.yaml")))
    assert (match and match[1]) == minimum


def test_the_apparent_duplicate_of_a_node_must_not_be_removed(check):
    assert "Do not demote or remove" in check("--current=29.3.0 --to=29.4.0 --stack=stateless.yaml")


def test_alloy_is_named_for_its_cadvisor(check):
    output = check("--current=28.5.2 --to=29.0.2 --stack=alloy.yaml")
    assert "! alloy (alloy-cadvisor, alloy.yaml) Alloy's built-in cAdvisor finds no containers" in unwrap(output)


@pytest.mark.parametrize(
    ("service", "blind_spots"),
    [
        ({}, []),
        ({"logging": {"driver": "syslog"}}, []),
        ({"logging": {"driver": "loki"}}, ["plugins"]),
        ({"volumes": ["block:/data"]}, ["plugins"]),
        ({"volumes": ["outside:/data"]}, ["volumes"]),
        ({"env_file": ["missing.env"]}, ["env-files"]),
        ({"deploy": {"placement": {"constraints": ["node.platform.os == windows"]}}}, ["windows", "constraints"]),
        ({"deploy": {"placement": {"constraints": ["node.platform.os != windows"]}}}, []),
    ],
)
def test_only_the_blind_spots_that_apply_are_listed(check, service, blind_spots):
    web = {"image": "nginx:1.28", "deploy": {}} | service
    web["deploy"] = web["deploy"] | {"mode": "global"}
    volumes = {"block": {"driver": "rexray/ebs"}, "outside": {"external": True}}
    Path("own.yaml").write_text(json.dumps({"services": {"web": web}, "volumes": volumes}))
    output = check("--current=27.5.0 --to=27.5.1 --stack=own.yaml")
    assert output.startswith("✓ No known risk")
    always = ["nodes", "known-risks", "image-contents", "runtimes", "other-changes"]
    assert sorted(list_ids(output)["Not checked:"]) == sorted([*always, *blind_spots])


@pytest.mark.parametrize(
    ("versions", "is_listed"),
    [
        ("--current=25.0.5 --to=26.0.0", True),
        ("--to=26.0.0", True),
        ("--current=26.0.0 --to=26.1.4", False),
        ("--current=24.0.9 --to=25.0.5", False),
    ],
)
def test_a_changed_default_is_listed_although_the_health_check_is_inside_the_image(check, versions, is_listed):
    output = unwrap(check(f"{versions} --stack=clamav.yaml"))
    assert output.count("localhost is also ::1") == int(is_listed)


def test_a_changed_default_is_listed_once_and_names_the_services_that_rely_on_it(check):
    Path("own.yaml").write_text("services: {web: {image: nginx, healthcheck: {test: wget localhost}}, db: {image: db}}")
    output = unwrap(check("--current=25.0.5 --to=26.0.0 --stack=own.yaml"))
    assert "! web (localhost-healthcheck, own.yaml)" in output
    assert output.count("localhost is also ::1") == 1


@pytest.mark.parametrize(("versions", "is_named"), [("28.5.1 --to=28.5.2", True), ("28.5.0 --to=28.5.1", False)])
def test_nodes_that_are_lxc_containers_are_named_as_a_risk_of_the_hosts(check, versions, is_named):
    assert ("! all nodes (lxc-apparmor" in check(f"--current={versions} --stack=stateless.yaml")) is is_named


def test_a_healthy_proxy_stack_has_only_the_risks_of_its_floating_tags(check):
    sections = list_ids(check("--current=28.5.2 --to=29.9.0 --stack=socket-proxy.yaml"))
    assert "Risks of this upgrade:" not in sections
    assert sections[BY_TAG] == ["traefik-api", "portainer-api"]
    exact = Path("socket-proxy.yaml").read_text().replace(":v3.6", ":v3.6.7").replace(":lts", ":2.33.5")
    Path("exact.yaml").write_text(exact)
    output = check("--current=28.5.2 --to=29.9.0 --stack=exact.yaml")
    assert output.startswith("✓")
    assert BY_TAG not in output


BY_CONTENTS = "Regressions that depend on what is inside your images:"


@pytest.mark.parametrize("current", ["--current=29.4.1", "--current=29.4.3", ""])
def test_regression_of_image_contents_is_listed_although_no_name_matches(check, current):
    output = check(f"{current} --to=29.4.2 --stack=game-server.yaml", status=0)
    assert list_ids(output)[BY_CONTENTS] == ["socketcall-32-bit"]
    assert "32-bit programs" in unwrap(output)


def test_regression_of_image_contents_is_not_listed_for_a_fixed_target(check):
    assert "socketcall" not in check("--current=29.4.1 --to=29.4.3 --stack=game-server.yaml")


def test_regression_of_image_contents_is_listed_once_if_a_name_matches(check):
    Path("steam.yaml").write_text("services: {game: {image: cm2network/steamcmd}}")
    output = check("--current=29.4.1 --to=29.4.2 --stack=steam.yaml")
    assert "game (socketcall-32-bit" in output
    assert BY_CONTENTS not in output


def test_database_on_a_node_label_is_only_noted_as_depending_on_the_nodes(check):
    database = "{image: postgres, volumes: ['db:/db'], deploy: {placement: {constraints: [node.labels.db == true]}}}"
    Path("db.yaml").write_text(f"services: {{db: {database}}}\nvolumes: {{db: {{}}}}")
    output = check("--current=29.9.3 --to=29.10.2 --stack=db.yaml")
    assert "local-volume-unpinned" not in output
    assert "placement depends on the nodes: db" in output
