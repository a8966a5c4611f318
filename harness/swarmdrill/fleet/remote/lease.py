"""How a controller and its worker on another host notice that the other one has fallen silent.

ssh notices a host that is gone. It does not notice a worker that hangs behind an sshd that answers, and sshd takes
hours to notice a controller without a network.
"""

from collections.abc import Callable
from contextlib import suppress
from threading import Event, Thread

BEAT_SECONDS = 5
# 60 s. Beats are counted, not seconds: a process that was suspended itself has not heard the other one fall silent.
BEATS = 12


class WorkerLease:
    """Calls `expire`, once and in a thread of its own, after `BEATS` beats of `seconds` without a `renew`."""

    def __init__(self, expire: Callable[[], None], seconds: float) -> None:
        self._expire, self._seconds = expire, seconds
        self._missed, self._ended = 0, Event()
        self.at_each_beat(self.count)

    def at_each_beat(self, action: Callable[[], None]) -> None:
        """Have something done until the lease ends, or the connection does. It may block."""

        def repeat() -> None:
            with suppress(OSError):
                while not self._ended.wait(self._seconds):
                    action()

        Thread(target=repeat, daemon=True).start()

    def count(self) -> None:
        """One more beat has passed."""
        self._missed += 1
        if self._missed > BEATS and not self._ended.is_set():
            self.end()
            self._expire()

    def renew(self) -> None:
        """The other one was heard."""
        self._missed = 0

    def end(self) -> None:
        """Nothing more is expected of the other one."""
        self._ended.set()
