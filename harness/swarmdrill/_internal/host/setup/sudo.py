"""Get root's rights for setup's changes to the system, after telling the user what they are."""

import grp
import os
import pwd
import shlex
import sys
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from threading import Event

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.host import tools
from swarmdrill._internal.host.setup import steps

_password_accepted = Event()


@dataclass(frozen=True)
class RootChange:
    """A change to the system, and the commands that make it when root runs them; none if only setup can."""

    description: Message
    commands: Sequence[Sequence[str]]

    def apply(self, sudo_prefix: Sequence[str], timeout: float = programs.CALL_TIMEOUT_SECONDS) -> None:
        """Run the commands as one step, each for at most `timeout` seconds. Raises StepFailed."""
        with steps.step("{text}", text=self.description):
            for command in self.commands:
                steps.run([*sudo_prefix, *command], timeout=timeout)


def user_name() -> str:
    """Return this user's name, or their id if they have no account, as in some containers."""
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:
        return str(os.geteuid())


def has_group(group: str) -> bool:
    """Whether this process has the group's rights."""
    try:
        return grp.getgrnam(group).gr_gid in (os.getegid(), *os.getgroups())
    except KeyError:
        return False


def join_group(group: str) -> RootChange:
    user = user_name()
    description = message("add {user} to the {group} group, which grants root-level access", user=user, group=group)
    return RootChange(description, [("usermod", "-aG", group, user)])


def command_line(changes: Iterable[RootChange]) -> str:
    """Return one shell command that makes all the changes with sudo."""
    return " && ".join(shlex.join(("sudo", *command)) for change in changes for command in change.commands)


def announce(changes: Iterable[RootChange]) -> None:
    print(localized(message("Setup needs root to:")))
    for change in changes:
        print(f"  - {localized(change.description)}", flush=True)


def ask_for_password() -> bool:
    """Let sudo ask for the password if there is a terminal, and return whether it was accepted."""
    if not has_terminal() or tools.find_program("sudo") is None:
        return False
    if programs.run_in_foreground(["sudo", "true"]) == 0:
        _password_accepted.set()
    return _password_accepted.is_set()


def has_terminal() -> bool:
    return sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty()


def prefix() -> tuple[str, ...] | None:
    """Return the words that run a command through sudo, or None if sudo is missing or refuses."""
    if _password_accepted.is_set():
        return ("sudo",)  # it may ask again: a slow download can outlast its memory of the password
    if tools.find_program("sudo") is None:
        return None
    return ("sudo", "-n") if programs.run(["sudo", "-n", "true"], timeout=programs.CALL_TIMEOUT_SECONDS).ok else None
