"""One drill: the user's stack, his two backups, a disaster, his restore, and what became of all that."""

import hashlib
import time
from collections.abc import Iterator, Sequence

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, first_line_of, said
from swarmdrill.certify import measuring
from swarmdrill.certify.beginning import begin
from swarmdrill.certify.course import Course, Order
from swarmdrill.certify.evidence import Evidence
from swarmdrill.certify.judging import by_docker
from swarmdrill.certify.judging.killed import killed
from swarmdrill.certify.judging.reasons import Cause, DrillVerdict, Reason, Severity, verdict
from swarmdrill.certify.outcome import Costs, DrillOutcome, StoredPhase, StoredReason, StoredStep
from swarmdrill.certify.request.drill_file import Disaster
from swarmdrill.certify.restoring import known, restore
from swarmdrill.certify.stage.cast import leader_of
from swarmdrill.certify.stage.disasters import Scene, strike
from swarmdrill.certify.taking import back_up, look_at_backups
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine

STILL_SECONDS = 30
# After these the managers still have a state: the wrong one.
_STATE_GOES_ON = (Disaster.STACK_REMOVED, Disaster.SECRETS_REMOVED, Disaster.BAD_UPDATE)
# What no engine brings about by being killed.
_BY_NO_KILL = {Cause.NESTED_COPY, Cause.WRONG_MACHINE, Cause.NEW_EMPTY_SWARM}


def carry_out(order: Order, disaster: Disaster, cluster: Cluster, client: Machine) -> DrillOutcome:
    """Drill one disaster on these machines, which nobody can use afterwards.

    Raises:
        UsageProblem: the stack does not run or the preparation fails, before anything is backed up.
        LabBroken: the lab cannot go on, and the procedure is not why.
    """
    began, measured = time.time(), Costs()
    course = Course.of(order, cluster, client)
    try:
        begin(course)
        if back_up(course, 1) and back_up(course, 2):
            look_at_backups(course)
            measured = _bring_back(course, disaster)
    except (ConditionNotMet, LabBroken) as problem:
        _blame(course, problem)
    finally:
        course.pulse.end()
    return _outcome(course, disaster, measured, time.time() - began)


def _bring_back(course: Course, disaster: Disaster) -> Costs:
    """The disaster, the user's restore, and the judge."""
    before, struck = known(course), time.time()
    course.struck = True
    course.cast = strike(disaster, Scene(course.cast, tuple(course.order.stacks), before.state))
    course.pulse.cluster = course.cast.cluster
    judge = restore(course, before, state_goes_on=disaster in _STATE_GOES_ON)
    way_back = course.way_back
    assert way_back is not None, "a restore has one"
    measured = measuring.measured(course.pulse, course.backups, way_back, course.expected, struck, judge.marks)
    course.found += measuring.missed(measured, course.drill.targets)
    return measured


def _blame(course: Course, problem: ConditionNotMet | LabBroken) -> None:
    """Say what the procedure did where a drill cannot go on for it. Raises LabBroken where it is not to blame."""
    runs = [run for run in course.steps.runs if run.phase != "prepare"]
    if course.struck and course.way_back is None:
        raise LabBroken(first_line_of(problem)) from problem  # what is wrong now is the disaster's
    cluster = course.cast.cluster
    last = {run.machine: run.step.run for run in runs if run.result.cut_off}
    cut_off = {name: line for name, line in last.items() if not _is_reached(course.cast.everybody, name)}
    course.found += [
        Reason(Cause.NODES_LOST, said("nobody reaches it since `{line}`", line=line), name)
        for name, line in cut_off.items()
    ]
    reached = cluster.of_machines([machine for machine in cluster.machines if machine.name not in cut_off])
    if cut_off:
        why = said("the drill could not go on: {why}", why=first_line_of(problem))
        course.found.append(Reason(Cause.NOT_RESTORED, why))
    elif isinstance(problem, ConditionNotMet) and runs and not leader_of(reached):
        course.found.append(Reason(Cause.NO_LEADER, first_line_of(problem)))
    else:
        raise LabBroken(first_line_of(problem)) from problem


def _is_reached(everybody: Sequence[Machine], name: str) -> bool:
    try:
        return any(each.name == name and each.run("true", check=False) for each in everybody)
    except LabBroken:
        return False


def _is_certain(course: Course, measured: Costs) -> bool:
    """Whether a target is missed by more than what pages were asked for late."""
    answers = course.pulse.until(time.time()).values()
    late = max((each.late for several in answers for each in several), default=0.0)
    targets = course.drill.targets
    by_pages = {"rto": targets.rto, "service_outage": targets.service_outage}
    eased = {name: seconds + late for name, seconds in by_pages.items() if seconds is not None}
    return any(True for _ in measuring.missed(measured, targets.model_copy(update=eased)))


def _doubts(course: Course, measured: Costs, docker: Sequence[by_docker.DockerFailure]) -> Iterator[Message]:
    """Why this run cannot say whether the procedure is good; nothing where it can."""
    blamed = {each.cause for each in course.found if each.severity is not Severity.WARNING}
    if by_docker.explained(blamed, docker):
        yield said("Docker itself failed, so this run cannot say whether the procedure is good")
    if blamed and not blamed & _BY_NO_KILL and (names := killed(course.cast.cluster)):
        yield said("the engines of {machines:,} were killed, by this host or by the procedure", machines=names)
    if blamed == {Cause.TARGET_MISSED} and not _is_certain(course, measured):
        yield said("this host was too busy to ask in time, so nobody knows whether a target was missed")
    if not blamed:
        yield from measuring.undecided(measured, course.drill.targets)


def _outcome(course: Course, disaster: Disaster, measured: Costs, seconds: float) -> DrillOutcome:
    way_back, logs = course.way_back, by_docker.engine_logs(course.cast.cluster)
    # An interface that was in the way is removed within seconds: what still fails is not its fault, unless it is back.
    docker = [*by_docker.in_logs(logs, time.time() - STILL_SECONDS), *by_docker.in_steps(course.steps.runs)]
    doubts, evidence = [*_doubts(course, measured, docker)], Evidence(course, logs)
    began, artifacts = way_back.began if way_back else 0.0, {}
    for name, copy in (course.backups[-1].copies if course.backups else {}).items():
        if copy.archive:
            with copy.archive.open("rb") as archive:
                artifacts[name] = hashlib.file_digest(archive, "sha256").hexdigest()
    return DrillOutcome(
        disaster,
        DrillVerdict.UNKNOWN if doubts else verdict(course.found),
        tuple(StoredReason.of(each, disaster, evidence.of(each)) for each in course.found),
        measured,
        tuple(
            StoredPhase(str(span.what), round(span.began - began, 2), round(span.ended - began, 2))
            for span in (way_back.spans if way_back else ())
        ),
        tuple(
            StoredStep(run.phase, run.machine, run.step.run, run.result.status, round(run.ended - run.began, 2))
            for run in course.steps.runs
        ),
        tuple(str(each.line) for each in docker),
        tuple(map(str, (*course.steps.remarks, *doubts))),
        artifacts or None,
        round(seconds, 1),
        images=dict(course.images) or None,
    )
