"""Tests that a swarm accepts a write and runs a new task."""

import secrets
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.judge.observation import OWN
from swarmdrill.swarm.api.lists import TASKS
from swarmdrill.swarm.cluster import WORKLOAD
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError, short

_CALL_SECONDS = 10


@dataclass
class SchedulingTest:
    """A temporary service whose only task, a shell without input, exits at once."""

    passed: bool = False
    _name: str = ""
    _node: str = ""

    def poll(self, manager: Machine, nodes: Sequence[str]) -> str:
        """Advance the test on one of these node ids. Return what is still missing, or "" once it has passed."""
        if self.passed:
            return ""
        if not nodes:
            return said("no node is ready and active")
        why = said("test that a new task can be scheduled")
        try:
            if self._node not in nodes:
                self.remove(manager)
                self._name = f"{OWN}task-{secrets.token_hex(4)}"
                options = (
                    *("--detach", "--no-resolve-image", "--log-driver=none", "--network=host", "--entrypoint=sh"),
                    *("--restart-condition=on-failure", f"--constraint=node.id=={nodes[0]}", f"--name={self._name}"),
                )
                manager.engine.docker(
                    "service", "create", *options, WORKLOAD, why=why, timeout=_CALL_SECONDS
                ).or_raise()
                self._node = nodes[0]
            tasks = manager.engine.listed(TASKS.whole, {"service": self._name}, why=why).documents()
        except EngineError as problem:
            return short(problem.stderr)
        if any(each["Status"]["State"] == "complete" for each in tasks):
            self.passed = True
            self.remove(manager)
            return ""
        return next(filter(None, (each["Status"].get("Err") for each in tasks)), said("the task has not started"))

    def remove(self, manager: Machine) -> None:
        """Remove the service if possible. Comparisons ignore one that is left behind."""
        if self._name:
            why = said("remove service {name}", name=self._name)
            with suppress(LabBroken):
                manager.engine.docker("service", "rm", self._name, why=why, timeout=_CALL_SECONDS)
        self._name = self._node = ""
