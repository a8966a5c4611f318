"""All trials of one scenario as one case: how they ended, what they saw, and what they say of each claim together."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property
from statistics import median

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import Message, recalled, said
from swarmdrill.base.statistics import Distribution, Trial, distribution
from swarmdrill.base.text import oneline
from swarmdrill.results.claims import outcome_word
from swarmdrill.results.precedence import verdict_on, worst
from swarmdrill.results.records import ScenarioRecord, ScenarioStatus, Timing, Verdict

STATUS_WORDS: dict[ScenarioStatus, Message] = {
    "passed": said("passed"),
    "failed": said("failed"),
    "broken": said("broken"),
    "skipped": said("skipped"),
}


@dataclass(frozen=True)
class ScenarioTrials:
    """A scenario and its records, one for each trial; at least one."""

    records: tuple[ScenarioRecord, ...]

    @property
    def name(self) -> str:
        return self.records[0].name

    @property
    def title(self) -> str:
        return self.records[0].title

    @property
    def repeated(self) -> bool:
        """Whether the scenario ran as trials."""
        return self.records[0].trial is not None

    @property
    def status(self) -> ScenarioStatus:
        """The worst of all trials."""
        return worst(record.status for record in self.records)

    def left_out(self) -> tuple[str, ...]:
        """Why nothing of it ran, in one line; nothing where something did."""
        reason = self.records[0].reason if self.status == "skipped" else ""
        return (_line(reason),) if reason else ()

    @property
    def mean_seconds(self) -> float:
        """How long a trial took, with set-up and tear-down; those that were skipped do not count where others ran."""
        ran = [record for record in self.records if record.status != "skipped"] or self.records
        return sum(record.lasted for record in ran) / len(ran)

    @cached_property
    def seen(self) -> Distribution:
        """What the trials saw that said it. One that broke before its end says nothing."""
        return distribution(self.name, self._trials)

    @property
    def _trials(self) -> list[Trial]:
        said = [each for each in self.records if each.status != "broken" or each.came_to_its_end]
        return [each.trial_outcome for each in said if each.trial_outcome]

    def trials_text(self) -> str:
        """`20 trials, 61.2 s each`, and how many ended how where not all passed."""
        number = len(self.records)
        text = (
            said("{number} trials, {seconds:.1f} s each", number=number, seconds=self.mean_seconds)
            if number > 1
            else said("1 trial, {seconds:.1f} s", seconds=self.mean_seconds)
        )
        if all(record.status == "passed" for record in self.records):
            return localized(text)
        return localized(said("{what}: {why}", what=text, why=counted(self.records)))

    def outcomes(self) -> list[str]:
        """What was seen: in one run with its factors, in trials as shares with their intervals."""
        if not self.seen.trials:
            return []
        if self.repeated:
            return [_line(self.seen.line())]
        (trial,) = self._trials
        factors = [
            said("{name}: {value}", name=recalled(name), value=recalled(value)) for name, value in trial.factors.items()
        ]
        saw = said("outcome: {outcome}", outcome=recalled(trial.outcome))
        return [_line(said("{trial} ({factors:;})", trial=saw, factors=factors) if factors else saw)]

    def table(self) -> list[str]:
        """What distinguishes the outcomes of the trials, if they differ."""
        return self.seen.table()

    def times(self) -> list[str]:
        """How long what was timed took: of one run part by part, of trials the median and the range."""
        timed = [timing for record in self.records for timing in record.times]
        if not self.repeated:
            return [_parts(timing) for timing in timed]
        return [
            _spread(title, [timing.seconds for timing in timed if timing.title == title])
            for title in dict.fromkeys(timing.title for timing in timed)
        ]

    def verdicts(self) -> list[str]:
        """A line for each claim: as the scenario said it in one run, counted over the trials of several."""
        if not self.repeated:
            return [_told(verdict) for record in self.records for verdict in record.verdicts]
        claims = dict.fromkeys(verdict.claim for record in self.records for verdict in record.verdicts)
        return [_line(_together(claim, self.records)) for claim in claims]


def cases(records: Sequence[ScenarioRecord]) -> list[ScenarioTrials]:
    """One case for each scenario, in the order in which their first trials ended."""
    found: dict[tuple[str, bool], list[ScenarioRecord]] = {}
    for record in records:
        found.setdefault((record.name, record.trial is None), []).append(record)
    return [ScenarioTrials(tuple(sorted(each, key=lambda record: record.trial or 0))) for each in found.values()]


def counted(records: Sequence[ScenarioRecord]) -> Message:
    """How many ended in which way: "2 passed, 1 broken"."""
    counts = Counter(record.status for record in records)
    each = [
        said("{number} {status}", number=counts[status], status=word)
        for status, word in STATUS_WORDS.items()
        if counts[status]
    ]
    return said("{each:,}", each=each)


def recalled_title(title: str, name: str) -> Message:
    """The title of the scenario of that name, to be translated also where it was stored as text, with its case."""
    case = name.partition("[")[2].removesuffix("]")
    if isinstance(title, Message) or not title.endswith(f": {case}"):
        return recalled(title or name)
    return said("{title}: {case}", title=recalled(title.removesuffix(f": {case}")), case=case)


def _line(text: str) -> str:
    return oneline(localized(text))


def _parts(timing: Timing) -> str:
    """`recovery after the restore: 61.2 s (stop 2.5 s, ..., served 0.8 s)`."""
    parts = [said("{what} {seconds:.1f} s", what=what, seconds=seconds) for what, seconds in timing.parts.items()]
    return _line(said("{title}: {seconds:.1f} s ({parts:,})", title=timing.title, seconds=timing.seconds, parts=parts))


def _spread(title: str, seconds: Sequence[float]) -> str:
    """`recovery after the restore: median 58.3 s, 41.0 to 66.9 s in 6`."""
    return _line(
        said(
            "{title}: median {median:.1f} s, {min:.1f} to {max:.1f} s (n={number})",
            title=title,
            median=median(seconds),
            min=min(seconds),
            max=max(seconds),
            number=len(seconds),
        )
    )


def _told(verdict: Verdict) -> str:
    return _line(
        said(
            "{claim} {word}: {observed}",
            claim=verdict.claim,
            word=outcome_word(verdict.claim, verdict.outcome),
            observed=verdict.observed,
        )
    )


def _together(claim: str, records: Sequence[ScenarioRecord]) -> str:
    """`D6 varies: held 13 of 20, refuted 7 of 20`, or `D6 held in 20 of 20: ...` with what the last one observed."""
    spoke = [(outcome, each) for each in records if (outcome := verdict_on(claim, each)) is not None]
    if not spoke:
        return said("{claim} unknown: the lab broke in every trial that checked it", claim=claim)
    counts = Counter(outcome for outcome, _ in spoke)
    if len(counts) == 1:
        outcome, last = spoke[-1]
        seen = next((each.observed for each in last.verdicts if (each.claim, each.outcome) == (claim, outcome)), "")
        why = seen or said("the scenario did not finish: {reason}", reason=last.reason)
        return _line(
            said(
                "{claim} {outcome_word} in {spoke} of {spoke}: {why}",
                claim=claim,
                outcome_word=outcome_word(claim, outcome),
                spoke=len(spoke),
                why=why,
            )
        )
    shares = (
        said(
            "{outcome_word} {number} of {spoke}",
            outcome_word=outcome_word(claim, outcome),
            number=number,
            spoke=len(spoke),
        )
        for outcome, number in counts.most_common()
    )
    return said("{claim} varies: {shares:,}", claim=claim, shares=shares)
