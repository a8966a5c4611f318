"""Get other hosts ready for a drill, and tell pytest-xdist how to reach them."""

import json
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from swarmdrill.base import trace
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.programs import Ended
from swarmdrill.cli.drills.order import DrillOrder
from swarmdrill.fleet.remote import package, preparing, shell
from swarmdrill.fleet.remote.listed import RemoteHost
from swarmdrill.swarm.together import at_once

READY_SECONDS = 1800


@dataclass(frozen=True)
class ReadyHost:
    """A host that can drill: where swarmdrill is there, how many clusters it has side by side, and `place.found`."""

    host: RemoteHost
    directory: str
    clusters: int
    place: Mapping[str, Any] = field(repr=False)


def gateways(hosts: Sequence[ReadyHost]) -> Iterator[str]:
    """The options by which pytest-xdist connects to the hosts, and has its workers there."""
    for each in hosts:
        ssh, python = " ".join(shell.words(each.host)), f"{each.directory}/{preparing.PYTHON}"
        yield f"--px=ssh={ssh}//id={each.host.name}//execmodel=thread//chdir={each.directory}//python={python}"
        yield f"--tx={each.clusters}*popen//via={each.host.name}"
    # As many as xdist allows those of this host; it has no limit for others, and one may not even start.
    yield f"--max-worker-restart={4 * sum(each.clusters for each in hosts)}"


def get_ready(hosts: Sequence[RemoteHost], order: DrillOrder) -> list[ReadyHost]:
    """Have each host checked, cleaned of dead runs, and its images built. Raises UsageProblem or LabBroken."""
    with trace.phase("get {hosts:,} ready", hosts=[host.name for host in hosts]):
        return list(preparing.on_each(hosts, partial(_get_one_ready, order)).values())


def gone_since(hosts: Sequence[RemoteHost]) -> dict[str, str]:
    """Why hosts answer no more, by name: the wait for the slowest can be long. Raises LabBroken where none does."""
    asked = at_once(lambda host: shell.run(host, "true"), hosts)
    gone = {name: error for name, each in asked.items() if (error := each.exception())}
    if len(gone) == len(hosts):
        raise next(iter(gone.values()))
    return {name: str(error) for name, error in gone.items()}


def have_ready(host: RemoteHost, order: DrillOrder, *more: str) -> Ended:
    """Have the host get ready itself; `more` are further arguments of that module."""
    words = shlex.join(["-m", "swarmdrill.pytestplugin.xdist.ready", json.dumps(dict(order.settings)), *more])
    # By its whole path, by which `preparing.UNUSED` knows that somebody drills there.
    command = f'{shell.within(host)} && "$(pwd -P)"/{preparing.PYTHON} {words}'
    return shell.run(host, command, timeout=READY_SECONDS)


def _get_one_ready(order: DrillOrder, host: RemoteHost) -> ReadyHost:
    shell.require_silence(host)
    within = shell.within(host)
    there = shell.run(host, f"{within} && pwd -P && {preparing.DIGEST}")
    directory, _, digest = there.stdout.strip().partition("\n")
    if digest != package.digest():
        missing = said("host {host} has another swarmdrill, or none: run `swarmdrill hosts setup`", host=host.name)
        raise UsageProblem(missing)
    ended = have_ready(host, order, *([f"--clusters={host.clusters}"] if host.clusters else []))
    if not ended.ok:
        raise shell.HostFailed(host, shell.last_words(ended))
    found = json.loads(ended.stdout.splitlines()[-1])
    return ReadyHost(host, directory, found["clusters"], found["place"])
