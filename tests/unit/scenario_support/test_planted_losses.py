"""`expect_detected` passes only if a deliberate change to the swarm (a planted loss) is detected and then undone."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from fakes.inspect_output.swarm import SampleSwarm
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.scenario_support import planted_losses
from swarmdrill._internal.scenario_support.planted_losses import PlantedLoss, expect_detected, run_docker_commands

DRAIN = PlantedLoss(
    fields=("node/manager2 Spec.Availability",),
    plant_commands=("node update drain",),
    undo_commands=("node update active",),
)


def on_command(engine: FakeEngine, swarm: SampleSwarm, command: str, change: Callable[[], object]) -> None:
    """Make the fake engine apply `change` to the swarm whenever it gets `command`."""

    def answer(_: str) -> str:
        change()
        swarm.install_replies(engine)  # updates the engine's replies
        return "done"

    engine.set_reply(command, answer)


@pytest.fixture
def swarm(fake_engine: FakeEngine) -> SampleSwarm:
    """A swarm whose second node can be drained and activated."""
    swarm = SampleSwarm()
    spec = swarm.nodes[1]["Spec"]
    on_command(fake_engine, swarm, "node update drain", lambda: spec.update(Availability="drain"))
    on_command(fake_engine, swarm, "node update active", lambda: spec.update(Availability="active"))
    swarm.install_replies(fake_engine)
    return swarm


def test_detected_and_undone_loss_passes(swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
    description = expect_detected(machine("manager1", fake_engine), DRAIN)
    assert description == "node/manager2 Spec.Availability: was active, is drain"
    # The loss is planted and undone twice: as a warm-up, and then for the comparison.
    assert fake_engine.shell_commands == ["node update drain", "node update active"] * 2


def test_undetected_loss_fails(swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
    undetectable = replace(DRAIN, fields=("node/manager2 Spec.Role",))  # a drain does not change the role
    with pytest.raises(ConditionNotMet, match=r"not detected: node/manager2 Spec\.Role"):
        expect_detected(machine("manager1", fake_engine), undetectable)


def test_loss_that_is_not_undone_fails_unless_its_field_is_declared_unrestorable(
    swarm: SampleSwarm, fake_engine: FakeEngine
) -> None:
    swarm.nodes[1]["Spec"]["Labels"] = {"count": "0"}

    def increment_label() -> None:
        labels = swarm.nodes[1]["Spec"]["Labels"]
        labels["count"] = str(int(labels["count"]) + 1)

    on_command(fake_engine, swarm, "node label", increment_label)
    permanent = PlantedLoss(fields=("node/manager2 Spec.Labels",), plant_commands=("node label",))
    with pytest.raises(ConditionNotMet, match=r"same again; observed: node/manager2 Spec\.Labels\.count"):
        expect_detected(machine("manager1", fake_engine), permanent)
    declared_unrestorable = replace(permanent, unrestorable_fields=(IgnoredField("node", "Spec.Labels", "is counted"),))
    assert "Spec.Labels.count: was" in expect_detected(machine("manager1", fake_engine), declared_unrestorable)


def test_refused_command_raises(fake_engine: FakeEngine) -> None:
    fake_engine.fail_with("Error response from daemon: no such node")
    with pytest.raises(EngineRefused, match="no such node"):
        run_docker_commands(machine("manager1", fake_engine), ["node update drain"])


def test_every_loss_has_unique_fields_and_is_undone_or_declares_what_remains() -> None:
    losses = (
        *planted_losses.SERVICE_LOSSES,
        *planted_losses.IMMUTABLE_OBJECT_LOSSES,
        *planted_losses.CLUSTER_LOSSES,
        *planted_losses.node_losses("m"),
    )
    fields = [field for loss in losses for field in loss.fields]
    assert len(set(fields)) == len(fields)
    assert all(loss.plant_commands and (loss.undo_commands or loss.unrestorable_fields) for loss in losses)
