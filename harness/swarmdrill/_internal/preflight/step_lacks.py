"""Warn of what a step seems to need, and the drill does not give it: a program, a terminal or an answer."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.steps import title_of
from swarmdrill._internal.lab.machines.programs import UPGRADE_PACKAGES, find_package, may_provide
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill, Step
from swarmdrill._internal.request.fields import On
from swarmdrill._internal.request.shell.advice import ADD_TERMINAL, advise_on_program, advise_on_prompt
from swarmdrill._internal.request.shell.calls import Call, StepCode, read_step_code
from swarmdrill._internal.request.shell.needs import guess_answer, list_extra_programs, needs_terminal, seems_to_prompt
from swarmdrill._internal.request.stacks.resolved import KeyPath

_PROGRAM_DIRECTORY = re.compile(r"/usr/local/?$|/s?bin(/|$)")
_FILE_WRITERS = ("chmod", "cp", "curl", "install", "ln", "mv", "tee", "wget")
_UNPACKERS = ("tar", "unzip")
_INSTALLERS = ("dpkg", "gem", "go", "npm", "pip", "pip3", "pipx", "snap")


def find_step_warnings(drill: LoadedDrill, steps_by_key: Mapping[KeyPath, Sequence[Step]]) -> Iterator[Message]:
    """Yield the warnings for these lists of steps, each with its place in the drill file."""
    for key_path, warning in list_step_lacks(drill, steps_by_key):
        yield drill.file.error_at(key_path, warning).message


def list_step_lacks(
    drill: LoadedDrill, steps_by_key: Mapping[KeyPath, Sequence[Step]]
) -> Iterator[tuple[KeyPath, Message]]:
    """Yield each step's key path with a warning. A program is reported once, for the first step that needs it."""
    files = list(list_carried_files(drill))
    entries: list[tuple[KeyPath, Step, StepCode]] = []
    for key_path, steps in steps_by_key.items():
        for number, step in enumerate(steps):
            if not step.service:  # a task has its image's programs, and none of the carried files
                entries.append(((*key_path, number), step, read_step_code(step.run, files)))
    all_calls = [call for _, _, code in entries for call in code.calls]
    carried_names = {file.name for file in files}  # a script may add their directory to PATH
    reported = set[tuple[str, bool]]()
    for key_path, step, code in entries:
        subject = message("The {phase} step `{line}`", phase=str(key_path[0]), line=title_of(step))
        for call in list_extra_programs(code):
            is_on_client = step.on == On.CLIENT and not call.is_remote
            is_known = (call.program, is_on_client) in reported or call.program in carried_names
            is_known |= key_path[0] == "upgrade" and find_package(call.program) in UPGRADE_PACKAGES
            if not is_known and not _is_provided(call, drill.spec, all_calls, is_on_client=is_on_client):
                reported.add((call.program, is_on_client))
                yield key_path, _describe_program(subject, call, drill.spec, is_on_client=is_on_client)
        if needs_terminal(code) and not step.tty:
            yield key_path, message("{step} seems to need a terminal. {advice}", step=subject, advice=ADD_TERMINAL)
        if seems_to_prompt(code) and not (step.stdin or step.stdin_file):
            advice = advise_on_prompt(guess_answer(code))
            yield key_path, message("{step} seems to ask a question. {advice}", step=subject, advice=advice)


def _describe_program(subject: Message, call: Call, drill: Drill, *, is_on_client: bool) -> Message:
    listed = drill.client.packages if is_on_client else drill.lab.packages
    return message(
        "{step} seems to run {program}, which the lab's machines do not have. {advice}",
        step=subject,
        program=call.words[0],
        advice=advise_on_program(call.words[0], listed, is_on_client=is_on_client),
    )


def _is_provided(call: Call, drill: Drill, all_calls: Sequence[Call], *, is_on_client: bool) -> bool:
    """Return whether a listed package seems to have the program, or one of the steps seems to install it."""
    packages = [*_list_installed_packages(all_calls)]
    if is_on_client or (call.is_remote and drill.servers.sftp):  # that server runs on the client
        packages += drill.client.packages
    if not is_on_client or drill.servers.registry:
        packages += drill.lab.packages
    is_in_package = may_provide(packages, call.program) and not call.words[0].startswith("/usr/local/")
    return is_in_package or any(_may_install(other, call.program) for other in all_calls)


def _list_installed_packages(calls: Iterable[Call]) -> Iterator[str]:
    for call in calls:
        if call.program in ("apt", "apt-get") and "install" in call.words:
            arguments = call.words[call.words.index("install") + 1 :]
            yield from (word.partition("=")[0] for word in arguments if not word.startswith("-"))


def _may_install(call: Call, program: str) -> bool:
    if call.program in _INSTALLERS or call.words[1:3] == ("-m", "pip"):
        return not {"install", "-i", "--install"}.isdisjoint(call.words)
    words = (*call.words[1:], call.output)
    if not any(map(_PROGRAM_DIRECTORY.search, words)):
        return False
    names_it = any(program in word or "*" in word for word in words)
    return call.program in _UNPACKERS or (names_it and (call.program in _FILE_WRITERS or program in call.output))
