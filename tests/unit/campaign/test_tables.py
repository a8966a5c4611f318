"""`shortfall` lists the scenarios that have fewer stored trials (runs of one scenario) than a campaign requires.

`Column(provider, engine, trials)` is a requirement. With `alone`, trials of parallel runs do not count. `only`
limits it to the named scenarios or cases. `shortfall` takes stored runs, scenario ids and requirements, and returns a
Markdown table with "STORED of REQUIRED" in each cell.
"""

from campaign.profile import Column
from campaign.tables import shortfall
from fakes.stored_runs import make_run, record
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry

RUN = make_run(record(name="x[a]"), record(name="x[a]", status="broken"), record(name="x[a]"), parallel=4)
# Three trials of case `a` of scenario `x`. Only the first counts: the second broke, and the third is outdated.
# `TODAY` means that a trial ran the scenario's current code.
STORED = [LedgerEntry(RUN, (EvidenceStatus.TODAY, EvidenceStatus.TODAY, EvidenceStatus.OUTDATED))]


def test_largest_requirement_applies_and_broken_or_outdated_trials_do_not_count() -> None:
    columns = [
        Column("docker", "26.1.5", trials=10),
        Column("docker", "26.1.5", trials=3),
        Column("docker", "26.1.5", trials=5, alone=True),
    ]
    # The first two requirements share a cell. The last cell is for `alone`:
    # the stored run was parallel, so none of its trials count there.
    assert shortfall(STORED, ["x"], columns).endswith("| `x[a]` | 1 of 10 | 0 of 5 |")


def test_scenario_without_trials_is_listed_as_missing() -> None:
    text = shortfall(STORED, ["x", "y"], [Column("docker", "26.1.5", trials=2, only=("x[b]", "y"))])
    assert text.endswith("|---|\n| `x[b]` | 0 of 2 |\n| `y` | 0 of 2 |")


def test_enough_trials_need_no_table() -> None:
    assert shortfall(STORED, ["x"], [Column("docker", "26.1.5", trials=1)]).startswith("Each scenario has")
