"""The users of a game day: requests at a fixed rate on every machine, and when they were not served."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import groupby, pairwise
from pathlib import Path
from typing import NamedTuple

from swarmdrill.base.messages import said
from swarmdrill.swarm.engine import SOCKET
from swarmdrill.swarm.machine import Machine

PER_SECOND = 4
ANSWER_SECONDS = 2
# Without a request for so long, nobody knows whether users would have been served.
GAP_SECONDS = 5
NAME = "gameday-users"
LOG = f"/var/log/{NAME}"
_START = f"""set -e
cat > /usr/local/sbin/{NAME}
cat > /etc/systemd/system/{NAME}.service <<END
[Service]
ExecStart=/usr/bin/python3 -I /usr/local/sbin/{NAME} {SOCKET} %s {1 / PER_SECOND} {ANSWER_SECONDS}
StandardOutput=append:{LOG}
StandardError=journal
[Install]
WantedBy=multi-user.target
END
systemctl enable --now {NAME}
"""


class UserRequest(NamedTuple):
    """When it was sent, in seconds since the epoch, and whether the page came."""

    at: float
    good: bool


class UnservedSpell(NamedTuple):
    """From a request that failed on a machine to the next good one there; without one (`over`), to the last."""

    since: float
    until: float
    machine: str
    over: bool


@dataclass(frozen=True)
class UsersLoad:
    """The requests of a day in their order, by machine."""

    requests: Mapping[str, Sequence[UserRequest]]

    @property
    def sent(self) -> int:
        return sum(map(len, self.requests.values()))

    @property
    def failed(self) -> int:
        return sum(not each.good for own in self.requests.values() for each in own)

    @property
    def spells(self) -> Sequence[UnservedSpell]:
        """When users were not served, the earliest first."""
        return sorted(spell for name, own in self.requests.items() for spell in _spells(name, own))

    @property
    def episodes(self) -> Sequence[UnservedSpell]:
        """The spells, with those of a machine joined that are at most `GAP_SECONDS` apart: a story has few lines."""
        found: list[UnservedSpell] = []
        for name, own in self.requests.items():
            for spell in _spells(name, own):
                goes_on = found and found[-1].machine == name and spell.since - found[-1].until <= GAP_SECONDS
                found.append(spell._replace(since=found.pop().since) if goes_on else spell)
        return sorted(found)

    @property
    def unserved(self) -> float:
        """For how many seconds users were not served on at least one machine."""
        seconds = counted = 0.0
        for spell in self.spells:
            seconds += max(spell.until - max(spell.since, counted), 0)
            counted = max(counted, spell.until)
        return seconds

    def unmeasured(self, since: float, until: float) -> Mapping[str, float]:
        """The seconds of that time without requests, for each machine that has any such."""
        found = {}
        for name, own in self.requests.items():
            moments = [since, *(each.at for each in own if since < each.at < until), until]
            if gaps := [later - earlier for earlier, later in pairwise(moments) if later - earlier > GAP_SECONDS]:
                found[name] = sum(gaps)
        return found


def _spells(machine: str, requests: Sequence[UserRequest]) -> Iterator[UnservedSpell]:
    changes = [next(alike) for _, alike in groupby(requests, key=lambda each: each.good)]
    for first, following in pairwise([*changes, *requests[-1:]]):
        if not first.good:
            yield UnservedSpell(first.at, following.at, machine, following.good)


def start(service: str, machine: Machine) -> None:
    """Let users ask on a machine, for as long as it exists. Raises LabBroken."""
    program = (Path(__file__).parent / "on_machines" / NAME).read_text(encoding="utf-8")
    machine.run(_START % service, stdin=program, why=said("send user requests to {service}", service=service))


def log_of(machine: Machine) -> str:
    """A line for each request that has ended so far. Raises LabBroken."""
    return machine.shell.quietly(f"cat {LOG} 2>/dev/null || true")


def requests_in(log: str) -> Sequence[UserRequest]:
    """The whole lines of a log, in the order in which the requests were sent."""
    lines = re.findall(r"^(\d+\.\d+) (good|bad)$", log, re.MULTILINE)
    return sorted(UserRequest(float(at), word == "good") for at, word in lines)
