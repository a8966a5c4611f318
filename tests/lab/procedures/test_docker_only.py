"""An ordinary user gets from a clone to a certificate on a machine that has only Docker, git and make."""

import pytest

from nightly.docker_only.machine import run_steps, start_machine
from product.checkout import PROVIDER

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="the image runs container nodes")]


def test_container_route_works_from_a_clean_clone():
    with start_machine() as machine:
        assert run_steps(machine)
