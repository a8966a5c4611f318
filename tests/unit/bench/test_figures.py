"""The benchmark table: medians, ratios and exceeded limits. "decbe5f" is the base commit that HEAD is compared to.

A figure is one measured quantity, with a value for each round of the benchmark. Its limit is absolute, or a ratio to
the base commit's value or to another figure, which `against` names.
"""

import pytest

from bench import figures
from bench.figures import FIGURES
from bench.parts.overhead import busy_ticks

# The base commit's seconds in each of three rounds: to boot a lab, to run one command, and to run the full flow.
BASE = {"up": [10.0, 11.0, 9.0], "command": [0.004, 0.004, 0.004], "flow": [60.0, 50.0, 55.0]}


def head_with(**changed: list[float]) -> dict[str, list[float]]:
    """Return measurements for HEAD: the base commit's, plus a shell script's, with `changed` applied."""
    return {**BASE, "shell": [58.0, 50.0, 55.0], **changed}


def exceeded_limits_for(head_measurements: dict[str, list[float]]) -> list[str]:
    """Return the limits that HEAD's measurements exceed, compared with the base commit's."""
    return figures.exceeded_limits({"decbe5f": BASE, "HEAD": head_measurements}, ["decbe5f", "HEAD"])


def test_table_shows_medians_ranges_and_per_round_ratios() -> None:
    table = figures.table({"decbe5f": BASE, "HEAD": head_with(up=[10.5, 11.0, 9.9])}, ["decbe5f", "HEAD"])
    assert "| measurement | decbe5f | HEAD | ratio | limit |" in table
    row = next(line for line in table.splitlines() if "vagrant up" in line)
    assert "| 10.0 s (9.0 to 11.0, n = 3) | 10.5 s (9.9 to 11.0, n = 3) | 1.05 (1.00 to 1.10) |" in row
    assert row.endswith("| 1.05 times the base |")
    assert "| 4.0 ms (4.0 to 4.0, n = 3) |" in table


def test_unchanged_speed_exceeds_no_limit() -> None:
    assert exceeded_limits_for(head_with()) == []


@pytest.mark.parametrize(
    ("name", "values", "expected_text"),
    [
        # The medians to compare with are 10 s for "up", 0.004 s for "command", and the shell script's 55 s for "flow".
        ("up", [10.6, 10.6, 10.6], "1.06 times, at most 1.05"),
        ("command", [0.0043] * 3, "one command on a machine: 1.07 times"),
        ("flow", [62.0, 62.0, 62.0], '1.13 times "full flow: shell script", at most 1.05'),
        ("long log, memory", [300.0] * 3, "300 MB, at most 256 MB"),
    ],
    ids=["boot-versus-base", "command-versus-base", "flow-versus-shell-script", "absolute-memory-limit"],
)
def test_exceeded_limit_is_reported(name: str, values: list[float], expected_text: str) -> None:
    exceeded = exceeded_limits_for(head_with(**{name: values}))
    assert any(expected_text in reason for reason in exceeded), exceeded


def test_quickstart_limit_is_relative_to_its_longer_scenario():
    """The quickstart may take 1.25 times as long as the longer of its scenarios."""
    assert exceeded_limits_for(head_with(quickstart=[1240.0], **{"longer scenario": [1000.0]})) == []
    exceeded = exceeded_limits_for(head_with(quickstart=[126.0], **{"longer scenario": [100.0]}))
    assert '1.26 times "the longer of' in exceeded[0]


@pytest.mark.parametrize(
    ("wall", "cpu", "limits"),
    [
        pytest.param(124, 74, [], id="within-both"),
        pytest.param(126, 74, ["1.25"], id="wall-time-exceeded"),
        pytest.param(124, 76, ["1.50"], id="processor-time-exceeded"),
    ],
)
def test_certify_has_limits_for_wall_time_and_processor_time(wall, cpu, limits):
    """The limits are 1.25 times a plain script's wall time (here 100 s), and 1.50 times its processor time (50 s)."""
    script = {"cold backup, script": [100.0], "cold backup, script, cpu": [50.0]}
    exceeded = exceeded_limits_for(head_with(**script, **{"cold backup": [wall], "cold backup, cpu": [cpu]}))
    # Each message ends with the limit that was exceeded.
    assert [reason.split()[-1] for reason in exceeded] == limits


def test_processor_time_excludes_idle_waiting_and_stolen_time():
    # The columns are user, nice, system, idle, iowait, irq, softirq, steal, guest and guest_nice.
    proc_stat = "cpu  100 200 300 9000 9000 400 500 9000 0 0\ncpu0 1 2 3 4 5 6 7 8 0 0\n"
    assert busy_ticks(proc_stat) == 100 + 200 + 300 + 400 + 500


def test_one_slow_round_exceeds_no_limit() -> None:
    assert exceeded_limits_for(head_with(up=[10.0, 30.0, 9.0])) == []


def test_no_ratio_is_shown_or_checked_without_a_base() -> None:
    table = figures.table({"HEAD": head_with()}, ["HEAD"])
    assert "ratio" not in table
    assert figures.exceeded_limits({"HEAD": head_with(up=[1000.0] * 3)}, ["HEAD"]) == []


def test_figure_missing_from_the_base_has_empty_cells() -> None:
    rows = figures.rows({"b": BASE, "HEAD": head_with(entry=[0.03])}, ["b", "HEAD"])
    row = next(each for each in rows if "entry point" in each.cells[0])
    base_cell, head_cell, ratio_cell = row.cells[1:4]
    assert head_cell == "30.0 ms (n = 1)"
    assert base_cell == ratio_cell == ""


def test_figure_names_are_unique_and_references_exist() -> None:
    names = [figure.name for figure in FIGURES]
    assert len(names) == len(set(names))
    assert {figure.against for figure in FIGURES} <= {"", *names}
