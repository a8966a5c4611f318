"""Operate a swarm that has autolock, and inspect its keys. A "scaled" time is longer on a slow host."""

from base64 import b64decode, b64encode
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS, Reply
from swarmdrill._internal.members import quorum
from swarmdrill._internal.observe.engine_state import swarm_state

STATE_CHANGE_SECONDS = 60
KEY_REFUSED_SECONDS = 20
KEY_PREFIX = "SWMKEY-1-"
WRONG_KEY = KEY_PREFIX + "A" * 43  # well-formed (32 bytes in unpadded base64), but it unlocks no swarm
# One read of each kind of managed object, and one write.
MANAGEMENT_COMMANDS = (
    "node ls",
    "service ls",
    "config ls",
    "swarm update --task-history-limit 5",
    "swarm unlock-key --quiet",
)


def set_autolock(machine: Machine, *, enabled: bool) -> None:
    """Turn autolock on or off for the whole swarm. Raises EngineRefused."""
    line = f"swarm update --autolock={'true' if enabled else 'false'}"
    machine.engine.typed(line, why=message("change the autolock setting")).or_raise()


def read_unlock_key(machine: Machine) -> str:
    """Return the current unlock key. Raises EngineRefused if the manager cannot provide it."""
    return machine.engine.typed("swarm unlock-key --quiet", why=message("read the unlock key")).or_raise().strip()


def _run_unlock_key_command(machine: Machine) -> Reply:
    return machine.engine.typed("swarm unlock-key --quiet", why=message("ask for the unlock key"))


def request_unlock_key(machine: Machine) -> Reply:
    """Run `docker swarm unlock-key`, retrying for up to 120 s (scaled) without a leader. Return the last reply."""
    replies: list[Reply] = []

    def poll_answered() -> Answer[Message]:
        reply = _run_unlock_key_command(machine)
        replies.append(reply)
        return done_if(reply.describe(), holds=not reply.refused(*LEADERLESS_ERRORS))

    with suppress(ConditionNotMet):
        what = message("{machine} answers the request for the unlock key", machine=machine)
        machine.engine.wait(what, poll_answered, seconds=ELECTION_SECONDS)
    return replies[-1]


def wait_key_refused(cluster: Cluster, machine: Machine) -> Message:
    """Wait until a leaderless manager has refused to print the unlock key for 20 s (scaled); return its refusal.

    A single refusal could be just a slow answer. Raises ConditionNotMet if the key is returned.
    """
    quorum.wait_for_no_leader_error(cluster, machine, _run_unlock_key_command)
    what = message("{machine} does not return the key", machine=machine)
    return cluster.require_stable(what, partial(_poll_key_refused, machine), seconds=KEY_REFUSED_SECONDS)


def _poll_key_refused(machine: Machine) -> Answer[Message]:
    reply = _run_unlock_key_command(machine)
    return done_if(reply.describe(), holds=reply.refused(*LEADERLESS_ERRORS))


def try_management_commands(machine: Machine) -> tuple[Reply, ...]:
    """Run `MANAGEMENT_COMMANDS` and return the replies. The only write sets a default again, changing nothing."""
    why = message("check that the node is an active manager")
    return tuple(machine.engine.typed(line, why=why) for line in MANAGEMENT_COMMANDS)


def rotate_key(machine: Machine) -> str:
    """Rotate the unlock key and return the new one. Raises EngineRefused."""
    machine.engine.typed("swarm unlock-key --rotate --quiet", why=message("rotate the unlock key")).or_raise()
    return read_unlock_key(machine)


def unlock(machine: Machine, key: str) -> Reply:
    """Run `docker swarm unlock` with the given key. The command returns only once the swarm has a leader."""
    return machine.engine.typed("swarm unlock", stdin=f"{key}\n", why=message("unlock"), timeout=ELECTION_SECONDS)


def unlock_managers(cluster: Cluster, key: str, machines: Sequence[Machine]) -> None:
    """Unlock the managers among the restarted `machines` in parallel. Raises EngineRefused if one rejects the key."""
    managers = [machine for machine in machines if machine in cluster.managers]
    if managers:
        wait_locked(cluster, managers)
        cluster.on_each(lambda machine: unlock(machine, key).or_raise(), managers)


def wait_locked(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Wait until `machines` report the swarm state `locked`. Raises ConditionNotMet after 60 s (scaled)."""
    return _wait_for_state(cluster, machines, "locked")


def wait_unlocked(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Wait until `machines` report the swarm state `active`. Raises ConditionNotMet after 60 s (scaled)."""
    return _wait_for_state(cluster, machines, "active")


def _wait_for_state(cluster: Cluster, machines: Sequence[Machine], state: str) -> Message:
    what = message("{machines:,}: swarm {state}", machines=machines, state=state)
    cluster.wait(what, partial(poll_swarm_states, cluster, machines, state), seconds=STATE_CHANGE_SECONDS)
    return what


def poll_swarm_states(cluster: Cluster, machines: Sequence[Machine], state: str) -> Answer[Message]:
    states = cluster.on_each(lambda machine: swarm_state(machine.engine), machines)
    summary = join_messages(each.describe() for each in states.values())
    return done_if(summary, holds=all(each.state == state for each in states.values()))


def raft_key_digest(machine: Machine) -> str:
    """Return a digest of the key that currently encrypts a manager's Raft log.

    That key is in the PEM headers of the node's private key (swarmkit manager/deks.go: `raft-dek`, plus a second header
    during rotation). Without autolock it is unencrypted, so equal keys have equal digests; with autolock its ciphertext
    differs each time. Raises CommandFailed if the header is missing.
    """
    return machine.run(
        f"keys=$(grep '^raft-dek' {machine.swarm_dir()}/certificates/swarm-node.key) && echo \"$keys\" | sha256sum",
        why=message("read the digest of the log's encryption key"),
    ).stdout.split()[0]


def files_containing_key(machine: Machine, directory: str, unlock_key: str) -> tuple[str, ...]:
    """Return the files that contain the unlock key, on its own or inside other base64 text. Raises LabBroken."""
    result = machine.run(
        f"grep --recursive --text --files-with-matches --fixed-strings --file=- {directory}",
        why=message("look for the unlock key"),
        check=False,
        stdin="".join(f"{text}\n" for text in key_encodings(unlock_key)),
    )
    if result.exit_status > 1:  # grep(1): an error
        problem = message(
            "{machine} cannot search {directory}: {words}", machine=machine, directory=directory, words=result.stderr
        )
        raise LabBroken(problem)
    return tuple(result.stdout.splitlines())


def key_encodings(unlock_key: str) -> tuple[str, ...]:
    """Return the key's 32 bytes in base64 at all three alignments, to find it inside text such as PEM headers."""
    raw = b64decode(unlock_key.removeprefix(KEY_PREFIX) + "=")
    # Drop the characters at both ends that may also encode bits of the neighbouring bytes: the last four, and the first
    # 0, 2 or 3, depending on whether 0, 1 or 2 bytes precede the key in its 3-byte base64 group.
    encodings = [b64encode(bytes(preceding_bytes) + raw).decode() for preceding_bytes in (0, 1, 2)]
    return tuple(text[start:-4] for text, start in zip(encodings, (0, 2, 3), strict=True))
