"""What the managers' engines were started on since a restore began, by their own logs."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from swarmdrill.raft.elections import StartPosition, starts
from swarmdrill.swarm.cluster import Cluster


@dataclass(frozen=True)
class StartsSince:
    """Tells later starts from those in the `earlier` logs, whatever became of a machine's clock between them."""

    cluster: Cluster
    earlier: Mapping[str, str]

    @classmethod
    def now(cls, cluster: Cluster) -> "StartsSince":
        """Count from this moment on. Raises LabBroken."""
        return cls(cluster, _logged(cluster))

    def read(self) -> Mapping[str, Sequence[StartPosition]]:
        """The starts since then in their order, by manager. Raises LabBroken."""
        known = {name: tuple(starts(log)) for name, log in self.earlier.items()}
        logs = _logged(self.cluster)
        return {name: [each for each in starts(log) if each not in known[name]] for name, log in logs.items()}

    def put_back(self) -> Collection[str]:
        """The managers that were put back as a whole, as to a snapshot: their logs lack lines. Raises LabBroken."""
        return [name for name, log in _logged(self.cluster).items() if not log.startswith(self.earlier[name])]

    def unrestored(self, newest: tuple[int, int]) -> Mapping[str, bool]:
        """Return the managers that never started before this term and index, and whether each restarted at all."""
        put_back = self.put_back()
        return {
            name: bool(found)
            for name, found in self.read().items()
            if name not in put_back and all((each.last_term, each.last_index) >= newest for each in found)
        }

    def first_with_a_log(self) -> Mapping[str, StartPosition]:
        """Where the log of each manager stood at its first start since; not of one without any. Raises LabBroken."""
        with_log = {name: [each for each in found if each.last_index] for name, found in self.read().items()}
        return {name: found[0] for name, found in with_log.items() if found}


def _logged(cluster: Cluster) -> Mapping[str, str]:
    return cluster.on_each(lambda machine: machine.engine_log(0), cluster.managers)
