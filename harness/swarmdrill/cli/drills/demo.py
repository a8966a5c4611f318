"""`swarmdrill demo`: a scenario told as a story while it runs, or a run that was recorded told again."""

import argparse
import dataclasses
from collections.abc import Iterator, Sequence
from pathlib import Path

from swarmdrill.base import places
from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.events import Event
from swarmdrill.base.languages import chosen, translated
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.base.settings import Settings
from swarmdrill.demo import cast, player, recorded
from swarmdrill.demo.player import Pace
from swarmdrill.demo.story import Page, Storyteller
from swarmdrill.report import last_run
from swarmdrill.report.event_stream import events_in
from swarmdrill.results.claims import all_claims
from swarmdrill.results.names import id_of
from swarmdrill.results.seconds import known_seconds
from swarmdrill.results.sources import todays

LIST = "list"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """What is told, how fast, and in which language."""
    parser.usage = f"{parser.prog} [SCENARIO | --replay RUN] [options]"
    parser.add_argument(
        "scenario", nargs="?", help="a scenario by its id, which runs in a lab; without one, all are listed"
    )
    parser.add_argument(
        "--replay", metavar="RUN", help=f"tell a run again: `{LIST}`, a name of that list, or a reports directory"
    )
    parser.add_argument("--auto", metavar="SECONDS", type=float, help="go on by itself after so many; 0 for no pause")
    parser.add_argument(
        "--lesson",
        metavar="FILE.html",
        type=places.at_home,
        help="with --replay: write the run as a page to learn from, with a question before each verdict",
    )
    parser.add_argument(
        "--record",
        metavar="FILE.cast",
        type=places.at_home,
        help="with --replay: write the run as a recording for asciinema, and its captions beside that as .vtt",
    )


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Tell it."""
    language = chosen(arguments.lang)
    pace = Pace(arguments.auto if arguments.auto is not None or player.is_watched() else 0.0, language)
    if arguments.replay == LIST:
        for name in recorded.names():
            run_ = recorded.read(recorded.RUNS / f"{name}{recorded.ENDING}")
            print(f"{name}  {translated(run_.title, language)} (Docker {run_.engine}, {run_.seconds:.0f} s)")
        return ExitStatus.GOOD
    for option in ("lesson", "record"):
        if getattr(arguments, option) and not arguments.replay:
            raise UsageProblem(said("--{option} is of a run that is over: say --replay=RUN too", option=option))
    if arguments.replay:
        title, about, events = _named(arguments.replay)
        told = tuple(events)
        pages = list(Storyteller(language, all_claims()).pages(told))
        files = _recording(arguments.record, translated(title, language), pages) if arguments.record else {}
        if arguments.lesson:
            _write_lesson(Path(arguments.lesson), title, about, told, language)
        for path, text in files.items():
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8", newline="")
            print(path)
        if arguments.lesson or arguments.record:
            return ExitStatus.GOOD
        player.play(title, pages, pace)
        return ExitStatus.GOOD
    if arguments.scenario is None:
        for name, seconds in _lasting(settings.provider).items():
            print(f"{name}  ({seconds:.0f} s)" if seconds else name)
        return ExitStatus.GOOD
    return _live(arguments.scenario, pace, settings)


def _lasting(provider: str) -> dict[str, float]:
    """Every scenario by its id, with the seconds that its longest case takes; 0 where nobody knows."""
    known = known_seconds(provider)
    return {id_: max((known[name] for name in known if id_of(name) == id_), default=0.0) for id_ in sorted(todays())}


def _write_lesson(file: Path, title: Message, about: Message, events: Sequence[Event], language: str) -> None:
    from swarmdrill.demo import lesson  # noqa: PLC0415  (needed only to make a page)

    if file.suffix != ".html":
        raise UsageProblem(said("--lesson {file}: say a name that ends with .html", file=file))
    last_run.remove_documents(file.parent, (file.name,), "--lesson")
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(lesson.as_html(title, about, events, all_claims(), language), encoding="utf-8")
    print(file)


def _recording(named: str, title: str, pages: Sequence[Page]) -> dict[Path, str]:
    """The recording and its captions, by file. Raises UsageProblem where something else is there."""
    file = Path(named)
    if file.suffix != ".cast":
        raise UsageProblem(said("--record {file}: say a name that ends with .cast", file=file))
    found = {file: cast.as_cast(title, pages), file.with_suffix(".vtt"): cast.as_captions(pages)}
    for path, text in found.items():
        if path.exists() and path.read_text(encoding="utf-8", errors="replace") != text:
            raise UsageProblem(said("{file} is there already, with something else in it", file=path))
    return found


def _named(name: str) -> tuple[Message, Message, Iterator[Event]]:
    """A run that comes with this, or that of a reports directory: title, where it was, events. Raises UsageProblem."""
    path = Path(places.at_home(name))
    if name in recorded.names():
        path = recorded.RUNS / f"{name}{recorded.ENDING}"
    if path.is_file() and path.name.endswith(recorded.ENDING):
        found = recorded.read(path)
        about = said(
            "Drilled on {managers} managers with Docker {engine}, {day}.",
            managers=found.managers,
            engine=found.engine,
            day=found.recorded[:10],
        )
        return found.title, about, iter(found.events)
    files = [path] if path.is_file() else sorted(path.glob("events*.jsonl"))
    if not files:
        raise UsageProblem(said("there is no run {name}; `--replay list` names those that there are", name=name))
    try:
        events = [event for file in files for event in events_in(file)]
    except (ValueError, KeyError, TypeError) as problem:
        raise UsageProblem(said("{file}: {problem}", file=files[0], problem=problem)) from None
    return said("the run of {place}", place=name), UNSAID, iter(events)


def _live(scenario: str, pace: Pace, settings: Settings) -> ExitStatus:
    """Run the scenario in a lab; the viewer decides when the next step begins."""
    import pytest  # noqa: PLC0415  (a run that is told again needs none of this)

    from swarmdrill.cli.drills.arguments import pytest_arguments  # noqa: PLC0415
    from swarmdrill.cli.drills.drill import Ending  # noqa: PLC0415
    from swarmdrill.cli.plugins import Registered  # noqa: PLC0415
    from swarmdrill.report.console import TELLER  # noqa: PLC0415

    teller = Storyteller(pace.language, all_claims())

    def tell(event: Event) -> None:
        if page := teller.page(event):
            player.show(page, pace)

    shape = dataclasses.replace(settings, repeat=1)
    wanted = {f"--swarmdrill-scenario={scenario}": "swarmdrill_scenario=SCENARIO"}
    told = pytest_arguments(["-n0", "-s"], wanted, shape, places.scenarios())
    ending = Ending()
    status = ending.status(pytest.main(told, plugins=[ending, Registered(TELLER, tell)]))
    if rest := teller.rest():
        player.show(rest, pace)
    return status
