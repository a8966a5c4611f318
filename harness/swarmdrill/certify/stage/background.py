"""What the harness has machines run beside its commands: steps that nobody waits at a pipe for, and watchers."""

from functools import partial
from importlib.resources import files
from itertools import count

from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill.machines.ssh import CommandTimeout, MachineUnreachable
from swarmdrill.swarm.machine import Machine

# What a step printed last, as reports show it.
SHOWN_BYTES = 4000
_FILES = files("swarmdrill.certify") / "on_machines"
_UNITS = ("swarmdrill-step@.service", "swarmdrill-watch@.service")
_SCRATCH = "/run/swarmdrill"
# What members of the swarm always run.
WATCHERS = ("watch-engine", "free-networks")
_numbers = count(1)


def install(machine: Machine) -> None:
    """Lay the units of both kinds on a machine."""
    for name in _UNITS:
        machine.shell.quietly(f"cat > /run/systemd/system/{name}", (_FILES / name).read_text(encoding="utf-8"))
    machine.shell.quietly(f"install -d -m 0700 {_SCRATCH}; systemctl daemon-reload")


def next_name() -> str:
    """A name for another step, on whatever machine."""
    return str(next(_numbers))


def lay_script(machine: Machine, name: str, script: str, stdin: str) -> None:
    """Lay what `run_script` runs, with what it reads. Raises MachineUnreachable."""
    if not machine.shell.quietly(f"[ ! -d {_SCRATCH} ] || echo there"):
        install(machine)  # it has booted since
        for watcher in WATCHERS:
            start_watcher(machine, watcher)
    ends = f"touch {_SCRATCH}/{name}.started\n{script}\necho $? > {_SCRATCH}/{name}.status\n"
    machine.shell.quietly(f"cat > {_SCRATCH}/{name}.sh", ends)
    machine.shell.quietly(f"cat > {_SCRATCH}/{name}.input", stdin)


def run_script(machine: Machine, name: str, timeout: float) -> tuple[int | None, Message, str]:
    """Run a script in bash without a terminal; return its exit status, why it has none, and the end of its output.

    One that is late is ended with all that it started. `timeout` in seconds before scaling. Raises MachineUnreachable
    where the machine is lost, and does not answer again for as long.
    """
    unit, status, problem = f"swarmdrill-step@{name}", None, UNSAID
    try:
        ran = f"systemctl start {unit} 2>/dev/null; cat {_SCRATCH}/{name}.status 2>/dev/null || true"
        try:
            ended = machine.shell.quietly(ran, timeout=timeout).strip()
        except MachineUnreachable as lost:
            ended = _end_of(machine, unit, name, timeout, lost)
        status, problem = (int(ended), UNSAID) if ended else (1, said("its shell was killed"))
    except (CommandTimeout, ConditionNotMet):
        problem = said("no end after {seconds:g} s", seconds=timeout)
        machine.run(f"systemctl kill --kill-who=all --signal=KILL {unit}; systemctl stop {unit}", check=False)
    try:
        return status, problem, machine.shell.quietly(f"tail --bytes={SHOWN_BYTES} {_SCRATCH}/{name}.output || true")
    except MachineUnreachable:
        if status is None:
            raise
        return status, problem, ""  # how it ended is known


def _end_of(machine: Machine, unit: str, name: str, timeout: float, lost: MachineUnreachable) -> str:
    """Wait for the end of a step whose connection was cut, since it goes on without one; return its exit status.

    That is empty where it has none, since its shell was killed. Raises ConditionNotMet, and the loss itself where the
    step never began, or the machine knows of none: it was started anew.
    """
    what = said("a step ends whose connection was cut")
    return wait_until(what, partial(_step_ended, machine, unit, name, lost), timeout=timeout, clock=machine.shell.clock)


def _step_ended(machine: Machine, unit: str, name: str, lost: MachineUnreachable) -> Answer[str]:
    """The step has ended; the value is its exit status. Raises `lost` where the machine knows of no such step."""
    state = f"systemctl show {unit} --property=ActiveState --value"
    there = f"[ ! -e {_SCRATCH}/{name}.started ] || echo started; cat {_SCRATCH}/{name}.status 2>/dev/null || true"
    try:
        found = machine.shell.quietly(f"{state}; {there}").split()
    except MachineUnreachable as gone:
        return NotYet(first_line_of(gone))
    if not found or found[0] in ("activating", "started"):
        return NotYet(said("it runs on"))
    if "started" not in found:
        raise lost
    return Done("".join(found[found.index("started") + 1 :]))


def start_watcher(machine: Machine, name: str, stdin: str = "") -> None:
    """Start one of the programs of `on_machines`, or start it anew; `written` has what it says."""
    program = (_FILES / name).read_text(encoding="utf-8")
    machine.shell.quietly(f"cat > {_SCRATCH}/{name}.py", program)
    machine.shell.quietly(f"cat > {_SCRATCH}/{name}.input", stdin)
    machine.shell.quietly(f"rm -f {_SCRATCH}/{name}.output; systemctl restart swarmdrill-watch@{name}")


def written(machine: Machine, name: str, known: int = 0) -> list[str]:
    """The whole lines that a watcher has written so far, after the first `known` ones; none where it never ran."""
    text = machine.shell.quietly(f"tail --lines=+{known + 1} {_SCRATCH}/{name}.output 2>/dev/null || true")
    return text.split("\n")[:-1]
