"""What the trainer does for all seats: see that the host carries them, run a command at each, take them down."""

from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from swarmdrill.base import places, programs
from swarmdrill.base.directories import remove_own
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.locks import Purpose
from swarmdrill.base.messages import said
from swarmdrill.base.programs import Ended
from swarmdrill.base.settings import Settings
from swarmdrill.host import inotify, resources
from swarmdrill.host.leftovers import end_processes
from swarmdrill.machines import registry, removal
from swarmdrill.machines.build import releases
from swarmdrill.machines.lab import Lab, labs_here
from swarmdrill.training.classroom import roster
from swarmdrill.training.classroom.roster import SWARMDRILL, ClassRoster, Seat

# A third of what a lab of three may take (docs/performance.md).
MIB_PER_MACHINE = 128
SEAT_SECONDS = 1800
# Boots queue for the processors by themselves. This bounds the processes that wait.
AT_ONCE = 4


def prepare(settings: Settings, seats: int, missing: int) -> None:
    """Have the image. Raises UsageProblem unless the host carries so many seats, of which some have no lab yet."""
    if settings.provider != "docker":
        raise UsageProblem(said("classes support only container nodes: use --provider=docker"))
    release, provider = releases.release(settings.engine), registry.asked_for(settings)
    resources.require_memory(missing * settings.machines, MIB_PER_MACHINE)
    provider.require()
    inotify.require(seats * settings.machines)
    provider.require_room(missing * settings.machines)
    provider.prepare(release)


def at_each(people: ClassRoster, seats: Sequence[Seat], *words: str) -> Iterator[tuple[Seat, Ended]]:
    """Run `swarmdrill` with these words for each seat, a few at a time. One that fails does not stop the others."""

    def at(seat: Seat) -> tuple[Seat, Ended]:
        return seat, programs.run([*SWARMDRILL, *words], timeout=SEAT_SECONDS, more=people.variables(seat))

    with ThreadPoolExecutor(AT_ONCE) as pool:
        yield from pool.map(at, seats)


def take_down() -> int:
    """End logins, labs and files of the class, also of one that is half there; return how many labs went.

    Raises UsageProblem where somebody else uses a lab, LabBroken where one cannot be removed.
    """
    with suppress(UsageProblem):
        mark = roster.read().mark
        roster.file().unlink()
        end_processes(mark)
    labs = [lab for lab in labs_here() if lab.of_trainee]
    with ThreadPoolExecutor(AT_ONCE) as pool:
        for removed in [pool.submit(_remove, lab) for lab in labs]:
            removed.result()
    remove_own(places.classroom())
    return len(labs)


def _remove(lab: Lab) -> None:
    removal.require_proof(lab)
    with lab.lock(Purpose.REMOVAL):
        removal.remove(lab)
