"""The nightly variants of examples/shop."""

import pytest

from nightly.shop.__main__ import cases
from swarmdrill.drill.request.drill_file import read_drill
from swarmdrill.judge.reasons import Cause


@pytest.mark.parametrize("case", cases().values(), ids=cases())
def test_each_mistake_still_applies_to_the_shop(tmp_path, case):
    assert read_drill(case.write(tmp_path / "case")).drill.name == "shop"
    assert {*case.expect, *case.also} <= {*Cause}
