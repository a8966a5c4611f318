"""What the harness has machines run beside its commands: steps that nobody waits at a pipe for, and watchers."""

from collections.abc import Sequence
from functools import partial
from importlib.resources import files
from itertools import count

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill.machines.ssh import CommandTimeout, MachineUnreachable
from swarmdrill.swarm.machine import Machine

# What a step printed last, as reports show it.
SHOWN_BYTES = 4000
_FILES = files("swarmdrill.drill") / "on_machines"
_UNITS = ("swarmdrill-step@.service", "swarmdrill-watch@.service")
# Of steps: in memory, so that a disk may be full. Of watchers, and a copy of each exit status: on the disk,
# so that a machine may reboot.
_SCRATCH, _WATCHED = "/run/swarmdrill", "/var/lib/swarmdrill"
# Not by `systemctl enable`: until a reload, every `systemctl` of the user's would warn of changed units.
_AT_BOOT = "/etc/systemd/system/multi-user.target.wants"
# Set aside for what a watcher writes, before anything fills the disk.
_RESERVED = "1MiB"
# What `systemctl is-system-running` says of a machine that goes down or comes up.
_GOES_DOWN = "stopping"
_UNDER_WAY = {_GOES_DOWN, "initializing", "starting"}
# What members of the swarm always run.
WATCHERS = ("watch-engine", "free-networks")
_numbers = count(1)


def install(machine: Machine) -> None:
    """Lay the units of both kinds on a machine."""
    for name in _UNITS:
        machine.shell.quietly(f"cat > /etc/systemd/system/{name}", (_FILES / name).read_text(encoding="utf-8"))
    machine.shell.quietly(f"mkdir -p {_AT_BOOT}; install -d -m 0700 {_WATCHED}; systemctl daemon-reload")


def next_name() -> str:
    """A name for another step, on whatever machine."""
    return str(next(_numbers))


def lay_script(machine: Machine, name: str, script: str, stdin: str) -> None:
    """Lay what `run_script` runs, with what it reads. Raises MachineUnreachable."""
    status = f"{_SCRATCH}/{name}.status {_WATCHED}/{name}.status"
    ends = f"touch {_SCRATCH}/{name}.started\n{script}\necho $? | tee {status} > /dev/null 2>&1 || true\n"
    machine.shell.quietly(f"install -d -m 0700 {_SCRATCH}; cat > {_SCRATCH}/{name}.sh", ends)
    machine.shell.quietly(f"cat > {_SCRATCH}/{name}.input", stdin)


def run_script(machine: Machine, name: str, timeout: float) -> tuple[int | None, Message, str]:
    """Run a script in bash without a terminal; return its exit status, what cut it short, and the end of its output.

    One that is late has no status, and is ended with all that it started. One that reboots its machine ends when that
    has booted. `timeout` in seconds before scaling. Raises MachineUnreachable where the machine is lost, and does not
    answer again for as long.
    """
    unit, status, problem = f"swarmdrill-step@{name}", None, UNSAID
    try:
        status, problem = _run_to_its_end(machine, unit, name, timeout)
    except (CommandTimeout, ConditionNotMet):
        problem = said("timed out after {seconds:g} s", seconds=timeout)
        machine.run(f"systemctl kill --kill-who=all --signal=KILL {unit}; systemctl stop {unit}", check=False)
    try:
        return status, problem, machine.shell.quietly(f"tail --bytes={SHOWN_BYTES} {_SCRATCH}/{name}.output || true")
    except MachineUnreachable:
        if status is None:
            raise
        return status, problem, ""  # how it ended is known


def _run_to_its_end(machine: Machine, unit: str, name: str, timeout: float) -> tuple[int, Message]:
    """A step goes on without its connection. Raises CommandTimeout or ConditionNotMet where it is late."""
    line = f"systemctl start {unit} 2>/dev/null; {_state_of_step(unit, name)}"
    try:
        seen = machine.shell.quietly(line, timeout=timeout).split()
        if _GOES_DOWN not in seen and seen and seen[-1].isdigit():
            return _end(seen)
        lost = None
    except MachineUnreachable as gone:
        lost = gone
    what, ended = said("the step finishes in the background"), partial(_step_ended, machine, unit, name)
    last = wait_until(what, ended, timeout=timeout, clock=machine.shell.clock)
    if "laid" in last and "started" not in last:
        raise lost or LabBroken(said("systemd did not start {unit}", unit=unit))
    return _end(last)


def _state_of_step(unit: str, name: str) -> str:
    """A line that prints the states of machine and unit, then `laid`, `started` and the exit status, as far as true."""
    path = f"{_SCRATCH}/{name}"
    return (
        f"systemctl is-system-running; systemctl show {unit} --property=ActiveState --value; "
        f"[ ! -e {path}.sh ] || echo laid; [ ! -e {path}.started ] || echo started; "
        f"cat {path}.status 2>/dev/null || cat {_WATCHED}/{name}.status 2>/dev/null || true"
    )


def _step_ended(machine: Machine, unit: str, name: str) -> Answer[list[str]]:
    """The step does not run, and the machine neither goes down nor comes up; the value is its state in words."""
    try:
        seen = machine.shell.quietly(_state_of_step(unit, name)).split()
    except MachineUnreachable as gone:
        return NotYet(first_line_of(gone))
    # While systemd does not answer, the unit has no state.
    has_ended = bool({"inactive", "failed"} & set(seen)) and not _UNDER_WAY & set(seen)
    return Done(seen) if has_ended else NotYet(said("it is still running"))


def _end(seen: Sequence[str]) -> tuple[int, Message]:
    if seen[-1].isdigit():
        return int(seen[-1]), UNSAID
    return 1, said("its shell was killed") if "laid" in seen else said("the machine rebooted while it ran")


def start_watcher(machine: Machine, name: str, stdin: str = "") -> None:
    """Start one of the programs of `on_machines`, or start it anew, and at every boot; `written` has what it says."""
    program, path, unit = (_FILES / name).read_text(encoding="utf-8"), f"{_WATCHED}/{name}", f"swarmdrill-watch@{name}"
    machine.shell.quietly(f"cat > {path}.py", program)
    machine.shell.quietly(
        f"set -e; cat > {path}.input; rm -f {path}.output; touch {path}.output; "
        f"fallocate --keep-size --length={_RESERVED} {path}.output || true; "
        f"ln -sf ../swarmdrill-watch@.service {_AT_BOOT}/{unit}.service; systemctl restart {unit}",
        stdin,
    )


def run_watcher_once(machine: Machine, name: str, stdin: str) -> str:
    """Run the program of a started watcher with another input, and return its output."""
    return machine.shell.quietly(f"python3 -I {_WATCHED}/{name}.py", stdin)


def written(machine: Machine, name: str, known: int = 0) -> list[str]:
    """The whole lines that a watcher has written so far, after the first `known` ones; none where it never ran."""
    text = machine.shell.quietly(f"tail --lines=+{known + 1} {_WATCHED}/{name}.output 2>/dev/null || true")
    return text.split("\n")[:-1]
