"""Download the Debian packages of a Docker Engine or of extra tools, for installation on a running node."""

import hashlib
import re
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
lazy from http.client import HTTPException
lazy from urllib.request import urlopen

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import docker_mirror
from swarmdrill._internal.lab.machines.build import docker_repository, releases, sandbox, sources
from swarmdrill._internal.lab.machines.build.releases import EngineRelease

# The runtime dependencies that Debian packages separately from its engine.
_RUNTIME_DEPENDENCIES = re.compile(r"^ +Depends: (containerd|runc|tini|tini-static)$", re.MULTILINE)


def download_engine_packages(release: EngineRelease) -> tuple[Path, ...]:
    """Return the .deb files of a release's engine, downloading and caching them on first use.

    Static binaries have no .deb files. Nothing is downloaded if the release uses a base image or the host has no apt.
    Raises UsageProblem if no source has the version, and LabBroken if the download fails.
    """
    if release.files:
        return release.debs
    cache = releases.engines_directory() / f"packages-{hashlib.sha256(repr(release).encode()).hexdigest()[:12]}"
    if not cache.exists():
        if release.base or not sources.has_apt():
            return ()
        with sandbox.build_lock() as scratch:
            if not cache.exists():  # another process may have downloaded them meanwhile
                with trace.phase("download the packages of Docker {version}", version=release.version):
                    cache.parent.mkdir(exist_ok=True)
                    _download_engine(release, scratch).rename(cache)
    return tuple(sorted(cache.glob("*.deb")))


def _download_engine(release: EngineRelease, scratch: Path) -> Path:
    """Download and verify the packages with a private apt. Return their directory in `scratch`."""
    directory = Path(tempfile.mkdtemp(dir=scratch))
    open_apt = sources.open_repository_apt if release.repository else sources.open_debian_apt
    apt = open_apt(release, scratch)
    depends_output = "" if release.repository else apt.run("apt-cache", "depends", *release.packages)
    dependencies = _RUNTIME_DEPENDENCIES.findall(depends_output)
    apt.run("apt-get", "download", *release.packages, *dependencies, cwd=directory)
    return directory


def download_companion_packages(release: EngineRelease) -> tuple[Path, ...]:
    """Return the .deb files that a server upgrades along with a release's engine, such as Docker's plugins."""
    if release.base or release.files or not sources.has_apt():
        return ()
    if release.is_from_docker:
        return _download_once(("plugins", release), partial(_download_plugins, release))
    return () if release.repository else _download_once(("tini", release), partial(_download_tini, release))


def _download_once(key: object, download: Callable[[Path], Path]) -> tuple[Path, ...]:
    """Return the .deb files cached under `key`. `download` gets a scratch directory, and returns theirs."""
    cache = releases.engines_directory() / f"packages-{hashlib.sha256(repr(key).encode()).hexdigest()[:12]}"
    if not cache.exists():
        with sandbox.build_lock() as scratch:
            if not cache.exists():
                cache.parent.mkdir(exist_ok=True)
                download(scratch).rename(cache)
    return tuple(sorted(cache.glob("*.deb")))


def _download_plugins(release: EngineRelease, scratch: Path) -> Path:
    directory = Path(tempfile.mkdtemp(dir=scratch))
    apt = sources.open_repository_apt(release, scratch)
    patterns = []
    for name in docker_repository.PLUGINS:
        pattern, versions = docker_repository.plugin_pattern(name, release.version), apt.versions(name)
        if release.version in versions or (versions and pattern == name):
            patterns.append(pattern)
    if patterns:
        apt.run("apt-get", "download", *patterns, cwd=directory)
    return directory


def _download_tini(release: EngineRelease, scratch: Path) -> Path:
    """Debian's 28 needs tini-static, which breaks an older tini. Without this, `apt upgrade` keeps Docker back."""
    directory = Path(tempfile.mkdtemp(dir=scratch))
    sources.open_debian_apt(release, scratch).run("apt-get", "download", "tini", cwd=directory)
    return directory


def download_installer() -> str:
    """Return Docker's installation script, or a mirror's install.sh; empty if it is unavailable."""
    site = docker_mirror.repository_url(docker_repository.URL)
    url = docker_repository.INSTALLER_URL if site == docker_repository.URL else f"{site.rstrip('/')}/install.sh"
    try:
        with urlopen(url, timeout=10) as response:
            return str(response.read().decode())
    except OSError, HTTPException, UnicodeError:
        return ""


def require_apt() -> None:
    if not sources.has_apt():
        problem = message(
            "lab.packages requires apt on this host. Instead, copy the packages with "
            "`carry` and install them with `provision`."
        )
        raise UsageProblem(problem)


def download_tool_packages(
    release: EngineRelease, names: Sequence[str], dpkg_status: str, *, skip_unknown: bool = False
) -> tuple[Path, ...]:
    """Return the .deb files that install the packages `names` on a node, downloading and caching them on first use.

    `dpkg_status` is the text of the node's /var/lib/dpkg/status. Raises UsageProblem if apt cannot resolve the names,
    and LabBroken if the download fails. With `skip_unknown`, names that the suite lacks are left out.
    """
    download = partial(_download_tools, release, names, dpkg_status, skip_unknown=skip_unknown)
    return _download_once((release.suite, sorted(names), dpkg_status), download)


def _download_tools(
    release: EngineRelease, names: Sequence[str], dpkg_status: str, scratch: Path, *, skip_unknown: bool
) -> Path:
    """Download the packages that apt would install on a node with this status. Return their directory in `scratch`."""
    require_apt()
    apt = sources.open_debian_apt(release, scratch)
    if skip_unknown:
        known = apt.run("apt-cache", "pkgnames").split()
        names = [name for name in names if name in known]
    status = scratch / "status"
    status.write_text(dpkg_status, encoding="utf-8")
    options = (f"--option=Dir::State::Status={status}", "--simulate", "--no-install-recommends", "--no-upgrade")
    try:
        simulation = apt.run("apt-get", *options, "install", *names)
    except LabBroken as error:
        raise UsageProblem(message("{name}: {why}", name="lab.packages", why=error.details)) from None
    directory = Path(tempfile.mkdtemp(dir=scratch))
    if package_names := re.findall(r"^Inst (\S+)", simulation, re.MULTILINE):
        apt.run("apt-get", "download", *package_names, cwd=directory)
    return directory
