"""A fake swarm with one task of the service `web` per machine. The test decides which tasks can see each other."""

import json
import random
import time
from collections.abc import Callable, Sequence
from types import SimpleNamespace

import pytest

from fakes import clock, cluster
from fakes.clock import FakeClock
from fakes.engine import FakeEngine
from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import probes
from swarmdrill._internal.lab.workload.stuck_networks import CLEANUP_SCRIPT
from swarmdrill._internal.observe.recovery import gossip, rejections
from swarmdrill._internal.scenario_support import recovery_timing

# Whether the first machine sees the second machine's task.
Sees = Callable[[str, str], bool]


def sees_all(asker: str, other: str) -> bool:
    """Every machine sees every task."""
    return True


# The id of the task's main process on every machine.
PROCESS = 4711
SILENT = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock"
# The error in `docker service ps` of 26.1.5 (docs/docker-behaviour.md).
NO_NETWORK = (
    'network sandbox join failed: subnet sandbox join failed for "10.0.1.0/24": '
    "error creating vxlan interface: file exists"
)


def same_role(asker: str, other: str) -> bool:
    """Managers see only managers, and workers only workers."""
    return asker[:-1] == other[:-1]


# The same engine's error for every other task.
OTHER_NETWORK = NO_NETWORK.replace(
    "error creating vxlan interface: file exists",
    "cannot program address 10.0.1.1/24 in sandbox interface because it conflicts with existing route",
)


class DiscoverySwarm:
    """The machines `names`. `can_resolve` decides which tasks each resolves, and `can_reach` which answer it."""

    def __init__(self, *names: str) -> None:
        self.can_resolve: Sees = sees_all
        self.can_reach: Sees = sees_all
        self.addresses = {name: f"10.0.1.{number}" for number, name in enumerate(names, 11)}
        self.logs = dict.fromkeys(names, "")
        self.raft_logs = {name: LogBuilder().entries(1, range(1, 11)) for name in names}
        self.dead: set[str] = set()
        self.interface_removal_helps = True
        # By machine: a fixed result for every command in its task's container.
        self.task_results: dict[str, CommandResult] = {}
        self.engines = {name: self._engine(name) for name in names}
        self.cluster = cluster.cluster(*map(self._machine, names), clock=Clock())

    def reject_tasks_on(self, *names: str, errors: Sequence[str] = (NO_NETWORK,)) -> None:
        """Make these machines reject their tasks. Managers then list these errors, newest first."""
        for name in names:
            self.engines[name].set_reply("ps", "")
        states = {"DesiredState": "Ready", "CurrentState": "Rejected 4 seconds ago"}
        tasks = [{"Node": name, "Error": f'"{error}"', **states} for name in names for error in errors]
        for engine in self.engines.values():
            engine.set_rows("service ps", *tasks)

    def kill_machines(self, *names: str) -> None:
        """Make these machines' engines stop answering, while their systemd units stay active."""
        for name in names:
            self.dead.add(name)
            self.engines[name].fail_with(SILENT)

    def _health_output(self, name: str) -> str:
        """Return the output of the machine's health check."""
        return f"loaded active\n{SILENT if name in self.dead else 'OK'}\n5000\n{time.time():.0f}\nimage\n0\n\n"

    def _machine(self, name: str) -> Machine:
        def run(command: str) -> CommandResult:
            if "systemctl show docker.service" in command:
                return CommandResult(0, self._health_output(name), "", 0.0)
            if command.startswith("nsenter"):
                return self._inside(name, command)
            if "*.wal" in command:
                return self.raft_logs[name].as_command_result()
            if command == CLEANUP_SCRIPT and self.interface_removal_helps:
                self._runs_task(name, self.engines[name])
            printed = "0" if "wc -c" in command else self.logs[name] if "tail -c" in command else ""
            return CommandResult(0, printed, "", 0.0)

        address = self.addresses[name].replace("10.0.1", "10.213.0")
        return cluster.machine(name, self.engines[name], run, address=address)

    def _engine(self, name: str) -> FakeEngine:
        engine = FakeEngine(name)
        engine.set_reply("node ls", lambda _: self._nodes())
        self._runs_task(name, engine)
        engine.set_reply("inspect", f"{PROCESS} {self.addresses[name]}\n")
        return engine

    def _inside(self, name: str, command: str) -> CommandResult:
        """Answer a DNS lookup or an HTTP probe in the container of the machine's task."""
        program, *_ = command.removeprefix(f"nsenter --target {PROCESS} --mount --net ").split()
        if name in self.task_results:
            return self.task_results[name]
        if program == "sh":
            return CommandResult(0, self._seen(name, self.can_reach, "{address}\n"), "", 0.0)
        addresses = self._seen(name, self.can_resolve, "{address}  STREAM tasks.web\n{address}  DGRAM\n")
        return CommandResult(0 if addresses else 2, addresses, "", 0.0)

    @staticmethod
    def _runs_task(name: str, engine: FakeEngine) -> None:
        engine.set_reply("ps", f"c-{name} web task-{name}\n")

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


def install_shared_clock(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    """Put waits, trace events and recovery timing on one fake clock, and return it."""
    fake = clock.install_fake_clock(monkeypatch)
    for module in (trace, probes, rejections, recovery_timing):
        monkeypatch.setattr(module, "time", SimpleNamespace(time=lambda: fake.now))
    monkeypatch.setattr(gossip, "RANDOM_SOURCE", random.Random(1))
    return fake
