"""Validate a drill's inputs before `certify` or `upgrade` boots a lab, and record their digests."""

import os
from collections.abc import Mapping
from hashlib import file_digest, sha256
from itertools import filterfalse
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.commands.certify.certificate.document import DrilledFile
from swarmdrill._internal.execution.logins import require_passwords
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.capabilities import describe_missing_capabilities
from swarmdrill._internal.procedures import loading
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.private_inputs import has_secret, read_without_secrets, select_private
from swarmdrill._internal.request.python_procedure import (
    load_python_procedure,
    procedure_source_files,
    required_capabilities,
)
from swarmdrill._internal.request.stacks import images


class InputDigests:
    """Records the digests of a drill's input files before the run, to detect a change during it.

    `signed_digests` go into the certificate. They omit each file that may hold a password, which a digest could reveal.
    """

    def __init__(
        self,
        drill: LoadedDrill,
        stacks: Mapping[str, ComposeFile],
        procedure: Mapping[str, Path],
        daemon_json: Path | None = None,
    ) -> None:
        self._drill, self._stacks = drill, stacks
        self._other_files = {name: file.resolve() for name, file in procedure.items()}
        files = _name_input_files(drill, stacks) | self._other_files
        self._digests = {name: _digest(file) for name, file in files.items()}
        private = select_private(files.values(), drill, stacks)
        self._public_files = {name: file for name, file in files.items() if file not in private}
        self.signed_digests = tuple(
            DrilledFile(name, self._digests[name]) for name, file in self._public_files.items() if not has_secret(file)
        )
        if daemon_json and daemon_json.is_file():  # its digest is not signed, because it may have passwords
            self._other_files[daemon_json.name] = daemon_json
            self._digests[daemon_json.name] = _digest(daemon_json)

    def list_comparable_digests(self) -> list[str]:
        """Return the signed digests, and for a script or stack that spells out a password, that of its other lines."""
        digests = {file.name: file.sha256 for file in self.signed_digests}
        for name, file in self._public_files.items():
            if name not in digests:
                digests[name] = sha256(read_without_secrets(file).encode(errors="replace")).hexdigest()
        return sorted(digests.values())

    def list_changed(self) -> list[str]:
        files = _name_input_files(self._drill, self._stacks) | self._other_files
        changed = []
        for name, digest in self._digests.items():
            if name not in files or not files[name].is_file() or _digest(files[name]) != digest:
                changed.append(name)
        return sorted(changed)

    def require_unchanged(self) -> None:
        """Raise LabBroken if a file has changed, because a signature would cover content that was not tested."""
        if changed := self.list_changed():
            problem = message("{files:,} changed during the run, so nothing was signed. Run it again.", files=changed)
            raise LabBroken(problem)


def _name_input_files(drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> dict[str, Path]:
    """Return the drill file, what it carries or names, and the files of the stacks, by their relative paths."""
    carried = [file.path for file in drill.carried.values() if not file.stays_link]
    paths = [drill.file.path, *carried, *drill.image_archives, *drill.private_files()]
    for stack in stacks.values():
        paths += stack.referenced_files()
    directory = drill.directory.resolve()
    return {os.path.relpath(file, directory): file for file in map(Path.resolve, paths) if file.is_file()}


def _digest(file: Path) -> str:
    with file.open("rb") as stream:
        return file_digest(stream, "sha256").hexdigest()


def check_inputs(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], settings: Settings, *, is_quiet: bool = False
) -> InputDigests:
    """Pull the images and return the digests. Raises UsageProblem if a password, image or capability is missing."""
    require_passwords(drill, process_environment())
    procedure = procedure_files(drill, settings)
    pull_images(drill, stacks, settings, is_quiet=is_quiet)
    return InputDigests(drill, stacks, procedure, settings.daemon_json)


def procedure_files(drill: LoadedDrill, settings: Settings) -> Mapping[str, Path]:
    """Load the Python procedure, if any, and return its files. Raises UsageProblem if it cannot run on this lab."""
    procedure = load_python_procedure(drill, loading.load_procedure)
    if why := describe_missing_capabilities(registry.selected_provider(settings), required_capabilities(procedure)):
        raise drill.file.error_at(("procedure",), message("this procedure needs {what}", what=why))
    return procedure_source_files(drill, procedure)


def pull_images(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], settings: Settings, *, is_quiet: bool = False
) -> None:
    """With `--registry`, pull the images that the host lacks. A failure only warns if the nodes can pull too."""
    needed = {image for stack in stacks.values() for image in stack.adaptation.host_images}
    if not settings.registry or not needed:
        return
    host = registry.selected_provider(settings).host
    missing = sorted(filterfalse(images.ImageSources((), host).is_on_host, needed))
    if not missing:
        return
    if not is_quiet:
        print_to_stderr(message("Pulling {images:,}", images=missing))
    errors = images.pull(missing, host, drill.spec.logins, process_environment())
    lines = [message("This host cannot pull {image}: {why}", image=image, why=why) for image, why in errors.items()]
    if lines and drill.spec.lab.is_isolated:
        raise UsageProblem(message("{lines:lines}", lines=lines))
    output.print_warnings(lines)
