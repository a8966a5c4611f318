"""Swarm-wide settings: `docker swarm update`, `unlock`, `unlock-key` and `ca`."""

import re
from typing import Any

from fakes.simulator import state_directory
from fakes.simulator.deviations import Deviation
from fakes.simulator.docker.client import Call, Refused, command
from fakes.simulator.docker.tokens import root_of, tokens
from fakes.simulator.identity import Identity, hex_of, id_of

SECOND = 1_000_000_000
HOUR = 3600


def _put(call: Call, **changed: Any) -> None:
    """Update fields of the cluster object."""
    cluster = call.store.cluster
    call.change(("cluster", cluster["ID"], {**cluster, **changed}))


def _key(call: Call) -> str:
    """Return a new unlock key. 32 bytes in unpadded base64 are 43 characters."""
    return "SWMKEY-1-" + hex_of("unlock", call.now, len(call.leader.entries), letters=43)


@command("swarm update")
def update(call: Call) -> str:
    cluster = call.store.cluster
    spec = cluster["Spec"]
    if "autolock" in call.options:
        on = call.option("autolock") == "true"
        locked = {**spec, "EncryptionConfig": {"AutoLockManagers": on}}
        _put(call, Spec=locked, UnlockKey=(cluster["UnlockKey"] or _key(call)) if on else "")
    if "cert-expiry" in call.options:
        hours, minutes = re.fullmatch(r"(?:(\d+)h)?(?:(\d+)m)?", call.option("cert-expiry")).groups("0")  # type: ignore[union-attr]
        seconds = int(hours) * HOUR + int(minutes) * 60
        if seconds < HOUR and Deviation.LIMITS_ARE_IGNORED not in call.world.deviations:
            raise Refused("rpc error: code = InvalidArgument desc = minimum certificate expiry time is: 1h0m0s")
        _put(call, Spec={**spec, "CAConfig": {"NodeCertExpiry": seconds * SECOND}})
    if "task-history-limit" in call.options:
        limit = {"TaskHistoryRetentionLimit": int(call.option("task-history-limit"))}
        _put(call, Spec={**spec, "Orchestration": limit})
    if "snapshot-interval" in call.options:
        older = 0 if Deviation.LIMITS_ARE_IGNORED in call.world.deviations else int(call.option("max-snapshots"))
        raft = {**spec["Raft"], "SnapshotInterval": int(call.option("snapshot-interval")), "KeepOldSnapshots": older}
        _put(call, Spec={**spec, "Raft": raft})
    return "Swarm updated.\n"


@command("swarm unlock-key")
def unlock_key(call: Call) -> str:
    try:
        if "rotate" in call.options:
            _put(call, UnlockKey=_key(call))
        return f"{call.store.cluster['UnlockKey']}\n"
    except Refused as problem:
        raise Refused(f"could not fetch unlock key: Error response from daemon: {problem}") from None


@command("swarm unlock")
def unlock(call: Call) -> str:
    daemon, key = call.daemon, call.stdin.strip()
    if daemon.part is None:
        raise Refused("Error: This node is not part of a swarm")
    if not daemon.part.locked:
        raise Refused("Error: swarm is not locked")
    if state_directory.is_locked(daemon.files, key, call.world.deviations):
        raise Refused("swarm could not be unlocked: invalid key provided")
    daemon.take_part(call.now, key=key)
    return ""


@command("swarm ca")
def rotate_root(call: Call) -> str:
    """Rotate the root CA, and give every running node a new certificate."""
    cluster = call.store.cluster
    old, new = root_of(cluster), id_of("root", call.now, len(call.leader.entries))
    old_tokens = (
        cluster["JoinTokens"] if Deviation.OLD_TOKENS_ARE_GOOD in call.world.deviations else tokens(new, "first")
    )
    _put(call, TLSInfo={"TrustRoot": f"root CA {new}"}, JoinTokens=old_tokens)
    for daemon in call.world.daemons.values():
        if daemon.runs and daemon.part and daemon.part.identity.root == old:
            own = daemon.part.identity
            daemon.certify(Identity(own.node, own.role, new, own.day))
    return ""
