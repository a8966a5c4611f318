"""Bring a lab's machines up and down through Vagrant, with time-outs and a log that python-vagrant lacks."""

import os
import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path

import vagrant

from swarmdrill.base import locks, places, trace
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.programs import ProgramFailed
from swarmdrill.base.settings import how_to
from swarmdrill.base.waiting import Clock
from swarmdrill.host import leftovers
from swarmdrill.machines import hosts, registry
from swarmdrill.machines.lab import Lab
from swarmdrill.machines.plan import Plan

# For three machines or fewer; more take as much longer.
UP_SECONDS = 180
DOWN_SECONDS = 120
# For as many labs as a host carries to boot one after another.
TURN_SECONDS = 1800
# Where the Vagrantfile is, in a checkout as in a wheel.
HERE = Path(__file__).parent
# After SIGINT, Vagrant cleans up and ends by itself; after this it is killed.
GRACE_SECONDS = 30
# What a plan calls the Vagrant home that all labs of its provider share, where they do.
SHARED_HOME = "vagrant_home"
# Ruby's heap begins too small for Vagrant, which then collects garbage for a quarter of its time. Ruby 3.3 renamed the
# first variable to the second (ruby(1), "GC environment").
LARGE_HEAP = {"RUBY_GC_HEAP_INIT_SLOTS": "1000000", "RUBY_GC_HEAP_0_INIT_SLOTS": "1000000"}


class _TimedVagrant(vagrant.Vagrant):
    """python-vagrant runs its commands without a time-out; coreutils' timeout(1) adds one.

    Relies on `_make_vagrant_command` of python-vagrant 1.0.0, which every call goes through, and on
    `_call_vagrant_command`.
    """

    def __init__(self, seconds: float, log: Path, env: Mapping[str, str]) -> None:
        writer = vagrant.make_file_cm(str(log))
        super().__init__(root=str(HERE), env=dict(env), out_cm=writer, err_cm=writer)
        self._seconds = seconds

    def exchange(self, machines: Sequence[str], provider: str) -> None:
        """`destroy` and `up` of several machines, each in one call, which python-vagrant has for one or for all."""
        self.end(machines)
        self.boot(machines, provider)

    def end(self, machines: Sequence[str]) -> None:
        """`destroy` of several machines."""
        self._call_vagrant_command(["destroy", "--force", *machines])

    def boot(self, machines: Sequence[str], provider: str) -> None:
        """`up` of several machines."""
        self._call_vagrant_command(["up", f"--provider={provider}", *machines])

    def _make_vagrant_command(self, args: list[str | None]) -> list[str]:
        command: list[str] = super()._make_vagrant_command(args)
        return ["timeout", "--signal=INT", f"--kill-after={GRACE_SECONDS}", f"{self._seconds:.0f}", *command]


def environment(lab: Lab) -> dict[str, str]:
    """What Vagrant needs to know of the lab, and the mark of the processes that belong to it.

    Each lab has a Vagrant home of its own, so that labs that start at the same time do not wait for each
    other's locks; but where machines are made from a box, the one home that has it.
    """
    return {
        **LARGE_HEAP,
        **hosts.of_lab(lab).environment(),
        "SWARMDRILL_LAB": str(lab.directory),
        leftovers.MARK: lab.mark(),
        places.STATE_VARIABLE: str(places.state()),
        "VAGRANT_CWD": str(HERE),
        "VAGRANT_VAGRANTFILE": "Vagrantfile",
        "VAGRANT_HOME": lab.plan().machine.get(SHARED_HOME, str(lab.directory / "vagrant-home")),
        "VAGRANT_DOTFILE_PATH": str(lab.dotfile),
    }


def remembers(lab: Lab) -> bool:
    """Whether Vagrant has anything of the lab outside the lab's directory: the index of machines in a shared home."""
    return SHARED_HOME in lab.plan().machine


def up(lab: Lab, clock: Clock) -> None:
    """`vagrant up`: ends with the machines running. Their swarm is not formed yet, as it is when people type that.

    Raises UsageProblem when Vagrant is missing, LabBroken with the end of its log when it fails or
    takes too long (180 s for three machines, scaled).
    """
    plan = lab.plan()
    with _turn_to_boot():
        _call(lab, clock, _up_seconds(plan, plan.nodes), "up", lambda v: v.up(provider=plan.provider))


def _up_seconds(plan: Plan, booted: Sequence[object]) -> float:
    return UP_SECONDS * plan.pace * max(1.0, len(booted) / 3)


def _turn_to_boot() -> AbstractContextManager[None]:
    """Boot as many labs at the same time as this host has cores.

    A boot is busy all the time, and what it boots then mostly waits for elections. So ten labs that boot at once are
    all late, on a slow host too late; one after another the first ones are drilled while the last ones boot.
    """
    cores = os.cpu_count() or 1
    return locks.one_of(
        places.state() / "booting", cores, said("a CPU core is free to boot a lab"), timeout=TURN_SECONDS
    )


def destroy(lab: Lab, clock: Clock) -> None:
    """`vagrant destroy -f`. Raises LabBroken when it fails or takes too long (120 s, scaled)."""
    _call(lab, clock, DOWN_SECONDS, "destroy", lambda v: v.destroy())


def exchange(lab: Lab, machines: Sequence[str], clock: Clock) -> None:
    """End some machines, and boot them anew as they are planned now; what of them outlives that is the provider's.

    Raises LabBroken when it fails or takes too long (180 s for three machines, scaled).
    """
    names, plan = " ".join(machines), lab.plan()
    with _turn_to_boot():
        started = time.monotonic()
        _call(lab, clock, _up_seconds(plan, machines), "up", lambda v: v.exchange(machines, plan.provider))
    trace.command_finished(
        "host",
        f"vagrant destroy --force {names} && vagrant up {names}",
        exit_status=0,
        stdout="",
        stderr="",
        duration=time.monotonic() - started,
        why=said("replace the machines"),
    )


def rebuild(lab: Lab, machines: Sequence[str], plan: Plan, clock: Clock) -> None:
    """End some machines for good, their disks included, and boot in their place those that only the new `plan` has.

    One that both plans have under the same name is booted anew, with an empty disk. Raises LabBroken when it fails or
    takes too long (120 s and, for three machines, 180 s, scaled).
    """
    kept = {node.name for node in lab.plan().nodes} - set(machines)
    booted = [node.name for node in plan.nodes if node.name not in kept]
    _call(lab, clock, DOWN_SECONDS, "destroy", lambda v: v.end(machines))
    registry.of_lab(lab).remove_disks(lab.id, machines)
    lab.store(plan)
    with _turn_to_boot():
        _call(lab, clock, _up_seconds(plan, booted), "up", lambda v: v.boot(booted, plan.provider))


def _call(lab: Lab, clock: Clock, seconds: float, verb: str, call: Callable[[_TimedVagrant], object]) -> None:
    seconds = clock.seconds(seconds)
    if vagrant.get_vagrant_executable() is None:
        raise UsageProblem(said("Vagrant is missing: run `{setup}`", setup=how_to("setup")))
    lab.directory.mkdir(parents=True, exist_ok=True)
    try:
        call(_TimedVagrant(seconds, lab.log, environment(lab)))
    except ProgramFailed as problem:
        tail = _tail(lab.log.read_text(errors="replace"))
        if problem.returncode in (124, 137):
            late = said(
                "vagrant {verb} timed out after {s:.0f} s; last lines of {log}:", verb=verb, s=seconds, log=lab.log
            )
            raise LabBroken(late, tail) from None
        said_last = _last_words(lab)
        raise LabBroken(
            said("vagrant {verb} failed; last lines of {log}:", verb=verb, log=lab.log), "\n".join([tail, *said_last])
        ) from None


def _tail(log: str) -> str:
    """The last lines of Vagrant's log, without Ruby's backtraces: one of those follows the error, and is longer."""
    return "\n".join([line for line in log.splitlines() if not re.fullmatch(r"\S+:\d+:in [`'][^']*'", line)][-15:])


def _last_words(lab: Lab) -> list[str]:
    """A line that names each machine that ended by itself, and what it said last: Vagrant only says that it is gone."""
    words = registry.of_lab(lab).last_words(lab.id)
    return [line for name, text in words.items() for line in (f"{name} exited; its last output:", *text.splitlines())]
