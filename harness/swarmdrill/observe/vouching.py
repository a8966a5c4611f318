"""Does every machine of the lab still do its part? Asked before a verdict, so that a broken lab refutes no claim."""

import json
import time
from dataclasses import replace
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, MachineErrors
from swarmdrill.base.messages import UNSAID, Message, first_line_of, in_turn, quoted, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.verdicts import Judgement
from swarmdrill.swarm.cluster import ELECTION_SECONDS, WORKLOAD, Cluster
from swarmdrill.swarm.engine import SOCKET
from swarmdrill.swarm.machine import BOTH_LOGS, ENDED, Machine, Taken
from swarmdrill.swarm.replies import EngineSilent

# The questions take a fraction of a second, and one or two with ten labs on two processors. A machine that takes longer
# than this, before scaling, is too slow to be judged: it misses the time-outs of its engine too.
COMMAND_SECONDS = 10
# How long a machine may take to say that nobody listens there.
REACHED_SECONDS = 3
# Where nobody listens: a machine that can be reached says so at once. Discard (RFC 863).
NO_PORT = 9
LEAST_FREE_MB = 50
# dockerd begins its log with the first, and ends it with one of the others where it ends by itself: logrus's levels,
# Go's runtime, cmd/dockerd/docker.go. Seen on 20.10.24, 26.1.5 and 28.5.2.
FIRST_WORDS = 'msg="Starting up"'
LAST_WORDS = (
    "level=panic",
    "level=fatal",
    "panic: ",
    "fatal error: ",
    "failed to start daemon",
    "failed to start cluster",
)
# Whose fault such an end is where the same line says it: a host without memory or threads, or a lost containerd.
EXHAUSTED = ("out of memory", "cannot allocate memory", "newosproc", "resource temporarily unavailable")
OF_THE_LAB = (*EXHAUSTED, "containerd")
# One that was told to end says so: SIGTERM, SIGINT.
TOLD_TO_END = "Processing signal"
# Its unit adds this where the signal was not systemd's (docker.service.d/lab.conf).
FOREIGN_SIGNAL = "ended without a stop of its unit"


def _contains(*words: str) -> str:
    """That a line has one of these, for awk."""
    return " || ".join(f"index($0, {json.dumps(each)})" for each in words)


# How often an engine ended without a word, by a foreign signal or on an exhausted host, and was started again, since
# the scenario last ended it that way itself.
REVIVED = f"""
{_contains(FIRST_WORDS)} {{ if (began && !told && !meant) revived++; began = 1; told = meant = 0 }}
({_contains(TOLD_TO_END, *LAST_WORDS)}) && !({_contains(*EXHAUSTED)}) {{ told = 1 }}
{_contains(FOREIGN_SIGNAL)} {{ told = 0 }}
{_contains(ENDED)} {{ revived = 0; meant = 1 }}
END {{ print revived + 0 }}
"""

# One line for each: the unit's state; what the engine answers; free megabytes; seconds since the epoch; whether the
# workload's image is there; how often the engine was revived; which other machines it cannot reach.
_QUESTIONS = f"""
state=$(systemctl show docker.service --property=LoadState,ActiveState --value | paste -sd' ')
echo "$state"
answer=
[ "$state" != "loaded active" ] ||
    answer=$(curl -sS --max-time {COMMAND_SECONDS // 2} --unix-socket {SOCKET} http://docker/_ping 2>&1)
echo "$answer" | head -n 1
df --block-size=1M --output=avail /var/lib/docker | tail -n 1
date +%s
grep --quiet --no-messages '"{WORKLOAD}"' /var/lib/docker/image/*/repositories.json && echo image || echo none
{BOTH_LOGS} | awk '{REVIVED}'
for address in $others; do
    {{
        error=$(LC_ALL=C timeout {REACHED_SECONDS} bash -c "exec 3<>/dev/tcp/$address/{NO_PORT}" 2>&1) ||
            case $error in *refused*) ;; *) printf '%s ' "$address" ;; esac
    }} &
done
wait
echo
"""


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
    with trace.step("every machine vouches for itself"), trace.polling():
        found = cluster.on_each(partial(_doubt, cluster), cluster.machines)
    return in_turn([each for each in found.values() if each], none=UNSAID)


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
        *_, earlier, latest = "", *_lives(machine)
        # Its socket starts an engine again for whoever asks next, so the end may be of the life before.
        words = _last_words(latest) or (_last_words(earlier) if cause.is_gone and ENDED not in earlier else "")
        if not words or _is_of_the_lab(words):
            return UNSAID
        found.append(said("{machine}'s engine crashed: {words}", machine=machine, words=words))
    return in_turn(found, none=UNSAID)


def leads(cluster: Cluster) -> Message:
    """Name the leader as soon as any manager reports one; UNSAID if none does within 120 s (scaled)."""
    try:
        return cluster.wait(said("somebody leads"), partial(_somebody_leads, cluster), seconds=ELECTION_SECONDS)
    except (ConditionNotMet, LabBroken):
        return UNSAID


def _somebody_leads(cluster: Cluster) -> Answer[Message]:
    """At least one manager names a leader."""
    views = cluster.views().values()
    leading = [view.leader for view in views if view.leader]
    return Done(quoted(leading[0])) if leading else NotYet(in_turn(view.describe() for view in views))


def _doubt(cluster: Cluster, machine: Machine) -> Message:
    if Taken.POWER in machine.taken:
        return UNSAID
    try:
        others = [each.address for each in cluster.machines if each != machine and Taken.POWER not in each.taken]
        questions = f"others='{' '.join(others)}'{_QUESTIONS}"
        before = time.time()
        asked = machine.run(questions, why=said("see whether the lab can be judged"), timeout=COMMAND_SECONDS)
        after = time.time()
        state, answer, free, clock, image, revived, unreached = asked.stdout.splitlines()
        if Taken.ENGINE not in machine.taken and (reason := _engine(machine, state, answer)):
            return reason
        if int(revived):
            return said(
                "{machine}'s engine ended and was started again, and the scenario did not end it",
                machine=machine,
            )
    except LabBroken as problem:
        return first_line_of(problem)
    if unreached.strip():
        return said("{machine} cannot reach {addresses:,}", machine=machine, addresses=unreached.split())
    if Taken.DISK not in machine.taken and int(free) < LEAST_FREE_MB:
        return said("{machine} has {free} MB left on its disk", machine=machine, free=free.strip())
    if Taken.CLOCK not in machine.taken and not before - COMMAND_SECONDS < int(clock) < after + COMMAND_SECONDS:
        return said("{machine}'s clock is {seconds:.0f} s off", machine=machine, seconds=int(clock) - after)
    if cluster.brings_workload and image != "image":
        return said("{machine} has lost the image {image}", machine=machine, image=WORKLOAD)
    return UNSAID


def _engine(machine: Machine, state: str, answer: str) -> Message:
    """Why the engine of a machine that should have one says nothing of Docker; UNSAID where it does."""
    loaded, _, active = state.partition(" ")
    if loaded == "masked" or active in ("activating", "reloading", "deactivating"):
        return UNSAID
    if active == "active":
        return (
            UNSAID
            if answer == "OK"
            else said("{machine}'s engine does not answer: {answer}", machine=machine, answer=answer)
        )
    if words := _last_words(_lives(machine)[-1]):
        if _is_of_the_lab(words):
            return said("{machine}'s engine could not go on: {words}", machine=machine, words=words)
        return UNSAID
    return said(
        "{machine}'s engine ended without a word ({active}), and the scenario did not end it",
        machine=machine,
        active=active,
    )


def _lives(machine: Machine) -> list[str]:
    """The engine's log, cut at each start; at least one part."""
    return machine.engine_log(0).split(FIRST_WORDS)


def _last_words(life: str) -> str:
    """The line with which the engine ended by itself; empty where there is none."""
    return next((line for line in life.splitlines() if any(words in line for words in LAST_WORDS)), "")


def _is_of_the_lab(last_words: str) -> bool:
    return any(words in last_words for words in OF_THE_LAB)
