"""Download the Debian packages of a Docker Engine or of extra tools, for installation on a running node."""

import hashlib
import re
import tempfile
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.build import releases, sandbox, sources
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


def require_apt() -> None:
    if not sources.has_apt():
        problem = message(
            "lab.packages requires apt on this host. Instead, copy the packages with "
            "`carry` and install them with `provision`."
        )
        raise UsageProblem(problem)


def download_tool_packages(release: EngineRelease, names: Sequence[str], dpkg_status: str) -> tuple[Path, ...]:
    """Return the .deb files that install the packages `names` on a node, downloading and caching them on first use.

    `dpkg_status` is the text of the node's /var/lib/dpkg/status. Raises UsageProblem if apt cannot resolve the names,
    and LabBroken if the download fails.
    """
    key = hashlib.sha256(repr((release.suite, sorted(names), dpkg_status)).encode()).hexdigest()[:12]
    cache = releases.engines_directory() / f"packages-{key}"
    if not cache.exists():
        with sandbox.build_lock() as scratch:
            if not cache.exists():
                cache.parent.mkdir(exist_ok=True)
                _download_tools(release, names, dpkg_status, scratch).rename(cache)
    return tuple(sorted(cache.glob("*.deb")))


def _download_tools(release: EngineRelease, names: Sequence[str], dpkg_status: str, scratch: Path) -> Path:
    """Download the packages that apt would install on a node with this status. Return their directory in `scratch`."""
    require_apt()
    apt = sources.open_debian_apt(release, scratch)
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
