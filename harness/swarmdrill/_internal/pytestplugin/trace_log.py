"""Keep the steps' commands and `set -x` traces in a private log, and tell the user where it is."""

from pathlib import Path
from threading import Lock

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.private_log import append_entry, create_private_log


class TraceLog:
    """A private log that is created for its first entry, because most scenarios have none."""

    def __init__(self, state_dir: Path) -> None:
        self._state_dir = state_dir
        self._path: Path | None = None
        self._lock = Lock()  # a step runs on several machines at once

    def write(self, title: str, text: str) -> None:
        with self._lock:
            is_new = self._path is None
            try:
                self._path = self._path or create_private_log(self._state_dir, kind="steps")
            except OSError:  # no verdict depends on the log
                return
            append_entry(self._path, title, text)
        if is_new:
            where = message("the steps' commands and `set -x` traces are in {file}", file=self._path)
            trace.notify(message("private log"), where)
