"""The offline check reads a drill, and the rehearsal that it suggests has the user's own stack, version and nodes."""

import json
import re
import shlex
from pathlib import Path

import pytest

from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.cli import main
from swarmdrill._internal.commands.upgrade.preflight.sources import context
from swarmdrill._internal.commands.upgrade.preflight.sources.drill import read_drill_stacks, with_declared_pins
from swarmdrill._internal.host import client
from swarmdrill._internal.request.drill_file import UpgradeDrill, read_drill

API = json.loads((Path(__file__).with_name("recorded") / "api.json").read_bytes())
STACK = """\
services:
  proxy:
    image: traefik:${TAG}
    ports: [{target: 80, published: 8099, mode: host}]
    volumes: ["/var/run/docker.sock:/var/run/docker.sock:ro"]
    deploy: {mode: global, endpoint_mode: dnsrr}
"""
DRILL = {
    "version": 2,
    "stack": "compose.yaml",
    "variables": {"TAG": "v3.1.2"},
    "lab": {"managers": 1, "registry": True},
    "probes": [{"http": "http://{node}:8099/"}],
}


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    Path("pytest.ini").write_text("[pytest]")
    Path("compose.yaml").write_text(STACK)
    Path("drill.yaml").write_text(json.dumps(DRILL))

    def run(command, status=0):
        code = main.main(shlex.split(command))
        output = "".join(capsys.readouterr())
        assert code == status, output
        return output

    return run


def serve_swarm(monkeypatch, managers, workers):
    """Answer for a context as a recorded swarm did, with other numbers of nodes."""
    manager = next(node for node in API["/nodes"] if node["Spec"]["Role"] == "manager")
    worker = manager | {"Spec": manager["Spec"] | {"Role": "worker"}}
    answers = API | {"/nodes": [manager] * managers + [worker] * workers, "/services": [], "/networks": []}
    monkeypatch.setattr(client, "client_path", lambda: "docker")
    monkeypatch.setattr(
        context, "query_context", lambda _docker, _name, resource: answers.get(resource, {"Volumes": []})
    )


def suggestions(output):
    return re.findall(r"^  swarmdrill (.*)", output, re.MULTILINE)


def test_drill_is_checked_with_its_variables(run):
    assert "✗ proxy (traefik-api" in run("upgrade --current=28.5.2 --to=29.9.0 --drill=drill.yaml", status=1)
    assert "not both" in run("upgrade --to=29.9.0 --drill=drill.yaml --stack=compose.yaml", status=2)


def test_drill_is_checked_with_its_daemon_json(run):
    Path("daemon.json").write_text('{"min-api-version": "1.24"}')
    Path("drill.yaml").write_text(json.dumps(DRILL | {"lab": {"daemon_json": "daemon.json"}}))
    assert "traefik-api" not in run("upgrade --to=29.9.0 --drill=drill.yaml")


@pytest.mark.parametrize("source", ["--drill=drill.yaml", "--stack=compose.yaml"])
def test_suggested_rehearsal_uses_the_drill_of_the_stack(run, source):
    command = suggestions(run(f"upgrade --current=26.1.5 --to=28.5.2 {source}"))[0]
    assert command == "upgrade --from=26.1.5 --to=28.5.2 --drill=drill.yaml"
    assert "(port 8099)" in run(f"{command} --plan")


def test_drill_of_another_stack_is_not_suggested(run):
    Path("other.yaml").write_text(STACK)
    assert "--stack=other.yaml" in suggestions(run("upgrade --current=26.1.5 --to=28.5.2 --stack=other.yaml"))[0]


@pytest.mark.parametrize(
    ("managers", "workers", "size"),
    [(3, 1, "managers: 3, workers: 1"), (2, 0, "managers: 2, workers: 0"), (9, 30, "managers: 7, workers: 8")],
)
def test_suggested_rehearsal_has_the_version_and_nodes_of_the_context(run, monkeypatch, managers, workers, size):
    serve_swarm(monkeypatch, managers, workers)
    plan = run(f"{suggestions(run('upgrade --to=28.5.2 --check-context=prod'))[0]} --plan")
    assert f"Docker 26.1.5 to 28.5.2 ({size})" in plan
    assert "(port 8099)" in plan


def test_context_without_a_drill_is_told_to_write_one(run, monkeypatch):
    serve_swarm(monkeypatch, 3, 0)
    Path("drill.yaml").unlink()
    draft, rehearsal, *_ = suggestions(run("upgrade --to=28.5.2 --check-context=prod"))
    assert draft == "init --from-context=prod"
    assert "--drill=drill.yaml" in rehearsal


def test_stack_without_a_port_gets_commands_that_can_be_followed(run):
    Path("drill.yaml").unlink()
    Path("compose.yaml").write_text("services: {scanner: {image: 'clamav/clamav:1.3'}}")
    draft, rehearsal, *_ = suggestions(run("upgrade --current=26.1.5 --to=28.5.2 --stack=compose.yaml"))
    run(draft)
    assert "Docker 26.1.5 to 28.5.2" in run(f"{rehearsal} --plan")


def test_suggested_rehearsal_keeps_the_size_that_the_user_gave(run):
    output = run("upgrade --current=26.1.5 --to=28.5.2 --drill=drill.yaml --managers=3 --workers=2")
    assert "managers: 3, workers: 2" in run(f"{suggestions(output)[0]} --plan")


def test_stacks_with_the_same_file_name_repeat_no_line(run):
    Path("second").mkdir()
    Path("second/compose.yaml").write_text("services: {web: {image: 'nginx:1.28'}}")
    stacks = [{"name": "first", "file": "compose.yaml"}, {"name": "second", "file": "second/compose.yaml"}]
    Path("drill.yaml").write_text(json.dumps({"version": 2, "variables": DRILL["variables"], "stacks": stacks}))
    assert run("upgrade --current=26.1.5 --to=28.5.2 --drill=drill.yaml").count("nodes and running updates") == 1


def test_stacks_with_the_same_file_name_are_told_apart(run):
    for name in ("a", "b"):
        Path(name).mkdir()
        Path(name, "stack.yml").write_text(
            "services: {web: {image: nginx, volumes: ['data:/data']}}\nvolumes: {data: }"
        )
    stacks = [{"name": name, "file": f"{name}/stack.yml"} for name in ("a", "b")]
    Path("drill.yaml").write_text(json.dumps({"version": 2, "stacks": stacks}))
    output = run("upgrade --to=28.5.2 --current=26.1.5 --drill=drill.yaml")
    assert "a_web, b_web (local-volume-unpinned" in output
    assert output.count("(iptables-raw-table") == 1


@pytest.mark.parametrize(("labelled", "is_pinned"), [(["manager1"], True), (["manager1", "worker1"], None), ([], None)])
def test_rehearsal_knows_which_services_the_drills_nodes_pin(run, labelled, is_pinned):
    Path("compose.yaml").write_text(
        "services: {db: {image: x, deploy: {placement: {constraints: [node.labels.a==b]}}}}"
    )
    Path("drill.yaml").write_text(
        json.dumps(DRILL | {"lab": {"nodes": {name: {"labels": {"a": "b"}} for name in labelled}}})
    )
    drill = read_drill(Path("drill.yaml"), model=UpgradeDrill)
    (facts,) = read_drill_stacks(drill, {})
    assert with_declared_pins(facts, drill, {}).is_pinned(facts.services[0]) is is_pinned
