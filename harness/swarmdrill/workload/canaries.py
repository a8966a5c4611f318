"""Canaries: a secret and a config, read where a service uses them, since no manager tells what a secret holds."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, said
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.workload import services
from swarmdrill.workload.objects import create_config, create_secret, remove
from swarmdrill.workload.options import Mounted
from swarmdrill.workload.tasks import read_files

SECRET_FILE, CONFIG_FILE = "/run/secrets/canary", "/canary"


@dataclass(frozen=True)
class Canaries:
    """A service with a secret and a config; all three have that name.

    Its task runs on a manager: a restart ends it with its engine, and what it reads afterwards was handed out since.
    `text` is what both hold.
    """

    name: str = "canary"
    text: str = "as at the backup"

    @property
    def contents(self) -> dict[str, str]:
        """What each file in the container holds."""
        return {SECRET_FILE: f"secret {self.text}", CONFIG_FILE: f"config {self.text}"}

    def plant(self, cluster: Cluster, networks: Sequence[str] = ()) -> None:
        """Create secret, config and service, on these networks, and wait until it reads both.

        Raises EngineRefused when the engine refuses to create an object. Raises ConditionNotMet when a file has the
        wrong content, or no task can be read within 120 s (scaled).
        """
        create_secret(cluster.client, self.name, self.contents[SECRET_FILE])
        create_config(cluster.client, self.name, self.contents[CONFIG_FILE])
        services.create(
            cluster.managers[0],
            self.name,
            secrets=[Mounted(self.name, "canary")],
            configs=[Mounted(self.name, CONFIG_FILE)],
            networks=networks,
            constraints=["node.role==manager"],
        )
        self.wait_intact(cluster)

    def remove(self, cluster: Cluster) -> None:
        """Remove service, secret and config. Raises EngineRefused."""
        services.remove(cluster.managers[0], self.name)
        for kind in ("secret", "config"):
            remove(cluster.client, kind, self.name)

    def wait_intact(self, cluster: Cluster) -> Message:
        """Wait until the service's task runs, and read both files in its container; return what was read.

        Raises ConditionNotMet where one holds something else, or where no task could be read within 120 s (scaled).
        """
        read = {path: read_files(cluster, self.name, path) for path in self.contents}
        for path, content in self.contents.items():
            if read[path] != content:
                raise ConditionNotMet(
                    said(
                        "{path} contains {found!r} instead of {content!r}", path=path, found=read[path], content=content
                    )
                )
        return said("{name} reads the original contents of {paths}", name=self.name, paths=list(read))
