"""Write a shareable ZIP archive for each failed or broken scenario: a page, transcript, events and results.

The results come from a stored run. The events come from the streams (`.jsonl` files) in the `reports` directory.
"""

import json
import re
import zipfile
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from io import BytesIO, StringIO
from itertools import takewhile
from pathlib import Path

from swarmdrill._internal.base.directories import write_atomically
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Event
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.redaction import redact, redact_json
from swarmdrill._internal.reports import owned_files
from swarmdrill._internal.reports.event_stream import parse_event
from swarmdrill._internal.reports.export import page
from swarmdrill._internal.reports.results import records
from swarmdrill._internal.reports.results.names import trial_label
from swarmdrill._internal.reports.results.trial_groups import translatable_title
from swarmdrill._internal.reports.transcript import TranscriptWriter

FAILED_STATUSES: Collection[records.ScenarioStatus] = ("failed", "broken")
EXECUTED_STATUSES: Collection[records.ScenarioStatus] = (*FAILED_STATUSES, "passed")
PAGE, TRANSCRIPT, EVENTS = "index.html", "transcript.txt", "events.jsonl"
MAX_ARCHIVE_BYTES = 20_000_000
CLOCK_TOLERANCE_SECONDS = 2.0  # events have exact times, but a stored run has whole seconds
ScenarioKey = tuple[str, int | None]  # a scenario's name, and its trial number if it was repeated
_SCENARIO_STARTED_PREFIX = '{"event": "ScenarioStarted"'


@dataclass(frozen=True)
class Archive:
    """A written archive. `omissions` describes what was omitted to fit the size limit."""

    file: Path
    record: records.ScenarioRecord
    omissions: str = ""

    def __str__(self) -> str:
        line = f"{localized(translatable_title(self.record.title, self.record.name))}: {self.file}"
        return f"{line} ({localized(self.omissions)})" if self.omissions else line


@dataclass(frozen=True)
class ScenarioEvents:
    """The events from the start of one scenario to the start of the next, or to the end of the stream."""

    scenario: ScenarioKey
    events: tuple[Event, ...]

    @property
    def started_at(self) -> float:
        return self.events[0].at


def read_scenario_events(reports: Path, run_id: str, scenarios: Collection[ScenarioKey]) -> Iterator[ScenarioEvents]:
    """Yield the events of each of `scenarios`. A stream's name has a run id only after `swarmdrill merge`."""
    for stream in owned_files.list_streams(reports):
        if stream.suffix != ".jsonl" or owned_files.stream_run_id(stream) not in ("", run_id):
            continue  # not an event stream, or one of another run
        with stream.open(encoding="utf-8", errors="replace") as file:
            for lines in _split_by_scenario(file):
                start_event = json.loads(lines[0])
                scenario = start_event["name"], start_event["trial"]
                if scenario in scenarios:
                    events = (parse_event(json.loads(line)) for line in lines)
                    yield ScenarioEvents(scenario, tuple(event for event in events if event))


def _split_by_scenario(stream: Iterable[str]) -> Iterator[list[str]]:
    """Yield each scenario's complete lines, beginning with its `ScenarioStarted` event."""
    lines: list[str] = []  # empty until the first scenario starts
    for line in takewhile(lambda line: line.endswith("\n"), stream):  # a killed process leaves a truncated last line
        if line.startswith(_SCENARIO_STARTED_PREFIX):
            if lines:
                yield lines
            lines = [line]
        elif lines:
            lines.append(line)
    if lines:
        yield lines


def archive_directory(out: Path, stored: records.StoredRun) -> Path:
    return out / stored.run.id


def read_last_runs(reports: Path, results: Path) -> list[records.StoredRun]:
    """Read from `results` the runs that `swarmdrill merge` put in `reports`, else the newest. Raises UsageProblem."""
    merged_run_ids = {owned_files.stream_run_id(stream) for stream in owned_files.list_streams(reports)} - {""}
    if merged_run_ids:
        return [records.read_run(results / f"{id_}.json") for id_ in sorted(merged_run_ids)]
    if files := sorted(results.glob("*.json")):  # the names sort by start time
        return [records.read_run(files[-1])]
    raise UsageProblem(message("{directory}: no stored run found; run `swarmdrill scenarios` first", directory=results))


def export(
    stored: records.StoredRun,
    reports: Path,
    out: Path,
    statuses: Collection[records.ScenarioStatus] = FAILED_STATUSES,
    max_bytes: int = MAX_ARCHIVE_BYTES,
) -> list[Archive]:
    """Write an archive of at most `max_bytes` into `out` for each scenario with one of `statuses`."""
    selected = {(record.name, record.trial): record for record in stored.scenarios if record.status in statuses}
    if not selected:
        return []
    # A later run may have overwritten the streams, so use only the events from the time of this run.
    earliest = stored.run.start_timestamp - CLOCK_TOLERANCE_SECONDS
    latest = stored.run.end_timestamp + CLOCK_TOLERANCE_SECONDS
    all_events = read_scenario_events(reports, stored.run.id, selected.keys())
    events_by_scenario = {each.scenario: each for each in all_events if earliest <= each.started_at <= latest}
    out.mkdir(parents=True, exist_ok=True)
    archives = []
    for number, (scenario, record) in enumerate(selected.items(), start=1):
        target = out / _archive_name(number, scenario)
        archives.append(_write_archive(record, stored.run, events_by_scenario.get(scenario), target, max_bytes))
    return archives


def _write_archive(
    record: records.ScenarioRecord, run: records.RunRecord, capture: ScenarioEvents | None, target: Path, max_bytes: int
) -> Archive:
    """Build the archive in memory, so that a kill leaves no partial files. `capture` is None if the events are gone."""
    texts = {"results.json": redact_json(records.as_json(records.StoredRun(run, (record,))))}
    if capture:
        events, transcript = StringIO(), StringIO()
        writer = TranscriptWriter(events, transcript, capture.started_at)
        for event in capture.events:
            writer(event)
        texts |= {EVENTS: redact_json(events.getvalue()), TRANSCRIPT: redact(transcript.getvalue())}
    render_page = partial(page.as_html, record, run, capture.events if capture else ())
    for omissions, contents in _ever_smaller_contents(texts, render_page):
        if omissions:
            contents["left-out.txt"] = f"{localized(omissions)}\n"
        packed = _zip(contents, folder=target.stem)
        if len(packed) <= max_bytes:
            write_atomically(target, packed)
            return Archive(target, record, omissions)  # the first, and so the most complete, contents that fit
    problem = message("{file} was not written: it exceeds {most} bytes even without logs", file=target, most=max_bytes)
    raise UsageProblem(problem)


def _ever_smaller_contents(texts: dict[str, str], render: Callable[[int], str]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield a note on the omissions and an archive's texts by file name: first all `texts` and the page, then less."""
    max_text_length = page.MAX_TEXT_LENGTH  # `render` returns the page, with each longer text in it truncated
    html = redact(render(max_text_length))
    yield "", {**texts, PAGE: html}
    if EVENTS not in texts:  # then there is no transcript either, and nothing to omit
        return
    texts = {name: text for name, text in texts.items() if name != EVENTS}
    yield message("events.jsonl was omitted because it is too large"), {**texts, PAGE: html}
    transcript = texts[TRANSCRIPT]
    while transcript or max_text_length > 1:  # halve the page's texts or the transcript, whichever is larger
        if max_text_length > 1 and len(_encoded(html)) > len(_encoded(transcript)):
            max_text_length //= 2
            html = redact(render(max_text_length))
        else:
            second_half = transcript[len(transcript) // 2 + 1 :]
            _partial_line, _, transcript = second_half.partition("\n")
        omissions = message("events.jsonl and the start of the transcript were omitted because they are too large")
        yield omissions, {**texts, PAGE: html, TRANSCRIPT: transcript}


def _encoded(text: str) -> bytes:
    return text.encode(errors="backslashreplace")


def _zip(texts: Mapping[str, str], folder: str) -> bytes:
    packed = BytesIO()
    with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in sorted(texts.items()):
            archive.writestr(f"{folder}/{name}", _encoded(text))
    return packed.getvalue()


def _archive_name(number: int, scenario: ScenarioKey) -> str:
    """Return a file name of only letters, digits, dashes and dots, so that it never needs quoting."""
    name = re.sub(r"[^A-Za-z0-9.]+", "-", trial_label(*scenario)).strip("-.")[:100]
    return f"{number:02}-{name}.zip"
