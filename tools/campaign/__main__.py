"""`python -m campaign [--minutes N] [--plan]`: drill what the stored runs lack, and keep every run in docs/results.

It can be interrupted and begun again: what is stored counts. A session of drills takes half an hour, by estimate, and
is kept whatever it says. The pages are written when the campaign ends or is interrupted.

Exit status: 0 nothing is lacking any more, or the time is over; 2 the request was bad; 3 something is still lacking,
or a page could not be written.
"""

import argparse
import shutil
import signal
import sys
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from functools import cache, lru_cache
from pathlib import Path

from campaign import pages, profile
from campaign.lacking import Lacking, Session, lacking, session, speedup
from campaign.profile import Column
from nightly import night
from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.places import PACKAGE
from swarmdrill.base.settings import Settings, ini_file
from swarmdrill.host import facts
from swarmdrill.pytestplugin.collecting import foresight
from swarmdrill.pytestplugin.xdist import capacity
from swarmdrill.results import records, seconds, sources, store
from swarmdrill.results.claims import all_claims
from swarmdrill.results.ledger import LedgerEntry
from swarmdrill.results.names import id_of

ROOT = Path(__file__).resolve().parents[2]
PROGRAMS = ROOT / ".venv" / "bin"
# Nobody else's runs are here, and what an interrupted campaign has left is kept by the next one.
REPORTS = ROOT / "reports" / "campaign"
SESSION_SECONDS = 1800
# Before each trial the lab is reset, or another one is booted.
RESET_SECONDS = 20
# A session that takes so many times as long as was estimated has come to a stand.
TOO_LONG = 8
# What breaks the lab gets spare tries: half as many as trials are lacking, and at least so many.
MORE_TRIES = 2


def main(arguments: Sequence[str] | None = None) -> int:
    """Carry the campaign out; one of `base.errors.ExitStatus`."""
    parser = argparse.ArgumentParser(prog="campaign", description=__doc__.partition("\n")[0])
    parser.add_argument("--minutes", type=float, metavar="N", help="drill for about N minutes")
    parser.add_argument("--plan", action="store_true", help="only say what is lacking")
    options = parser.parse_args(arguments)
    until = None if options.minutes is None else time.monotonic() + 60 * options.minutes
    # The drill has a session of its own, which a terminal that is closed does not end.
    for each in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(each, signal.default_int_handler)
    try:
        return plan(profile.columns()) if options.plan else run(profile.columns(), until)
    except UsageProblem as problem:
        print(f"make campaign: {problem}", file=sys.stderr)
        return ExitStatus.BAD_REQUEST
    except KeyboardInterrupt:
        print("make campaign: interrupted; begun again, it goes on with what is lacking then", file=sys.stderr)
        return ExitStatus.INTERRUPTED


def plan(columns: Sequence[Column]) -> int:
    """Say what is lacking."""
    for column in columns:
        scenarios = catalogue(column)
        say(column, told(lacks(column, scenarios), pace(column, scenarios, clusters(column))))
    return ExitStatus.GOOD


def run(columns: Sequence[Column], until: float | None) -> int:
    """Drill, then write the pages. `until` is a time of `time.monotonic`."""
    if not facts.source(PACKAGE)["clean"]:
        raise UsageProblem(said("a run is stored with its commit: commit what is changed first"))
    try:
        status = drill_columns(columns, until)
    finally:
        # Not between sessions: this changes `seconds.KNOWN` too, and later runs would be stored as not clean.
        written = pages.write()
    return status or written


def drill_columns(columns: Sequence[Column], until: float | None) -> int:
    """Drill one column after the other; say what is lacking before and after."""
    status = ExitStatus.GOOD
    for column in columns:
        if is_over(until):
            break
        scenarios = catalogue(column)
        parallel = clusters(column)
        say(column, told(lacks(column, scenarios), pace(column, scenarios, parallel)))
        reason = drilled(column, scenarios, parallel, until)
        left = lacks(column, scenarios)
        say(column, f"{reason}; {told(left, pace(column, scenarios, parallel))}")
        if left and not is_over(until):
            status = ExitStatus.LAB_BROKE
    return status


def drilled(column: Column, scenarios: Mapping[str, float], parallel: int, until: float | None) -> str:
    """Drill until nothing is lacking; return why it ended."""
    keep(column)
    lacked = {each.name: each.trials for each in lacks(column, scenarios)}
    if lacked and (reason := night.lacking(column.provider, ROOT)):
        return f"not possible here: {reason}"
    tried: Counter[str] = Counter()
    # The scenarios of sessions that said nothing. They wait until another session shows that the lab works.
    silent: set[str] = set()
    while not is_over(until):
        lacking_now = lacks(column, scenarios)
        # A scenario's first stored trial can show that it varies, and then more trials are wanted.
        lacked |= {each.name: max(each.trials, lacked.get(each.name, 0)) for each in lacking_now}
        left = [each for each in lacking_now if tried[each.name] < tries(lacked[each.name])]
        if not left:
            return "drilled"
        others = [each for each in left if each.name not in silent]
        if not others:
            return f"a session said nothing, see {REPORTS / 'session.log'}"
        chosen = session(others, session_seconds(until) * pace(column, scenarios, parallel))
        tried.update(chosen.trials)
        drill(column, chosen, parallel)
        if any(record.status != "broken" for path in keep(column) for record in records.read(path).scenarios):
            silent.clear()
        else:
            silent.update(chosen.trials)
    return "the time is over"


def session_seconds(until: float | None) -> float:
    """How long the next session may take, by estimate."""
    return SESSION_SECONDS if until is None else min(SESSION_SECONDS, until - time.monotonic())


def tries(trials: int) -> int:
    """How often a scenario is tried that lacks so many trials."""
    return trials + max(MORE_TRIES, trials // 2)


def drill(column: Column, chosen: Session, parallel: int) -> None:
    """Drill the session's trials."""
    command = [str(PROGRAMS / "python"), "-m", "pytest", "scenarios", "-n", str(parallel if parallel > 1 else 0)]
    command += [f"--engine={column.engine}", f"--provider={column.provider}", f"--reports-dir={REPORTS}"]
    command += selection(chosen)
    # The next session replaces the logs and the report, and a rare failure may not come again.
    command.append("--export=failed")
    night.run(command, ROOT, REPORTS / "session.log", TOO_LONG * max(chosen.seconds / parallel, SESSION_SECONDS))


def selection(chosen: Session) -> list[str]:
    """The arguments with which pytest selects the session's trials."""
    each = (
        word for name, number in chosen.trials.items() for word in (f"--scenario={name}", f"--trials={name}={number}")
    )
    return ["-p", "campaign.trials", f"--repeat={max(chosen.trials.values())}", *each]


def keep(column: Column) -> list[Path]:
    """Copy the runs of campaigns that are not kept yet, and say what they are.

    Of a session that was killed the last checkpoint is kept. If that session ends after all, its run replaces it.
    """
    results = REPORTS / "results"
    found = {path.name: path for place in (results / records.UNFINISHED, results) for path in place.glob("*.json")}
    new = [path for name, path in sorted(found.items()) if _trials(path) > _trials(store.KEPT / name)]
    for path in new:
        shutil.copy(path, store.KEPT)
        ended = Counter(record.status for record in records.read(path).scenarios)
        say(column, f"kept {path.name}: {', '.join(f'{number} {status}' for status, number in ended.items())}")
    return new


def _trials(path: Path) -> int:
    return len(records.read(path).scenarios) if path.exists() else 0


def catalogue(column: Column) -> dict[str, float]:
    """Every scenario that can be drilled there, by the name that its results have, with the seconds that it takes.

    Raises UsageProblem where one of swarmdrill's scenarios is not collected.
    """
    return _catalogue(column.provider, column.engine)


@cache
def _catalogue(provider: str, engine: str) -> dict[str, float]:
    found = foresight.ask(["scenarios", f"--engine={engine}", f"--provider={provider}"], ROOT) or []
    if missing := sources.todays().keys() - {id_of(each.name) for each in found}:
        raise UsageProblem(said("{missing:,} cannot be collected: see `make scenarios`", missing=sorted(missing)))
    known = seconds.longest_seconds([store.KEPT], provider)
    # No time is expected of what is skipped there.
    return {each.name: RESET_SECONDS + known.get(each.name, each.seconds) for each in found if each.seconds}


def lacks(column: Column, scenarios: Mapping[str, float]) -> tuple[Lacking, ...]:
    """What the runs that are kept now lack."""
    return lacking(column, scenarios, kept(), all_claims())


def pace(column: Column, scenarios: Mapping[str, float], parallel: int) -> float:
    """How many estimated seconds of scenarios this computer drills in one second."""
    return speedup(column.provider, parallel, scenarios, kept())


def kept() -> tuple[LedgerEntry, ...]:
    """The runs that are kept now. Reading them takes seconds, so it is done again only after a file has changed."""
    return _entries(frozenset((path, path.stat().st_size) for path in store.KEPT.glob("*.json")))


@lru_cache(maxsize=1)
def _entries(_files: frozenset[tuple[Path, int]]) -> tuple[LedgerEntry, ...]:
    return store.entries([store.KEPT])


def clusters(column: Column) -> int:
    """How many clusters this computer drills side by side for it."""
    if column.alone:
        return 1
    settings = Settings.read({"provider": column.provider, "engine": column.engine}, ini_file())
    return capacity.on_this_host(settings, None)


def is_over(until: float | None) -> bool:
    """Whether no session is to begin any more."""
    return until is not None and time.monotonic() >= until


def say(column: Column, what: str) -> None:
    """A line on the terminal."""
    print(f"== {column}: {what}", flush=True)


def told(lacks: Sequence[Lacking], pace: float) -> str:
    """What is lacking, in a line."""
    if not lacks:
        return "nothing is lacking"
    trials = sum(each.trials for each in lacks)
    hours = sum(each.trials * each.seconds for each in lacks) / pace / 3600
    return f"{trials} trials of {len(lacks)} scenarios are lacking, {hours:.1f} h by estimate"


if __name__ == "__main__":
    sys.exit(main())
