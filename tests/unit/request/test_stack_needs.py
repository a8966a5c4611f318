"""Test a stack's requirements: nodes for its placement constraints, bind mount files, images and probes.

A stand-in is a substitute that runs in place of a service's real image.
"""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.pipeline.deploy import is_permanent_task_error
from swarmdrill._internal.pipeline.monitoring import probes
from swarmdrill._internal.request.compose_file import Adaptation, read_compose
from swarmdrill._internal.request.drill_file import Probe
from swarmdrill._internal.request.stacks import binds, placement
from swarmdrill._internal.request.stacks.images import ImageSources, Source


def service(*constraints, replicas=1, **placement_options):
    """Return a Compose service with these placement constraints."""
    return {"deploy": {"replicas": replicas, "placement": {"constraints": constraints, **placement_options}}}


@pytest.mark.parametrize(
    ("services", "node_count"),
    [
        pytest.param([service(f"node.labels.zone=={each}") for each in "abcd"], 7, id="four zones"),
        pytest.param(
            [service("node.hostname==db"), service("node.hostname == db", "node.role != manager")],
            4,
            id="a named host must be a worker",
        ),
        pytest.param(
            [service("node.role==worker", replicas=4, max_replicas_per_node=2)], 5, id="four replicas, two per worker"
        ),
        pytest.param(
            [service("node.labels.db!=1"), service("node.labels.db==1", replicas=3, max_replicas_per_node=1)],
            6,
            id="three with a label and one without",
        ),
        pytest.param(
            [service("engine.labels.Disk==ssd"), service("node.platform.arch==aarch64")],
            4,
            id="a label needs a worker, but a platform does not",
        ),
    ],
)
def test_the_smallest_lab_places_every_service(services, node_count):
    """The lab starts with three managers, and gets workers for pinned services and for those that need more nodes.

    For example, four replicas at two per worker need two workers, which makes five nodes.
    """
    nodes = placement.design_lab(services, managers=3, workers=0)
    assert len(nodes) == node_count
    assert all(len(placement.eligible_nodes(each, nodes)) >= placement.required_node_count(each) for each in services)


def test_an_impossible_constraint_adds_no_node():
    impossible = service("node.role==manager", "node.role==worker")
    assert placement.design_lab([impossible], managers=1, workers=0) == {"manager1": {}}


@pytest.fixture
def project(tmp_path):
    """Return a project directory. Its `site` has a file, and a link to the directory `private` outside the project."""
    site, private = tmp_path / "project" / "site", tmp_path / "private"
    site.mkdir(parents=True)
    private.mkdir()
    (private / "key").touch()
    (site / "index").write_text("hello")
    (site / "link").symlink_to(private)
    return site.parent


def test_bind_content_comes_only_from_the_project(project, tmp_path):
    """The link is listed but not followed. Paths that lead outside the project have no content."""
    site = project / "site"
    assert binds.read_bind("./site/", project).content == (site, site / "index", site / "link")
    for outside in ("../private/", f"{tmp_path}/private/", "./site/link/", "./site/link/key"):
        assert not binds.read_bind(outside, project).content


def test_bind_content_above_the_size_limit_is_reported(project, monkeypatch):
    monkeypatch.setattr(binds, "MAX_MEGABYTES", 0)
    # `substitution` is the report's note on what the lab mounts in place of the real content.
    assert "exceeds" in binds.read_bind("./site/", project).substitution


@pytest.mark.parametrize(
    ("image", "options", "source"),
    [
        ("docker.io/library/saved", {"allows_pulls": True, "use_stand_ins": True}, Source.ARCHIVE),
        ("nginx", {"use_stand_ins": True}, Source.STAND_IN),
        ("nginx", {"allows_pulls": True, "prefers_built_in": True}, Source.HOST),
        ("nginx:1", {"allows_pulls": True}, Source.REGISTRY),
        ("nginx", {"prefers_built_in": True}, Source.BUILT_IN),
        ("nginx", {}, Source.HOST),
        ("example.test:5000/api", {}, Source.HOST),
        ("saved:2", {}, Source.MISSING),
    ],
    ids=[
        "archive first",
        "then a stand-in",
        "a pull never moves the host's tag",
        "then the registry",
        "then the built-in nginx for a built-in stack",
        "the host's nginx for a user's stack",
        "then the host",
        "none",
    ],
)
def test_image_comes_from_the_first_source_that_has_it(image, options, source):
    """The drill has `saved:latest` in an image archive, and the host's Docker lists three images."""
    archived_images = {"saved:latest"}
    host_images = "nginx:latest saved:latest example.test:5000/api:latest"
    host = SimpleNamespace(docker=lambda *_: host_images, environment=lambda: {})
    assert ImageSources(archived_images, host, **options).source_of(image) is source


def test_probes_are_simplified_or_dropped_only_for_stand_in_services(tmp_path):
    """Service `a`, on port 443, is replaced by a stand-in. Service `b`, on port 80, runs its real image."""
    (tmp_path / "stack.yml").write_text("services: {a: {ports: ['443:443']}, b: {ports: ['80:80']}}")
    stack = read_compose(tmp_path / "stack.yml", {})
    stack.adaptation = Adaptation(stand_ins=frozenset({"a"}))
    https_on_stand_in = Probe(http="https://{node}/x", status=401)
    exec_in_stand_in = Probe(exec="true", service="a")
    on_real_service = Probe(http="http://{node}/", contains="x", headers={"Host": "b.test"})
    requested = [https_on_stand_in, exec_in_stand_in, on_real_service]
    # The HTTPS probe becomes a plain request to the same port, and the exec probe is dropped.
    plain = Probe(name="http://{node}:443/", http="http://{node}:443/")
    assert probes.adapt_probes(requested, {"app": stack}) == [plain, on_real_service]
    assert len(list(probes.list_unchecked_probes(requested, {"app": stack}))) == 2  # the stand-in's two probes


@pytest.mark.parametrize(
    ("error", "permanent_if_nodes_alike", "permanent_if_nodes_differ"),
    [
        ("no suitable node (scheduling constraints not satisfied on 3 nodes)", True, True),
        # The unavailable node may return and satisfy the constraints.
        ("no suitable node (scheduling constraints not satisfied on 2 nodes; 1 node not available)", False, False),
        ("invalid mount target, must be an absolute path: d:/d", True, True),
        ("No such image: shop:1", True, False),
        ("task: non-zero exit (1)", False, False),
    ],
    ids=["no node matches", "a node is unavailable", "invalid mount", "missing image", "task exits"],
)
def test_only_permanent_errors_end_the_deployment(error, permanent_if_nodes_alike, permanent_if_nodes_differ):
    """If the nodes differ, a retry on another node may find the image that this one lacks."""
    assert is_permanent_task_error(error, nodes_differ=False) == permanent_if_nodes_alike
    assert is_permanent_task_error(error, nodes_differ=True) == permanent_if_nodes_differ
