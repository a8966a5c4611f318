"""Locks between processes, tried from several at once."""

import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from threading import Event

import pytest

from pretended import ROOT
from swarmdrill.base import locks
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.locks import Purpose
from swarmdrill.base.messages import said

HOLD = """
import sys
from pathlib import Path
from threading import Event
from swarmdrill.base import locks
from swarmdrill.base.locks import Purpose
from swarmdrill.base.messages import said
with locks.turn(Path(sys.argv[1]), said("it is this process's turn"), timeout=10):
    print("held", flush=True)
    sys.stdin.read()
"""


def test_those_who_ask_do_not_take_each_other_for_a_holder(tmp_path: Path) -> None:
    file = tmp_path / "lab.lock"
    file.touch()
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: locks.is_held(file), range(4000)))
    assert not any(answers)


def test_those_who_ask_are_in_nobodys_way(tmp_path: Path) -> None:
    file, ended = tmp_path / "lab.lock", Event()

    def ask() -> None:
        while not ended.is_set():
            locks.is_held(file)

    with ThreadPoolExecutor(4) as pool:
        asking = [pool.submit(ask) for _ in range(4)]
        try:
            for _ in range(1000):
                with locks.held(file, said("it")):
                    pass
        finally:
            ended.set()
    for each in asking:
        each.result()


@pytest.mark.parametrize("purpose", Purpose)
def test_who_asks_is_told_what_it_is_held_for(tmp_path: Path, purpose: Purpose) -> None:
    path = tmp_path / "it.lock"
    assert locks.purpose_of(path) is None
    with locks.held(path, said("it"), purpose):
        assert locks.is_held(path)
        assert locks.purpose_of(path) is purpose
        with (
            pytest.raises(UsageProblem, match=f"it is in use by process {os.getpid()}: wait"),
            locks.held(path, said("it"), purpose),
        ):
            pass
    assert path.exists()
    assert locks.purpose_of(path) is None


def test_who_wants_to_use_what_is_removed_waits_for_that(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As a new lab does whose name a dead one had, while another process removes what that left."""
    file, removal = tmp_path / "lab.lock", ExitStack()
    removal.enter_context(locks.held(file, said("it"), Purpose.REMOVAL))
    with pytest.raises(LabBroken, match="timed out waiting until it is removed"), locks.held(file, said("it")):
        pass
    monkeypatch.setattr(locks, "_wait", lambda *_: removal.close())
    with locks.held(file, said("it")):
        assert locks.purpose_of(file) is Purpose.USE


def test_a_turn_is_waited_for_and_comes_when_the_holder_dies(tmp_path: Path) -> None:
    with subprocess.Popen(
        [sys.executable, "-c", HOLD, str(tmp_path)],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        cwd=ROOT / "harness",
    ) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == "held\n"
        with (
            pytest.raises(LabBroken, match="another process holds the lock"),
            locks.turn(tmp_path, said("x"), timeout=0.2),
        ):
            pytest.fail("two processes have their turn")
        holder.kill()
        holder.wait()
        with locks.turn(tmp_path, said("it is this test's turn"), timeout=1):
            pass


def test_there_are_so_many_places_and_who_leaves_one_gives_it_to_the_next(tmp_path: Path) -> None:
    def place() -> AbstractContextManager[None]:
        return locks.one_of(tmp_path / "places", 2, said("a place"), timeout=0)

    with place():
        with place(), pytest.raises(LabBroken, match="2 ahead in the queue"), place():
            pytest.fail("three processes have two places")
        with place():
            pass
    assert not list((tmp_path / "places").iterdir())


def test_who_comes_first_has_a_place_first(tmp_path: Path) -> None:
    """Who has waited long asks less often: without an order, whoever has just come would be before it."""
    came: list[int] = []

    def wait(number: int) -> None:
        with locks.one_of(tmp_path, 1, said("a place"), timeout=1e9):
            came.append(number)

    with ThreadPoolExecutor(8) as pool:
        waiting = []
        with locks.one_of(tmp_path, 1, said("a place"), timeout=0):
            for number in range(8):
                waiting.append(pool.submit(wait, number))
                while len(list(tmp_path.glob("*.lock"))) < number + 2:
                    assert not waiting[-1].done()
        for each in waiting:
            each.result()
    assert came == list(range(8))


def test_a_place_that_a_dead_process_had_is_free(tmp_path: Path) -> None:
    (tmp_path / "1.lock").touch()
    with locks.one_of(tmp_path, 1, said("a place"), timeout=0):
        pass
