"""Word the command that accepts the sizes which a run of `verify --drill` has reported."""

import shlex
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.cli.verify.flags import VerifyOptions

COMMAND_VARIABLE = "SWARMDRILL_COMMAND"  # the path of a script that runs `verify` and passes its arguments on


def describe_accept_command(names: Sequence[str], options: VerifyOptions) -> Message:
    """Return a sentence that ends with the command, so that it can be pasted from a mail."""
    accepting = [f"--accept-size={name}" for name in dict.fromkeys([*options.accept_size, *names])]
    if script := process_environment().get(COMMAND_VARIABLE):
        command = shlex.join([script, *accepting])
    else:
        words = [*options.command_line]
        end = words.index("--") if "--" in words else len(words)
        words[end:end] = accepting[len(set(options.accept_size)) :]
        command = f"cd {shlex.quote(str(Path.cwd()))} && swarmdrill {shlex.join(words)}"
    return message("If the data is right, accept it: {command}", command=command)
