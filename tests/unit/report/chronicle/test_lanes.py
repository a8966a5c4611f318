"""What the timeline shows of runs that were recorded on real engines."""

from dataclasses import replace
from itertools import groupby
from xml.etree import ElementTree as ET

import pytest

from pretended import ROOT
from swarmdrill.base.events import Looked
from swarmdrill.base.messages import quoted
from swarmdrill.demo import recorded
from swarmdrill.report.chronicle import lanes
from swarmdrill.report.chronicle.scenes import Chronicle, EngineRole, leaders_of

ONE, PANIC = "restore-only-one-manager-leader", "restore-a-follower-while-the-others-run-first"
PICTURES = sorted((ROOT / "docs" / "images" / "timelines").glob("*.svg"))


def chronicle_of(name: str) -> Chronicle:
    return Chronicle(recorded.named(name).events)


def test_a_restored_manager_goes_back_and_gets_the_newest_state_again() -> None:
    chronicle = chronicle_of(ONE)
    restore = next(each for each in chronicle.scenes if each.kind == "restore")
    later = [each.machines[restore.machine].state for each in chronicle.scenes if each.at > restore.at]
    old, new, *_ = (state for state, _ in groupby(filter(None, later)))
    assert (old,) == restore.now.copies
    assert "config/newest" in chronicle.states[new]


def test_a_split_state_has_two_letters_under_one_leader() -> None:
    machines = chronicle_of("restore-one-manager-and-another-was-stopped-before-it").machines
    assert sorted(each.state for each in machines.values()) == ["B", "B", "C"]
    assert [machines[name].state for name in leaders_of(machines)] == ["B"]


@pytest.mark.parametrize(("name", "crashed"), [(PANIC, 1), (ONE, 0)])
def test_a_panic_is_a_crash_and_a_stop_is_none(name: str, crashed: int) -> None:
    assert len({each.machine for each in chronicle_of(name).scenes if each.now.role is EngineRole.CRASHED}) == crashed


def test_nothing_is_known_of_a_machine_that_cannot_be_reached() -> None:
    chronicle = chronicle_of(ONE)
    (leader,) = leaders_of(chronicle.machines)
    chronicle.take(Looked(at=chronicle.scenes[-1].at + 1, step=0, machine=leader, runs=None))
    assert (chronicle.machines[leader].role, chronicle.machines[leader].state) == (EngineRole.UNKNOWN, "")


def test_a_probe_without_an_answer_is_drawn_and_any_title_stays_text() -> None:
    chronicle = chronicle_of(PANIC)
    chronicle.take(replace(chronicle.looks[-1], probes=(1, 2), moments=()))
    title, description, *drawn = ET.fromstring(lanes.as_svg(chronicle, quoted("<b> & c")))
    assert title.text == "<b> & c"
    assert "its engine panics" in str(description.text)
    assert "1 of 2 tasks answer" in [each[0].text for each in drawn if each.get("class") == "c-crashed"]


def test_the_pictures_of_the_documentation_are_those_of_the_recorded_runs() -> None:
    """Anew by `swarmdrill demo --replay NAME --lang LANGUAGE --timeline NAME.LANGUAGE.svg`."""
    assert PICTURES
    for file in PICTURES:
        name, language = file.stem.split(".")
        assert file.read_text(encoding="utf-8") == lanes.as_svg(
            chronicle_of(name), recorded.named(name).title, language
        )


def test_a_lab_that_broke_is_said_in_the_picture() -> None:
    *events, end = recorded.named(PANIC).events
    assert "it: THE LAB BROKE" in lanes.as_svg(Chronicle([*events, replace(end, status="broken")]), quoted("it"))
