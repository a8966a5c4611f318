"""Auto-lock: a manager that starts asks for the key before it opens its state. Also the keys of what is locked."""

from base64 import b64decode, b64encode
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet, once
from swarmdrill.members import quorum
from swarmdrill.observe.engine_state import swarm_state
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import LEADERLESS, Reply

LOCKED_SECONDS = 60
UNTOLD_SECONDS = 20
# Of the right form (SWMKEY-1- and 32 bytes in unpadded base64) and no swarm's.
PREFIX = "SWMKEY-1-"
WRONG_KEY = PREFIX + "A" * 43
# One question about each kind of thing that a manager manages, and one change.
MANAGEMENT = ("node ls", "service ls", "config ls", "swarm update --task-history-limit 5", "swarm unlock-key --quiet")


def switch(machine: Machine, *, on: bool) -> None:
    """`docker swarm update --autolock`, for the whole swarm. Raises EngineRefused."""
    machine.engine.typed(
        f"swarm update --autolock={'true' if on else 'false'}", why=said("change the autolock setting")
    ).or_raise()


def key(machine: Machine) -> str:
    """The key that unlocks managers now. Raises EngineRefused where the manager cannot tell."""
    return machine.engine.typed("swarm unlock-key --quiet", why=said("read the unlock key")).or_raise().strip()


def _ask_key(machine: Machine) -> Reply:
    return machine.engine.typed("swarm unlock-key --quiet", why=said("ask for the unlock key"))


def ask_key(machine: Machine) -> Reply:
    """What `docker swarm unlock-key` says once somebody leads, or the refusal where nobody does in 120 s (scaled)."""
    answers = _AnswersAboutKey(machine)
    with suppress(ConditionNotMet):
        machine.engine.wait(
            said("{machine} answers the request for the unlock key", machine=machine), answers, seconds=ELECTION_SECONDS
        )
    return answers.last


@dataclass
class _AnswersAboutKey:
    """The manager tells the key, or refuses for another reason than a missing leader; `last` is its latest reply."""

    machine: Machine
    last: Reply = field(init=False)

    def __call__(self) -> Answer[Reply]:
        self.last = _ask_key(self.machine)
        return NotYet(self.last.describe()) if self.last.refused(*LEADERLESS) else Done(self.last)


def wait_untold(cluster: Cluster, machine: Machine) -> Message:
    """Wait until a manager refuses to tell the key since it has no leader, and goes on refusing for 20 s (scaled).

    One refusal may be a slow answer. Returns what it said last. Raises ConditionNotMet where it tells the key.
    """
    quorum.wait_refused(cluster, machine, _ask_key)
    return cluster.stays(
        said("{machine} does not return the key", machine=machine),
        partial(_refuses_key, machine),
        seconds=UNTOLD_SECONDS,
    )


def _refuses_key(machine: Machine) -> Answer[Message]:
    """The manager refuses to tell the key because it has no leader."""
    reply = _ask_key(machine)
    return once(reply.describe(), holds=reply.refused(*LEADERLESS))


def ask_management(machine: Machine) -> tuple[Reply, ...]:
    """Ask a manager for what managers do: to list members, services and configs, to change the swarm, to tell its key.

    Changes nothing: the swarm's default is set again.
    """
    return tuple(
        machine.engine.typed(line, why=said("check that the node is an active manager")) for line in MANAGEMENT
    )


def rotate_key(machine: Machine) -> str:
    """Make a new key, and return it."""
    machine.engine.typed("swarm unlock-key --rotate --quiet", why=said("rotate the unlock key")).or_raise()
    return key(machine)


def unlock(machine: Machine, with_key: str) -> Reply:
    """`docker swarm unlock` on the machine with a key. It returns only once a manager leads."""
    return machine.engine.typed("swarm unlock", stdin=f"{with_key}\n", why=said("unlock"), timeout=ELECTION_SECONDS)


def reopen(cluster: Cluster, with_key: str, machines: Sequence[Machine]) -> None:
    """Unlock the managers among restarted `machines`, all at once. Raises EngineRefused when one refuses the key."""
    if managers := [machine for machine in machines if machine in cluster.managers]:
        wait_locked(cluster, managers)
        cluster.on_each(lambda machine: unlock(machine, with_key).or_raise(), managers)


def wait_locked(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Wait until the engines of `machines` say that their swarm is locked; return what they say.

    Raises ConditionNotMet with what they last said after 60 s (scaled).
    """
    return _wait_for_state(cluster, machines, "locked")


def wait_unlocked(cluster: Cluster, machines: Sequence[Machine]) -> Message:
    """Wait until the engines of `machines` say that they take part in their swarm; return what they say.

    Raises ConditionNotMet with what they last said after 60 s (scaled).
    """
    return _wait_for_state(cluster, machines, "active")


def _wait_for_state(cluster: Cluster, machines: Sequence[Machine], state: str) -> Message:
    what = said("{machines:,}: swarm {state}", machines=machines, state=state)
    cluster.wait(what, partial(swarms_are, cluster, machines, state), seconds=LOCKED_SECONDS)
    return what


def swarms_are(cluster: Cluster, machines: Sequence[Machine], state: str) -> Answer[Message]:
    """The engines of `machines` all say that their swarm is in that state."""
    states = cluster.on_each(lambda machine: swarm_state(machine.engine), machines)
    seen = in_turn(found.describe() for found in states.values())
    return once(seen, holds=all(found.state == state for found in states.values()))


def log_key(machine: Machine) -> str:
    """A digest of the key that a manager's log is encrypted with, as its state directory has it now.

    That key is in the headers of the node's own key (swarmkit manager/deks.go: `raft-dek`, and another one beside it
    while it is changed). In a swarm without auto-lock it is there as it is, so that the same key has the same digest;
    with auto-lock it is sealed, each time differently. Raises CommandFailed where there is none.
    """
    return machine.run(
        f"keys=$(grep '^raft-dek' {machine.swarm_dir()}/certificates/swarm-node.key) && echo \"$keys\" | sha256sum",
        why=said("read the digest of the log's encryption key"),
    ).stdout.split()[0]


def files_with_key(machine: Machine, directory: str, unlock_key: str) -> tuple[str, ...]:
    """The files below a directory of the machine that have an unlock key in them, as text or within other text.

    Raises LabBroken where they cannot be read.
    """
    found = machine.run(
        f"grep --recursive --text --files-with-matches --fixed-strings --file=- {directory}",
        why=said("look for the unlock key"),
        check=False,
        stdin="".join(f"{text}\n" for text in spellings(unlock_key)),
    )
    if found.exit_status > 1:  # grep(1): an error
        raise LabBroken(
            said(
                "{machine} cannot search {directory}: {words}", machine=machine, directory=directory, words=found.stderr
            )
        )
    return tuple(found.stdout.splitlines())


def spellings(unlock_key: str) -> tuple[str, ...]:
    """What base64 makes of an unlock key's 32 bytes, alone or behind others: one text for each place of three.

    So a key is found in what keeps it as text, such as the headers of a PEM file.
    """
    raw = b64decode(unlock_key.removeprefix(PREFIX) + "=")
    # The signs at both ends have bits of what is beside the key.
    return tuple(b64encode(bytes(before) + raw).decode()[first:-4] for before, first in ((0, 0), (1, 2), (2, 3)))
