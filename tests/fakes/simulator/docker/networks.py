"""`docker network` for overlay networks, and `docker run`."""

from collections.abc import Mapping
from ipaddress import ip_network

from fakes.simulator.daemon import Container
from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.client import Call, command
from fakes.simulator.docker.objects import allocated_objects, find_object, new_metadata
from fakes.simulator.identity import hex_of, id_of

VXLAN = "com.docker.network.driver.overlay.vxlanid_list"
FIRST_VXLAN = 4096
# The stored fields that `network inspect` does not show.
HIDDEN = ("ID", "Spec", "Version", "CreatedAt", "UpdatedAt")


def add_network(call: Call, name: str, subnet: str, labels: Mapping[str, str], *, ingress: bool = False) -> str:
    """Create an overlay network and return its id. It gets the lowest free VXLAN id and, by default, subnet."""
    others = allocated_objects(call.leader, "network", call.world.deviations)
    used_subnets = {network["IPAM"]["Config"][0]["Subnet"] for network in others}
    ids = {int(network["Options"][VXLAN]) for network in others}
    subnet = subnet or next(each for number in range(256) if (each := f"10.0.{number}.0/24") not in used_subnets)
    id_ = id_of("network", name, call.now, len(call.leader.entries))
    network = {
        "Name": name,
        "Id": id_,
        "ID": id_,
        **new_metadata(call),
        "Created": new_metadata(call)["CreatedAt"],
        "Scope": "swarm",
        "Driver": "overlay",
        "IPAM": {
            "Driver": "default",
            "Config": [{"Subnet": subnet, "Gateway": str(ip_network(subnet, strict=False)[1])}],
        },
        "Ingress": ingress,
        "Attachable": False,
        "Internal": False,
        "Containers": None,
        "Options": {VXLAN: str(next(each for each in range(FIRST_VXLAN, 9999) if each not in ids))},
        "Labels": dict(labels),
        "Spec": {"Name": name},
    }
    call.change(("network", id_, network))
    return id_


@command("network create")
def create_network(call: Call) -> str:
    return add_network(call, call.words[0], call.option("subnet"), {}) + "\n"


@command("network ls")
def list_networks(call: Call) -> str:
    networks = call.labelled(call.store.all("network"), lambda each: each["Labels"])
    rows = [{"ID": each["ID"], "Name": each["Name"], "Driver": "overlay", "Scope": "swarm"} for each in networks]
    left = [{"ID": hex_of(name), "Name": name, "Driver": "overlay", "Scope": "local"} for name in call.daemon.left]
    return call.shown([*rows, *left])


@command("network inspect")
def inspect_networks(call: Call) -> str:
    joined = {"ingress-sbox": {"Name": "ingress-endpoint"}}
    if call.daemon.exchanged and Deviation.INGRESS_IS_LOST in call.world.deviations:
        joined = {}
    networks = [find_object(call.store, "network", word) for word in call.words] or call.store.all("network")
    shown = [{key: value for key, value in each.items() if key not in HIDDEN} for each in networks]
    return call.inspected([{**each, "Containers": joined if each["Ingress"] else None} for each in shown])


@command("network rm")
def remove_network(call: Call) -> str:
    for word in call.words:
        call.change(("network", find_object(call.store, "network", word)["ID"], None))
    return "\n".join(call.words)


@command("run")
def run_container(call: Call) -> str:
    """Start a standalone container on a swarm network."""
    id_ = hex_of("own container", call.option("name"))
    call.daemon.containers[id_] = Container(id_, {}, name=call.option("name"), network=call.option("network"))
    return f"{id_}\n"
