"""A probe finds out which privileges containers get. It runs once per host boot and Docker engine, and its result is
cached.

A shim is a shell script that stands in for a program.
"""

from itertools import pairwise
from pathlib import Path

import pytest

from fakes.hosts import host
from fakes.programs import Shim, only_shims
from swarmdrill._internal.base import locations
from swarmdrill._internal.lab.machines import capabilities
from swarmdrill._internal.lab.machines.containers import privilege_probe
from swarmdrill._internal.lab.machines.containers.privilege_probe import ContainerPrivileges
from swarmdrill._internal.lab.machines.containers.provider import Containers

CONTAINERS_PER_PROBE = 2


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / "state"))
    boot = tmp_path / "boot_id"
    boot.write_text("this-boot\n")
    monkeypatch.setattr(privilege_probe, "BOOT_ID_FILE", boot)
    return only_shims(tmp_path / "bin", monkeypatch)


def install_fake_client(shim: Shim, *, privileged: bool, own_disk: bool, name: str = "one", lacks: str = "") -> Path:
    """Install a fake client whose containers have these privileges. Return the file that logs each `run`."""
    calls = locations.state_directory().with_name("calls")
    calls.touch()
    privileged_status = 0 if privileged else 1
    own_disk_status = 0 if own_disk else 1
    # The client answers `info` with the engine's `name`. A container that runs `true` is the probe for --privileged,
    # and any other is the probe for a disk of its own.
    shim(
        "docker",
        f"""case "$*" in
        *" info "*) echo {name} ;;
        *" --cap-drop={lacks} "*) echo "Error response from daemon: invalid CapDrop" >&2; exit 125 ;;
        *" --cap-drop="*) ;;
        *" true") echo "$*" >> {calls}; exit {privileged_status} ;;
        *) echo "$*" >> {calls}; exit {own_disk_status} ;;
        esac""",
    )
    return calls


@pytest.mark.parametrize("privileged", [True, False])
@pytest.mark.parametrize("own_disk", [True, False])
def test_probe_reports_what_the_engine_allows(shim: Shim, privileged: bool, own_disk: bool) -> None:
    calls = install_fake_client(shim, privileged=privileged, own_disk=own_disk)
    assert privilege_probe.probe_privileges("image", host()) == ContainerPrivileges(privileged, own_disk)
    privileged_probe, disk_probe = calls.read_text().splitlines()
    assert "--privileged image true" in privileged_probe
    assert ("--privileged" in disk_probe) is privileged, "the disk must be probed with a node's privileges"
    assert "image node-disk /var/lib/swarmdrill" in disk_probe


def test_probe_result_is_cached(shim: Shim) -> None:
    calls = install_fake_client(shim, privileged=False, own_disk=True)
    first_result = privilege_probe.probe_privileges("image", host())
    assert privilege_probe.probe_privileges("image", host()) == first_result
    assert privilege_probe.cached_privileges(host()) == first_result
    assert len(calls.read_text().splitlines()) == CONTAINERS_PER_PROBE


def test_probe_is_repeated_for_another_engine(shim: Shim) -> None:
    install_fake_client(shim, privileged=True, own_disk=True)
    privilege_probe.probe_privileges("image", host())
    install_fake_client(shim, privileged=False, own_disk=False, name="another")
    assert privilege_probe.probe_privileges("image", host()) == ContainerPrivileges(privileged=False, own_disk=False)


def test_probe_is_repeated_after_a_reboot(shim: Shim) -> None:
    calls = install_fake_client(shim, privileged=True, own_disk=True)
    privilege_probe.probe_privileges("image", host())
    privilege_probe.BOOT_ID_FILE.write_text("the next boot\n")
    assert privilege_probe.cached_privileges(host()) is None
    privilege_probe.probe_privileges("image", host())
    assert len(calls.read_text().splitlines()) == 2 * CONTAINERS_PER_PROBE


def test_no_container_may_set_the_hosts_clock() -> None:
    """With --privileged the engine drops nothing, so node-init drops the capability instead."""
    arguments = ContainerPrivileges(privileged=False, own_disk=True).run_arguments()
    assert ("--cap-drop", "SYS_TIME") in pairwise(arguments)


def test_nested_engine_is_not_asked_to_drop_a_capability_that_it_lacks(shim: Shim) -> None:
    install_fake_client(shim, privileged=False, own_disk=True, lacks="SYS_RESOURCE")
    privileges = privilege_probe.probe_privileges("image", host())
    assert [value for option, value in pairwise(privileges.run_arguments()) if option == "--cap-drop"] == ["SYS_TIME"]
    assert privilege_probe.cached_privileges(host()) == privileges


def describe_missing_own_disk(shim: Shim, *, own_disk: bool) -> str:
    """Probe a fake engine, and return why its containers lack a disk of their own, or "" if they have one."""
    install_fake_client(shim, privileged=False, own_disk=own_disk)
    privilege_probe.probe_privileges("image", host())
    return capabilities.describe_missing_capabilities(Containers(host()), (capabilities.OWN_DISK,))


def test_own_disk_capability_is_present_after_a_successful_probe(shim: Shim) -> None:
    assert describe_missing_own_disk(shim, own_disk=True) == ""


def test_own_disk_capability_is_missing_after_a_failed_probe(shim: Shim) -> None:
    assert "would fill the host's disk" in describe_missing_own_disk(shim, own_disk=False)
