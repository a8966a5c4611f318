"""A stack means the same to the lab whether or not the host's Docker client is older than the lab's engine."""

import pytest

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.build.engine_client import find_engine_client
from swarmdrill._internal.request.stacks import resolved
from swarmdrill._internal.request.stacks.substitutes import render

pytestmark = pytest.mark.nightly  # it downloads the packages of both engines
OLD, NEW = "26.1.5", "28.5.2"
SUBPATH = "volumes: [{type: volume, source: shared, target: /data, volume: {subpath: web}}]"
REJECTED_BY_OLD = [
    "environment: {ALLOW_EMPTY_PASSWORD: yes}",
    "oom_score_adj: 100",
    "networks: {default: {driver_opts: {com.docker.network.endpoint.ifname: eth7}}}",
]


@pytest.fixture
def resolve(tmp_path, monkeypatch):
    """A function that resolves a stack on a host with the client of one engine, for a lab with another."""

    def run(text, *, client, engine):
        program = find_engine_client(releases.find_release(client))
        assert program
        monkeypatch.setattr(resolved.hosts, "host_without_engine", lambda: Host("host", program, "unix:///dev/null"))
        (tmp_path / "stack.yml").write_text(text)
        return resolved.resolve([read_yaml(tmp_path / "stack.yml")], {}, engine)

    return run


def stack_with(setting):
    return f"services:\n  web:\n    image: nginx\n    {setting}\nvolumes: {{shared: {{}}}}\n"


@pytest.mark.parametrize("setting", [SUBPATH, *REJECTED_BY_OLD])
def test_the_lab_gets_what_its_own_client_would_read(resolve, setting):
    wanted = resolve(stack_with(setting), client=NEW, engine=NEW)
    stack = resolve(stack_with(setting), client=OLD, engine=NEW)
    deployed = resolve(render(stack.file.data), client=NEW, engine=NEW)
    assert [*wanted.errors, *stack.errors, *deployed.errors] == []
    assert stack.services == deployed.services == wanted.services


@pytest.mark.parametrize(("setting", "engine"), [(REJECTED_BY_OLD[1], OLD), ("colour: red", NEW)])
def test_what_the_labs_client_rejects_is_an_error(resolve, setting, engine):
    (error,) = resolve(stack_with(setting), client=OLD, engine=engine).errors
    assert "Docker rejects this stack" in error
    assert "this host's Docker client" not in error


def test_the_hosts_client_is_named_if_the_labs_is_unavailable(resolve, monkeypatch):
    monkeypatch.setattr(resolved, "find_engine_client", lambda _release: None)
    (error,) = resolve(stack_with(REJECTED_BY_OLD[0]), client=OLD, engine=NEW).errors
    assert f"this host's Docker client {OLD}" in error
    assert "subpath" in render(resolve(stack_with(SUBPATH), client=OLD, engine=NEW).file.data)
