"""Install and start servers as systemd units on a lab machine, and detect when one crashes or hangs."""

import json
import shlex
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet, wait_until
from swarmdrill._internal.judge.attribution import MIN_FREE_MB
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.machine import Machine

DIRECTORY = "/etc/swarmdrill-servers"
TRANSFER_SECONDS = 900
_START_SECONDS = 90
_ANSWER_SECONDS = 10
# Each exit is recorded, so that a step which restarts a server cannot hide a crash.
_UNIT = """[Unit]
StartLimitIntervalSec=0
[Service]
WorkingDirectory={directory}
ExecStart={command}
ExecStopPost=/bin/sh -c 'echo $$SERVICE_RESULT $$EXIT_STATUS >> {name}.exits'
"""


def write(machine: Machine, path: str, text: str, mode: str = "644") -> None:
    """Write a file, keeping its content out of the event log. A relative path is below `DIRECTORY`."""
    machine.shell.quietly(f"cat | install -D -m {mode} /dev/stdin {shlex.quote(str(Path(DIRECTORY, path)))}", text)


def upload(machine: Machine, file: Path, path: str) -> None:
    """Stream a file from this host to a machine, and make it executable. Raises LabBroken."""
    line = f"cat | install -D /dev/stdin {shlex.quote(path)}"
    command = ["ssh", "-F", str(machine.remote.ssh_config), machine.name, line]
    result = programs.run(command, timeout=TRANSFER_SECONDS, stdin=file)
    if not result.ok:
        raise LabBroken(message("{name}: {why}", name=shlex.join(command), why=result.stderr.strip()))


def install(lab: Lab, machine: Machine, package: str) -> None:
    """Install a Debian package that the host downloads, without starting the package's own service."""
    dpkg_status = machine.shell.quietly(f"systemctl mask --now {package} >&2; cat /var/lib/dpkg/status")
    release = releases.find_release(lab.plan().engine)
    if files := packages.download_tool_packages(release, [package], dpkg_status):
        for file in files:
            upload(machine, file, f"/var/cache/{package}/{file.name}")
        command = f"DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --install /var/cache/{package}/*.deb"
        machine.run(command, timeout=TRANSFER_SECONDS)


def start(machine: Machine, name: str, command: Sequence[str], probe: str) -> None:
    """Run the unit `swarmdrill-NAME` and wait until the shell command `probe` succeeds. Raises LabBroken."""
    unit = _UNIT.format(directory=DIRECTORY, command=shlex.join(command), name=name)
    write(machine, f"/etc/systemd/system/swarmdrill-{name}.service", unit)
    write(machine, f"{name}.probe", probe)
    machine.run(f"systemctl start swarmdrill-{name}")

    def poll_ready() -> Answer[None]:
        if crash := _describe_crash(machine, name):
            return Never(crash)
        probe_failure = _describe_failed_probe(machine, name)
        return NotYet(probe_failure) if probe_failure else Done(None)

    try:
        condition = message("the {name} server answers", name=name)
        wait_until(condition, poll_ready, timeout=_START_SECONDS, clock=machine.shell.clock)
    except ConditionNotMet as problem:
        log = machine.run(f"journalctl --unit=swarmdrill-{name} --lines=20 --output=cat", check=False).stdout
        raise LabBroken(summarize_error(problem), log) from None


@contextmanager
def refusing_connections(machine: Machine, name: str, port: int) -> Iterator[None]:
    """Refuse connections to the server `name` on this machine within the block. Raises LabBroken if one succeeds."""
    address = machine.shell.quietly(f"getent ahostsv4 {name}").split()[0]
    # The SFTP server's port is redirected, so match the port that the client asked for.
    match = f"-p tcp -d {address} -m conntrack --ctdir ORIGINAL --ctorigdstport {port}"
    rule = f"INPUT {match} -j REJECT --reject-with tcp-reset"
    machine.run(f"iptables -w -I {rule}")
    try:
        if machine.run(f"timeout 5 bash -c 'exec 3<>/dev/tcp/{address}/{port}'", check=False).exit_status == 0:
            raise LabBroken(message("The lab's {name} server still accepts connections", name=name))
        yield
    finally:
        machine.run(f"iptables -w -D {rule}", check=False)


def read_log(machine: Machine, unit: str, since: float, until: float) -> Iterator[tuple[float, str]]:
    """Yield the time and text of each line that a unit logged in a period of Unix times. Raises LabBroken."""
    period = f"--since=@{since:.6f} --until=@{until:.6f}"
    output = machine.shell.quietly(f"journalctl --unit={unit} {period} --output=json --output-fields=MESSAGE")
    for entry in map(json.loads, output.splitlines()):
        text = entry.get("MESSAGE") or ""
        if isinstance(text, list):  # the bytes of a line with control characters
            text = bytes(text).decode(errors="replace")
        yield int(entry["__REALTIME_TIMESTAMP"]) / 1e6, text.strip()


def find_server_failures(machine: Machine) -> Iterator[Message]:
    """Yield each crash or hang, and a full disk. A server that was stopped in an orderly way has not failed."""
    try:
        output = machine.shell.quietly(f"df -m --output=avail /var/lib | tail -n 1; ls {DIRECTORY}")
        free_mb, *files = output.split()
        if int(free_mb) < MIN_FREE_MB:
            yield message("{machine} has {free} MB left on its disk", machine=machine.name, free=int(free_mb))
        server_names = [file.removesuffix(".probe") for file in files if file.endswith(".probe")]  # written by `start`
        for name in server_names:
            is_active = machine.run(f"systemctl is-active swarmdrill-{name}", check=False).exit_status == 0
            if crash := _describe_crash(machine, name):
                yield crash
            elif is_active and (probe_failure := _describe_failed_probe(machine, name)):
                yield probe_failure
    except LabBroken as error:
        yield summarize_error(error)


def _describe_crash(machine: Machine, name: str) -> Message | None:
    result = machine.shell.quietly(f"grep -s -m 1 -v ^success {DIRECTORY}/{name}.exits || true").strip()
    return message("The lab's {name} server crashed ({result})", name=name, result=result) if result else None


def _describe_failed_probe(machine: Machine, name: str) -> Message | None:
    result = machine.run(machine.shell.wrap_in_timeout(f"bash {DIRECTORY}/{name}.probe", _ANSWER_SECONDS), check=False)
    return message("The lab's {name} server does not answer", name=name) if result.exit_status else None
