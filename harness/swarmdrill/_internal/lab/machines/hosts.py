"""Select the host for a lab. A `Host` is this computer together with the address of one Docker Engine.

Each engine is recorded before anything is created on it, so that its labs and the leftovers of a dead run can be found.
"""

from collections.abc import Sequence

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host import engine
from swarmdrill._internal.host.host import AUTO, Host, this_host
from swarmdrill._internal.lab.machines.lab import Lab

USED_HOSTS_FILE = "docker-hosts"  # in the state directory; one engine address per line


def selected_host(settings: Settings) -> Host:
    return this_host(settings.docker_host)


def require_selected_host(settings: Settings) -> Host:
    """Return the selected host. Raises LabBroken if it was named explicitly and its engine does not respond."""
    host = selected_host(settings)
    if settings.docker_host == AUTO:
        return host  # if the default engine is down, no lab can be running on it
    if error := engine.query_engine(host).error:
        problem = message(
            "the engine at {engine} does not answer, so its resources cannot be listed: {error}",
            engine=host.engine,
            error=error,
        )
        raise LabBroken(problem)
    return host


def host_without_engine() -> Host:
    """Return this host without an engine, so that client-only commands cannot reach the user's production context."""
    return this_host("unix:///dev/null")


def host_of_lab(lab: Lab) -> Host:
    """Return the host that the lab was created on. Raises UsageProblem if its plan is missing or invalid."""
    return this_host(lab.plan().docker_host or AUTO)


def known_hosts(host: Host) -> Sequence[Host]:
    """Return `host`, followed by the other hosts that this state directory has used."""
    return (host, *(other for other in used_hosts() if other.engine != host.engine))


def used_hosts() -> Sequence[Host]:
    return tuple(map(this_host, _read_used_engines()))


def candidate_hosts(lab: Lab) -> Sequence[Host]:
    """Return the lab's host, or all known hosts if the lab was interrupted before it had a plan."""
    try:
        return (host_of_lab(lab),)
    except UsageProblem:
        return known_hosts(this_host())


def record_host(host: Host) -> None:
    """Record the host's engine. Call this before creating anything on it."""
    if host.engine not in _read_used_engines():
        locations.state_directory().mkdir(parents=True, exist_ok=True)
        with (locations.state_directory() / USED_HOSTS_FILE).open("a", encoding="utf-8") as file:
            file.write(f"{host.engine}\n")


def forget_hosts() -> None:
    (locations.state_directory() / USED_HOSTS_FILE).unlink(missing_ok=True)


def _read_used_engines() -> tuple[str, ...]:
    file = locations.state_directory() / USED_HOSTS_FILE
    try:
        return tuple(dict.fromkeys(file.read_text(encoding="utf-8").splitlines()))
    except FileNotFoundError:
        return ()
