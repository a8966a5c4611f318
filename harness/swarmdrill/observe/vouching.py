"""Does every machine of the lab still do its part? Asked before a verdict, so that a broken lab refutes no claim."""

from dataclasses import replace
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, MachineErrors
from swarmdrill.base.messages import UNSAID, Message, in_turn, quoted, said
from swarmdrill.base.released import released_names
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.judge.attribution import attribute
from swarmdrill.judge.engine_log import FIRST_WORDS, ExitKind, classify_exit
from swarmdrill.observe.health import read_health
from swarmdrill.observe.verdicts import Judgement
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.machine import ENDED, Taken
from swarmdrill.swarm.replies import EngineSilent


def vouched_by(cluster: Cluster, judgement: Judgement) -> Judgement:
    """A copy of `judgement` that asks the machines of `cluster` before each verdict."""
    return replace(
        judgement, doubts=partial(doubts, cluster), leads=partial(leads, cluster), crashes=partial(crashes, cluster)
    )


def doubts(cluster: Cluster) -> Message:
    """Why the lab cannot be judged now, machine by machine; UNSAID where every machine vouches for itself.

    A machine answers for what the scenario has not taken from it (`Machine.taken`): that a command runs on it in time,
    that it reaches the others, that there is room on its disk, that its clock is right, that its engine runs, answers
    and has its image. An engine that ended with a panic or a fatal error of its own is Docker's answer, and no doubt of
    the lab.
    """
    with trace.step("every node passes its health check"), trace.polling():
        return in_turn(attribute((), read_health(cluster)).why, none=UNSAID)


def crashes(cluster: Cluster, problem: LabBroken) -> Message:
    """The last words of the engines that did not answer, if each ended with a panic or a fatal error of its own.

    UNSAID where `problem` has any other cause, also beside a crash. Raises LabBroken where a log cannot be read.
    """
    untouched = {each.name: each for each in cluster.machines if Taken.ENGINE not in each.taken}
    found = []
    for cause in problem.causes.values() if isinstance(problem, MachineErrors) else [problem]:
        if not isinstance(cause, EngineSilent) or cause.machine not in untouched:
            return UNSAID
        machine = untouched[cause.machine]
        *_, earlier, latest = "", *machine.engine_log(0).split(FIRST_WORDS)
        # Its socket starts an engine again for whoever asks next, so the end may be of the life before.
        end = classify_exit(latest)
        if not end.line and cause.is_gone and ENDED not in earlier:
            end = classify_exit(earlier)
        if end.kind is not ExitKind.CRASHED:
            return UNSAID
        found.append(said("{machine}'s engine crashed: {words}", machine=machine, words=end.line))
    return in_turn(found, none=UNSAID)


def leads(cluster: Cluster) -> Message:
    """Name the leader as soon as any manager reports one; UNSAID if none does within 120 s (scaled)."""
    try:
        return cluster.wait(said("a leader is elected"), partial(_somebody_leads, cluster), seconds=ELECTION_SECONDS)
    except (ConditionNotMet, LabBroken):
        return UNSAID


def _somebody_leads(cluster: Cluster) -> Answer[Message]:
    """At least one manager names a leader."""
    views = cluster.views().values()
    leading = [view.leader for view in views if view.leader]
    return Done(quoted(leading[0])) if leading else NotYet(in_turn(view.describe() for view in views))


__getattr__ = released_names(__name__)
