"""Tests for the timeline of machines, using runs recorded on real engines.

A scene is one event on one machine. A machine's state is a letter that stands for the swarm objects in its Raft log.
"""

from dataclasses import replace
from itertools import groupby
from xml.etree import ElementTree as ET

import pytest

from fakes import ROOT
from swarmdrill._internal.base.events import Looked
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.reports.timeline import lanes
from swarmdrill._internal.reports.timeline.scenes import EngineRole, ScenarioTimeline, find_raft_leaders
from swarmdrill._internal.training.demo import recordings

RESTORE_ONE_RECORDING = "restore-only-one-manager-leader"
PANIC_RECORDING = "restore-a-follower-while-the-others-run-first"
PICTURES = sorted((ROOT / "docs" / "images" / "timelines").glob("*.svg"))


def load_timeline(name: str) -> ScenarioTimeline:
    return ScenarioTimeline(recordings.load_recording(name).events)


def test_restored_manager_rolls_back_and_then_catches_up() -> None:
    timeline = load_timeline(RESTORE_ONE_RECORDING)
    restore = next(each for each in timeline.scenes if each.kind == "restore")
    later_states = [each.machines[restore.machine].state_letter for each in timeline.scenes if each.at > restore.at]
    # After the restore, the manager first holds the state of its backup, and then the newest state again.
    known_states = [state for state in later_states if state]
    old, new, *_ = (state for state, _repeats in groupby(known_states))  # without consecutive repeats
    # `after` is the machine just after the scene. The recorded run created the config `newest` after the backup.
    assert restore.after.backup_letters == (old,)
    assert "config/newest" in timeline.state_descriptions[new]


def test_diverged_managers_show_different_states_under_one_leader() -> None:
    machines = load_timeline("restore-one-manager-and-another-was-stopped-before-it").machines
    assert sorted(each.state_letter for each in machines.values()) == ["B", "B", "C"]
    assert [machines[name].state_letter for name in find_raft_leaders(machines)] == ["B"]


@pytest.mark.parametrize(("name", "crash_count"), [(PANIC_RECORDING, 1), (RESTORE_ONE_RECORDING, 0)])
def test_panic_counts_as_a_crash_but_a_stop_does_not(name: str, crash_count: int) -> None:
    scenes = load_timeline(name).scenes
    crashed_machines = {scene.machine for scene in scenes if scene.after.role is EngineRole.CRASHED}
    assert len(crashed_machines) == crash_count


def test_unreachable_machine_has_unknown_role_and_state() -> None:
    timeline = load_timeline(RESTORE_ONE_RECORDING)
    (leader,) = find_raft_leaders(timeline.machines)
    # `Looked` is a sample of a machine. `runs=None` means that the machine is unreachable.
    timeline.add_event(Looked(at=timeline.scenes[-1].at + 1, step=0, machine=leader, runs=None))
    assert timeline.machines[leader].role == EngineRole.UNKNOWN
    assert timeline.machines[leader].state_letter == ""


def test_failed_probe_is_drawn_and_title_is_escaped() -> None:
    timeline = load_timeline(PANIC_RECORDING)
    # Repeat the last sample, but with only 1 of 2 probed tasks answering.
    timeline.add_event(replace(timeline.samples[-1], probes=(1, 2), moments=()))
    title, description, *elements = ET.fromstring(lanes.as_svg(timeline, quoted("<b> & c")))
    assert title.text == "<b> & c"
    assert "its engine panics" in str(description.text)
    # A failed probe is drawn in the colour of a crash. A shape's first child is its tooltip.
    failure_tooltips = [each[0].text for each in elements if each.get("class") == "c-crashed"]
    assert "1 of 2 tasks answer" in failure_tooltips


def test_documentation_pictures_match_the_recorded_runs() -> None:
    """Regenerate them with `swarmdrill demo --replay NAME --lang LANGUAGE --timeline NAME.LANGUAGE.svg`."""
    assert PICTURES
    for file in PICTURES:
        name, language = file.stem.split(".")
        assert file.read_text(encoding="utf-8") == lanes.as_svg(
            load_timeline(name), recordings.load_recording(name).title, language
        )


def test_broken_lab_is_shown_in_the_title() -> None:
    *events, end = recordings.load_recording(PANIC_RECORDING).events
    timeline = ScenarioTimeline([*events, replace(end, status="broken")])
    assert "My title: THE LAB BROKE" in lanes.as_svg(timeline, quoted("My title"))


def test_legend_does_not_call_a_failed_probe_a_crash() -> None:
    assert ">crashed<" not in lanes.as_svg(load_timeline(RESTORE_ONE_RECORDING), quoted("title"))
    assert ">crashed<" in lanes.as_svg(load_timeline(PANIC_RECORDING), quoted("title"))
