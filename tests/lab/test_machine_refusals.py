"""A libvirt lab that cannot be created gives a one-line usage error, and nothing is booted or left behind.

A box is Vagrant's disk image for a virtual machine.
"""

import os
import shutil
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from product.checkout import PROVIDER
from product.refusals import QUICK, assert_refused, path_without
from product.running import Product
from swarmdrill._internal.base import locations
from swarmdrill._internal.host import acceleration, resources
from swarmdrill._internal.lab.machines.build import box, releases, sandbox
from swarmdrill._internal.lab.machines.libvirt import provider

DEFAULT_ENGINE, OTHER_ENGINE = "26.1.5", "20.10.24"

pytestmark = pytest.mark.skipif(PROVIDER != "libvirt", reason="run it with PROVIDER=libvirt")


def test_missing_libvirt_is_reported(product: Product, tmp_path: Path) -> None:
    (tmp_path / "bin").mkdir()
    assert_refused(product, "libvirt does not answer (virsh is missing)", PATH=path_without(tmp_path / "bin", "virsh"))


def test_unresponsive_libvirt_is_reported(product: Product, tmp_path: Path) -> None:
    """The fake `virsh` prints what the real one does without libvirtd."""
    virsh = tmp_path / "virsh"
    virsh.write_text("#!/bin/sh\necho 'error: failed to connect to the hypervisor' >&2\nexit 1\n")
    virsh.chmod(0o755)
    assert_refused(product, "libvirt does not answer", PATH=f"{tmp_path}:{os.environ['PATH']}")


@pytest.fixture
def small_disk() -> Iterator[None]:
    """Mount a 1 MB file system on the directory for boxes."""
    locations.boxes_directory().mkdir(parents=True, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", str(locations.boxes_directory())])
    yield
    subprocess.check_call(["umount", str(locations.boxes_directory())])


@pytest.mark.usefixtures("whole_checkout", "small_disk")
def test_too_little_disk_for_the_box_is_reported(product: Product) -> None:
    assert_refused(product, "GB for a box: free some space")
    assert list(locations.boxes_directory().iterdir()) == []


def test_too_little_memory_is_reported(product: Product) -> None:
    """Request one more parallel lab than fits in the available memory."""
    labs = resources.read_meminfo("MemAvailable") // (3 * provider.MEMORY_MB * 2**20) + 1
    assert_refused(product, f"{3 * labs} machines need", "-n", str(labs))


@pytest.fixture
def default_box() -> box.Box:
    """The default engine's box, built if it is missing."""
    return box.ensure_box(releases.find_release(DEFAULT_ENGINE))


@pytest.mark.usefixtures("whole_checkout")
def test_box_with_another_engine_version_is_rejected(product: Product, default_box: box.Box) -> None:
    other = box.box_for_release(releases.find_release(OTHER_ENGINE))
    assert not other.directory.exists(), "this checkout has that box, and the test needs its place"
    shutil.copytree(default_box.directory, other.directory, copy_function=os.link)
    try:
        assert_refused(product, f"has Docker {DEFAULT_ENGINE}, not {OTHER_ENGINE}", f"--engine={OTHER_ENGINE}")
    finally:
        shutil.rmtree(other.directory)


@pytest.mark.usefixtures("whole_checkout")
def test_a_half_written_box_is_built_again(product: Product, default_box: box.Box) -> None:
    """An incomplete box is removed, and a new build starts. The test interrupts that build, which would take long."""
    aside = default_box.directory.with_name("aside")
    default_box.directory.rename(aside)
    default_box.directory.mkdir()
    shutil.copy(aside / "vmlinuz", default_box.directory)
    try:
        run = product.scenarios(QUICK)
        run.wait_for("StepStarted", title="build the box")
        assert not default_box.directory.exists()
        run.signal(signal.SIGINT)
        assert run.wait() != 0
        assert f"remove the incomplete box in {default_box.version}" in run.text()
        assert list(sandbox.build_directory().iterdir()) == []
    finally:
        shutil.rmtree(default_box.directory, ignore_errors=True)
        aside.rename(default_box.directory)


@pytest.mark.skipif(
    PROVIDER == "libvirt" and acceleration.detect_acceleration().driver != "qemu",
    reason="with KVM the old QEMU will do",
)
def test_old_qemu_is_rejected_without_kvm(product: Product, tmp_path: Path) -> None:
    qemu = tmp_path / "qemu-system-x86_64"
    qemu.write_text("#!/bin/sh\necho 'QEMU emulator version 7.2.17 (Debian)'\n")
    qemu.chmod(0o755)
    assert_refused(product, "QEMU is unusable: QEMU 7.2.17 is installed", PATH=f"{tmp_path}:{os.environ['PATH']}")
