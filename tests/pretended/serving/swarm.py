"""A swarm whose machines each run a task of the service `web`, and see each other's as a test says."""

import json
import random
import time
from collections.abc import Callable, Sequence
from types import SimpleNamespace

import pytest

from pretended import clock, cluster
from pretended.clock import PretendedTime
from pretended.engine import PretendedEngine
from swarmdrill.base import trace
from swarmdrill.base.waiting import Clock
from swarmdrill.machines.ssh import Completed
from swarmdrill.observe.recovery import gossip, timing
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload import probes
from swarmdrill.workload.stuck_networks import FORGET

# Who asks, and whose task it asks for.
Sees = Callable[[str, str], bool]


def everybody(asker: str, other: str) -> bool:
    """Each sees each."""
    return True


# A task's first process, on each machine.
PROCESS = 4711
SILENT = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock"
# As `docker service ps` of 26.1.5 has it (docs/findings.md).
NO_NETWORK = (
    'network sandbox join failed: subnet sandbox join failed for "10.0.1.0/24": '
    "error creating vxlan interface: file exists"
)


def same_role(asker: str, other: str) -> bool:
    """Managers see managers, and workers see workers: the service is cut in two."""
    return asker[:-1] == other[:-1]


# What the same engine says of every other task.
OTHER_NETWORK = NO_NETWORK.replace(
    "error creating vxlan interface: file exists",
    "cannot program address 10.0.1.1/24 in sandbox interface because it conflicts with existing route",
)


class ServedSwarm:
    """Its machines are `names`; `finds` says who finds whose task by name, `reaches` who gets an answer of it."""

    def __init__(self, *names: str) -> None:
        self.finds: Sees = everybody
        self.reaches: Sees = everybody
        self.addresses = {name: f"10.0.1.{number}" for number, name in enumerate(names, 11)}
        self.logs = dict.fromkeys(names, "")
        self.dead: set[str] = set()
        self.can_be_freed = True
        # What whatever is asked in a machine's task comes to.
        self.inside: dict[str, Completed] = {}
        self.engines = {name: self._engine(name) for name in names}
        self.cluster = cluster.cluster(*map(self._machine, names), clock=Clock())

    def rejects_tasks(self, *names: str, errors: Sequence[str] = (NO_NETWORK,)) -> None:
        """From now on these machines run no task, and managers list these errors of those that should, newest first."""
        for name in names:
            self.engines[name].knows("ps", "")
        words = {"DesiredState": "Ready", "CurrentState": "Rejected 4 seconds ago"}
        tasks = [{"Node": name, "Error": f'"{error}"', **words} for name in names for error in errors]
        for engine in self.engines.values():
            engine.lists("service ps", *tasks)

    def dies(self, *names: str) -> None:
        """From now on the engines of these machines are silent, and their units are active all the same."""
        for name in names:
            self.dead.add(name)
            self.engines[name].fails(SILENT)

    def _vouches(self, name: str) -> str:
        """What `observe.vouching` reads of the machine."""
        return f"loaded active\n{SILENT if name in self.dead else 'OK'}\n5000\n{time.time():.0f}\nimage\n0\n\n"

    def _machine(self, name: str) -> Machine:
        def run(command: str) -> Completed:
            if "systemctl show docker.service" in command:
                return Completed(0, self._vouches(name), "", 0.0)
            if command.startswith("nsenter"):
                return self._inside(name, command)
            if command == FORGET and self.can_be_freed:
                self._runs_task(name, self.engines[name])
            printed = "0" if "wc -c" in command else self.logs[name] if "tail -c" in command else ""
            return Completed(0, printed, "", 0.0)

        address = self.addresses[name].replace("10.0.1", "10.213.0")
        return cluster.machine(name, self.engines[name], run, address=address)

    def _engine(self, name: str) -> PretendedEngine:
        engine = PretendedEngine(name)
        engine.knows("node ls", lambda _: self._nodes())
        self._runs_task(name, engine)
        engine.knows("inspect", f"{PROCESS} {self.addresses[name]}\n")
        return engine

    def _inside(self, name: str, command: str) -> Completed:
        """What is asked in the container of the machine's task: for all by name, or for an answer of each."""
        program, *_ = command.removeprefix(f"nsenter --target {PROCESS} --mount --net ").split()
        if name in self.inside:
            return self.inside[name]
        if program == "sh":
            return Completed(0, self._seen(name, self.reaches, "{address}\n"), "", 0.0)
        found = self._seen(name, self.finds, "{address}  STREAM tasks.web\n{address}  DGRAM\n")
        return Completed(0 if found else 2, found, "", 0.0)

    @staticmethod
    def _runs_task(name: str, engine: PretendedEngine) -> None:
        engine.knows("ps", f"c-{name} web task-{name}\n")

    def _seen(self, asker: str, sees: Sees, row: str) -> str:
        return "".join(row.format(address=at) for other, at in self.addresses.items() if sees(asker, other))

    def _nodes(self) -> str:
        roles = {name: "Reachable" if name.startswith("manager") else "" for name in self.addresses}
        roles[next(iter(roles))] = "Leader"
        row = {"Status": "Ready", "Availability": "Active"}
        return "".join(
            json.dumps({"ID": name, "Hostname": name, "ManagerStatus": role, **row}) + "\n"
            for name, role in roles.items()
        )


def pretend_time(monkeypatch: pytest.MonkeyPatch) -> PretendedTime:
    """Let waits, events and what is timed go by one time, which passes while somebody waits."""
    pretended = clock.pretend(monkeypatch)
    for module in (trace, probes, timing):
        monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: pretended.now))
    monkeypatch.setattr(gossip, "CHANCE", random.Random(1))
    return pretended
