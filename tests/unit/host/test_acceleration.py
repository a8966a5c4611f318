"""KVM detection, which does not trust the mere presence of /dev/kvm."""

import os
from pathlib import Path

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.base import locations
from swarmdrill._internal.host import acceleration
from swarmdrill._internal.host.acceleration import probe_acceleration, try_booting_kernel

# The test kernel has no root file system, so this panic shows that it booted.
PANIC = "Kernel panic - not syncing: VFS: Unable to mount root fs on unknown-block(0,0)"
KERNEL = Path("vmlinuz")


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """A host with /dev/kvm and a CPU that reports svm. Returns a function that writes a fake program."""
    for name, text in (("KVM_DEVICE", ""), ("CPUINFO", "processor\t: 0\nflags\t\t: fpu svm sse\n")):
        (tmp_path / name).write_text(text)
        monkeypatch.setattr(acceleration, name, tmp_path / name)
    return only_shims(tmp_path / "bin", monkeypatch)


def test_emulation_is_chosen_without_dev_kvm(shim: Shim) -> None:
    acceleration.KVM_DEVICE.unlink()
    result = probe_acceleration()
    # The driver "qemu" is software emulation, in which Nehalem is a stable CPU model. `boot_seconds` is an estimate.
    assert (result.driver, result.cpu, result.boot_seconds) == ("qemu", "Nehalem", 100)
    assert result.reason == f"no {acceleration.KVM_DEVICE}"


@pytest.mark.parametrize(
    "cpuinfo",
    [
        pytest.param("flags\t: fpu sse\nbugs\t: svm vmx\n", id="not in the flags line"),
        pytest.param("", id="empty cpuinfo"),
        pytest.param("flags\t: vmx_like\n", id="similar flag"),
    ],
)
def test_emulation_is_chosen_without_a_cpu_flag(shim: Shim, cpuinfo: str) -> None:
    acceleration.CPUINFO.write_text(cpuinfo)
    result = probe_acceleration(KERNEL)
    assert result.driver == "qemu"
    assert "exists but is unusable: the CPU reports neither vmx nor svm" in result.reason


def test_kvm_is_assumed_without_a_test_kernel(shim: Shim) -> None:
    result = probe_acceleration()
    assert (result.driver, result.cpu, result.boot_seconds) == ("kvm", "host-passthrough", 30)
    assert result.reason.endswith("and svm are present; no test kernel was booted")


def test_kvm_is_assumed_if_the_user_cannot_open_the_device(shim: Shim, monkeypatch: pytest.MonkeyPatch) -> None:
    shim(acceleration.QEMU, "exit 1")
    monkeypatch.setattr(os, "access", lambda *_: False)
    result = probe_acceleration(KERNEL)
    assert result.driver == "kvm", "QEMU runs as another user"
    assert "not tested, because this user cannot open" in result.reason


def test_kvm_is_confirmed_by_a_kernel_that_boots(shim: Shim, tmp_path: Path) -> None:
    shim(acceleration.QEMU, f'echo "$@" > {tmp_path}/arguments; echo "Linux version 6.12"; echo "{PANIC}"')
    result = probe_acceleration(KERNEL)
    assert result.driver == "kvm"
    assert "booted a kernel in 0." in result.reason
    arguments = (tmp_path / "arguments").read_text()
    assert "-accel kvm -cpu host -m 256 -kernel vmlinuz -append console=ttyS0 panic=-1" in arguments
    assert "-no-reboot" in arguments


@pytest.mark.parametrize(
    ("script", "problem"),
    [
        pytest.param(
            "echo Assertion failed >&2; exit 134",
            "exited with status 134 (last output: Assertion failed)",
            id="QEMU aborts",
        ),
        pytest.param(
            "echo Linux version 6.12; echo double fault; exit 0",
            "exited with status 0 (last output: double fault)",
            id="kernel faults",
        ),
        pytest.param("exit 1", "exited with status 1 (no output)", id="silent failure"),
    ],
)
def test_emulation_is_chosen_if_the_test_kernel_crashes(shim: Shim, script: str, problem: str) -> None:
    shim(acceleration.QEMU, script)
    result = probe_acceleration(KERNEL)
    assert (result.driver, result.cpu) == ("qemu", "Nehalem")
    assert f"are present, but the test kernel {problem}" in result.reason


def test_hanging_test_kernel_is_reported_and_killed(
    shim: Shim, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    shim(acceleration.QEMU, f"echo $$ > {tmp_path}/pid; echo Decompressing; exec sleep 60")
    # The message rounds the timeout of 0.5 s to 0 s.
    assert try_booting_kernel(KERNEL, "kvm", timeout=0.5) == (
        "the test kernel hung for 0 s (last output: Decompressing)"
    )
    assert not Path("/proc", (tmp_path / "pid").read_text().strip()).exists()


def test_boot_test_also_works_under_emulation(shim: Shim, tmp_path: Path) -> None:
    # "tcg" is QEMU's emulation. The result is the problem, or "" if the kernel booted.
    assert try_booting_kernel(KERNEL, "tcg") == f"{acceleration.QEMU} is missing"
    shim(acceleration.QEMU, f'echo "$@" > {tmp_path}/arguments; echo "{PANIC}"')
    assert try_booting_kernel(KERNEL, "tcg") == ""
    assert "-accel tcg -cpu Nehalem" in (tmp_path / "arguments").read_text()


def test_result_is_cached_until_a_test_kernel_appears(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Setup and drills share the cache, but downloading a Vagrant box brings a kernel to test KVM with."""
    probed_kernels: list[Path | None] = []

    def fake_probe(kernel: Path | None) -> acceleration.Acceleration:
        probed_kernels.append(kernel)
        return (
            acceleration.emulated_acceleration("it hung") if kernel else acceleration._kvm_acceleration("it is there")
        )

    monkeypatch.setattr(acceleration, "probe_acceleration", fake_probe)
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / "state"))
    monkeypatch.setattr(acceleration, "BOOT_ID", tmp_path / "boot_id")
    (tmp_path / "boot_id").write_text("7c5b\n")
    # The result is cached only if QEMU is installed.
    write_fake_program = only_shims(tmp_path / "bin", monkeypatch)
    write_fake_program(acceleration.QEMU, "exit 1")
    (tmp_path / "state").mkdir()
    assert [acceleration.detect_acceleration().driver for _ in range(2)] == ["kvm", "kvm"]
    kernel = tmp_path / "state" / "boxes" / "26.1.5.1" / "vmlinuz"
    kernel.parent.mkdir(parents=True)
    kernel.touch()
    assert [acceleration.detect_acceleration().driver for _ in range(2)] == ["qemu", "qemu"]
    # Four detections needed only two probes.
    assert probed_kernels == [None, kernel]


def test_detection_does_not_create_the_state_directory(
    shim: Shim, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / "state"))
    monkeypatch.setattr(acceleration, "BOOT_ID", tmp_path / "boot_id")
    (tmp_path / "boot_id").write_text("7c5b\n")
    shim(acceleration.QEMU, "exit 1")
    assert acceleration.detect_acceleration().driver == "kvm"
    assert not (tmp_path / "state").exists()
