"""Check that a Docker client and an engine have an API version in common."""

from collections.abc import Mapping

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.host import client
from swarmdrill._internal.host.tools import Version, format_version, parse_version

# The lowest and highest API version of clients and engines, by the Docker release from which it applies (moby:
# client/client.go, daemon/config/config.go). Only changes that can make two supported releases incompatible are listed.
_LOWEST_API: Mapping[Version, Version] = {(20, 10): (1, 24), (29,): (1, 44), (29, 3): (1, 40)}
_HIGHEST_API: Mapping[Version, Version] = {(20, 10): (1, 41), (23,): (1, 42), (24,): (1, 43), (25,): (1, 44)}


def require_compatible_api(client_path: str, engine_version: str) -> None:
    """Raise UsageProblem if the client and an engine of this version have no API version in common."""
    # Skip the check if DOCKER_API_VERSION is set, because that turns version negotiation off.
    if process_environment().get("DOCKER_API_VERSION") or parse_version(engine_version) < client.MINIMUM_VERSION:
        return
    engine_lowest, engine_highest = _api_range(engine_version)
    if engine_lowest <= min(_HIGHEST_API.values()) and engine_highest >= max(_LOWEST_API.values()):
        return  # the engine's range overlaps that of every client, so this one need not be run
    docker_client = client.probe_client(client_path)
    if parse_version(docker_client.version) < client.MINIMUM_VERSION:
        return  # `doctor` reports a client that is missing or too old
    client_lowest, client_highest = _api_range(docker_client.version)
    if client_lowest > engine_highest:
        client_api, engine_api = f">={format_version(client_lowest)}", f"<={format_version(engine_highest)}"
    elif client_highest < engine_lowest:
        client_api, engine_api = f"<={format_version(client_highest)}", f">={format_version(engine_lowest)}"
    else:
        return
    problem = message(
        "The Docker client {client} ({path}) supports API {client_api}, but Docker {engine} supports API "
        "{engine_api}. Install a client from 25 to 28, or 29.3 or later, and point the symbolic link {link} to it.",
        client=docker_client.version,
        path=docker_client.path,
        client_api=client_api,
        engine=engine_version,
        engine_api=engine_api,
        link=client.pin_path(),
    )
    raise UsageProblem(problem)


def _api_range(version: str) -> tuple[Version, Version]:
    """Return the lowest and highest API version of a Docker release, as far as the tables above distinguish them."""
    parsed = parse_version(version)
    lowest_since = max(release for release in _LOWEST_API if release <= parsed)
    highest_since = max(release for release in _HIGHEST_API if release <= parsed)
    return _LOWEST_API[lowest_since], _HIGHEST_API[highest_since]
