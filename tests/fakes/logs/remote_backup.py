"""Serves a `BackupBuilder` through a fake machine's shell."""

import re
from collections.abc import Callable
from pathlib import PurePosixPath

from fakes.logs.backup_builder import NETWORK, SERVICE, BackupBuilder, encode_object
from fakes.logs.log_builder import LogBuilder, encode_message
from swarmdrill._internal.lab.machines.ssh import CommandResult

# A certificate lifetime in days that will not expire by the real clock.
NEVER_EXPIRES = 90_000


def shell_with_backup(written: BackupBuilder, directory: str = "/copy") -> Callable[[str], CommandResult]:
    """Return a shell stub that prints the first bytes of the backup's files in `directory`."""
    files = {PurePosixPath(directory, path): content for path, content in written.build_files().items()}

    def run(command: str) -> CommandResult:
        match = re.match(r"(?:test .* exit 0; )?cd (\S+) && for file in \*(\S*);.* --bytes=(\d+) ", command)
        assert match is not None, command
        folder, ending, size = PurePosixPath(match[1]), match[2].strip("'"), int(match[3])
        in_folder = {path: content for path, content in files.items() if path.parent == folder}
        lines = [
            LogBuilder.line(path.name, content[:size], whole=len(content))
            for path, content in in_folder.items()
            if path.name.endswith(ending)
        ]
        return CommandResult(0, "\n".join(lines), "", 0.0)

    return run


def sample_backup(*, locked: bool = False) -> BackupBuilder:
    """Return a backup with one service and the predefined network `host`."""
    written = BackupBuilder(days=NEVER_EXPIRES, locked=locked)
    written.change(SERVICE, encode_object("s1", "web", 4))
    written.change(NETWORK, encode_object("w1", "host", 5) + encode_message({4: encode_message({1: b"host"})}))
    return written
