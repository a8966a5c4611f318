"""Random upgrades, seed after seed, each in a process and a lab of its own; the first no-go is shrunk."""

import argparse
import sys
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill.base import programs
from swarmdrill.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import of_error, said
from swarmdrill.base.settings import Settings
from swarmdrill.cli import batches
from swarmdrill.upgrade.moves import Moves, Roster, written
from swarmdrill.upgrade.outcome import STORED, Decision, UpgradeOutcome
from swarmdrill.upgrade.report import page

STATUSES = {
    Decision.GO: ExitStatus.GOOD,
    Decision.NO_GO: ExitStatus.FAILED,
    Decision.UNKNOWN: ExitStatus.LAB_BROKE,
}
# On emulated machines and in full, one takes hours.
TRIAL_SECONDS = 12 * 3600
_SET_HERE = ("--order", "--seed", "--trials", "--reports-dir")


def run(words: Sequence[str], roster: Roster, seeds: range, settings: Settings) -> ExitStatus:
    """Drill the command of these `words` with each seed. Every drill has its reports below those of the settings."""
    parser = argparse.ArgumentParser(allow_abbrev=False, add_help=False)
    for option in _SET_HERE:
        parser.add_argument(option)
    _, others = parser.parse_known_args(words)
    verdicts = Counter[Decision]()
    for seed in seeds:
        found = _drilled([*others, "--order=random", f"--seed={seed}"], settings.reports_dir / f"seed-{seed}")
        verdicts[found.verdict] += 1
        if found.verdict is Decision.NO_GO:
            again = _Again(others, settings.reports_dir / f"seed-{seed}-shrunk", found.causes)
            shortest = roster.shrunk(roster.read(found.moves), again)
            print(
                localized(
                    said(
                        "the shortest moves that failed so: {command} --moves={moves}",
                        command=batches.shown(others),
                        moves=written(shortest),
                    )
                )
            )
            print(
                localized(
                    said(
                        "  {drills} other plans were drilled, each once; of {undecided} nobody knows",
                        drills=again.drills,
                        undecided=again.undecided,
                    )
                )
            )
            break
    print(
        ", ".join(
            localized(
                said(
                    "{verdict} {number} of {total}",
                    verdict=page.SIGNS[each],
                    number=verdicts[each],
                    total=verdicts.total(),
                )
            )
            for each in Decision
            if verdicts[each]
        )
    )
    return STATUSES[next(each for each in (Decision.NO_GO, Decision.UNKNOWN, Decision.GO) if verdicts[each])]


@dataclass
class _Again:
    """Whether other moves are a no-go for one of the same `causes`; `undecided` counts those whose labs broke."""

    words: Sequence[str]
    reports: Path
    causes: Sequence[str]
    drills: int = field(default=0, init=False)
    undecided: int = field(default=0, init=False)

    def __call__(self, moves: Moves) -> bool:
        self.drills += 1
        try:
            found = _drilled([*self.words, f"--moves={written(moves)}"], self.reports / str(self.drills))
        except (LabBroken, UsageProblem) as problem:  # the no-go that is shrunk stays one
            print(f"{localized(page.SIGNS[Decision.UNKNOWN])} {localized(of_error(problem))}", flush=True)
            self.undecided += 1
            return False
        self.undecided += len(found.steps) < len(moves) and not found.causes
        return bool(set(found.causes) & set(self.causes))


def _drilled(words: Sequence[str], reports: Path) -> UpgradeOutcome:
    """Raises UsageProblem and LabBroken with the last words of a drill that came to no page."""
    command = [sys.executable, "-m", "swarmdrill", *words, f"--reports-dir={reports}"]
    ended = programs.run(command, timeout=TRIAL_SECONDS)
    if ended.status not in STATUSES.values() or not (reports / page.JSON).exists():
        kind = UsageProblem if ended.status == ExitStatus.BAD_REQUEST else LabBroken
        raise kind(said("{command} came to no decision", command=batches.shown(words)), ended.stderr.strip())
    found = STORED.validate_json((reports / page.JSON).read_bytes())
    print(
        f"{localized(page.SIGNS[found.verdict])} {found.moves}: {reports / page.HTML}",
        *found.reasons,
        sep="\n  ",
        flush=True,
    )
    return found
