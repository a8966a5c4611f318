"""Bring a lab's machines up and down through Vagrant. "Scaled" timeouts are multiplied by the lab's time scale."""

import os
import re
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path

import vagrant

from swarmdrill._internal.base import locations, locks, trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ProgramFailed
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.host import orphan_processes
from swarmdrill._internal.lab.machines import hosts, registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.plan import Plan

UP_SECONDS = 180  # for up to three machines; proportionally longer for more
DOWN_SECONDS = 120
BOOT_QUEUE_SECONDS = 1800  # long enough for a host's maximum number of labs to boot one after another
VAGRANTFILE_DIRECTORY = Path(__file__).parent
GRACE_SECONDS = 30  # the time for Vagrant to clean up after SIGINT, before it is killed
SHARED_HOME_KEY = "vagrant_home"  # the plan's key for a Vagrant home that all labs of a provider share
# Start Ruby with a large heap: otherwise Vagrant collects garbage for a quarter of its time. Ruby 3.3 renamed the
# first variable to the second (ruby(1), "GC environment").
LARGE_HEAP = {"RUBY_GC_HEAP_INIT_SLOTS": "1000000", "RUBY_GC_HEAP_0_INIT_SLOTS": "1000000"}


class _TimedVagrant(vagrant.Vagrant):
    """A python-vagrant client that runs each command under timeout(1), because the library has no timeout.

    Relies on `_make_vagrant_command` of python-vagrant 1.0.0, which every call goes through, and on
    `_call_vagrant_command`.
    """

    def __init__(self, timeout_seconds: float, log: Path, env: Mapping[str, str]) -> None:
        writer = vagrant.make_file_cm(str(log))
        super().__init__(root=str(VAGRANTFILE_DIRECTORY), env=dict(env), out_cm=writer, err_cm=writer)
        self._timeout_seconds = timeout_seconds

    def recreate(self, machines: Sequence[str], provider: str) -> None:
        """Destroy and recreate several machines. python-vagrant's own methods take only one machine or all."""
        self.destroy_machines(machines)
        self.boot(machines, provider)

    def destroy_machines(self, machines: Sequence[str]) -> None:
        self._call_vagrant_command(["destroy", "--force", *machines])

    def boot(self, machines: Sequence[str], provider: str) -> None:
        self._call_vagrant_command(["up", f"--provider={provider}", *machines])

    def _make_vagrant_command(self, args: list[str | None]) -> list[str]:
        command: list[str] = super()._make_vagrant_command(args)
        return ["timeout", "--signal=INT", f"--kill-after={GRACE_SECONDS}", f"{self._timeout_seconds:.0f}", *command]


def environment(lab: Lab) -> dict[str, str]:
    """Return Vagrant's environment for the lab, including the token that marks the lab's processes.

    Each lab has its own Vagrant home, so that concurrent labs do not wait for each other's locks. Labs that boot from a
    box share the home that holds it.
    """
    return {
        **LARGE_HEAP,
        **hosts.host_of_lab(lab).environment(),
        "SWARMDRILL_LAB": str(lab.directory),
        orphan_processes.MARK_VARIABLE: lab.process_token(),
        locations.STATE_VARIABLE: str(locations.state_directory()),
        "VAGRANT_CWD": str(VAGRANTFILE_DIRECTORY),
        "VAGRANT_VAGRANTFILE": "Vagrantfile",
        "VAGRANT_HOME": lab.plan().machine.get(SHARED_HOME_KEY, str(lab.directory / "vagrant-home")),
        "VAGRANT_DOTFILE_PATH": str(lab.vagrant_data_directory),
    }


def uses_shared_home(lab: Lab) -> bool:
    return SHARED_HOME_KEY in lab.plan().machine


def up(lab: Lab, clock: Clock) -> None:
    """Run `vagrant up`. Unlike a manual `vagrant up`, this does not form the swarm.

    Raises UsageProblem if Vagrant is missing, and LabBroken on failure or timeout (180 s for three machines, scaled).
    """
    plan = lab.plan()
    timeout = _boot_timeout_seconds(plan, len(plan.nodes))
    with _boot_slot():
        _run_vagrant(lab, clock, timeout, "up", lambda client: client.up(provider=plan.provider))


def _boot_timeout_seconds(plan: Plan, machine_count: int) -> float:
    return UP_SECONDS * plan.pace * max(1.0, machine_count / 3)  # `pace` is above 1 for slow machines


def _boot_slot() -> AbstractContextManager[None]:
    """Return a lock that limits concurrent boots to the number of cores.

    Booting is CPU-bound, while a running lab mostly waits for elections. Ten simultaneous boots would all be slow, or
    time out; in a queue, the first labs run their drills while the last ones boot.
    """
    cores = os.cpu_count() or 1
    condition = message("a CPU core is free to boot a lab")
    return locks.wait_for_slot(locations.state_directory() / "booting", cores, condition, timeout=BOOT_QUEUE_SECONDS)


def destroy(lab: Lab, clock: Clock) -> None:
    """Run `vagrant destroy -f`. Raises LabBroken on failure or timeout (120 s, scaled)."""
    _run_vagrant(lab, clock, DOWN_SECONDS, "destroy", lambda client: client.destroy())


def recreate_machines(lab: Lab, machines: Sequence[str], clock: Clock) -> None:
    """Recreate some machines from the current plan. The provider decides which of their data survives.

    Raises LabBroken on failure or timeout (180 s for three machines, scaled).
    """
    plan = lab.plan()
    with _boot_slot():
        started = time.monotonic()
        timeout = _boot_timeout_seconds(plan, len(machines))
        _run_vagrant(lab, clock, timeout, "up", lambda client: client.recreate(machines, plan.provider))
    names = " ".join(machines)
    trace.emit_command_finished(  # record the equivalent shell command for the report
        "host",
        f"vagrant destroy --force {names} && vagrant up {names}",
        exit_status=0,
        stdout="",
        stderr="",
        duration=time.monotonic() - started,
        why=message("replace the machines"),
    )


def rebuild(lab: Lab, machines: Sequence[str], plan: Plan, clock: Clock) -> None:
    """Destroy some machines with their disks, store the new `plan`, and boot its missing machines.

    A destroyed machine that is also in the new plan comes back with an empty disk. Raises LabBroken on failure or
    timeout (120 s to destroy, 180 s to boot three machines, both scaled).
    """
    surviving = {node.name for node in lab.plan().nodes} - set(machines)
    to_boot = [node.name for node in plan.nodes if node.name not in surviving]
    _run_vagrant(lab, clock, DOWN_SECONDS, "destroy", lambda client: client.destroy_machines(machines))
    registry.provider_of_lab(lab).remove_disks(lab.id, machines)
    lab.store_plan(plan)
    with _boot_slot():
        timeout = _boot_timeout_seconds(plan, len(to_boot))
        _run_vagrant(lab, clock, timeout, "up", lambda client: client.boot(to_boot, plan.provider))


def _run_vagrant(
    lab: Lab, clock: Clock, timeout_seconds: float, verb: str, call: Callable[[_TimedVagrant], object]
) -> None:
    timeout_seconds = clock.seconds(timeout_seconds)  # applies the lab's time scale
    if vagrant.get_vagrant_executable() is None:
        raise UsageProblem(message("Vagrant is missing: run `{setup}`", setup=suggest_command("setup")))
    lab.directory.mkdir(parents=True, exist_ok=True)
    try:
        call(_TimedVagrant(timeout_seconds, lab.vagrant_log, environment(lab)))
    except ProgramFailed as problem:
        tail = _log_tail(lab.vagrant_log.read_text(errors="replace"))
        if problem.returncode in (124, 137):  # timeout(1)'s statuses after its signal and after SIGKILL
            summary = message(
                "vagrant {verb} timed out after {s:.0f} s; last lines of {log}:",
                verb=verb,
                s=timeout_seconds,
                log=lab.vagrant_log,
            )
            raise LabBroken(summary, tail) from None
        summary = message("vagrant {verb} failed; last lines of {log}:", verb=verb, log=lab.vagrant_log)
        raise LabBroken(summary, "\n".join([tail, *_exited_machine_logs(lab)])) from None


def _log_tail(log: str) -> str:
    """Return the last lines of Vagrant's log without Ruby backtraces, which would push the error out of view."""
    lines = [line for line in log.splitlines() if not re.fullmatch(r"\S+:\d+:in [`'][^']*'", line)]
    return "\n".join(lines[-15:])


def _exited_machine_logs(lab: Lab) -> list[str]:
    """Return the name and last output of each machine that exited by itself. Vagrant reports only that it is gone."""
    lines = []
    for name, output in registry.provider_of_lab(lab).last_words(lab.id).items():
        lines += [f"{name} exited; its last output:", *output.splitlines()]
    return lines
