"""What of a run's event streams belongs to which scenario."""

import json
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

from swarmdrill.base.events import Event
from swarmdrill.report import last_run
from swarmdrill.report.event_stream import event_of

# A scenario's name and trial, as its record has them.
Scenario = tuple[str, int | None]
_STARTED = '{"event": "ScenarioStarted"'


@dataclass(frozen=True)
class Section:
    """What happened from the beginning of a scenario to that of the next one, or to where the process ended."""

    scenario: Scenario
    events: tuple[Event, ...]

    @property
    def began(self) -> float:
        """Seconds since the epoch."""
        return self.events[0].at


def sections(reports: Path, run: str, wanted: Collection[Scenario]) -> Iterator[Section]:
    """The sections of the scenarios that are `wanted`, of a run by its id; its streams may be the only ones there.

    A line that was cut off, as where a process was killed, is left out.
    """
    for stream in last_run.streams(reports):
        if stream.suffix != ".jsonl" or last_run.run_of(stream) not in ("", run):
            continue
        lines: list[str] = []
        scenario: Scenario | None = None
        with stream.open(encoding="utf-8", errors="replace") as file:
            for line in file:
                if not line.endswith("\n"):
                    break
                if line.startswith(_STARTED):
                    if scenario:
                        yield _section(scenario, lines)
                    record = json.loads(line)
                    found = record["name"], record["trial"]
                    scenario, lines = (found if found in wanted else None), []
                if scenario:
                    lines.append(line)
        if scenario:
            yield _section(scenario, lines)


def _section(scenario: Scenario, lines: list[str]) -> Section:
    events = (event_of(json.loads(line)) for line in lines)
    return Section(scenario, tuple(event for event in events if event))
