"""Run the script `lab-firewall` in a container on the host's network, so that isolating a lab needs no sudo."""

import json
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.base.programs import CALL_TIMEOUT_SECONDS, ClientFailed
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, Destination
from swarmdrill._internal.lab.machines.plan import Plan

FIREWALL_SCRIPT = Path(__file__).with_name("lab-firewall")
# The script's text is passed in the container's environment, so that no file has to be mounted.
_RUN_SCRIPT = ("python3", "-Ic", "import os; exec(os.environ['PROGRAM'])")
_CAPABILITIES = ("--cap-drop=ALL", "--cap-add=NET_ADMIN", "--cap-add=NET_RAW")


def container_name(lab: str) -> str:
    return f"swarmdrill-{lab}-firewall"


def _variables(lab_config: Mapping[str, object]) -> tuple[str, str]:
    return f"--env=PROGRAM={FIREWALL_SCRIPT.read_text(encoding='utf-8')}", f"--env=LAB={json.dumps(lab_config)}"


def probe(host: Host, image: str) -> str:
    """Return why the host cannot have the firewall's rules; empty if it can. Raises LabBroken after a timeout."""
    options = ("--rm", "--pull=never", "--network=none", *_CAPABILITIES, *_variables({"bridge": "lo", "allow": []}))
    result = host.run(host.docker_command("run", *options, image, *_RUN_SCRIPT, "probe"), timeout=CALL_TIMEOUT_SECONDS)
    if result.exit_status is None:
        raise ClientFailed("docker run", message("no answer within {seconds:.0f} s", seconds=CALL_TIMEOUT_SECONDS))
    return "" if result.ok else result.stderr.strip().partition("\n")[0] or f"exit {result.exit_status}"


def start(host: Host, plan: Plan, labels: Sequence[str], allowed_destinations: Sequence[Destination]) -> None:
    """Start the firewall and wait until its rules are in place. Raises LabBroken.

    An earlier firewall of the lab is killed, which leaves its rules in force until the new ones replace them.
    """
    network_id = host.docker("network", "inspect", "--format={{.Id}}", plan.network)
    allow = [(destination.host, destination.port) for destination in allowed_destinations]
    variables = _variables({"bridge": f"br-{network_id[:12]}", "subnet": plan.subnet, "allow": allow})
    name = container_name(plan.id)
    options = ("--detach", f"--name={name}", "--network=host", *_CAPABILITIES, *labels, *variables)
    with suppress(ClientFailed):  # a new lab has none
        host.docker("rm", "--force", name)
    try:
        host.docker("run", *options, "--pull=never", plan.machine["image"], *_RUN_SCRIPT)
        host.docker("exec", name, *_RUN_SCRIPT, "install")
    except ClientFailed as error:
        raise LabBroken(quoted(error.stderr)) from None


def allow_foreign_addresses(host: Host, plan: Plan) -> None:
    """Let an isolated lab's nodes use any address among themselves, even one in another Docker network on this host."""
    host.docker("exec", container_name(plan.id), *_RUN_SCRIPT, "untrack")


def read_blocked_attempts(host: Host, plan: Plan) -> list[BlockedAttempt]:
    """Return the lab's blocked outbound traffic. Raises LabBroken if the firewall stopped or its rules changed."""
    try:
        lines = host.docker("exec", container_name(plan.id), *_RUN_SCRIPT, "report").splitlines()
    except ClientFailed as error:
        raise LabBroken(message("Cannot confirm that the lab stayed isolated: {why}", why=error.stderr)) from None
    times = defaultdict[tuple[str, str, str], list[float]](list)
    for source, protocol, target, *moment in map(str.split, lines):
        times[source, protocol, target] += map(float, moment)
    return [BlockedAttempt(*attempt, times=moments) for attempt, moments in times.items()]


def stop(host: Host, lab: str) -> None:
    """Remove the firewall. It deletes its rules only if the lab's network is already gone."""
    host.docker("stop", container_name(lab))
    host.docker("rm", "--force", container_name(lab))
