"""No leftovers remain after Ctrl-C, SIGTERM or `kill -9` during boot, a scenario or teardown.

`swarmdrill status`, like the other commands, first removes the lab of a killed process.
"""

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from product.checkout import DRILLS, PROVIDER
from product.leftovers import leftovers, read
from product.running import Product, Run
from swarmdrill._internal.lab.machines.build import sandbox

QUICK_SCENARIOS = str(DRILLS / "test_quick.py")


def at_boot(run: Run) -> None:
    """Wait until a machine of the run's lab exists."""
    run.wait_for_machine()


def in_scenario(run: Run) -> None:
    """Wait until the scenario has restarted Docker on a machine."""
    run.wait_for("CommandFinished", command="systemctl start docker")


def in_teardown(run: Run) -> None:
    """Wait until the run starts to remove its lab."""
    run.wait_for("StepStarted", title="take the lab down")


@pytest.mark.parametrize(
    ("signum", "wait_for_moment"),
    [
        pytest.param(signal.SIGINT, at_boot, id="SIGINT-at_boot"),
        pytest.param(signal.SIGKILL, at_boot, id="SIGKILL-at_boot", marks=pytest.mark.nightly),
        pytest.param(signal.SIGTERM, in_scenario, id="SIGTERM-in_scenario", marks=pytest.mark.nightly),
        pytest.param(signal.SIGINT, in_teardown, id="SIGINT-in_teardown", marks=pytest.mark.nightly),
        pytest.param(signal.SIGKILL, in_teardown, id="SIGKILL-in_teardown", marks=pytest.mark.nightly),
    ],
)
def test_signal_leaves_nothing_behind(
    product: Product, signum: signal.Signals, wait_for_moment: Callable[[Run], None]
) -> None:
    run = product.scenarios(QUICK_SCENARIOS, "-k", "restart" if wait_for_moment is in_scenario else "leader")
    wait_for_moment(run)
    run.signal(signum)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers(run.lab) == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


@pytest.mark.nightly
def test_ctrl_c_lets_make_drill_take_its_lab_down(product: Product) -> None:
    """The terminal interrupts make, tox and pytest at once, and the outer ones must wait for the teardown."""
    run = product.make_drill("full-flow")
    in_scenario(run)
    lab = f"run-{run.pytest()}"  # a lab is named after the PID of its pytest process
    # Check the detector that all these tests use: it must see every kind of resource of a running lab.
    assert {"machines", "networks", "volumes", "directories", "sockets"} <= set(leftovers(lab))
    run.signal(signal.SIGINT)
    assert run.wait() != 0
    assert leftovers(lab) == {}, run.text()


@pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines are not exchanged")
@pytest.mark.nightly
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGKILL], ids=lambda signum: signum.name)
def test_signal_during_a_machine_exchange_leaves_nothing(product: Product, signum: signal.Signals) -> None:
    """The container may be gone or new at that moment. Its volume outlives containers and must be removed too."""
    run = product.scenarios(str(DRILLS / "test_exchange.py"), "-k", "exchange")
    run.wait_for("CommandFinished", command="systemctl stop docker")
    run.signal(signum)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers(run.lab) == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


@pytest.mark.nightly
def test_a_killed_worker_leaves_nothing(product: Product) -> None:
    """With -n, the controller removes a killed worker's lab before it exits."""
    run = product.scenarios(QUICK_SCENARIOS, "-n", "1", "--max-worker-restart=0")
    run.wait_for("CommandFinished", worker="gw0", command="systemctl start docker")
    worker_pid = run.children()[0]
    lab = f"run-{worker_pid}"
    assert "machines" in leftovers(lab)
    os.kill(worker_pid, signal.SIGKILL)
    assert run.wait() != 0
    assert leftovers(lab) == {}, run.text()


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.parametrize("signum", [signal.SIGINT, signal.SIGKILL], ids=lambda signum: signum.name)
@pytest.mark.nightly
def test_killed_up_command_leaves_nothing(product: Product, signum: signal.Signals) -> None:
    """`up` keeps its lab only once the lab has finished booting."""
    run = product.up()
    run.wait_for_machine()
    run.signal(signum)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers("default") == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


@pytest.fixture
def shared_memory_file() -> Iterator[Path]:
    """A file in /dev/shm. A build mounts that directory into its root file system, and cleanup must not delete it."""
    file = Path("/dev/shm") / f"not-a-build's-{os.getpid()}"
    file.touch()
    yield file
    file.unlink()


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.skipif(PROVIDER != "docker", reason="what is killed here is the build of a container image")
@pytest.mark.parametrize("signum", [signal.SIGTERM, signal.SIGKILL], ids=lambda signum: signum.name)
@pytest.mark.nightly
def test_a_build_that_was_killed_leaves_nothing(
    product: Product, shared_memory_file: Path, signum: signal.Signals
) -> None:
    """No scratch directory, mount or build process remains, and nothing else is removed."""
    # No other test uses this client package, so the image is never cached and must be built.
    run = product.scenarios(QUICK_SCENARIOS, "--client=cowsay")
    run.wait_until(lambda: any(_mounts_shared_memory(pid) for pid in _build_pids()), "a build that mounts /dev/shm")
    run.signal(signum)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert _build_pids() == []
    assert leftovers(run.lab) == {}
    assert list(sandbox.build_directory().iterdir()) == [], status.stderr
    assert not sandbox.mmdebstrap_directory().exists()
    assert str(sandbox.mmdebstrap_directory()) not in Path("/proc/mounts").read_text()
    assert shared_memory_file.exists()


def _build_pids() -> list[int]:
    """Return the PIDs of processes that build in this checkout's scratch directory."""
    marker = str(sandbox.build_directory()).encode()
    return [int(path.parent.name) for path in Path("/proc").glob("[0-9]*/cmdline") if marker in read(path)]


def _mounts_shared_memory(pid: int) -> bool:
    mounts = read(Path("/proc", str(pid), "mounts")).decode()
    return any(f" {sandbox.mmdebstrap_directory()}/" in line and "/dev/shm " in line for line in mounts.splitlines())
