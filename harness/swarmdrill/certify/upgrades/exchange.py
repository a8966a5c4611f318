"""Machines get another version of Docker, and keep what people have there beside it."""

import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from swarmdrill.base.messages import UNSAID, Message
from swarmdrill.base.waiting import reached
from swarmdrill.certify.backups import kept
from swarmdrill.certify.course import Course
from swarmdrill.certify.stage import furnishing
from swarmdrill.members import upgrade
from swarmdrill.observe.leadership import LeaderWatch
from swarmdrill.swarm.machine import Machine

# These directories are kept, besides /var/lib/docker. Anything installed elsewhere is lost.
KEPT = ("/srv", "/opt", "/home", "/var/backups")


def upgraded(course: Course, machines: Sequence[Machine], version: str) -> upgrade.Upgraded:
    """Give them that version at the same time, and wait until every manager is ready again. Raises LabBroken."""
    cluster = course.cast.cluster
    with furnished(course, machines):
        if len(machines) == 1:
            return upgrade.upgrade(cluster, machines[0], version)
        watch, started = LeaderWatch.now(cluster.managers), time.monotonic()

        def back() -> Message:
            upgrade.change_engine(cluster, machines, version)
            for machine in machines:
                upgrade.wait_listed(cluster, machine, version)
            cluster.wait_ready()
            return UNSAID

        there, problem = reached(back)
        names = ", ".join(machine.name for machine in machines)
        return upgrade.Upgraded(names, time.monotonic() - started, watch.leaderless(), UNSAID if there else problem)


@contextmanager
def furnished(course: Course, machines: Sequence[Machine]) -> Iterator[None]:
    """Whatever happens to the engines within, the machines have their files and the procedure's afterwards."""
    to = course.cast.cluster.lab.directory / "beside"
    copies = kept.carry_off(machines, KEPT, to, {})
    try:
        yield
    finally:
        for machine in machines:
            kept.lay(machine, copies[machine.name], KEPT)
        # Its images are below /var/lib/docker, and its engine may not run.
        furnishing.furnish(course.order.drill, course.cast, machines, images=False)
