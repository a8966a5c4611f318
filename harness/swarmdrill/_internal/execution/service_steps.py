"""Run a backup or restore step in the tasks of a service."""

import re
import shlex
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from uuid import uuid4

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.base.waiting import Answer
from swarmdrill._internal.execution.health_intervals import IntervalShortener
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.service_tasks import (
    ENDED_STATES,
    ServiceView,
    StepPlace,
    TaskContainer,
    list_task_hosts,
    poll_step_place,
)
from swarmdrill._internal.execution.stack_adapter import StackAdapter
from swarmdrill._internal.execution.started_tasks import temporary_copy, triggered, wait_for_new_tasks
from swarmdrill._internal.execution.steps import (
    PROCEDURE_DIRECTORY,
    CommandExit,
    StepRun,
    StepRunner,
    exec_options,
    run_shell_line,
    run_step_line,
    show_step_result,
    title_of,
)
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.observe.observer import read_node_ids
from swarmdrill._internal.request.drill_file import Step

# Marks the processes on a node that only relay a step to its container. Faults send them no signal.
SERVICE_VARIABLE = "SWARMDRILL_SERVICE"
# The time to wait for a task. A backup begins on a running swarm, but a restore may just have deployed the service.
_BACKUP_WAIT_SECONDS, _RESTORE_WAIT_SECONDS = 45, 210
NO_SHELL = re.compile(r'"sh\\?": executable file not found')
_SINGLE_QUOTED = re.compile("'[^']*'")
_SHELL_SYNTAX = re.compile(r"[$`|&;<>\n]")
_LOG_SECONDS = 60
_INPUT_FILE = "/swarmdrill-input"
_NEEDS_SHELL = CommandExit(127, message("the image has no sh, so run must be one command without shell syntax"), "")


class ProcedureRunner(StepRunner):
    """Also runs steps with `service:`. `resolve_services` returns the full names that a service's name matches."""

    def __init__(
        self,
        variables: Mapping[str, str],
        resolve_services: Callable[[str], Collection[str]],
        shortener: IntervalShortener,
        adapter: StackAdapter | None = None,
    ) -> None:
        super().__init__(variables)
        self._resolve_services = resolve_services
        self._shortener = shortener
        self._adapter = adapter

    def _run_where_possible(
        self, phase: str, step: Step, roles: MachineRoles, failed: Collection[str], only: Sequence[Machine] | None
    ) -> list[StepRun]:
        if step.service is None:
            adapting = self._adapter.adapting(roles, only, phase) if self._adapter else nullcontext()
            with adapting, self._shortener.polling_during_step(roles.cluster):
                return super()._run_where_possible(phase, step, roles, failed, only)
        name = min(self._resolve_services(step.service))  # the preflight check allows only one match
        if failed:  # its task may run on any node, so a failure on any node may have left it without its input
            self._note_skipped(step, [each for each in roles.all_machines if each.name in failed])
            return []
        started_at = time.time()
        with trace.phase("{machines:,}: {line}", machines=[name], line=title_of(step)):
            try:
                runs = self._run_in_service(phase, step, name, roles, only)
            except (ConditionNotMet, DaemonError) as problem:
                result = CommandExit(1, summarize_error(problem), "")
                runs = [StepRun(phase, roles.cluster.managers[0].name, step, result, started_at, time.time())]
            show_step_result(runs)
        return [replace(each, service=name) for each in runs]

    def _run_in_service(
        self, phase: str, step: Step, name: str, roles: MachineRoles, only: Sequence[Machine] | None
    ) -> list[StepRun]:
        cluster = roles.cluster.of_machines([each for each in roles.cluster.machines if only is None or each in only])

        def poll() -> Answer[StepPlace]:
            self._shortener.poll(cluster)
            return poll_step_place(cluster, name, has_command=bool(step.run), needs_manager=phase != "backup")

        what = message("{service} is ready for the step", service=name)
        place = cluster.wait(what, poll, seconds=_BACKUP_WAIT_SECONDS if phase == "backup" else _RESTORE_WAIT_SECONDS)
        started_at = time.time()
        containers = {each.machine: each for each in place.containers}

        def execute(machine: Machine, variables: Mapping[str, str]) -> CommandExit:
            return _run_in_container(step, containers[machine], {**variables, SERVICE_VARIABLE: name})

        runs = self._run_step(phase, step, [*containers], roles, execute) if containers else []
        results = []
        if place.service and not containers:
            results += _run_in_new_tasks(step, place.service, cluster, {**self._variables, SERVICE_VARIABLE: name})
        if place.service and place.service.is_global and only is not None:
            no_task = CommandExit(1, message("{service} has no running task", service=name), "")
            nodes_down = {each.name for each in roles.cluster.machines if each not in only}
            results += [(node, no_task) for node in sorted(nodes_down & list_task_hosts(place.service))]
        return runs + [StepRun(phase, node, step, result, started_at, time.time()) for node, result in results]


def _run_in_container(step: Step, container: TaskContainer, variables: Mapping[str, str]) -> CommandExit:
    """Run a step's command with `docker exec`: in `sh` or, if the image has none, directly."""
    machine = container.machine
    shell_test = machine.engine.typed(f"exec {container.id} sh -c : 2>&1 | cat", why=message("a step of the procedure"))
    lacks_shell = NO_SHELL.search(shell_test.stdout)
    command = _plain_words(step.run) if lacks_shell else ["sh", "-c", step.run]
    if not command:
        return _NEEDS_SHELL
    mark = f"SWARMDRILL_STEP={uuid4().hex}"
    options = exec_options(step, [mark, *_named_variables(step, variables)])
    result = run_step_line(machine, step, shlex.join(["docker", "exec", *options, container.id, *command]), variables)
    if result.exit_code is None and not result.connection_lost:  # the timeout has ended only Docker's client
        machine.run(f"grep -lszx {mark} /proc/[0-9]*/environ | cut -d/ -f3 | xargs -r kill -KILL", check=False)
    return result


def _run_in_new_tasks(
    step: Step, service: ServiceView, cluster: Cluster, variables: Mapping[str, str]
) -> list[tuple[str, CommandExit]]:
    """Start the service, or a copy with the step's command. Return each task's node and result.

    Raises ConditionNotMet or DaemonError if Swarm does not accept that.
    """
    timed_out = CommandExit(None, message("timed out after {seconds:g} s", seconds=step.timeout), "")

    def run(start: AbstractContextManager[str]) -> list[tuple[str, CommandExit]]:
        with start as name:
            tasks = wait_for_new_tasks(cluster, name, service.tasks, step.timeout)
            names_by_id = {node_id: name for name, node_id in read_node_ids(cluster).items()}
            results = []
            for task in tasks:
                node = names_by_id.get(task.get("NodeID", ""), service.manager.name)
                line = _report_line(task)
                # This command reads no input, but the task's log may repeat the step's.
                result = run_shell_line(cluster.machine(node), line, variables, timeout=_LOG_SECONDS, stdin=step.stdin)
                if task["Status"]["State"] not in ENDED_STATES:
                    result = replace(result, exit_code=None, interruption=timed_out.interruption)
                results.append((node, result))
            return results or [(service.manager.name, timed_out)]

    if not step.run:
        return run(triggered(cluster, service))
    named = _named_variables(step, variables)
    command = ["sh", "-c", step.run]
    if step.stdin:
        named["SWARMDRILL_INPUT"] = step.stdin
        command = ["sh", "-c", f'printf %s "$SWARMDRILL_INPUT" | {shlex.join(command)}']
    input_file = _share_input_file(step.stdin_file, cluster) if step.stdin_file else None
    if input_file:
        command = ["sh", "-c", f"exec {shlex.join(command)} < {input_file}"]
    results = run(temporary_copy(service, command, named, tty=step.tty, user=step.user, mounted_file=input_file))
    if not all(result.exit_code and NO_SHELL.search(result.output_tail) for _, result in results):
        return results
    if step.stdin or input_file or not (words := _plain_words(step.run)):
        return [(node, _NEEDS_SHELL) for node, _ in results]
    return run(temporary_copy(service, words, named, tty=step.tty, user=step.user))


def _share_input_file(carried_file: str, cluster: Cluster) -> str:
    """Copy a carried file on every node, so that any user in a container can read it. Return the copy's path."""
    command = f"cd {PROCEDURE_DIRECTORY} && install --mode=0444 -- {shlex.quote(carried_file)} {_INPUT_FILE}"
    cluster.on_each(lambda machine: machine.shell.quietly(command), cluster.machines)
    return _INPUT_FILE


def _report_line(task: Document) -> str:
    """Return a command that ends a task if it still runs, prints its output, and exits with its status."""
    status = task["Status"]
    container = status.get("ContainerStatus") or {}
    commands: list[Sequence[str]] = []
    if container_id := container.get("ContainerID"):
        if status["State"] not in ENDED_STATES:
            commands.append(["docker", "kill", container_id])
        commands.append(["docker", "logs", container_id])
    if status.get("Err") and "non-zero exit" not in status["Err"]:  # Swarm could not start it
        commands.append(["echo", status["Err"]])
    exit_code = 0 if status["State"] == "complete" else max(container.get("ExitCode", 0), 1)
    return "; ".join([*map(shlex.join, commands), f"exit {exit_code}"])


def _named_variables(step: Step, variables: Mapping[str, str]) -> dict[str, str]:
    """Return the variables that the command uses. Any others could hide a mistake in the service's own settings."""
    used = re.findall(r"\$\{?(\w+)", step.run)
    return {name: value for name, value in variables.items() if name in used}


def _plain_words(command: str) -> list[str]:
    """Split a command into words. Return none if only a shell could run it."""
    try:
        return [] if _SHELL_SYNTAX.search(_SINGLE_QUOTED.sub("", command.strip())) else shlex.split(command)
    except ValueError:  # a quote is not closed
        return []
