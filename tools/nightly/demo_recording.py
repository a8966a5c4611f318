"""Cut the events of a `certify` run down to a recording for `swarmdrill demo`."""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, NamedTuple

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.training.demo import recordings

_Record = Mapping[str, Any]


class Selection(NamedTuple):
    """A demo's names, and the patterns of the phases and commands that it shows."""

    story: str
    file_name: str
    title: Message
    phases: re.Pattern[str]
    inner_phases: re.Pattern[str]
    commands: re.Pattern[str]


def write_recording(reports: Path, selection: Selection, more_verdicts: Sequence[_Record] = ()) -> None:
    """Write the recording. The scenario gets its own name, under which its story is found."""
    records = [json.loads(line) for line in (reports / "events.jsonl").read_bytes().splitlines()]
    last = {record["event"]: record for record in records}
    shown = [last["LooksBegan"], *_select_phases(records, selection), *more_verdicts]
    shown += (each for each in records if each["event"] == "VerdictGiven" and each["outcome"] == "refuted")
    renamed = {"name": selection.story, "title": str(selection.title), "key": selection.title.key}
    first = {**last["ScenarioStarted"], **renamed, "at": shown[0]["at"]}
    final = {**last["ScenarioFinished"], **renamed, "at": shown[-1]["at"]}
    about = {
        "engine": json.loads((reports / "certificate.json").read_bytes())["lab"]["engine"],
        "recorded": f"{datetime.fromtimestamp(first['at'], UTC):%Y-%m-%d}",
    }
    file = recordings.RECORDINGS_DIR / f"{selection.file_name}{recordings.RECORDING_SUFFIX}"
    recordings.write_recording(file, about, [first, *shown, final])


def _select_phases(records: Sequence[_Record], selection: Selection) -> Iterator[_Record]:
    """Yield the first run of each phase of the story, with the user's commands and the machines' states."""
    titles, open_phases, has_restored = set[str](), list[int](), False
    for record in records:
        kind = record["event"]
        # Later states include those of restores that are not shown.
        has_restored = has_restored or (kind == "StepStarted" and record["title"].startswith("restore"))
        if kind == "StepStarted" and record["phase"]:
            pattern = selection.inner_phases if open_phases else selection.phases
            if pattern.match(record["title"]) and record["title"] not in titles:
                titles.add(record["title"])
                open_phases.append(record["id"])
                yield record
        elif kind == "StepFinished" and record["id"] in open_phases:
            open_phases.remove(record["id"])
            yield record
        elif kind == "CommandFinished" and open_phases and selection.commands.match(record["command"]):
            yield {**record, "step": open_phases[-1]}
        # An inner phase's error already says what was lost, so only the outer phases show their observations.
        elif (kind == "Observation" and len(open_phases) == 1) or (kind == "Looked" and not has_restored):
            yield record
