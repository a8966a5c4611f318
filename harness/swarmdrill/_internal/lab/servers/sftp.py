"""Run an SSH server on the lab machine `host`, for backups through SFTP, scp or rsync."""

import shlex
from collections.abc import Sequence

from swarmdrill._internal.lab.servers import units
from swarmdrill._internal.lab.swarm.machine import Machine

# The machine's own SSH server has port 22 on every address, so connections are redirected to this port.
_LISTEN_PORT = 22022
_USER_KEY, _HOST_KEY = f"{units.DIRECTORY}/sftp-user", f"{units.DIRECTORY}/sftp-host"
# A container that mounts these two files of its node reaches this server, whichever host it asks for.
CONTAINER_KEY, CONTAINER_SSH = "/etc/ssh/swarmdrill/key", "/etc/ssh/swarmdrill/ssh"
IDENTITY = "/root/.ssh/swarmdrill-sftp"  # every machine has the same key there
_CONFIG = f"""HostKey {_HOST_KEY}
AuthorizedKeysFile {_USER_KEY}.pub
AuthenticationMethods publickey
PidFile none
Subsystem sftp internal-sftp
"""


def start(host: Machine, address: str, port: int, user: str, directories: Sequence[str]) -> None:
    """Start the server, with an account that owns its home and the `directories`. Raises LabBroken."""
    units.write(host, "sshd_config", f"{_CONFIG}ListenAddress {address}:{_LISTEN_PORT}\nAllowUsers {user}\n")
    redirect = f"-d {address} -p tcp --dport {port} -j DNAT --to-destination {address}:{_LISTEN_PORT}"
    setup_commands = [
        f"{{ id {user} || useradd --no-user-group {user}; }}",
        f"usermod --shell /bin/bash --password '*' {user}",
        f"cd / && install -d -o {user} ~{user} && cd ~{user} && install -d -o {user} -- . {shlex.join(directories)}",
        *(f"ssh-keygen -q -t ed25519 -N '' -f {key}" for key in (_USER_KEY, _HOST_KEY)),
        *(f"iptables -t nat -A {chain} {redirect}" for chain in ("PREROUTING", "OUTPUT")),
    ]
    host.run(" && ".join(setup_commands))
    # Probe with a real login, because OpenSSH penalises sources that connect without one.
    options = "-F none -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
    probe = f"ssh -n {options} -i {_USER_KEY} -p {port} {user}@{address} true"
    units.start(host, "sftp", ["/usr/sbin/sshd", "-D", "-e", "-f", f"{units.DIRECTORY}/sshd_config"], probe)


def configure_ssh_client(host: Machine, machine: Machine, name: str, port: int, user: str) -> None:
    """Let root on `machine` log in without a prompt to the server on `host`, under its host name `name`."""
    host_key = host.shell.quietly(f"cat {_HOST_KEY}.pub")
    units.write(machine, IDENTITY, host.shell.quietly(f"cat {_USER_KEY}"), mode="600")
    config = f"Host {name}\n  User {user}\n  Port {port}\n  IdentityFile {IDENTITY}\n"
    units.write(machine, "/etc/ssh/ssh_config.d/swarmdrill-sftp.conf", config)
    # duplicity has its own SSH client, which follows no Include. For ssh, the included files come first.
    machine.shell.quietly("cat >> /etc/ssh/ssh_config", config)
    machine.shell.quietly("cat >> /etc/ssh/ssh_known_hosts", f"{name},[{name}]:{port} {host_key}")
    # Of two values for one option, ssh uses the first.
    options = f"-o HostName={name} -p {port} -l {user} -i {CONTAINER_KEY} -o ProxyCommand=none -o LogLevel=ERROR"
    options += " -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null"
    units.write(machine, CONTAINER_SSH, f'#!/bin/sh\nexec /usr/bin/ssh -F /dev/null {options} "$@"\n', mode="755")
    machine.shell.quietly(f"cp {IDENTITY} {CONTAINER_KEY}")
