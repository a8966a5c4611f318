"""The GitHub action certifies the example shop with the images and variables of the CI job that calls it.

`run_case` returns the ways in which a case's result is not the expected one.
"""

import pytest

from nightly.ci_job.cases import CASES, run_case, run_earlier_steps
from product.checkout import PROVIDER

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="the action runs container nodes")]


def test_the_action_gives_each_job_its_verdict(tmp_path):
    with run_earlier_steps(tmp_path) as job:
        assert {name: run_case(name, job) for name in CASES} == {name: [] for name in CASES}
