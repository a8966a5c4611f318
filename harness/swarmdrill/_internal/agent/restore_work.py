"""Tell whether a restore is still at work, which decides when the data is read again."""

from __future__ import annotations

import re
from pathlib import Path

from .processes import Process

_STEP_UNIT = re.compile(r"swarmdrill-step@\d+")


class RestoreWork:
    """The programs of the restore that may write to the data at `paths`, or to a database."""

    def __init__(self, paths: list[str]) -> None:
        self.accepts_steps = True  # otherwise only what the known steps have left in the background counts
        self._paths = [Path(each).resolve() for each in paths]
        self._steps: set[str] = set()
        self._programs: list[Process] = []
        self._has_activity = False

    def may_write(self, process: Process) -> bool:
        """Return whether a program that is starting belongs to the restore."""
        self._programs = [each for each in self._programs if each != process]  # it replaces its previous program
        step = _STEP_UNIT.search(process.read("cgroup"))
        if step and self.accepts_steps:
            self._steps.add(step[0])
        return step is not None and step[0] in self._steps

    def add(self, process: Process) -> None:
        self._programs.append(process)
        self.note_activity()

    def note_write(self, path: Path) -> None:
        """Note that a program of the node, outside any container, has written a file."""
        if any(path.is_relative_to(each) for each in self._paths):
            self.note_activity()

    def note_activity(self) -> None:
        self._has_activity = True

    def take_activity(self) -> bool:
        """Return whether anything has started or written since the last call."""
        had_activity, self._has_activity = self._has_activity, False
        return had_activity

    @property
    def is_in_progress(self) -> bool:
        self._programs = [each for each in self._programs if each.link("exe")]
        return bool(self._programs)
