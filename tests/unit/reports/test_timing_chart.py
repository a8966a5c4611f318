"""Tests for rendering the phase durations of a recovery (a `Timed` event) as a text table and as an SVG chart."""

from xml.etree import ElementTree

import pytest

from swarmdrill._internal.base.events import Span, Timed
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports import timing_chart

STOP, ELECT = message("stop"), message("elect <&> wait")
# A span has a phase, a start and an end in seconds, and a machine. Without a machine it covers the whole swarm.
RECOVERY = Timed(
    at=0,
    step=0,
    title=message("recovery after the restore"),
    spans=(
        Span(STOP, 100, 101, "worker1"),
        Span(STOP, 100, 102, "manager1"),
        Span(STOP, 100, 102),
        Span(ELECT, 102, 140),
    ),
)
WITHOUT_SPANS = Timed(at=0, step=0, title=message("nothing"), spans=())


def svg_labels(svg: str) -> list[str]:
    return [each.text or "" for each in ElementTree.fromstring(svg).iter("{http://www.w3.org/2000/svg}text")]


def test_table_lists_swarm_wide_timings_but_not_per_machine_ones() -> None:
    assert timing_chart.format_timing_table(RECOVERY) == [
        "stop                2.0 s  at    2.0 s",
        "elect <&> wait     38.0 s  at   40.0 s",
    ]


def test_chart_has_a_lane_for_each_machine() -> None:
    labels = svg_labels(timing_chart.render_timing_svg(RECOVERY))
    assert labels[0] == "recovery after the restore: 40.0 s"
    assert [each for each in labels if each in ("swarm", "manager1", "worker1")] == ["swarm", "manager1", "worker1"]
    assert "elect <&> wait" in labels


def test_bar_width_is_proportional_to_duration() -> None:
    pixels_per_second = 10
    # On the swarm's lane, STOP takes 2 s and ELECT the next 38 s. Bars begin to the right of the labels.
    swarm_lane, *_ = timing_chart.layout_lanes(RECOVERY, pixels_per_second)
    bars = swarm_lane.bars
    assert [(bar.left, bar.width) for bar in bars] == [
        (timing_chart.LABEL_WIDTH, 20),
        (timing_chart.LABEL_WIDTH + 20, 380),
    ]


@pytest.mark.parametrize("draw", [timing_chart.format_timing_table, timing_chart.render_timing_svg])
def test_event_without_timings_is_rendered(draw: object) -> None:
    assert callable(draw)
    assert draw(WITHOUT_SPANS) is not None


@pytest.mark.parametrize(("seconds", "step"), [(0.5, 1), (11, 2), (40, 5), (61, 10), (190, 20), (3600, 500)])
def test_tick_interval_scales_with_duration(seconds: float, step: int) -> None:
    """The interval is the smallest of 1, 2, 5, 10, 20... seconds that gives at most `MAX_TICKS` ticks."""
    assert timing_chart.tick_interval_seconds(seconds) == step
