"""Represent a host that runs labs: its Docker client, its engine, and how programs are started on it.

All code that acts on a computer takes a `Host`, so no module silently assumes the local one. DOCKER_HOST and the Docker
context are resolved once, when the host is created, and every client call then names the engine explicitly.
"""

from dataclasses import dataclass

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.programs import CALL_TIMEOUT_SECONDS, Runner
from swarmdrill._internal.host import address, client

AUTO = "auto"  # the default of `--docker-host`


@dataclass(frozen=True)
class Host:
    """A computer on which this process runs Docker and other programs."""

    name: str  # appears in messages
    client: str  # the path of the Docker client
    engine: str  # an address such as `unix:///var/run/docker.sock`
    run: Runner = programs.run  # starts a program on the host

    def docker_command(self, *arguments: str) -> list[str]:
        """Return the command line that runs the Docker client against this host's engine."""
        return [self.client, "--host", self.engine, *arguments]

    def docker(self, *arguments: str, timeout: float = CALL_TIMEOUT_SECONDS) -> str:
        """Run the Docker client and return its stripped output. `timeout` is in seconds. Raises ClientFailed."""
        return self.call(*self.docker_command(*arguments), timeout=timeout)

    def call(self, *command: str, timeout: float = CALL_TIMEOUT_SECONDS) -> str:
        """Run a program and return its stripped output. `timeout` is in seconds. Raises ClientFailed."""
        return programs.check_output(*command, timeout=timeout, runner=self.run)

    def environment(self) -> dict[str, str]:
        """Return the environment for a program such as Vagrant, which reads PATH and DOCKER_HOST."""
        return client.docker_environment(self.engine)

    @property
    def uses_default_socket(self) -> bool:
        return self.engine == address.DEFAULT_SOCKET


def this_host(engine: str = AUTO) -> Host:
    """Return the local host with the engine at that address; `auto` means the Docker client's default."""
    program = client.client_path()
    return Host("this host", program, address.resolve_engine_address(program) if engine == AUTO else engine)
