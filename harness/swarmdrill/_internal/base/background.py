"""Overlap slow work on this host with a wait."""

from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from contextvars import copy_context
from typing import TypeVar

T = TypeVar("T")


@contextmanager
def in_background(action: Callable[[], T]) -> Iterator[Future[T]]:
    """Run `action` in a thread during the block, and wait for it at the end. The future has its result or error."""
    with ThreadPoolExecutor(max_workers=1) as pool:
        yield pool.submit(copy_context().run, action)
