"""Render one scenario as an HTML page: its result, the command to rerun it, its phases, and each machine's output."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from markupsafe import Markup

from swarmdrill._internal.base.events import Event, Observation, StepFinished, StepStarted, Timed, VerdictGiven
from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import Message, from_stored_text, message
from swarmdrill._internal.reports import templates, timing_chart
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.reports.results.records import RunRecord, ScenarioRecord
from swarmdrill._internal.reports.results.trial_groups import translatable_title
from swarmdrill._internal.reports.timeline import lanes
from swarmdrill._internal.reports.timeline.scenes import ScenarioTimeline

MAX_TEXT_LENGTH = 200_000  # characters of one text on the page; the transcript has the full text
# The scenario ids of `certify`, `verify` and `upgrade`. Only `RunRecord.command` can rerun them, and old runs lack it.
USER_DRILL_IDS = ("procedure", "backup", "upgrade")
STATUS_SYMBOLS = {"ok": "✓", "refused": "✓", "failed": "✗", "broken": "!"}


@dataclass(frozen=True)
class NestedPhase:
    step: StepFinished
    depth: int

    @property
    def status_symbol(self) -> str:
        return STATUS_SYMBOLS[self.step.status]


def as_html(
    record: ScenarioRecord, run: RunRecord, events: Sequence[Event], max_text_length: int = MAX_TEXT_LENGTH
) -> str:
    """Render the self-contained page deterministically, cutting each text to `max_text_length` characters."""
    observations = [event for event in events if isinstance(event, Observation)]
    machines = sorted({event.machine for event in observations if event.machine})
    messages = _messages_by_text(events)
    timeline, language = ScenarioTimeline(events), current_language()
    pictures = [lanes.as_svg(timeline, message("timeline of the machines"), language)] if timeline.samples else []
    pictures += [timing_chart.render_timing_svg(event, language) for event in events if isinstance(event, Timed)]
    environment = templates.create_environment("swarmdrill._internal.reports.export", "page", language)
    return environment.get_template("scenario.html").render(
        record=record,
        title=translatable_title(record.title, record.name),
        run=run,
        sentence=lambda text: messages.get(text) or from_stored_text(text),  # makes a stored text translatable
        again=run.command or shlex.join(build_rerun_command(record, run)),  # the command that reruns it
        phases=list_phases(events),
        pictures=map(Markup, pictures),
        machines={name: [event for event in observations if event.machine == name] for name in machines},
        seen=[event for event in observations if not event.machine],  # observations of no particular machine
        longest=max_text_length,
    )


def _messages_by_text(events: Sequence[Event]) -> dict[str, Message]:
    """Return the translatable verdicts and errors, keyed by their English text, which is all that a record stores."""
    verdicts = (event for event in events if isinstance(event, VerdictGiven))
    messages = [each for event in verdicts for each in (event.expected, event.observed)]
    messages += [event.error for event in events if isinstance(event, StepFinished)]
    return {str(each): each for each in messages}


def build_rerun_command(record: ScenarioRecord, run: RunRecord) -> list[str]:
    """Return the command that reruns the scenario on the same lab setup. Empty for a user's own drill."""
    id_ = scenario_id_of(record.name)
    if id_ in USER_DRILL_IDS:
        return []
    is_pytest_node_id = "::" in id_
    return [
        *("swarmdrill", "scenarios", id_ if is_pytest_node_id else f"--scenario={id_}"),
        *(f"--provider={run.provider}", f"--engine={run.engine}"),
        *(f"--managers={run.managers}", f"--workers={run.workers}"),
        *([f"--procedure={record.procedure}"] if record.procedure else []),
        *(["--daemon-json=daemon.json"] if run.daemon_json else []),
    ]


def list_phases(events: Sequence[Event]) -> list[NestedPhase]:
    """Return the finished phases (major steps) in the order in which they started."""
    finished = {event.id: event for event in events if isinstance(event, StepFinished)}
    depths = {0: 0}  # by step id, the number of phases that enclose the step's content; id 0 is outside any step
    phases = []
    for event in events:
        if isinstance(event, StepStarted):
            depth = depths.get(event.step, 0)  # `event.step` is the id of the parent step
            depths[event.id] = depth + 1 if event.phase else depth
            if event.phase and event.id in finished:
                phases.append(NestedPhase(finished[event.id], depth))
    return phases
