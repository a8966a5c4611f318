"""One scenario as a page: how it ended, how to run it again, its phases, and what each machine said."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from swarmdrill.base.events import Event, Observation, StepFinished, StepStarted, Timed, VerdictGiven
from swarmdrill.base.languages import spoken
from swarmdrill.base.messages import Message, recalled, said
from swarmdrill.report import templates, timeline
from swarmdrill.report.chronicle import lanes
from swarmdrill.report.chronicle.scenes import Chronicle
from swarmdrill.results.cases import recalled_title
from swarmdrill.results.names import id_of
from swarmdrill.results.records import RunRecord, ScenarioRecord

# Characters of one text on the page; the transcript has all.
LONGEST = 200_000
# Drills of a user's own procedure, backup or upgrade: only `RunRecord.command` repeats them, which old runs lack.
USERS_OWN = ("procedure", "backup", "upgrade")
MARKS = {"ok": "✓", "refused": "✓", "failed": "✗", "broken": "!"}


@dataclass(frozen=True)
class ToldPhase:
    """A phase that ended, and how many others were around it."""

    step: StepFinished
    depth: int

    @property
    def mark(self) -> str:
        return MARKS[self.step.status]


def as_html(record: ScenarioRecord, run: RunRecord, events: Sequence[Event], longest: int = LONGEST) -> str:
    """The page, which needs no other file: the same events give the same bytes."""
    seen = [event for event in events if isinstance(event, Observation)]
    machines = sorted({event.machine for event in seen if event.machine})
    sentences = _sentences(events)
    chronicle = Chronicle(events)
    whole = [lanes.as_svg(chronicle, said("timeline of the machines"), spoken())] if chronicle.looks else []
    return (
        templates.environment("swarmdrill.report.export", "page", spoken())
        .get_template("scenario.html")
        .render(
            record=record,
            title=recalled_title(record.title, record.name),
            run=run,
            sentence=lambda text: sentences.get(text) or recalled(text),
            again=run.command or shlex.join(again(record, run)),
            phases=phases(events),
            pictures=map(
                Markup, [*whole, *(timeline.svg(event, spoken()) for event in events if isinstance(event, Timed))]
            ),
            machines={name: [event for event in seen if event.machine == name] for name in machines},
            seen=[event for event in seen if not event.machine],
            longest=longest,
        )
    )


def _sentences(events: Sequence[Event]) -> dict[str, Message]:
    """Verdicts and errors with their keys and arguments, by their English, which is all that a record has of them."""
    found = [each for event in events if isinstance(event, VerdictGiven) for each in (event.expected, event.observed)]
    found += [event.error for event in events if isinstance(event, StepFinished)]
    return {str(each): each for each in found}


def again(record: ScenarioRecord, run: RunRecord) -> list[str]:
    """The command that runs the scenario again, on machines like those that it had; empty where only the user knows."""
    id_ = id_of(record.name)
    if id_ in USERS_OWN:
        return []
    is_a_test = "::" in id_
    return [
        *("swarmdrill", "drill", id_ if is_a_test else f"--scenario={id_}"),
        *(f"--provider={run.provider}", f"--engine={run.engine}"),
        *(f"--managers={run.managers}", f"--workers={run.workers}"),
        *([f"--procedure={record.procedure}"] if record.procedure else []),
        *(["--daemon-json=daemon.json"] if run.daemon_json else []),
    ]


def phases(events: Sequence[Event]) -> list[ToldPhase]:
    """In the order in which they began."""
    ended = {event.id: event for event in events if isinstance(event, StepFinished)}
    # How many phases are around what belongs to a step.
    around = {0: 0}
    found = []
    for event in events:
        if isinstance(event, StepStarted):
            depth = around.get(event.step, 0)
            around[event.id] = depth + event.phase
            if event.phase and event.id in ended:
                found.append(ToldPhase(ended[event.id], depth))
    return found
