"""The servers that a lab provides for a drill, such as S3 and a registry: the `servers` section of drill.yaml, the
check of the registry's images, and blaming the lab for a failed server.
"""

import pytest

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.execution import servers
from swarmdrill._internal.judge.attribution import Culprit, LabHealth, find_culprit
from swarmdrill._internal.judge.checks import assess
from swarmdrill._internal.judge.images import check_registry
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import read_drill


def load_drill_with(directory, text):
    """Load a minimal drill.yaml that has `text` from line 5 on. Its stack has images from two registries."""
    (directory / "stack.yml").write_text("services: {web: {image: r.test/web}, other: {image: r.test.org/web}}")
    file = directory / "drill.yaml"
    file.write_text(f"version: 1\nstack: stack.yml\nbackup: [run: a]\nrestore: [run: b]\n{text}")
    return read_drill(file)


@pytest.mark.parametrize(
    ("section", "error"),
    [
        ("registry: {host: '127.0.0.1:5000'}", "no IP address"),
        ("registry: {host: 'r.test:70000'}", "optional :PORT"),
        ("registry: {host: 'localhost:5000'}", "already names a lab machine"),
        ("registry: {host: registry}", "Docker Hub"),
        ("registry: ", "registry is empty"),
        ("sftp: {host: 'a.test; id'}", "host name"),
        ("sftp: {host: a.test, user: 'a b'}", "servers.sftp.user"),
        ("s3: {endpoint: s3.test}", "expected a URL"),
        ("s3: {endpoint: 'https://s3.test/bucket'}", "or path"),
        ("s3: {endpoint: 'https://s3.test', bucket: [abc]}", "did you mean buckets"),
        ("s3: {endpoint: 'https://r.test'}, registry: {host: r.test}", "same host and port"),
    ],
)
def test_invalid_servers_section_error_cites_the_line(tmp_path, section, error):
    with pytest.raises(UsageProblem, match=f"drill.yaml:5:.*{error}"):
        load_drill_with(tmp_path, f"servers: {{{section}}}")


@pytest.mark.parametrize(("host", "images"), [("r.test", ["r.test/web:latest"]), ("r.test:5000", [])])
def test_registry_lost_disaster_is_refused_if_no_image_comes_from_that_registry(tmp_path, monkeypatch, host, images):
    """`images` are those that the registry at `host` serves. With another port, it is another registry."""
    monkeypatch.setattr(servers.packages, "require_apt", lambda *_: None)
    drill = load_drill_with(tmp_path, f"servers: {{registry: {{host: '{host}'}}}}\ndisasters: [registry-lost]")
    stacks = {"app": ComposeFile(read_yaml(tmp_path / "stack.yml"), {})}
    assert servers.hosted_images(drill.spec, stacks) == images
    is_refused = any("registry-lost needs" in error for error in servers.find_server_errors(drill, stacks))
    assert is_refused == (images == [])


def test_drill_variables_override_the_default_s3_keys(tmp_path):
    drill = load_drill_with(
        tmp_path, "servers: {s3: {endpoint: 'http://s3.test/'}}\nvariables: {AWS_ACCESS_KEY_ID: own}"
    )
    result = servers.step_variables(drill.spec)
    assert result["AWS_ENDPOINT_URL"] == "http://s3.test"
    assert result["AWS_ACCESS_KEY_ID"] == "own"


@pytest.mark.parametrize(
    ("before", "after", "fails", "passes"),
    [
        pytest.param({"a": "1"}, {"a": "1"}, False, True, id="same image"),
        pytest.param({"a": ""}, {"a": ""}, False, True, id="missing both times"),
        pytest.param({"a": "1"}, {"a": "2"}, True, False, id="other image"),
        pytest.param({"a": "1"}, {"a": ""}, True, False, id="image lost"),
        pytest.param({"a": "1"}, None, False, False, id="not read afterwards"),
        pytest.param(None, {"a": "1"}, False, False, id="not read before"),
    ],
)
def test_registry_must_serve_the_baseline_images(before, after, fails, passes):
    """`before` and `after` map images to their ids: "" is a missing image, and None a registry that was not read."""
    baseline = Baseline(Observation(hosts={}, registry=before))
    result = assess(baseline, Observation(hosts={}, registry=after), [check_registry])
    # A check that lacks data neither fails nor passes: it is among the `problems`, but not the `failures`.
    assert bool(result.failures) is fails
    assert (not result.problems) is passes


@pytest.mark.parametrize("causes", [[], [Cause.STEP_FAILED], [Cause.NEW_EMPTY_SWARM]])
def test_a_failed_server_is_the_labs_fault(causes):
    """Whatever the drill's failures (`causes`), a crashed server moves the blame from the procedure to the lab."""
    with_crashed_server = LabHealth(machines=(), servers=("crashed",))
    healthy_lab = LabHealth(machines=())
    assert find_culprit(causes, with_crashed_server).culprit is Culprit.LAB
    assert find_culprit(causes, healthy_lab).culprit is Culprit.PROCEDURE


@pytest.mark.parametrize(
    ("package", "engine", "warns"),
    [("awscli", "29.1.3", True), ("awscli", "26.1.5", False), ("rclone", "29.1.3", False)],
)
def test_aws_cli_that_ignores_the_endpoint_gets_a_warning(tmp_path, package, engine, warns):
    """The engine version decides the nodes' Debian release. That of 29.1.3 has an AWS CLI that is too old."""
    text = f"servers: {{s3: {{endpoint: 'https://s3.test'}}}}\nlab: {{packages: [{package}]}}"
    warnings = list(servers.find_old_aws_cli(load_drill_with(tmp_path, text).spec, engine))
    assert len(warnings) == (1 if warns else 0)
    assert all("--endpoint-url=https://s3.test" in each for each in warnings)


def test_only_an_endpoint_of_aws_has_regional_names():
    assert servers.s3.list_host_names("https://s3.example.com:9000") == ["s3.example.com"]
    names = {*servers.s3.list_host_names("https://s3.xx-new-1.amazonaws.com")}
    assert {"s3.amazonaws.com", "s3.eu-west-1.amazonaws.com", "s3.dualstack.xx-new-1.amazonaws.com"} <= names
