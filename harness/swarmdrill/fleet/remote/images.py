"""Bring node images to other hosts, so that each is built once for a processor architecture."""

import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from threading import Lock

from swarmdrill.base import trace
from swarmdrill.base.settings import Settings
from swarmdrill.fleet.remote import shell
from swarmdrill.fleet.remote.listed import RemoteHost
from swarmdrill.machines import hosts as engines
from swarmdrill.machines.build import releases
from swarmdrill.machines.containers import image

COPY_SECONDS = 600
# The one that set-up chose there.
CLIENT = ".swarmdrill/bin/docker"


class NodeImages:
    """The image for the engine of `settings`, and all others that this host has; their files go into `directory`.

    `build` has a host build the first of those. It is called where this host has none for that architecture.
    """

    def __init__(self, settings: Settings, directory: Path, build: Callable[[RemoteHost], object]) -> None:
        self._engine = engines.asked_for(settings)
        self._directory = directory
        self._build = build
        self._turn = Lock()
        self._needed = image.tag(releases.release(settings.engine))
        # By tag and architecture, which a tag does not tell.
        self._files: dict[tuple[str, str], Path] = {}
        # This host needs no docker for drills on others.
        tags = (
            {self._needed, *map(image.tag, releases.releases().values())} if shutil.which(self._engine.client) else ()
        )
        self._here = {
            (tag, self._engine.docker("image", "inspect", "--format={{.Architecture}}", tag))
            for tag in tags
            if image.is_built(tag, self._engine)
        }

    def bring(self, host: RemoteHost) -> None:
        """Load those that the host's engine lacks. Raises LabBroken."""
        architecture = shell.call(host, _docker(host, "version", "--format={{.Server.Arch}}"))
        for tag in sorted({self._needed, *(tag for tag, built_for in self._here if built_for == architecture)}):
            if _has(host, tag):
                continue
            file = self._saved(tag, architecture, host)
            if not _has(host, tag):  # else it has just built it
                with trace.phase("copy {image} to {host}", image=tag, host=host.name):
                    shell.call(host, _docker(host, "load", "--quiet"), timeout=COPY_SECONDS, stdin=file)

    def _saved(self, tag: str, architecture: str, host: RemoteHost) -> Path:
        """The image as a file: this host's, or else that of the first host that asks."""
        with self._turn:
            if (tag, architecture) not in self._files:
                file = self._directory / f"image-{len(self._files)}.tar"
                if (tag, architecture) in self._here:
                    self._engine.docker("save", "--output", str(file), tag, timeout=COPY_SECONDS)
                else:
                    with trace.phase("build {image} on {host}", image=tag, host=host.name):
                        self._build(host)
                        shell.download(host, _docker(host, "save", tag), file, timeout=COPY_SECONDS)
                self._files[tag, architecture] = file
            return self._files[tag, architecture]


def _has(host: RemoteHost, tag: str) -> bool:
    return shell.run(host, _docker(host, "image", "inspect", tag)).ok


def _docker(host: RemoteHost, *words: str) -> str:
    return f"{shell.within(host)} && {CLIENT} {shlex.join(words)}"
