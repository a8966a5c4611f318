"""Detect whether virtual machines can use KVM on this host, or need QEMU's emulation."""

import json
import os
import shutil
import time
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import locations, programs
from swarmdrill._internal.base.directories import write_atomically
from swarmdrill._internal.base.messages import from_record, message, quoted

CACHE_FILE = "acceleration.json"
BOOT_ID = Path("/proc/sys/kernel/random/boot_id")
KVM_DEVICE = Path("/dev/kvm")
CPUINFO = Path("/proc/cpuinfo")
QEMU = "qemu-system-x86_64"
# The guest's CPU by accelerator. Under emulation (tcg), `max` double-faulted and Nehalem was stable (QEMU 10.0.2).
CPU_MODELS = {"kvm": "host", "tcg": "Nehalem"}
BOOT_PROBE_SECONDS = 20
KVM_BOOT_SECONDS = 30
EMULATED_BOOT_SECONDS = 100


@dataclass(frozen=True)
class Acceleration:
    """The libvirt settings that run virtual machines on this host."""

    driver: str  # "kvm", or "qemu" for emulation
    cpu: str  # "host-passthrough" or a model name
    reason: str  # explains the choice
    boot_seconds: int  # the expected time until three machines are reachable


def detect_acceleration() -> Acceleration:
    """Return the acceleration that works on this host.

    The host is probed once per boot, and again once a built Vagrant box provides a kernel to test with. The result is
    cached in the state directory only if that exists, because a read-only command must not create it.
    """
    cache_file = locations.state_directory() / CACHE_FILE
    kernel = next(locations.boxes_directory().glob("*/vmlinuz"), None)
    host_state = f"{BOOT_ID.read_text().strip()} {kernel is not None}"  # a change invalidates the cached result
    if cache_file.exists():
        cached = json.loads(cache_file.read_text())
        if cached.pop("host") == host_state:
            if isinstance(cached["reason"], dict):  # older cache files hold only the English text
                cached["reason"] = from_record(cached["reason"])
            return Acceleration(**cached)
    acceleration = probe_acceleration(kernel)
    if shutil.which(QEMU) is not None and cache_file.parent.is_dir():  # without QEMU nothing was tried
        record = {"host": host_state, **vars(acceleration), "reason": quoted(acceleration.reason).record()}
        write_atomically(cache_file, json.dumps(record))
    return acceleration


def probe_acceleration(kernel: Path | None = None) -> Acceleration:
    """Test whether KVM works, by booting the Linux image `kernel` if one is given (up to 20 s)."""
    # The device node is no proof: in a sandbox, /dev/kvm can exist and respond, yet hang every ordinary kernel.
    if not KVM_DEVICE.exists():
        return emulated_acceleration(message("no {device}", device=KVM_DEVICE))
    flag = next((each for each in ("vmx", "svm") if each in _cpu_flags()), None)  # Intel's or AMD's virtualization
    if flag is None:
        reason = message("{device} exists but is unusable: the CPU reports neither vmx nor svm", device=KVM_DEVICE)
        return emulated_acceleration(reason)
    if not os.access(KVM_DEVICE, os.R_OK | os.W_OK):
        # libvirt runs QEMU as a user of its own, which may have the access that this one lacks.
        reason = message(
            "{device} and {flag} are present; not tested, because this user cannot open {device}",
            device=KVM_DEVICE,
            flag=flag,
        )
        return _kvm_acceleration(reason)
    if kernel is None:
        reason = message("{device} and {flag} are present; no test kernel was booted", device=KVM_DEVICE, flag=flag)
        return _kvm_acceleration(reason)
    started = time.monotonic()
    if problem := try_booting_kernel(kernel, "kvm"):
        text = message("{device} and {flag} are present, but {problem}", device=KVM_DEVICE, flag=flag, problem=problem)
        return emulated_acceleration(text)
    seconds = time.monotonic() - started
    return _kvm_acceleration(message("{device} booted a kernel in {seconds:.1f} s", device=KVM_DEVICE, seconds=seconds))


def emulated_acceleration(reason: str) -> Acceleration:
    return Acceleration("qemu", CPU_MODELS["tcg"], reason, EMULATED_BOOT_SECONDS)


def _kvm_acceleration(reason: str) -> Acceleration:
    return Acceleration("kvm", "host-passthrough", reason, KVM_BOOT_SECONDS)


def _cpu_flags() -> set[str]:
    for line in CPUINFO.read_text(encoding="utf-8", errors="replace").splitlines():
        name, _, value = line.partition(":")
        if name.strip() == "flags":
            return set(value.split())
    return set()


def try_booting_kernel(kernel: Path, accelerator: str, timeout: float = BOOT_PROBE_SECONDS) -> str:
    """Boot `kernel` without a disk. Return the reason for a failure, or an empty string on success.

    `accelerator` is "kvm" or "tcg"; `timeout` is in seconds. A working kernel panics over the missing root file system,
    and `panic=-1` with `-no-reboot` then makes QEMU exit.
    """
    program = shutil.which(QEMU)
    if program is None:
        return message("{program} is missing", program=QEMU)
    command = [
        *(program, "-nodefaults", "-no-user-config", "-display", "none", "-serial", "stdio", "-no-reboot"),
        *("-accel", accelerator, "-cpu", CPU_MODELS[accelerator], "-m", "256"),
        *("-kernel", str(kernel), "-append", "console=ttyS0 panic=-1"),
    ]
    try:
        result = programs.run(command, timeout=timeout, merged=True)
    except OSError as problem:
        return message("{program} does not work: {problem}", program=program, problem=problem)
    lines = [line.strip() for line in result.stdout.split("\n") if line.strip()]
    last = message("(last output: {line})", line=lines[-1]) if lines else message("(no output)")
    if result.exit_status is None:
        return message("the test kernel hung for {timeout:.0f} s {last}", timeout=timeout, last=last)
    if "Kernel panic - not syncing: VFS" in result.stdout:
        return ""
    return message("the test kernel exited with status {status} {last}", status=result.exit_status, last=last)
