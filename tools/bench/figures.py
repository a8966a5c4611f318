"""What was measured, side by side: medians with their ranges, ratios, and whether one is above its limit."""

import statistics
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Literal

# By side, by name of what was measured, seconds in the order of the rounds.
Measured = Mapping[str, Mapping[str, Sequence[float]]]


@dataclass(frozen=True)
class Figure:
    """One measurement. `slower` limits its ratio to the base commit; `most` limits a size or a share of a core.

    Times have no absolute limits: they depend on the host.
    """

    name: str
    title: str
    slower: float | None = None
    most: float | None = None
    # What it is shown in: ms for what takes less than a second; MB and % for what is no time.
    unit: Literal["s", "ms", "MB", "%"] = "s"
    # The figure that it is compared with on its own side, instead of the base; and how many times that it may be.
    against: str = ""
    times: float = 1.0


FIGURES = (
    Figure("up", "`vagrant up` to a formed swarm of three, image built", slower=1.05),
    Figure("reset", "reset to an empty swarm between scenarios", slower=1.05),
    Figure("command", "one command on a machine", slower=1.05, unit="ms"),
    Figure("command in a session", "the same in a persistent ssh session", unit="ms"),
    Figure("flow", "full flow: scenario with its report", slower=1.05, against="shell", times=1.10),
    Figure("flow, no elections", "the same without the two elections", slower=1.05),
    Figure("flow, no stops", "and without the two stops", slower=1.05),
    Figure("shell", "full flow: shell script"),
    Figure("shell, no elections", "the same without the two elections"),
    Figure("inspect", "`swarmdrill inspect` of a manager's backup, 128 MB", unit="ms"),
    Figure("long log", "the same of a log of 100,000 entries"),
    Figure("long log, memory", "and how much memory it takes", most=256, unit="MB"),
    Figure("long log, opening", "and how much of the time goes to what opens the entries", unit="%"),
    Figure("plugin", "import of the plugin with a lab", unit="ms"),
    Figure("entry", "import of what pytest loads in every session", unit="ms"),
    Figure("setup", "second `make setup`"),
    Figure("certify", "`swarmdrill certify` of the cold backup, one disaster"),
    Figure("certify, own", "of that the harness's own"),
    Figure("certify, four", "four disasters side by side"),
    Figure("pass", "a passing `certify`", against="pass, released", times=1.15),
    Figure("pass, released", "the same at 2686207a"),
    Figure("early failure", "a service scaled to 0", against="pass", times=1.3),
    Figure("late failure", "a crash loop, less one deadline of 210 s", against="pass", times=1.0),
    Figure("verify", "`swarmdrill verify` of three managers' tars"),
    Figure("verify, offline", "the same with `--offline`"),
    Figure("history", "`swarmdrill history` of 2,000 stored runs, one of them new"),
    Figure("history, no index", "the same after the index was thrown away"),
    Figure("probes", "share of a core for 20 pages a second", most=0.05, unit="%"),
    Figure("hosts, three", "six short scenarios on three hosts, a worker each", against="hosts, one", times=1.10),
    Figure("hosts, one", "the same on one host with three workers"),
    Figure("hosts, start", "from the command to the first scenario on three prepared hosts"),
    Figure("hosts, start of ten", "the same on one host with ten workers"),
    Figure("hosts, controller", "share of a core for controller and ssh, with 10 workers", most=0.05, unit="%"),
    Figure("replay", "`swarmdrill demo --replay`, to its first page", unit="ms"),
    Figure("demo, step", "the most that a demo adds before and after a step", unit="ms"),
    Figure("upgrade", "`swarmdrill upgrade` from 26.1.5 to 28.5.2, followers first, quick"),
    Figure("load", "share of a core for its requests", most=0.15, unit="%"),
    Figure("load, error", "by how much their times are off, of 99 in 100", unit="ms"),
    Figure("images", "the images of the four engines", most=2200, unit="MB"),
    Figure("class, up", "`swarmdrill class up --labs=20`: 60 machines, 20 formed swarms"),
    Figure("class, memory", "memory that the host has less available then, for each lab", most=400, unit="MB"),
    Figure("class, processes", "what the processes of a lab hold, without the kernel and files", unit="MB"),
    Figure("class, disk", "disk of a lab", unit="MB"),
    Figure("class, idle", "share of a core for a lab in which nobody works", unit="%"),
    Figure("class, login", "a trainee's login, to the answer of a command on a machine"),
    Figure("class, start", "`challenge start missing-manager` of three trainees at once, beside the other labs"),
    Figure("class, check", "`challenge check` there, with the login"),
    Figure("class, challenge", "what the processes of a lab hold once that challenge is solved", unit="MB"),
    Figure("class, down", "`swarmdrill class down`"),
    Figure("risks", "`swarmdrill upgrade --to=29.0.0 --backup`", against="risks, inspect", times=2),
    Figure("risks, inspect", "`swarmdrill inspect` of the same backup"),
    Figure("check of 3", "`init` and `certify --check`, 3 services", against="drill of 3", times=0.03),
    Figure("check of 30", "the same with 30 services", against="check of 3", times=2),
    Figure("drill of 3", "`certify --stand-in`, one disaster, 3 services"),
    Figure("drill of 30", "the same drill with 30 services", against="drill of 3", times=2),
    Figure("quickstart", "`swarmdrill drill --quick`", against="longer scenario", times=1.25),
    Figure("longer scenario", "the longer of its two scenarios, run alone"),
)


@dataclass(frozen=True)
class Row:
    """A line of the table; `over` says which limits it is above, and is empty where it is above none."""

    cells: tuple[str, ...]
    over: tuple[str, ...] = field(default=())


def rows(measured: Measured, names: Sequence[str]) -> list[Row]:
    """A row for each figure that the last of the sides `names` has; where there are two, the first is the base."""
    head = measured[names[-1]]
    return [_row(figure, [measured[name].get(figure.name, ()) for name in names], head) for figure in FIGURES
            if head.get(figure.name)]  # fmt: skip


def table(measured: Measured, names: Sequence[str]) -> str:
    """The rows as Markdown."""
    compared = (names[0], names[1], "ratio") if len(names) == 2 else (names[0],)
    header = ("what", *compared, "limit")
    lines = [header, ["---"] * len(header), *(row.cells for row in rows(measured, names))]
    return "\n".join(f"| {' | '.join(line)} |" for line in lines)


def over(measured: Measured, names: Sequence[str]) -> list[str]:
    """What is above its limit, in words."""
    return [reason for row in rows(measured, names) for reason in row.over]


def ratio(base: Sequence[float], head: Sequence[float]) -> float:
    """How many times the base's median."""
    return statistics.median(head) / statistics.median(base)


def _row(figure: Figure, values: Sequence[Sequence[float]], head: Mapping[str, Sequence[float]]) -> Row:
    now = values[-1]
    cells, exceeded, limits = [figure.title], [], []
    cells += [_spread(side, figure) if side else "" for side in values]
    if len(values) == 2:
        cells.append(_ratios(values[0], now) if values[0] else "")
        if values[0] and figure.slower is not None:
            limits.append(f"{figure.slower:.2f} times")
            if ratio(values[0], now) > figure.slower:
                exceeded.append(f"{figure.title}: {ratio(values[0], now):.2f} times, at most {figure.slower:.2f}")
    if figure.most is not None:
        limits.append(_unit(figure.most, figure))
        if statistics.median(now) > figure.most:
            exceeded.append(f"{figure.title}: {_unit(statistics.median(now), figure)}, at most {limits[-1]}")
    if figure.against and head.get(figure.against):
        found = ratio(head[figure.against], now)
        limits.append(f"{figure.times:.2f} times the {figure.against} (measured: {found:.2f})")
        if found > figure.times:
            exceeded.append(f"{figure.title}: {found:.2f} times the {figure.against}, at most {figure.times:.2f}")
    return Row((*cells, ", ".join(limits)), tuple(exceeded))


def _spread(values: Sequence[float], figure: Figure) -> str:
    scale, digits = {"s": (1, 1), "ms": (1000, 1), "MB": (1, 0), "%": (100, 0)}[figure.unit]
    if figure.unit == "%" and max(values) < 0.01:
        digits = 1
    median, low, high = (f"{scale * each:.{digits}f}" for each in (statistics.median(values), min(values), max(values)))
    return f"{median} {figure.unit} ({low} to {high}, n = {len(values)})"


def _ratios(base: Sequence[float], head: Sequence[float]) -> str:
    """The ratio of the medians, and the range of the ratios of rounds, which stood beside each other."""
    pairs: Iterable[float] = [now / then for then, now in zip(base, head, strict=False)]
    return f"{ratio(base, head):.2f} ({min(pairs):.2f} to {max(pairs):.2f})"


def _unit(value: float, figure: Figure) -> str:
    return f"{value:.0f} MB" if figure.unit == "MB" else f"{100 * value:.0f} %"
