"""What users noticed of an upgrade, from requests at fixed times."""

from types import SimpleNamespace
from typing import Any

import pytest
from hdrh.histogram import HdrHistogram

from swarmdrill.drill.request.drill_file import Probe
from swarmdrill.drill.watch.pulse import Sample
from swarmdrill.upgrade import load

PAGE = "http://{node}/"


def pulse(**answers: str) -> Any:
    """Ten answers a second from each machine, `.` for a good one."""
    probe = Probe(http="http://{node}/")
    samples = {
        f"{probe.name} on {name}": [
            Sample(at / 10, "" if sign == "." else "refused", late=0.001, took=at / 1000)
            for at, sign in enumerate(text)
        ]
        for name, text in answers.items()
    }
    return SimpleNamespace(
        rarer=1, asked=[*samples], samples=lambda: samples, names={probe: probe.name}, is_asking=True, management=[]
    )


class TestRequests:
    def test_nobody_answers_only_where_no_machine_does(self) -> None:
        found = load.requests(pulse(one="..xxxx....", two="....xxxx.."), {PAGE: 2}, 0, 1)
        assert (found.sent, found.failed, found.longest) == (20, 8, 0.2)
        assert (found.late, found.elsewhere, found.gap) == (0.001, 8, 0.1)
        assert load.requests(pulse(one="..xxxx....", two="....xxxx.."), {PAGE: 2}, 0, 1, {"one"}).elsewhere == 4
        assert (found.median, found.slow) == (0.004, 0.01), "of good answers, with the millisecond that each was late"

    def test_an_answer_takes_from_when_it_was_due(self) -> None:
        """Else a sender that was held up would say that all was quick."""
        asked = pulse(one="..x")
        asked.samples()["http://{node}/ on one"][0] = Sample(0, "", late=2.0, took=0.001)
        found = load.requests(asked, {PAGE: 1}, 0, 1)
        assert found.slow == pytest.approx(2.001, rel=0.001)
        assert HdrHistogram.decode(found.histogram).get_total_count() == 2
        assert found.failures == {"http://{node}/": 1}

    def test_a_machine_that_is_not_to_answer_does_not_fail(self) -> None:
        """One task in host mode moves from the first machine to the second."""
        found = load.requests(pulse(one="...xxxxxxx", two="xxxxx....."), {PAGE: 1}, 0, 1)
        assert (found.sent, found.failed, found.longest) == (11, 3, 0.2)
        assert load.requests(pulse(one="...xxxxxxx", two="xxxxx...xx"), {PAGE: 1}, 0, 1).failed == 3 + 2

    def test_only_the_time_that_is_asked_for_counts(self) -> None:
        assert load.requests(pulse(one="xxxxx....."), {PAGE: 1}, 0.5, 1) == load.requests(
            pulse(one=".........."), {PAGE: 1}, 0.5, 1
        )
        assert load.requests(pulse(one="....."), {PAGE: 1}, 5, 9).sent == 0

    def test_a_generator_that_stopped_is_noticed(self) -> None:
        assert load.unmonitored(pulse(one="....", two="." * 80), 8) == ["http://{node}/ on one"]

    def test_so_is_that_nobody_asks_the_managers(self) -> None:
        asked = pulse(one="." * 80)
        asked.is_asking = False
        assert load.unmonitored(asked, 8) == ["the managers"]

    @pytest.mark.parametrize(("waiting", "outage"), [(("one", "two"), 1.9), (("one",), 0.0)])
    def test_answers_that_all_keep_waiting_are_an_outage(self, waiting: tuple[str, ...], outage: float) -> None:
        asked = pulse(one="." * 40, two="." * 40)
        for name in waiting:
            asked.samples()[f"{PAGE} on {name}"][10:29] = [
                Sample(at / 10, "", took=2.9 - at / 10) for at in range(10, 29)
            ]
        assert load.requests(asked, {PAGE: 2}, 0, 4).longest == outage

    def test_a_sender_that_was_held_up_once_is_no_outage_and_is_told(self) -> None:
        asked = pulse(one="." * 40)
        asked.samples()[f"{PAGE} on one"][10:29] = [Sample(at / 10, "", late=2.9 - at / 10) for at in range(10, 29)]
        found = load.requests(asked, {PAGE: 1}, 0, 4)
        assert (found.longest, found.latest) == (0.0, 1.9)
