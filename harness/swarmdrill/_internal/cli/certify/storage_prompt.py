"""Ask before a lab boots that can write to a file server."""

import sys
import termios
from collections.abc import Collection, Mapping

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.file_servers import RemoteVolume, find_exposed_volumes


def confirm_test_storage(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], confirmed: Collection[RemoteVolume] = ()
) -> list[RemoteVolume]:
    """Return the remote volumes that the lab can write to. Raises UsageProblem if the user does not accept them.

    Without a terminal, and in CI, the preflight's warning is all. `--quiet` discards stdout, so this uses stderr.
    """
    volumes = find_exposed_volumes(drill.spec.lab, stacks)
    servers = sorted({each.server for each in volumes if each not in confirmed})
    if servers and sys.stdin and sys.stdin.isatty() and sys.stderr.isatty() and not process_environment().get("CI"):
        termios.tcflush(sys.stdin, termios.TCIFLUSH)
        question = message("May the lab overwrite these volumes on {servers:,}? [y/N]", servers=servers)
        print(localized(question), end=" ", file=sys.stderr, flush=True)
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise UsageProblem(message("Cancelled before the lab could write to {servers:,}.", servers=servers))
    return volumes
