"""Validates a drill's inputs before `certify` or `upgrade` boots a lab, and records their digests."""

from collections.abc import Mapping
from pathlib import Path

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings, variables
from swarmdrill.certify.certificate.document import drilled_files, private_files
from swarmdrill.drill.request.coded import coded_in, files_of, needs_of
from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import ReadDrill
from swarmdrill.drill.stage.logins import require_passwords
from swarmdrill.machines import registry
from swarmdrill.machines.capabilities import lacking
from swarmdrill.procedures import loading


class InputDigests:
    """The digests of a drill's files when it starts. `signed` omits secrets and environment files."""

    def __init__(self, drill: ReadDrill, stacks: Mapping[str, ComposeFile], procedure: Mapping[str, Path]) -> None:
        self._sources = drill, stacks, procedure
        self.signed = tuple(drilled_files(drill, stacks, procedure))
        self._all = {*self.signed, *private_files(drill, stacks)}

    def require_unchanged(self) -> None:
        """Raise LabBroken if a file has changed, because a signature would cover content that was not tested."""
        if changed := sorted({each.name for each in self._all - InputDigests(*self._sources)._all}):
            raise LabBroken(
                said("{files:,} changed during the run, so nothing was signed. Run it again.", files=changed)
            )


def check_inputs(drill: ReadDrill, stacks: Mapping[str, ComposeFile], settings: Settings) -> InputDigests:
    """Return the digests. Raises UsageProblem if a password is missing or the procedure cannot run on this lab."""
    require_passwords(drill, variables())
    procedure = coded_in(drill, loading.named)
    if why := lacking(registry.asked_for(settings), needs_of(procedure)):
        raise drill.file.problem(("procedure",), said("it needs {what}", what=why))
    return InputDigests(drill, stacks, files_of(drill, procedure))
