"""Put the volumes of a carried Compose file on the lab's shares, so that a restore can deploy that file."""

import shlex
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path, PurePosixPath

from swarmdrill._internal.execution.steps import PROCEDURE_DIRECTORY
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.stacks.resolved import KeyPath, section
from swarmdrill._internal.request.stacks.shares import SharePlan


def rewrite_carried_stacks(
    machines: Sequence[Machine], carried: Sequence[tuple[Path, str]], stacks: Mapping[str, ComposeFile], plan: SharePlan
) -> None:
    """Replace the machines' copies. `carried` pairs each path on this host with its name there. Raises LabBroken."""
    for file, text in render_shared_stacks(stacks, plan):
        original = file.resolve()
        for source, name in carried:
            if source.resolve() == original:
                path = PurePosixPath(PROCEDURE_DIRECTORY, name)
                for machine in machines:
                    machine.shell.quietly(f"cat > {shlex.quote(str(path))}", text)


def render_shared_stacks(stacks: Mapping[str, ComposeFile], plan: SharePlan) -> Iterator[tuple[Path, str]]:
    """Yield each Compose file that defines a volume on a share, and its text with only those definitions changed."""
    for name, stack in stacks.items():
        for source in stack.sources:
            changes: dict[KeyPath, object] = {}
            for volume in (each for each in plan.volumes if each.stack == name):
                definition = section(source.data, "volumes", volume.key)
                options = {key: each.replace("$", "$$") for key, each in volume.driver_opts.items()}
                if volume.key in section(source.data, "volumes") and not definition.get("external"):
                    changes["volumes", volume.key] = {**definition, "driver": "local", "driver_opts": options}
            if changes:
                yield source.path, source.render_with_changes(changes)
