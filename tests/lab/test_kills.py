"""Ctrl-C, SIGTERM and `kill -9` at boot, in mid-scenario and in teardown: the next command leaves nothing behind."""

import os
import signal
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from product.checkout import DRILLS, PROVIDER
from product.leftovers import leftovers, read
from product.running import Product, Run
from swarmdrill.machines.build import sandbox

QUICK = str(DRILLS / "test_quick.py")
SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGKILL)


def at_boot(run: Run) -> None:
    run.wait_for_machine()


def in_scenario(run: Run) -> None:
    run.wait_for("CommandFinished", command="systemctl start docker")


def in_teardown(run: Run) -> None:
    run.wait_for("StepStarted", title="take the lab down")


def only_one_by_day(chosen: signal.Signals) -> list[object]:
    """All signals; those that are not chosen are of the night."""
    return [pytest.param(each, id=each.name, marks=[] if each is chosen else pytest.mark.nightly) for each in SIGNALS]


# Each signal and each moment once; the other pairs are of the night.
PAIRS = [(signal.SIGINT, at_boot), (signal.SIGTERM, in_scenario), (signal.SIGKILL, in_teardown)]


@pytest.mark.parametrize(
    ("number", "moment"),
    [
        pytest.param(
            *(number, moment),
            id=f"{number.name}-{moment.__name__}",
            marks=[] if (number, moment) in PAIRS else pytest.mark.nightly,
        )
        for number in SIGNALS
        for moment in (at_boot, in_scenario, in_teardown)
    ],
)
def test_nothing_is_left(product: Product, number: signal.Signals, moment: Callable[[Run], None]) -> None:
    run = product.drill(QUICK, "-k", "restart" if moment is in_scenario else "leader")
    moment(run)
    run.signal(number)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers(run.lab) == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


def test_ctrl_c_lets_make_drill_take_its_lab_down(product: Product) -> None:
    """The terminal interrupts make, tox and pytest at once; whoever is around the drill has to wait for its end."""
    run = product.make_drill("full-flow")
    in_scenario(run)
    lab = f"run-{run.pytest()}"
    # The detector of all these tests sees every kind of leftover that a running lab has.
    assert {"machines", "networks", "volumes", "directories", "sockets"} <= set(leftovers(lab))
    run.signal(signal.SIGINT)
    assert run.wait() != 0
    assert leftovers(lab) == {}, run.text()


@pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines are not exchanged")
@pytest.mark.nightly
@pytest.mark.parametrize("number", SIGNALS, ids=lambda number: number.name)
def test_nothing_is_left_of_a_machine_that_is_exchanged(product: Product, number: signal.Signals) -> None:
    """Its container may be gone or new; its volume, which outlives containers, goes as well."""
    run = product.drill(str(DRILLS / "test_exchange.py"), "-k", "exchange")
    run.wait_for("CommandFinished", command="systemctl stop docker")
    run.signal(number)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers(run.lab) == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


def test_a_killed_worker_leaves_nothing(product: Product) -> None:
    """With -n, the controller removes the lab of a worker that was killed, before it ends itself."""
    run = product.drill(QUICK, "-n", "1", "--max-worker-restart=0")
    run.wait_for("CommandFinished", worker="gw0", command="systemctl start docker")
    worker = run.children()[0]
    lab = f"run-{worker}"
    assert "machines" in leftovers(lab)
    os.kill(worker, signal.SIGKILL)
    assert run.wait() != 0
    assert leftovers(lab) == {}, run.text()


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.parametrize("number", only_one_by_day(signal.SIGKILL))
def test_up_that_was_killed_leaves_nothing(product: Product, number: signal.Signals) -> None:
    """A lab is kept once it is there, not before."""
    run = product.up()
    run.wait_for_machine()
    run.signal(number)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert leftovers("default") == {}, f"{run.text()}\n{status.stdout}{status.stderr}"


@pytest.fixture
def shared_memory() -> Iterator[Path]:
    """A file in /dev/shm, which a build mounts into what it builds: whoever removes that must not reach it."""
    file = Path("/dev/shm") / f"not-a-build's-{os.getpid()}"
    file.touch()
    yield file
    file.unlink()


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.skipif(PROVIDER != "docker", reason="what is killed here is the build of a container image")
@pytest.mark.parametrize("number", only_one_by_day(signal.SIGTERM))
def test_a_build_that_was_killed_leaves_nothing(product: Product, shared_memory: Path, number: signal.Signals) -> None:
    """No scratch directory, no mount, no process that builds on; and nothing is removed that is not the build's."""
    # The image of a client with a package that no other test asks for: whatever this host has, that is built.
    run = product.drill(QUICK, "--client=cowsay")
    run.wait_until(lambda: any(_mounts_shared_memory(pid) for pid in _builders()), "a build that mounts /dev/shm")
    run.signal(number)
    assert run.wait() != 0
    status = product.swarmdrill("status")
    assert _builders() == []
    assert leftovers(run.lab) == {}
    assert list(sandbox.building().iterdir()) == [], status.stderr
    assert not sandbox.work().exists()
    assert str(sandbox.work()) not in Path("/proc/mounts").read_text()
    assert shared_memory.exists()


def _builders() -> list[int]:
    """Processes that build into the scratch directory of this checkout."""
    marker = str(sandbox.building()).encode()
    return [int(path.parent.name) for path in Path("/proc").glob("[0-9]*/cmdline") if marker in read(path)]


def _mounts_shared_memory(pid: int) -> bool:
    mounts = read(Path("/proc", str(pid), "mounts")).decode()
    return any(f" {sandbox.work()}/" in line and "/dev/shm " in line for line in mounts.splitlines())
