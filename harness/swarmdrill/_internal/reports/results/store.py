"""Load stored runs from directories, and build the claims matrix: the results for each tested statement about Swarm."""

from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.settings import PROCEDURES
from swarmdrill._internal.reports.results import ledger, source_digests
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.results.matrix import Matrix, build_matrix
from swarmdrill._internal.reports.results.records import read_run
from swarmdrill._internal.reports.results.run_files import list_run_files

DOCS = locations.manual_directory()
# Only a checkout has these runs. Local ones are in the reports directory instead.
COMMITTED_RUNS = (locations.CHECKOUT or locations.PACKAGE_DIRECTORY) / "tools" / "runs"


def load_matrix(directories: Iterable[Path], procedure: str = PROCEDURES[0]) -> Matrix:
    """Build the claims matrix of a procedure from the runs in `directories`. Raises UsageProblem for a bad file."""
    return build_matrix(all_claims().values(), load_ledger(directories), procedure)


def load_ledger(directories: Iterable[Path]) -> tuple[ledger.LedgerEntry, ...]:
    """Load the runs, oldest first, and mark each result as current or outdated. Raises UsageProblem for a bad file."""
    run_dirs = list(directories)
    runs_by_path = {path: read_run(path) for directory in run_dirs for path in list_run_files(directory)}
    # A result is current while its scenario keeps its revision number or source digest. The sources of users' own
    # scenarios, which only local runs have, are not available, so their newest run counts as current.
    local_runs = [each for path, each in runs_by_path.items() if path.parent != COMMITTED_RUNS]
    digests = {**ledger.newest_digests(local_runs), **source_digests.current_digests()}
    revisions = {**ledger.newest_revisions(local_runs), **source_digests.builtin_revisions()}
    digests_by_commit: dict[str, dict[str, str]] = {}  # for the earliest runs, which stored only their commit
    for directory in run_dirs:
        digests_by_commit |= ledger.read_commit_digests(directory)
    claim_texts = {id_: claim.text for id_, claim in all_claims().items()}
    current_sources = ledger.CurrentSources(digests, digests_by_commit, claim_texts, revisions)
    return ledger.classify_runs(runs_by_path.values(), current_sources)
