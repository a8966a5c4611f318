"""Start three hosts for tests and benchmarks. This host is their controller and sends them its node image."""

import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from fresh import base_image, hosts, package_sources
from fresh.machine import ROOT, FreshMachine, remove_all
from swarmdrill._internal.base import locations, locks
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers import image

SWARMDRILL = (sys.executable, "-m", "swarmdrill")


@dataclass(frozen=True)
class Fleet:
    """The hosts by name, and the directory with their ssh configuration and keys."""

    machines: Mapping[str, FreshMachine]
    directory: Path

    def hosts_option(self, *names: str, clusters: int | None = 1, ssh: str = "") -> str:
        """Write a hosts file for these hosts (default: all) and return `--hosts=FILE`.

        `ssh` has extra ssh options. With `clusters=None`, each host runs as many clusters as it can hold.
        """
        entries = (
            f'[hosts.{name}]\nssh = "{ssh} -F {self.directory}/config {name}"\n'
            + (f"clusters = {clusters}\n" if clusters else "")
            for name in names or self.machines
        )
        file = self.directory / f"{len(list(self.directory.iterdir()))}.toml"
        file.write_text("".join(entries), encoding="utf-8")
        return f"--hosts={file}"

    def run_script(self, name: str, script: str) -> str:
        """Run a script in root's home on a host, without using its network, and return the output. Raises LabBroken."""
        return this_host().call(*self.machines[name].command(ROOT, script, ROOT.home))


@contextmanager
def prepared_fleet(names: Sequence[str] = hosts.HOSTS) -> Iterator[Fleet]:
    """Start the hosts and run `swarmdrill hosts setup`; they are removed at the end. Raises LabBroken."""
    image.ensure_image(releases.find_release(Settings.read({}, lambda _: None).engine), this_host())
    with (
        locks.hold_lock(locations.state_directory() / "fresh.lock", message("the trial on fresh machines")),
        TemporaryDirectory() as own,
    ):
        remove_all()
        with hosts.start_hosts(
            base_image.ensure(), package_sources.collect_configuration(package_sources.this_host()), names
        ) as (given, made):
            fleet = Fleet(made, Path(own))
            _configure_ssh(fleet, given.files)
            if subprocess.run([*SWARMDRILL, "hosts", "setup", fleet.hosts_option()], check=False).returncode:
                raise LabBroken(quoted("swarmdrill hosts setup"))
            yield fleet


def _configure_ssh(fleet: Fleet, files: Mapping[str, bytes]) -> None:
    key, known = fleet.directory / "key", fleet.directory / "known"
    key.touch(0o600)
    key.write_bytes(files[hosts.KEY])
    known.write_bytes(files[hosts.KNOWN])
    lines = ["User root", f"IdentityFile {key}", "IdentitiesOnly yes", f"UserKnownHostsFile {known}"]
    for name in fleet.machines:
        lines += [f"Host {name}", f"HostName {fleet.run_script(name, 'hostname -i')}", f"HostKeyAlias {name}"]
    (fleet.directory / "config").write_text("\n".join(lines), encoding="utf-8")
