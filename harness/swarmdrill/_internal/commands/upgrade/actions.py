"""Record what the lab does to the nodes in an operator's place, so that a report can show it."""

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.lab.swarm.machine import Machine


@dataclass
class ActionLog:
    lines_by_machine: dict[str, list[str]] = field(default_factory=dict)
    repairs: list[Message] = field(default_factory=list)  # what was needed besides those commands

    def add_commands(self, machines: Iterable[Machine], *lines: str) -> None:
        """Add commands that have run on these machines. One that a machine has run already is listed once."""
        for machine in machines:
            earlier = self.lines_by_machine.setdefault(machine.name, [])
            earlier += [line for line in lines if line not in earlier]

    def list_scripts(self) -> dict[str, list[str]]:
        """Return each distinct sequence of commands, with the machines that ran it."""
        machines_by_script = defaultdict(list)
        for machine, lines in sorted(self.lines_by_machine.items()):
            machines_by_script["\n".join(lines)].append(machine)
        return dict(machines_by_script)
