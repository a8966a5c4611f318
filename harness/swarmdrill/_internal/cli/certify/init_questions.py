"""Take `init`'s answers about the user's scripts from its options, or ask for them on a terminal."""

import re
import shlex
import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.cli.certify.flags import InitOptions
from swarmdrill._internal.commands.init import mounts
from swarmdrill._internal.commands.init.answers import (
    Answers,
    Destination,
    Operation,
    list_host_names,
    merge_servers,
    parse_destination,
    parse_disaster,
    parse_place,
)
from swarmdrill._internal.commands.init.draft import Draft
from swarmdrill._internal.commands.init.procedure import Script, read_scripts
from swarmdrill._internal.commands.init.script_drill import DISASTER_CHOICES, PLACE_CHOICES, Scripts
from swarmdrill._internal.commands.init.script_machines import read_script_code
from swarmdrill._internal.lab.machines.programs import find_package
from swarmdrill._internal.request.drill_file import Disaster
from swarmdrill._internal.request.shell.calls import StepCode
from swarmdrill._internal.request.shell.needs import guess_answer, list_extra_programs, needs_terminal, seems_to_prompt


def collect_answers(options: InitOptions, draft: Draft, only_place: str) -> Answers:
    """Return the options' answers, and on a terminal also the missing ones. Raises UsageProblem for a wrong option.

    `only_place` is where both scripts run, if no other place is possible.
    """
    to_place = partial(parse_place, draft=draft)
    backup_on = to_place(options.backup_on) if options.backup_on else only_place
    restore_on = to_place(options.restore_on) if options.restore_on else only_place
    destinations = _parse_destinations(options.destination, draft)
    disasters = _parse_disasters(",".join(options.disaster))
    given = Answers(backup_on, restore_on, destinations, disasters)
    if given.is_complete or not _is_terminal():
        return given
    print(localized(message("Answer as it is in production. An empty answer leaves a blank in drill.yaml.")))
    if not (backup_on and restore_on):
        _show(PLACE_CHOICES, *_describe_hosts(draft))
    backup_on = backup_on or _ask(message("Where does the backup run?"), to_place) or ""
    restore_on = restore_on or _ask(message("Where does the restore run?"), to_place) or ""
    return Answers(backup_on, restore_on, destinations or _ask_destinations(draft), disasters or _ask_disasters())


def ask_about_scripts(scripts: Scripts, answers: Answers) -> Answers:
    """On a terminal, add what the scripts seem to need: a terminal, input, and the packages of unknown programs."""
    if not _is_terminal():
        return answers
    backup, restore = read_script_code(scripts.backup), read_script_code(scripts.restore)
    backup_operation, restore_operation = _ask_operation("backup", backup), _ask_operation("restore", restore)
    packages = {}
    for program in dict.fromkeys(call.program for code in (backup, restore) for call in list_extra_programs(code)):
        question = message("The scripts seem to run {program}. Which Debian package has it, if any?", program=program)
        if not find_package(program) and (package := _ask(question, _parse_package)):
            packages[program] = package
    return replace(answers, backup_operation=backup_operation, restore_operation=restore_operation, packages=packages)


def ask_deploy_command(why: Message) -> Script | None:
    """On a terminal, ask for the command that deploys what `init` cannot read."""
    if not _is_terminal():
        return None
    _show(why)
    question = message("Which command deploys your stacks, such as `make deploy`? An empty answer goes on without one.")
    return _ask(question, lambda text: read_scripts(text)[0])


def ask_about_deployment(deploy: Script) -> Operation:
    return _ask_operation("deploy", read_script_code(deploy.with_named_files())) if _is_terminal() else Operation()


def _ask_operation(phase: str, code: StepCode) -> Operation:
    has_terminal, lines = False, []
    if needs_terminal(code):
        question = message("The {phase} seems to need a terminal. Does an operator run it on one? [y/n]", phase=phase)
        has_terminal = bool(_ask(question, _parse_yes_or_no))
    if seems_to_prompt(code):
        question = message(
            "The {phase} seems to ask a question. What does the operator type, such as {answer}? Separate several "
            "answers with spaces, and give no real password.",
            phase=phase,
            answer=guess_answer(code),
        )
        lines = _ask(question, _split_words) or []
    return Operation(has_terminal, "".join(f"{line}\n" for line in lines))


def _parse_yes_or_no(text: str) -> bool:
    if text.lower() not in ("y", "yes", "n", "no"):
        raise UsageProblem(message("Answer y or n."))
    return text.lower().startswith("y")


def _parse_package(text: str) -> str:
    if not re.fullmatch(r"[a-z0-9][a-z0-9+.-]+", text):
        raise UsageProblem(message("Answer with the name of one package, or with an empty line."))
    return text


def ask_packages(draft: Draft) -> None:
    """On a terminal, add production's packages to a draft that lacks them."""
    if draft.sections.get("upgrade") or not _is_terminal():
        return
    _show(
        message("To rehearse an upgrade, the lab needs production's packages. An empty answer leaves that for later.")
    )
    if packages := _ask(message("Does production have docker-ce or docker.io?"), _parse_packages):
        draft.sections["upgrade"] = {"packages": packages}


def _parse_packages(text: str) -> str:
    if text not in ("docker-ce", "docker.io"):
        raise UsageProblem(message("Answer docker-ce for Docker's own packages, or docker.io for the distribution's."))
    return text


def _is_terminal() -> bool:
    return sys.stdin.isatty() and sys.stdout.isatty()


def _describe_hosts(draft: Draft) -> list[Message]:
    hosts = list(list_host_names(draft))
    return [message("You can also name one of your hosts: {names:,}", names=hosts)] if hosts else []


def _ask_destinations(draft: Draft) -> list[Destination]:
    _show(
        message(
            "A destination is a directory such as /srv/backup, a volume, USER@HOST:DIRECTORY or https://HOST/BUCKET."
        )
    )
    if candidates := mounts.list_backup_entries(draft):
        print(localized(message("These mounts are named like one: {names:,}", names=candidates)))
    question = message("Where does the backup go?")
    return _ask(question, lambda text: _parse_destinations(_split_words(text), draft)) or []


def _ask_disasters() -> list[Disaster]:
    _show(DISASTER_CHOICES)
    return _ask(message("Which disasters is the restore for?"), _parse_disasters) or []


def _split_words(text: str) -> list[str]:
    try:
        return [word.rstrip(",") for word in shlex.split(text)]
    except ValueError:
        raise UsageProblem(message("The answer has an unclosed quote.")) from None


def _parse_destinations(texts: Sequence[str], draft: Draft) -> list[Destination]:
    destinations = [parse_destination(text, draft) for text in texts]
    merge_servers(destinations)  # raises if they do not fit into one lab
    return destinations


def _parse_disasters(text: str) -> list[Disaster]:
    return list(dict.fromkeys(map(parse_disaster, text.replace(",", " ").split())))


def _show(*lines: Message) -> None:
    print("", *map(localized, lines), sep="\n")


def _ask[Answer](question: Message, parse: Callable[[str], Answer]) -> Answer | None:
    """Ask until the answer is valid. Return None for an empty line or the end of the input."""
    while True:
        print(localized(question), end=" ", flush=True)
        text = sys.stdin.readline().strip()
        if not text:
            return None
        try:
            return parse(text)
        except UsageProblem as problem:
            print(localized(problem.message))
