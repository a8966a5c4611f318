"""Locks between processes, under concurrent use."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from threading import Event

import pytest

from fakes import ROOT
from swarmdrill._internal.base import locks
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.locks import LockPurpose
from swarmdrill._internal.base.messages import message

# A program that holds the lock on argv[1] until its stdin is closed.
LOCK_HOLDER_PROGRAM = """
import sys
from pathlib import Path
from threading import Event
from swarmdrill._internal.base import locks
from swarmdrill._internal.base.locks import LockPurpose
from swarmdrill._internal.base.messages import message
with locks.wait_for_lock(Path(sys.argv[1]), message("it is this process's turn"), timeout=10):
    print("held", flush=True)
    sys.stdin.read()
"""


def test_concurrent_queries_do_not_see_each_other_as_holders(tmp_path: Path) -> None:
    file = tmp_path / "lab.lock"
    file.touch()
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: locks.is_lock_held(file), range(4000)))
    assert not any(answers)


def test_queries_never_block_a_lock(tmp_path: Path) -> None:
    file = tmp_path / "lab.lock"
    stop = Event()

    def query_until_stopped() -> None:
        while not stop.is_set():
            locks.is_lock_held(file)

    with ThreadPoolExecutor(4) as pool:
        queries = [pool.submit(query_until_stopped) for _ in range(4)]
        try:
            for _ in range(1000):
                with locks.hold_lock(file, message("it")):
                    pass
        finally:
            stop.set()
    for each in queries:
        each.result()


@pytest.mark.parametrize("purpose", LockPurpose)
def test_query_returns_the_purpose_of_a_held_lock(tmp_path: Path, purpose: LockPurpose) -> None:
    path = tmp_path / "it.lock"
    assert locks.read_lock_purpose(path) is None
    with locks.hold_lock(path, message("it"), purpose):
        assert locks.is_lock_held(path)
        assert locks.read_lock_purpose(path) is purpose
        with (
            pytest.raises(UsageProblem, match=f"it is in use by process {os.getpid()}: wait"),
            locks.hold_lock(path, message("it"), purpose),
        ):
            pass
    assert path.exists()
    assert locks.read_lock_purpose(path) is None


def test_lock_for_use_waits_for_a_removal(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """This happens when a new lab reuses a dead lab's name while another process removes the leftovers."""
    file = tmp_path / "lab.lock"
    removal = ExitStack()
    removal.enter_context(locks.hold_lock(file, message("it"), LockPurpose.REMOVAL))
    # `hold_lock` locks for use by default. The removal does not end, so the wait times out.
    with pytest.raises(LabBroken, match="timed out waiting until it is removed"), locks.hold_lock(file, message("it")):
        pass
    # This time, the removal ends during the wait.
    monkeypatch.setattr(locks, "_wait", lambda *_: removal.close())
    with locks.hold_lock(file, message("it")):
        assert locks.read_lock_purpose(file) is LockPurpose.USE


def test_directory_lock_is_released_when_its_holder_dies(tmp_path: Path) -> None:
    with subprocess.Popen(
        [sys.executable, "-c", LOCK_HOLDER_PROGRAM, str(tmp_path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        cwd=ROOT / "harness",
    ) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == "held\n"
        with (
            pytest.raises(LabBroken, match="another process holds the lock"),
            locks.wait_for_lock(tmp_path, message("x"), timeout=0.2),
        ):
            pytest.fail("two processes hold the lock")
        holder.kill()
        holder.wait()
        with locks.wait_for_lock(tmp_path, message("it is this test's turn"), timeout=1):
            pass


def test_semaphore_limits_slots_and_reuses_a_freed_one(tmp_path: Path) -> None:
    def slot() -> AbstractContextManager[None]:
        return locks.wait_for_slot(tmp_path / "places", 2, message("a slot"), timeout=0)

    with slot():
        # The second holder gets a slot, and the third does not.
        with slot(), pytest.raises(LabBroken, match="2 ahead in the queue"), slot():
            pytest.fail("three holders share two slots")
        # The second holder has freed its slot.
        with slot():
            pass
    assert not list((tmp_path / "places").iterdir())


def test_semaphore_is_first_come_first_served(tmp_path: Path) -> None:
    """Long waiters poll less often, so without a queue a newcomer would overtake them."""
    order: list[int] = []

    def wait(number: int) -> None:
        with locks.wait_for_slot(tmp_path, 1, message("a slot"), timeout=1e9):
            order.append(number)

    with ThreadPoolExecutor(8) as pool:
        waiting = []
        with locks.wait_for_slot(tmp_path, 1, message("a slot"), timeout=0):
            for number in range(8):
                waiting.append(pool.submit(wait, number))
                # Wait until this thread is queued: the holder and each waiter have one lock file.
                while len(list(tmp_path.glob("*.lock"))) < number + 2:
                    assert not waiting[-1].done()
        for each in waiting:
            each.result()
    assert order == list(range(8))


def test_slot_of_a_dead_process_is_free(tmp_path: Path) -> None:
    (tmp_path / "1.lock").touch()  # a queue ticket that no process has locked
    with locks.wait_for_slot(tmp_path, 1, message("a slot"), timeout=0):
        pass
