"""The lab's health check reports each accidental machine failure, but not the faults that a scenario causes on purpose.

`simulation.inject_failure` causes an accidental failure. `Machine.taken` is the set of faults injected on purpose.
"""

from collections.abc import Callable

import pytest

from fakes.clock import FakeClock
from fakes.cluster import cluster as cluster_of, machine as machine_of
from fakes.simulator.lab import simulated_lab
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from swarmdrill._internal.judge.engine_log import FATAL_MARKERS, STARTUP_LINE
from swarmdrill._internal.lab.faults import disks, engines
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm import clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import KILLED_BY_DRILL_LINE, InjectedFault, Machine
from swarmdrill._internal.lab.swarm.replies import NO_ANSWER_PREFIX, EngineSilent, timeout_text
from swarmdrill._internal.observe.lab_guard import find_engine_crashes, find_lab_problems


@pytest.fixture
def simulation_and_cluster(fake_time: FakeClock) -> tuple[Simulation, Cluster]:
    return simulated_lab(fake_time)


@pytest.fixture
def simulation(simulation_and_cluster: tuple[Simulation, Cluster]) -> Simulation:
    """The simulation of a swarm with three managers, in which tests cause failures."""
    simulation, _ = simulation_and_cluster
    return simulation


@pytest.fixture
def cluster(simulation_and_cluster: tuple[Simulation, Cluster]) -> Cluster:
    """The simulated swarm as the code under test sees it."""
    _, cluster = simulation_and_cluster
    return cluster


def test_healthy_lab_has_no_problems(cluster: Cluster) -> None:
    assert find_lab_problems(cluster) == ""


@pytest.mark.parametrize(
    ("failure", "expected"),
    [
        (MachineFailure.UNREACHABLE, "manager2 cannot be reached by ssh"),
        (MachineFailure.KILLED, "manager2's engine was killed or stopped unexpectedly"),
        (MachineFailure.FULL_DISK, "manager2 has 0 MB left on its disk"),
        (MachineFailure.HANGS, "manager2: timed out after 10 s"),
        (MachineFailure.NO_IMAGE, "manager2 has lost the image nginx:latest"),
        (MachineFailure.CUT_OFF, "manager1 cannot reach 10.213.0.12; manager2 cannot reach 10.213.0.11, 10.213.0.13"),
        (MachineFailure.STARVED, "manager2: timed out after 10 s"),
    ],
)
def test_each_machine_failure_is_reported(
    simulation: Simulation, cluster: Cluster, failure: MachineFailure, expected: str
) -> None:
    simulation.inject_failure("manager2", failure)
    assert str(find_lab_problems(cluster)).startswith(expected)


def test_engine_that_was_killed_and_restarted_is_reported(simulation: Simulation, cluster: Cluster) -> None:
    """Socket activation or its unit can restart a killed engine, which then looks healthy."""
    daemon = simulation.daemons["manager2"]
    # A restart after a clean stop or the engine's own panic is no problem of the lab.
    daemon.stop(simulation.now)
    daemon.start(simulation.now)
    assert find_lab_problems(cluster) == ""
    daemon.panic("tocommit(9) is out of range", simulation.now)
    daemon.start(simulation.now)
    assert find_lab_problems(cluster) == ""

    daemon.kill(simulation.now)
    daemon.start(simulation.now)
    assert str(find_lab_problems(cluster)).startswith("manager2's engine exited and was restarted")


def test_wrong_clock_is_reported(simulation: Simulation, cluster: Cluster) -> None:
    simulation.daemons["manager3"].ahead = 3600  # seconds by which its clock is ahead
    assert str(find_lab_problems(cluster)) == "manager3's clock is 3600 s off"


def test_every_unhealthy_machine_is_reported(simulation: Simulation, cluster: Cluster) -> None:
    simulation.inject_failure("manager1", MachineFailure.NO_IMAGE)
    simulation.inject_failure("manager3", MachineFailure.FULL_DISK)
    assert [line.split()[0] for line in str(find_lab_problems(cluster)).split("; ")] == ["manager1", "manager3"]


def test_missing_image_is_ignored_if_the_lab_pulls_images(simulation: Simulation, cluster: Cluster) -> None:
    simulation.inject_failure("manager2", MachineFailure.NO_IMAGE)
    # The machines come without the workload image, and pull it from a registry.
    cluster.has_workload_image = False
    assert find_lab_problems(cluster) == ""


FaultAction = Callable[[Cluster, Machine], None]


@pytest.mark.parametrize(
    ("inject", "repair"),
    [
        pytest.param(
            lambda _, machine: machine.stop_docker(),
            lambda _, machine: machine.start_docker(),
            id="engine stopped",
        ),
        pytest.param(
            lambda cluster, machine: engines.kill_engines(cluster, [machine]),
            lambda _, machine: machine.start_docker(),
            id="engine killed",
        ),
        pytest.param(
            lambda cluster, machine: engines.kill_engines(cluster, [machine]),
            lambda _, machine: machine.wipe_engine(),
            id="engine killed, then wiped",
        ),
        pytest.param(
            lambda _, machine: disks.fill_disk(machine, "/var/lib/docker", free_megabytes=1),
            lambda _, machine: disks.free_disk(machine, "/var/lib/docker"),
            id="disk filled",
        ),
        pytest.param(
            lambda cluster, _: clock.shift_clocks(cluster, days=9),
            lambda cluster, _: list(map(clock.sync_with_host, cluster.machines)),
            id="clocks shifted",
        ),
    ],
)
def test_injected_fault_is_not_reported(cluster: Cluster, inject: FaultAction, repair: FaultAction) -> None:
    victim = cluster.managers[1]
    inject(cluster, victim)
    # `taken` holds the machine's deliberate faults, which the health check excuses.
    assert victim.taken != set()
    assert find_lab_problems(cluster) == ""
    repair(cluster, victim)
    assert victim.taken == set(), "the repair ends the exemption from health checks"
    assert find_lab_problems(cluster) == ""


@pytest.mark.parametrize(
    ("fault", "failure"),
    [
        (InjectedFault.ENGINE, MachineFailure.FULL_DISK),
        (InjectedFault.ENGINE, MachineFailure.UNREACHABLE),
        (InjectedFault.ENGINE, MachineFailure.NO_IMAGE),
        (InjectedFault.DISK, MachineFailure.KILLED),
        (InjectedFault.CLOCK, MachineFailure.FULL_DISK),
    ],
)
def test_injected_fault_does_not_excuse_another(
    simulation: Simulation, cluster: Cluster, fault: InjectedFault, failure: MachineFailure
) -> None:
    # `taken` holds the faults that were caused on purpose. manager2 then has a different, accidental failure.
    cluster.managers[1].taken.add(fault)
    simulation.inject_failure("manager2", failure)
    assert str(find_lab_problems(cluster)).startswith("manager2")


def test_powered_off_machine_is_skipped(simulation: Simulation, cluster: Cluster) -> None:
    cluster.managers[1].taken.add(InjectedFault.POWER)
    simulation.inject_failure("manager2", MachineFailure.UNREACHABLE)
    assert find_lab_problems(cluster) == ""


def successful_command(stdout: str) -> CommandResult:
    return CommandResult(exit_status=0, stdout=stdout, stderr="", duration=0.0)


class TestExitedEngine:
    """An engine that logged its own fatal error shows Docker's behaviour. One that exited silently was killed."""

    def problems(self, state: str, log: str, ping_reply: str = "") -> str:
        """Return the problems of a machine whose docker unit is in `state` and has this log."""

        def run(command: str) -> CommandResult:
            if "systemctl show" in command:
                # One line each: unit state, ping reply, free MB, Unix time, whether the image exists, unexpected
                # restarts, unreachable addresses.
                return successful_command(f"{state}\n{ping_reply}\n9000\n{clock.time.time():.0f}\nimage\n0\n\n")
            return successful_command(log)

        return str(find_lab_problems(cluster_of(machine_of("manager1", run=run))))

    @pytest.mark.parametrize("log_line", FATAL_MARKERS)
    def test_own_fatal_error_is_not_a_lab_problem(self, log_line: str) -> None:
        assert self.problems("loaded failed", f"{STARTUP_LINE}\n... {log_line} ...\n") == ""

    @pytest.mark.parametrize(
        "log_line",
        [
            "fatal error: runtime: out of memory",
            "fatal error: newosproc",
            "failed to start daemon: failed to dial /run/containerd/containerd.sock: context deadline exceeded",
        ],
    )
    def test_resource_exhaustion_is_a_lab_problem(self, log_line: str) -> None:
        log = f"{STARTUP_LINE}\n{log_line}\n"
        assert self.problems("loaded failed", log) == f"manager1's engine could not continue: {log_line}"

    @pytest.mark.parametrize("log_line", FATAL_MARKERS)
    def test_fatal_error_of_an_earlier_run_is_ignored(self, log_line: str) -> None:
        log = f"{STARTUP_LINE}\n{log_line}\n{STARTUP_LINE}\nall is well\n"
        assert "was killed or stopped unexpectedly" in self.problems("loaded failed", log)

    @pytest.mark.parametrize("state", ["loaded activating", "loaded deactivating", "masked inactive"])
    def test_starting_stopping_or_masked_unit_is_healthy(self, state: str) -> None:
        assert self.problems(state, "") == ""

    def test_running_engine_must_answer(self) -> None:
        timeout_error = "curl: (28) Operation timed out"
        assert self.problems("loaded active", log="", ping_reply="OK") == ""
        assert (
            self.problems("loaded active", log="", ping_reply=timeout_error)
            == f"manager1's engine does not answer: {timeout_error}"
        )


@pytest.mark.parametrize(
    ("stderr", "earlier_log", "crashed"),
    [
        pytest.param("unexpected EOF", "panic: tocommit", True, id="closed after a panic"),
        pytest.param(f"{NO_ANSWER_PREFIX} connection reset", "panic: tocommit", True, id="reset after a panic"),
        pytest.param(timeout_text(30), "panic: tocommit", False, id="timeout"),
        pytest.param("unexpected EOF", f"panic: tocommit\n{KILLED_BY_DRILL_LINE}", False, id="killed by the drill"),
        pytest.param("unexpected EOF", "fatal error: runtime: out of memory", False, id="out of memory"),
        pytest.param("unexpected EOF", "all is well", False, id="no panic"),
    ],
)
def test_a_crash_is_found_after_the_socket_started_the_engine_again(
    stderr: str, earlier_log: str, crashed: bool
) -> None:
    """`stderr` is the client's error, and `earlier_log` is from the engine's previous run.

    It is a crash only if the connection broke, and the engine had panicked by itself.
    """
    log = f"{STARTUP_LINE}\n{earlier_log}\n{STARTUP_LINE}\n"
    cluster = cluster_of(machine_of("manager1", run=lambda _: successful_command(log)))
    assert bool(find_engine_crashes(cluster, EngineSilent("manager1", "node ls", stderr))) is crashed
