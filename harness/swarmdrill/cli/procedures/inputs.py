"""Validates a drill's inputs before `certify` or `upgrade` boots a lab, and records their digests."""

import sys
from collections.abc import Mapping
from hashlib import sha256
from pathlib import Path

from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings, variables
from swarmdrill.certify.certificate.document import DrilledFile, drilled_files, private_files
from swarmdrill.cli.procedures import words
from swarmdrill.drill.request.coded import coded_in, files_of, needs_of
from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import ReadDrill
from swarmdrill.drill.stacks import images
from swarmdrill.drill.stage.logins import require_passwords
from swarmdrill.machines import registry
from swarmdrill.machines.capabilities import lacking
from swarmdrill.procedures import loading


class InputDigests:
    """The digests of a drill's files when it starts. `signed` omits secrets and environment files."""

    def __init__(
        self,
        drill: ReadDrill,
        stacks: Mapping[str, ComposeFile],
        procedure: Mapping[str, Path],
        daemon_json: Path | None = None,
    ) -> None:
        self._sources = drill, stacks, procedure, daemon_json
        self.signed = tuple(drilled_files(drill, stacks, procedure))
        self._all = {*self.signed, *private_files(drill, stacks)}
        if daemon_json and daemon_json.is_file():  # it may have passwords
            self._all.add(DrilledFile(daemon_json.name, sha256(daemon_json.read_bytes()).hexdigest()))

    def require_unchanged(self) -> None:
        """Raise LabBroken if a file has changed, because a signature would cover content that was not tested."""
        if changed := sorted({each.name for each in self._all - InputDigests(*self._sources)._all}):
            raise LabBroken(
                said("{files:,} changed during the run, so nothing was signed. Run it again.", files=changed)
            )


def check_inputs(drill: ReadDrill, stacks: Mapping[str, ComposeFile], settings: Settings) -> InputDigests:
    """Pull the images and return the digests. Raises UsageProblem if a password, image or capability is missing."""
    require_passwords(drill, variables())
    procedure = procedure_files(drill, settings)
    pull_images(drill, stacks, settings)
    return InputDigests(drill, stacks, procedure, settings.daemon_json)


def procedure_files(drill: ReadDrill, settings: Settings) -> Mapping[str, Path]:
    """Load the Python procedure, if any, and return its files. Raises UsageProblem if it cannot run on this lab."""
    procedure = coded_in(drill, loading.named)
    if why := lacking(registry.asked_for(settings), needs_of(procedure)):
        raise drill.file.problem(("procedure",), said("this procedure needs {what}", what=why))
    return files_of(drill, procedure)


def pull_images(drill: ReadDrill, stacks: Mapping[str, ComposeFile], settings: Settings) -> None:
    """With `--registry`, pull each image once for all labs. A failure only warns if the nodes can pull too."""
    wanted = sorted({image for stack in stacks.values() for image in stack.adaptation.host_images})
    if not settings.registry or not wanted:
        return
    print(localized(said("Pulling {images:,}", images=wanted)), file=sys.stderr, flush=True)
    errors = images.pull(wanted, registry.asked_for(settings).host, drill.drill.logins, variables())
    lines = [said("This host cannot pull {image}: {why}", image=image, why=why) for image, why in errors.items()]
    if lines and drill.drill.lab.is_isolated:
        raise UsageProblem(said("{lines:lines}", lines=lines))
    words.warn(lines)
