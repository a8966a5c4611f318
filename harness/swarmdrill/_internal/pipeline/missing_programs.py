"""Recognise the error of a step that calls a program which its machine never had."""

import re
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.execution.program_inventory import SEARCH_PATH, list_programs, read_recorded_programs
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines.node_programs import NODE_PROGRAMS
from swarmdrill._internal.lab.machines.programs import find_package
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.shell.advice import advise_on_program
from swarmdrill._internal.request.shell.calls import StepCode
from swarmdrill._internal.request.shell.needs import DOCKER_PLUGINS, list_extra_programs

_NAME, _PATH = r"[A-Za-z0-9][\w.+-]*", r"(?:/[\w.-]+)*/s?bin/[\w.+-]+"
_EITHER = rf"\W?(?P<program>{_NAME}|{_PATH})\W?"
_NOT_FOUND = (
    re.compile(rf"(?P<caller>[^\s:]+): (?:(?:line )?\d+: )?(?:exec: )?{_EITHER}: (?:command )?not found"),
    re.compile(rf"(?P<caller>[^\s:]+): (?:line \d+: |\S+: )?(?P<program>{_PATH}): (?:bad interpreter: )?No such file"),
    re.compile(rf"(?P<caller>\b(?:env|nice|xargs|make|timeout|nohup|flock|ionice|stdbuf))(?:\[\d+\])?: "
               rf"(?:failed to (?:run command|execute) )?{_EITHER}: No such file"),
    re.compile(rf"(?P<caller>tar)(?: \(child\))?: {_EITHER}: Cannot exec: No such file"),
)  # fmt: skip
# A script's own test, or Python's error. Either could be about a file, so only a well-known program counts.
_SAYS_MISSING = re.compile(r"(?i)not (be )?(installed|found|available)|is required|missing|\binstall\b|FileNotFound")
# Without the plugin, Docker takes the options in `docker compose -f FILE` for its own.
_NO_PLUGIN = re.compile(r"'\w+' is not a docker command|unknown command: docker \w+|unknown (shorthand )?flag: ")
_NO_INTERPRETER = re.compile(r"([^/\s]+): cannot execute: required file not found")
_REMOTE_SHELL = "bash"  # how the shell behind ssh calls itself
_NOT_FOUND_STATUS = 127
_NOTIFIERS = ("apprise", "figlet", "mail", "mailx", "msmtp", "notify-send", "ntfy", "sendmail")


@dataclass(frozen=True)
class _Missing:
    program: str  # a name, or an absolute path
    caller: str = ""  # the shell or script that printed the error

    @property
    def name(self) -> str:
        return PurePosixPath(self.program).name

    def is_among(self, paths: Iterable[PurePosixPath]) -> bool:
        """Return whether a step finds it on a machine with these programs."""
        places = {re.sub("^/(s?bin)/", r"/usr/\1/", self.program), *(f"{path}/{self.program}" for path in SEARCH_PATH)}
        return not places.isdisjoint(map(str, paths))


def describe_missing_program(run: StepRun, error: str, code: StepCode, drill: Drill, roles: MachineRoles) -> Message:
    """Return the program that `error` misses, and the line that installs it; empty if the lab is not to blame.

    `error` is empty if the step printed none. A container's programs come with its image, as in production.
    """
    for missing in () if run.service else _list_suspects(run, error, code):
        is_ignored_notice = run.succeeded and missing.name in _NOTIFIERS
        if is_ignored_notice or _runs_only_in_containers(missing, code):
            continue
        with suppress(LabBroken):
            if machine := _find_machine_without(missing, run, code, drill, roles):
                is_client = machine == roles.client
                listed = drill.client.packages if is_client else drill.lab.packages
                return message(
                    "The {phase} step `{line}` needs {program}, which {machine} does not have. {advice}",
                    phase=run.phase,
                    line=run.title,
                    program=missing.program,
                    machine=machine.name,
                    advice=advise_on_program(missing.program, listed, is_on_client=is_client),
                )
    return NO_MESSAGE


def _list_suspects(run: StepRun, error: str, code: StepCode) -> list[_Missing]:
    for pattern in _NOT_FOUND:
        if found := pattern.search(error):
            return [_Missing(found["program"], found["caller"])]
    calls = list_extra_programs(code)
    called = [_Missing(call.words[0]) for call in calls]
    if found := _NO_PLUGIN.search(error or run.result.output_tail):
        plugins = [f"docker-{name}" for name in DOCKER_PLUGINS if name in found[0] or "flag" in found[0]]
        return [missing for missing in called if missing.name in plugins]
    if found := _NO_INTERPRETER.search(error):
        return [_Missing(call.words[0]) for call in calls if call.script == found[1] and len(call.words) == 1][:1]
    if not error and run.result.exit_code == _NOT_FOUND_STATUS:  # the script sends its errors to a file
        return called
    last_line = "" if run.succeeded else run.result.output_tail.strip().rpartition("\n")[2]
    complaint = error or last_line
    words = re.findall(r"(?<![\w./-])[\w-]+(?![\w/-]|\.\w)", complaint) if _SAYS_MISSING.search(complaint) else []
    if complaint.startswith("FileNotFoundError"):
        return [_Missing(word) for word in words[-1:] if find_package(word)]
    return [missing for missing in called if missing.name in words and find_package(missing.name)]


def _runs_only_in_containers(missing: _Missing, code: StepCode) -> bool:
    if any(call.program == missing.name for call in code.calls):
        return False
    container_words = " ".join(word for call in code.calls if call.program == "docker" for word in call.words)
    names = {missing.name, PurePosixPath(missing.caller).name} - {"", "sh", "bash"}
    return any(re.search(rf"(?<![\w.-]){re.escape(name)}(?![\w.-])", container_words) for name in names)


def _find_machine_without(
    missing: _Missing, run: StepRun, code: StepCode, drill: Drill, roles: MachineRoles
) -> Machine | None:
    """Return the machine on which the step missed the program, if neither it nor its predecessor ever had that."""
    own = next((machine for machine in roles.all_machines if machine.name == run.machine), None)
    own = own or next(iter(roles.machines_for(run.machine)), None)  # it has been replaced since
    if own is None or missing.name in NODE_PROGRAMS:  # the procedure has removed it, or has changed PATH
        return None
    calls = [call for call in code.calls if call.program == missing.name]
    candidates = [] if calls and all(call.is_remote for call in calls) else [own]
    if missing.caller == _REMOTE_SHELL or not candidates:
        server = drill.servers.sftp
        logs_in_to_server = server is not None and server.host in f"{code.text} {drill.all_variables}"
        nodes = [machine for machine in roles.cluster.machines if machine != own] or [own]
        candidates += [roles.client, *nodes] if logs_in_to_server else nodes
    recorded = read_recorded_programs(roles)
    for machine in candidates:
        programs = list_programs(machine)
        if missing.is_among(programs):
            continue
        old_name, *_ = roles.predecessors.get(machine.name, [machine.name])
        destroyed = recorded.get(old_name, set()) - programs
        return None if any(path.name == missing.name for path in destroyed) else machine
    return None
