"""Each faulty variant of examples/shop that the nightly run uses is still a valid drill."""

import pytest

from nightly.shop.cases import cases
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.request.drill_file import read_drill


@pytest.mark.parametrize("case", cases().values(), ids=cases())
def test_each_mistake_still_applies_to_the_shop(tmp_path, case):
    """`case.write` copies the shop with one mistake planted. `expect` and `also` name the causes that it leads to."""
    assert read_drill(case.write(tmp_path / "case")).spec.name == "shop"
    assert {*case.expect, *case.also} <= {*Cause}
