"""Record and compare systemd's output on a node. A virtual machine is the reference for containers.

The reference output is stored in `answers/ENGINE.json`, and `test_systemd.py` compares containers and other VMs with
it. After changing the commands or the node image, record it again with `PYTHONPATH=tests .venv/bin/python -m
product.systemd_answers --engine=26.1.5`.
"""

import argparse
import json
import re
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, datetime
from pathlib import Path

from product.booted import booted_node
from swarmdrill._internal.lab.swarm.machine import Machine

ANSWERS = Path(__file__).with_name("answers")
# Only a virtual machine can be the reference.
REFERENCE_PROVIDER = "libvirt"
SECONDS = 120
UNITS = "docker.service docker.socket containerd.service"
ACTIVE = f"systemctl is-active {UNITS}"
ENABLED = f"systemctl is-enabled {UNITS}"
# These make a stop time out after 2 s while the engine is frozen. The engine is frozen in a child cgroup, because
# systemd itself hangs if it has to run ExecStopPost in a frozen one.
CHILD_CGROUP = "/sys/fs/cgroup/system.slice/docker.service/apart"
FROZEN = f"{CHILD_CGROUP}/cgroup.freeze"
DROP_IN = "/run/systemd/system/docker.service.d/zz-hasty.conf"

# These run in order on a newly booted node, and each depends on the previous ones. The most common ones run with both
# `systemctl` and `service`.
COMMANDS = (
    "systemctl is-system-running",
    ACTIVE,
    ENABLED,
    f"systemctl is-failed {UNITS}",
    "systemctl is-active --quiet docker && sudo systemctl is-active docker",
    "service docker status",
    f"systemctl status --no-pager --lines=0 {UNITS}",
    "systemctl show -p LoadState,ActiveState,SubState,UnitFileState,Result,Type,Restart,TimeoutStopUSec docker",
    "systemctl show -p ActiveState,SubState,Triggers docker.socket",
    '[ "$(systemctl show --value -p MainPID docker)" = "$(cat /run/docker.pid)" ]',
    f"systemctl list-units --no-pager --no-legend --plain {UNITS}",
    f"systemctl list-unit-files --no-pager --no-legend {UNITS}",
    f"systemctl cat --no-pager {UNITS}",
    # Stop it twice. The socket stays active and starts the engine on the next request.
    "systemctl stop docker",
    ACTIVE,
    "systemctl stop docker",
    "service docker status",
    "systemctl status --no-pager --lines=0 docker",
    "systemctl show -p ActiveState,SubState,Result,MainPID docker",
    "pgrep -x dockerd",
    "docker version --format '{{.Server.Os}}'",
    ACTIVE,
    # Stop every unit, then start only `docker`, twice.
    "systemctl stop docker docker.socket containerd",
    ACTIVE,
    "docker version --format '{{.Server.Os}}'",
    f"systemctl list-units --no-pager --no-legend --plain {UNITS}",
    "systemctl start docker",
    ACTIVE,
    "systemctl start docker",
    # The same with `service`.
    "service docker stop",
    "service docker stop",
    "service docker start",
    "service docker start",
    ACTIVE,
    "service docker restart",
    "systemctl restart docker",
    "systemctl reload docker",
    "systemctl reload-or-restart docker",
    "systemctl try-restart docker",
    ACTIVE,
    # A masked unit keeps running, but cannot be started again.
    "systemctl mask docker",
    ENABLED,
    ACTIVE,
    "systemctl stop docker docker.socket",
    "systemctl start docker",
    "service docker start",
    ACTIVE,
    "systemctl unmask docker",
    "systemctl start docker",
    ACTIVE,
    "systemctl disable docker",
    ENABLED,
    "systemctl enable docker",
    ENABLED,
    "systemctl daemon-reload",
    # Scripts that restart the engine from a trap.
    "bash -c 'trap \"systemctl start docker\" EXIT; systemctl stop docker; exit 7'",
    ACTIVE,
    "bash -c 'trap \"service docker start; exit 9\" TERM; service docker stop; kill -TERM $$; sleep 60'",
    ACTIVE,
    # An engine that died. The unit is `deactivating` until its ExecStopPost has finished.
    "kill -KILL $(cat /run/docker.pid); "
    "while systemctl is-active docker | grep -Eqx 'active|deactivating'; do sleep 0.1; done",
    ACTIVE,
    f"systemctl is-failed {UNITS}",
    "systemctl show -p ActiveState,SubState,Result docker",
    "service docker status",
    "systemctl --failed --no-pager --no-legend --plain",
    "systemctl reset-failed docker && systemctl is-failed docker",
    "systemctl start docker",
    ACTIVE,
    # An engine that does not stop.
    f"mkdir -p $(dirname {DROP_IN}) && printf '[Service]\\nTimeoutStopSec=2\\n' > {DROP_IN} && systemctl daemon-reload",
    f"mkdir {CHILD_CGROUP} && cat /run/docker.pid > {CHILD_CGROUP}/cgroup.procs",
    f"echo 1 > {FROZEN}; service docker stop",
    # Only check that one runs: a process that the engine has just forked has the same name.
    "pgrep -x dockerd > /dev/null",
    "systemctl show -p ActiveState,SubState,Result docker",
    f"echo 0 > {FROZEN}; while pgrep -x dockerd; do sleep 0.1; done > /dev/null; rm {DROP_IN}; systemctl daemon-reload",
    "systemctl start docker",
    ACTIVE,
    # Unknown units and commands.
    "systemctl is-active nothing",
    "systemctl is-enabled nothing",
    "systemctl status --no-pager nothing",
    "systemctl start nothing",
    "service nothing start",
    "systemctl frobnicate docker",
    "systemctl is-system-running",
)

# Lines of `systemctl status` that vary: resource usage, process lists and the journal. An exiting process is listed
# without its command.
_MEASURED = re.compile(r"^ *(CPU|Memory|Tasks|IO|IP|Invocation|CGroup|Duration|Mem peak): |^ *[├└]─ *\d+( |$)")
_JOURNAL = re.compile(r"^[A-Z][a-z]{2} \d\d \d\d:\d\d:\d\d ")
# A container has no kernel modules and no modprobe.
_MODPROBE = re.compile(r"^ *Process: .*modprobe")
_VOLATILE = (
    (re.compile(r" since [A-Z].*"), ""),
    (re.compile(r"(Main PID|Process): \d+"), r"\1: N"),
)


@dataclass(frozen=True)
class Answer:
    """A command with its exit status and normalized output."""

    command: str
    status: int
    said: tuple[str, ...]


@dataclass(frozen=True)
class Recorded:
    """A machine's recorded output. `read_recording` is the date, and `systemd` the version of Debian's package."""

    provider: str
    engine: str
    systemd: str
    recorded: str
    answers: tuple[Answer, ...]


def run_commands(machine: Machine, commands: Sequence[str] = COMMANDS) -> tuple[Answer, ...]:
    """Run the commands on the machine, one after another."""
    done = [(command, machine.run(f"exec 2>&1; {command}", check=False, timeout=SECONDS)) for command in commands]
    return tuple(Answer(command, each.exit_status, normalize_output(each.stdout)) for command, each in done)


def normalize_output(text: str) -> tuple[str, ...]:
    """Return the output's lines without resource usage, journal entries, times and PIDs."""
    lines = [line.rstrip() for line in text.splitlines()]
    left_out = (_MEASURED, _JOURNAL, _MODPROBE)
    relevant = [line for line in lines if line and not any(pattern.search(line) for pattern in left_out)]
    for pattern, instead in _VOLATILE:
        relevant = [pattern.sub(instead, line) for line in relevant]
    return tuple(relevant)


def record_node(provider: str, engine: str) -> Recorded:
    """Boot a node, record its output, and remove it."""
    with booted_node(provider, engine) as machine:
        systemd = machine.run("dpkg-query --show --showformat='${Version}' systemd").stdout
        return Recorded(provider, engine, systemd, f"{datetime.now(UTC):%Y-%m-%d}", run_commands(machine))


def recording_path(engine: str) -> Path:
    """Return the path of the reference recording for this engine."""
    return ANSWERS / f"{engine}.json"


def read_recording(engine: str) -> Recorded:
    """Read the reference recording for this engine."""
    recording = json.loads(recording_path(engine).read_text(encoding="utf-8"))
    answers = tuple(Answer(each["command"], each["status"], tuple(each["said"])) for each in recording.pop("answers"))
    return Recorded(**recording, answers=answers)


def differences(measure: Sequence[Answer], found: Sequence[Answer]) -> list[str]:
    """Describe each command whose output differs, and any difference in the number of commands."""
    pairs = zip(measure, found, strict=False)
    descriptions = [f"{_shown(one)}\nbut here\n{_shown(other)}" for one, other in pairs if one != other]
    if len(measure) != len(found):
        descriptions.append(f"{len(measure)} answers are kept, {len(found)} commands were asked: record them anew")
    return descriptions


def _shown(answer: Answer) -> str:
    return "\n  ".join((f"$ {answer.command}   (exit {answer.status})", *answer.said))


def main() -> None:
    """Record the answers of a virtual machine."""
    parser = argparse.ArgumentParser(description=main.__doc__)
    parser.add_argument("--engine", required=True)
    options = parser.parse_args()
    ANSWERS.mkdir(exist_ok=True)
    recording = record_node(REFERENCE_PROVIDER, options.engine)
    text = json.dumps(asdict(recording), indent=1, ensure_ascii=False)
    recording_path(options.engine).write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
