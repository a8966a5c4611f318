"""The benchmarks store what they measured, and the page about speed shows exactly that."""

import shutil
from importlib import import_module

import pytest

from bench import __main__ as program, page
from bench.parts import quickstart
from bench.timing import busy_ticks
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted


@pytest.fixture
def copied_docs(tmp_path, monkeypatch):
    for name in ("PAGE", "RUNS_FILE"):
        monkeypatch.setattr(page, name, shutil.copy(getattr(page, name), tmp_path / name))
    monkeypatch.setattr(page, "this_host", lambda: None)
    monkeypatch.setattr(page, "collect_host_facts", lambda _: {"cores": 2})
    monkeypatch.setattr(program, "prepare", lambda: None)
    monkeypatch.setattr(program, "_require_commit", lambda: "abcdef0")


def test_page_matches_the_stored_runs():
    assert page.PAGE.read_text(encoding="utf-8") == page.render()


@pytest.mark.parametrize("name", program.BENCHMARKS)
def test_benchmark_loads_and_is_on_the_page(name):
    assert callable(import_module(f"bench.parts.{name}").measure)
    assert f"| `{name}` |" in page.render()


def test_run_replaces_only_its_own_rows(copied_docs, monkeypatch):
    before = page.render().splitlines()
    monkeypatch.setattr(quickstart, "measure", lambda _, number: {"quickstart": (30, 10, 11)[number]})
    assert program.main(["quickstart", "--docs"]) == 0
    after = page.PAGE.read_text(encoding="utf-8").splitlines()
    (changed,) = [new for old, new in zip(before, after, strict=True) if old != new]
    assert "| 11 s (10 to 30) | Median and range of 3 runs |" in changed


def test_broken_round_stores_nothing(copied_docs, monkeypatch):
    def measure(_, number):
        if number:
            raise LabBroken(quoted("no leader"))
        return {"quickstart": 1}

    before = page.RUNS_FILE.read_bytes()
    monkeypatch.setattr(quickstart, "measure", measure)
    assert program.main(["quickstart", "--docs"]) == 3
    assert page.RUNS_FILE.read_bytes() == before


@pytest.mark.parametrize("argument", ["quick", "--rounds=0"])
def test_bad_request_is_refused(argument):
    with pytest.raises(SystemExit, match="2"):
        program.main([argument])


def test_processor_time_excludes_idle_waiting_and_stolen_time():
    # The columns are user, nice, system, idle, iowait, irq, softirq, steal, guest and guest_nice.
    proc_stat = "cpu  100 200 300 9000 9000 400 500 9000 0 0\ncpu0 1 2 3 4 5 6 7 8 0 0\n"
    assert busy_ticks(proc_stat) == 100 + 200 + 300 + 400 + 500
