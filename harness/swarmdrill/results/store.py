"""Stored runs: where they are, and what they say together."""

from collections.abc import Iterable
from pathlib import Path

from swarmdrill.base import places
from swarmdrill.base.settings import PROCEDURES
from swarmdrill.results import sources
from swarmdrill.results.claims import all_claims
from swarmdrill.results.ledger import Digests, LedgerEntry, ledger, newest_revisions, newest_sources, sources_of_commits
from swarmdrill.results.matrix import Matrix, build
from swarmdrill.results.records import read

# In a checkout; a wheel brings no documentation, and no stored runs.
DOCS = (places.CHECKOUT or places.PACKAGE) / "docs"
# Runs that are worth keeping are committed here; those of this machine are among its reports.
KEPT = DOCS / "results"


def collect(directories: Iterable[Path], procedure: str = PROCEDURES[0]) -> Matrix:
    """All runs that are stored in the directories, and what those of a procedure say of the claims of the registry.

    Raises UsageProblem for a bad file.
    """
    return build(all_claims().values(), entries(directories), procedure)


def entries(directories: Iterable[Path]) -> tuple[LedgerEntry, ...]:
    """All runs that are stored in the directories, oldest first, with the standing of each record.

    Raises UsageProblem for a bad file.
    """
    kept_in = list(directories)
    stored = {path: read(path) for directory in kept_in for path in sorted(directory.glob("*.json"))}
    # What is committed here was drilled with scenarios of this project; another repository's are not to be found.
    own = [found for path, found in stored.items() if path.parent != KEPT]
    digests = {**newest_sources(own), **sources.todays()}
    revisions = {**newest_revisions(own), **sources.revisions()}
    commits = {commit: found for directory in kept_in for commit, found in sources_of_commits(directory).items()}
    texts = {id_: claim.text for id_, claim in all_claims().items()}
    return ledger(stored.values(), Digests(digests, commits, texts, revisions))
