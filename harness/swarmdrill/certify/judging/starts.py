"""What the managers' engines were started on since a restore began, by their own logs."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from swarmdrill.raft.elections import StartPosition, starts
from swarmdrill.swarm.cluster import Cluster


@dataclass(frozen=True)
class StartsSince:
    """Tells later starts from the `earlier` ones, whatever became of a machine's clock between them."""

    cluster: Cluster
    earlier: Mapping[str, Sequence[StartPosition]]

    @classmethod
    def now(cls, cluster: Cluster) -> "StartsSince":
        """Count from this moment on. Raises LabBroken."""
        return cls(cluster, _logged(cluster))

    def read(self) -> Mapping[str, Sequence[StartPosition]]:
        """The starts since then in their order, by manager. Raises LabBroken."""
        logged = _logged(self.cluster)
        return {name: [each for each in found if each not in self.earlier[name]] for name, found in logged.items()}

    def first_with_a_log(self) -> Mapping[str, StartPosition]:
        """Where the log of each manager stood at its first start since; not of one without any. Raises LabBroken."""
        with_log = {name: [each for each in found if each.last_index] for name, found in self.read().items()}
        return {name: found[0] for name, found in with_log.items() if found}


def _logged(cluster: Cluster) -> Mapping[str, Sequence[StartPosition]]:
    return cluster.on_each(lambda machine: tuple(starts(machine.engine_log(0))), cluster.managers)
