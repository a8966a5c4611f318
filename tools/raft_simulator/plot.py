"""Plot the simulated and measured odds that the newest state wins when only some managers are restored.
The newest state is that of the managers that were not restored. It wins if the swarm ends up with it.

Run `python -m raft_simulator.plot --measured FILE.json --out docs/images/restore-odds.svg`.
This needs matplotlib, a development dependency, so no other module imports this one.
"""

import argparse
import json
import sys
from collections.abc import Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass
from io import StringIO
from pathlib import Path
from typing import Any

import matplotlib as mpl
from matplotlib.artist import Artist
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from raft_simulator.simulated_cluster import SimulationTiming
from raft_simulator.simulation import NEWEST, RestoreCase, newest_win_rate
from swarmdrill._internal.backup.raft.model import predict
from swarmdrill._internal.base.statistics import wilson_interval

MANAGER_COUNTS = (3, 4, 5, 6, 7)
PANEL_TITLES = {1: "A leader elected once since the backup", 2: "Elected twice"}
# Colour and marker by cluster size: Okabe and Ito's colour-blind palette, with a darker purple for a white background.
STYLE_BY_MANAGER_COUNT = {
    3: ("#D55E00", "o"),
    4: ("#777777", "s"),
    5: ("#0072B2", "D"),
    6: ("#B0508A", "^"),
    7: ("#009E73", "v"),
}
TITLE = "How likely the newest state is to win"
_DARK_COLOR = "#1f2933"
_LIGHT_COLOR = "#d5dbe1"
_LABEL_STYLE: dict[str, Any] = {"textcoords": "offset points", "ha": "center", "va": "top", "fontweight": "bold"}
_MEASURED_MARKER: dict[str, Any] = {"markersize": 8, "markerfacecolor": "white", "markeredgewidth": 1.8}


@dataclass(frozen=True)
class MeasuredOdds:
    """A measurement on a real swarm with `managers` managers, of which `restored` were restored.

    The newest state won in `newest` of the `trials`. `elections` counts the elections between backup and restore.
    """

    managers: int
    restored: int
    newest: int
    trials: int
    elections: int = 1


def read_measured_odds(path: Path) -> tuple[MeasuredOdds, ...]:
    """Read a JSON list. Raises TypeError for unknown fields, and ValueError for bad JSON or an unplottable point."""
    measured = tuple(MeasuredOdds(**fields) for fields in json.loads(path.read_text()))
    for point in measured:
        if point.elections not in PANEL_TITLES or point.managers not in STYLE_BY_MANAGER_COUNT or point.trials < 1:
            raise ValueError(f"{path}: there is no place for {point}")
    return measured


def newest_win_chance(
    managers: int, restored: int, elections: int, trials: int, head_start_seconds: float = 0.0
) -> float:
    """Return the probability that the newest state wins: from the model if that is certain, else by simulation.

    `trials` is the number of simulated restarts. The other arguments are fields of `RestoreCase`.
    """
    case = RestoreCase(managers, restored, elections, head_start_seconds=head_start_seconds)
    possible_states = predict(case.log_positions()).possible_states
    if len(possible_states) == 1:
        return 1.0 if NEWEST in possible_states else 0.0
    return newest_win_rate(case, trials, seed=1, timing=SimulationTiming(start_delays=case.start_delays()))


def draw_figure(measured: Sequence[MeasuredOdds], trials: int) -> Figure:
    """Draw one panel per number of elections since the backup. Each uncertain point is simulated `trials` times."""
    with _plot_settings():
        figure = Figure(figsize=(7, 4.6), layout="constrained", facecolor="white")
        figure.suptitle(TITLE, x=0.01, ha="left", fontsize=13, fontweight="bold")
        panels = figure.subplots(1, len(PANEL_TITLES), sharey=True)
        for axes, (elections, title) in zip(panels, PANEL_TITLES.items(), strict=True):
            _style_axes(axes, title)
            for managers in MANAGER_COUNTS:
                chances = [newest_win_chance(managers, k, elections, trials) for k in range(1, managers + 1)]
                _draw_simulated_line(axes, managers, chances)
            for point in measured:
                if point.elections == elections:
                    _draw_measured_point(axes, point)
        panels[0].set_ylabel("restarts that end with the newest state")
        if measured:
            _draw_legend(figure)
    return figure


def _plot_settings() -> AbstractContextManager[None]:
    return mpl.rc_context(  # keep text as text, and fix the salt so that SVG ids are reproducible
        {"svg.fonttype": "none", "svg.hashsalt": "restore-odds", "font.size": 10, "text.color": _DARK_COLOR}
    )


def _style_axes(axes: Axes, title: str) -> None:
    axes.set_title(title, loc="left", fontsize=10.5)
    axes.set_xlabel("managers restored")
    axes.set_xlim(0.6, max(MANAGER_COUNTS) + 0.5)
    axes.set_ylim(-0.13, 1.06)
    axes.set_xticks(range(1, max(MANAGER_COUNTS) + 1))
    axes.set_yticks([0, 0.25, 0.5, 0.75, 1], ["0 %", "25 %", "50 %", "75 %", "100 %"])
    axes.grid(axis="y", color=_LIGHT_COLOR, linewidth=0.8)
    axes.tick_params(length=0)
    axes.spines[["top", "right", "left", "bottom"]].set_visible(False)


def _draw_simulated_line(axes: Axes, managers: int, chances: Sequence[float]) -> None:
    colour, marker = STYLE_BY_MANAGER_COUNT[managers]
    axes.plot(range(1, managers + 1), chances, color=colour, marker=marker, markersize=5, linewidth=1.8)
    axes.annotate(f"of {managers}", xy=(managers, 0), xytext=(0, -8), color=colour, **_LABEL_STYLE)


def _draw_measured_point(axes: Axes, point: MeasuredOdds) -> None:
    colour, marker = STYLE_BY_MANAGER_COUNT[point.managers]
    share = point.newest / point.trials
    low, high = wilson_interval(point.newest, point.trials)
    error_bar = [[share - low], [high - share]]  # its lengths below and above the point
    x = point.restored + 0.16  # beside the simulated point
    axes.errorbar([x], [share], error_bar, color=colour, marker=marker, capsize=4, zorder=3, **_MEASURED_MARKER)


def _draw_legend(figure: Figure) -> None:
    simulated = Line2D([], [], color=_DARK_COLOR, marker="o", markersize=5, linewidth=1.8, label="simulated")
    measured = Line2D(
        [], [], color=_DARK_COLOR, marker="o", linestyle="none", label="measured, 95 % interval", **_MEASURED_MARKER
    )
    handles: list[Artist] = [simulated, measured]
    figure.legend(handles=handles, loc="outside lower right", ncols=2, frameon=False)


def describe_figure(measured: Sequence[MeasuredOdds]) -> str:
    sentences = [
        "Two panels of lines, one line for each of 3 to 7 managers. While fewer than a majority are restored, the "
        "newest state always wins. From a majority on, with one election since the backup, it wins as often as a "
        "manager that was not restored stands for election first: 33 % for 2 of 3. With two it nearly always "
        "wins if a bare majority of an odd number is restored, and less often the more are."
    ]
    for point in measured:
        low, high = wilson_interval(point.newest, point.trials)
        sentences.append(
            f"Measured with {point.restored} of {point.managers} restored: {point.newest} of {point.trials} times, "
            f"95 % interval {low * 100:.0f} to {high * 100:.0f} %."
        )
    return " ".join(sentences)


def render_svg(figure: Figure, description: str) -> str:
    """Render the figure as deterministic SVG with an accessible title and description."""
    buffer = StringIO()
    with _plot_settings():
        figure.savefig(buffer, format="svg", metadata={"Date": None, "Creator": None})
    xml_prolog, _, rest = buffer.getvalue().partition("<svg ")
    attributes, _, content = rest.partition(">")
    opening = f'<svg role="img" aria-labelledby="t d" {attributes}>\n<title id="t">{TITLE}</title>\n'
    return f'{xml_prolog}{opening}<desc id="d">{description}</desc>{content}'


def main(arguments: Sequence[str]) -> None:
    """Read the measurements, run the simulation, and write the figure in the format of the file's extension."""
    parser = argparse.ArgumentParser(prog="python -m raft_simulator.plot", description=TITLE)
    parser.add_argument("--measured", type=Path, help="trials on real clusters, a JSON file")
    parser.add_argument("--out", type=Path, required=True)
    parser.add_argument("--trials", type=int, default=1000, help="simulated for each point (default: 1000)")
    options = parser.parse_args(arguments)
    measured = read_measured_odds(options.measured) if options.measured else ()
    figure = draw_figure(measured, options.trials)
    if options.out.suffix == ".svg":
        options.out.write_text(render_svg(figure, describe_figure(measured)))
    else:
        figure.savefig(options.out, dpi=200)


if __name__ == "__main__":
    main(sys.argv[1:])
