"""An archive for each scenario that ended badly: page, transcript, events and results, to send to who can help."""

import re
import zipfile
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from swarmdrill.base import redaction
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.report import last_run
from swarmdrill.report.export import page
from swarmdrill.report.export.sections import Section, sections
from swarmdrill.report.transcript import Transcript
from swarmdrill.results.cases import recalled_title
from swarmdrill.results.names import label
from swarmdrill.results.records import RunRecord, ScenarioRecord, ScenarioStatus, StoredRun, read, write

BAD: Collection[ScenarioStatus] = ("failed", "broken")
DRILLED: Collection[ScenarioStatus] = (*BAD, "passed")
MOST_BYTES = 20_000_000
# The clocks of the two files are the same; one of them has whole seconds.
SLACK = 2.0


@dataclass(frozen=True)
class Archive:
    """A file that was written; `left_out` says what was too long for it."""

    file: Path
    record: ScenarioRecord
    left_out: str = ""

    def __str__(self) -> str:
        about = f"{localized(recalled_title(self.record.title, self.record.name))}: {self.file}"
        return f"{about} ({localized(self.left_out)})" if self.left_out else about


def place(out: Path, stored: StoredRun) -> Path:
    """Where the archives of a run are, below the directory of all."""
    return out / stored.run.id


def last_runs(reports: Path, results: Path) -> list[StoredRun]:
    """The last run that is stored in `results`, or all that `swarmdrill merge` put together in `reports`.

    Raises UsageProblem where there is none.
    """
    merged = {last_run.run_of(stream) for stream in last_run.streams(reports)} - {""}
    if merged:
        return [read(results / f"{id_}.json") for id_ in sorted(merged)]
    if found := sorted(results.glob("*.json")):
        return [read(found[-1])]
    raise UsageProblem(said("{directory}: no run is stored there; `swarmdrill drill` does that", directory=results))


def export(
    stored: StoredRun, reports: Path, out: Path, statuses: Collection[ScenarioStatus] = BAD, most: int = MOST_BYTES
) -> list[Archive]:
    """Write an archive of at most `most` bytes into `out` for each scenario of the run that ended so.

    What happened in it is taken from the event streams in `reports`, where they are still those of this run.
    """
    chosen = {(record.name, record.trial): record for record in stored.scenarios if record.status in statuses}
    if not chosen:
        return []
    found = {
        section.scenario: section
        for section in sections(reports, stored.run.id, chosen.keys())
        if stored.run.began - SLACK <= section.began <= stored.run.ended + SLACK
    }
    out.mkdir(parents=True, exist_ok=True)
    return [
        _write(record, stored.run, found.get(scenario), out / f"{number:02}-{_file_name(label(*scenario))}.zip", most)
        for number, (scenario, record) in enumerate(chosen.items(), start=1)
    ]


def _write(record: ScenarioRecord, run: RunRecord, section: Section | None, target: Path, most: int) -> Archive:
    with TemporaryDirectory(dir=target.parent) as place:
        folder, packed = Path(place) / target.stem, Path(place) / "packed"
        folder.mkdir()
        if section:
            transcript = Transcript(folder, began=section.began)
            for event in section.events:
                transcript(event)
            transcript.close()
        write(StoredRun(run, (record,)), folder).rename(folder / "results.json")
        redaction.sweep(folder.iterdir())
        for left_out in _ever_shorter(folder, partial(page.as_html, record, run, section.events if section else ())):
            if left_out:
                (folder / "left-out.txt").write_text(f"{localized(left_out)}\n", encoding="utf-8")
            with zipfile.ZipFile(packed, "w", zipfile.ZIP_DEFLATED) as archive:
                for file in sorted(folder.iterdir()):
                    archive.write(file, file.relative_to(place))
            if packed.stat().st_size <= most:
                return Archive(packed.replace(target), record, left_out)
    raise UsageProblem(
        said("{file} is not written: it has more than {most} bytes without logs", file=target, most=most)
    )


def _ever_shorter(folder: Path, as_html: Callable[[int], str]) -> Iterator[str]:
    """Write the page. Then remove the events; then halve the transcript or the page's texts, whichever is longer.

    Yields after each step what is left out, in words. Ends when nothing can be shortened.
    """
    events, transcript, index = folder / "events.jsonl", folder / "transcript.txt", folder / "index.html"

    def write_page(longest: int) -> None:
        index.write_text(as_html(longest), encoding="utf-8", errors="backslashreplace")
        redaction.sweep([index])

    write_page(longest := page.LONGEST)
    yield ""
    if not events.exists():
        return
    events.unlink()
    yield said("without events.jsonl, which is too long")
    while (content := transcript.read_bytes()) or longest > 1:
        if longest > 1 and index.stat().st_size > len(content):
            write_page(longest := longest // 2)
        else:
            transcript.write_bytes(content[len(content) // 2 + 1 :].partition(b"\n")[2])
        yield said("without events.jsonl, and with the end of the transcript alone: they are too long")


def _file_name(name: str) -> str:
    """Letters, digits, dashes and dots: a name that needs no quotes anywhere."""
    return re.sub(r"[^A-Za-z0-9.]+", "-", name).strip("-.")[:100]
