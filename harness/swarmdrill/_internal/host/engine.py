"""Query a host's Docker Engine without changing it."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import services, tools
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.host.services import ServiceAnswer
from swarmdrill._internal.host.tools import ToolStatus

MINIMUM_VERSION = (20, 10)


def query_engine(host: Host) -> ServiceAnswer:
    """Return the engine's version, or the client's error."""
    program = tools.find_program(host.client)
    if program is None:
        return ServiceAnswer(error=message("the docker client is missing"))
    # Not `docker info`, which collects far more than whether an engine answers.
    _, *arguments = host.docker_command("version", "--format", "{{.Server.Version}}")
    return services.query_service([program, *arguments], tools.extract_version, run=host.run)


def list_running_containers(host: Host) -> tuple[str, ...]:
    """Return the names of all running containers, whoever owns them. Raises ClientFailed."""
    return tuple(host.docker("ps", "--format", "{{.Names}}").split())


def check_engine_version(host: Host) -> ToolStatus:
    answer = query_engine(host)
    if answer.error:
        return ToolStatus(problem=answer.error)
    if tools.parse_version(answer.version) < MINIMUM_VERSION:
        version, needed = answer.version, tools.format_version(MINIMUM_VERSION)
        problem = message(
            "the engine is version {version}, but {needed} or later is needed", version=version, needed=needed
        )
        return ToolStatus(version, problem)
    return ToolStatus(answer.version)
