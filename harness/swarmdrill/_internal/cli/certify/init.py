"""Write a drill.yaml and a backup procedure for the project's stack files, or a running swarm (`swarmdrill init`)."""

import os
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.documents.validation import FILL_IN
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.certify.flags import InitOptions
from swarmdrill._internal.cli.certify.init_questions import (
    ask_about_deployment,
    ask_about_scripts,
    ask_deploy_command,
    ask_packages,
    collect_answers,
)
from swarmdrill._internal.cli.engine_match import match_drill_engine
from swarmdrill._internal.commands.init import from_files, from_swarm, gaps
from swarmdrill._internal.commands.init.answers import Answers
from swarmdrill._internal.commands.init.databases import describe_databases
from swarmdrill._internal.commands.init.deploy_drill import add_deployment, draft_without_stacks
from swarmdrill._internal.commands.init.discovery import find_stack
from swarmdrill._internal.commands.init.draft import NO_DATA, Draft, has_blank
from swarmdrill._internal.commands.init.editor_schema import SCHEMA_FILE, read_schema
from swarmdrill._internal.commands.init.host_needs import adapt_to_host
from swarmdrill._internal.commands.init.procedure import (
    DIRECTORY,
    SETTINGS_FILE,
    Procedure,
    Script,
    read_scripts,
    recommended_procedure,
)
from swarmdrill._internal.commands.init.script_drill import ScriptDrill, Scripts, draft_script_drill, find_only_place
from swarmdrill._internal.commands.init.script_machines import warn_of_steps
from swarmdrill._internal.commands.init.service_drill.drill import (
    describe_backup_labels,
    draft_service_drill,
)
from swarmdrill._internal.commands.init.shares import add_shares
from swarmdrill._internal.commands.init.unset_variables import describe_unset_variables
from swarmdrill._internal.host import client
from swarmdrill._internal.lab.machines import hosts
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.pipeline.swarm_snapshot import read_swarm_snapshot
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill, UpgradeDrill, read_drill
from swarmdrill._internal.request.stacks.guessed_roles import describe_guessed_roles

DRILL_FILE = "drill.yaml"
SERVICE_DRILL_FILE = "drill-backup-service.yaml"
_GITIGNORE = ".gitignore"
_GIT_IGNORED = ("reports/", f"{locations.STATE_DIRECTORY_NAME}/")

_NEXT_STEP = message(
    "Next, run `swarmdrill certify --check`, then `swarmdrill certify`. Without your images, add --registry or "
    "--stand-in."
)
_DEPLOY_ADVICE = message("If a script or a tool renders and deploys your stacks, run: swarmdrill init --deploy=COMMAND")
_BLANK_REQUESTS = {  # in the order of the file
    "backup": message("where the backup runs (--backup-on)"),
    "keep": message("where the backup goes (--destination)"),
    "restore": message("where the restore runs (--restore-on)"),
    "disasters": message("the disasters that the restore is for (--disaster)"),
}


def run(options: InitOptions, settings: Settings) -> None:
    """Write the drill, its schema and, unless the user has one, a procedure. Existing files are never changed."""
    is_schema_current = Path(SCHEMA_FILE).is_file() and Path(SCHEMA_FILE).read_bytes() == read_schema().encode()
    new_files = [DRILL_FILE] if is_schema_current else [DRILL_FILE, SCHEMA_FILE]
    if conflicts := [file for file in new_files if os.path.lexists(file)]:
        conflicts += filter(os.path.lexists, [SERVICE_DRILL_FILE])
        lines = [message("{file} already exists. Remove it to start again.", file=each) for each in conflicts]
        raise UsageProblem(message("{lines:lines}", lines=lines))
    backup, restore = options.backup, options.restore
    if (backup is None) != (restore is None):
        raise UsageProblem(message("Give both --backup and --restore, or neither."))
    if backup is None and (options.backup_on or options.restore_on or options.destination or options.disaster):
        raise UsageProblem(message("--backup-on, --restore-on, --destination and --disaster need --backup."))
    draft, deploy = _choose_draft(options)  # the content of the new drill, with notes and problems for the user
    if not deploy:
        adapt_to_host(draft, settings)
        add_shares(draft)
    if backup is not None and restore is not None:
        scripts = Scripts(*read_scripts(backup, restore))
        answers = collect_answers(options, draft, find_only_place(draft, scripts))
        answers = ask_about_scripts(scripts, answers)
        ask_packages(draft)
        found = draft_script_drill(draft, scripts, answers)
        if deploy:
            found = add_deployment(found, deploy, answers, ask_about_deployment(deploy))
        _write_for_scripts(found, settings)
    elif deploy:
        ask_packages(draft)
        procedure = recommended_procedure(draft.hosts, [], draft.stacks, has_data=True, has_server=sources.has_apt())
        found = add_deployment(ScriptDrill(draft, procedure, ()), deploy, Answers(), ask_about_deployment(deploy))
        _write_for_scripts(found, settings)
    else:
        ask_packages(draft)
        _write_for_cold_backup(draft, settings)
    output.print_warnings([*describe_unset_variables(draft)])
    if draft.problems and not options.from_context:
        text = message(
            "Until Docker accepts the stacks, the draft may lack services. "
            "Fix them, delete the drill files, and run `init` again."
        )
        output.print_warnings([text, _DEPLOY_ADVICE])


def _choose_draft(options: InitOptions) -> tuple[Draft, Script | None]:
    """Return a draft from stack files or a swarm, or else one for the user's deploy command, with that command."""
    environment = process_environment()
    if options.deploy is not None:
        if options.compose or options.compose_file or options.stack_name:
            raise UsageProblem(message("With --deploy, the lab learns the stacks. Name no stack file or stack."))
        swarm = _build_draft(options) if options.from_context else None
        return draft_without_stacks(swarm, environment), read_scripts(options.deploy)[0]
    if options.from_context:
        return _build_draft(options), None
    try:
        draft = _build_draft(options)
    except UsageProblem as problem:
        if deploy := ask_deploy_command(problem.message):
            return draft_without_stacks(None, environment), deploy
        raise UsageProblem(message("{lines:lines}", lines=[problem.message, _DEPLOY_ADVICE])) from None
    is_complete = not draft.problems and not draft.sections["external"].get("variables")
    deploy = None if is_complete else ask_deploy_command(message("The stack files are not complete by themselves."))
    return (draft_without_stacks(None, environment) if deploy else draft), deploy


def _write_for_scripts(found: ScriptDrill, settings: Settings) -> None:
    draft = found.draft
    file_lines = list(_describe_files(found.procedure))
    drill = _write_drill_files(draft, found.procedure)
    checks_data = draft.sections["data"].keys() - {"exclude"}
    has_volumes = any(stack.file.data.get("volumes") for stack in draft.stacks.values())
    has_data = has_volumes or draft.sections["data"]
    needs_seed = has_data or draft.has_own_deployment
    assumptions = [message("  - {gap}", gap=each) for each in found.assumptions]
    lines = [
        *([NO_DATA] if has_data and not checks_data else []),
        *_summarize_draft(drill.spec, draft),
        *([message("The draft assumes:\n{lines:lines}", lines=assumptions)] if assumptions else []),
        *file_lines,
        *_describe_blanks(found.procedure),
        _describe_next_step(DRILL_FILE) if needs_seed else _NEXT_STEP,
    ]
    print(*map(localized, lines), sep="\n")
    warnings = gaps.warn_of_uncovered_data(drill, draft.stacks, hosts.selected_host(settings), is_recommended=False)
    output.print_warnings([*map(quoted, draft.problems), *warnings, *warn_of_steps(drill, found.procedure)])


def _describe_blanks(procedure: Procedure) -> Iterator[Message]:
    """Say what each blank in the written drill asks for."""
    requests = [request for key, request in _BLANK_REQUESTS.items() if has_blank(procedure.sections[key])]
    if requests:
        yield message("Only you can fill in these blanks. `certify` refuses the drill until then:")
    yield from _locate_blanks(DRILL_FILE, requests)


def _locate_blanks(file: str, requests: Iterable[Message]) -> Iterator[Message]:
    lines = Path(file).read_text(encoding="utf-8").split("\n")
    numbers = [number for number, line in enumerate(lines, 1) if FILL_IN in line]
    for number, request in zip(numbers, requests, strict=False):
        yield message("  {file}:{line}: {request}", file=file, line=number, request=request)


def _write_for_cold_backup(draft: Draft, settings: Settings) -> None:
    """Write the cold backup and its drill, and a second drill for any backup service."""
    has_apt = sources.has_apt()  # the lab's backup servers need apt on this host
    procedure = recommended_procedure(
        draft.hosts, draft.stack_files, draft.stacks, has_data=draft.has_data, has_server=has_apt
    )
    file_lines = list(_describe_files(procedure))
    drill = _write_drill_files(draft, procedure)
    lines = [*_summarize_draft(drill.spec, draft), *file_lines]
    warnings = gaps.warn_of_uncovered_data(drill, draft.stacks, hosts.selected_host(settings))
    if service_lines := list(_write_service_drill(draft)):
        print(*map(localized, service_lines), sep="\n", end="\n\n")
        lines.append(message("Plain `swarmdrill certify` tests that cold backup, and says nothing about your own."))
        lines.append(_describe_next_step(SERVICE_DRILL_FILE))
        # There are two backups, so say which one is meant.
        warnings = (message("{name}: {why}", name=DRILL_FILE, why=each) for each in warnings)
    else:
        lines = [*describe_backup_labels(draft), *lines, _NEXT_STEP]
    print(*map(localized, lines), sep="\n")
    output.print_warnings([*map(quoted, draft.problems), *warnings])


def _describe_next_step(file: str) -> Message:
    return message(
        "Next, add test data under data.seed, and run `swarmdrill certify {file}`. To pull images, add --registry.",
        file=file,
    )


def _build_draft(options: InitOptions) -> Draft:
    positional_files = (options.compose, *options.more)
    files_per_stack = [[Path(each)] for each in positional_files if each]
    if compose_files := options.compose_file:
        files_per_stack.append([*compose_files])  # the -c files form one stack: a Compose file and its overrides
    names = options.stack_name
    if names and options.from_context:
        raise UsageProblem(message("With --from-context, the stacks keep their names. Remove --stack-name."))
    if names and not len(names) == len(set(names)) == max(len(files_per_stack), 1):
        raise UsageProblem(message("Give --stack-name once for each stack, with different names."))
    if not options.from_context:
        return from_files.draft_from_files(files_per_stack or [find_stack(Path())], process_environment(), names)
    if len(files_per_stack) > 1:
        raise UsageProblem(message("With --from-context, name the files of at most one stack."))
    swarm = read_swarm_snapshot(client.client_path(), options.from_context)
    engine = match_drill_engine(swarm.engine)  # the lab's engine version for the swarm's
    stack_files = files_per_stack[0] if files_per_stack else ()
    draft = from_swarm.draft_from_swarm(swarm, engine.name, stack_files, process_environment())
    if engine.warning:
        draft.problems.append(engine.warning)
    return draft


def _write_drill_files(draft: Draft, procedure: Procedure) -> LoadedDrill:
    """Write all files and return the loaded drill. If the drill is invalid, delete it and raise UsageProblem."""
    if procedure.files and os.path.lexists(DIRECTORY) and not Path(DIRECTORY).is_dir():
        raise UsageProblem(message("{file} already exists. Remove it to start again.", file=DIRECTORY))
    name = f"the backup of {Path.cwd().name}"
    blank_keys = {key for key, value in procedure.sections.items() if has_blank(value)}
    # A drill with blanks is invalid on purpose, so the rest is validated first, as a drill without a backup.
    omitted = blank_keys | {"backup", "restore"} if blank_keys else set()
    rest = replace(procedure, sections={key: value for key, value in procedure.sections.items() if key not in omitted})
    try:
        _create_missing_files({DRILL_FILE: draft.to_yaml(name, SCHEMA_FILE, rest)})
        drill = read_drill(Path(DRILL_FILE), check_files=False, model=UpgradeDrill)
    except UsageProblem as problem:
        Path(DRILL_FILE).unlink()
        raise UsageProblem(
            message("No drill was written, because a drill cannot describe these stacks:\n{why}", why=problem.message)
        ) from None
    if blank_keys:
        Path(DRILL_FILE).unlink()
        _create_missing_files({DRILL_FILE: draft.to_yaml(name, SCHEMA_FILE, procedure)})
    gitignore_text = "".join(f"/{each}\n" for each in _GIT_IGNORED)
    _create_missing_files({SCHEMA_FILE: read_schema(), _GITIGNORE: gitignore_text, **procedure.files})
    return drill


def _write_service_drill(draft: Draft) -> Iterator[Message]:
    """Write a second drill if the stacks have a backup service, and yield what the user must know about it."""
    found, file = draft_service_drill(draft), SERVICE_DRILL_FILE
    if not found:
        return
    if os.path.lexists(file):
        yield message("{file} already exists. Remove it to start again.", file=file)
        return
    yield from found.summary
    text = found.draft.to_yaml(f"the backup by {', '.join(found.services)}", SCHEMA_FILE, found.procedure)
    _create_missing_files({file: text})
    yield message("Wrote {file}, which tests this backup in an isolated lab.", file=file)
    yield from _locate_blanks(file, found.blanks)


def _create_missing_files(files: Mapping[str, str]) -> None:
    for name, text in files.items():
        if not os.path.lexists(name):
            Path(name).parent.mkdir(exist_ok=True)
            Path(name).touch(0o777 if text.startswith("#!") else 0o666, exist_ok=False)  # scripts are executable
            Path(name).write_text(text, encoding="utf-8", errors="replace", newline="\n")


def _summarize_draft(drill: Drill, draft: Draft) -> Iterator[Message]:
    yield message(
        "Wrote {file} for {files:,}.", file=DRILL_FILE, files=draft.stack_files or [message("your deploy command")]
    )
    yield from map(quoted, draft.notes)
    yield from describe_databases(draft.stacks)
    if guesses := list(describe_guessed_roles(drill, draft.stacks)):
        yield message("Correct these guesses in lab.nodes, or confirm each with `role`: {guesses:;}", guesses=guesses)
    if missing := [file for file in draft.stack_files if not Path(file).exists()]:
        yield message("Add the missing stack files: {files:,}", files=missing)
    if unset := drill.external.variables:
        yield message("These variables are not exported, so they have placeholders: {names:,}", names=unset)


def _describe_files(procedure: Procedure) -> Iterator[Message]:
    """Say which files are new. Call this before they are written."""
    existing_files = [file for file in procedure.files if os.path.lexists(file)]
    if len(existing_files) < len(procedure.files):  # at least one file was written
        yield message(
            "Wrote a cold backup for a maintenance window to {directory}/. It stops every service while it copies. "
            "Its settings are in {file}.",
            directory=DIRECTORY,
            file=SETTINGS_FILE,
        )
    if existing_files:
        yield message("These files exist already, and the drill uses them as they are: {files:,}", files=existing_files)
    if procedure.files:  # only the cold backup has files to write
        yield message("For a backup that stops no service, see docs/choose-a-backup.md.")
    yield message("Wrote {file}, which lets editors complete and check {drill}.", file=SCHEMA_FILE, drill=DRILL_FILE)
    if os.path.lexists(_GITIGNORE):
        yield message("Commit these files, and make sure that Git ignores {names:,}.", names=_GIT_IGNORED)
    else:
        yield message("Commit these files, and the new .gitignore for {names:,}.", names=_GIT_IGNORED)
