"""Run steps and watchers on the machines as systemd units, so that they survive a lost SSH connection.

A step is one of the user's shell commands. A watcher is a long-running program from the `on_machines` directory.
A step has the files NAME.sh (its script), NAME.input, NAME.started, NAME.output and NAME.status (its exit status).
Its progress is read as "state words", such as `running inactive uploaded started 0`. In order, they are the system's
state, the unit's state, `uploaded` if NAME.sh exists, `started` if NAME.started does, and the exit status if known.
"""

import shlex
from collections.abc import Sequence
from functools import partial
from importlib.resources import files
from itertools import count

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill._internal.lab.machines.ssh import CommandTimeout, MachineUnreachable
from swarmdrill._internal.lab.swarm.machine import Machine

OUTPUT_TAIL_BYTES = 4000  # reports show only the end of a step's output
_MAX_MATCH_BYTES = 64_000  # the limit on the result of `search_output`
_MAX_READ_BYTES = 2_000_000  # the same for `read_output_if_found`
_SCRIPTS = files("swarmdrill._internal.execution") / "on_machines"
_UNITS = ("swarmdrill-step@.service", "swarmdrill-watch@.service")
# Step files are in memory, to survive a full disk. Watcher files and a copy of each exit status are on disk,
# to survive a reboot.
_MEMORY_DIR, _DISK_DIR = "/run/swarmdrill", "/var/lib/swarmdrill"
TERMINAL_PROGRAM = f"{_DISK_DIR}/run-in-terminal"
# A link here starts a unit at boot. `systemctl enable` would make the user's `systemctl` warn of changed units.
_WANTS_DIR = "/etc/systemd/system/multi-user.target.wants"
_RESERVED_LOG_SIZE = "1MiB"  # allocated in advance for a watcher's log, in case the disk fills up
# The output of `systemctl is-system-running` during a shutdown or a boot.
_STOPPING = "stopping"
_SHUTDOWN_OR_BOOT_STATES = {_STOPPING, "initializing", "starting"}
WATCHERS = ("watch-engine", "free-networks")  # these run on every swarm node
REBOOTED = message("the machine rebooted while it ran")
_step_numbers = count(1)


def install_units(machine: Machine) -> None:
    """Install the templates and the terminal. systemd reads a template for each new instance, so it needs no reload."""
    for name in _UNITS:
        machine.shell.quietly(f"cat > /etc/systemd/system/{name}", (_SCRIPTS / name).read_text(encoding="utf-8"))
    machine.shell.quietly(f"mkdir -p {_WANTS_DIR}; install -d -m 0700 {_DISK_DIR}")
    terminal = (_SCRIPTS / "run-in-terminal").read_text(encoding="utf-8")
    machine.shell.quietly(f"set -e; cat > {TERMINAL_PROGRAM}; chmod +x {TERMINAL_PROGRAM}", terminal)


def next_step_name() -> str:
    return str(next(_step_numbers))


def upload_script(machine: Machine, name: str, script: str, stdin: str) -> None:
    """Upload a script and its input for `run_script`. Raises MachineUnreachable."""
    status_files = f"{_MEMORY_DIR}/{name}.status {_DISK_DIR}/{name}.status"
    wrapper = f"touch {_MEMORY_DIR}/{name}.started\n{script}\necho $? | tee {status_files} > /dev/null 2>&1 || true\n"
    path = f"{_MEMORY_DIR}/{name}"
    machine.shell.quietly(f"install -d -m 0700 {_MEMORY_DIR}; : > {path}.input; cat > {path}.sh", wrapper)
    if stdin:
        machine.shell.quietly(f"cat > {path}.input", stdin)


def run_script(machine: Machine, name: str, timeout: float) -> tuple[int | None, Message, str]:
    """Run an uploaded script. Return its exit status, why it was cut short (or empty), and the end of its output.

    After `timeout` seconds (more on a slow host), the script and its children are killed and the status is None. If the
    script reboots its machine, this waits for the boot. Raises MachineUnreachable if the machine stays silent.
    """
    unit = f"swarmdrill-step@{name}"
    status: int | None
    try:
        status, interruption = _wait_for_step(machine, unit, name, timeout)
    except CommandTimeout, ConditionNotMet:
        status, interruption = None, message("timed out after {seconds:g} s", seconds=timeout)
        machine.run(f"systemctl kill --kill-who=all --signal=KILL {unit}; systemctl stop {unit}", check=False)
    read_tail = f"tail --bytes={OUTPUT_TAIL_BYTES} {_MEMORY_DIR}/{name}.output || true"
    try:
        return status, interruption, machine.shell.quietly(read_tail)
    except MachineUnreachable:
        if status is None:  # the silent machine may explain the timeout, so don't blame the script
            raise
        return status, interruption, ""  # the result is known even without the output


def search_output(machine: Machine, name: str, pattern: str) -> str:
    """Return the first lines of a script's whole output that match `pattern` in any case. Raises MachineUnreachable."""
    grep = f"grep --text --ignore-case --extended-regexp {shlex.quote(pattern)} {_MEMORY_DIR}/{name}.output"
    matches = machine.shell.quietly(f"{grep} | head --bytes={_MAX_MATCH_BYTES} || true")
    # Drop a line that was cut off: half of a secret could not be redacted.
    return matches.rpartition("\n")[0]


def read_output_if_found(machine: Machine, name: str, pattern: str) -> str:
    """Return much more of a script's output than its tail, if a line matches `pattern`. Raises MachineUnreachable."""
    path = f"{_MEMORY_DIR}/{name}.output"
    grep = f"grep --quiet --extended-regexp {shlex.quote(pattern)} {path}"
    output = machine.shell.quietly(f"{grep} && tail --bytes={_MAX_READ_BYTES} {path} || true")
    is_cut = len(output.encode(errors="replace")) >= _MAX_READ_BYTES
    return output.partition("\n")[2] if is_cut else output


def _wait_for_step(machine: Machine, unit: str, name: str, timeout: float) -> tuple[int, Message]:
    """Start a step, and return its status and interruption. Raises CommandTimeout or ConditionNotMet on a timeout."""
    start_and_report = f"systemctl start {unit} 2>/dev/null; {_state_words_command(unit, name)}"  # blocks until it ends
    connection_error = None  # raised below only if it kept the step from starting
    try:
        state_words = machine.shell.quietly(start_and_report, timeout=timeout).split()
        has_exit_status = bool(state_words) and state_words[-1].isdigit()
        if has_exit_status and _STOPPING not in state_words:  # the usual case: it ended and began no reboot
            return _parse_step_result(state_words)
    except MachineUnreachable as error:
        connection_error = error
    # The connection was lost, the machine is rebooting, or the step left no status. Poll until the outcome is known.
    what = message("the step finishes in the background")
    poll = partial(_poll_step_end, machine, unit, name)
    final_state_words = wait_until(what, poll, timeout=timeout, clock=machine.shell.clock)
    if "uploaded" in final_state_words and "started" not in final_state_words:  # the script is there, but never ran
        raise connection_error or LabBroken(message("systemd did not start {unit}", unit=unit))
    return _parse_step_result(final_state_words)


def _state_words_command(unit: str, name: str) -> str:
    path = f"{_MEMORY_DIR}/{name}"
    return (
        f"systemctl is-system-running; systemctl show {unit} --property=ActiveState --value; "
        f"[ ! -e {path}.sh ] || echo uploaded; [ ! -e {path}.started ] || echo started; "
        f"cat {path}.status 2>/dev/null || cat {_DISK_DIR}/{name}.status 2>/dev/null || true"
    )


def _poll_step_end(machine: Machine, unit: str, name: str) -> Answer[list[str]]:
    """Return Done with the state words once the step and any reboot have ended."""
    try:
        state_words = machine.shell.quietly(_state_words_command(unit, name)).split()
    except MachineUnreachable as error:
        # Ctrl-C removes the lab's directory. This thread must then stop, not poll for the rest of the step's timeout.
        if not machine.remote.ssh_config.parent.exists():  # the lab's directory
            raise
        return NotYet(summarize_error(error))
    has_ended = "inactive" in state_words or "failed" in state_words  # the unit's state, if systemd answered
    is_rebooting = any(word in _SHUTDOWN_OR_BOOT_STATES for word in state_words)
    return Done(state_words) if has_ended and not is_rebooting else NotYet(message("it is still running"))


def _parse_step_result(state_words: Sequence[str]) -> tuple[int, Message]:
    """Return an ended step's exit status and an empty message. If it recorded no status, return 1 and the reason."""
    if state_words[-1].isdigit():  # the last word is the exit status, if there is one
        return int(state_words[-1]), NO_MESSAGE
    if "uploaded" in state_words:  # so there was no reboot, which would have removed the script from memory
        return 1, message("its shell was killed")
    return 1, REBOOTED


def upload_watcher(machine: Machine, name: str) -> None:
    machine.shell.quietly(f"cat > {_DISK_DIR}/{name}.py", (_SCRIPTS / name).read_text(encoding="utf-8"))


def start_watcher(machine: Machine, name: str, stdin: str = "") -> None:
    """Start or restart a watcher: a script in `on_machines` that also starts at boot. Its output is logged."""
    path, unit = f"{_DISK_DIR}/{name}", f"swarmdrill-watch@{name}"
    upload_watcher(machine, name)
    machine.shell.quietly(
        f"set -e; cat > {path}.input; rm -f {path}.output; touch {path}.output; "
        f"fallocate --keep-size --length={_RESERVED_LOG_SIZE} {path}.output || true; "
        f"ln -sf ../swarmdrill-watch@.service {_WANTS_DIR}/{unit}.service; systemctl restart {unit}",
        stdin,
    )


def is_watcher_enabled(machine: Machine, name: str) -> bool:
    """Return whether a watcher has been started on this machine, and not stopped since."""
    return bool(machine.shell.quietly(f"readlink {_WANTS_DIR}/swarmdrill-watch@{name}.service || true"))


def stop_watcher(machine: Machine, name: str) -> None:
    """Stop a watcher, and no longer start it at boot."""
    unit = f"swarmdrill-watch@{name}"
    machine.shell.quietly(f"rm -f {_WANTS_DIR}/{unit}.service; systemctl stop {unit}")


def run_watcher_once(machine: Machine, name: str, stdin: str) -> str:
    """Run the program of an uploaded watcher with another input, and return its output."""
    return machine.shell.quietly(f"python3 -I {_DISK_DIR}/{name}.py", stdin)


def read_watcher_log(machine: Machine, name: str, skip_lines: int = 0) -> list[str]:
    """Return a watcher's complete output lines after the first `skip_lines`; none if it never ran."""
    text = machine.shell.quietly(f"tail --lines=+{skip_lines + 1} {_DISK_DIR}/{name}.output 2>/dev/null || true")
    return text.split("\n")[:-1]  # the last part is empty or an unfinished line
