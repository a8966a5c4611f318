"""The Debian packages of an engine as files, to install them on a machine that runs."""

import hashlib
import re
import shutil
import tempfile
from pathlib import Path

from swarmdrill.base import trace
from swarmdrill.machines.build import releases, rootfs, sandbox
from swarmdrill.machines.build.apt import Apt
from swarmdrill.machines.build.releases import EngineRelease

# What Debian's engine is no engine without, and has in packages of their own.
_PARTS = re.compile(r"^ +Depends: (containerd|runc|tini|tini-static)$", re.MULTILINE)


def of(release: EngineRelease) -> tuple[Path, ...]:
    """Its packages, downloaded once. None of static binaries, and none where this host's apt knows no Debian archive.

    Raises LabBroken where they cannot be downloaded.
    """
    if release.files:
        return release.debs
    kept = releases.adopted() / f"packages-{hashlib.sha256(repr(release).encode()).hexdigest()[:12]}"
    if not kept.exists():
        if release.base or not shutil.which("apt-get") or not (archive := rootfs.archive()):
            return ()
        with sandbox.turn() as scratch:
            if not kept.exists():  # nobody else got them meanwhile
                with trace.phase("download the packages of Docker {version}", version=release.version):
                    kept.parent.mkdir(exist_ok=True)
                    _download(release, archive[0], scratch).rename(kept)
    return tuple(sorted(kept.glob("*.deb")))


def _download(release: EngineRelease, archive: str, scratch: Path) -> Path:
    """A directory below `scratch` with them. apt checks them, and keeps nothing of this in the host's lists."""
    files = Path(tempfile.mkdtemp(dir=scratch))
    source = release.repository or f"deb [signed-by={rootfs.trusted_keys()}] {archive} {release.suite} main"
    apt = Apt(release, source, scratch)
    apt.update()
    parts = () if release.repository else _PARTS.findall(apt.run("apt-cache", "depends", *release.packages))
    apt.run("apt-get", "download", *release.packages, *parts, cwd=files)
    return files
