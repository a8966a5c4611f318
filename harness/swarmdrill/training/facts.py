"""One machine as its own files, processes and ports are: asked without Docker, which would start a stopped engine."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill.backup.inspector import identity
from swarmdrill.backup.layout import SWARM_DIR, WAL
from swarmdrill.base.messages import said
from swarmdrill.faults.engines import DAEMON_FILE
from swarmdrill.swarm.machine import ENGINE_LOG, Machine

# By it the machines of a swarm find each other's tasks; managers reach each other at 2377.
GOSSIP_PORT = 7946
LOG = f"{WAL}/*.wal"

# Prints the addresses that take no connection. The kernel makes those, so the second is not spent on starting a
# process, which can take longer on a busy host.
_CLOSED = f"""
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
# The certificate comes last: whatever follows the other lines is of it.
_QUESTIONS = f"""
echo $(systemctl show docker.service --property=LoadState,ActiveState,UnitFileState --value)
pid=$(pgrep -o -x dockerd)
echo $(ps -o etimes= -p "${{pid:-0}}" || echo -1)
[ "$(systemctl show docker.service --property=MainPID --value)" = "$pid" ] && echo unit || echo hand
[ -n "$(ss --no-header --listening --tcp sport = :{GOSSIP_PORT})" ] && echo listens || echo silent
echo $(python3 -IS -c '{_CLOSED}' %s)
echo $(for file in {identity.SETTINGS} {identity.CERTIFICATE} {identity.PRIVATE_KEY} '{LOG}'; do
    ls {SWARM_DIR}/$file >/dev/null 2>&1 || echo "$file"
done)
echo $(dpkg-query --show --showformat='${{db:Status-Status}} ${{Package}}\\n' | sed -En 's/^(unpacked|half-\\S+) //p')
cat {DAEMON_FILE} 2>/dev/null | tr -d '\\r\\n'; echo
echo $([ -n "$pid" ] && [ -s {DAEMON_FILE} ] && dockerd --validate 2>&1 | sed -n 's/^unable to configure[^:]*: //p')
echo $(tac {ENGINE_LOG} | grep -m 1 -oE 'newRaft|(elected|changed|lost) leader')
date +%%s
cat {SWARM_DIR}/{identity.CERTIFICATE} 2>/dev/null || true
"""


@dataclass(frozen=True)
class Facts:
    """What a machine says of itself.

    Args:
        unit: systemd's words of the docker service: loaded, masked; active, failed; enabled, disabled.
        seconds: for how long its engine runs; below 0 where none does.
        by_hand: whether somebody started that engine without systemd.
        listens: whether it listens at the port of the swarm's gossip.
        closed: the addresses where it does not get to that port, its own among them.
        swarm: the id of the swarm that its certificate is of; empty without one.
        expired: whether that certificate has, by the machine's own clock.
        missing: the files of a manager's state directory that it does not have.
        unconfigured: the packages that are half installed.
        settings: the text of daemon.json.
        refusal: why dockerd would refuse that file; always empty before Docker 23, which has no `--validate`.
        leaderless: whether its engine's log has named no leader since it started, or since it lost one.
    """

    unit: tuple[str, ...]
    seconds: int
    by_hand: bool
    listens: bool
    closed: tuple[str, ...]
    swarm: str
    expired: bool = False
    missing: tuple[str, ...] = ()
    unconfigured: tuple[str, ...] = ()
    settings: str = ""
    refusal: str = ""
    leaderless: bool = False

    @property
    def has_bad_settings(self) -> bool:
        """Whether daemon.json is no JSON object, or has `live-restore`: no member of a swarm starts with either."""
        try:
            found = json.loads(self.settings.strip() or "{}")
        except ValueError:
            return True
        return not isinstance(found, dict) or bool(found.get("live-restore"))

    @property
    def moves_its_data(self) -> bool:
        """Whether daemon.json, which has to be a JSON object, names another directory than the one with its swarm."""
        usual = PurePosixPath(SWARM_DIR).parent
        return PurePosixPath(str(json.loads(self.settings.strip() or "{}").get("data-root", usual))) != usual

    @property
    def runs(self) -> bool:
        """Whether it has an engine."""
        return self.seconds >= 0

    @property
    def starts_again(self) -> bool:
        """Whether its engine would come back after a boot, as far as systemd knows."""
        return "loaded" in self.unit and not {"masked", "disabled"} & set(self.unit)


def facts_of(machines: Sequence[Machine], machine: Machine) -> Facts:
    """Look at one machine, and from there at the ports of all. Raises LabBroken."""
    questions = _QUESTIONS % " ".join(each.address for each in machines)
    asked = machine.run(questions, why=said("check the node's Docker service, certificate and connectivity"))
    lines = asked.stdout.split("\n", 11)
    unit, seconds, started, listens, closed, missing, unconfigured, settings, refusal, raft, now, pem = lines
    try:
        own = identity.read_identity(pem.encode())
        swarm, expired = own.cluster_id, own.valid_until.timestamp() < int(now)
    except identity.UNREADABLE:
        swarm, expired = "", False
    return Facts(
        tuple(unit.split()),
        int(seconds),
        started == "hand",
        listens == "listens",
        tuple(closed.split()),
        swarm,
        expired,
        tuple(missing.split()),
        tuple(unconfigured.split()),
        settings,
        refusal,
        raft in ("newRaft", "lost leader"),
    )
