"""The users of a swarm, as scenarios have them: a service on every machine, which every machine asks."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, said
from swarmdrill.observe.recovery.timing import Reopen, expect_served, recovering
from swarmdrill.observe.verdicts import expect
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.workload.probes import Probed


@dataclass(frozen=True)
class Users:
    """The users of the swarm. A scenario that says that something is back asks them, not the managers alone.

    Example:
        users = Users.of(cluster)
        with users.served_after(said("the backup")):
            backup = procedure.backup(cluster)
        ...
        with users.served_after(said("the restore"), ("D1",)):
            procedure.restore(cluster, backup)
    """

    cluster: Cluster
    service: Probed

    @classmethod
    def of(cls, cluster: Cluster) -> "Users":
        """Make the service, and wait until every machine finds each of its tasks and gets an answer of it.

        Raises EngineRefused when the engine refuses the network or the service, ConditionNotMet when a task does not
        run, is not found or does not answer in time, and LabBroken when a machine cannot be probed.
        """
        with trace.phase("create a service on every node to measure availability"):
            service = Probed.create(cluster, "web", "mesh")
            service.wait_whole(cluster)
        return cls(cluster, service)

    @contextmanager
    def served_after(self, what: Message, claims: tuple[str, ...] = ()) -> Iterator[None]:
        """Time how long users wait to be served again after the block's action, and give the verdict on `claims`.

        Raises ClaimRefuted when a verdict is unexpectedly negative, and LabBroken when a machine cannot be asked or
        does not vouch for itself.
        """
        with recovering(self.cluster, self.service, what) as recovery:
            yield
        expect_served(claims, recovery)

    @contextmanager
    def served_after_unlock(self, what: Message, reopen: Reopen | None = None) -> Iterator[None]:
        """`served_after` for a block that unlocks every manager. It gives the verdict on moby#34864 as well.

        An engine that needs help is restarted, and `reopen` unlocks it. Without `reopen`, the block must switch
        auto-lock off in the end.
        """
        with recovering(self.cluster, self.service, what, unlocked=True) as recovery:
            recovery.reopen = reopen
            yield
        expect(
            ("moby#34864",),
            said(
                "after an unlock, Docker rejects every task on the overlay network as if the node were not in a swarm"
            ),
            holds=bool(recovery.detached) if recovery.is_ready else None,
            observed=recovery.describe(),
        )
        expect_served((), recovery)
