"""Run the script `lab-firewall` in a container on the host's network, so that isolating a lab needs no sudo."""

import json
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, Destination
from swarmdrill._internal.lab.machines.plan import Plan

FIREWALL_SCRIPT = Path(__file__).with_name("lab-firewall")
# The script's text is passed in the container's environment, so that no file has to be mounted.
_RUN_SCRIPT = ("python3", "-Ic", "import os; exec(os.environ['PROGRAM'])")
_PRIVILEGES = ("--network=host", "--cap-drop=ALL", "--cap-add=NET_ADMIN", "--cap-add=NET_RAW")


def container_name(lab: str) -> str:
    return f"swarmdrill-{lab}-firewall"


def start(host: Host, plan: Plan, labels: Sequence[str], allowed_destinations: Sequence[Destination]) -> None:
    """Start the firewall and wait until its rules are in place. Raises LabBroken."""
    network_id = host.docker("network", "inspect", "--format={{.Id}}", plan.network)
    allow = [(each.host, each.port) for each in allowed_destinations]
    lab_config = {"bridge": f"br-{network_id[:12]}", "subnet": plan.subnet, "allow": allow}
    name = container_name(plan.id)
    variables = (f"--env=PROGRAM={FIREWALL_SCRIPT.read_text(encoding='utf-8')}", f"--env=LAB={json.dumps(lab_config)}")
    options = ("--detach", f"--name={name}", *_PRIVILEGES, *labels, *variables)
    try:
        host.docker("run", *options, "--pull=never", plan.machine["image"], *_RUN_SCRIPT)
        host.docker("exec", name, *_RUN_SCRIPT, "install")
    except ClientFailed as error:
        raise LabBroken(message("Cannot isolate the lab's network: {why}", why=error.stderr)) from None


def allow_foreign_addresses(host: Host, plan: Plan) -> None:
    """Let an isolated lab's nodes use any address among themselves, even one in another Docker network on this host."""
    host.docker("exec", container_name(plan.id), *_RUN_SCRIPT, "untrack")


def read_blocked_attempts(host: Host, plan: Plan) -> list[BlockedAttempt]:
    """Return the lab's blocked outbound traffic. Raises LabBroken if the firewall stopped or its rules changed."""
    try:
        lines = host.docker("exec", container_name(plan.id), *_RUN_SCRIPT, "report").splitlines()
    except ClientFailed as error:
        raise LabBroken(message("Cannot confirm that the lab stayed isolated: {why}", why=error.stderr)) from None
    return [BlockedAttempt(*line.split()) for line in lines]


def stop(host: Host, lab: str) -> None:
    """Remove the firewall. It deletes its rules only if the lab's network is already gone."""
    host.docker("stop", container_name(lab))
    host.docker("rm", "--force", container_name(lab))
