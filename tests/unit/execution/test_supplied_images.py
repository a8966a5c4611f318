"""A supplied image runs even if a registry has another one under its tag."""

import json
from types import SimpleNamespace

import pytest

from swarmdrill._internal.execution import supplied_images
from swarmdrill._internal.lab.workload.image_names import alias_of, without_alias
from swarmdrill._internal.pipeline.disasters import NO_SUCH_IMAGE
from swarmdrill._internal.request.compose_file import Adaptation
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.images import pinned_tag, registry_of
from swarmdrill._internal.request.stacks.substitutes import STAND_IN_IMAGE

NAME = "registry.test:5000/shop:1"
SUPPLIED = {"Id": "a", "Config": {"Cmd": ["shop"], "Image": "parent", "Tty": False}, "RootFS": {"Layers": ["one"]}}
IN_OTHER_STORE = SUPPLIED | {"Id": "b", "Config": {"Cmd": ["shop"]}}
OTHER_CONFIG = SUPPLIED | {"Config": {"Cmd": ["other"]}}
OTHER_LAYER = SUPPLIED | {"RootFS": {"Layers": ["two"]}}


class Node:
    """A node with an image store. Its only container runs the image `running`."""

    name = "manager1"

    def __init__(self):
        self.engine, self.images = self, {NAME: SUPPLIED}

    def docker(self, *argv, **_):
        stdout = ""
        match argv:
            case ("tag", source, target):
                self.images[target] = self.images[source]
            case ("rmi", name):
                del self.images[name]
            case ("image", "inspect", "--", name):
                stdout = json.dumps([self.images[name]])
            case ("inspect", *_):
                stdout = "running"
        return SimpleNamespace(succeeded=True, stdout=stdout, or_raise=lambda: stdout)


def protect(monkeypatch, in_registry):
    """Return the cluster, the name that is deployed, and the supplied images."""
    node = Node()
    pulled = {NAME: in_registry} if in_registry else {}
    monkeypatch.setattr(supplied_images, "run_shell_line", lambda *_, **__: node.images.update(pulled))
    cluster = SimpleNamespace(machines=[node], on_each=lambda action, nodes: [*map(action, nodes)])
    stack = SimpleNamespace(adaptation=Adaptation({"services": {"web": {"image": NAME}}}, supplied=frozenset({"web"})))
    supplied = supplied_images.protect_from_pulls({"app": stack}, SimpleNamespace(cluster=cluster, client=None))
    return cluster, stack.adaptation.model["services"]["web"]["image"], supplied


@pytest.mark.parametrize(
    ("in_registry", "expected"),
    [(None, NAME), (IN_OTHER_STORE, NAME), (OTHER_CONFIG, alias_of(NAME)), (OTHER_LAYER, alias_of(NAME))],
)
def test_image_gets_an_alias_only_if_the_registry_has_another(monkeypatch, in_registry, expected):
    cluster, deployed, _ = protect(monkeypatch, in_registry)
    assert deployed == expected
    assert cluster.machines[0].images == {NAME: SUPPLIED, expected: SUPPLIED}


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({}, False),
        ({"lab": {"network": "open"}}, True),
        ({"lab": {"network": "isolated", "allow": ["registry.test"]}}, True),
        ({"servers": {"registry": {"host": "registry.test"}}}, True),
        ({"prepare": [{"run": "./start-registry"}]}, True),
        ({"client": {"packages": ["docker-registry"]}}, True),
    ],
)
def test_trial_pull_is_skipped_only_if_no_registry_can_answer(keys, expected):
    steps = [{"run": "true"}]
    document = {"version": 1, "stack": "stack.yml", "lab": {"network": "isolated"}, "backup": steps, "restore": steps}
    assert supplied_images.may_reach_registry(Drill.model_validate(document | keys)) is expected


@pytest.mark.parametrize(
    ("running", "expected"),
    [(IN_OTHER_STORE, []), (OTHER_LAYER, [f"app_web runs another image than the supplied {NAME}"])],
)
def test_running_image_is_compared_by_content(monkeypatch, running, expected):
    cluster, _, supplied = protect(monkeypatch, None)
    cluster.machines[0].images["running"] = running
    task = SimpleNamespace(service="app_web", container_id="abc")
    monkeypatch.setattr(supplied_images, "list_task_containers", lambda _: [task])
    assert supplied_images.find_replaced_images(supplied, cluster) == expected


@pytest.mark.parametrize("name", [STAND_IN_IMAGE, NO_SUCH_IMAGE, pinned_tag("shop@sha256:abc"), alias_of(NAME)])
def test_no_registry_can_serve_the_names_of_the_lab(name):
    assert registry_of(name).endswith(".invalid")


@pytest.mark.parametrize("name", [NAME, "redis", "redis:7", "team/shop:V1"])
def test_alias_leads_back_to_the_name(name):
    assert without_alias(alias_of(name)) == without_alias(name) == name
