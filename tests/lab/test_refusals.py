"""A bad request gives a one-line usage error that says what to do, and nothing is booted or left behind."""

import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from product.checkout import LABS, PROVIDER, ROOT
from product.leftovers import leftovers
from product.refusals import assert_refused, path_without
from product.running import Product
from swarmdrill._internal.lab.machines.lab import Lab


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["--provider=cloud"], "--provider 'cloud': choose one of"),
        (["--reports-dir=/dev/null/reports"], "--reports-dir /dev/null/reports"),
        (["--subnet=192.0.2.0/30"], "must be a private /24"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_bad_option_is_rejected(product: Product, arguments: list[str], message: str) -> None:
    """tests/unit/base/test_settings_of_commands.py has the other options."""
    assert_refused(product, message, *arguments)


@pytest.mark.usefixtures("whole_checkout")
def test_reuse_without_a_lab_is_rejected(product: Product) -> None:
    """The checkout lock ensures that no other test has the default lab."""
    assert_refused(product, "run `swarmdrill up` first", "--reuse")


def test_unresponsive_docker_is_reported(product: Product, tmp_path: Path) -> None:
    assert_refused(product, "does not answer", DOCKER_HOST=f"unix://{tmp_path}/nobody.sock")


def test_missing_vagrant_is_reported(product: Product, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    assert_refused(product, "Vagrant is missing", PATH=path_without(tmp_path / "bin", "vagrant"))


@pytest.fixture
def taken_subnet() -> Iterator[str]:
    subnet = "10.213.250.0/24"
    name = f"somebody-elses-{os.getpid()}"
    subprocess.check_call(["docker", "network", "create", "--subnet", subnet, name], stdout=subprocess.DEVNULL)
    yield subnet
    subprocess.check_call(["docker", "network", "rm", name], stdout=subprocess.DEVNULL)


def test_subnet_in_use_is_rejected(product: Product, taken_subnet: str) -> None:
    assert_refused(product, "this host already has a route to that subnet", f"--subnet={taken_subnet}")


def test_full_disk_is_reported(product: Product, tmp_path: Path) -> None:
    """A wrapper around the docker client reports a 1 MB file system as Docker's data root."""
    (tmp_path / "small").mkdir()
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", str(tmp_path / "small")])
    try:
        state_dir = tmp_path / ".swarmdrill"
        (state_dir / "bin").mkdir(parents=True)
        docker = tmp_path / "docker"
        (state_dir / "bin" / "docker").symlink_to(docker)
        real_docker = subprocess.check_output(["which", "docker"], text=True).strip()
        docker.write_text(
            f'#!/bin/sh\ncase "$*" in *DockerRootDir*) echo {tmp_path}/small ;; *) exec {real_docker} "$@" ;; esac\n'
        )
        docker.chmod(0o755)
        assert_refused(product, "free some space", SWARMDRILL_STATE_DIR=str(state_dir))
    finally:
        subprocess.check_call(["umount", str(tmp_path / "small")])


@pytest.mark.usefixtures("whole_checkout")
def test_lab_of_another_run_is_left_alone(product: Product) -> None:
    """`clean` skips a lab that is in use and names it."""
    lab = Lab(LABS / f"held-{os.getpid()}")
    with lab.lock():
        lab.directory.mkdir()
        result = product.swarmdrill("clean", "--labs")
        assert result.returncode == 1
        assert f"not removed: {lab.directory} is in use" in result.stderr
        assert lab.directory.exists()
        lab.directory.rmdir()


@pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines have what containers lack")
def test_scenario_needing_a_missing_capability_is_skipped_with_the_reason(product: Product) -> None:
    """No lab boots and nothing breaks, but a run in which everything was skipped still does not exit with 0."""
    run = product.scenarios(str(ROOT / "scenarios" / "backup" / "test_power_loss.py"))
    assert run.wait() == pytest.ExitCode.NO_TESTS_COLLECTED, run.text()
    assert "nothing was drilled: every scenario was skipped" in run.text()
    assert "skipped: provider docker has no snapshots" in run.text()
    assert "2 skipped" in run.text()
    assert "broken" not in run.text()
    assert leftovers(run.lab) == {}
