"""Formatting of the certificate lifetime for `docker swarm update --cert-expiry`."""

from datetime import timedelta

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.members import pki


@pytest.mark.parametrize(("minutes", "expected"), [(59, "59m"), (60, "1h"), (90, "90m"), (60 * 2160, "2160h")])
def test_expiry_is_formatted_in_hours_or_minutes(minutes: int, expected: str) -> None:
    engine = FakeEngine("manager1")
    pki.set_cert_lifetime(machine("manager1", engine), timedelta(minutes=minutes))
    assert engine.shell_commands == [f"swarm update --cert-expiry {expected}"]
