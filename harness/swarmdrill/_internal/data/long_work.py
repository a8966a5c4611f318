"""Report a reading or a copy that takes long, as a wait reports its progress."""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import copy_context
from threading import Event, Thread

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message

READ, COPIED = message("the data is read"), message("the data is copied")


@contextmanager
def reporting_progress(what: Message, detail: Message, every_seconds: float = 10) -> Iterator[None]:
    began, done = time.monotonic(), Event()

    def report() -> None:
        while not done.wait(every_seconds):
            trace.emit_waiting(what, detail, time.monotonic() - began)

    reporter = Thread(target=copy_context().run, args=[report], daemon=True)
    reporter.start()
    try:
        yield
    finally:
        done.set()
        reporter.join()
