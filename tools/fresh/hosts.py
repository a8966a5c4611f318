"""Hosts for a drill from another one: fresh machines, each with an sshd and an engine, on a network of their own."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace

from fresh.clients import Configuration
from fresh.machine import LABEL, ROOT, Account, Machine, machines
from fresh.steps import ACTIVATE, INSTALL, LEFT, Step
from swarmdrill.host.host import this_host

SLOW, PULLED_OUT, FULL = HOSTS = ("alpha", "beta", "gamma")
# Of a processor.
SLOW_CPUS = 0.5
SSHD = (
    "apt-get update --quiet && apt-get install --yes --quiet --no-install-recommends openssh-server python3-venv && "
    "mkdir -p /run/sshd && /usr/sbin/sshd"
)
KEY, KNOWN, LISTED = "/root/.ssh/id_ed25519", "/root/.ssh/known_hosts", "/root/hosts.toml"
HOST_KEY = "/etc/ssh/ssh_host_ed25519_key.pub"

_SSH = "apt-get install --yes --quiet --no-install-recommends openssh-client"
# Short ones on three machines. Each host has several, so that one can go in the middle.
SCENARIOS = (
    "certificate-lifetime",
    "force-at-another-address",
    "force-with-another-port",
    "force-with-autolock",
    "leader-is-demoted",
    "live-restore-in-a-swarm",
    "manager-loses-its-certificate",
    "remove-and-rejoin",
    "root-rotation-invalidates-tokens",
)
_DRILL = " ".join(("swarmdrill drill", f"--hosts={LISTED}", *(f"--scenario={name}" for name in SCENARIOS)))
# The worker's reports are on a file system of their own there. Of a container, the end of process 1 is a cut of power.
_MOUNT = "mkdir -p swarmdrill-host/reports && mount -t tmpfs -o size=200m tmpfs swarmdrill-host/reports"
_FILL = "cat /dev/zero > swarmdrill-host/reports/full"
_TROUBLE = f"""\
rm -f ended drill.txt; ssh root@{FULL} '{_MOUNT}'
{{ {_DRILL}; echo $? > ended; }} > drill.txt 2>&1 &
until [ -e ended ] || {{ grep -q '@{PULLED_OUT}' drill.txt && grep -q '@{FULL}' drill.txt; }}; do sleep 1; done
ssh root@{FULL} '{_FILL}'; ssh root@{PULLED_OUT} 'kill 1'
wait; cat drill.txt; [ "$(cat ended)" = 0 ] &&
    grep -q 'host {PULLED_OUT} is gone' drill.txt && grep -q 'host {FULL} can drill no more' drill.txt"""
_IMAGES = "; ".join(f"ssh root@{name} docker images -q" for name in HOSTS)
_ONE_IMAGE = f"{{ {_IMAGES}; }} | uniq -c | grep '^ *{len(HOSTS)} '"
_LEFT = " && ".join(f"ssh root@{name} '{LEFT.split()[0]} -' < {LEFT.split()[1]}" for name in (SLOW, FULL))

# The controller has no engine.
PHASES: tuple[Mapping[Account, tuple[Step, ...]], ...] = (
    {
        ROOT: (
            Step(ROOT, "pip install ./swarmdrill-*.whl", f"chmod 600 {KEY} && {INSTALL} && {_SSH}"),
            Step(ROOT, "swarmdrill hosts setup", f"{ACTIVATE} && swarmdrill hosts setup --hosts={LISTED}", 1800),
            Step(ROOT, "one host has built the image of all", _ONE_IMAGE),
            Step(ROOT, "the same again", f"{ACTIVATE} && swarmdrill hosts setup --hosts={LISTED}", 60),
            Step(ROOT, "swarmdrill hosts doctor", f"{ACTIVATE} && swarmdrill hosts doctor --hosts={LISTED}"),
            Step(
                ROOT,
                "swarmdrill drill, while one host is slow, one is pulled out, and the disk of one is full",
                f'{ACTIVATE} && {{ {_TROUBLE}; }} && cd "$OLDPWD" && python3 .ci/count "$HOME/Übung 2/reports/junit"',
                1800,
            ),
            Step(
                ROOT,
                "swarmdrill hosts clean leaves nothing",
                f"ssh root@{FULL} umount swarmdrill-host/reports && {ACTIVATE} && "
                f'swarmdrill hosts clean --host=root@{SLOW} --host=root@{FULL} && cd "$OLDPWD" && {_LEFT}',
            ),
        )
    },
)


@contextmanager
def started(image: str, configuration: Configuration) -> Iterator[Configuration]:
    """Start the hosts, and yield what a machine gets that may use them by ssh; they are removed at the end.

    Raises LabBroken when this host's engine cannot start them, or one cannot be made ready.
    """
    with running(image, configuration) as (there, made):
        this_host().docker("update", f"--cpus={SLOW_CPUS}", made[SLOW].id)
        yield there


@contextmanager
def running(
    image: str, configuration: Configuration, names: Sequence[str] = HOSTS
) -> Iterator[tuple[Configuration, Mapping[str, Machine]]]:
    """As `started`, with the hosts themselves, and none is slow."""
    network = this_host().docker("network", "create", "--label", LABEL, LABEL.replace("=", "-"))
    try:
        there = replace(configuration, network=network)
        with machines(image, there, names) as made, ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(_open, made.values()))
            yield replace(there, files=there.files | _access(made)), made
    finally:
        this_host().docker("network", "rm", network)


def _open(machine: Machine) -> None:
    """Let it be entered by ssh, where whoever enters has the same environment as here (pam_env(8))."""
    lines = "".join(f"{name}={shlex.quote(value)}\n" for name, value in machine.environment.items())
    machine.put({"/etc/environment": lines.encode()})
    machine.do(ROOT, SSHD)


def _access(made: Mapping[str, Machine]) -> dict[str, bytes]:
    """A new key that opens them, the keys by which they are known, and their list."""
    maker = next(iter(made.values()))
    maker.do(ROOT, f"ssh-keygen -q -t ed25519 -N '' -f {KEY}")
    public = maker.get(ROOT, f"{KEY}.pub")
    for machine in made.values():
        machine.put({"/root/.ssh/authorized_keys": public})
    known = b"".join(f"{name} ".encode() + machine.get(ROOT, HOST_KEY) for name, machine in made.items())
    listed = "".join(f'[hosts.{name}]\nssh = "root@{name}"\nclusters = 1\n' for name in made)
    return {KEY: maker.get(ROOT, KEY), KNOWN: known, LISTED: listed.encode()}
