"""Say of a challenge whether it is solved, heals by itself, or has something left to do."""

import time
from dataclasses import dataclass

from swarmdrill.machines.build import releases
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.training.checker import Checkup
from swarmdrill.training.kept import Begun
from swarmdrill.training.outlook import Outlook, StillWrong
from swarmdrill.training.stage import WEB


@dataclass(frozen=True)
class Judged:
    """The result of one look. `begun` is the state to remember; `healing` is the time spent healing, in seconds."""

    begun: Begun
    outlook: Outlook
    findings: tuple[StillWrong, ...]
    healing: int


def judge(cluster: Cluster, begun: Begun) -> Judged:
    """Look at the swarm once, and change nothing. Raises LabBroken where a machine cannot be asked."""
    upgrade = begun.challenge.lab.upgrade
    result = Checkup(cluster, begun.state, WEB, releases.release(upgrade).version if upgrade else "").result()
    now = time.time()
    begun = begun.looked_at(now, () if result.certain else tuple(str(each.what) for each in result.findings))
    passing = now - begun.passing_since
    return Judged(begun, result.outlook(passing), result.findings, round(min(passing, result.youngest)))
