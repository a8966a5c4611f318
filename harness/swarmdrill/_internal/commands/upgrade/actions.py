"""Record what the lab does to the nodes in an operator's place, so that a report can show it."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.lab.swarm.machine import Machine


@dataclass
class ActionLog:
    machines_by_command: dict[str, set[str]] = field(default_factory=dict)  # in the order in which they first ran
    repairs: list[Message] = field(default_factory=list)  # what was needed besides those commands

    def add_commands(self, machines: Iterable[Machine], *commands: str) -> None:
        """Add commands that have run on these machines. One that a machine has run already is listed once."""
        names = [machine.name for machine in machines]
        for command in commands:
            self.machines_by_command.setdefault(command, set()).update(names)
