"""Compare the paths over overlay networks, to service VIPs and to ingress ports with those of the baseline."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.observation import OWN_PREFIX, Baseline, NetworkPath
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NotChecked

_LOAD_BALANCED_KINDS = ("vip", "ingress")
_ADVICE_BY_KIND = {
    "ingress": message(
        "Check whether a step changed that node's firewall or IP forwarding. Restart Docker there to rebuild its "
        "ingress rules. If the port still fails, allow the data path port (UDP 4789 by default) between the nodes."
    ),
    "vip": message(
        "The tasks can be reached, but not through the VIP. Check that the service listens on that port, and restart "
        "Docker on the node that cannot reach it, to rebuild its load balancer."
    ),
}


def compare_paths(baseline: Baseline, current: Sequence[NetworkPath]) -> Iterator[Reason | NotChecked]:
    """Yield a failure for each network with a path that worked in the baseline, and carries no traffic now."""
    broken = defaultdict[str, list[NetworkPath]](list)  # by network: failing paths that worked in the baseline
    unproven = defaultdict[str, list[NetworkPath]](list)  # by network: failing paths that may never have worked
    for path in current:
        if not path.works:
            paths_by_network = broken if _worked_in_baseline(path, baseline) else unproven
            paths_by_network[path.network].append(path)
    for network, paths in unproven.items():
        why = message("These paths were not confirmed to work in the baseline: {paths:;}", paths=_describe_paths(paths))
        yield NotChecked(f"network/{network}", why)
    worked = {each.service for each in baseline.seen.paths or () if each.kind == "vip" and each.works}
    for service in sorted(worked - {each.service for each in current if each.kind == "vip"}):
        if not service.startswith(OWN_PREFIX):
            why = message("It worked in the baseline, but no port was found on which all its tasks listen")
            yield NotChecked(message("the VIP of {service}", service=service), why)
    # Report swarmdrill's own networks only if none of the user's is broken.
    user_networks = [name for name in broken if not name.startswith(OWN_PREFIX)]
    for network in user_networks or broken:
        lines = _describe_paths(broken[network])
        text = message("Traffic fails on network {network}: {paths:;}", network=network, paths=lines)
        kind, *other_kinds = {each.kind for each in broken[network]}
        advice = None if other_kinds else _ADVICE_BY_KIND.get(kind)
        yield Reason(Cause.NETWORK_BROKEN, text, evidence=lines, subject=network, specific_advice=advice)


def _worked_in_baseline(path: NetworkPath, baseline: Baseline) -> bool:
    """Return whether the path worked in the baseline.

    Tasks move, so the path may be new. It is then judged by the old paths of its network and kind (such as ping). All
    those of the same locality (within a node, or between nodes) must have worked, and all those to the same service.
    """
    similar = [old for old in baseline.seen.paths or () if old.network == path.network and old.kind == path.kind]
    if path.kind in _LOAD_BALANCED_KINDS:  # another port may simply have no listener
        similar = [old for old in similar if _backend_of(old) == _backend_of(path)]
    to_same_service = [old for old in similar if old.service == path.service]
    source, target = baseline.old_name(path.source), baseline.old_name(path.target)
    identical = [old for old in to_same_service if old.source == source and old.target == target]
    if identical:
        return all(old.works for old in identical)
    is_local = path.source == path.target  # traffic within a node proves nothing about traffic between nodes
    same_locality = [old for old in similar if (old.source == old.target) == is_local]
    return bool(same_locality) and all(old.works for old in (*same_locality, *to_same_service))


def _backend_of(path: NetworkPath) -> tuple[str, str]:
    """Return the service and the container port behind a VIP or an ingress port."""
    service, _, port = (path.target if path.kind == "vip" else path.service).partition(":")
    return service, port


def _describe_paths(paths: Sequence[NetworkPath]) -> tuple[str, ...]:
    kinds_by_route = defaultdict[str, set[str]](set)
    sources_by_target = defaultdict[Message, set[str]](set)
    for path in paths:
        service, port = _backend_of(path)
        if path.kind == "vip":
            target = message("the VIP of {service}, port {port}", service=service, port=port)
            sources_by_target[target].add(path.source)
        elif path.published_port:
            target = message(
                "port {port} of {service} on {machine}", port=path.published_port, service=service, machine=path.target
            )
            sources_by_target[target].add(path.source)
        else:
            kinds_by_route[f"{path.source} -> {path.target}"].add(path.kind)
    routes = (f"{route} ({', '.join(sorted(kinds))})" for route, kinds in sorted(kinds_by_route.items()))
    targets = (
        message("{target} (from {machines:,})", target=target, machines=sorted(sources))
        for target, sources in sorted(sources_by_target.items())
    )
    return (*routes, *targets)


def list_working_load_balancers(baseline: Baseline, paths: Sequence[NetworkPath]) -> list[Message]:
    """Name the user's VIPs and ingress ports that carry traffic, on every path that did in the baseline."""
    results = defaultdict[Message, list[bool]](list)
    for path in (each for each in paths if not each.service.startswith(OWN_PREFIX)):
        if path.published_port:
            results[message("ingress port {port}", port=path.published_port)].append(path.works)
        elif path.kind == "vip" and (path.works or _worked_in_baseline(path, baseline)):
            results[message("the VIP of {service}", service=path.service)].append(path.works)
    return sorted(name for name, works in results.items() if all(works))
