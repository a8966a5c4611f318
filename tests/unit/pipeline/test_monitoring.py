"""Computing outages, recovery times and missed targets from the monitor's samples (periodic probe results). A few tests
cover helpers of `verify`.

A mark is a config that the monitor writes every few seconds, to measure how much a restore loses.
"""

import re
import threading
import time
from pathlib import Path

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.verify.plan import check_expected_objects, nearest_engine, overlaps_lab_networks
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.pipeline.measure import find_missed_targets, last_recovery_time
from swarmdrill._internal.pipeline.monitoring import monitor as monitor_module
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor, Sample, find_outages
from swarmdrill._internal.pipeline.monitoring.probe_counts import combine_samples
from swarmdrill._internal.pipeline.outcome import Costs, Outage
from swarmdrill._internal.pipeline.request.drill_file import Probe, Targets


def samples(text: str) -> list[Sample]:
    """Return one sample per second: `.` passed, `x` failed."""
    return [Sample(float(at), "" if sign == "." else "refused") for at, sign in enumerate(text)]


@pytest.mark.parametrize(
    ("text", "expected"),
    [("....", []), ("..xx..", [(2, 4)]), ("x..x", [(0, 1), (3, 9)]), ("", []), ("xxx", [(0, 9)])],
)
def test_an_outage_lasts_until_the_next_good_answer(text: str, expected: list[tuple[int, int]]) -> None:
    assert find_outages(samples(text), 0, 9) == expected


def test_outages_outside_the_period_are_ignored() -> None:
    assert find_outages(samples("xx..xx.."), 3, 9) == [(4, 6)]


def test_combined_sample_passes_only_if_every_probe_passes_on_enough_nodes() -> None:
    results = {"page on manager1": samples("..x."), "page on manager2": samples("x..."), "date": samples("....")}
    # The second argument has the number of nodes on which each probe must pass.
    combined = combine_samples(results, {"page": 1, "date": 1})
    assert [each.at for each in combined if not each.passed] == [0.0]  # until every probe has a sample
    # The series has one entry per input sample, so each second occurs up to three times.
    combined = combine_samples(results, {"page": 2, "date": 1})
    assert [each.at for each in combined if not each.passed] == [0, 0, 0, 1, 1, 2, 2, 3]
    # Extra passing responses of one probe do not make up for another probe that fails.
    assert not any(
        each.passed for each in combine_samples({**results, "date": samples("xxxx")}, {"page": 1, "date": 1})
    )


def test_recovery_ends_when_probes_pass_continuously() -> None:
    assert last_recovery_time(samples("xx..x...")) == 5
    assert last_recovery_time(samples("....")) == 0
    # A sample counts from the arrival of its response: 1 + 0.25 + 1.5 seconds.
    slow = Sample(1, "", delay_seconds=0.25, duration_seconds=1.5)
    assert last_recovery_time(combine_samples({"a": [Sample(0, "no"), slow]}, {"a": 1})) == 2.75


def test_missed_targets_are_reported_with_the_measured_time() -> None:
    # The drill gave up on the recovery after 180 s. An Outage has total seconds, longest seconds and whether it ended.
    costs = Costs(more_than=180, management=Outage(30, 20, True), services=Outage(5, 5, True))
    results = [
        str(each.text) for each in find_missed_targets(costs, Targets(rto=60, management_outage=10, service_outage=10))
    ]
    assert results == [
        "rto is more than 180.0 s; the target is 60 s",
        "management_outage is 20.0 s; the target is 10 s",
    ]


@pytest.mark.parametrize(
    ("version", "expected"),
    [("26.1.5", "26.1.5"), ("24.0.7", "26.1.5"), ("19.03.1", "20.10.5"), ("99.1", "28.5.2"), ("", "26.1.5")],
)
def test_nearest_engine_version_that_can_read_the_backup_is_chosen(version: str, expected: str) -> None:
    assert nearest_engine(version, "26.1.5") == expected


def test_lab_subnet_avoids_the_backups_addresses() -> None:
    addresses = ["203.0.113.5", "fe80::1", "10.213.200.1"]
    assert overlaps_lab_networks("10.213.200.0/24", addresses)
    assert not overlaps_lab_networks("10.213.201.0/24", addresses)


def test_expect_option_requires_kind_and_name() -> None:
    with pytest.raises(UsageProblem, match="such as stack=web"):
        check_expected_objects(["web"], ())
    assert check_expected_objects(["secret=tls"], ()) == {"secret=tls": False}


def test_any_rpo_is_missed_if_no_write_was_restored() -> None:
    (reason,) = find_missed_targets(Costs(changes=8, changes_lost=8), Targets(rpo=86400))
    assert "no change was restored" in str(reason.text)
    assert not list(find_missed_targets(Costs(), Targets(rpo=1)))


def test_unfinished_outage_is_a_lower_bound() -> None:
    (reason,) = find_missed_targets(Costs(management=Outage(9.7, 9.7, ended=False)), Targets(management_outage=5))
    assert "more than 9.7 s" in str(reason.text)


def test_probe_log_lines_are_read_once_and_only_when_complete() -> None:
    # Each line starts with its time and ends with its result. The last line is still being written.
    text = "2.0 0 0 0 good\n1.0 0 0 0 refused\n3.0 0 0 0 go"

    def run(command: str) -> CommandResult:
        first = re.search(r"tail --lines=\+(\d+)", command)
        return CommandResult(0, "".join(text.splitlines(keepends=True)[int(first[1]) - 1 :]) if first else "", "", 0.0)

    probes = [Probe(http="http://{node}/")]
    monitor = Monitor(cluster(machine("manager1")), machine("client", run=run), probes, lambda _: (), Path())
    monitor.start_network_probes()
    assert [*monitor.samples().values()] == [[Sample(1.0, "refused"), Sample(2.0, "")]]
    text += "od\n"
    assert [*monitor.samples().values()] == [[Sample(1.0, "refused"), Sample(2.0, ""), Sample(3.0, "")]]


def test_paused_monitor_writes_no_marks_but_still_polls_the_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    monitor, written = Monitor(cluster(), machine("client"), [], lambda _: (), Path()), list[object]()
    monkeypatch.setattr(monitor, "_find_manager", lambda: ("manager1", "", time.time()))
    monkeypatch.setattr(monitor, "_write_mark", written.append)

    def run_loops_once() -> None:
        # Each of the two loops asks whether to stop before every round: no the first time, and yes the second.
        is_over = iter((False, True) * 2)
        monkeypatch.setattr(monitor._stop_event, "wait", lambda _: next(is_over))
        monitor._poll_leader()
        monitor._run_timed_writes()

    with monitor.pause_writes():
        run_loops_once()
    assert (written, len(monitor.management_samples)) == ([], 1)
    run_loops_once()
    assert written == ["manager1"]


def test_hanging_write_does_not_hide_an_outage(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monitor = Monitor(cluster(), machine("client"), [], lambda _: (), tmp_path / "mark")
    write_hangs, outage_noticed = threading.Event(), threading.Event()

    def find_manager_until_write_hangs() -> tuple[object, str, float]:
        if not write_hangs.is_set():
            return "manager1", "", time.time()
        outage_noticed.set()
        return None, "no leader", time.time()

    def hanging_write(_: object) -> None:
        write_hangs.set()
        outage_noticed.wait(60)

    monkeypatch.setattr(monitor_module, "MANAGEMENT_SECONDS", 0.01)
    monkeypatch.setattr(monitor, "_find_manager", find_manager_until_write_hangs)
    monkeypatch.setattr(monitor, "_write_mark", hanging_write)
    monitor.start()
    assert (outage_noticed.wait(30), monitor.is_running) == (True, True)
    monitor.stop()
    assert (monitor.management_samples[-1].error, monitor.is_running) == ("no leader", False)
