"""Manual use of a lab: other sizes, a plain `vagrant up`, status, ssh, reuse and down.

The files in `DRILLS` are small scenarios. Those in test_inspected.py compare `inspect`'s reading of a backup with the
live swarm. `leftovers(lab)` returns whatever still exists of a lab, by kind.
"""

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from product.checkout import DRILLS, LABS, ROOT
from product.leftovers import leftovers
from product.running import Product
from swarmdrill._internal.base.directories import prepare_state_directory


@pytest.mark.nightly
@pytest.mark.parametrize(("managers", "workers"), [(1, 1), (5, 0)])
def test_drill_passes_with_other_lab_sizes(product: Product, managers: int, workers: int) -> None:
    run = product.scenarios(str(DRILLS / "test_quick.py"), f"--managers={managers}", f"--workers={workers}")
    assert run.wait() == 0, run.text()
    assert leftovers(run.lab) == {}


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.nightly
def test_bare_vagrant_up_then_reuse(product: Product) -> None:
    """`vagrant up` forms a swarm that status, ssh and `drill --reuse` can use. `destroy` leaves nothing behind."""
    summary = vagrant("up").partition("The swarm is ready:")[2]
    assert re.findall(r"manager(\d) +[\d.]+ +ready +(?:leader|reachable)", summary) == ["1", "2", "3"], summary
    assert summary.rstrip().endswith("--reuse"), summary
    nodes = vagrant("ssh", "manager1", "-c", "docker node ls")
    assert len(re.findall(r"Ready +Active +Leader", nodes)) == 1, nodes
    assert len(re.findall(r"Ready +Active +Reachable", nodes)) == 2, nodes

    # The exit status is not checked: it covers all labs of the checkout, and another test may be booting one.
    status = product.swarmdrill("status")
    for name in ("manager1", "manager2", "manager3"):
        assert re.search(rf"{name} reports leader manager\d, 3 nodes\n", status.stdout), status.stdout
    assert product.swarmdrill("ssh", "manager2", "--", "hostname").stdout == "manager2\n"

    inspected = DRILLS / "test_inspected.py::test_inspected_backup[with snapshots]"
    run = product.scenarios(str(DRILLS / "test_quick.py"), str(DRILLS / "test_lists.py"), str(inspected), "--reuse")
    assert run.wait() == 0, run.text()
    # The drill used the existing lab, and left it running.
    assert "boot" not in run.text()
    assert "machines" in leftovers("default")

    vagrant("destroy", "-f")
    assert leftovers("default") == {}


@pytest.mark.nightly
@pytest.mark.usefixtures("whole_checkout")  # it builds images, and test_kills.py watches all builds of the checkout
@pytest.mark.parametrize("engine", ["20.10.24", "26.1.5", "28.5.2"])
def test_inspected_backup_matches_a_swarm_with_history(product: Product, engine: str) -> None:
    scenario = f"{DRILLS / 'test_inspected.py'}::test_inspected_life"
    run = product.scenarios(scenario, f"--engine={engine}")
    assert run.wait() == 0, run.text()


@pytest.mark.nightly
def test_an_intermediate_ca_and_an_empty_task_store_are_usable(product: Product) -> None:
    run = product.scenarios(f"{DRILLS / 'test_inspected.py'}::test_inspected_unusual")
    assert run.wait() == 0, run.text()


@pytest.fixture
def private_state_dir(product: Product, tmp_path: Path) -> Iterator[Path]:
    """A private state directory that shares only the checkout's docker client and boxes."""
    state_dir = tmp_path / "state"
    prepare_state_directory(state_dir)
    for name in ("bin", "boxes"):
        if (shared := LABS.parent / name).exists():
            (state_dir / name).symlink_to(shared)
    yield state_dir
    product.swarmdrill("down", f"--state-dir={state_dir}")


@pytest.mark.nightly
@pytest.mark.usefixtures("whole_checkout")
def test_keep_failed_keeps_the_lab(product: Product, private_state_dir: Path, tmp_path: Path) -> None:
    """With --keep=failed, a failed scenario's lab remains until `down` removes it."""
    secrets = tmp_path / "secrets.json"  # required by test_leaking.py, a scenario that fails on purpose
    state_option = f"--state-dir={private_state_dir}"
    run = product.scenarios(str(DRILLS / "test_leaking.py"), "--keep=failed", state_option, SECRETS_FILE=str(secrets))
    assert run.wait() == 1
    assert {"machines", "directories"} <= leftovers(run.lab, private_state_dir / "labs").keys()
    assert f"{run.lab}" in product.swarmdrill("status", state_option).stdout
    done = product.swarmdrill("down", state_option)
    assert done.returncode == 0, done.stderr
    assert leftovers(run.lab, private_state_dir / "labs") == {}


def vagrant(*arguments: str) -> str:
    """Run Vagrant in the checkout, assert that it succeeds, and return its output."""
    done = subprocess.run(["vagrant", *arguments], cwd=ROOT, capture_output=True, text=True, timeout=300, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
