"""Choose a /24 for a lab's network that overlaps none of the host's routes."""

import ipaddress
import json
from collections.abc import Callable, Iterator

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.host.host import Host

# A private range (RFC 1918) that Docker does not use (172.16/12, 192.168/16), and that Swarm reaches late: it allocates
# overlay networks upwards from 10.0.0.0.
POOL = ipaddress.ip_network("10.213.0.0/16")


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
    if any(subnet.overlaps(route) for route in _routes(host)):
        reason = message(
            "{origin} {text}: this host already has a route to that subnet; choose another or auto",
            origin=option_name,
            text=text,
        )
        raise UsageProblem(reason)
    return subnet


def free_subnets(host: Host) -> Iterator[ipaddress.IPv4Network]:
    """Yield the pool's subnets that the host does not route, in order. The provider may still reject one."""
    routes = _routes(host)
    for candidate in POOL.subnets(new_prefix=24):
        if not any(candidate.overlaps(route) for route in routes):
            yield ipaddress.IPv4Network(candidate)


def claim_subnet(requested: str, create: Callable[[str], None], host: Host, *, in_use_error: str) -> str:
    """Call `create` with the requested subnet, or with free subnets in turn for "auto". Return the one that worked.

    `in_use_error` is the client's error text for a subnet in use. Raises UsageProblem if the requested subnet is
    unavailable, and LabBroken if the pool is exhausted.
    """
    candidates = free_subnets(host) if requested == "auto" else [validate_subnet(requested, host)]
    for candidate in candidates:
        try:
            create(str(candidate))
        except ClientFailed as problem:
            if requested != "auto":
                text = message("--subnet {asked}: {said}; choose another or auto", asked=requested, said=problem.stderr)
                raise UsageProblem(text) from None
            if in_use_error not in problem.stderr:
                raise
        else:
            return str(candidate)
    raise LabBroken(message("every /24 of {pool} is taken: run `swarmdrill clean`", pool=str(POOL)))


def _routes(host: Host) -> list[ipaddress.IPv4Network]:
    """Return the networks that the host routes, except the default route."""
    result = host.run(["ip", "-json", "-4", "route"], timeout=programs.CALL_TIMEOUT_SECONDS)
    routes = json.loads(result.stdout or "[]")
    return [ipaddress.IPv4Network(route["dst"]) for route in routes if route["dst"] != "default"]
