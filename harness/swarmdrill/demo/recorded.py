"""Runs that come with the package, each a small file of events: what a story needs, and nothing else."""

import gzip
import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.events import Event
from swarmdrill.base.messages import Message, from_record, said
from swarmdrill.report.event_stream import event_of

RUNS = Path(__file__).with_name("runs")
ENDING = ".jsonl.gz"
FORMAT = 1
KEPT_LINES = 40
# What the harness runs to know more, and nobody types.
LOOKS = ("GET ", "cat /var/log/docker", "cd ", "others=")
_OF_THE_RUN = re.compile(r"/tmp/(?:[^\s/]+/)*")
_TOLD = ("Observation", "VerdictGiven", "TrialObserved", "Timed")


@dataclass(frozen=True)
class RecordedRun:
    """A run with its events. `name` is that of its file, `seconds` how long it took."""

    name: str
    title: Message
    engine: str
    managers: int
    recorded: str
    seconds: float
    events: tuple[Event, ...]


def names() -> list[str]:
    """The runs that there are."""
    return sorted(path.name.removesuffix(ENDING) for path in RUNS.glob(f"*{ENDING}"))


def read(file: Path) -> RecordedRun:
    """A recorded run. Raises UsageProblem where the file is none, or of a newer format."""
    try:
        with gzip.open(file, "rt", encoding="utf-8") as lines:
            about, *records = map(json.loads, lines)
        if about["format"] > FORMAT:
            raise UsageProblem(said("{file} is of a newer swarmdrill", file=file))
        events = tuple(event for record in records if (event := event_of(record)))
        title = from_record(about["title"])
        name, engine, seconds = file.name.removesuffix(ENDING), about["engine"], about["seconds"]
        return RecordedRun(name, title, engine, about["managers"], about["recorded"], seconds, events)
    except (OSError, EOFError, ValueError, KeyError, TypeError) as problem:
        raise UsageProblem(said("{file} is no recorded run: {problem}", file=file, problem=problem)) from None


def write(file: Path, about: Mapping[str, Any], records: Iterable[Mapping[str, Any]]) -> None:
    """Keep a run; `records` are lines of a transcript's events, from which secrets are gone already."""
    lines = [json.dumps({"format": FORMAT, **about}, ensure_ascii=False)]
    lines += [json.dumps(record, ensure_ascii=False) for record in needed(list(records))]
    with gzip.GzipFile(file, "wb", mtime=0) as packed:
        packed.write("\n".join([*lines, ""]).encode())


def needed(records: Sequence[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
    """The records that a story needs: phases, their commands, observations and verdicts.

    Files that were there for the run alone are called by their last name.
    """
    phases = {each["id"] for each in records if each["event"] == "StepStarted" and each["phase"]}
    for each in records:
        kind = each["event"]
        if kind in _TOLD or (kind in ("StepStarted", "StepFinished") and each["phase"]):
            yield each
        elif kind == "CommandFinished" and each["step"] in phases and not each["command"].startswith(LOOKS):
            output = {name: "".join(each[name].splitlines(keepends=True)[:KEPT_LINES]) for name in ("stdout", "stderr")}
            yield {**each, **output, "command": _OF_THE_RUN.sub("", each["command"])}
