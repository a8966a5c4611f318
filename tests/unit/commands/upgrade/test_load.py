"""Measuring an upgrade's outages, failures and latency from requests that a load generator sends at a fixed rate.

Times are in seconds.
"""

from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.commands.upgrade import load
from swarmdrill._internal.commands.upgrade.histogram import Histogram
from swarmdrill._internal.pipeline.monitoring.monitor import Sample
from swarmdrill._internal.request.drill_file import Probe

PROBE_URL = "http://{node}/"
# The number of nodes that must answer the probe in a healthy swarm.
ONE_NODE = {PROBE_URL: 1}
TWO_NODES = {PROBE_URL: 2}


def parse_samples(answers: str) -> list[Sample]:
    """Return one sample (a request and its result) for each symbol, as `fake_monitor` describes."""
    samples = []
    for index, symbol in enumerate(answers):
        scheduled_at = index / 10
        error = "refused" if symbol == "x" else ""
        samples.append(Sample(scheduled_at, error, delay_seconds=0.001, duration_seconds=index / 1000))
    return samples


def fake_monitor(**answers_by_machine: str) -> Any:
    """Return a monitor with ten samples a second from each machine: `.` for a success and `x` for a failure.

    Each request is sent 1 ms late, and the request with index n takes n ms.
    """
    probe = Probe(name=PROBE_URL, http=PROBE_URL)
    samples = {f"{probe.name} on {name}": parse_samples(answers) for name, answers in answers_by_machine.items()}
    return SimpleNamespace(
        interval_factor=1,
        network_probe_names=[*samples],
        samples=lambda: samples,
        probe_names={probe: probe.name},
        is_running=True,
        management_samples=[],
    )


class TestRequests:
    def test_outage_requires_every_node_to_fail(self) -> None:
        monitor = fake_monitor(one="..xxxx....", two="....xxxx..")
        requests = load.summarize_requests(monitor, TWO_NODES, since=0, until=1)
        assert requests.sent == 20
        assert requests.failed == 8
        assert requests.longest_outage_seconds == 0.2  # the two samples in which both nodes fail

    @pytest.mark.parametrize(("answers", "seconds"), [("..xxxx....", 0.4), ("..........", 0)])
    def test_outage_of_a_tcp_probe_counts(self, answers: str, seconds: float) -> None:
        monitor, probe = fake_monitor(one=".........."), Probe(name="tcp://{node}:5432", tcp="{node}:5432")
        monitor.probe_names[probe] = probe.name
        monitor.network_probe_names.append(f"{probe.name} on one")
        monitor.samples()[f"{probe.name} on one"] = parse_samples(answers)
        requests = load.summarize_requests(monitor, ONE_NODE | {probe.name: 1}, since=0, until=1)
        assert requests.longest_outage_seconds == seconds

    def test_failures_elsewhere_exclude_the_upgraded_nodes(self) -> None:
        """Each node fails four times. `elsewhere` counts the failures on nodes that are not being upgraded."""
        monitor = fake_monitor(one="..xxxx....", two="....xxxx..")
        assert load.summarize_requests(monitor, TWO_NODES, since=0, until=1).elsewhere == 8
        assert load.summarize_requests(monitor, TWO_NODES, since=0, until=1, upgraded_nodes={"one"}).elsewhere == 4

    def test_lag_gap_and_latency_are_measured(self) -> None:
        monitor = fake_monitor(one="..xxxx....", two="....xxxx..")
        requests = load.summarize_requests(monitor, TWO_NODES, since=0, until=1)
        assert requests.late == 0.001  # the generator's lag (99th percentile)
        assert requests.gap == 0.1  # the longest interval between two requests
        # Latency covers only the 12 successes, with the indexes 0, 0, 1, 1, 2, 3, 6, 7, 8, 8, 9 and 9. The sixth takes
        # 3 ms and the last 9 ms, each plus 1 ms of lag.
        assert requests.median == 0.004
        assert requests.slow == 0.01  # the 99th percentile of latency

    def test_latency_counts_from_the_scheduled_time(self) -> None:
        """Otherwise a stalled load generator would hide slow responses."""
        monitor = fake_monitor(one="..x")
        monitor.samples()["http://{node}/ on one"][0] = Sample(0, "", delay_seconds=2.0, duration_seconds=0.001)
        requests = load.summarize_requests(monitor, ONE_NODE, since=0, until=1)
        assert requests.slow == pytest.approx(2.001, rel=0.001)  # the 99th percentile: 2 s of lag plus 1 ms
        assert requests.histogram == Histogram([2.001, 0.002]).encode()  # the two successes
        assert requests.failures == {"http://{node}/": 1}

    def test_node_without_a_task_has_no_failed_requests(self) -> None:
        """One task, whose port is published only on its own node, moves from machine one to machine two.

        A node without the task is expected to fail. So a node's failures count only after it has answered once, and
        only until another node answers instead:

            index  0123456789
            one    ...xxxxxxx   the failures at 3, 4 and 5 count; from 6 on, two is known to have the task
            two    xxxxx.....   no failure counts, because it has not answered yet
        """
        requests = load.summarize_requests(fake_monitor(one="...xxxxxxx", two="xxxxx....."), ONE_NODE, since=0, until=1)
        assert requests.sent == 11  # the 8 successes and the 3 failures that count
        assert requests.failed == 3
        assert requests.longest_outage_seconds == 0.2  # no machine answers at the indexes 3 and 4
        # If the task then fails on the second machine, those two requests count too.
        failing_again = fake_monitor(one="...xxxxxxx", two="xxxxx...xx")
        assert load.summarize_requests(failing_again, ONE_NODE, since=0, until=1).failed == 3 + 2

    def test_requests_outside_the_period_are_ignored(self) -> None:
        after_failures = load.summarize_requests(fake_monitor(one="xxxxx....."), ONE_NODE, since=0.5, until=1)
        without_failures = load.summarize_requests(fake_monitor(one=".........."), ONE_NODE, since=0.5, until=1)
        assert after_failures == without_failures
        assert load.summarize_requests(fake_monitor(one="....."), ONE_NODE, since=5, until=9).sent == 0

    def test_a_generator_that_stopped_is_noticed(self) -> None:
        """At second 8, machine one has had no sample for more than the 5 s that are allowed."""
        monitor = fake_monitor(one="....", two="." * 80)
        assert load.find_unmonitored_targets(monitor, 8) == ["http://{node}/ on one"]

    def test_stopped_leader_polling_is_noticed(self) -> None:
        """The requests go on until second 8, but the monitor no longer polls the managers for their leader."""
        monitor = fake_monitor(one="." * 80)
        monitor.is_running = False
        assert load.find_unmonitored_targets(monitor, 8) == ["the managers"]

    @pytest.mark.parametrize(
        ("stalled_nodes", "outage"), [(("one", "two"), 1.9), (("one",), 0.0)], ids=["all nodes", "one node"]
    )
    def test_stalled_responses_on_all_nodes_are_an_outage(self, stalled_nodes: tuple[str, ...], outage: float) -> None:
        monitor = fake_monitor(one="." * 40, two="." * 40)
        # The requests from second 1.0 on get their responses only at second 2.9.
        for name in stalled_nodes:
            monitor.samples()[f"{PROBE_URL} on {name}"][10:29] = [
                Sample(index / 10, "", duration_seconds=2.9 - index / 10) for index in range(10, 29)
            ]
        # An outage is a time in which no node responds: 2.9 - 1.0 s if both stall, and none if one still responds.
        assert load.summarize_requests(monitor, TWO_NODES, since=0, until=4).longest_outage_seconds == outage

    def test_single_stall_of_the_generator_is_reported_as_lag(self) -> None:
        monitor = fake_monitor(one="." * 40)
        # The requests that are due from second 1.0 on are sent only at second 2.9.
        monitor.samples()[f"{PROBE_URL} on one"][10:29] = [
            Sample(index / 10, "", delay_seconds=2.9 - index / 10) for index in range(10, 29)
        ]
        requests = load.summarize_requests(monitor, ONE_NODE, since=0, until=4)
        assert requests.longest_outage_seconds == 0.0  # the swarm answered at once; only the generator was late
        assert requests.latest == 1.9  # the generator's maximum lag: 2.9 - 1.0 s
