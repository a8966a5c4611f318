"""Read a node's state from its files, processes and ports, because a Docker API call would start a stopped engine."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill._internal.backup.inspector import identity
from swarmdrill._internal.backup.layout import SWARM_DIR, WAL
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.engines import DAEMON_FILE
from swarmdrill._internal.lab.swarm.machine import ENGINE_LOG, Machine

GOSSIP_PORT = 7946  # nodes discover each other's tasks through this port
WAL_PATTERN = f"{WAL}/*.wal"

# Prints the addresses that accept no connection within a second. One process tries them all, because on a busy host
# starting a process can take longer than that.
_FIND_CLOSED_PORTS = f"""
import select, socket, sys, time
asked = {{at: socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK) for at in sys.argv[1:]}}
for at, each in asked.items():
    each.connect_ex((at, {GOSSIP_PORT}))
end = time.monotonic() + 1
for at, each in asked.items():
    select.select([], [each], [], max(end - time.monotonic(), 0))
    try:
        each.getpeername()
    except OSError:
        print(at)
"""
_STATE_FILES = f"{identity.SETTINGS_FILE} {identity.CERTIFICATE_FILE} {identity.PRIVATE_KEY_FILE} '{WAL_PATTERN}'"
# These run in order, as one script. Each prints exactly one line (hence `echo $(...)`), except the last.
# The script is a % template: `%s` takes the addresses to probe. `$pid` is the PID of dockerd, or empty.
_COMMAND_BY_FACT = {
    "unit_states": "echo $(systemctl show docker.service --property=LoadState,ActiveState,UnitFileState --value)",
    "uptime": 'pid=$(pgrep -o -x dockerd)\necho $(ps -o etimes= -p "${pid:-0}" || echo -1)',
    "starter": '[ "$(systemctl show docker.service --property=MainPID --value)" = "$pid" ] && echo unit || echo hand',
    "gossip": f'[ -n "$(ss --no-header --listening --tcp sport = :{GOSSIP_PORT})" ] && echo listens || echo silent',
    "unreachable": f"echo $(python3 -IS -c '{_FIND_CLOSED_PORTS}' %s)",
    "missing_files": f"echo $(for file in {_STATE_FILES}; do\n"
    f'    ls {SWARM_DIR}/$file >/dev/null 2>&1 || echo "$file"\ndone)',
    "half_installed": r"echo $(dpkg-query --show --showformat='${db:Status-Status} ${Package}\n' | "
    r"sed -En 's/^(unpacked|half-\S+) //p')",
    "daemon_json": rf"cat {DAEMON_FILE} 2>/dev/null | tr -d '\r\n'; echo",
    "validation_error": f'echo $([ -n "$pid" ] && [ -s {DAEMON_FILE} ] && dockerd --validate 2>&1 | '
    "sed -n 's/^unable to configure[^:]*: //p')",
    "raft_event": f"echo $(tac {ENGINE_LOG} | grep -m 1 -oE 'newRaft|(elected|changed|lost) leader')",  # the latest
    "now": "date +%%s",  # %% is a literal % in the template
    "certificate": f"cat {SWARM_DIR}/{identity.CERTIFICATE_FILE} 2>/dev/null || true",
}
_FACTS_SCRIPT = "\n".join(["", *_COMMAND_BY_FACT.values(), ""])


@dataclass(frozen=True)
class NodeFacts:
    unit_states: tuple[str, ...]  # of docker.service: loaded or masked, active or failed, enabled or disabled
    uptime_seconds: int  # of dockerd; negative if it is not running
    started_outside_systemd: bool
    listens_for_gossip: bool
    unreachable_addresses: tuple[str, ...]  # those whose gossip port it cannot reach, possibly including its own
    swarm_id: str  # from its certificate; empty without one
    certificate_expired: bool = False  # by the machine's own clock
    missing_files: tuple[str, ...] = ()  # of those that a manager's state directory needs
    half_installed_packages: tuple[str, ...] = ()
    daemon_json: str = ""
    validation_error: str = ""  # dockerd's error for daemon.json; empty before Docker 23, which added `--validate`
    leaderless: bool = False  # the dockerd log names no leader since it started or last lost one

    @property
    def has_bad_daemon_json(self) -> bool:
        """Whether daemon.json is not a JSON object or enables `live-restore`. Either keeps Docker from starting."""
        try:
            config = json.loads(self.daemon_json.strip() or "{}")
        except ValueError:
            return True
        return not isinstance(config, dict) or bool(config.get("live-restore"))

    @property
    def changes_data_root(self) -> bool:
        """Whether daemon.json, which must be a JSON object, sets a non-default `data-root`."""
        default = PurePosixPath(SWARM_DIR).parent
        config = json.loads(self.daemon_json.strip() or "{}")
        return PurePosixPath(str(config.get("data-root", default))) != default

    @property
    def is_running(self) -> bool:
        return self.uptime_seconds >= 0

    @property
    def unit_summary(self) -> str:
        return ", ".join(dict.fromkeys(self.unit_states))

    @property
    def starts_at_boot(self) -> bool:
        return "loaded" in self.unit_states and not {"masked", "disabled"} & set(self.unit_states)


def read_node_facts(machines: Sequence[Machine], machine: Machine) -> NodeFacts:
    """Read the facts of `machine`, and probe the gossip port of all `machines` from it. Raises LabBroken."""
    script = _FACTS_SCRIPT % " ".join(each.address for each in machines)
    result = machine.run(script, why=message("check the node's Docker service, certificate and connectivity"))
    lines = result.stdout.split("\n", maxsplit=len(_COMMAND_BY_FACT) - 1)  # the certificate takes all the rest
    output = dict(zip(_COMMAND_BY_FACT, lines, strict=True))
    try:
        certificate = identity.read_identity(output["certificate"].encode())
        swarm_id = certificate.cluster_id
        expired = certificate.valid_until.timestamp() < int(output["now"])
    except identity.PARSE_ERRORS:
        swarm_id, expired = "", False
    return NodeFacts(
        unit_states=tuple(output["unit_states"].split()),
        uptime_seconds=int(output["uptime"]),
        started_outside_systemd=output["starter"] == "hand",
        listens_for_gossip=output["gossip"] == "listens",
        unreachable_addresses=tuple(output["unreachable"].split()),
        swarm_id=swarm_id,
        certificate_expired=expired,
        missing_files=tuple(output["missing_files"].split()),
        half_installed_packages=tuple(output["half_installed"].split()),
        daemon_json=output["daemon_json"],
        validation_error=output["validation_error"],
        leaderless=output["raft_event"] in ("newRaft", "lost leader"),  # newRaft: just started, with no leader yet
    )
