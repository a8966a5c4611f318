"""Setup loads kernel modules and refuses unsupported hosts. `make stock-host` tests loading on a real kernel.

A module counts as loaded if its file in the fake /proc, `kernel.proc_file(name)`, exists.
"""

import socket
from pathlib import Path

import pytest

from fakes.hosts import host
from fakes.programs import Shim, only_shims
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.host import kernel, support
from swarmdrill._internal.host.setup import apt, install, requirements
from swarmdrill._internal.host.setup.steps import UserMustAct
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.capabilities import SERVICE_VIPS
from swarmdrill._internal.lab.machines.containers import privilege_probe
from swarmdrill._internal.lab.machines.containers.provider import Containers

MODULES = (kernel.BR_NETFILTER, kernel.IP_VS)


@pytest.fixture(autouse=True)
def shim(a_bare_host: None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Act as root on a kernel with no module loaded, and return a function that writes a fake program."""
    for name in MODULES:
        kernel.proc_file(name).parent.mkdir(parents=True)
    (kernel.PROC / "modules").touch()  # the kernel supports modules
    monkeypatch.setattr(apt, "root_prefix", lambda: ())
    monkeypatch.setattr(socket, "if_nametoindex", lambda _: 0)
    return only_shims(tmp_path / "bin", monkeypatch)


def set_up(*other_names: str) -> None:
    """Set up the kernel modules, and the other requirements named in `other_names`."""
    names = (*MODULES, *other_names)
    install.set_up([each for each in requirements.list_requirements("docker") if each.name in names])


def test_a_container_loads_modules_by_an_interface_lookup(monkeypatch: pytest.MonkeyPatch) -> None:
    """The kernel passes an unknown interface name to the host's modprobe, if the caller has CAP_SYS_MODULE."""
    monkeypatch.setattr(socket, "if_nametoindex", lambda name: kernel.proc_file(name).touch())
    set_up()
    assert all(map(kernel.is_loaded, MODULES))


@pytest.mark.parametrize("root_prefix", [(), None], ids=["root", "user without sudo"])
def test_only_br_netfilter_is_required(
    root_prefix: object, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(apt, "root_prefix", lambda: root_prefix)
    with pytest.raises(UserMustAct, match="sudo modprobe br_netfilter"):
        set_up()
    kernel.proc_file(kernel.BR_NETFILTER).touch()
    set_up()
    assert "skipped: ip_vs" in capsys.readouterr().out


def test_no_module_is_loaded_on_a_kernel_without_module_support(capsys: pytest.CaptureFixture[str]) -> None:
    (kernel.PROC / "modules").unlink()
    with pytest.raises(UserMustAct, match="not supported: the kernel module br_netfilter is not available"):
        set_up("Vagrant")  # Vagrant is missing too, but the error is about the kernel
    kernel.proc_file(kernel.BR_NETFILTER).touch()
    set_up()
    assert capsys.readouterr().out.startswith("nothing to set up")


def test_a_lab_is_refused_without_br_netfilter(shim: Shim) -> None:
    shim("docker", "true")
    with pytest.raises(UsageProblem, match="sudo modprobe br_netfilter"):
        privilege_probe.load_modules("image", host())


def supports_service_vips() -> bool:
    is_supported, _reason = Containers(host()).can(SERVICE_VIPS)
    return is_supported


def test_installed_ip_vs_module_is_assumed_to_work_until_a_lab_has_tried_it(monkeypatch: pytest.MonkeyPatch) -> None:
    (kernel.PROC / "sys/kernel").mkdir()
    (kernel.PROC / "sys/kernel/osrelease").write_text("6.12\n")
    index = kernel.MODULES_DIRECTORY / "6.12" / "modules.dep"
    index.parent.mkdir(parents=True)
    index.write_text("kernel/net/netfilter/ipvs/ip_vs_rr.ko.xz:\n")
    assert not supports_service_vips(), "ip_vs_rr is another module"
    index.write_text("kernel/net/netfilter/ipvs/ip_vs.ko.zst:\n")
    assert supports_service_vips()
    # A lab has now run, and ip_vs is still not loaded.
    monkeypatch.setattr(
        privilege_probe,
        "cached_privileges",
        lambda _: privilege_probe.ContainerPrivileges(privileged=True, own_disk=True),
    )
    assert not supports_service_vips()


@pytest.mark.parametrize(
    ("system", "provider", "expected_error"),
    [("darwin", "docker", "runs macOS"), ("linux", "libvirt", "is aarch64"), ("linux", "virtualbox", "is aarch64")],
)
def test_an_unsupported_host_gets_one_message(
    system: str, provider: str, expected_error: str, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(support, "SYSTEM", system)
    monkeypatch.setattr(support, "ARCHITECTURE", "aarch64")
    for command in ("setup", "doctor"):
        assert main([command, f"--provider={provider}"]) == ExitStatus.BAD_REQUEST
        (line,) = "".join(capsys.readouterr()).splitlines()
        assert expected_error in line
    with pytest.raises(UsageProblem, match=expected_error):
        registry.create_provider(provider, host()).require()


def test_mmdebstrap_is_required_only_with_apt(shim: Shim) -> None:
    assert "mmdebstrap" in [each.name for each in requirements.list_requirements("docker") if each.optional]
    shim("apt-get", "true")
    assert "mmdebstrap" in [each.name for each in requirements.list_requirements("docker") if not each.optional]
