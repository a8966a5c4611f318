"""Map the commands that a trainee may type to host commands. Trainee input is never used as a path."""

import re
from collections.abc import Mapping

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.parallel_ssh import GROUP_ROLES
from swarmdrill._internal.training import challenge_state, command_history, curriculum
from swarmdrill._internal.training.challenge import list_challenges
from swarmdrill._internal.training.classroom.roster import SWARMDRILL_COMMAND

_PASSED_UNCHANGED = re.compile(r"status|down|challenge( (--brief|list|hint|explain|solve|reset|check( [0-9]{1,3})?))?")
_GAME_DAY = re.compile(r"gameday( --(seed|minutes)[= ][0-9]{1,9})*")
# `ssh [MACHINE] [--] [COMMAND]`
_SSH = re.compile(r"ssh(?:\s+(?P<machine>\S+))?(?:\s+--(?=\s|$))?\s*(?P<command>[^\0]*)")


def strip_program_name(line: str) -> str:
    """Strip a leading `swarmdrill`, which a challenge's instructions and hints put before each command."""
    return re.sub(r"^swarmdrill(\s+|$)", "", line.strip())


def host_commands_for(line: str, lab: Lab, custom_challenges: Mapping[str, str]) -> list[tuple[str, ...]]:
    """Return the host commands to run, in order, for a trainee's input. Raises UsageProblem if it is not allowed.

    `custom_challenges` maps the names of the trainer's own challenges to their folders.
    """
    argv = line.split()
    match argv:
        case ["ssh", *_] if parsed := _SSH.fullmatch(line):
            return [_build_ssh_command(lab, parsed["machine"] or "manager1", parsed["command"])]
        case ["challenge", "start", name]:
            # A trainee's initial swarm belongs to no challenge, so `start` would refuse to replace it.
            cleanup = [(*SWARMDRILL_COMMAND, "down")] if lab.is_kept and not challenge_state.has_challenge(lab) else []
            return [*cleanup, (*SWARMDRILL_COMMAND, "challenge", "start", resolve_challenge(name, custom_challenges))]
        case _ if _PASSED_UNCHANGED.fullmatch(" ".join(argv)) or _GAME_DAY.fullmatch(" ".join(argv)):
            return [(*SWARMDRILL_COMMAND, *argv)]
    problem = message("unknown command: `help` lists the commands, and `ssh manager1` opens a shell on a node")
    raise UsageProblem(problem)


def resolve_challenge(name: str, custom_challenges: Mapping[str, str]) -> str:
    """Resolve a name or number to the argument for `challenge start`. Raises UsageProblem if the class lacks it."""
    if name not in custom_challenges:
        name = curriculum.resolve_number(name)
    if name not in (*custom_challenges, *list_challenges()):
        raise UsageProblem(message("this class has no challenge '{name}'; see `challenge list`", name=name))
    return custom_challenges.get(name, name)


def _build_ssh_command(lab: Lab, machine: str, command: str) -> tuple[str, ...]:
    if not lab.ssh_config.exists():
        raise UsageProblem(message("your lab is not up: `challenge start NAME` boots it"))
    if machine in GROUP_ROLES:  # a group of machines, such as `managers`
        return (*SWARMDRILL_COMMAND, "ssh", machine, *(["--", command] if command else []))
    machines = [node.name for node in lab.plan().nodes]
    if machine not in machines:
        problem = message("there is no machine '{machine}'; this lab has {names:,}", machine=machine, names=machines)
        raise UsageProblem(problem)
    command_history.record_ssh_command(lab, machine, command)
    # ssh runs on the host, where its escape key could open tunnels and an injected option could run a program.
    return ("ssh", "-F", str(lab.ssh_config), "-e", "none", "--", machine, *([command] if command else []))
