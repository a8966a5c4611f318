"""Get the Docker client of an engine release for this host, without a node."""

import hashlib
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.host.tools import read_version
from swarmdrill._internal.lab.machines.build import packages, releases, sandbox
from swarmdrill._internal.lab.machines.build.releases import EngineRelease

_CLIENT_PACKAGES = ("docker-cli", "docker-ce-cli")


def find_engine_client(release: EngineRelease) -> str | None:
    """Return the path of the release's client, downloading it once; None if it is unavailable or does not run here."""
    try:
        path = (release.programs or _unpack_client(release)) / "docker"
    except LabBroken, UsageProblem, OSError:
        return None
    return str(path) if read_version(str(path)) else None


def _unpack_client(release: EngineRelease) -> Path:
    """Return the directory for the client from the release's packages. It does not exist if they have none."""
    digest = hashlib.sha256(repr(("client", release)).encode()).hexdigest()[:12]
    cache = releases.engines_directory() / f"packages-{digest}"
    if cache.exists():
        return cache
    for file in packages.download_engine_packages(release):
        if file.name.partition("_")[0] in _CLIENT_PACKAGES:
            with sandbox.build_lock() as scratch:
                if not cache.exists():  # another process may have unpacked it meanwhile
                    sandbox.run(["dpkg-deb", "--extract", str(file), str(scratch)])
                    cache.parent.mkdir(exist_ok=True)
                    (scratch / "usr" / "bin").rename(cache)
    return cache
