"""Plan the drills: every version pair in each leader order, and variants that reproduce reported bugs."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from itertools import permutations
from pathlib import Path

import yaml

from nightly import ROOT
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.host.tools import parse_version

DOCUMENT = ROOT / "examples" / "procedures" / "document" / "drill.yaml"


class Variant(StrEnum):
    """The upgrade order or special workload of a drill."""

    LEADER_LAST = "leader last"
    LEADER_FIRST = "leader first"
    LEADER_BETWEEN = "leader between"
    HOST_BITS = "subnet with host bits"
    NEW_OPTIONS = "options that are newer"
    CLUSTER_VOLUME = "a cluster volume"


# A pair's trials cycle through these. Followers are interchangeable, so three managers have no other order.
ORDERS = {
    Variant.LEADER_LAST: "--order=followers-first",
    Variant.LEADER_FIRST: "--order=leader-first",
    Variant.LEADER_BETWEEN: "--moves=follower1:mixed,leader:mixed,follower2:mixed",
}
_SERVICE = "docker service create --quiet --no-resolve-image --mode=global --stop-grace-period=1s"
# Commands that the other variants run on a manager before the upgrade.
PREPARE_COMMANDS = {
    Variant.HOST_BITS: [
        "docker network create --driver=overlay --subnet=10.11.0.1/16 host-bits",
        f"{_SERVICE} --name=host-bits --network=host-bits nginx",
    ],
    Variant.NEW_OPTIONS: [
        f"{_SERVICE} --name=oom --oom-score-adj=500 nginx",
        f"{_SERVICE} --name=health --health-cmd=true --health-start-period=9s --health-start-interval=1s nginx",
        f"{_SERVICE} --name=bind --mount=type=bind,source=/srv,target=/srv,readonly,bind-recursive=writable nginx",
        # No machine has that directory, so the service has no replicas.
        "docker service create --detach --no-resolve-image --replicas=0 --name=subpath "
        "--mount=source=data,target=/data,volume-subpath=part nginx",
    ],
    # The volume stays pending without its plugin, but is stored in the Raft log.
    Variant.CLUSTER_VOLUME: ["docker volume create --driver=absent --type=mount --sharing=none --scope=single data"],
}
# These variants apply to downgrades or upgrades that cross the given major version.
_DOWN_PAST = {Variant.NEW_OPTIONS: "27", Variant.CLUSTER_VOLUME: "23"}
_UP_PAST = {Variant.HOST_BITS: "25"}


@dataclass(frozen=True)
class PlannedPair:
    """One drill."""

    before: str
    after: str
    variant: Variant

    def build_arguments(self, directory: Path) -> list[str]:
        """Return the arguments of `swarmdrill upgrade`.

        If the variant needs a drill file, write it into `directory`.
        """
        versions = [f"--from={self.before}", f"--to={self.after}"]
        if self.variant in ORDERS:
            return [*versions, ORDERS[self.variant]]
        drill = read_yaml(DOCUMENT).data
        drill["stack"] = str((DOCUMENT.parent / drill["stack"]).resolve())
        drill["prepare"] = [{"run": line, "on": "manager1"} for line in PREPARE_COMMANDS[self.variant]]
        (directory / "drill.yaml").write_text(yaml.safe_dump(drill), encoding="utf-8")
        return [*versions, "--moves=follower1,leader+follower2", f"--drill={directory / 'drill.yaml'}"]


def plan_standard_drills(versions: Sequence[str], trials: int) -> Iterator[PlannedPair]:
    """Yield every pair once before repeating any, so that an interrupted run still covers all pairs."""
    orders = [*ORDERS]
    for trial in range(trials):
        yield from (PlannedPair(*pair, orders[trial % len(orders)]) for pair in permutations(versions, 2))


def plan_bug_drills(versions: Sequence[str]) -> Iterator[PlannedPair]:
    """Yield downgrades from the newest version to those without a feature, and upgrades from the last lenient one."""
    known = sorted(versions, key=parse_version)
    for variant, first in _DOWN_PAST.items():
        # The newest release represents each major version.
        older = {each.partition(".")[0]: each for each in known if parse_version(each) < parse_version(first)}
        yield from (PlannedPair(known[-1], each, variant) for each in older.values() if each != known[-1])
    for variant, first in _UP_PAST.items():
        lenient = [each for each in known if parse_version(each) < parse_version(first)]
        yield from (PlannedPair(last, each, variant) for last in lenient[-1:] for each in known[len(lenient) :])
