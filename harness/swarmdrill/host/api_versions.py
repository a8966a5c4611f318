"""Check that a Docker client and an engine have an API version in common."""

from collections.abc import Mapping

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import variables
from swarmdrill.host import client
from swarmdrill.host.tools import Version, as_numbers, dotted

# API limits of clients and engines, from each release on (moby: client/client.go, daemon/config/config.go).
# Only changes that can separate two supported releases are listed.
_MINIMUM: Mapping[Version, Version] = {(20, 10): (1, 24), (29,): (1, 44), (29, 3): (1, 40)}
_MAXIMUM: Mapping[Version, Version] = {(20, 10): (1, 41), (23,): (1, 42), (24,): (1, 43), (25,): (1, 44)}


def require_compatible(program: str, engine: str) -> None:
    """Raise UsageProblem if the client at `program` cannot talk to that version of Docker."""
    # The variable turns negotiation off.
    if variables().get("DOCKER_API_VERSION") or as_numbers(engine) < client.MINIMUM:
        return
    lowest, highest = _range(engine)
    if lowest <= min(_MAXIMUM.values()) and highest >= max(_MINIMUM.values()):
        return  # every client fits, so none has to be run
    found = client.asked(program)
    if as_numbers(found.version) < client.MINIMUM:
        return  # `doctor` reports a client that is missing or too old
    clients_lowest, clients_highest = _range(found.version)
    if clients_lowest > highest:
        client_api, engine_api = f">={dotted(clients_lowest)}", f"<={dotted(highest)}"
    elif clients_highest < lowest:
        client_api, engine_api = f"<={dotted(clients_highest)}", f">={dotted(lowest)}"
    else:
        return
    raise UsageProblem(
        said(
            "The Docker client {client} ({path}) supports API {client_api}, but Docker {engine} supports API "
            "{engine_api}. Install a client from 25 to 28, or 29.3 or later, and point the symbolic link {link} to it.",
            client=found.version,
            path=found.path,
            client_api=client_api,
            engine=engine,
            engine_api=engine_api,
            link=client.link(),
        )
    )


def _range(version: str) -> tuple[Version, Version]:
    lowest, highest = (
        table[max(each for each in table if each <= as_numbers(version))] for table in (_MINIMUM, _MAXIMUM)
    )
    return lowest, highest
