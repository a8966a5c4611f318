"""Adapting a stack for a lab changes only the expected keys, as `docker stack config` (which needs no engine) shows.

swarmdrill reads a Compose file with the Docker client if it can, and otherwise with its own fallback reader.
It then rewrites the parsed file (the model) for the lab, and renders that as a new Compose file.
"""

import subprocess

import pytest
import yaml

from fakes import hosts
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.host import client
from swarmdrill._internal.request.stacks import resolved
from swarmdrill._internal.request.stacks.images import ImageSources
from swarmdrill._internal.request.stacks.substitutes import LabTraits, adapt, render

VARIABLES = {"WORD": "p$q", "COUNT": "2", "HOME": "/root"}
# A stack with values that YAML or variable interpolation could alter in a rewrite.
STACK = """\
version: "3.4"
x-base: &base {image: nginx, cap_add: [NET_ADMIN], user: postgres}
services:
  web:
    <<: *base
    command: echo $$HOME "a b" ${WORD}
    env_file: web.env
    environment: {A: "08", B: "12345e7", C: "yes", D: "22:22", E: "=", F: "2020-01-01", G: "🐳", H: "a\\nb\\x7f\\N"}
    ports: ["80", "81-82:81-82/udp", "127.0.0.1:90:90", "8000-8002:80", "53:53/UDP"]
    volumes: ["./site:/site:ro", "data:/data:nocopy", /cache, "~/x:/x:rslave"]
    secrets: [{source: token, mode: 0440}, key]
    networks: [edge]
    logging: {driver: loki}
    deploy: {replicas: "${COUNT}", restart_policy: {condition: on-failure, delay: 90s}}
volumes: {data: {driver_opts: {type: nfs, device: ":/data"}}}
networks: {edge: {external: {name: public}}}
secrets: {token: {external: true}, key: {file: ./web.env}}
"""


def docker_stack_config(*files):
    """Return the stack as the Docker client resolves it, with every scalar as a string."""
    command = [client.client_path(), "stack", "config", *(f"--compose-file={each}" for each in files)]
    text = subprocess.run(command, env=VARIABLES, capture_output=True, text=True, check=True).stdout
    model = yaml.load(text, yaml.BaseLoader)
    # Ignore `env_file`, because Docker merges its content into `environment`.
    del model["services"]["web"]["env_file"]
    return {key: each for key, each in model.items() if key not in ("version", "x-base")}


def changed_keys(old, new, key=""):
    """Return the innermost keys whose values differ. Omitting a port's default mode, ingress, is not a change.

    `key` is the name under which `old` and `new` are stored in their parents.
    """
    if isinstance(old, dict) and isinstance(new, dict):
        changes = [changed_keys(old.get(name), new.get(name), name) for name in {*old, *new}]
        return set().union(*changes)
    if key == "ports":
        changes = [changed_keys(old_port, new_port) for old_port, new_port in zip(old, new, strict=True)]
        return set().union(*changes)
    omits_default_mode = key == "mode" and old == "ingress" and new is None
    return set() if old == new or omits_default_mode else {key}


@pytest.fixture
def stack(tmp_path):
    """The path of a file with `STACK`. Skips the test if the Docker client is too old."""
    usage = subprocess.run([client.client_path(), "stack", "config", "--help"], capture_output=True, check=False).stdout
    if b"--skip-interpolation" not in usage:
        pytest.skip("needs Docker CLI 23.0 or later")
    (tmp_path / "web.env").write_text("FROM_FILE=a$b\n")
    (tmp_path / "stack.yml").write_text(STACK, encoding="utf-8")
    return tmp_path / "stack.yml"


@pytest.fixture(params=["docker", "fallback"])
def each_reader(request, monkeypatch):
    """Run the test twice: reading Compose files with the Docker client, and with the fallback reader."""
    if request.param == "fallback":
        monkeypatch.setattr(resolved, "_resolve_with_docker", lambda *_: None)


@pytest.mark.parametrize(
    ("host_mode_ports", "use_stand_ins", "expected_keys"),
    [
        pytest.param(False, False, set(), id="no option"),
        # The lab has no virtual IPs, so `endpoint_mode` becomes dnsrr. Its one node has ports for only one replica.
        pytest.param(True, False, {"mode", "endpoint_mode", "replicas"}, id="host-mode ports"),
        # A stand-in is a stub that replaces the image, along with the settings that only the real program needs.
        # Local drivers replace the log driver and the NFS volume.
        pytest.param(
            False,
            True,
            {"image", "entrypoint", "command", "healthcheck", "cap_add", "user", "driver", "driver_opts"},
            id="stand-in images",
        ),
    ],
)
@pytest.mark.usefixtures("each_reader")
def test_adaptation_changes_only_the_expected_keys(stack, host_mode_ports, use_stand_ins, expected_keys):
    images = ImageSources((), hosts.host(), use_stand_ins=use_stand_ins)
    lab = LabTraits({"manager1": {}}, images, host_mode_ports=host_mode_ports, has_vips=False)
    result = resolved.resolve([read_yaml(stack)], VARIABLES)
    assert not result.errors
    rewritten = stack.with_name("lab.yml")
    adaptation = adapt("app", result, lab)
    rewritten.write_text(render(adaptation.model), encoding="utf-8")
    assert changed_keys(docker_stack_config(stack), docker_stack_config(rewritten)) == expected_keys


@pytest.mark.usefixtures("each_reader")
def test_a_ports_mode_and_protocol_are_read_as_docker_does(stack):
    ports = '["53:53/UDP", {target: 1, published: 1, mode: "$MODE", protocol: "$PROTOCOL"}]'
    stack.write_text(f"services:\n  web: {{image: nginx, ports: {ports}}}\n")
    read_ports = list(resolved.resolve([read_yaml(stack)], {"MODE": "host", "PROTOCOL": "udp"}).ports())
    assert [port.uses_routing_mesh for port in read_ports] == [True, False], "only the first port uses the routing mesh"
    assert [port.udp for port in read_ports] == [True, True]


def test_overrides_are_merged_and_errors_name_their_line(stack):
    override = stack.with_name("prod.yml")
    override.write_text('version: "3.4"\nservices:\n  web:\n    user: "7"\n')
    web = resolved.resolve([read_yaml(stack), read_yaml(override)], VARIABLES).services["web"]
    assert web["image"] == "nginx", "from the base file"
    assert web["user"] == "7", "from the override"
    override.write_text(override.read_text() + "    colour: red\n")  # an unknown key on line 5
    (error,) = resolved.resolve([read_yaml(stack), read_yaml(override)], VARIABLES).errors
    assert error.startswith(f"{override}:5:")


@pytest.mark.parametrize(
    ("version", "setting", "is_too_old"),
    [
        ("3.3", "healthcheck: {start_period: 5s}", True),
        ("2.4", "user: root", True),
        ("3.3", "colour: red", False),
        ("3.9", "colour: red", False),
    ],
)
def test_an_old_version_is_named_only_if_a_newer_one_helps(stack, version, setting, is_too_old):
    text = f"version: '{version}'\nservices:\n  web:\n    image: nginx\n    {setting}\n"
    stack.write_text(text)
    (error,) = resolved.resolve([read_yaml(stack)], {}).errors
    assert "Docker rejects this stack" in error
    assert (f"{stack}:1:" in error and 'Write `version: "3.9"`' in error) is is_too_old
    stack.write_text(text.replace(version, "3.9"))
    assert bool(resolved.resolve([read_yaml(stack)], {}).errors) is not is_too_old


def test_a_forbidden_key_is_reported_with_its_replacement(stack):
    stack.write_text("services:\n  web: {image: nginx, mem_limit: 1g}\n")
    (error,) = resolved.resolve([read_yaml(stack)], {}).errors
    assert error.startswith(f"{stack}:2:")
    assert "deploy.resources" in error


def test_a_missing_env_file_changes_nothing_else(stack):
    """Without web.env, the stack loses only `FROM_FILE`, the variable that this file defines.

    The stack is read through a symbolic link. The link must stay in the resolved paths, with or without web.env.
    """
    link = stack.with_name("link")
    link.symlink_to(".")
    override = link / "prod.yml"
    override.write_text('version: "3.4"\nservices: {web: {user: "7"}}')

    def resolve_model():
        result = resolved.resolve([read_yaml(link / stack.name), read_yaml(override)], VARIABLES)
        assert not result.errors
        return result.file.data

    before = resolve_model()
    assert before["secrets"]["key"]["file"] == str(link / "web.env")
    (link / "web.env").unlink()
    assert changed_keys(before, resolve_model()) == {"FROM_FILE"}
