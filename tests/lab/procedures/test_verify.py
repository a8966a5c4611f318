"""`swarmdrill verify` restores backups of a real swarm, and no packet leaves its lab.

Each test has two labs. The default lab plays the production swarm that is backed up, and `verify` boots a lab of its
own for the restore. A restored manager tries to reach its former peers at their original addresses, so a leak would
reach the production swarm or the Internet.
"""

import gzip
import json
import re
import subprocess
import tarfile
from base64 import b64decode, b64encode
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from product.checkout import LABS, PROVIDER, SECONDS
from product.leftovers import leftovers, read
from product.running import Product

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="two labs of virtual machines at once are too much for a host"),
]
MANAGERS = ("manager1", "manager2", "manager3")
SECRET_TEXT = "hunter2-of-the-shop"
PINNED_DIGEST = "@sha256:" + "0" * 64


class ServiceCase(NamedTuple):
    """A service of the backed-up swarm, and the result that `verify` must report for it."""

    options: str  # for `docker service create`
    runs: bool  # after the restore
    lacks: list[str]  # the kinds of things that the service needs and the lab does not have


# A stand-in is the image that `verify` runs in place of an unavailable one. The test supplies only the image "given".
SERVICES = {
    "web": ServiceCase(
        f"--secret password --config page --env WORD={SECRET_TEXT} shop{PINNED_DIGEST}", runs=True, lacks=["image"]
    ),
    "command": ServiceCase("shop /opt/shop/serve", runs=False, lacks=["image", "stand-in"]),
    "given": ServiceCase(f"given:1{PINNED_DIGEST} /opt/shop/serve", runs=False, lacks=["other"]),
    "bind": ServiceCase("--mount type=bind,source=/srv/shop,target=/data nginx", runs=False, lacks=["bind-path"]),
    "bound": ServiceCase("--mount type=bind,source=/etc,target=/data,readonly nginx", runs=True, lacks=[]),
    "logs": ServiceCase("--log-driver loki nginx", runs=False, lacks=["log-driver"]),
    "volume": ServiceCase(
        "--mount source=data,target=/data,volume-driver=rexray nginx", runs=False, lacks=["volume-plugin"]
    ),
    "gpu": ServiceCase("--generic-resource gpu=1 nginx", runs=False, lacks=["generic-resource"]),
    "nowhere": ServiceCase("--constraint node.labels.disk==tape nginx", runs=False, lacks=["constraint-in-backup"]),
    "elsewhere": ServiceCase("--constraint node.labels.disk==ssd nginx", runs=False, lacks=["constraint-here"]),
}
CREATE_OBJECTS = f"""
printf {SECRET_TEXT} | docker secret create password -
printf {SECRET_TEXT} | docker config create page -
docker node update --label-add disk=ssd manager3
""" + "\n".join(
    f"docker service create --detach --no-resolve-image --name {name} {case.options}" for name, case in SERVICES.items()
)
SAVE_IMAGE = "tar -cC /etc hostname | docker import - given:1 >/dev/null && docker save given:1 | base64"
WRONG_KEY = "SWMKEY-1-" + b64encode(bytes(32)).decode().rstrip("=")
# Documentation addresses (RFC 5737): public for Docker, but owned by nobody.
PUBLIC_ADDRESS = "203.0.113.10"
OTHER_PUBLIC_ADDRESS = "198.51.100.20"
# The gzip magic number, plain and in base64, which is how the state is transferred.
GZIP_MAGIC = b"\x1f\x8b\x08"
GZIP_MAGIC_BASE64 = b"H4sI"


@pytest.fixture
def swarm(product: Product, whole_checkout: None) -> Iterator[Product]:
    """Boot the default lab, whose swarm the test backs up, and yield the command runner."""
    up = product.up()
    try:
        assert up.wait() == 0, up.text()
        yield product
    finally:
        product.swarmdrill("down")
    assert leftovers("default") == {}


def run_on(product: Product, machine: str, line: str) -> str:
    process = product.swarmdrill("ssh", machine, "--", line)
    assert process.returncode == 0, process.stderr
    return process.stdout.strip()


def gateway() -> str:
    """Return this host's gateway, or another public address if the host has no gateway."""
    default_routes = json.loads(subprocess.check_output(["ip", "-json", "-4", "route", "show", "default"]))
    return next((str(each["gateway"]) for each in default_routes if "gateway" in each), OTHER_PUBLIC_ADDRESS)


def routing_commands(own_address: str, lab_addresses: Sequence[str], new_addresses: Sequence[str]) -> list[str]:
    """Return the commands with which the manager at `own_address` takes its new address, and reaches the others'."""
    commands = []
    for lab_address, new_address in zip(lab_addresses, new_addresses, strict=True):
        if lab_address == new_address:
            continue
        if lab_address == own_address:
            commands.append(f"sudo ip address add {new_address}/32 dev lo")
        else:
            commands.append(f"sudo ip route add {new_address}/32 via {lab_address}")
    return commands


def recreate_swarm(product: Product) -> list[str]:
    """Recreate the swarm on a public address, this host's gateway and a lab address. Return these addresses.

    Every machine routes the first two to a machine of the lab before any engine hears of them.
    """
    listed = run_on(product, "manager1", "docker node inspect --format '{{.ManagerStatus.Addr}}' " + " ".join(MANAGERS))
    lab_addresses = [each.partition(":")[0] for each in listed.split()]
    addresses = [PUBLIC_ADDRESS, gateway(), lab_addresses[2]]
    for machine, own_address in zip(MANAGERS, lab_addresses, strict=True):
        commands = routing_commands(own_address, lab_addresses, addresses)
        run_on(product, machine, "\n".join(["set -e", *commands, "docker swarm leave --force"]))
    init = f"docker swarm init --advertise-addr {PUBLIC_ADDRESS} >/dev/null && docker swarm join-token --quiet manager"
    token = run_on(product, MANAGERS[0], init)
    for machine, address in zip(MANAGERS[1:], addresses[1:], strict=True):
        run_on(product, machine, f"docker swarm join --advertise-addr {address} --token {token} {PUBLIC_ADDRESS}:2377")
    return addresses


def back_up(product: Product, machines: tuple[str, ...]) -> list[Path]:
    """Stop all managers and copy the state of `machines`. Then restart the last manager, so its address answers.

    The last manager stops first, so that the other two can only commit together and their copies match.
    """
    for machine in reversed(MANAGERS):
        run_on(product, machine, "sudo systemctl stop docker.socket docker")
    archives = [product.tmp_path / f"{machine}.tar.gz" for machine in machines]
    for machine, archive in zip(machines, archives, strict=True):
        archive.write_bytes(b64decode(run_on(product, machine, "sudo tar -czC /var/lib/docker swarm | base64")))
    run_on(product, MANAGERS[-1], "sudo systemctl start docker")
    return archives


def routes_to(addresses: Sequence[str]) -> tuple[str, ...]:
    """Return this host's route to each address, if any. Nothing is sent."""
    commands = (["ip", "route", "get", address] for address in addresses)
    return tuple(subprocess.run(each, capture_output=True, text=True, check=False).stdout for each in commands)


def labs_of_children() -> set[str]:
    """Return the name prefixes of the labs that this process's commands are running."""
    children = [pid for thread in Path("/proc/self/task").glob("*/children") for pid in read(thread).decode().split()]
    return {f"run-{pid}" for pid in children if any(LABS.glob(f"run-{pid}-*"))}


def unpack_scripts(page: bytes) -> bytes:
    """Unpack the scripts that Allure embeds with gzip and base64, which would look like copies of a backup."""
    return re.sub(rb'(?<=\.js":")H4sI[^"]*', lambda script: gzip.decompress(b64decode(script[0])), page)


def private_key_line(archive: Path) -> bytes:
    """Return one line of the manager's private key, as a marker that every copy of its state contains."""
    with tarfile.open(archive) as tar:
        file = tar.extractfile("swarm/certificates/swarm-node.key")
        assert file
        _pem_headers, _, key_lines = file.read().partition(b"\n\n")
        return key_lines.splitlines()[0]


def check_restored_objects(report: Mapping[str, Any], cluster_id: str) -> None:
    """Assert that the report lists every object as unchanged, and gives each service's expected result."""
    objects = {(each["kind"], each["name"]): each for each in report["objects"]}
    other_objects = {("secret", "password"), ("config", "page"), ("network", "ingress"), ("cluster", "default")}
    assert objects.keys() == {
        *other_objects,
        *(("node", name) for name in MANAGERS),
        *(("service", name) for name in SERVICES),
    }
    assert {(each["state"], each["problem"]) for each in objects.values()} == {("same", "")}
    assert {objects["cluster", "default"]["id"], *(each["cluster"] for each in report["backups"])} == {cluster_id}
    services = {name: objects["service", name] for name in SERVICES}
    results = {name: (each["runs"], [lack["kind"] for lack in each["lacks"]]) for name, each in services.items()}
    assert results == {name: (case.runs, case.lacks) for name, case in SERVICES.items()}, services
    assert services["elsewhere"]["lacks"][0]["what"].endswith("in the backup: manager3")
    assert "/opt/shop/serve" in services["given"]["lacks"][0]["what"]
    assert (
        "a stand-in replaces these unavailable images: shop, shop:latest (supply them with --images DIR)"
        in report["notes"]
    )
    assert "web is tested with the stand-in image instead of its pinned digest" in report["notes"]
    assert "given is tested without its pinned digest: the lab's given:1 may be a different build" in report["notes"]


@pytest.mark.parametrize("backup_count", [1, 2], ids=["one, forced", "two, locked"])
def test_backup_is_restored_and_no_packet_leaves_the_lab(swarm: Product, backup_count: int) -> None:
    """One backup of three managers needs --force-new-cluster. Two are a quorum, and that case also uses autolock."""
    addresses = recreate_swarm(swarm)
    reports, images, scratch = (swarm.tmp_path / name for name in ("reports", "images", "scratch"))
    images.mkdir()
    scratch.mkdir()
    (images / "given.tar").write_bytes(b64decode(run_on(swarm, "manager1", SAVE_IMAGE)))
    unlock_key = ""
    if backup_count > 1:
        unlock_key = run_on(
            swarm, "manager1", "docker swarm update --autolock >/dev/null && docker swarm unlock-key --quiet"
        )
    print_cluster_id = "docker info --format '{{.Swarm.Cluster.ID}}'"
    cluster_id = run_on(swarm, "manager1", f"set -e{CREATE_OBJECTS}\n{print_cluster_id}").split()[-1]
    archives = back_up(swarm, MANAGERS[:backup_count])
    original_archives = [each.read_bytes() for each in archives]

    argv = ("verify", "--json", f"--reports-dir={reports}", f"--images={images}", *map(str, archives))
    # The variable can list several keys, and `verify` must skip the wrong one.
    environment = {"SWARMDRILL_UNLOCK_KEY": f"{WRONG_KEY} {unlock_key}", "TMPDIR": str(scratch)}
    # While `verify` runs, keep sampling the host's routes, and note the name of its lab.
    host_routes = {routes_to(addresses)}
    labs: set[str] = set()
    with ThreadPoolExecutor() as pool:
        running = pool.submit(lambda: swarm.swarmdrill(*argv, seconds=2 * SECONDS, **environment))
        while not wait([running], timeout=1).done:
            host_routes.add(routes_to(addresses))
            labs |= labs_of_children()
    process = running.result()
    assert len(host_routes) == 1, "the host's routes to the backup's addresses have changed"
    report = json.loads(process.stdout)
    assert process.returncode == 0, process.stderr
    assert report["verdict"] == "good", process.stderr
    assert report["problems"] == [], process.stderr
    assert [each["address"].partition(":")[0] for each in report["backups"]] == addresses[:backup_count]
    check_restored_objects(report, cluster_id)
    assert any("forcing a new cluster" in note for note in report["notes"]) == (backup_count == 1)
    # `tried` lists the external addresses that the machines tried to reach, and `passed` counts those reached.
    unrestored_peers = addresses[backup_count:]
    assert set(unrestored_peers) <= set(report["tried"])
    assert report["passed"] == 0

    # No secret, and no copy of the state, is in the output or in any file that was written.
    files = [each for folder in (reports, scratch) for each in folder.rglob("*") if each.is_file()]
    written = {
        "stdout": process.stdout.encode(),
        "stderr": process.stderr.encode(),
        **{str(f): unpack_scripts(f.read_bytes()) for f in files},
    }
    secrets = [SECRET_TEXT.encode(), *map(private_key_line, archives), GZIP_MAGIC_BASE64]
    if unlock_key:
        secrets.append(unlock_key.encode())
    assert [name for name, text in written.items() if any(secret in text for secret in secrets)] == []
    assert [name for name, text in written.items() if text.startswith((GZIP_MAGIC, GZIP_MAGIC_BASE64))] == []
    # The lab's machines and volumes had the only copies.
    (lab,) = labs
    assert leftovers(lab) == {}
    assert [each.read_bytes() for each in archives] == original_archives


def test_an_archive_that_holds_no_image_is_a_bad_request(swarm: Product) -> None:
    (archive,) = back_up(swarm, MANAGERS[:1])
    images = swarm.tmp_path / "images"
    images.mkdir()
    argv = ("verify", f"--reports-dir={swarm.tmp_path / 'reports'}", f"--images={images}", str(archive))
    # The host detects a file that is not a tar. Only an engine detects a tar without an image.
    for content in (b"no archive", archive.read_bytes()):
        (images / "shop.tar").write_bytes(content)
        process = swarm.swarmdrill(*argv)
        assert process.returncode == 2, process.stdout + process.stderr
        assert "shop.tar cannot be loaded" in process.stderr, process.stdout + process.stderr
