"""`swarmdrill verify` with backups of a real swarm: they come back, and nothing leaves their lab."""

import json
import subprocess
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from product.checkout import PROVIDER
from product.leftovers import leftovers
from product.running import Product

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="two labs of virtual machines at once are too much for a host"),
]
MANAGERS = ("manager1", "manager2", "manager3")
CONTENT = "hunter2-of-the-shop"
FURNISH = f"""
printf {CONTENT} | docker secret create password -
docker service create --detach --no-resolve-image --name web --secret password shop@sha256:{"0" * 64}
"""
WRONG_KEY = "SWMKEY-1-" + b64encode(bytes(32)).decode().rstrip("=")


@pytest.fixture
def swarm(product: Product, whole_checkout: None) -> Iterator[Product]:
    """The product, with a default lab that has a secret and a service whose image nobody has."""
    up = product.up()
    assert up.wait() == 0, up.text()
    try:
        on(product, "manager1", f"set -e{FURNISH}")
        yield product
    finally:
        product.swarmdrill("down")
    assert leftovers("default") == {}


def on(product: Product, machine: str, line: str) -> str:
    done = product.swarmdrill("ssh", machine, "--", line)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def backed_up(product: Product, machines: tuple[str, ...]) -> list[Path]:
    """Cold copies of one moment: once the last manager is stopped, the two others commit nothing apart.

    That one is started again, so that its address answers.
    """
    for machine in reversed(MANAGERS):
        on(product, machine, "sudo systemctl stop docker.socket docker")
    archives = [product.tmp_path / f"{machine}.tar.gz" for machine in machines]
    for machine, archive in zip(machines, archives, strict=True):
        archive.write_bytes(b64decode(on(product, machine, "sudo tar -czC /var/lib/docker swarm | base64")))
    on(product, MANAGERS[-1], "sudo systemctl start docker")
    return archives


def routes(addresses: Sequence[str]) -> tuple[str, ...]:
    """How this host gets to each address; nothing is sent."""
    asked = (["ip", "route", "get", address] for address in addresses)
    return tuple(subprocess.run(each, capture_output=True, text=True, check=True).stdout for each in asked)


@pytest.mark.parametrize("restored", [1, 2], ids=["one, forced", "two, locked"])
def test_it_comes_back_and_reaches_nobody(swarm: Product, restored: int) -> None:
    key = ""
    if restored > 1:
        on(swarm, "manager1", "docker swarm update --autolock")
        key = on(swarm, "manager1", "docker swarm unlock-key --quiet")
    listed = on(swarm, "manager1", "docker node inspect --format '{{.ManagerStatus.Addr}}' " + " ".join(MANAGERS))
    addresses = [each.partition(":")[0] for each in listed.split()]
    archives, reports = backed_up(swarm, MANAGERS[:restored]), swarm.tmp_path / "reports"

    asked = ("verify", "--json", f"--reports-dir={reports}", *map(str, archives))
    seen = {routes(addresses)}
    with ThreadPoolExecutor() as pool:
        running = pool.submit(swarm.swarmdrill, *asked, SWARMDRILL_UNLOCK_KEY=f"{WRONG_KEY} {key}")
        while not wait([running], timeout=1).done:
            seen.add(routes(addresses))
    done = running.result()
    assert len(seen) == 1, "the host's routes to the backup's addresses have changed"
    found = json.loads(done.stdout)
    assert (done.returncode, found["problems"]) == (0, []), done.stderr
    back = {(each["kind"], each["name"]): each["problem"] for each in found["objects"]}
    assert back == {("secret", "password"): "", ("service", "web"): "", ("network", "ingress"): ""}
    assert any("another image runs under the name: shop" in note for note in found["notes"])
    assert any("a new cluster is forced" in note for note in found["notes"]) == (restored == 1)
    assert addresses[-1] in found["tried"]
    assert found["passed"] == 0
    written = [done.stdout.encode(), done.stderr.encode(), *(f.read_bytes() for f in reports.rglob("*") if f.is_file())]
    assert not [secret for secret in (CONTENT, key) if secret and any(secret.encode() in each for each in written)]
