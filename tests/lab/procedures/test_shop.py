"""The example shop's backup procedure passes on a lab, and each deliberate mistake in it is reported with its reason.

`drill` runs a case on a lab. Its `problem` says how the result differs from the expected one, and is empty on a match.
"""

import pytest

from nightly.sabotage.running import drill
from nightly.shop.cases import build_images, cases
from product.checkout import PROVIDER

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]


@pytest.mark.parametrize("name", cases())
def test_the_shop_case_gets_its_verdict(name):
    build_images()
    assert not drill(cases()[name]).problem
