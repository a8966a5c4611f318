"""Check a swarm that was restored from a real backup against the stacks, volumes and queries of its drill file.

Unlike in a lab drill, the swarm was never observed before, so a `Baseline` supplies only settings, not a past state.
"""

from collections.abc import Iterable, Iterator

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.judge.expectation_model import (
    INCONCLUSIVE_OUTCOMES,
    DatabaseAccess,
    Expectations,
    ExpectedService,
    QueryOutcome,
    RestoredQuery,
    RestoredVolume,
    VolumeContent,
)
from swarmdrill._internal.judge.expected_databases import check_restored_database, find_unchecked_parts
from swarmdrill._internal.judge.observation import Baseline, Observation, Service
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.queries import QUERY_SETTLE_SECONDS
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.services import (
    BATCH_DELAY_SECONDS,
    SETTLE_SECONDS,
    describe_task_failure,
    diagnose_scaled_down,
    diagnose_task_failure,
    stable_tasks,
)

_MIN_TOO_LOW = message("A new installation meets its min too. Raise it to what only real data reaches.")


def check_expected_services(baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Check that the swarm runs the stacks' services. `_find_services_that_never_ran` covers those that cannot."""
    if now.services is None or now.expectations is None:
        yield _report_missing_observation(message("Services"), now)
        return
    for name, expected in now.expectations.services.items():
        if name not in now.services:
            text = message("The restored swarm has no service {service}", service=name)
            # `final_after`: once the failure has lasted this many seconds, the wait for recovery may end early.
            yield Reason(Cause.OBJECTS_LOST, text, subject=name, final_after=SETTLE_SECONDS)
        elif expected.has_replicas and not expected.lacks:
            yield from _check_tasks(name, expected, now.services[name], baseline.stable_seconds)


def _check_tasks(
    name: str, expected: ExpectedService, service: Service, stable_seconds: float
) -> Iterator[Reason | NotChecked]:
    """Fail a service with too few stable tasks. A job, or a service too large for the lab, is "not checked"."""
    what = message("service {service}", service=name)
    stable_count = len(stable_tasks(service, stable_seconds))  # the tasks that have been up for `stable_seconds`
    minimum = max(service.wanted, 1)  # `wanted` is the restored replica count, which must not be 0
    if stable_count >= minimum:
        return
    if _is_batch_service(expected, service):
        yield NotChecked(what, message("It is a job, or its tasks finish by themselves"))
    elif stable_count > 0 and stable_count >= service.wanted - expected.unplaceable:  # the rest need a larger lab
        why = message("The lab has room for {now} of its {count} tasks", now=stable_count, count=service.wanted)
        yield NotChecked(what, why)
    elif service.mode == "replicated" and not service.wanted:
        text = message("{service} is scaled to 0, although its stack file has replicas", service=name)
        yield diagnose_scaled_down(Reason(Cause.NOT_SERVING, text, subject=name, final_after=SETTLE_SECONDS))
    elif expected.may_fail:
        yield NotChecked(what, message("judge.allow_failing allows it to fail"))
    else:
        text = message("{service} has {now} of {count} stable tasks", service=name, now=stable_count, count=minimum)
        cause = Cause.SERVICE_DEGRADED if service.running or service.crashed else Cause.NOT_SERVING
        final_after = SETTLE_SECONDS if service.paused else None
        text = join_messages([text, *describe_task_failure(service)])
        yield diagnose_task_failure(Reason(cause, text, subject=name, final_after=final_after), service)


def _is_batch_service(expected: ExpectedService, service: Service) -> bool:
    """Whether a service needs no running task: it is a job or, without a crash, has finished or awaits its next run."""
    if service.mode == "job":
        return True
    if not expected.may_exit or service.wanted <= 0 or service.crashed:  # `may_exit`: no port and no health check
        return False
    if service.completed:  # a task has exited 0 in the lab
        return True
    # None has yet. So the service must be idle, and its restored task history must show an earlier exit code 0.
    if service.running or not expected.has_completed:
        return False
    if service.scheduled:  # another run is planned: a long restart delay means that the service is periodic
        return service.restart_delay >= BATCH_DELAY_SECONDS
    return service.may_finish  # no run is planned, which is normal for a service that runs only once


def check_expected_data(_: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Check that each listed volume has files on its task's node, and each query's output meets `min` and `max_age`."""
    expectations = now.expectations
    if expectations is None or expectations.volumes is None or expectations.queries is None:
        yield _report_missing_observation(message("Data"), now)
        return
    yield from filter(None, map(_find_volume_failure, expectations.volumes))
    yield from filter(None, map(_find_query_failure, expectations.queries))
    for database in expectations.databases:
        yield from check_restored_database(database)
    for each in expectations.queries:
        if each.outcome is QueryOutcome.NO_EXPECTATION:
            yield NotChecked(_describe_query(each), message("It has neither min nor max_age, so any output passes"))
        elif each.outcome is QueryOutcome.MET_WITHOUT_BACKUP:
            yield NotChecked(_describe_query(each), _MIN_TOO_LOW)


def _find_volume_failure(volume: RestoredVolume) -> Reason | None:
    if volume.content is VolumeContent.EMPTY:
        text = message(
            "{name} holds no data on {machine}, where {service} runs",
            name=volume.name,
            machine=volume.machine,
            service=volume.service,
        )
    elif volume.content is VolumeContent.NOT_MOUNTED:
        text = message("The restored {service} does not mount {name}", service=volume.service, name=volume.name)
    else:
        return None
    return Reason(Cause.DATA_EMPTY, text, volume.machine, subject=volume.name, final_after=SETTLE_SECONDS)


def _find_query_failure(query: RestoredQuery) -> Reason | None:
    """Return the failure, if any, of a query: a command from the drill file that prints application data."""
    name = _describe_query(query)
    texts = {
        QueryOutcome.FAILED: message("{query} fails with exit code {status}", query=name, status=query.exit_code),
        QueryOutcome.NO_TABLE: message("{query} reads a table that does not exist", query=name),
        QueryOutcome.NO_OUTPUT: message("{query} prints nothing", query=name),
        QueryOutcome.NOT_A_NUMBER: message("{query} has a min, but does not print one number", query=name),
        QueryOutcome.BELOW_MINIMUM: message("{query} prints less than its min", query=name),
        QueryOutcome.NOT_A_TIME: message("{query} has a max_age, but does not print one time", query=name),
        QueryOutcome.TOO_OLD: message(
            "{query} prints {time}, which is older than its max_age",
            query=name,
            time=query.printed_time or message("a time"),
        ),
    }
    if query.outcome not in texts:
        return None
    cause = Cause.DATA_STALE if query.outcome is QueryOutcome.TOO_OLD else Cause.QUERY_MISMATCH
    # A non-zero exit code never ends the wait early, because a large database refuses queries while it replays its log.
    final_after = None if query.outcome is QueryOutcome.FAILED else QUERY_SETTLE_SECONDS
    return Reason(cause, texts[query.outcome], query.machine, subject=query.name, final_after=final_after)


def find_unchecked_expectations(now: Observation) -> Iterator[NotChecked]:
    """Yield each service, volume, query and probe that gave no evidence of a restore. `required` rules out a pass."""
    expectations = now.expectations
    if expectations is None:
        return

    def explain_missing_task(service: str) -> str:
        return expectations.services[service].lacks or message("{service} has no running task", service=service)

    yield from _find_services_that_never_ran(expectations)
    volumes, queries = expectations.volumes or (), expectations.queries or ()
    for volume in volumes:
        if volume.content is VolumeContent.NO_TASK:
            yield NotChecked(volume.name, explain_missing_task(volume.service), required=True, accept_as=volume.name)
        elif volume.content is VolumeContent.OWN_FILES and not volume.is_queried:  # files of unknown origin
            why = message(
                "Its files on {machine} may come from `provision` or from {service} itself, instead of the backup. "
                "Restore them before the service starts, or add a query with min or max_age.",
                machine=volume.machine,
                service=volume.service,
            )
            yield NotChecked(volume.name, why, required=True, accept_as=volume.name)
    for query in queries:
        if query.outcome is QueryOutcome.NO_TASK:
            yield _report_unproven_query(query, explain_missing_task(query.service))
        elif query.outcome is QueryOutcome.AFTER_RESTORE:
            why = message("Its time is later than the start of the restore. Print it with its zone, or in seconds.")
            yield _report_unproven_query(query, why)
        elif query.outcome is QueryOutcome.UNKNOWN_FORMAT:
            why = message(
                "Its output, which is in the private log, has an unknown format. Print only one number, or one time "
                "in epoch seconds or ISO 8601. To omit headers, use `psql -qAt`, `mariadb -N` or `mongosh --quiet`."
            )
            yield _report_unproven_query(query, why)
    for database in expectations.databases:
        yield from find_unchecked_parts(database)
        if database.access is DatabaseAccess.NO_TASK:
            what = message("database {name}", name=database.service)
            yield NotChecked(what, explain_missing_task(database.service), required=True, accept_as=database.service)
    services_with_files = {each.service for each in volumes if each.content is VolumeContent.RESTORED_FILES}
    services_with_limits = {each.service for each in queries if each.outcome not in INCONCLUSIVE_OUTCOMES}
    for service in sorted({each.service for each in queries} - services_with_files - services_with_limits):
        why = message("An empty database could pass its queries. Give one of them a min or a max_age.")
        if any(query.service == service and query.outcome is QueryOutcome.MET_WITHOUT_BACKUP for query in queries):
            why = _MIN_TOO_LOW
        *_, last_query = (query for query in queries if query.service == service)
        yield NotChecked(message("service {service}", service=service), why, required=True, accept_as=last_query.name)
    for name, reason in expectations.skipped_probes.items():
        yield NotChecked(message("probe {probe}", probe=name), reason, required=True)


def _find_services_that_never_ran(expectations: Expectations) -> Iterator[NotChecked]:
    """Yield the services that need something that the lab lacks, such as their image."""
    for name, expected in expectations.services.items():
        if not expected.lacks:
            continue
        if expected.may_fail or not expected.has_replicas:
            yield NotChecked(message("service {service}", service=name), expected.lacks)
            continue
        why = message(
            "It never ran. To test without it, write `allow_failing: [{service}]` under `judge`. The cause: {why}",
            service=name,
            why=expected.lacks,
        )
        yield NotChecked(message("The service {service}", service=name), why, required=True)


def find_unproven_expectations(now: Observation, not_checked: Iterable[NotChecked]) -> Iterator[MissingProof]:
    """Yield the required checks of listed data that could not run."""
    if now.expectations is None:
        return
    for check in not_checked:
        if check.required and check.accept_as:
            yield MissingProof(check.what, check.why, accept_as=(check.accept_as,))


def find_unproven_databases(now: Observation) -> Iterator[MissingProof]:
    """Yield each listed database whose rows the application may have created as it started."""
    if (expectations := now.expectations) is None:
        return
    queried = {each.service for each in expectations.queries or () if each.outcome not in INCONCLUSIVE_OUTCOMES}
    for each in expectations.databases:
        if each.is_listed and each.rows and each.service not in queried:
            yield MissingProof(
                message("database {name}", name=each.service),
                message("It has rows, but so can a new installation"),
                message(
                    "Add a query in that service to data.queries, with a `min` or `max_age` that only real data meets."
                ),
                accept_as=(each.service,),
            )


def find_assumptions(now: Observation) -> Iterator[Message]:
    """Yield what had to be assumed in order to judge the queries."""
    queries = (now.expectations.queries if now.expectations else None) or ()
    if names := [*dict.fromkeys(_describe_query(each) for each in queries if each.assumes_utc)]:
        yield message(
            "The time from {queries:,} has no zone, and is assumed to be in UTC. If it is local time, its age is "
            "wrong by up to 14 hours. Print it with its zone, or in epoch seconds.",
            queries=names,
        )


def _describe_query(query: RestoredQuery) -> Message:
    return message("{query} ({subject})", query=query.name, subject=query.service)


def _report_unproven_query(query: RestoredQuery, why: str) -> NotChecked:
    return NotChecked(_describe_query(query), why, required=True, accept_as=query.name)


def _report_missing_observation(what: Message, now: Observation) -> NotChecked:  # gives the first read error, if any
    why = next(iter(now.unread.values()), message("The swarm had not recovered enough for this check"))
    return NotChecked(what, why, required=True)
