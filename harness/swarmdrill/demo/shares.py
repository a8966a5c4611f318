"""How often an expectation came about in the project's stored runs, where that varies. It comes with the package."""

import json
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from swarmdrill.base.events import Outcome
from swarmdrill.base.settings import PROCEDURES
from swarmdrill.base.wording import current_wording

if TYPE_CHECKING:
    from collections.abc import Iterable

    from swarmdrill.results.records import ScenarioRecord

# Written by `swarmdrill claims --docs`.
KNOWN = Path(__file__).with_name("shares.json")


def share_of(scenario: str, expected: str) -> list[int] | None:
    """In how many runs of a scenario, by its name, it came about, and of how many; None where it did not vary."""
    return _known().get(scenario, {}).get(current_wording(expected))


def as_json(records: "Iterable[ScenarioRecord]") -> str:
    """What `KNOWN` has to say of these records. A run counts once, and only with the document's procedure."""
    found: dict[tuple[str, str], list[bool]] = defaultdict(list)
    for record in records:
        decided = [each for each in record.verdicts if each.outcome in (Outcome.HELD, Outcome.REFUTED)]
        refuted = {current_wording(each.expected) for each in decided if each.outcome is Outcome.REFUTED}
        if record.procedure in ("", PROCEDURES[0]):
            for expected in {current_wording(each.expected) for each in decided}:
                found[record.name, expected].append(expected not in refuted)
    shares: dict[str, dict[str, list[int]]] = defaultdict(dict)
    for (name, expected), came in sorted(found.items()):
        if any(came) and not all(came):
            shares[name][expected] = [sum(came), len(came)]
    lines = [f" {json.dumps(name)}: {json.dumps(each)}" for name, each in shares.items()]
    return "{\n" + ",\n".join(lines) + "\n}\n"


@cache
def _known() -> dict[str, dict[str, list[int]]]:
    return dict(json.loads(KNOWN.read_bytes()))
