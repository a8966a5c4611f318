"""The simulated swarm rejects unknown commands, is deterministic, and behaves like real engines."""

from pathlib import Path
from threading import Event

import pytest

from fakes.clock import FakeClock
from fakes.simulator.daemon import Daemon
from fakes.simulator.docker.client import NotSimulated, render_template
from fakes.simulator.lab import simulated_lab
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks import runner
from fakes.verdict_checks.runner import ScenarioCase
from swarmdrill._internal.backup.layout import SWARM_DIR
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import EngineRefused, EngineSilent
from swarmdrill._internal.lab.workload.objects import configs, create_config


@pytest.fixture
def simulation(fake_time: FakeClock) -> tuple[Simulation, Cluster]:
    """Three managers that form a swarm."""
    return simulated_lab(fake_time)


class TestUnknownCommands:
    @pytest.mark.parametrize(
        "line", ["plugin ls", "node ls --tree", "inspect --type image x", "info --format '{{len .}}'"]
    )
    def test_unknown_docker_command_raises(self, simulation: tuple[Simulation, Cluster], line: str) -> None:
        simulator, cluster = simulation
        with pytest.raises(NotSimulated):
            cluster.managers[0].engine.typed(line)
        assert len(simulator.unknown_commands) == 1

    def test_unknown_shell_command_raises(self, simulation: tuple[Simulation, Cluster]) -> None:
        simulator, cluster = simulation
        with pytest.raises(NotSimulated, match="reboot now"):
            cluster.managers[0].run("reboot now")
        assert simulator.unknown_commands == ["reboot now"]

    def test_drill_fails_even_if_the_scenario_catches_the_error(
        self, fake_time: FakeClock, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        def scenario(cluster: Cluster) -> None:
            with pytest.raises(NotSimulated):
                cluster.managers[0].run("reboot now")

        monkeypatch.setattr(ScenarioCase, "scenario", staticmethod(scenario))
        with pytest.raises(AssertionError, match="asked what it does not know"):
            ScenarioCase(file="unused", name="unused").run(fake_time, tmp_path)


def test_go_template_is_rendered() -> None:
    row = {"ID": "s1", "Labels": {"a.b": "c"}, "Swarm": {"Error": "", "On": True}}
    assert render_template('{{.ID}} {{.Label "a.b"}} {{.Swarm.On}} {{json .Swarm.Error}}', row) == 's1 c true ""'


def test_write_without_a_majority_changes_nothing(simulation: tuple[Simulation, Cluster]) -> None:
    _, cluster = simulation
    cluster.stop_docker(cluster.managers[1:])
    with pytest.raises(EngineRefused, match="does not have a leader"):
        create_config(cluster.client, "late", "x")
    with pytest.raises(EngineSilent):
        configs(cluster.managers[1].engine)
    cluster.start_docker(cluster.managers[1:])
    cluster.wait_ready()
    assert configs(cluster.client) == ()


def test_manager_without_its_state_directory_leaves_the_swarm(simulation: tuple[Simulation, Cluster]) -> None:
    """The other managers keep working."""
    _, cluster = simulation
    victim = cluster.managers[2]
    victim.stop_docker()
    victim.run(f"rm -r {SWARM_DIR}")
    victim.start_docker()
    with pytest.raises(EngineRefused, match="not a swarm manager"):
        configs(victim.engine)
    create_config(cluster.client, "meanwhile", "x")
    assert configs(cluster.managers[1].engine) == ("meanwhile",)
    with pytest.raises(ConditionNotMet):
        cluster.wait_ready()


def test_simulation_is_deterministic(fake_time: FakeClock, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Two runs give the same record, so a changed verdict always has a cause.

    The second run imitates a busy host: each restart takes a real tenth of a second.
    """
    drill = ScenarioCase("restore/test_restore_one", "test_restore_only_one", {"restored": "leader"})
    first_record = drill.run(fake_time, tmp_path, setup=runner.no_setup).record
    start = Simulation.start

    def start_slowly(simulator: Simulation, daemon: Daemon) -> None:
        Event().wait(0.1)
        start(simulator, daemon)

    monkeypatch.setattr(Simulation, "start", start_slowly)
    assert drill.run(fake_time, tmp_path, setup=runner.no_setup).record == first_record
