"""Say what the lab lacks for a real backup's restore, without quoting anything that may come from the backup."""

from collections.abc import Sequence

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines.programs import find_package
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed, require_step_needs_met
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.shell.calls import read_step_code

_FOREIGN_ARGUMENTS = ("program", "target", "image", "bucket", "other")  # these come from an error or a log


def require_restore_needs_met(
    runs: Sequence[StepRun], declared: DeclaredData, roles: MachineRoles, concealer: Concealer, *, has_failed: bool
) -> None:
    """Raise UnmetStepNeed as `require_step_needs_met` does. Its text is public if the drill names what is lacking."""
    try:
        require_step_needs_met(runs, declared, roles, has_drill_failed=has_failed)
    except UnmetStepNeed as need:
        commands = "\n".join(run.step.run for run in runs)
        code = read_step_code(commands, list_carried_files(declared.drill))
        drill_text = "\n".join([code.text, *declared.drill.spec.variables.values()])
        lacks = need.message.args.get("lines")
        for lack in lacks if isinstance(lacks, tuple) else [need.message]:
            if isinstance(lack, Message):
                concealer.declare_public("restore", *_list_public_parts(lack, drill_text))
        raise


def _list_public_parts(lack: Message, drill_text: str) -> list[Message]:
    """Return the whole message, or of a server's refusal only the advice: a request may have a file's name."""
    advice = lack.args.get("advice")
    public = advice if "what" in lack.args and isinstance(advice, Message) else lack
    names = [str(public.args[key]).partition(":")[0] for key in _FOREIGN_ARGUMENTS if key in public.args]
    return [public] if all(name in drill_text or find_package(name) for name in names) else []
