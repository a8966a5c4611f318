"""Read the drill of `upgrade --drill`, and supply what a rehearsal needs but the drill lacks."""

import os
from collections.abc import Iterable, Iterator

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.commands.upgrade.built_in import read_built_in_drill
from swarmdrill._internal.commands.upgrade.outcome import DrillCommand, Procedure
from swarmdrill._internal.execution.steps import command_of, title_of
from swarmdrill._internal.judge.wording import describe_substitution
from swarmdrill._internal.preflight.checks import find_unknown_step_nodes
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.disaster_traits import restores_state
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill, Step


def with_load_server(loaded: LoadedDrill, *, has_request_limits: bool) -> LoadedDrill:
    """Add a web server for the load if the drill has no http probe.

    No server is added if limits are to measure the user's own requests, or if a restore redeploys only their stacks.
    """
    drill = loaded.spec
    has_request_limits |= drill.upgrade.max_outage is not None or drill.upgrade.max_failed is not None
    is_redeployed = restores_state(drill) and drill.judge.ids == "any"
    if not any(each.http for each in drill.probes) and not has_request_limits and not is_redeployed:
        built_in = read_built_in_drill()
        (stack,) = built_in.spec.stacks
        stacks = [*drill.all_stacks, stack.model_copy(update={"file": str(built_in.resolve_path(stack.file))})]
        probes = [*drill.probes, *built_in.spec.probes]
        drill = drill.model_copy(update={"stack": None, "stacks": stacks, "probes": probes})
    return LoadedDrill(loaded.file, drill)


def describe_additions(drill: LoadedDrill, stacks: Iterable[ComposeFile]) -> Iterator[Message]:
    """Yield what the rehearsal uses in place of parts of the user's drill."""
    if not restores_state(drill.spec):
        what = message(
            "the rollback restores the built-in backup of the managers' state and leaves the data in place, "
            "because no disaster of the drill needs a backup of that state"
        )
        yield describe_substitution(what)
    if any(map(is_added, stacks)):
        what = message("the requests went to an added web server, because the drill has no http probe")
        yield describe_substitution(what)


def describe_procedure(drill: Drill, *, has_own_rollback: bool, for_ticket: bool = False) -> Procedure:
    """Return the user's steps that a rehearsal runs. Only the ticket quotes any: the `upgrade` steps without a name."""
    return Procedure(
        backup=_describe_steps(drill.backup if has_own_rollback else ()),
        steps=_describe_steps(drill.upgrade.steps, may_quote=for_ticket),
        before=_describe_steps(drill.upgrade.before, may_quote=for_ticket),
        reboot=drill.upgrade.reboot,
        after=_describe_steps(drill.upgrade.after, may_quote=for_ticket),
        rollback=_describe_steps(drill.upgrade.rollback, may_quote=for_ticket),
        restore=_describe_steps(drill.restore if has_own_rollback else ()),
    )


def _describe_steps(steps: Iterable[Step], *, may_quote: bool = False) -> list[DrillCommand]:
    commands = []
    for step in steps:
        quoted = command_of(step) if may_quote and not step.name else ""
        command = DrillCommand(
            quoted,
            step.on,
            step.order,
            service=step.service or "",
            user=step.user or "",
            has_input=bool(step.stdin or step.stdin_file),
            may_fail=step.allow_failure,
            is_masked=quoted not in ("", step.run),
            title=title_of(step) if step.run else "",
            uses_node_name="UPGRADE_NODE" in step.run,
        )
        commands.append(command)
    return commands


def is_added(stack: ComposeFile) -> bool:
    built_in = read_built_in_drill()
    return any(stack.file.path == built_in.resolve_path(each.file) for each in built_in.spec.stacks)


def name_added_files(drill: LoadedDrill) -> set[str]:
    """Return the names that the added web server's files would have among the drill's inputs."""
    built_in = read_built_in_drill()
    paths = (built_in.resolve_path(stack.file).resolve() for stack in built_in.spec.stacks)
    return {os.path.relpath(path, drill.directory.resolve()) for path in paths}


def require_usable_steps(declared: DeclaredData, settings: Settings) -> None:
    """Raise UsageProblem if a step under `upgrade` names a node or a service that the lab will not have."""
    drill = declared.drill
    has_steps = drill.spec.upgrade.has_procedure or drill.spec.upgrade.rollback
    problems = [*find_unknown_step_nodes(drill, settings)] if has_steps else []
    for key in ("steps", "before", "after", "rollback"):
        for number, step in enumerate(getattr(drill.spec.upgrade, key)):
            if step.service and not drill.spec.has_unknown_stacks and len(declared.resolve_services(step.service)) != 1:
                text = message(
                    "{option} {word}: choose {choices:,}",
                    option="service",
                    word=step.service,
                    choices=sorted(declared.images),
                )
                problems.append(drill.file.error_at(("upgrade", key, number, "service"), text).message)
    if problems:
        raise UsageProblem(message("{lines:lines}", lines=problems))
