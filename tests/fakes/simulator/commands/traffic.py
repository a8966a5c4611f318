"""Stand in for `repeat-steps`, to test when a drill starts and ends its traffic."""

import json
from types import SimpleNamespace
from typing import Any

from fakes.simulator.commands.project import Project
from swarmdrill._internal.data import traffic


class FakeTraffic:
    """Each look at a machine's log finds one more run of its steps, which exits with `status`."""

    def __init__(self, project: Project) -> None:
        self.status = 0
        self._requests: dict[str, Any] = {}  # by machine
        watchers = SimpleNamespace(
            is_watcher_enabled=lambda machine, _: machine.name in self._requests,
            start_watcher=lambda machine, _, request: self._requests.update({machine.name: json.loads(request)}),
            stop_watcher=lambda machine, _: self._requests.pop(machine.name),
            run_watcher_once=lambda *_: "",
            read_watcher_log=self._read_log,
        )
        project.patch.setattr(traffic, "background", watchers)

    @property
    def is_running(self) -> bool:
        return bool(self._requests)

    def _read_log(self, machine: Any, *_: object) -> list[str]:
        run = {"has_task": True, "status": self.status, "output": "private output" if self.status else ""}
        return [json.dumps({"step": each["number"], **run}) for each in self._requests[machine.name]["steps"]]
