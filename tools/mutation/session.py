"""A pytest plugin that runs all tests once, and then, for each mutant, those that reach it, in a forked process."""

import gc
import multiprocessing
import os
import signal
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

import pytest
from _pytest.runner import runtestprotocol

from mutation.live_code import LiveModule
from mutation.mutant import RESULTS, RESULTS_FILE, SAMPLE, SAMPLE_FILE, Mutant, Result, Status

# A test hangs once it has used this much more processor time than without the mutant, or has waited this long.
_HANG_PROCESSOR_SECONDS, _HANG_WAIT_SECONDS = 20, 300


class _Test(NamedTuple):
    item: pytest.Item
    seconds: float  # of processor time


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--mutant-seconds", type=float, help="processor seconds of tests for each mutant")


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop(session: pytest.Session) -> bool:
    if session.testsfailed:
        raise session.Interrupted("some tests could not be collected")
    mutants = SAMPLE.validate_json(SAMPLE_FILE.read_bytes())
    modules = {path: _watch(path, mutants) for path in sorted({each.path for each in mutants})}
    gc.freeze()
    tests_by_line = _run_without_mutants(session.items, modules)
    gc.freeze()
    results = []
    for mutant in mutants:
        tests = tests_by_line[mutant.path, mutant.line]
        results.append(_judge(mutant, modules[mutant.path], tests, session.config.option.mutant_seconds))
        RESULTS_FILE.write_bytes(RESULTS.dump_json(results, indent=2))
        print(f"\n{mutant.number:3} {results[-1].status:11} {mutant.path}:{mutant.line}", end="", flush=True)
    print(f"\nProcessor time: {sum(os.times()[:4]):.0f} s")
    return True


def _watch(path: Path, mutants: Sequence[Mutant]) -> LiveModule:
    module = LiveModule(import_module(".".join(path.relative_to("harness").with_suffix("").parts)))
    module.watch({each.line for each in mutants if each.path == path})
    return module


def _run(items: Sequence[pytest.Item], position: int, *, is_reported: bool) -> bool:
    """Run one of a series of tests, and return whether it passed."""
    following = items[position + 1] if position + 1 < len(items) else None
    return not any(each.failed for each in runtestprotocol(items[position], is_reported, following))


def _run_without_mutants(
    items: Sequence[pytest.Item], modules: Mapping[Path, LiveModule]
) -> Mapping[tuple[Path, int], list[_Test]]:
    """Return the passing tests that reach each watched line. A failing one fails the session, and kills no mutant."""
    tests = defaultdict[tuple[Path, int], list[_Test]](list)
    for position, item in enumerate(items):
        started_at = time.process_time()
        has_passed = _run(items, position, is_reported=True)
        test = _Test(item, time.process_time() - started_at)
        for path, module in modules.items():
            for line in module.reached_lines if has_passed else ():
                tests[path, line].append(test)
            module.reached_lines.clear()
    return tests


def _judge(mutant: Mutant, module: LiveModule, tests: Sequence[_Test], seconds: float) -> Result:
    if not tests:
        return Result(mutant.number, Status.UNREACHED, mutant.diff())
    selected = list(_select(mutant, tests, seconds))
    failed = _find_first_failure(selected, module, mutant.source)
    if failed is None:
        status = Status.SURVIVED if len(selected) == len(tests) else Status.OUT_OF_TIME
        return Result(mutant.number, status, mutant.diff())
    fails_anyway = _find_first_failure([failed], module, mutant.path.read_text(encoding="utf-8"))
    return Result(mutant.number, Status.UNSTABLE if fails_anyway else Status.KILLED, mutant.diff(), failed.item.nodeid)


def _select(mutant: Mutant, tests: Sequence[_Test], seconds: float) -> Iterator[_Test]:
    """Yield tests until the time is used up. The test files take turns, each with its fastest tests first.

    A file gets more time the more directory names it shares with the mutated module.
    """
    seconds_by_file = defaultdict[Path, float](float)
    rank = {}
    for test in sorted(tests, key=lambda each: each.seconds):
        seconds_by_file[test.item.path] += test.seconds
        shared_names = {*mutant.path.parent.parts} & {*test.item.nodeid.split("/")}
        rank[test] = seconds_by_file[test.item.path] / (1 + len(shared_names)) ** 2
    for test in sorted(tests, key=rank.__getitem__):
        yield test
        seconds -= test.seconds
        if seconds <= 0:
            return


def _find_first_failure(tests: Sequence[_Test], module: LiveModule, source: str) -> _Test | None:
    context = multiprocessing.get_context("fork")
    passed_count = context.RawValue("i", 0)
    items = [each.item for each in tests]

    def run_until_failure() -> None:
        module.load(source)
        for position, test in enumerate(tests):
            # Both signals end the process.
            signal.setitimer(signal.ITIMER_PROF, test.seconds + _HANG_PROCESSOR_SECONDS)
            signal.alarm(_HANG_WAIT_SECONDS)
            if not _run(items, position, is_reported=False):
                break
            passed_count.value += 1
        os._exit(0)  # a mutant may have left threads that never end

    process = context.Process(target=run_until_failure)
    process.start()
    process.join()
    return next(iter(tests[passed_count.value :]), None)
