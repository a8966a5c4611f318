"""Count heartbeats, so that pytest-xdist's controller and a remote worker each detect when the other stops.

SSH detects a host that is gone, but not a worker that hangs behind a responsive sshd. And sshd takes hours to detect a
controller that has lost its network.
"""

from collections.abc import Callable
from contextlib import suppress
from threading import Event, Thread

HEARTBEAT_SECONDS = 5
# One minute. Heartbeats are counted instead of seconds, so that a process that was suspended does not blame its peer.
MAX_MISSED_HEARTBEATS = 12


class WorkerLease:
    """A watchdog that calls `on_expiry` once, after `MAX_MISSED_HEARTBEATS` intervals without a `renew`."""

    def __init__(self, on_expiry: Callable[[], None], interval_seconds: float) -> None:
        self._on_expiry = on_expiry
        self._interval_seconds = interval_seconds
        self._missed_heartbeats = 0
        self._stopped = Event()
        self.on_each_heartbeat(self.count_missed_heartbeat)

    def on_each_heartbeat(self, action: Callable[[], None]) -> None:
        """Start a thread that calls `action` at every heartbeat, until `stop` is called or it raises OSError."""

        def repeat() -> None:
            with suppress(OSError):
                while not self._stopped.wait(self._interval_seconds):
                    action()

        Thread(target=repeat, daemon=True).start()

    def count_missed_heartbeat(self) -> None:
        self._missed_heartbeats += 1
        if self._missed_heartbeats > MAX_MISSED_HEARTBEATS and not self._stopped.is_set():
            self.stop()
            self._on_expiry()

    def renew(self) -> None:
        self._missed_heartbeats = 0

    def stop(self) -> None:
        """Stop the watchdog and the `on_each_heartbeat` threads without calling `on_expiry`."""
        self._stopped.set()
