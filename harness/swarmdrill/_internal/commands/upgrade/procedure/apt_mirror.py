"""Stand in for Debian's mirror and Docker's package host, on the lab's client, and point the nodes' apt there."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib.resources import files
from pathlib import Path
from urllib.parse import urlsplit

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.commands.upgrade.engines import APT_INSTALL, INSTALL_SECONDS
from swarmdrill._internal.execution.file_transfer import send_files
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.lab.machines.build import docker_repository, packages, releases, sources
from swarmdrill._internal.lab.machines.build.releases import EngineRelease
from swarmdrill._internal.lab.machines.plan import CLIENT_OCTET
from swarmdrill._internal.lab.machines.programs import UPGRADE_PACKAGES
from swarmdrill._internal.lab.servers import names, units
from swarmdrill._internal.lab.swarm.machine import Machine

ROOT = "/var/cache/swarmdrill-mirror"  # on the client
_PROGRAM = "serve-packages"
_OCTET = CLIENT_OCTET + 4  # after the addresses of the drill's own servers
# Procedures install these on the way. Docker's rootless extras depend on dbus-user-session.
_OFFERED_TOOLS = (
    *("apt-transport-https", "apt-utils", "aptitude", "dbus-user-session", "dirmngr", "git", "gnupg-agent", "gnupg2"),
    *("pigz", "python3-debian", "python3-docker", "python3-jsondiff", "python3-pip", "python3-requests"),
    *("python3-setuptools", "python3-venv", "python3-yaml", "software-properties-common", "unzip", "virtualenv"),
)
# The nodes' own source of Docker's packages is not below /linux/debian, because apt refuses two sources with one URL
# and different keys. mmdebstrap's options would keep apt from installing recommended packages. Its queries
# for SRV records would be reported as blocked traffic.
_CONFIGURE_APT = """set -e; cd /etc/apt
install -D -m 644 /dev/stdin keyrings/docker.asc
cp keyrings/docker.asc trusted.gpg.d/swarmdrill.asc
rm -f sources.list.d/* apt.conf.d/99mmdebstrap
echo 'Acquire::EnableSrvRecords "false";' > apt.conf.d/90swarmdrill
echo 'deb http://{address}/debian {suite} main' > sources.list
echo 'deb https://{host}/linux/lab {suite} stable' > sources.list.d/docker.list
apt-get update --quiet --error-on=any"""
# On Debian 12, `shutdown -r 0`, which Ansible's reboot module runs, fails without logind.
_ENABLE_LOGIND = "systemctl unmask --quiet systemd-logind && systemctl start dbus systemd-logind"


def provide_mirror(roles: MachineRoles, original: EngineRelease, target: EngineRelease) -> None:
    """Let the nodes' apt offer both engines and the usual tools. Raises UsageProblem and LabBroken."""
    cluster, client = roles.cluster, roles.client
    debs = download_offered_packages(original, target, cluster.machines[0].shell.quietly("cat /var/lib/dpkg/status"))
    places = {f"{'linux/lab' if _is_dockers(deb) else 'debian'}/{deb.name}": deb for deb in debs}
    places["docker.asc"] = docker_repository.SIGNING_KEY
    send_files([(file, place) for place, file in places.items()], ROOT, cluster, [client])

    host = urlsplit(docker_repository.URL).netloc
    address = f"{client.address.rpartition('.')[0]}.{_OCTET}"
    addresses = {host: address}
    if installer := packages.download_installer() if target.is_from_docker else "":
        units.write(client, f"{ROOT}/index.html", installer)
        addresses[urlsplit(docker_repository.INSTALLER_URL).netloc] = address
    _start_server(client, original.suite, address, [*addresses])
    key = client.shell.quietly(f"cat {ROOT}/linux/lab/gpg")
    additions = [*_list_usual_additions(original)]

    def configure(node: Machine) -> None:
        names.configure_name_and_trust(client, node, addresses)
        script = _CONFIGURE_APT.format(address=address, suite=original.suite, host=host)
        node.run(script, stdin=key, timeout=INSTALL_SECONDS)
        if additions:
            node.run(f"{APT_INSTALL} --no-install-recommends {' '.join(additions)}", timeout=INSTALL_SECONDS)
            node.run(_ENABLE_LOGIND)

    names.configure_name_and_trust(client, client, addresses)
    cluster.on_each(configure, cluster.machines)


def download_offered_packages(original: EngineRelease, target: EngineRelease, dpkg_status: str) -> list[Path]:
    """Return the mirror's .deb files, for nodes that have this text in /var/lib/dpkg/status."""
    debs: list[Path] = []
    for release in (original, select_build_for_suite(target, original.suite)):
        debs += [*packages.download_engine_packages(release), *packages.download_companion_packages(release)]
    if sources.has_apt():
        tools = (*UPGRADE_PACKAGES, *_OFFERED_TOOLS)
        debs += packages.download_tool_packages(original, tools, dpkg_status, skip_unknown=True)
    return debs


def select_build_for_suite(release: EngineRelease, suite: str) -> EngineRelease:
    """Return Docker's build for the nodes' Debian release, if it has one, because versions are named after that."""
    if release.is_from_docker and release.suite != suite:
        with suppress(UsageProblem):
            build = releases.for_suite(release, suite)
            if packages.download_engine_packages(build):
                return build
    return release


def _name_of(deb: Path) -> str:
    return deb.name.partition("_")[0]


def _is_dockers(deb: Path) -> bool:
    return _name_of(deb) in docker_repository.PACKAGES


def _list_usual_additions(original: EngineRelease) -> Iterator[str]:
    """Yield apt's patterns for what a server with this engine has, and a node's image lacks."""
    if sources.has_apt():
        yield from UPGRADE_PACKAGES
    for name in map(_name_of, packages.download_companion_packages(original)):
        if name in docker_repository.USUAL_PLUGINS:
            yield f"'{docker_repository.plugin_pattern(name, original.version)}'"


def _start_server(client: Machine, suite: str, address: str, hosts: Sequence[str]) -> None:
    program = files("swarmdrill._internal.execution") / "on_machines" / _PROGRAM
    units.write(client, _PROGRAM, program.read_text(encoding="utf-8"), mode="755")
    path = f"{units.DIRECTORY}/{_PROGRAM}"
    client.run(f"{path} publish {ROOT} {suite}", timeout=INSTALL_SECONDS)
    names.add_address(client, address)
    names.issue_certificate(client, hosts, stem="packages")
    probe = f"curl --fail --silent --show-error --output /dev/null http://{address}/linux/lab/gpg"
    units.start(client, "packages", [path, "serve", ROOT, address, "packages.crt", "packages.key"], probe)


def find_failures(client: Machine) -> list[Message]:
    return [*units.find_server_failures(client)]


def list_missing_files(client: Machine) -> list[str]:
    """Return the suites and files that the mirror was asked for and lacks, as URLs without their scheme."""
    return client.shell.quietly(f"cat {ROOT}/missing || true").split()


def list_versions(client: Machine, package: str) -> list[str]:
    """Return the versions of a package that the mirror offers."""
    script = f"find {ROOT} -name '*.deb' -exec dpkg-deb --show {{}} ';' || true"
    rows = [line.split() for line in client.shell.quietly(script).splitlines()]
    return sorted(version for name, version in rows if name == package)
