"""Write the shell commands that save a node's Docker packages and go back to them. The lab runs what the ticket shows.

They name no version, so they work with any distribution's packages. Each is one command that ends at its first error,
even when it is pasted line by line into an interactive shell. None may contain a single quote, which would end it.
"""

import re
from dataclasses import dataclass
from textwrap import indent

INSTALLED = "Installed."  # the downgrade prints this before it starts Docker
_PACKAGE_NAMES = "docker-(ce.*|cli|.*-plugin)|(docker|containerd).io|containerd|runc|tini(-static)?|moby-.*"
# The record is kept if it exists, so that pasting this again after the upgrade does not replace it.
_RECORD = rf"""dpkg --search "*/dockerd"
if [ ! -s versions ]; then
  names="{_PACKAGE_NAMES}"
  dpkg-query -W -f "\${{db:Status-Abbrev}}\${{Package}}=\${{Version}}\n" | sed -En "s/^.i.(($names)=)/\1/p" > versions
  dpkg --get-selections $(cut -d= -f1 versions) > holds
fi"""
# Reading a whole file shows that it is intact. apt then resolves the dependencies, and waits for any other apt to end.
# It is given no repository, because it would prefer one to the files, and could wait for it while Docker is stopped.
_FETCH = r"""cat versions
for package in $(cat versions); do
  dpkg-deb --contents "${package%=*}"_*.deb > /dev/null 2>&1 || apt-get download "$package"
done
install_saved() {
  apt-get install -y --allow-downgrades --allow-change-held-packages -o DPkg::Lock::Timeout=120 \
    -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts=/dev/null "$@" ./*.deb $(cat versions)
}
install_saved --download-only"""
# Downgrading containerd orphans running containers (docs/docker-behaviour.md), so Docker must stay stopped meanwhile.
# With SYSTEMD_OFFLINE, systemctl ignores the packages' requests to start it (systemd's ENVIRONMENT.md).
_REPLACE = f"""start() {{
  systemctl daemon-reload; systemctl reset-failed "docker.*"
  systemctl restart containerd; systemctl start docker
}}
trap start EXIT
systemctl stop docker.socket docker
DEBIAN_FRONTEND=noninteractive SYSTEMD_OFFLINE=1 install_saved -o Dpkg::Options::=--force-confold
dpkg --set-selections < holds
echo {INSTALLED}"""


@dataclass(frozen=True)
class RollbackScript:
    """The commands for one upgrade. `directory` has the saved packages on each node."""

    directory: str

    @classmethod
    def for_upgrade(cls, original: str, target: str) -> RollbackScript:
        """Name the directory after the upgrade, so that the next one gets a record of its own."""
        name = re.sub(r"[^\w.+-]", "-", f"docker-{original}-to-{target}", flags=re.ASCII)
        return cls(f"/var/local/{name}")

    @property
    def save(self) -> str:
        """Record the installed versions and holds, and download those packages."""
        return _as_one_command(f"mkdir -p {self.directory}", self._enter, _RECORD, _FETCH, "echo Saved.")

    @property
    def check(self) -> str:
        """Fetch whatever the downgrade still lacks, and stop nothing."""
        return _as_one_command(self._enter, _FETCH, "echo Ready.")

    @property
    def downgrade(self) -> str:
        """Check again, stop Docker and install the saved packages. Start Docker even if that fails."""
        return _as_one_command(self._enter, _FETCH, _REPLACE)

    @property
    def _enter(self) -> str:
        return f"cd {self.directory}"


def _as_one_command(*parts: str) -> str:
    return "\n".join(["bash -ec '", *(indent(part, "  ") for part in parts), "'"])
