"""Provide what a challenge's scripts cannot create themselves: an expired certificate, and Docker packages."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from swarmdrill._internal.backup.inspector import identity
from swarmdrill._internal.backup.inspector.keys import DecryptionFailed, read_keys
from swarmdrill._internal.backup.inspector.replay import Replay, parse_snapshots
from swarmdrill._internal.backup.layout import SNAPSHOTS, SWARM_DIR
from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.swarm.files import make_directory, read_file_prefixes
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.raft_logs import read_raft_log

PACKAGES_DIR = "/root/packages"
COPY_TIMEOUT_SECONDS = 600
# How long ago the backdated certificate expired. It must be short: --force-new-cluster accepts an expired certificate
# only if the root CA was valid when it expired (swarmkit, ca.ValidateCertChain), and the root CA is valid only from
# five minutes before the swarm was created.
TIME_SINCE_EXPIRY = timedelta(minutes=1)


def make_expired_certificate(manager: Machine, machine: Machine) -> str:
    """Return a backdated copy of a machine's certificate, signed with the CA key from the manager's Raft log.

    Raises UsageProblem if the swarm is locked, and LabBroken if a file cannot be read.
    """
    keys = read_keys(manager.shell.quietly(f"cat {SWARM_DIR}/{identity.PRIVATE_KEY_FILE}").encode())
    why = message("read the cluster's state")
    files = read_file_prefixes(manager, f"{SWARM_DIR}/{SNAPSHOTS}", ".snap", required=False, why=why)
    snapshots, _ = parse_snapshots(files)
    try:
        ca_key = Replay(read_raft_log(manager), snapshots, keys).ca_key()
    except DecryptionFailed:
        raise UsageProblem(message("EXPIRED_CERTIFICATE is not available with autolock")) from None
    certificate = machine.shell.quietly(f"cat {SWARM_DIR}/{identity.CERTIFICATE_FILE}").encode()
    return backdate_certificate(certificate, ca_key, datetime.now(UTC) - TIME_SINCE_EXPIRY).decode()


def backdate_certificate(certificate: bytes, ca_key: bytes, expires_at: datetime) -> bytes:
    """Reissue a certificate with the same lifetime so that it expires at `expires_at`. Inputs and output are PEM."""
    original = x509.load_pem_x509_certificate(certificate)
    key = serialization.load_pem_private_key(ca_key, password=None)
    assert isinstance(key, ec.EllipticCurvePrivateKey)  # swarmkit, ca.RootKeyAlgo
    builder = (
        x509.CertificateBuilder(original.issuer, original.subject, original.public_key(), x509.random_serial_number())
        .not_valid_before(expires_at - identity.read_identity(certificate).lifetime)
        .not_valid_after(expires_at)
    )
    for extension in original.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    return builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


def download_packages(docker_version: str) -> Sequence[Path]:
    """Return a Docker version's packages, downloading them once. Raises UsageProblem if none exist, or LabBroken."""
    if files := packages.download_engine_packages(releases.find_release(docker_version)):
        return files
    raise UsageProblem(
        message("this challenge needs the Docker {version} packages, which apt cannot find", version=docker_version)
    )


def copy_packages(files: Sequence[Path], machine: Machine) -> None:
    """Copy packages into `PACKAGES_DIR` on a machine. Raises LabBroken."""
    make_directory(machine, PACKAGES_DIR)
    destination = f"{machine.name}:{PACKAGES_DIR}"
    command = ("scp", "-F", str(machine.remote.ssh_config), *map(str, files), destination)
    programs.check_output(*command, timeout=COPY_TIMEOUT_SECONDS)
