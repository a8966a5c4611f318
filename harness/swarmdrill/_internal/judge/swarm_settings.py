"""Report a swarm's rotated credentials, and the settings that a rebuild lost."""

from collections.abc import Collection, Iterator, Mapping
from ipaddress import ip_address, ip_network
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.addresses import find_moved_managers, split_address
from swarmdrill._internal.judge.differences import Difference
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.judge.volatile import IgnoredField

# The fields of the cluster object that only `docker swarm init` sets, with their options.
_INIT_OPTIONS = {
    "DefaultAddrPool": "--default-addr-pool",
    "SubnetSize": "--default-addr-pool-mask-length",
    "DataPathPort": "--data-path-port",
}
_CREDENTIALS = ("JoinTokens", "UnlockKey")
_CA_FIELDS = ("TLSInfo", "RootRotationInProgress", "Spec.CAConfig.ForceRotate")


def _cluster_fields(state: ClusterState) -> Mapping[str, Any]:
    return next((each.fields for each in state.objects if each.kind == "cluster"), {})


def _is_ca_rotated(before: ClusterState, after: ClusterState) -> bool:
    """Whether `docker swarm ca --rotate` ran, which counts its calls. A CA that changed otherwise was lost."""
    old, new = (_cluster_fields(each).get("Spec", {}).get("CAConfig", {}) for each in (before, after))
    return bool(old.get("ForceRotate") != new.get("ForceRotate"))


def list_rotated_fields(before: ClusterState, after: ClusterState) -> list[IgnoredField]:
    """Return the fields that `describe_rotations` covers, so that the comparison can leave them out."""
    paths = (*_CREDENTIALS, *_CA_FIELDS) if _is_ca_rotated(before, after) else _CREDENTIALS
    return [IgnoredField("cluster", path, "may be rotated") for path in paths]


def describe_rotations(before: ClusterState, after: ClusterState) -> Iterator[Message]:
    """Yield a note for each credential of which the user's stored copy is now outdated."""
    old, new = _cluster_fields(before), _cluster_fields(after)
    if "UnlockKey" in old and "UnlockKey" in new and old["UnlockKey"] != new["UnlockKey"]:
        yield message(
            "The unlock key has changed. Store the new one outside the swarm, and keep the old one for older backups."
        )
    if before.cluster_id != after.cluster_id:  # everybody expects a new swarm to have new tokens and a new CA
        return
    if old.get("JoinTokens") != new.get("JoinTokens"):
        yield message("A join token has changed. Store the new one wherever your scripts read it.")
    if _is_ca_rotated(before, after):
        yield message("The swarm's CA has changed. Take a new backup, because older ones hold the old certificates.")


def find_lost_settings(baseline: Baseline, now: Observation) -> Iterator[Reason]:
    """Yield the settings that a rebuild lost, and that no update can bring back."""
    before, after = baseline.seen.state, now.state
    if baseline.same_ids or before is None or after is None:  # with the same ids, they are compared and fail
        return
    yield from _find_lost_init_options(_cluster_fields(before), _cluster_fields(after))
    yield from _find_lost_subnets(before, after, baseline.pinned_subnets)
    yield from _find_changed_addresses(baseline, now)


def _report(subject: str, text: Message, advice: Message, machine: str = "") -> Reason:
    return Reason(Cause.SETTING_LOST, text, machine, evidence=(text,), subject=subject, specific_advice=advice)


def _find_lost_init_options(old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[Reason]:
    lost = [name for name in _INIT_OPTIONS if name in old and old[name] != new.get(name)]
    values = {name: old[name] if isinstance(old[name], list) else [old[name]] for name in lost}
    options = " ".join(f"{_INIT_OPTIONS[name]} {value}" for name in lost for value in values[name])
    advice = message(
        "Only a new swarm can be given this setting. Add `{options}` to `docker swarm init`.", options=options
    )
    for name in lost:
        yield _report(f"cluster {name}", Difference("cluster", name, old[name], new.get(name)).describe(), advice)


def _find_lost_subnets(before: ClusterState, after: ClusterState, pinned: Collection[str]) -> Iterator[Reason]:
    networks = {each.name: each for each in after.objects_with_prefix("network/")}
    for network in (each for each in before.objects_with_prefix("network/") if each.name in networks):
        old, new = (each.fields.get("IPAM", {}).get("Config", []) for each in (network, networks[network.name]))
        if old != new and any(
            each.get("Subnet") in pinned or _was_chosen(each, _cluster_fields(before)) for each in old
        ):
            advice = message(
                "A network keeps the addresses that it was created with. Create {network} with its old subnet: use "
                "`--subnet`, or `ipam` in the Compose file.",
                network=network.name,
            )
            difference = Difference(str(network), "IPAM.Config", old, new)
            yield _report(f"network {network.name}", difference.describe(), advice)


def _was_chosen(config: Mapping[str, str], cluster: Mapping[str, Any]) -> bool:
    """Whether Swarm cannot have allocated this address range from its pools."""
    if "Subnet" not in config or not {"DefaultAddrPool", "SubnetSize"} <= cluster.keys():
        return False
    subnet = ip_network(config["Subnet"], strict=False)
    is_in_pool = any(subnet.network_address in ip_network(each, strict=False) for each in cluster["DefaultAddrPool"])
    return "IPRange" in config or not is_in_pool or subnet.prefixlen != cluster["SubnetSize"]


def _find_changed_addresses(baseline: Baseline, now: Observation) -> Iterator[Reason]:
    """Find the managers that chose another address or port. A new machine is expected to have a new address."""
    for name, host in now.hosts.items():
        old_host = baseline.seen.hosts.get(baseline.old_name(name))
        old = (baseline.seen.advertised or {}).get(old_host.node_id) if old_host else None
        new = (now.advertised or {}).get(host.node_id)
        if not old or not new or old == new or name in find_moved_managers(now):
            continue
        (old_ip, old_port), (new_ip, new_port) = split_address(old), split_address(new)
        is_local = new_ip in host.addresses and ip_address(new_ip).is_loopback
        if old_ip in host.addresses or old_port != new_port or is_local:
            text = message("{machine} advertises {new} instead of {old}", machine=name, new=new, old=old)
            advice = message(
                "A manager keeps the address with which it created or joined the swarm. Pass the one that other nodes "
                "must use: `--advertise-addr $ADDRESS`."
            )
            yield _report(f"node {name}", text, advice, name)
