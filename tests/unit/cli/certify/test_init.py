"""`swarmdrill init --from-context` writes a drill for a running swarm, and only reads from it."""

import json
import shlex
import sys
from copy import deepcopy
from pathlib import Path

import pytest

from fakes.programs import only_shims
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.loading import load_stack
from swarmdrill._internal.request.stacks.placement import eligible_nodes, lab_nodes

STACK_LABELS = {"com.docker.stack.namespace": "shop"}
# Each node's hostname, role and labels.
NODES = [
    ("boss-b", "manager", {"disk": "ssd", "place": "the cellar"}),
    ("boss-a", "manager", {}),
    ("boss-c", "manager", {}),
    ("boss-d", "manager", {}),
    ("hand", "worker", {}),
]
RAFT_ADDRESSES = {"boss-a": "192.0.2.11:2377", "boss-b": "[2001:db8::2]:2377"}
CONTAINER_SPEC = {"Secrets": [{"SecretID": "s1"}, {"SecretID": "s2"}], "Configs": None}


def describe_node(hostname: str, role: str, labels: dict[str, str]) -> dict[str, object]:
    """Return a node as the Engine API lists it. The leader is boss-c."""
    node: dict[str, object] = {
        "Spec": {"Role": role, "Labels": labels},
        "Description": {"Hostname": hostname, "Engine": {"EngineVersion": "20.10.24+dfsg1"}},
        "Status": {"Addr": "0.0.0.0" if role == "manager" else "192.0.2.21"},
    }
    if role == "manager":
        node["ManagerStatus"] = {"Leader": hostname == "boss-c", "Addr": RAFT_ADDRESSES.get(hostname, "")}
    return node


# The Engine API's response for each path.
RESPONSES = {
    "/nodes": [describe_node(*each) for each in NODES],
    "/services": [
        {
            "Spec": {
                "Labels": STACK_LABELS,
                "TaskTemplate": {"ContainerSpec": CONTAINER_SPEC, "Networks": [{"Target": "n1"}, {"Target": "n2"}]},
                "EndpointSpec": {"Ports": [{"Protocol": "tcp", "PublishedPort": 8080}, {"Protocol": "udp"}]},
            }
        },
        {"Spec": {"Labels": None, "TaskTemplate": {}}},
    ],
    "/networks": [
        {"Id": "n1", "Name": "edge", "Scope": "swarm", "Attachable": True, "Labels": None},
        {"Id": "n2", "Name": "shop_inner", "Scope": "swarm", "Attachable": False, "Labels": STACK_LABELS},
        {"Id": "n3", "Name": "ingress", "Scope": "swarm", "Attachable": False, "Labels": {}},
    ],
    "/secrets": [
        {"ID": "s1", "Spec": {"Name": "tls key", "Labels": {}}},
        {"ID": "s2", "Spec": {"Name": "shop_token", "Labels": STACK_LABELS}},
    ],
    "/configs": [],
    "/version": {"Version": "20.10.24", "Platform": {"Name": "Docker Engine - Community"}},
    "/swarm": {"Spec": {"EncryptionConfig": {"AutoLockManagers": True}}},
}
# A fake `docker system dial-stdio`, whose engine logs every request.
FAKE_DIAL_STDIO = """
import json, sys
asked, answers = sys.argv[1:3]
question = sys.stdin.buffer.readline().decode()
while sys.stdin.buffer.readline().strip():
    pass
with open(asked, "a") as file:
    file.write(question)
answer = json.loads(answers).get(question.split()[1])
status = "200 OK" if answer is not None else "503 Service Unavailable"
body = json.dumps(answer if answer is not None else {"message": "This node is not a swarm manager."})
sys.stdout.write(f"HTTP/1.1 {status}\\r\\nContent-Length: {len(body)}\\r\\n\\r\\n{body}")
"""


@pytest.fixture
def request_log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Install a fake `docker`, and return the file that logs its engine's requests.

    The context `live` answers with `RESPONSES`, and the context `worker` refuses every request.
    """
    file = tmp_path / "requests.log"
    write_shim = only_shims(tmp_path / "bin", monkeypatch)

    def dial_command(answers: object) -> str:
        return shlex.join([sys.executable, "-IS", "-c", FAKE_DIAL_STDIO, str(file), json.dumps(answers)])

    write_shim(
        "docker",
        f"""case "$*" in
"--context live system dial-stdio") exec {dial_command(RESPONSES)} ;;
"--context worker system dial-stdio") exec {dial_command({})} ;;
"--context "*) echo "context not found" >&2; exit 1 ;;
esac""",
    )
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.toml").write_text("[pytest]\n", encoding="utf-8")
    return file


def test_generated_drill_mirrors_the_live_swarm(request_log: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["init", "--from-context=live"]) == ExitStatus.GOOD
    assert "Add the missing stack files: shop.yaml" in capsys.readouterr().out
    Path("shop.yaml").touch()
    drill = read_drill(Path("drill.yaml")).spec
    assert drill.lab.managers == 3, "the swarm's four managers are reduced to an odd number"
    assert drill.lab.workers == 1
    assert drill.lab.engine == "20.10.24"
    assert drill.upgrade.packages == "docker-ce"
    assert drill.lab.autolock is True
    assert [(each.name, each.file) for each in drill.stacks] == [("shop", "shop.yaml")]
    identities = [(each.hostname, each.address) for each in drill.lab.nodes.values()]
    # The lab takes three of the four managers, and keeps only usable IPv4 addresses.
    assert identities == [("boss-a", "192.0.2.11"), ("boss-b", None), ("boss-c", None), ("hand", "192.0.2.21")]
    assert drill.lab.nodes["manager2"].labels == {"disk": "ssd", "place": "the cellar"}
    # `prepare` creates the network and the secret that a service uses, but that lack the stack's label.
    assert [each.run for each in drill.prepare] == [
        "docker network create --driver=overlay --attachable edge",
        "echo a stand-in | docker secret create 'tls key' -",
        "swarm-backup/backup.sh --init",
    ]
    backup_settings = Path("swarm-backup/backup.conf").read_text(encoding="utf-8")
    assert "\nNODES=(boss-a boss-b boss-c boss-d hand)\n" in backup_settings
    # Only the published TCP port gets a probe.
    assert [each.http for each in drill.probes] == ["http://{node}:8080/"]


def test_only_get_requests_are_sent(request_log: Path) -> None:
    assert main(["init", "--from-context=live"]) == ExitStatus.GOOD
    lines = request_log.read_text(encoding="utf-8").splitlines()
    assert len(lines) == len(RESPONSES)
    assert {line.split()[0] for line in lines} == {"GET"}


@pytest.mark.parametrize(
    ("context", "expected"), [("worker", "not a swarm manager"), ("other", "context other: context not found")]
)
def test_unusable_context_is_rejected_with_the_reason(
    context: str, expected: str, request_log: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert main(["init", f"--from-context={context}"]) == ExitStatus.BAD_REQUEST
    assert expected in capsys.readouterr().err
    assert not Path("drill.yaml").exists()


@pytest.mark.usefixtures("request_log")
def test_the_stack_file_adds_bound_volumes_and_warnings(capsys: pytest.CaptureFixture[str]) -> None:
    """`rows` is bound to a local path, so the drill covers it. `nas` needs a plugin, so it only gets a warning."""
    volumes = {"rows": {"driver_opts": {"o": "bind", "device": "/mnt/rows"}}, "nas": {"driver": "rexray"}}
    service = {"image": "db", "volumes": ["rows:/rows", "nas:/nas"]}
    Path("shop.yaml").write_text(json.dumps({"services": {"db": service}, "volumes": volumes}), encoding="utf-8")
    assert main(["init", "--from-context=live"]) == ExitStatus.GOOD
    assert read_drill(Path("drill.yaml")).spec.data.volumes == ["shop_rows"]
    assert "shop_nas" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("constraint", "managers"),
    [("node.labels.disk == ssd", 3), ("node.ip == 192.0.2.21", 3), ("node.hostname == boss-d", 4)],
)
@pytest.mark.usefixtures("request_log")
def test_the_draft_has_all_that_the_stack_file_needs(constraint: str, managers: int) -> None:
    service = {
        "image": "nginx:${TAG}",
        "volumes": ["/srv/uploads:/uploads"],
        "networks": ["edge"],
        "secrets": ["token"],
        "deploy": {"placement": {"constraints": [constraint]}},
    }
    external = {"networks": {"edge": {"external": True}}, "secrets": {"token": {"external": True}}}
    Path("shop.yaml").write_text(json.dumps({"services": {"web": service}, **external}), encoding="utf-8")
    Path(".env").write_text("TAG=1\n", encoding="utf-8")
    assert main(["init", "--from-context=live"]) == ExitStatus.GOOD
    drill = read_drill(Path("drill.yaml"))
    spec = drill.spec
    assert (spec.env_file, spec.data.binds, spec.lab.managers) == (".env", ["/srv/uploads"], managers)
    assert (spec.external.binds, spec.external.secrets, spec.external.networks) == (["/srv/uploads/"], ["token"], [])
    stack = load_stack(drill, spec.all_stacks[0], {})
    assert eligible_nodes(stack.services["web"], lab_nodes(managers, 1, spec.lab.nodes))


class TestDocker29Swarm:
    @pytest.fixture(autouse=True)
    def upgraded_swarm(self, monkeypatch: pytest.MonkeyPatch) -> None:
        """Upgrade all nodes but the last, the worker, and make the network `edge` internal and encrypted."""
        nodes = deepcopy(RESPONSES["/nodes"])
        for node in nodes[:-1]:
            node["Description"]["Engine"]["EngineVersion"] = "29.1.3"
        edge, *others = RESPONSES["/networks"]
        monkeypatch.setitem(RESPONSES, "/nodes", nodes)
        monkeypatch.setitem(RESPONSES, "/networks", [edge | {"Internal": True, "Options": {"encrypted": ""}}, *others])

    @pytest.mark.usefixtures("request_log")
    def test_version_and_network_options_are_kept(self, capsys: pytest.CaptureFixture[str]) -> None:
        assert main(["init", "--from-context=live"]) == ExitStatus.GOOD
        printed = capsys.readouterr()
        drill = read_drill(Path("drill.yaml"), check_files=False).spec
        assert drill.lab.engine == "29.1.3"
        assert "downloads the swarm's Docker 29.1.3" in printed.err
        assert "some of the swarm's nodes run 20.10.24+dfsg1" in printed.out
        assert drill.prepare[0].run.endswith("--attachable --internal --opt=encrypted edge")
