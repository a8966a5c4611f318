"""Give servers their production host names inside a lab: addresses, DNS and a trusted TLS certificate.

Here `host` is the lab machine that runs the servers, and `machine` is one that connects to them.
"""

from collections.abc import Iterable, Mapping

from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.servers import units
from swarmdrill._internal.lab.swarm.machine import Machine

CA_CERTIFICATE = f"{units.DIRECTORY}/ca.crt"
CERTIFICATE = f"{units.DIRECTORY}/tls.crt"
KEY = f"{units.DIRECTORY}/tls.key"
CA_BUNDLE = "/etc/ssl/certs/ca-certificates.crt"
_NEW_KEY = "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
# Go programs cache both files for five seconds. The loop is bounded, because a file's time may be in the future.
# If the times cannot be read, it waits for the whole period.
_WAIT_FOR_NAME_CACHE = (
    "for _ in $(seq 26); do "
    "recent=$(find -L /etc/hosts /etc/resolv.conf -newermt '5 seconds ago') && "
    '[ -z "$recent" ] && break; sleep 0.2; done'
)


def add_address(host: Machine, address: str) -> None:
    """Give a machine another address on the lab's network, so that several servers can use one port."""
    device = f"$(ip -oneline address show to {host.address} | awk '{{print $2}}')"
    host.run(f"ip address replace {address}/32 dev {device}")


def issue_certificate(host: Machine, names: Iterable[str], stem: str = "tls") -> None:
    """Write STEM.crt and STEM.key for the names and their subdomains. The first call creates the lab's authority."""
    alt_names = ",".join(f"DNS:{name},DNS:*.{name}" for name in names)
    units.write(host, "tls.ext", f"subjectAltName={alt_names}\nauthorityKeyIdentifier=keyid\n")
    host.run(
        f"cd {units.DIRECTORY} && {{ [ -e ca.crt ] || "
        f"{_NEW_KEY} -x509 -days 3650 -subj /CN=swarmdrill -addext keyUsage=keyCertSign -keyout ca.key -out ca.crt; }} "
        f"&& {_NEW_KEY} -subj /CN={stem} -keyout {stem}.key | "
        f"openssl x509 -req -days 3650 -CA ca.crt -CAkey ca.key -CAcreateserial -extfile tls.ext -out {stem}.crt"
    )


def configure_name_and_trust(host: Machine, machine: Machine, addresses: Mapping[str, str]) -> None:
    """Add `addresses` (IP by host name) to /etc/hosts on `machine`, and make it trust the CA created on `host`."""
    hosts_lines = "".join(f"{address} {name}\n" for name, address in addresses.items())
    machine.shell.quietly("cat >> /etc/hosts", stdin=hosts_lines)
    # Also store the CA certificate as a file of its own, so that update-ca-certificates keeps it in the bundle.
    install_ca_command = f"tee /usr/local/share/ca-certificates/swarmdrill.crt >> {CA_BUNDLE}"
    machine.shell.quietly(install_ca_command, stdin=host.shell.quietly(f"cat {CA_CERTIFICATE}"))


def start_dns(lab: Lab, host: Machine, addresses: Mapping[str, str]) -> None:
    """Start a DNS server for the names and their subdomains, because containers do not see their node's /etc/hosts."""
    units.install(lab, host, "dnsmasq-base")
    # With --no-resolv, other names are refused, so resolvers go on to their next server.
    command = ["dnsmasq", "--keep-in-foreground", "--no-resolv", "--no-hosts", "--bind-interfaces"]
    command += [f"--listen-address={host.address}"]
    for name, address in addresses.items():
        command += [f"--address=/{name}/{address}", f"--local=/{name}/"]
    use_dns(host, machine=host)
    units.start(host, "dns", command, probe=f"getent --service=dns ahostsv4 {next(iter(addresses))}")


def use_dns(host: Machine, machine: Machine) -> None:
    """Make `host` the first name server of `machine`."""
    first_line = f"nameserver {host.address}"
    lines = machine.shell.quietly("cat /etc/resolv.conf").splitlines()
    unique_lines = dict.fromkeys([first_line, *lines])
    machine.shell.quietly("cat > /etc/resolv.conf", stdin="\n".join(unique_lines) + "\n")


def wait_until_engine_sees_names(node: Machine) -> None:
    """Wait until the engine's copies of /etc/hosts and /etc/resolv.conf have expired, if the files have just changed.

    Until then, `docker push` or `docker swarm join` can fail on a name that every other program resolves.
    """
    node.shell.quietly(_WAIT_FOR_NAME_CACHE)
