"""`python -m nightly.upgrades [FROM:TO ...]`: drill every way between the versions of the catalogue, up and down.

With `--docs` what was found is kept, and docs/upgrade.md has the table. Exit status: 0 where every pair came to a
decision, else 1: which one is Docker's affair.
"""

import argparse
import subprocess
import sys
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from datetime import UTC, datetime
from itertools import permutations
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from nightly.record import ROOT
from nightly.sabotage.record import commit
from swarmdrill.base.stored import OPEN, Text
from swarmdrill.base.text import between
from swarmdrill.certify.upgrades.outcome import STORED as OUTCOME, Decision, Way
from swarmdrill.certify.upgrades.told.page import JSON, SIGNS
from swarmdrill.machines.build import releases

KEPT = ROOT / "docs" / "measured" / "upgrades.json"
PAGE = ROOT / "docs" / "upgrade.md"
BEGIN = "<!-- upgrades: what follows is written by `python -m nightly.upgrades --docs` -->"
END = "<!-- upgrades: end -->"
WORK = ROOT / "reports" / "upgrades"
SECONDS = 1800


@dataclass(frozen=True, config=OPEN)
class DrilledPair:
    """One drill of one way between two versions."""

    before: Text
    after: Text
    when: Annotated[Text, Field(description="UTC, to the minute")]
    commit: Annotated[Text, Field(description="with -dirty where anything was not committed")]
    verdict: Annotated[Text, Field(description="go, no-go or unknown")]
    reasons: tuple[Text, ...]
    refused: Annotated[
        tuple[Text, ...], Field(description="what administrators could not do while versions were mixed")
    ]
    unmanaged: Annotated[float, Field(description="seconds without management at a time, at the longest")]
    back: Annotated[bool | None, Field(description="whether engines alone go back")]
    seconds: Annotated[float, Field(description="what the drill took, beside whatever else the host did")] = 0.0
    exchanged: Annotated[bool, Field(description="whether machines were exchanged, and no packages replaced")] = False


RECORDS = TypeAdapter(tuple[DrilledPair, ...])


def kept(path: Path = KEPT) -> tuple[DrilledPair, ...]:
    """Every record, the oldest first. None is ever removed."""
    return RECORDS.validate_json(path.read_bytes()) if path.is_file() else ()


def keep(new: Iterable[DrilledPair], path: Path = KEPT) -> None:
    """Add records, and write the page anew."""
    records = (*kept(path), *new)
    path.write_bytes(RECORDS.dump_json(records, indent=1) + b"\n")
    PAGE.write_text(with_pairs(PAGE.read_text(encoding="utf-8"), records), encoding="utf-8")


def with_pairs(page: str, records: Sequence[DrilledPair]) -> str:
    """The page with the table of these records."""
    return between(page, BEGIN, END, "\n".join(_lines(records)) if records else "None was drilled yet.")


def check() -> bool:
    """Whether the page says what is kept."""
    page = PAGE.read_text(encoding="utf-8")
    return page == with_pairs(page, kept())


def _lines(records: Sequence[DrilledPair]) -> Iterable[str]:
    pairs: dict[tuple[str, str], list[DrilledPair]] = {}
    for each in records:
        pairs.setdefault((each.before, each.after), []).append(each)
    yield "| from | to | decisions | no management | engines alone go back | how | why not, and what was refused |"
    yield "|---|---|---|---|---|---|---|"
    for (before, after), drilled in sorted(pairs.items(), key=lambda pair: [*map(_numbers, pair[0])]):
        went = [each for each in drilled if each.back is not None]
        words = dict.fromkeys(word for each in drilled for word in (*each.reasons, *each.refused))
        cells = (
            before,
            after,
            _counted([each.verdict for each in drilled]),
            f"{max(each.unmanaged for each in drilled):.0f} s at the most",
            f"{sum(each.back is True for each in went)} of {len(went)}",
            "machines exchanged" if any(each.exchanged for each in drilled) else "packages replaced",
            "; ".join(words).replace("|", "/") or "nothing",
        )
        yield f"| {' | '.join(cells)} |"


def _counted(verdicts: Sequence[str]) -> str:
    return ", ".join(
        f"{SIGNS[each]} {verdicts.count(each)} of {len(verdicts)}" for each in Decision if each in verdicts
    )


def _numbers(version: str) -> list[int]:
    return [int(part) for part in version.split(".")]


def drill(before: str, after: str, trial: int) -> DrilledPair:
    """Drill one pair in a lab of its own; its reports are filed under the pair."""
    reports = WORK / f"{before}-{after}" / str(trial)
    reports.mkdir(parents=True, exist_ok=True)
    command: list[str | Path] = [ROOT / ".venv" / "bin" / "swarmdrill", "upgrade", f"--from={before}", f"--to={after}"]
    more = [f"--reports-dir={reports}", f"--state-dir={ROOT / '.swarmdrill'}"]
    with (reports / "output").open("wb") as output:
        subprocess.run([*command, *more], stdout=output, stderr=subprocess.STDOUT, timeout=SECONDS, check=False)
    known = (before, after, datetime.now(UTC).strftime("%Y-%m-%dT%H:%MZ"), commit())
    try:
        found = OUTCOME.validate_json((reports / JSON).read_bytes())
    except FileNotFoundError:
        last = (reports / "output").read_text(errors="replace").strip().splitlines()[-1]
        return DrilledPair(*known, verdict="unknown", reasons=(last,), refused=(), unmanaged=0.0, back=None)
    ways = [each.works for each in found.way_back if each.way is Way.ENGINES]
    record = DrilledPair(
        *known,
        verdict=found.verdict.value,
        reasons=tuple(found.reasons),
        refused=tuple(f"{each.name}: {each.problem}" for each in found.refused),
        unmanaged=max((step.unmanaged for step in found.steps), default=0.0),
        back=next(iter(ways), None),
        seconds=found.seconds,
        exchanged=any(step.exchanged for step in found.steps),
    )
    print(f"{SIGNS[found.verdict]} {before} to {after}", *found.reasons, sep="\n  ", flush=True)
    return record


def main() -> int:
    """Drill them side by side."""
    parser = argparse.ArgumentParser(prog="python -m nightly.upgrades", description=__doc__)
    parser.add_argument("pairs", nargs="*", metavar="FROM:TO", help="only these")
    parser.add_argument("--side-by-side", type=int, default=2, help="how many at the same time (default 2)")
    parser.add_argument("--trials", type=int, default=1, help="how often each is drilled (default 1)")
    parser.add_argument("--docs", action="store_true", help="keep what was found, for docs/upgrade.md")
    options = parser.parse_args()
    chosen: Sequence[tuple[str, str]] = [(pair.partition(":")[0], pair.partition(":")[2]) for pair in options.pairs]
    pairs, records = chosen or list(permutations(releases.releases(), 2)), []
    with ThreadPoolExecutor(options.side_by_side) as pool:
        drills = [pool.submit(drill, *pair, trial) for trial in range(1, options.trials + 1) for pair in pairs]
        for each in as_completed(drills):
            records.append(each.result())
            if options.docs:  # at once: a run of hours may be cut off
                keep(records[-1:])
    return 1 if any(each.verdict == Decision.UNKNOWN for each in records) else 0


if __name__ == "__main__":
    sys.exit(main())
