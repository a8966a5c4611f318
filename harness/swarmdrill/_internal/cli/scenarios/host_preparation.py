"""Prepare remote hosts and their workers' options for a drill, and tell pytest-xdist how to reach them."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.scenarios import arguments
from swarmdrill._internal.lab.remote import package, provisioning, shell
from swarmdrill._internal.lab.remote.inventory import RemoteHost
from swarmdrill._internal.lab.swarm.parallel import run_in_parallel
from swarmdrill._internal.reports.results.run_plan import read_profile

# Settings that refer to this host or its files, and so are not sent.
_LOCAL_ONLY_SETTINGS = ("reports_dir", "state_dir", "docker_host", "profile")
_UNSUPPORTED_SETTINGS = ("claims", "reuse", "pause", "daemon_json")


@dataclass(frozen=True)
class WorkerOptions:
    settings: Mapping[str, str]  # the non-default settings as command-line text, by name
    user_argv: tuple[str, ...]  # the user's own pytest arguments
    selection: Mapping[str, str]  # the pytest options that select scenarios, as for `arguments.pytest_arguments`

    def to_plain_data(self) -> dict[str, Any]:
        return {
            "settings": dict(self.settings),
            "given": list(self.user_argv),
            "wanted": dict(self.selection),
            "language": current_language(),
        }


def build_worker_options(
    settings: Settings, user_argv: Sequence[str], selection: Mapping[str, str], paths: Sequence[Path]
) -> WorkerOptions:
    """Build the workers' options. Raises UsageProblem if they depend on something that only this host has."""
    if paths:
        error = message("{path} is not on the remote hosts, which run only built-in scenarios", path=paths[0])
        raise UsageProblem(error)
    non_default = {option.name: text for option, text in arguments.non_default_settings(settings).items()}
    unsupported = [settings.origin[name] for name in _UNSUPPORTED_SETTINGS if name in non_default]
    unsupported += [argument for argument in user_argv if argument.startswith(("-n", "--numprocesses", "--alluredir"))]
    if unsupported:
        raise UsageProblem(message("{option} cannot be used with remote hosts", option=unsupported[0]))
    if settings.profile and selection:
        text = message("--scenario cannot be combined with --profile on remote hosts: list the scenario in the profile")
        raise UsageProblem(text)
    if settings.profile:
        # The hosts lack the profile file, so select its scenarios by id. This host checks that enough trials ran.
        origin = settings.origin["profile"]  # the flag, variable or ini key that set it, for error messages
        scenario_ids = read_profile(settings.profile).scenarios
        selection = {f"--swarmdrill-scenario={each}": f"swarmdrill_scenario={origin}" for each in scenario_ids}
    remote_settings = {name: text for name, text in non_default.items() if name not in _LOCAL_ONLY_SETTINGS}
    return WorkerOptions(remote_settings, tuple(user_argv), selection)


def reject_fixture_overrides(pytest_argv: Sequence[str]) -> None:
    """Raise UsageProblem if the project overrides the procedure or stack fixture, which remote hosts cannot load."""
    for argument in pytest_argv:
        name, _, file = argument.partition("=")
        if name == "swarmdrill_conftest":  # `arguments` passes this ini key only if conftest.py has such overrides
            error = message("{path} defines a procedure or a stack, which remote hosts cannot use", path=file)
            raise UsageProblem(error)


@dataclass(frozen=True)
class ReadyHost:
    """A remote host that is ready to run `lab_capacity` labs at once, with swarmdrill in `directory`."""

    host: RemoteHost
    directory: str
    lab_capacity: int
    host_facts: Mapping[str, Any] = field(repr=False)  # the host's description of itself, from its readiness check


def gateway_options(hosts: Sequence[ReadyHost]) -> Iterator[str]:
    """Yield the pytest-xdist options that connect to the hosts and start workers there."""
    for each in hosts:
        ssh = " ".join(shell.ssh_arguments(each.host))  # `--px` defines a proxy gateway; `--tx` starts workers via it
        python = f"{each.directory}/{provisioning.PYTHON}"
        yield f"--px=ssh={ssh}//id={each.host.name}//execmodel=thread//chdir={each.directory}//python={python}"
        yield f"--tx={each.lab_capacity}*popen//via={each.host.name}"
    # Apply xdist's limit for local workers, four restarts each. It has none for remote ones, which may keep failing.
    yield f"--max-worker-restart={4 * sum(each.lab_capacity for each in hosts)}"


def prepare_hosts(hosts: Sequence[RemoteHost], options: WorkerOptions) -> list[ReadyHost]:
    """Check each host, remove its dead runs and build its images. Raises UsageProblem or LabBroken."""
    with trace.phase("prepare {hosts:,}", hosts=[host.name for host in hosts]):
        return list(provisioning.run_on_hosts(hosts, partial(_prepare_host, options)).values())


def find_lost_hosts(hosts: Sequence[RemoteHost]) -> dict[str, str]:
    """Return the error of each host that no longer answers, by name. Raises LabBroken if none answers."""
    futures = run_in_parallel(lambda host: shell.run(host, "true"), hosts)
    errors = {name: error for name, each in futures.items() if (error := each.exception())}
    if len(errors) == len(hosts):
        raise next(iter(errors.values()))
    return {name: str(error) for name, error in errors.items()}


def _prepare_host(options: WorkerOptions, host: RemoteHost) -> ReadyHost:
    # Expect three lines: an empty one (so the login itself printed nothing), the directory and the package's digest.
    login = shell.run(host, f"echo && {shell.cd_command(host)} && pwd -P && {provisioning.DIGEST_COMMAND}")
    lines = login.stdout.splitlines()
    if len(lines) != 3 or lines[0] != "" or lines[-1] != package.digest():
        shell.require_quiet_login(host)  # raises a more precise error if the login printed something
        error = message(
            "host {host} does not have this version of swarmdrill: run `swarmdrill hosts setup`", host=host.name
        )
        raise UsageProblem(error)
    _, directory, _ = lines
    lab_limit = [f"--clusters={host.clusters}"] if host.clusters else []
    output = provisioning.run_readiness_check(host, options.settings, *lab_limit)
    readiness = json.loads(output.splitlines()[-1])  # printed by `pytestplugin.xdist.ready`
    return ReadyHost(host, directory, lab_capacity=readiness["clusters"], host_facts=readiness["place"])
