"""Checks of the engine to come, which is asked itself: does it take the user's configuration, and his clients?"""

import json
from collections.abc import Iterator, Sequence

from swarmdrill.base.messages import said
from swarmdrill.host.tools import as_numbers
from swarmdrill.machines.build.releases import EngineRelease
from swarmdrill.machines.containers import engine_trial
from swarmdrill.machines.containers.provider import Containers
from swarmdrill.upgrade.preflight.checks import Check, CheckResult


def checks(release: EngineRelease, containers: Containers, daemon_json: str, clients: Sequence[str]) -> Iterator[Check]:
    """Those of a `daemon_json`, a JSON object, and of `clients`, each as NAME=API; none of what is not given.

    The engine's node image is built where it is missing. Raises LabBroken where that fails.
    """
    of = f"Docker {release.name}"
    if daemon_json and json.loads(daemon_json).get("live-restore"):
        advice = said("remove it from daemon.json: an engine of a swarm does not start again with it (docs#16059)")
        yield Check("live-restore", CheckResult.ERROR, said("set in daemon.json"), advice, of)
    wanted = [name for name, given in (("daemon-json", daemon_json), ("clients", clients)) if given]
    if wanted and not containers.answers():
        why = said("it is asked in a container, and this host's Docker Engine does not answer")
        yield from (Check(name, CheckResult.UNKNOWN, why, of=of) for name in wanted)
        return
    if daemon_json:
        if words := engine_trial.refusal(containers.prepare(release), containers.host, daemon_json):
            advice = said("change that first: the engine does not start")
            yield Check("daemon-json", CheckResult.ERROR, said("it says {words}", words=words), advice, of)
        else:
            yield Check("daemon-json", CheckResult.PASSING, said("it takes every key"), of=of)
    if clients:
        yield _clients(engine_trial.parts(containers.prepare(release), containers.host), clients, of)


def _clients(parts: engine_trial.EngineParts, clients: Sequence[str], of: str) -> Check:
    speaks = said("it speaks API {oldest} to {newest}", oldest=parts.oldest_api, newest=parts.newest_api)
    versions = {each: as_numbers(each.rpartition("=")[2]) for each in clients}
    if old := [each for each, api in versions.items() if api < as_numbers(parts.oldest_api)]:
        found = said("{speaks}, and refuses {clients:,}", speaks=speaks, clients=old)
        return Check("clients", CheckResult.ERROR, found, said("upgrade those first"), of)
    if new := [each for each, api in versions.items() if api > as_numbers(parts.newest_api)]:
        found = said("{speaks}, less than {clients:,}", speaks=speaks, clients=new)
        return Check("clients", CheckResult.WARNING, found, said("they work where they agree on an older one"), of)
    return Check("clients", CheckResult.PASSING, speaks, of=of)
