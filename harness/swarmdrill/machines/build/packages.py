"""The Debian packages of an engine as files, to install them on a machine that runs."""

import hashlib
import re
import shutil
import tempfile
from pathlib import Path

from swarmdrill.base import programs, trace
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.machines.build import releases, rootfs, sandbox
from swarmdrill.machines.build.releases import EngineRelease

# What Debian's engine is no engine without, and has in packages of their own.
_PARTS = re.compile(r"^ +Depends: (containerd|runc|tini|tini-static)$", re.MULTILINE)
DOWNLOAD_SECONDS = 600


def of(release: EngineRelease) -> tuple[Path, ...]:
    """Its packages, downloaded once. None of static binaries, and none where this host's apt knows no Debian archive.

    Raises LabBroken where they cannot be downloaded.
    """
    if release.files:
        return release.debs
    if release.base or not shutil.which("apt-get") or not (archive := rootfs.archive()):
        return ()
    kept = releases.adopted() / f"packages-{hashlib.sha256(repr(release).encode()).hexdigest()[:12]}"
    if not kept.exists():
        with sandbox.turn() as scratch:
            if not kept.exists():  # nobody else got them meanwhile
                with trace.phase("download the packages of Docker {version}", version=release.version):
                    kept.parent.mkdir(exist_ok=True)
                    _download(release, archive[0], scratch).rename(kept)
    return tuple(sorted(kept.glob("*.deb")))


def _download(release: EngineRelease, archive: str, scratch: Path) -> Path:
    """A directory below `scratch` with them. apt checks them, and keeps nothing of this in the host's lists."""
    files = Path(tempfile.mkdtemp(dir=scratch))
    (scratch / "lists" / "partial").mkdir(parents=True)
    source = release.repository or f"deb [signed-by={rootfs.trusted_keys()}] {archive} {release.suite} main"
    (scratch / "sources.list").write_text(f"{source}\n", encoding="utf-8")
    options = {
        "Dir::Etc::SourceList": scratch / "sources.list",
        "Dir::Etc::SourceParts": "-",
        "Dir::Etc::PreferencesParts": "-",
        "Dir::State::Lists": scratch / "lists",
        "Dir::State::Status": "/dev/null",
        "Dir::Cache": scratch,
        "Acquire::Languages": "none",
        "Acquire::Check-Valid-Until": str(not release.expired_release_ok).lower(),
    }

    def apt(program: str, *words: str) -> str:
        own = (f"--option={name}={value}" for name, value in options.items())
        ended = programs.run([program, *own, *words], timeout=DOWNLOAD_SECONDS, cwd=files, more={"LC_ALL": "C"})
        if not ended.ok:
            text = said("the packages of Docker {version} cannot be had", version=release.version)
            raise LabBroken(text, ended.stderr.strip())
        return ended.stdout

    apt("apt-get", "update", "--error-on=any")
    parts = () if release.repository else _PARTS.findall(apt("apt-cache", "depends", *release.packages))
    apt("apt-get", "download", *release.packages, *parts)
    return files
