"""API compatibility between Docker clients and engines."""

from itertools import product

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.host import client
from swarmdrill._internal.host.api_versions import require_compatible_api


@pytest.fixture(autouse=True)
def _clients_are_named_by_their_version(monkeypatch):
    """Treat a client's path as its version, so that tests can pass a version in place of a path."""
    monkeypatch.delenv("DOCKER_API_VERSION", raising=False)
    monkeypatch.setattr(client, "probe_client", lambda program: client.DockerClient(program, program))


@pytest.mark.parametrize(
    ("client_version", "engine_version", "api_limits_in_error"),
    [
        pytest.param("20.10.24", "29.1.3", "<=1.41.*>=1.44", id="old client"),
        pytest.param("29.0.0", "20.10.5", ">=1.44.*<=1.41", id="old engine"),
        pytest.param("29.2.1", "24.0.9", "<=1.43", id="newest incompatible pair"),
    ],
)
def test_disjoint_ranges_are_refused_unless_the_api_is_pinned(
    client_version, engine_version, api_limits_in_error, monkeypatch
):
    with pytest.raises(UsageProblem, match=api_limits_in_error):
        require_compatible_api(client_version, engine_version)
    monkeypatch.setenv("DOCKER_API_VERSION", "1.44")
    require_compatible_api(client_version, engine_version)


def test_only_29_0_to_29_2_are_incompatible_with_old_versions():
    """These releases need API 1.44, which came with 25.0. Unknown versions and those before 20.10 are not checked."""
    versions = ("", "19.03.15", "24.0.9", "25.0.0", "28.5.2", "29.2.1", "29.3.0", "30.0.0")
    refused = set()
    for client_version, engine_version in product(versions, repeat=2):
        try:
            require_compatible_api(client_version, engine_version)
        except UsageProblem:
            refused.add((client_version, engine_version))
    assert refused == {("24.0.9", "29.2.1"), ("29.2.1", "24.0.9")}
