"""A lab finds a subnet beside a VPN's routes, and never takes one that the host uses."""

import json

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.programs import ProgramResult
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines import subnets

FULL_TUNNEL = ["0.0.0.0/1", "128.0.0.0/1"]
ALL_PRIVATE = ["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"]


def claim(requested: str, routes: list[str]) -> str:
    table = json.dumps([{"dst": each, "dev": "tun0"} for each in ["default", *routes]])
    host = Host("this host", "docker", "unix:///nowhere", lambda *_, **__: ProgramResult(0, table, "", 0.0))
    return subnets.claim_subnet(requested, lambda _: None, host, in_use_error="overlap")


@pytest.mark.parametrize(
    ("routes", "expected"),
    [
        ([], "10.213.0.0/24"),
        ([*FULL_TUNNEL, "10.213.0.7"], "10.213.1.0/24"),
        (ALL_PRIVATE[:1], "172.29.0.0/24"),
        (ALL_PRIVATE[:2], "192.168.224.0/24"),
        (ALL_PRIVATE, "198.19.0.0/24"),
    ],
)
def test_first_unrouted_subnet_is_chosen(routes: list[str], expected: str) -> None:
    assert claim("auto", routes) == expected


def test_full_tunnel_allows_a_requested_subnet() -> None:
    assert claim("172.30.7.0/24", FULL_TUNNEL) == "172.30.7.0/24"


@pytest.mark.parametrize("requested", ["auto", "10.1.2.0/24"])
def test_refusal_names_the_route(requested: str) -> None:
    with pytest.raises(UsageProblem, match=r"10\.0\.0\.0/8 dev tun0"):
        claim(requested, [*ALL_PRIVATE, "198.18.0.0/15"])


@pytest.mark.parametrize(
    ("production", "expected"),
    [
        (["10.0.0.1", "fd00::1", "manager1", ""], "10.213.1.0/24"),
        (["10.213.1.11", "10.213.2.11", "10.213.2.12"], "10.213.3.0/24"),
    ],
)
def test_lab_for_a_real_backup_survives_losing_the_race_for_a_subnet(production, expected):
    routes = []
    host = Host("this host", "docker", "unix:///nowhere", lambda *_, **__: ProgramResult(0, json.dumps(routes), "", 0))

    def claim_after_another_lab(subnet):
        routes.append({"dst": "10.213.0.0/24"})
        return "network", subnets.claim_subnet(subnet, lambda _: None, host, in_use_error="overlap")

    requested = subnets.auto_avoiding(production)
    assert subnets.is_auto(requested)
    assert subnets.claim_network(requested, claim_after_another_lab, host) == ("network", expected)
