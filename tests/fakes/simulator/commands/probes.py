"""The client's HTTP probes. A node answers on the ports that its own containers publish."""

import json
import math
import time
from urllib.parse import urlsplit

from fakes.simulator.handlers import Command
from fakes.simulator.simulation import Simulation


class HttpProbes:
    """Simulates the `ask-pages` watcher, which sends a round of requests whenever the clock has advanced."""

    def __init__(self, world: Simulation) -> None:
        self.lag_seconds = 0.0  # how late each request is sent
        self.status = 200  # of a single request to a running service
        self.capacity = math.inf  # above this many requests a second, they time out
        self._rate = 0.0
        self._failing_until = 0.0
        self._world = world
        self._urls: list[str] = []
        self._lines: list[str] = []
        self._last_round_at = 0.0
        world.handlers.perform(r"set -e; .*systemctl restart swarmdrill-watch@ask-pages", self._start)
        world.handlers.add(r"tail --lines=\+(\d+) \S+/ask-pages\.output .*", self._read_log)
        world.handlers.add(r"python3 -I \S+/ask-pages\.py", self._ask_once)
        world.handlers.add(".*", self._send_round)

    def fail_for(self, seconds: float) -> None:
        """Make the running services answer with an error for a time."""
        self._failing_until = time.time() + seconds

    def stop(self) -> None:
        self._urls = []

    def _start(self, command: Command) -> None:
        request = json.loads(command.stdin)
        self._urls = [url for url, *_ in request["pages"]]
        self._rate = len(self._urls) / request["interval"]
        self._lines = []

    def _ask_once(self, command: Command) -> str:
        return "".join(f"{self.status}\n" for url in json.loads(command.stdin)["once"] if self._is_served(url))

    def _read_log(self, command: Command) -> str:
        return "".join(self._lines[int(command.match[1]) - 1 :])

    def _send_round(self, _: Command) -> None:
        if time.time() > self._last_round_at:
            self._last_round_at = time.time()
            response = "status 500" if time.time() < self._failing_until else "good"
            response = "timed out" if self._rate > self.capacity else response
            for index, url in enumerate(self._urls):
                result = response if self._is_served(url) else "connection refused"
                self._lines.append(f"{time.time()} {index} {self.lag_seconds} 0.001 {result}\n")

    def _is_served(self, url: str) -> bool:
        target = urlsplit(url)
        daemon = next(each for each in self._world.daemons.values() if target.hostname in each.addresses)
        services = (self._world.made["service", each.task["ServiceID"]] for each in daemon.containers.values())
        ports = (port for service in services for port in service["Spec"]["EndpointSpec"]["Ports"])
        return any(port["PublishedPort"] == target.port for port in ports)
