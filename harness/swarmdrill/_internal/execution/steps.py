"""Run a procedure's steps, which are shell commands, on the machines as an operator or a cron job would."""

import re
import shlex
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial

from swarmdrill._internal.base import secret_values, trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.printed_forms import MIN_PIECE_LENGTH
from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.base.text import strip_control_characters
from swarmdrill._internal.execution.background import (
    OUTPUT_TAIL_BYTES,
    REBOOTED,
    TERMINAL_PROGRAM,
    next_step_name,
    read_output_if_found,
    run_script,
    search_output,
    upload_script,
)
from swarmdrill._internal.execution.error_lines import ERROR_PATTERN, find_error_lines, hide_traces
from swarmdrill._internal.execution.roles import MachineRoles, current_leader
from swarmdrill._internal.execution.shell_traces import TRACE_PATTERN, drop_lines_of_commands, list_traced_commands
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.drill_file import Step

PROCEDURE_DIRECTORY = "/opt/procedure"
ROOT_VARIABLES = {"HOME": "/root", "USER": "root", "LOGNAME": "root", "SHELL": "/bin/bash", "LANG": "C.UTF-8"}
READY_SECONDS = 180  # the time that a rolling step waits for the swarm before the next machine
_NOT_FOUND_STATUS = 127
_INPUT_MARKER = "[stdin]"
_RESTORE = "restore"
_SETUP_PHASES = ("provision", "prepare")
_MISSING_TOOL = message(
    "A replacement machine lacks a command or unit. "
    "Install it with `provision` or `lab.packages`: `prepare` does not run there."
)
_Executor = Callable[[Machine, Mapping[str, str]], "CommandExit"]  # runs a step with these variables


@dataclass(frozen=True)
class StepRun:
    """The result of a step on one machine, with Unix times."""

    phase: str
    machine: str
    step: Step
    result: CommandExit
    started_at: float
    ended_at: float
    service: str = ""  # the full name of the service in whose task it ran

    @property
    def title(self) -> str:
        """The step's title in findings, prefixed with its service if it ran a command there."""
        return f"{self.service}: {title_of(self.step)}" if self.service and self.step.run else title_of(self.step)

    @property
    def succeeded(self) -> bool:
        return self.result.exit_code == 0


class StepRunner:
    """Runs steps and keeps their results. Reports get each step's title, and only the private log its command."""

    def __init__(self, variables: Mapping[str, str]) -> None:
        self.runs: list[StepRun] = []
        self.remarks: list[Message] = []
        self.deploy_errors: set[str] = set()  # what a successful deployment printed; a rebuild may print it again
        self.after_step: Callable[[], None] = lambda: None
        self.find_leader: Callable[[Cluster], str] = current_leader  # for the variable LEADER
        self.allows_reboots = False  # whether a step that reboots its machine counts as a success
        self._variables = variables

    def run(
        self, phase: str, steps: Sequence[Step], roles: MachineRoles, only_machines: Sequence[Machine] | None = None
    ) -> tuple[StepRun, ...]:
        """Run a phase's steps on the machines in `roles`. A machine on which a step fails skips the remaining steps.

        In a restore, all machines skip them: an operator would stop there, whereas each node's backup runs by itself.
        A failing step raises nothing. A step left without machines gets a remark, unless `only_machines` limits them.
        """
        first_new_index = len(self.runs)
        failed_machines: set[str] = set()
        for step in steps:
            if failed_machines and phase == _RESTORE:
                self._note_skipped(step, [machine for machine in roles.all_machines if machine.name in failed_machines])
                continue
            if step.run:
                secret_values.remember_variables(self._variables)
                trace.log_privately(f"{phase}: {title_of(step)}", command_of(step))
            runs = self._run_where_possible(phase, step, roles, failed_machines, only_machines)
            self.runs += runs
            self.after_step()
            if not step.service and any(
                each.machine in roles.replacement_names and _lacks_a_tool(each.result) for each in runs
            ):
                self.add_remark(_MISSING_TOOL)
            failed_machines |= {each.machine for each in runs if not each.succeeded and not step.allow_failure}
        new_runs = tuple(self.runs[first_new_index:])
        if phase in _SETUP_PHASES:  # a backup's or restore's failures become findings instead
            for warning in _warn_of_allowed_failures(new_runs):
                self.add_remark(warning)
        return new_runs

    def add_remark(self, remark: Message) -> None:
        trace.observe(message("note on the procedure"), remark)
        self.remarks.append(remark)

    def _run_where_possible(
        self, phase: str, step: Step, roles: MachineRoles, failed: Collection[str], only: Sequence[Machine] | None
    ) -> list[StepRun]:
        """Run a step on its machines, except those that have `failed` or are not among `only`."""
        targets = roles.machines_for(step.on)
        machines = [machine for machine in targets if machine.name not in failed]
        if only is not None:
            machines = [machine for machine in machines if machine in only]
        elif not machines:
            self._note_skipped(step, targets)
        if not machines:
            return []

        def execute(machine: Machine, variables: Mapping[str, str]) -> CommandExit:
            return run_step_line(machine, step, step.run, variables)

        with trace.phase("{machines:,}: {line}", machines=machines, line=title_of(step)):
            runs = self._run_step(phase, step, machines, roles, execute)
            show_step_result(runs)
        return runs

    def _note_skipped(self, step: Step, targets: Sequence[Machine]) -> None:
        self.add_remark(_why_skipped(step, targets))

    def _run_step(
        self, phase: str, step: Step, machines: Sequence[Machine], roles: MachineRoles, execute: _Executor
    ) -> list[StepRun]:
        def run_on_machine(leader: str, machine: Machine) -> StepRun:
            started_at = time.time()
            result = execute(machine, {**self._variables, **roles.step_environment(machine, leader)})
            if self.allows_reboots and result.interruption == REBOOTED:
                result = CommandExit(0, NO_MESSAGE, "")
            return StepRun(phase, machine.name, step, result, started_at, ended_at=time.time())

        if step.order == "together":
            run = partial(run_on_machine, self.find_leader(roles.cluster))
            return list(roles.cluster.on_each(run, machines).values())
        runs = []
        for number, machine in enumerate(machines):
            if number > 0 and step.order == "rolling":
                self._wait_ready(roles, machine)
            runs.append(run_on_machine(self.find_leader(roles.cluster), machine))
            if phase == _RESTORE and not runs[-1].succeeded and not step.allow_failure:
                break
        return runs

    def _wait_ready(self, roles: MachineRoles, machine: Machine) -> None:
        try:
            roles.cluster.wait_ready(READY_SECONDS)
        except ConditionNotMet as problem:
            why = summarize_error(problem)
            self.add_remark(
                message("continuing with {machine} although not all nodes are ready: {why}", machine=machine, why=why)
            )


def show_step_result(runs: Sequence[StepRun]) -> None:
    """Mark a step's own line of the progress as failed if it has failed anywhere, even with `allow_failure`."""
    for run in runs:
        if not run.succeeded:
            why = _describe_failure(run)
            trace.fail_step(message("{why} (allowed by allow_failure)", why=why) if run.step.allow_failure else why)


def show_failures(runs: Sequence[StepRun]) -> None:
    """Mark the line of a whole backup or restore as failed if one of its steps has failed without `allow_failure`."""
    show_step_result([run for run in runs if not run.step.allow_failure])


def _describe_failure(run: StepRun) -> Message:
    why = run.result.interruption or message("exit {status}", status=run.result.exit_code or 0)
    return message("{machine}: {line}", machine=run.machine, line=why) if run.machine else why


def _warn_of_allowed_failures(runs: Sequence[StepRun]) -> list[Message]:
    """Return a warning for each failure of a setup step that has `allow_failure`."""
    return [
        message(
            "The {phase} step `{line}` failed, which allow_failure permits: {why}",
            phase=run.phase,
            line=run.title,
            why=_describe_failure(run),
        )
        for run in runs
        if not run.succeeded and run.step.allow_failure
    ]


def exec_options(step: Step, variables: Collection[str]) -> list[str]:
    """Return the options of the `docker exec` that runs a step. Each variable is a name, or NAME=VALUE."""
    options = ["--interactive", *(f"--env={each}" for each in variables)]
    if step.tty:
        options.append("--tty")
    if step.user:
        options.append(f"--user={step.user}")
    return options


def with_terminal_and_input(step: Step, line: str) -> str:
    """Return a command that runs `line` as the step's `tty` and `stdin_file` ask."""
    if step.tty:
        line = in_terminal(line)
    if step.stdin_file:
        line = f"exec < {shlex.quote(step.stdin_file)} || exit; {line}"
    return line


def in_terminal(line: str) -> str:
    """Return a command that runs `line` in a terminal. Its input is not echoed, and no pager waits for a key."""
    return f"TERM=xterm PAGER=cat {TERMINAL_PROGRAM} {shlex.quote(line)}"


@dataclass(frozen=True)
class CommandExit:
    """The result of a command. `error_lines` are the first error messages in its whole output.

    Checks read those and `output_tail`. A report may quote only `masked_errors` and `masked_output`.
    If `output_tail` is not the whole output, `long_output` is the name by which `search_output` finds that.
    """

    exit_code: int | None
    interruption: Message  # why it was cut short, such as a timeout or a reboot (exit code 1); otherwise empty
    output_tail: str
    connection_lost: bool = False
    error_lines: tuple[str, ...] = ()
    long_output: str = ""
    untraced_tail: str | None = None  # the end of the output without a shell's trace; None if there is no trace
    stdin: str = field(default="", repr=False)

    @property
    def masked_output(self) -> str:
        if self.untraced_tail is not None:
            return self._mask(self.untraced_tail)
        return self._mask(_drop_cut_start(self.output_tail) if self.long_output else self.output_tail)

    @property
    def masked_errors(self) -> tuple[str, ...]:
        return tuple(map(self._mask, self.error_lines))

    def _mask(self, output: str) -> str:
        """Mask secrets, and the lines of its input that a program has repeated."""
        for line in sorted(map(str.strip, self.stdin.splitlines()), key=len, reverse=True):
            if len(line) >= MIN_PIECE_LENGTH:
                output = output.replace(line, _INPUT_MARKER)
        return mask_output(output)


def run_step_line(machine: Machine, step: Step, line: str, variables: Mapping[str, str]) -> CommandExit:
    """Run the command that carries out a step, with the step's terminal and input. Only its title is recorded."""
    line, label = with_terminal_and_input(step, line), f"# {title_of(step)}"
    return run_shell_line(machine, line, variables, timeout=step.timeout, stdin=step.stdin, label=label)


def run_shell_line(
    machine: Machine, line: str, variables: Mapping[str, str], *, timeout: float, stdin: str = "", label: str = ""
) -> CommandExit:
    """Run a command as root in bash, without a terminal and with these environment variables.

    The command ends when its shell exits, and background processes keep running. After `timeout` seconds (more on
    a slow host), it is killed with all its children. A masked `label` is recorded in place of the command.
    """
    secret_values.remember_variables(variables)
    environment = {**ROOT_VARIABLES, **variables}
    exports = "\n".join(f"export {name}={shlex.quote(value)}" for name, value in environment.items())
    # If a signal ends the command, this shell prints its source. So that names only the arguments.
    call = f'set -- -c {shlex.quote(line)}\n/bin/bash "$@"'
    script = f"{exports}\nmkdir -p {PROCEDURE_DIRECTORY}\ncd {PROCEDURE_DIRECTORY}\n{call}"
    started = time.monotonic()
    name = next_step_name()
    upload_script(machine, name, script, stdin)
    lost_connection = False
    try:
        status, interruption, output = run_script(machine, name, timeout)
    except MachineUnreachable as error:  # nothing is known of the step after its start
        status, interruption, output = None, summarize_error(error), ""
        lost_connection = True
    long_output = name if len(output.encode(errors="replace")) >= OUTPUT_TAIL_BYTES else ""
    result = CommandExit(status, interruption, strip_control_characters(output), lost_connection, stdin=stdin)
    command = label or mask_output(line)
    result = _read_output(machine, command, replace(result, long_output=long_output))
    trace.emit_command_finished(
        machine.name,
        command,
        exit_status=status,
        stdout=f"[...]\n{result.masked_output}" if long_output else result.masked_output,
        stderr=str(interruption),
        duration=time.monotonic() - started,
        why=message("a step of the procedure"),
    )
    return result


def _read_output(machine: Machine, command: str, result: CommandExit) -> CommandExit:
    """Add the errors of the whole output to a result, and move a shell's trace to the private log."""
    output = error_output = result.output_tail
    if result.long_output:  # the first errors may lie before the tail, and so may the start of a traced command
        error_output = ""
        with suppress(LabBroken):  # the step's result is valid without its error lines
            traced_output = read_output_if_found(machine, result.long_output, TRACE_PATTERN)
            output = strip_control_characters(traced_output) or output
            error_output = strip_control_characters(search_output(machine, result.long_output, ERROR_PATTERN))
    if traced_commands := list_traced_commands(output):
        trace.log_privately(f"{machine.name}$ {command} (exit {result.exit_code})", mask_output(output))
        result = replace(result, untraced_tail=_take_last_lines(hide_traces(output)))
        error_output = drop_lines_of_commands(error_output, traced_commands)
    return replace(result, error_lines=find_error_lines(error_output))


def _take_last_lines(output: str) -> str:
    return output if len(output) <= OUTPUT_TAIL_BYTES else _drop_cut_start(output[-OUTPUT_TAIL_BYTES:])


def _drop_cut_start(tail: str) -> str:
    """Drop the first line, which may be cut off inside a secret. Of a single line, drop a word."""
    return tail.partition("\n" if "\n" in tail.strip() else " ")[2]


def _why_skipped(step: Step, targets: Sequence[Machine]) -> Message:
    line = title_of(step)
    if not targets:
        return message("`{line}` was not run: no node matches `on: {part}`", line=line, part=step.on)
    return message("`{line}` was skipped, because an earlier step failed on {machines:,}", line=line, machines=targets)


def _lacks_a_tool(result: CommandExit) -> bool:
    says_not_found = re.search(r"(command|Unit \S+) not found", result.output_tail)
    return result.exit_code == _NOT_FOUND_STATUS or bool(result.exit_code and says_not_found)


def title_of(step: Step) -> str:
    """Return what progress and reports call a step: its name, or else its position and the carried files it runs."""
    if name := name_of(step):
        return name
    if not step.run:
        return f"start {step.service}"
    position = step.position or "step"
    return f"{position} ({', '.join(step.carried_files)})" if step.carried_files else position


def name_of(step: Step) -> str:
    """Return a step's name as reports may quote it; empty if it has none."""
    return mask_output(" ".join((step.name or "").split()))


def command_of(step: Step) -> str:
    """Return a step's masked command, for the private log and the ticket. It may still have a password."""
    return mask_output(step.run)


def require_steps_succeeded(runs: Sequence[StepRun]) -> None:
    """Raise UsageProblem if a setup step failed, or LabBroken if its machine was lost."""
    if lost_connection := [run.machine for run in runs if run.result.connection_lost]:
        raise LabBroken(message("{machines:,} cannot be reached", machines=lost_connection))
    for run in runs:
        if not run.succeeded and not run.step.allow_failure:
            why = run.result.interruption or run.result.masked_output.strip() or f"exit {run.result.exit_code}"
            text = message(
                "The {phase} step `{line}` failed on {machine}: {why}",
                phase=run.phase,
                line=title_of(run.step),
                machine=run.machine,
                why=why,
            )
            raise UsageProblem(text)
