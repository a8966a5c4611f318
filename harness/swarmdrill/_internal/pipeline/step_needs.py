"""Keep what the lab lacks from being blamed on a procedure: a terminal, an image, a program, a server or a login."""

import re
from collections.abc import Sequence

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.execution.error_lines import WARNING_WORD, is_harmless
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.server_refusals import read_server_refusals
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.pipeline.blocked_steps import describe_blocked_step, is_failed_notification
from swarmdrill._internal.pipeline.missing_programs import describe_missing_program
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.shell.calls import read_step_code
from swarmdrill._internal.request.stacks.images import canonical_image, is_lab_registry, registry_of

_NO_TERMINAL = re.compile(
    "the input device is not a TTY|cannot attach stdin to a TTY-enabled container|/dev/tty\\W+No such device"
)
_IMAGE_NOT_LOCAL = re.compile(r"Unable to find image '([^']+)' locally")  # also printed before a pull that works
_PULL_FAILED = re.compile(r'Error response from daemon: ((Get|Head) "?http|failed to resolve|pull access denied)')
_MAY_BE_REFUSAL = re.compile(
    r"(?i)denied|refused|auth|log ?in|password|key file|identity|negotiate|connect|certificate|x509|SSL|TLS|bucket"
    r"|implemented|support|not allowed|\b(40[1345]|501)\b|\b(up|down)load|unable to open (config|repo)"
)


class UnmetStepNeed(UsageProblem):
    """A step needs something that the drill file does not ask for. It would lack that in any other lab too."""


def require_step_needs_met(
    runs: Sequence[StepRun],
    declared: DeclaredData,
    roles: MachineRoles,
    *,
    has_drill_failed: bool = False,
) -> None:
    """Raise UnmetStepNeed if the first error of the first failed step is such a lack.

    A script may ignore the error. So once the drill has failed, the steps that exited 0 until then count too.
    """
    for run in runs:
        if run.step.allow_failure:
            continue
        if not run.succeeded:
            if lacks := _find_lacks(run, runs, declared, roles):
                raise UnmetStepNeed(lacks[0])
            return
        if has_drill_failed and run.result.error_lines and (lacks := _find_lacks(run, runs, declared, roles)):
            ignored = message("The step exited 0 despite that error. Make it stop on errors.")
            raise UnmetStepNeed(message("{lines:lines}", lines=[*lacks, ignored]))


def _find_lacks(run: StepRun, runs: Sequence[StepRun], declared: DeclaredData, roles: MachineRoles) -> list[Message]:
    """Return what explains a failed step's first error, or any error of a step that exited 0."""
    code = read_step_code(run.step.run, list_carried_files(declared.drill))
    routine = set[str]()  # the step has got past these before
    for other in runs:
        if other.succeeded and other.step == run.step and not run.succeeded:
            routine.update(other.result.error_lines)
    errors = []
    for line in run.result.error_lines:
        is_noise = WARNING_WORD.search(line) or is_harmless(line) or line in routine
        if not is_noise and not is_failed_notification(run, line, code):
            errors.append(line)
    lacks = []
    for number, error in enumerate(errors if run.succeeded else errors[:1] or [""]):
        if _PULL_FAILED.search(error) and any(map(_IMAGE_NOT_LOCAL.search, errors[:number])):
            continue  # the image decides, which the disaster may have destroyed
        lacks.append(
            _describe_missing_terminal(run, error)
            or _describe_missing_image(run, errors[number:], declared)
            or describe_missing_program(run, error, code, declared.drill.spec, roles)
            or describe_blocked_step(run, error, code, runs, declared, roles)
            or _describe_refusal(run, error, declared, roles)
        )
    return list(dict.fromkeys(filter(None, lacks)))


def _describe_missing_terminal(run: StepRun, error: str) -> Message:
    if not _NO_TERMINAL.search(error) or not run.step.run or run.step.tty:
        return NO_MESSAGE
    if "/dev/tty" in error:
        return message(
            "The {phase} step `{line}` needs a terminal. Add `tty: true` to the step, and its answers as `stdin`.",
            phase=run.phase,
            line=run.title,
        )
    return message(
        'The {phase} step `{line}` needs a terminal: "the input device is not a TTY". If an operator runs it, add '
        "`tty: true` to the step. If cron or a timer does, remove -t from its docker command.",
        phase=run.phase,
        line=run.title,
    )


def _describe_refusal(run: StepRun, error: str, declared: DeclaredData, roles: MachineRoles) -> Message:
    """Return what a lab server's log says that it refused during the step, unless `error` is about something else."""
    if error and not _MAY_BE_REFUSAL.search(error):
        return NO_MESSAGE
    for refusal in read_server_refusals(declared.drill.spec, roles.cluster, run.started_at, run.ended_at):
        return message(
            "The {phase} step `{line}` was refused. {what} {advice}",
            phase=run.phase,
            line=run.title,
            what=refusal.what,
            advice=refusal.fix,
        )
    return NO_MESSAGE


def _describe_missing_image(run: StepRun, errors: Sequence[str], declared: DeclaredData) -> Message:
    """Return the image that the first of `errors` misses; empty if there is none, or the lab had it."""
    missing = _IMAGE_NOT_LOCAL.search(errors[0]) if errors else None
    if missing and any(map(_PULL_FAILED.search, errors[1:])) and not _is_part_of_drill(missing[1], declared):
        return message(
            "The {phase} step `{line}` needs the image {image}, which the lab cannot pull. "
            "Add it to `images` in the drill file.",
            phase=run.phase,
            line=run.title,
            image=missing[1],
        )
    return NO_MESSAGE


def _is_part_of_drill(image: str, declared: DeclaredData) -> bool:
    """Whether the lab had the image, so that the disaster or the procedure has lost it."""
    loaded = {each for stack in declared.stacks.values() for each in stack.adaptation.host_images}
    is_in_lab_registry = declared.drill.spec.servers.hosts_image(image) or is_lab_registry(registry_of(image))
    return is_in_lab_registry or canonical_image(image) in loaded
