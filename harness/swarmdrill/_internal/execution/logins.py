"""Log the client machine in to the user's registries. A deployment then passes the credentials to the swarm."""

import shlex
from collections.abc import Mapping

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import run_shell_line
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.images import is_lab_registry

LOGIN_SECONDS = 60


def require_passwords(drill: LoadedDrill, environment: Mapping[str, str]) -> None:
    for number, login in enumerate(drill.spec.logins):
        if not environment.get(login.password_env):
            what = message("the password variable {name} is not set", name=login.password_env)
            raise drill.file.error_at(("logins", number, "password_env"), what)


def log_in(drill: LoadedDrill, roles: MachineRoles, environment: Mapping[str, str]) -> None:
    """Run `docker login` on the client, keeping the password out of command lines and reports. Raises UsageProblem."""
    require_passwords(drill, environment)
    variables = {"DOCKER_HOST": f"ssh://{roles.cluster.managers[0].name}"}
    for number, login in enumerate(drill.spec.logins):
        # An isolated lab gets its images from the host, and needs no outside credentials.
        if drill.spec.lab.is_isolated and not is_lab_registry(login.registry):
            continue
        with trace.phase("log in to {registry}", registry=login.registry):
            line = shlex.join(["docker", "login", f"--username={login.username}", "--password-stdin", login.registry])
            password = environment[login.password_env]
            result = run_shell_line(roles.client, line, variables, timeout=LOGIN_SECONDS, stdin=password)
            if result.exit_code != 0:
                why = result.interruption or result.masked_output.strip()
                what = message("login to {registry} failed: {why}", registry=login.registry, why=why)
                raise drill.file.error_at(("logins", number), what)
