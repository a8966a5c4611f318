"""Read, renew and rotate a swarm's node certificates and its root CA."""

from datetime import timedelta

from swarmdrill._internal.backup.inspector.identity import CERTIFICATE_FILE, ROOT_CA_FILE, Identity, read_identity
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import Reply

NANOSECONDS_PER_SECOND = 1e9
RENEWAL_SECONDS = 60


def read_certificate(machine: Machine) -> Identity:
    """Read the node's identity from the certificate in its state directory. The certificate is not secret."""
    why = message("read the node's certificate")
    return read_identity(machine.run(f"cat {machine.swarm_dir()}/{CERTIFICATE_FILE}", why=why).stdout.encode())


def root_ca_digest(machine: Machine) -> str:
    why = message("read the digest of the root CA")
    return machine.run(f"sha256sum < {machine.swarm_dir()}/{ROOT_CA_FILE}", why=why).stdout.split()[0]


def wait_renewed(cluster: Cluster, machine: Machine, previous: Identity) -> Message:
    """Wait until the node has a certificate that expires later than `previous`, and describe its expiry.

    Raises ConditionNotMet after 60 s, or longer on a slow host.
    """

    def poll_renewed() -> Answer[Message]:
        expiry = read_certificate(machine).valid_until
        summary = message("its certificate is valid until {day}", day=f"{expiry:%Y-%m-%d}")
        return done_if(summary, holds=expiry > previous.valid_until)

    what = message("{machine} has a new certificate", machine=machine)
    return cluster.wait(what, poll_renewed, seconds=RENEWAL_SECONDS)


def read_cert_lifetime(machine: Machine) -> timedelta:
    spec = listing.cluster_info(machine.engine, why=message("read the lifetime of certificates"))["Spec"]
    return timedelta(seconds=spec["CAConfig"]["NodeCertExpiry"] / NANOSECONDS_PER_SECOND)


def set_cert_lifetime(machine: Machine, lifetime: timedelta) -> Reply:
    """Set the lifetime of future certificates, rounded to whole minutes, with `docker swarm update --cert-expiry`."""
    minutes = round(lifetime.total_seconds() / 60)
    duration = f"{minutes // 60}h" if minutes % 60 == 0 else f"{minutes}m"
    return machine.engine.typed(f"swarm update --cert-expiry {duration}")


def rotate_root_ca(machine: Machine) -> None:
    """Run `docker swarm ca --rotate`, which returns once every node has a new certificate. Raises EngineRefused."""
    machine.engine.typed("swarm ca --rotate --quiet", why=message("rotate the root CA"), timeout=180).or_raise()
