"""List, read, copy, move and remove files on a lab machine. A command that fails raises CommandFailed."""

import gzip
import shlex
import time
from base64 import b64decode
from collections.abc import Callable

from swarmdrill._internal.backup.manifest import File, Manifest
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.lab.swarm.machine import Machine

# The size of the first read. A WAL segment is preallocated with 64 MB, of which a lab uses some tens of kB.
FIRST_READ_BYTES = 512 * 1024


def read_manifest(machine: Machine, directory: str) -> Manifest:
    """Return the size, digest and mode of every file below `directory`, by relative path.

    Raises CommandFailed if the directory is missing, and LabBroken if files appear or vanish meanwhile.
    """
    with trace.polling():
        lines = machine.run(
            f"cd {directory} && find . -type f -printf '%P\\t%s\\t%m\\n' && echo && "
            "find . -type f -exec digest-files {} +",
            why=message("record the manifest of the copy"),
        ).stdout.splitlines()
    # The output has a line of metadata per file, an empty line, and a line "DIGEST  ./PATH" per file.
    separator = lines.index("")
    digests = {}  # by relative path
    for line in lines[separator + 1 :]:
        digest, _, path = line.partition("  ./")
        digests[path] = digest
    files = {}
    for line in lines[:separator]:
        path, size, mode = line.rsplit("\t", 2)
        if path not in digests:
            problem = message(
                "{machine}: {directory}/{path} vanished while it was listed",
                machine=machine,
                directory=directory,
                path=path,
            )
            raise LabBroken(problem)
        files[path] = File(int(size), digests[path], mode)
    if appeared := sorted(digests.keys() - files.keys()):
        problem = message(
            "{machine}: {directory}/{appeared} appeared while it was listed",
            machine=machine,
            directory=directory,
            appeared=appeared[0],
        )
        raise LabBroken(problem)
    return files


def copy(machine: Machine, source: str, target: str) -> None:
    """Copy a file or directory with its modes, owners and times. Raises CommandFailed."""
    machine.run(f"cp -a {shlex.quote(source)} {shlex.quote(target)}")


def move(machine: Machine, source: str, target: str) -> None:
    machine.run(f"mv {shlex.quote(source)} {shlex.quote(target)}")


def remove(machine: Machine, path: str) -> None:
    """Remove a file or directory if it exists. Raises CommandFailed."""
    machine.run(f"rm -rf {shlex.quote(path)}")


def make_directory(machine: Machine, path: str, *, why: Message = NO_MESSAGE) -> None:
    """Create a directory and its parents if they are missing. Raises CommandFailed."""
    machine.run(f"mkdir -p {shlex.quote(path)}", why=why)


def read_file_prefixes(
    machine: Machine,
    directory: str,
    suffix: str,
    is_enough: Callable[[bytes], bool] = lambda _beginning: False,
    *,
    required: bool = True,
    why: Message = NO_MESSAGE,
) -> dict[str, bytes]:
    """Return the beginning of each file in `directory` whose name ends in `suffix`, by file name.

    More is read until `is_enough` accepts the bytes or the file ends. The contents stay out of the trace. Raises
    CommandFailed if there is no such file and one is `required`.
    """
    size = FIRST_READ_BYTES
    while True:
        prefixes = _read_prefixes(machine, directory, suffix, size, required, why)
        if all(is_whole or is_enough(content) for content, is_whole in prefixes.values()):
            return {name: content for name, (content, _) in prefixes.items()}
        size *= 8


def _read_prefixes(
    machine: Machine, directory: str, suffix: str, size_bytes: int, required: bool, why: Message
) -> dict[str, tuple[bytes, bool]]:
    """Return each file's first `size_bytes` bytes and whether that is the whole file, by name."""
    skip_if_absent = "" if required else f"test -d {shlex.quote(directory)} || exit 0; "
    on_no_match = "exit" if required else "continue"
    command = (
        f"{skip_if_absent}cd {shlex.quote(directory)} && for file in *{shlex.quote(suffix)}; do "
        f'test -e "$file" || {on_no_match}; '
        'whole=$(stat --format=%s "$file") || exit; '
        f'echo "$file $whole $(head --bytes={size_bytes} "$file" | gzip --fast | base64 --wrap=0)"; done'
    )
    started = time.monotonic()
    output = machine.shell.quietly(command)
    summary = f"{len(output)} characters, not shown"
    duration = time.monotonic() - started
    with trace.polling():  # trace the command without its output, as routine polling
        trace.emit_command_finished(
            machine.name, command, exit_status=0, stdout=summary, stderr="", duration=duration, why=why
        )
    prefixes = {}
    for line in output.splitlines():
        name, file_size, encoded_content = line.split(" ")
        is_whole = int(file_size) <= size_bytes
        prefixes[name] = (gzip.decompress(b64decode(encoded_content)), is_whole)
    return prefixes
