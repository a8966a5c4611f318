"""Choose a /24 for a lab's network that overlaps none of the host's routes."""

import ipaddress
import json
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.host.host import Host

# A private range (RFC 1918) that Docker does not use (172.16/12, 192.168/16), and that Swarm reaches late: it allocates
# overlay networks upwards from 10.0.0.0.
POOL = ipaddress.IPv4Network("10.213.0.0/16")
# For hosts that route all of `POOL`, as over a company's VPN. The last is reserved for test networks (RFC 2544).
_FALLBACK_POOLS = tuple(map(ipaddress.IPv4Network, ("172.29.0.0/16", "192.168.224.0/19", "198.19.0.0/16")))
# A wider route only replaces the default one, like a full tunnel's 0.0.0.0/1 and 128.0.0.0/1.
_WIDEST_NETWORK_PREFIX = 8
_EXCEPT = ",not:"  # precedes each subnet that an automatic choice must avoid, as in `auto,not:10.213.0.0/24`


class SubnetTaken(UsageProblem):
    """The host, or another lab, already uses the requested subnet."""


def auto_avoiding(addresses: Iterable[str]) -> str:
    """Return a value of the `subnet` setting that asks for any free subnet without these addresses."""
    avoided = set()
    for address in addresses:
        with suppress(ValueError):  # only an IPv4 address can collide
            avoided.add(ipaddress.IPv4Network(f"{address}/24", strict=False))
    in_pools = (each for each in sorted(avoided) if any(map(each.overlaps, (POOL, *_FALLBACK_POOLS))))
    return _EXCEPT.join(["auto", *map(str, in_pools)])


def is_auto(requested: str) -> bool:
    return requested.partition(_EXCEPT)[0] == "auto"


def claim_network(requested: str, claim: Callable[[str], tuple[str, str]], host: Host) -> tuple[str, str]:
    """Resolve the `subnet` setting with a provider's `claim`, which knows only "auto" and single subnets.

    Choosing and claiming are one step, because another lab can take a free subnet at any time.
    """
    _, *avoided = requested.split(_EXCEPT)
    if not avoided:
        return claim(requested)
    for candidate in map(str, free_subnets(host)):
        if candidate not in avoided:
            with suppress(SubnetTaken):
                return claim(candidate)
    raise UsageProblem(message("this host has routes for all candidate lab subnets: specify a free /24 with --subnet"))


def validate_subnet(text: str, host: Host, option_name: str = "--subnet") -> ipaddress.IPv4Network:
    """Parse a requested subnet. Raises UsageProblem unless it is a free private /24."""
    try:
        subnet = ipaddress.IPv4Network(text)
    except ValueError as problem:
        summary = message("{origin} {text}: {problem}", origin=option_name, text=text, problem=problem)
        raise UsageProblem(summary) from None
    if subnet.prefixlen != 24 or not subnet.is_private:
        reason = message("{origin} {text}: must be a private /24, such as 10.213.7.0/24", origin=option_name, text=text)
        raise UsageProblem(reason)
    if overlapping := [name for route, name in _routes(host).items() if subnet.overlaps(route)]:
        reason = message(
            "{origin} {text}: this host already has a route to that subnet ({routes:,}); choose another or auto",
            routes=overlapping,
            origin=option_name,
            text=text,
        )
        raise SubnetTaken(reason)
    return subnet


def free_subnets(host: Host) -> Iterator[ipaddress.IPv4Network]:
    """Yield the unrouted subnets of the first pool that has any, in order. The provider may still reject one."""
    routes = _routes(host)
    for pool in (POOL, *_FALLBACK_POOLS):
        if free := [each for each in pool.subnets(new_prefix=24) if not any(map(each.overlaps, routes))]:
            yield from free
            return


def claim_subnet(requested: str, create: Callable[[str], None], host: Host, *, in_use_error: str) -> str:
    """Call `create` with the requested subnet, or with free subnets in turn for "auto". Return the one that worked.

    `in_use_error` is the client's error text for a subnet in use. Raises UsageProblem if the requested subnet is
    unavailable or the host routes every pool, and LabBroken if the provider rejects every free subnet.
    """
    candidates = list(free_subnets(host)) if requested == "auto" else [validate_subnet(requested, host)]
    if not candidates:
        pools = (POOL, *_FALLBACK_POOLS)
        text = message(
            "This host's routes cover every subnet that labs use ({routes:,}). Name a free private /24 with --subnet, "
            "or disconnect the VPN.",
            routes=[name for route, name in _routes(host).items() if any(map(route.overlaps, pools))],
        )
        raise UsageProblem(text)
    for candidate in candidates:
        try:
            create(str(candidate))
        except ClientFailed as problem:
            if requested != "auto":
                text = message("--subnet {asked}: {said}; choose another or auto", asked=requested, said=problem.stderr)
                error_class = SubnetTaken if in_use_error in problem.stderr else UsageProblem
                raise error_class(text) from None
            if in_use_error not in problem.stderr:
                raise
        else:
            return str(candidate)
    pool = next(each for each in (POOL, *_FALLBACK_POOLS) if each.overlaps(candidates[0]))
    raise LabBroken(message("every /24 of {pool} is taken: run `swarmdrill clean`", pool=str(pool)))


def _routes(host: Host) -> dict[ipaddress.IPv4Network, str]:
    """Return the networks that the host routes, each with a text such as `10.0.0.0/8 dev tun0`."""
    result = host.run(["ip", "-json", "-4", "route"], timeout=programs.CALL_TIMEOUT_SECONDS)
    routes = {}
    for route in json.loads(result.stdout or "[]"):
        network = ipaddress.IPv4Network("0.0.0.0/0" if route["dst"] == "default" else route["dst"])
        if network.prefixlen >= _WIDEST_NETWORK_PREFIX:
            routes[network] = f"{network} dev {route['dev']}" if "dev" in route else str(network)
    return routes
