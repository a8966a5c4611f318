"""The judge of users' procedures on real labs: good ones pass, and each small mistake is called by its name.

The cases are those of `python -m nightly.sabotage`. A change has to pass a dozen (`make judge`); the others are of the
night.
"""

import pytest

from nightly.sabotage.__main__ import drill
from nightly.sabotage.cases import Case, cases
from product.checkout import PROVIDER
from swarmdrill.machines.capabilities import OWN_CLOCK, SNAPSHOTS

# Three good ones, and nine mistakes. All are among the quickest: none waits for what never comes. None restores hot
# copies of several managers: what comes of those is chance, from a swarm that is back to one that nobody leads.
# Each line is the share of one worker, and takes about as long as the others. More workers are slower: their probes
# take the processors.
CHOSEN = (
    *("document-adds-a-variable", "tar-copies-again-while-it-runs", "api-export-secrets-removed"),
    *("document-into-what-is-there", "tar-cut-off", "files"),
    *("tar-all-managers-lost", "document-leaves-a-network", "export-with-an-old-secret"),
    *("tar-leaves-its-lock", "document-killed-while-it-starts", "service-waits-for-an-answer"),
)
ON_MACHINES = [case for case in cases() if {SNAPSHOTS, OWN_CLOCK} & set(case.needs)]
OTHERS = [case for case in cases() if case not in ON_MACHINES and case.name not in CHOSEN]
on_containers = pytest.mark.skipif(PROVIDER != "docker", reason="so many drills take days on virtual machines")


def is_judged_rightly(case: Case) -> None:
    if why := case.lacking():
        pytest.skip(why)
    judged = drill(case)
    if judged.failed_by_docker:
        pytest.skip(judged.problem)
    assert not judged.problem


@on_containers
@pytest.mark.parametrize("case", [*cases(CHOSEN)], ids=lambda case: case.name)
def test_chosen(case: Case) -> None:
    is_judged_rightly(case)


@on_containers
@pytest.mark.nightly
@pytest.mark.parametrize("case", OTHERS, ids=lambda case: case.name)
def test_it_says_what_is_wrong_and_nothing_else(case: Case) -> None:
    is_judged_rightly(case)


@pytest.mark.nightly
@pytest.mark.parametrize("case", ON_MACHINES, ids=lambda case: case.name)
def test_on_virtual_machines(case: Case) -> None:
    is_judged_rightly(case)
