"""Simulate users during a game day (a timed repair exercise), at a fixed rate per machine, and find the outages."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.engine import SOCKET
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.monitoring.availability import merge_periods
from swarmdrill._internal.pipeline.monitoring.monitor import Sample, find_outages

REQUESTS_PER_SECOND = 4
RESPONSE_TIMEOUT_SECONDS = 2
MAX_GAP_SECONDS = 5  # a longer gap between requests counts as not measured
TRAFFIC_PROGRAM = "gameday-users"
REQUEST_LOG = f"/var/log/{TRAFFIC_PROGRAM}"
# Installs the traffic program from standard input, and starts it as a systemd unit. `%s` takes the service's name.
_START_SCRIPT = f"""set -e
cat > /usr/local/sbin/{TRAFFIC_PROGRAM}
cat > /etc/systemd/system/{TRAFFIC_PROGRAM}.service <<END
[Service]
ExecStart=/usr/bin/python3 -I /usr/local/sbin/{TRAFFIC_PROGRAM} {SOCKET} %s \
{1 / REQUESTS_PER_SECOND} {RESPONSE_TIMEOUT_SECONDS}
StandardOutput=append:{REQUEST_LOG}
StandardError=journal
[Install]
WantedBy=multi-user.target
END
systemctl enable --now {TRAFFIC_PROGRAM}
"""


class UserRequest(NamedTuple):
    at: float  # seconds since the epoch
    succeeded: bool


class MachineOutage(NamedTuple):
    """A period of failing requests. `has_ended` is false if the machine's last request still failed."""

    since: float
    until: float
    machine: str
    has_ended: bool


@dataclass(frozen=True)
class LoadLog:
    requests: Mapping[str, Sequence[UserRequest]]  # by machine, oldest first

    @property
    def sent_count(self) -> int:
        return sum(map(len, self.requests.values()))

    @property
    def failed_count(self) -> int:
        return len([each for requests in self.requests.values() for each in requests if not each.succeeded])

    @property
    def all_outages(self) -> Sequence[MachineOutage]:
        return sorted(outage for name, requests in self.requests.items() for outage in _find_outages(name, requests))

    @property
    def merged_outages(self) -> Sequence[MachineOutage]:
        """The outages, with those of one machine merged if they are at most `MAX_GAP_SECONDS` apart."""
        merged: list[MachineOutage] = []
        for name, requests in self.requests.items():
            for outage in _find_outages(name, requests):
                last = merged[-1] if merged else None
                if last and last.machine == name and outage.since - last.until <= MAX_GAP_SECONDS:
                    merged[-1] = outage._replace(since=last.since)
                else:
                    merged.append(outage)
        return sorted(merged)

    @property
    def outage_seconds(self) -> float:
        """The seconds in which at least one machine had an outage."""
        return sum(end - began for began, end in merge_periods((each.since, each.until) for each in self.all_outages))

    def unmeasured_seconds(self, since: float, until: float) -> Mapping[str, float]:
        """Return the seconds without requests in that period, for each machine that has a gap."""
        gap_seconds = {}
        for name, requests in self.requests.items():
            times = [since, *(each.at for each in requests if since < each.at < until), until]
            if gaps := [later - earlier for earlier, later in pairwise(times) if later - earlier > MAX_GAP_SECONDS]:
                gap_seconds[name] = sum(gaps)
        return gap_seconds


def _find_outages(machine: str, requests: Sequence[UserRequest]) -> Iterator[MachineOutage]:
    samples = [Sample(each.at, "" if each.succeeded else "failed") for each in requests]
    if samples:
        for began, end in find_outages(samples, samples[0].at, samples[-1].at):
            yield MachineOutage(began, end, machine, has_ended=end < samples[-1].at or samples[-1].passed)


def start_user_traffic(service: str, machine: Machine) -> None:
    """Start sending requests from a machine, for as long as it exists. Raises LabBroken."""
    program = (Path(__file__).parent / "on_machines" / TRAFFIC_PROGRAM).read_text(encoding="utf-8")
    machine.run(_START_SCRIPT % service, stdin=program, why=message("send user requests to {service}", service=service))


def read_request_log(machine: Machine) -> str:
    """Return a machine's log, which has a line for each finished request. Raises LabBroken."""
    return machine.shell.quietly(f"cat {REQUEST_LOG} 2>/dev/null || true")


def read_recent_requests(machine: Machine, seconds: int) -> Sequence[UserRequest]:
    """Return the finished requests that a machine sent in the last `seconds`, by its own clock. Raises LabBroken."""
    line_count = 2 * seconds * REQUESTS_PER_SECOND  # twice the expected number, as a margin
    output = machine.shell.quietly(f"date +%s; tail -n {line_count} {REQUEST_LOG} 2>/dev/null || true")
    now, _, log = output.partition("\n")
    return [each for each in parse_requests(log) if each.at >= int(now) - seconds]


def parse_requests(log: str) -> Sequence[UserRequest]:
    """Parse a log's complete lines, and sort the requests by time."""
    lines = re.findall(r"^(\d+\.\d+) (good|bad)$", log, re.MULTILINE)
    return sorted(UserRequest(float(at), result == "good") for at, result in lines)
