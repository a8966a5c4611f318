"""The judge of users' procedures on real labs: good ones pass, and each small mistake is called by its name.

The cases are those of `python -m nightly.sabotage`. A change has to pass a few; the others are of the night.
"""

import pytest

from nightly.sabotage.__main__ import drill
from nightly.sabotage.cases import Case, cases
from product.checkout import PROVIDER

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="its stacks publish ports of machines that are containers")
# One that is good, and one that restores too deep: the old state stays, and nothing fails.
CHOSEN = ("tar", "document-into-what-is-there")


@pytest.mark.parametrize(
    "case",
    [pytest.param(case, id=case.name, marks=() if case.name in CHOSEN else pytest.mark.nightly) for case in cases([])],
)
def test_it_says_what_is_wrong_and_nothing_else(case: Case) -> None:
    if why := case.lacking():
        pytest.skip(why)
    assert not drill(case).problem
