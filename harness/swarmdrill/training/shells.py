"""What a team types on the machines during a game day: in shells there, and behind `swarmdrill ssh --`."""

import shlex
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from swarmdrill.base.languages import LANGUAGES, localized, translated
from swarmdrill.base.messages import said
from swarmdrill.machines.lab import Lab

if TYPE_CHECKING:  # `swarmdrill ssh` would wait for the Docker client to be imported
    from swarmdrill.swarm.machine import Machine

HISTORY = "/var/log/gameday"
# What a shell does that somebody opens (bash(1), HISTTIMEFORMAT and PROMPT_COMMAND).
# PS0 writes a command down before it runs. It does so in a subshell, so the next prompt writes it again.
RECORDED = f"""
export HISTFILE={HISTORY} HISTTIMEFORMAT='%F %T ' PROMPT_COMMAND='history -a' PS0='$(history -a)'
"""
NOTICE = said("Game day in progress: your commands on this node are recorded for the debrief.")


@dataclass(frozen=True)
class Typed:
    """What somebody typed on a machine, and when, in seconds since the epoch."""

    at: float
    machine: str
    line: str


def record(lab: Lab, machine: "Machine") -> None:
    """Keep what is typed on the machine from now on, and tell whoever enters. Raises LabBroken."""
    why = said("enable command recording and its login notice")
    told = "".join(f"echo {shlex.quote(translated(NOTICE, language))}\n" for language in LANGUAGES)
    machine.run("cat > /etc/profile.d/gameday.sh", stdin=RECORDED + told, why=why)
    _sent(lab, machine.name).touch(0o600)


def sending(lab: Lab, machine: str, command: str) -> None:
    """Keep a command that is given to ssh, and so is in no shell's history. Does nothing outside a game day."""
    if command and _sent(lab, machine).exists():
        print(localized(NOTICE), file=sys.stderr, flush=True)
        with _sent(lab, machine).open("a", encoding="utf-8", errors="backslashreplace") as history:
            history.write(f"#{time.time():.0f}\n{command}\n")


def _sent(lab: Lab, machine: str) -> Path:
    return lab.directory / f"history-{machine}"


def typed_on(lab: Lab, machine: "Machine") -> Sequence[Typed]:
    """All that was kept of a machine. Raises LabBroken."""
    history = machine.shell.quietly(f"cat {HISTORY} 2>/dev/null || true")
    return typed_in(machine.name, _sent(lab, machine.name).read_text(encoding="utf-8") + history)


def typed_in(machine: str, history: str) -> Sequence[Typed]:
    """The lines of a history with times: `#1766318700`, and then what was typed (bash(1), HISTORY)."""
    found, at = [], 0.0
    for line in history.splitlines():
        if line.startswith("#") and line[1:].isdigit():
            at = float(line[1:])
        elif line.strip():
            found.append(Typed(at, machine, line.strip()))
    return list(dict.fromkeys(found))
