"""The beginning of every drill of a user's swarm: his stacks run, serve, and are watched from then on."""

from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import first_line_of, said
from swarmdrill.drill.backups import flaws
from swarmdrill.drill.course import RUNNING_SECONDS, Course
from swarmdrill.drill.health import require_healthy_lab
from swarmdrill.drill.recovery import observer_of, record_baseline, wait_deployed
from swarmdrill.drill.stage import furnishing, logins
from swarmdrill.drill.watch import serving
from swarmdrill.drill.watch.canary import CANARY, DrawnCanaries
from swarmdrill.drill.watch.pulse import LABEL
from swarmdrill.swarm.formation import form_anew
from swarmdrill.workload import services
from swarmdrill.workload.objects import create_network


def begin(course: Course) -> None:
    """Deploy the user's stacks and wait until they serve.

    Raises UsageProblem where they do not, or the preparation fails.
    """
    cast, drill, order = course.cast, course.drill, course.order
    if drill.lab.at_init:
        form_anew(cast.cluster, drill.lab.at_init)
    if drill.lab.autolock:
        cast.cluster.client.typed("swarm update --autolock=true", why=said("the drill asks for it")).or_raise()
    furnishing.furnish(order.drill, cast, cast.everybody)
    prepared = course.steps.run("prepare", drill.prepare, cast)
    if cut_off := [run.machine for run in prepared if run.result.cut_off]:
        raise LabBroken(said("{machines:,} cannot be reached", machines=cut_off))
    if failed := [run for run in prepared if not run.done and not run.step.allow_failure]:
        raise UsageProblem(next(flaws.of_steps(failed)).text)
    logins.log_in(order.drill, cast, order.environment)
    _create_own(course)
    furnishing.deploy(drill, order.stacks, cast, as_host=order.as_host)
    course.pulse.begin()
    observer = observer_of(course, since=0)
    with trace.phase("wait until the stack serves"):
        try:
            wait_deployed(observer)
            listed = partial(services.what_runs, cast.cluster, cast.cluster.managers[0])
            running = cast.cluster.wait(said("every machine says what it runs"), listed, seconds=RUNNING_SECONDS)
            course.expected = serving.expected_good(
                cast.cluster, course.pulse.names, order.stacks, running, as_host=order.as_host
            )
            course.images = serving.images(cast.cluster, running)
            course.wait_good()
            course.expected = serving.at_least(course.pulse.samples(), course.expected)
        except ConditionNotMet as problem:
            require_healthy_lab(cast.cluster)
            raise UsageProblem(
                said("before anything was done to it, the stack does not serve: {why}", why=first_line_of(problem))
            ) from None
        course.baseline = record_baseline(observer)


def _create_own(course: Course) -> None:
    """Create the harness's own service, with a task on every machine, and the canaries that it reads."""
    first, service = course.cast.cluster.managers[0], course.service
    if course.same_ids:
        course.canaries = DrawnCanaries()
        course.canaries.plant(first)
    mounted = [CANARY] if course.canaries else []
    create_network(first.engine, service.network)
    services.create(
        first,
        service.name,
        everywhere=True,
        networks=[service.network],
        secrets=mounted,
        configs=mounted,
        labels={LABEL: "probe"},
    )
