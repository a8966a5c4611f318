"""A run says so if its lab ignores a service's resource limits."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.execution.resource_limits import describe_unenforced_limits

NOTE = "app_db: this lab does not enforce memory limits (use a cgroup v2 host or VMs)"


@pytest.mark.parametrize(
    ("resources", "is_supported", "notes"),
    [
        ({"Limits": {"MemoryBytes": 2**24}}, False, [NOTE]),
        ({"Limits": {"MemoryBytes": 2**24}}, True, []),
        ({"Limits": {}, "Reservations": {"MemoryBytes": 2**24}}, False, []),
    ],
)
def test_only_a_limit_that_the_engine_discards_is_named(resources, is_supported, notes):
    service = {"Spec": {"Name": "app_db", "TaskTemplate": {"Resources": resources}}}

    def listed(endpoint, **_):
        document = {"MemoryLimit": is_supported} if endpoint.resource == "/info" else service
        return SimpleNamespace(documents=lambda: [document])

    assert describe_unenforced_limits(SimpleNamespace(engine=SimpleNamespace(listed=listed))) == notes
