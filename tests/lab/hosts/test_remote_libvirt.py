"""A drill on a remote host's libvirt, which `hosts setup` installs. The controller needs no libvirt."""

import pytest

from fresh.fleet import prepared_fleet
from product.running import Product, Run
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.reports.results.records import read_run

pytestmark = [pytest.mark.nightly, pytest.mark.xdist_group("hosts")]

HOST = "alpha"
# Without KVM, the machines' CPUs are emulated.
TIMEOUT_SECONDS = 1500


def test_full_flow_passes_on_remote_virtual_machines(product: Product) -> None:
    with prepared_fleet([HOST]) as fleet:

        def swarmdrill(*argv: str) -> Run:
            run = product.start(*argv, fleet.hosts_option(), "--provider=libvirt")
            run.process.wait(TIMEOUT_SECONDS)
            return run

        # Setup refuses a host without a tun device.
        fleet.run_script(HOST, "rm -f /dev/net/tun")
        refused = swarmdrill("hosts", "setup")
        assert refused.wait() == ExitStatus.LAB_BROKE
        assert "/dev/net/tun is missing" in refused.text()
        fleet.run_script(HOST, "mkdir -p /dev/net && mknod -m 666 /dev/net/tun c 10 200")

        reports = product.tmp_path / "there"
        for argv in (("hosts", "setup"), ("scenarios", "--scenario=full-flow", f"--reports-dir={reports}")):
            run = swarmdrill(*argv)
            assert run.wait() == ExitStatus.GOOD, run.text()
        (stored,) = map(read_run, reports.glob("results/*.json"))
        assert stored.run.provider == "libvirt"
        assert [(each.host, each.status) for each in stored.scenarios] == [(HOST, "passed")]
        # The drill removes its machines and networks, and `hosts clean` removes everything else.
        assert "swarmdrill" not in fleet.run_script(HOST, "virsh list --all; virsh net-list --all")

        cleaned = swarmdrill("hosts", "clean")
        assert cleaned.wait() == ExitStatus.GOOD, cleaned.text()
        assert not fleet.run_script(HOST, "ls; find /var/lib/libvirt /etc/libvirt -name '*swarmdrill*'")
