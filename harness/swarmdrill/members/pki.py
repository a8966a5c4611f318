"""Certificates and the root CA of a swarm."""

from datetime import timedelta
from functools import partial

from swarmdrill.backup.inspector.identity import AUTHORITY, CERTIFICATE, Identity, read_identity
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import Answer, once
from swarmdrill.swarm import listing
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import Reply

NANOSECONDS = 1e9
RENEWED_SECONDS = 60


def certificate(machine: Machine) -> Identity:
    """The machine's identity from its certificate, which lies in its state directory and is not secret."""
    why = said("read the node's certificate")
    return read_identity(machine.run(f"cat {machine.swarm_dir()}/{CERTIFICATE}", why=why).stdout.encode())


def root_digest(machine: Machine) -> str:
    """SHA-256 of the root CA that came with the machine's certificate, in hex."""
    why = said("read the digest of the root CA")
    return machine.run(f"sha256sum < {machine.swarm_dir()}/{AUTHORITY}", why=why).stdout.split()[0]


def wait_renewed(cluster: Cluster, machine: Machine, former: Identity) -> Message:
    """Wait until the machine has a certificate that is valid for longer than its `former` one; return until when.

    Raises ConditionNotMet after 60 s (scaled).
    """
    return cluster.wait(
        said("{machine} has a new certificate", machine=machine),
        partial(_is_renewed, machine, former),
        seconds=RENEWED_SECONDS,
    )


def _is_renewed(machine: Machine, former: Identity) -> Answer[Message]:
    """The machine's certificate is valid for longer than its `former` one."""
    ends = certificate(machine).valid_until
    return once(said("its certificate is valid until {day}", day=f"{ends:%Y-%m-%d}"), holds=ends > former.valid_until)


def default_expiry(machine: Machine) -> timedelta:
    """For how long the swarm issues certificates, as a manager says."""
    spec = listing.cluster(machine.engine, why=said("read the lifetime of certificates"))["Spec"]
    return timedelta(seconds=spec["CAConfig"]["NodeCertExpiry"] / NANOSECONDS)


def set_expiry(machine: Machine, lifetime: timedelta) -> Reply:
    """`docker swarm update --cert-expiry`: for how long the swarm issues certificates from now on, in whole minutes."""
    hours, minutes = divmod(round(lifetime.total_seconds() / 60), 60)
    text = f"{hours}h" if not minutes else f"{60 * hours + minutes}m"
    return machine.engine.typed(f"swarm update --cert-expiry {text}")


def rotate_root(machine: Machine) -> None:
    """`docker swarm ca --rotate`; returns when every node has a certificate of the new root. Raises EngineRefused."""
    machine.engine.typed("swarm ca --rotate --quiet", why=said("rotate the root CA"), timeout=180).or_raise()
