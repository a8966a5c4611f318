"""Copy node images to remote hosts, so that each is built only once per processor architecture."""

import shlex
import shutil
from collections.abc import Callable
from pathlib import Path
from threading import Lock

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines import hosts
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers import image
from swarmdrill._internal.lab.remote import shell
from swarmdrill._internal.lab.remote.inventory import RemoteHost

COPY_SECONDS = 600
# The Docker client that `swarmdrill setup` selected on the remote host.
CLIENT = ".swarmdrill/bin/docker"


class NodeImageDistributor:
    """Copies node images to remote hosts: the one for `settings.engine`, and any others that this host has built.

    The images pass through tar files in `directory`. If this host lacks the required image for a remote host's
    architecture, `build_on_host` builds it there.
    """

    def __init__(self, settings: Settings, directory: Path, build_on_host: Callable[[RemoteHost], object]) -> None:
        self._local_host = hosts.selected_host(settings)
        self._directory = directory
        self._build = build_on_host
        self._lock = Lock()
        self._required_tag = image.node_image_tag(releases.find_release(settings.engine))
        # Keyed by tag and architecture, since a tag does not include the architecture.
        self._files: dict[tuple[str, str], Path] = {}
        tags = set()
        if shutil.which(self._local_host.client):  # this host does not need Docker to run drills on others
            tags = {self._required_tag, *map(image.node_image_tag, releases.builtin_releases().values())}
        self._local_images = {
            (tag, self._local_host.docker("image", "inspect", "--format={{.Architecture}}", tag))
            for tag in tags
            if image.is_built(tag, self._local_host)
        }

    def copy_to(self, host: RemoteHost) -> None:
        """Load the images that `host` lacks into its engine. Raises LabBroken."""
        architecture = shell.check_output(host, _docker_command(host, "version", "--format={{.Server.Arch}}"))
        local_tags = {tag for tag, built_for in self._local_images if built_for == architecture}
        for tag in sorted({self._required_tag, *local_tags}):
            if _has_image(host, tag):
                continue
            file = self._save(tag, architecture, host)
            if not _has_image(host, tag):  # the host may have just built it
                with trace.phase("copy {image} to {host}", image=tag, host=host.name):
                    shell.check_output(host, _docker_command(host, "load", "--quiet"), timeout=COPY_SECONDS, stdin=file)

    def _save(self, tag: str, architecture: str, host: RemoteHost) -> Path:
        """Return the image as a tar file, saved from this host or built by the first remote host that needs it."""
        with self._lock:
            if (tag, architecture) not in self._files:
                file = self._directory / f"image-{len(self._files)}.tar"
                if (tag, architecture) in self._local_images:
                    self._local_host.docker("save", "--output", str(file), tag, timeout=COPY_SECONDS)
                else:
                    with trace.phase("build {image} on {host}", image=tag, host=host.name):
                        self._build(host)
                        shell.download(host, _docker_command(host, "save", tag), file, timeout=COPY_SECONDS)
                self._files[tag, architecture] = file
            return self._files[tag, architecture]


def _has_image(host: RemoteHost, tag: str) -> bool:
    return shell.run(host, _docker_command(host, "image", "inspect", tag)).ok


def _docker_command(host: RemoteHost, *argv: str) -> str:
    return f"{shell.cd_command(host)} && {CLIENT} {shlex.join(argv)}"
