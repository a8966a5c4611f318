"""Check the contents of a test secret and a test config (canaries) in a container: managers do not reveal secrets."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.objects import create_config, create_secret, remove
from swarmdrill._internal.lab.workload.options import FileMount
from swarmdrill._internal.lab.workload.tasks import read_files

SECRET_FILE, CONFIG_FILE = "/run/secrets/canary", "/canary"


@dataclass(frozen=True)
class Canaries:
    """Test objects with known contents: a secret and a config with `text`, and a service that mounts both.

    All three are called `name`. The task runs on a manager, so it ends when the managers restart, and its replacement
    gets both files afresh.
    """

    name: str = "canary"
    text: str = "as at the backup"

    @property
    def expected_files(self) -> dict[str, str]:
        return {SECRET_FILE: f"secret {self.text}", CONFIG_FILE: f"config {self.text}"}

    def create(self, cluster: Cluster, networks: Sequence[str] = ()) -> None:
        """Create the secret, the config and the service on `networks`, then wait and raise as `wait_intact` does.

        Raises EngineRefused if the engine refuses to create an object.
        """
        create_secret(cluster.client, self.name, self.expected_files[SECRET_FILE])
        create_config(cluster.client, self.name, self.expected_files[CONFIG_FILE])
        services.create(
            cluster.managers[0],
            self.name,
            secrets=[FileMount(self.name, "canary")],
            configs=[FileMount(self.name, CONFIG_FILE)],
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
        """Wait until the task runs, check both files in its container, and return a description.

        Raises ConditionNotMet if a file has the wrong content, or no task can be read within 120 s (scaled).
        """
        actual = {path: read_files(cluster, self.name, path) for path in self.expected_files}
        for path, content in self.expected_files.items():
            if (text := actual[path]) != content:
                raise ConditionNotMet(
                    message("{path} contains {found!r} instead of {content!r}", path=path, found=text, content=content)
                )
        return message("{name} reads the original contents of {paths}", name=self.name, paths=list(actual))
