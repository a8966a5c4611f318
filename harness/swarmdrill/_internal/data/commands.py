"""Run a drill's data steps, custom disaster steps and queries. They may reveal data, so no output is recorded.

A query is a command in a service's container whose output must survive a restore. A store is a volume or bind mount.
`declared` is the `data:` section of drill.yaml, with the services and stores that it names. Its `seed` steps create the
initial data, and its `change` steps modify it before each backup.
"""

import hashlib
import shlex
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message, summarize_error
from swarmdrill._internal.base.text import strip_control_characters
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.containers import RunningContainer, all_containers
from swarmdrill._internal.data.inventory import matches_any_name, queried_stores
from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.error_lines import quote_output
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun, StepRunner, exec_options, require_steps_succeeded, title_of
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.judge.data_model import ANY_SLOT, QueryResult, Store
from swarmdrill._internal.judge.partial_losses import apply_acceptance
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import hmac_digest
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.accept_rules import accepted_losses
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import DataStep, Query
from swarmdrill._internal.request.stacks.resolved import KeyPath

_STEADY_SECONDS = 30  # the time allowed for a query's output to become steady
_QUERY_TIMEOUT_SECONDS = 300
_STDERR_FILE = "/run/swarmdrill-query-errors"
_BLANK_CHECKSUMS = {hashlib.sha256(each).hexdigest() for each in (b"", b"\n")}


class _QueryRun(NamedTuple):
    key: str  # the query's name, followed by `@SLOT` (the replica number) or `@MACHINE` if there are several results
    result: QueryResult
    stderr: str


def run_steps(declared_data: DeclaredData, key: str, roles: MachineRoles, backup_number: int) -> None:
    """Run the steps of `data.seed` or `data.change`, as `key` says. Raises UsageProblem if a step fails."""
    run_private_steps(declared_data, getattr(declared_data.data, key), ("data", key), roles, backup_number)


def run_seed_step(declared: DeclaredData, number: int, roles: MachineRoles) -> None:
    """Run one step of `data.seed`. Raises UsageProblem if it fails."""
    for runs in _run_each_step(declared, [(number, declared.data.seed[number])], ("data", "seed"), roles, 0):
        require_steps_succeeded(runs)


def run_private_steps(
    declared: DeclaredData, steps: Sequence[DataStep], key_path: KeyPath, roles: MachineRoles, backup_number: int
) -> None:
    """Run the data or disaster steps at `key_path` in drill.yaml, unrecorded. Raises UsageProblem if one fails."""
    for runs in _run_each_step(declared, enumerate(steps), key_path, roles, backup_number):
        require_steps_succeeded(runs)


def try_change_after_restore(declared: DeclaredData, roles: MachineRoles, backup_number: int) -> list[Reason]:
    """Run `data.change`, and return a finding if a step fails. Its output stays out of the reports."""
    return apply_acceptance(_try_change(declared, roles, backup_number), accepted_losses(declared.drill.spec))


def _try_change(declared: DeclaredData, roles: MachineRoles, backup_number: int) -> list[Reason]:
    try:
        for runs in _run_each_step(declared, enumerate(declared.data.change), ("data", "change"), roles, backup_number):
            for run in (each for each in runs if not each.succeeded and not each.step.allow_failure):
                why = run.result.interruption or message(
                    "it exits with code {status}", status=run.result.exit_code or 0
                )
                text = message(
                    "{step} worked before the disaster, but not after the restore: {why}",
                    step=title_of(run.step),
                    why=why,
                )
                return [Reason(Cause.CHANGE_FAILED, text, run.machine, evidence=(text,))]
    except UsageProblem as problem:  # the step's service has no task
        return [Reason(Cause.CHANGE_FAILED, problem.message, evidence=(problem.message,))]
    return []


def _run_each_step(
    declared: DeclaredData,
    numbered_steps: Iterable[tuple[int, DataStep]],
    key_path: KeyPath,
    roles: MachineRoles,
    backup_number: int,
) -> Iterator[Sequence[StepRun]]:
    variables = {**servers.step_variables(declared.drill.spec), "BACKUP": str(backup_number)}
    phase = str(key_path[1]) if key_path[0] == "data" else "disaster"  # "seed", "change" or "disaster"
    for number, step in numbered_steps:
        command, machines = step.run, step.on
        if step.service:  # run the step in one of the service's containers, through `docker exec`
            service = min(declared.resolve_services(step.service))  # the preflight check allows only one match
            if service in declared.stand_in_services:  # it runs a stub in place of its own image
                continue
            task = next((each for each in all_containers(roles.cluster) if each.service == service), None)
            if task is None:
                require_healthy_lab(roles.cluster)  # raises LabBroken if the lab, not the drill, is to blame
                text = message("{service} has no running task", service=service)
                raise declared.drill.file.error_at((*key_path, number), text)
            machines = task.machine
            in_task = shlex.join(["docker", "exec", *exec_options(step, variables), task.id])
            command = f"{in_task} {step.container_command}"
        resolved_step = step.model_copy(update={"run": command, "on": machines, "service": None})
        with trace.hiding_command_output():
            runs = StepRunner(variables).run(phase, [resolved_step], roles)
        if not all(each.succeeded for each in runs):
            require_healthy_lab(roles.cluster)
        yield runs


def run_queries(declared: DeclaredData, cluster: Cluster, stores: Collection[Store] = ()) -> dict[str, QueryResult]:
    """Run the queries in the tasks of their services, and return the results by key. Raises LabBroken."""
    indexes = _runnable_query_indexes(declared)
    running = all_containers(cluster) if indexes else []
    return {run.key: run.result for index in indexes for run in _run_query(declared, index, cluster, stores, running)}


def record_baseline_queries(
    declared: DeclaredData, cluster: Cluster, stores: Collection[Store] = ()
) -> dict[str, QueryResult]:
    """Wait until each query prints the same output twice in every task, and return these pre-backup results.

    A result that never becomes steady has its `problem` set. Raises UsageProblem if a query has no steady result.
    """
    results: dict[str, QueryResult] = {}
    for index in _runnable_query_indexes(declared):
        results |= _wait_for_steady_results(declared, index, cluster, stores)
    return results


def _wait_for_steady_results(
    declared: DeclaredData, query_index: int, cluster: Cluster, stores: Collection[Store]
) -> dict[str, QueryResult]:
    latest_results: dict[str, QueryResult] = {}
    error_outputs: list[str] = []

    def run_twice_and_compare() -> Answer[None]:
        run_query = partial(_run_query, declared, query_index, cluster, stores, all_containers(cluster))
        first_runs = list(run_query())
        has_output = any(run.result.status == 0 and run.result.digest for run in first_runs)
        second_results = {run.key: run.result for run in run_query()} if has_output else {}
        error_outputs.extend(quote_output(run.stderr) for run in first_runs if run.stderr)
        latest_results.clear()
        problems = []
        for key, result, _stderr in first_runs:
            if problem := _why_unusable(result, repeated=second_results.get(key)):
                problems.append(problem)
            text = message("Before the backup on {machine}: {why}", machine=result.machine, why=problem)
            latest_results[key] = replace(result, problem=text if problem else "")
        return NotYet(join_messages(dict.fromkeys(problems))) if problems else Done(None)

    try:
        cluster.wait(message("the query works before the backup"), run_twice_and_compare, seconds=_STEADY_SECONDS)
    except ConditionNotMet as problem:
        require_healthy_lab(cluster, reasons=[timeout_finding(summarize_error(problem))])
        if all(each.problem for each in latest_results.values()):  # fail only if no task has a steady result
            text = message("{problems:;}", problems=[summarize_error(problem), *error_outputs[-1:]])  # the last, if any
            raise declared.drill.file.error_at(("data", "queries", query_index), text) from None
    return latest_results


def _why_unusable(result: QueryResult, repeated: QueryResult | None) -> Message:
    """Return why `result` cannot be a baseline, or NO_MESSAGE. `repeated` is the result of a second run."""
    if result.status is None:
        return message("{service} has no running task", service=result.service)
    if result.status != 0:
        return message("it exits with code {status}", status=result.status)
    if not result.digest:
        return message("it prints nothing; add data with data.seed")
    return NO_MESSAGE if result == repeated else message("its output keeps changing")


def _runnable_query_indexes(declared: DeclaredData) -> list[int]:
    """Return the indexes of the queries, except those of stand-in services, which run a stub and not their image."""
    services_per_query = (declared.resolve_services(query.service) for query in declared.data.queries)
    return [index for index, services in enumerate(services_per_query) if not services & declared.stand_in_services]


def _run_query(
    declared: DeclaredData, index: int, cluster: Cluster, stores: Collection[Store], running: Sequence[RunningContainer]
) -> Iterator[_QueryRun]:
    """Yield a query's result for each task of its service, or a single result if no task runs or any one will do."""
    query = declared.data.queries[index]
    service = min(declared.resolve_services(query.service))  # the preflight check allows only one match
    # Until a task's mounts show the queried store, take its name from the query's `volume` option.
    volume_names = declared.stores_for_query(query)
    existing_names = [each.name for each in stores if matches_any_name(each, volume_names)]
    default_store = min(existing_names or volume_names, default="")
    blank_result = QueryResult(store=default_store, service=service, query=declared.data.query_names[index])
    oldest_first = sorted((each for each in running if each.service == service), key=lambda each: each.created_at)
    # Keep the newest container of each place: a slot (replica number) or, for a global service, a machine.
    task_by_place = {each.slot or each.machine: each for each in oldest_first}
    stores_by_place = {place: queried_stores(query, task, stores, declared) for place, task in task_by_place.items()}
    if not task_by_place:
        yield _QueryRun(blank_result.query, blank_result, stderr="")
    elif query.volume is not None and not any(stores_by_place.values()):
        # No task mounts the query's volume, so the query must ask another service for the data. Any task can do that.
        any_task = next(iter(task_by_place.values()))
        yield _exec_query(cluster, any_task, query, replace(blank_result, slot=ANY_SLOT))
    else:
        yield from _run_in_each_task(cluster, query, blank_result, task_by_place, stores_by_place)


def _run_in_each_task(
    cluster: Cluster,
    query: Query,
    blank_result: QueryResult,
    task_by_place: Mapping[str, RunningContainer],
    stores_by_place: Mapping[str, Sequence[Store]],
) -> Iterator[_QueryRun]:
    """Fill in `blank_result` for each task. Tasks with the same stores on one machine share one execution."""
    run_by_location: dict[object, _QueryRun] = {}
    for place, task in sorted(task_by_place.items()):
        store_names = tuple(each.name for each in stores_by_place[place])
        location = (task.machine, store_names or task.id)  # without a store, the data is in the container itself
        if location not in run_by_location:
            run_by_location[location] = _exec_query(cluster, task, query, blank_result)
        key, result, stderr = run_by_location[location]
        only_store = store_names[0] if len(store_names) == 1 else ""  # of several, any one may hold the queried data
        result = replace(result, slot=task.slot, store=only_store, candidates=() if only_store else store_names)
        yield _QueryRun(key if len(task_by_place) == 1 else f"{key}@{place}", result, stderr)


def _exec_query(cluster: Cluster, task: RunningContainer, query: Query, blank_result: QueryResult) -> _QueryRun:
    """Run a query in a task. Fill in `blank_result` with the machine, the exit code and the HMAC of any output."""
    machine = cluster.machine(task.machine)
    # `typed` runs `docker LINE` in a shell. The command comes from stdin, and only a checksum leaves the machine.
    line = f'exec {task.id} {query.container_command} 2>{_STDERR_FILE} | sha256sum; echo "${{PIPESTATUS[0]}}"'
    with trace.hiding_command_output():
        reply = machine.engine.typed(
            line, why=message("read the data"), timeout=_QUERY_TIMEOUT_SECONDS, stdin=query.exec
        )
        if not reply.stdout.strip():  # the node's shell failed, and not the query
            raise LabBroken(message("{what} could not be checked: {why}", what=blank_result.query, why=reply.text))
        checksum, _file_name, exit_code = reply.stdout.split()
        stderr = machine.shell.quietly(f"head --bytes=300 {_STDERR_FILE}").strip() if int(exit_code) != 0 else ""
    digest = "" if checksum in _BLANK_CHECKSUMS else hmac_digest(checksum)
    result = replace(blank_result, machine=task.machine, status=int(exit_code), digest=digest)
    return _QueryRun(result.query, result, strip_control_characters(stderr))
