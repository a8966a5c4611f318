"""The plot of how often the newest state survives when only some managers are restored: its input, values and SVG."""

import json
import random
import xml.etree.ElementTree as ET
from dataclasses import replace
from pathlib import Path

import pytest

from raft_simulator.plot import (
    MANAGER_COUNTS,
    MeasuredOdds,
    describe_figure,
    draw_figure,
    main,
    newest_win_chance,
    read_measured_odds,
    render_svg,
)
from raft_simulator.simulated_cluster import DEFAULT_TIMING
from raft_simulator.simulation import NEWEST, RestoreCase, simulate_restart

# With 2 of 3 managers restored, the newest state won 7 of 20 trials.
SEVEN_OF_TWENTY = MeasuredOdds(managers=3, restored=2, newest=7, trials=20)


class TestMeasured:
    def test_measurements_are_read_from_json(self, tmp_path: Path) -> None:
        file = tmp_path / "measured.json"
        trials = [
            {"managers": 3, "restored": 2, "newest": 7, "trials": 20},
            {"managers": 5, "restored": 3, "newest": 4, "trials": 4, "elections": 2},
        ]
        file.write_text(json.dumps(trials))
        assert read_measured_odds(file) == (
            SEVEN_OF_TWENTY,
            MeasuredOdds(managers=5, restored=3, newest=4, trials=4, elections=2),
        )

    def test_unknown_field_raises(self, tmp_path: Path) -> None:
        file = tmp_path / "measured.json"
        file.write_text('[{"managers": 3, "restored": 2, "newest": 7, "runs": 20}]')
        with pytest.raises(TypeError, match="runs"):
            read_measured_odds(file)

    @pytest.mark.parametrize("fields", ['"managers": 9', '"elections": 3', '"trials": 0'])
    def test_measurement_that_the_plot_cannot_show_raises(self, tmp_path: Path, fields: str) -> None:
        file = tmp_path / "measured.json"
        # The last of two equal keys wins, so `fields` overrides a valid value.
        file.write_text(f'[{{"managers": 3, "restored": 2, "newest": 0, "trials": 1, {fields}}}]')
        with pytest.raises(ValueError, match="no place"):
            read_measured_odds(file)


class TestChance:
    @pytest.mark.parametrize("managers", MANAGER_COUNTS)
    def test_newest_state_always_wins_if_a_minority_is_restored_and_never_if_all_are(self, managers: int) -> None:
        assert newest_win_chance(managers, restored=0, elections=1, trials=1) == 1
        assert newest_win_chance(managers, restored=managers // 2, elections=1, trials=1) == 1
        assert newest_win_chance(managers, restored=managers, elections=1, trials=1) == 0

    def test_chance_is_simulated_for_a_restored_majority(self) -> None:
        assert 0 < newest_win_chance(managers=3, restored=2, elections=1, trials=60) < 1
        assert newest_win_chance(managers=3, restored=2, elections=2, trials=30) > 0.9


class TestPicture:
    def test_the_same_input_gives_the_same_bytes(self) -> None:
        first, second = (render_svg(draw_figure([SEVEN_OF_TWENTY], trials=2), "a description") for _ in range(2))
        assert first == second

    def test_svg_has_a_title_a_description_and_a_label_for_each_curve(self) -> None:
        root = ET.fromstring(render_svg(draw_figure([SEVEN_OF_TWENTY], trials=2), "a description"))
        assert root.get("role") == "img"
        title, description, *_ = root
        assert title.text == "How likely the newest state is to win"
        assert description.text == "a description"
        labels = [element.text for element in root.iter("{http://www.w3.org/2000/svg}text")]
        assert [labels.count(f"of {managers}") for managers in MANAGER_COUNTS] == [2] * 5  # one in each panel
        assert "measured, 95 % interval" in labels

    def test_measurements_are_not_mentioned_if_there_are_none(self) -> None:
        root = ET.fromstring(render_svg(draw_figure([], trials=2), describe_figure([])))
        assert "measured" not in "".join(root.itertext()).lower()

    def test_description_has_the_95_percent_confidence_interval(self) -> None:
        assert "2 of 3 restored: 7 of 20 times, 95 % interval 18 to 57 %." in describe_figure([SEVEN_OF_TWENTY])

    @pytest.mark.parametrize("name", ["odds.svg", "odds.png"])
    def test_command_writes_the_image(self, tmp_path: Path, name: str) -> None:
        measured = tmp_path / "measured.json"
        measured.write_text('[{"managers": 3, "restored": 2, "newest": 7, "trials": 20}]')
        main(["--measured", str(measured), "--out", str(tmp_path / name), "--trials", "2"])
        assert (tmp_path / name).stat().st_size > 10_000


@pytest.mark.parametrize(("managers", "restored", "elections"), [(3, 2, 1), (3, 2, 2), (5, 3, 1)])
def test_early_stopping_gives_the_same_odds_as_full_simulation(managers: int, restored: int, elections: int) -> None:
    """`newest_win_chance` stops each simulation once its winner is known. The full runs here use the same seeds."""
    case = RestoreCase(managers, restored, elections, head_start_seconds=1.0)
    timing = replace(DEFAULT_TIMING, start_delays=case.start_delays())
    runs = [
        simulate_restart(case.newest_entries(), case.log_positions(), random.Random(f"1 {trial}"), timing)
        for trial in range(30)
    ]
    newest_wins = sum(run.outcome.state_name == NEWEST for run in runs)
    assert newest_win_chance(managers, restored, elections, trials=30, head_start_seconds=1.0) == newest_wins / 30
