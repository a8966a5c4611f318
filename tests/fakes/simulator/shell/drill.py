"""Shell commands that a drill sends: provisioning, procedure steps, the engine watcher and the observer's reads."""

import hashlib
import json
import re
import shlex
import time
from collections.abc import Mapping
from contextlib import nullcontext
from typing import TYPE_CHECKING

from fakes.simulator import state_directory
from fakes.simulator.daemon import Daemon
from fakes.simulator.docker import client
from fakes.simulator.files import File, ShellError
from fakes.simulator.shell.dispatch import run, shell_command
from swarmdrill._internal.judge.engine_log import SHUTDOWN_LINE, STARTUP_LINE, log_timestamp

if TYPE_CHECKING:
    from fakes.simulator.simulation import Simulation

SCRATCH = "/run/swarmdrill"
STEP_SECONDS = 1


@shell_command(r"mkdir -p /etc/systemd/\S+; install -d -m 0700 /var/lib/swarmdrill")
@shell_command(r"mkdir -p \S+; (base64 --decode \| )?tar --extract --no-same-owner .*")
@shell_command(r"mkdir -p \$\(dirname \S+\); cat > \S+; chmod .*")
@shell_command(r"(set -e; )?cat > /var/lib/swarmdrill/.*")
@shell_command(r"cat < /etc/hosts")
@shell_command(r"for _ in .*find -L /etc/hosts .*")
@shell_command(r"\{ iptables -S INPUT; .*")
@shell_command(r"ps -ww --ppid 2 --deselect .*")
@shell_command(r"freeze-tasks .*")
@shell_command(r"fill-raft-log .*")
@shell_command(r"find \S+ -name 0+-0+\.wal")
@shell_command(r"true")
def no_effect(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """The simulation needs no unit files, watchers, SSH keys or host names.

    It has no firewall or processes, and its Raft log has no segments.
    """
    return ""


@shell_command(rf"(?:install -d -m 0700 {SCRATCH}; : > \S+; )?cat > ({SCRATCH}/\S+)")
def save_script(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[1], File.of(stdin))
    return ""


@shell_command(r"systemctl start swarmdrill-step@(\d+) .*")
def run_step(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Run a saved step, one command per line, until one fails. Print the unit's state and the exit status."""
    argv = shlex.split(daemon.files.read(f"{SCRATCH}/{match[1]}.sh").content.decode())
    variables = dict(argv[at + 1].split("=", 1) for at, word in enumerate(argv) if word == "export")
    script = re.sub(r"\$(UPGRADE_\w+)", lambda found: variables[found[1]], argv[argv.index("-c") + 1])
    world.sleep(STEP_SECONDS)
    try:
        status, output = 0, "".join(_run_at_gate(world, daemon, each, variables) for each in script.splitlines())
    except (ShellError, client.Refused) as problem:
        status, output = 1, str(problem)
    daemon.files.write(f"{SCRATCH}/{match[1]}.output", File.of(output))
    return f"running\ninactive\nlaid\nstarted\n{status}\n"


def _run_at_gate(world: Simulation, daemon: Daemon, command: str, variables: Mapping[str, str]) -> str:
    with daemon.gate.running() if daemon.gate else nullcontext():
        output = _run_command(world, daemon, command, variables)
        if command.startswith("docker service scale "):  # it waits for the tasks, unlike the step's other commands
            world.sleep(STEP_SECONDS)
            world.catch_up()
        return output


def _run_command(world: Simulation, daemon: Daemon, command: str, variables: Mapping[str, str]) -> str:
    if command.startswith("docker "):
        engine = world.daemons[variables.get("DOCKER_HOST", daemon.name).removeprefix("ssh://")]
        # The client's copy of a Compose file is not unpacked, so the original is read.
        return client.answer(world, engine, shlex.split(command.replace("/opt/stacks/", "/"))[1:])
    done = run(world, daemon, command)
    if done.exit_status:
        raise ShellError(done.stderr)
    return done.stdout


@shell_command(r"head --bytes=\d+ (/run/\S+)")
@shell_command(rf"tail --bytes=\d+ ({SCRATCH}/\S+) \|\| true")
def step_output(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return daemon.files.read(match[1]).content.decode()


@shell_command(r"date \+%s\.%N")
def current_time(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return f"{time.time() + daemon.ahead}\n"


@shell_command(r"echo (\w+) > (\S+)")
def write_word(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[2], File.of(f"{match[1]}\n"))
    return ""


@shell_command(r"tail --lines=\+1 /var/lib/swarmdrill/watch-engine\.output .*")
def watcher_log(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Print the engine's starts and stops. The real watcher also reports reads of the state directory."""
    events = {STARTUP_LINE: "up", SHUTDOWN_LINE: "down"}
    lines = daemon.log.splitlines()
    return "".join(
        f"{log_timestamp(each)} {event}\n" for each in lines for text, event in events.items() if text in each
    )


@shell_command(r'echo "\$\{EPOCHREALTIME/,/\.\}"\n.*')
def host_state(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Print the time, whether dockerd is stopped, whether the Raft log is missing, no nested copy, the certificate."""
    flags = f"{int(not daemon.runs)}\n{int(state_directory.LOG_FILE not in daemon.files)}"
    return f"{time.time() + daemon.ahead}\n{flags}\n\n{certificate(world, daemon, match, stdin)}"


@shell_command(r'cat "\$\(data-root\)"/.*/swarm-node\.crt 2>/dev/null \|\| true')
def certificate(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return (
        daemon.files.read(state_directory.IDENTITY).content.decode() if state_directory.IDENTITY in daemon.files else ""
    )


@shell_command(r"sha256sum (/var/lib/docker/containers/.+) \|\| true")
def mounted_checksums(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Print the checksums of secrets and configs, at paths that end in `CONTAINER/mounts/secrets/ID`."""
    lines = []
    for path in match[1].split():
        *_, id_, _, _, mounted = path.split("/")
        container = daemon.containers[id_]
        spec = container.task["Spec"]["ContainerSpec"]
        targets = {each["SecretID"]: f"/run/secrets/{each['File']['Name']}" for each in spec["Secrets"]}
        targets |= {each["ConfigID"]: f"/{each['File']['Name'].lstrip('/')}" for each in spec["Configs"]}
        lines.append(f"{hashlib.sha256(container.files[targets[mounted]].encode()).hexdigest()}  {path}\n")
    return "".join(lines)


@shell_command(r"send-traffic [\d.]+")
def send_traffic(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """A network path works if a container has the target address."""
    addresses = {each.address for other in world.daemons.values() for each in other.containers.values()}
    return json.dumps([address in addresses for _, _, address, _ in json.loads(stdin)])


@shell_command(r"store=(.+?); if .* --(create|extract).*")
def copy_store(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Print a store's files as an archive, or unpack one."""
    (root,) = shlex.split(match[1])
    if match[2] == "create":
        files = daemon.files.below(root) if daemon.files.is_folder(root) else {}
        return json.dumps({name: (each.content.hex(), each.size, each.mode) for name, each in files.items()})
    for name, (content, size, mode) in json.loads(stdin).items():
        daemon.files.write(f"{root}/{name}", File(bytes.fromhex(content), size, mode))
    return ""


@shell_command("volume-files")
def wipe_volumes(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Empty volumes as `volume-files` does. Its manifests need file times, which the simulation lacks."""
    request = json.loads(stdin)
    if not request["wipe"] and request["ignore"] != ["*"]:
        raise client.NotSimulated("a manifest of a volume's files")
    for path in (each for each in request["paths"] if each in daemon.files and request["wipe"]):
        daemon.files.remove(f"{path}/*")
    return "".join("# ok\n" if each in daemon.files else "# absent\n" for each in request["paths"])


@shell_command(r"! cd \S+ \S+ \|\| python3 -S -m agent detect .*")
def detect_databases(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """No simulated container runs a database."""
    return "[]"
