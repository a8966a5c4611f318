"""Keep a package, version, suite or download that only production has from being blamed on the procedure."""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.commands.upgrade.job import StopCause, UpgradeStopped
from swarmdrill._internal.commands.upgrade.procedure import apt_mirror
from swarmdrill._internal.execution.background import search_output
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines.build import docker_repository
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed

_EFFECTS_OF_FAILED_INSTALLATION = {StopCause.NOT_UPGRADED, StopCause.LEFT_STOPPED}
_NAME, _VERSION = r"[a-z0-9][a-z0-9+.-]*", r"[\w.:+~*-]*"
# The words of apt-get, and of Ansible's modules.
_UNKNOWN_VERSION = (
    re.compile(rf"(?:Version|Release) '(?P<version>{_VERSION})' for '(?P<name>{_NAME})' was not found"),
    re.compile(rf"no available installation candidate for (?P<name>{_NAME})>?=(?P<version>{_VERSION})"),
)
_UNKNOWN_PACKAGE = re.compile(
    rf"Unable to locate package ({_NAME})|Package '({_NAME})' has no installation candidate"
    rf"|No package matching '({_NAME})'|Depends: ({_NAME}) .{{0,60}}but it is not installable"
)
_UNKNOWN_HOST = re.compile(
    r"(?:Could not resolve host: |(?:Temporary failure resolving|Could not resolve|resolve host address) \W)"
    r"([\w-]+(?:\.[\w-]+)+)"
    r"|urlopen error \[Errno -[23]\].*?https?://([\w.-]+)|https?://([\w.-]+).*?urlopen error \[Errno -[23]\]"
    r"|(keyserver) receive failed|No matching distribution found for (\S+)|error: (externally-managed-environment)"
)
_NO_ADD_APT_REPOSITORY = re.compile("(add-apt|apt-add)-repository: (command )?not found")  # Ubuntu installs it
_UNKNOWN_MODULE = re.compile(r"couldn't resolve module/action '([\w.]+)'")
_KEY_CHECKSUM = re.compile(r"The checksum for \S+ did not match 1500c1f56fa9e26b")  # the SHA-256 of Docker's key file
# For grep, to find those lines in a long output.
_PRESELECTION = "candidate|not found|locate|matching|installable|resolv|urlopen|keyserver|checksum|externally"


@contextmanager
def unless_package_was_missing(context: DrillContext, runs: Sequence[StepRun]) -> Iterator[None]:
    """Raise UnmetStepNeed instead of the block's verdict, if the lab could not serve a failed installation."""
    if any(not run.succeeded and not run.step.allow_failure for run in runs):
        _require_packages_offered(context, runs)
    try:
        yield
    except UpgradeStopped as stopped:
        if stopped.stop.cause in _EFFECTS_OF_FAILED_INSTALLATION:
            _require_packages_offered(context, runs)
        raise


def _require_packages_offered(context: DrillContext, runs: Sequence[StepRun]) -> None:
    """Raise UnmetStepNeed if one of the steps asked in vain for what the lab lacks, even if it then exited 0.

    Raises LabBroken if the lab's mirror has failed.
    """
    roles, has_mirror = context.roles, context.spec.upgrade.installs_packages
    if has_mirror and (failures := apt_mirror.find_failures(roles.client)):
        raise LabBroken(join_messages(failures))
    for run in reversed(runs):
        if problem := _describe_lack(roles, run.title, _read_output(roles, run)):
            raise UnmetStepNeed(problem)
    if missing := apt_mirror.list_missing_files(roles.client):
        problem = message(
            "Your steps asked for {url}, which the lab cannot offer. It has the .deb files of --from and --to, under "
            "the code names of Debian and Ubuntu. Check the address, or use apt to install Docker.",
            url=missing[-1],
        )
        raise UnmetStepNeed(problem)


def _read_output(roles: MachineRoles, run: StepRun) -> str:
    parts = [*run.result.error_lines, run.result.output_tail]
    for machine in roles.all_machines:
        if run.result.long_output and machine.name == run.machine:
            with suppress(LabBroken):
                parts.append(search_output(machine, run.result.long_output, _PRESELECTION))
    return "\n".join(parts)


def _describe_lack(roles: MachineRoles, line: str, output: str) -> Message:
    for pattern in _UNKNOWN_VERSION:
        if found := pattern.search(output):
            offered = apt_mirror.list_versions(roles.client, found["name"])
            return describe_unknown_version(line, found["name"], found["version"], offered)
    if found := _UNKNOWN_PACKAGE.search(output):
        return _describe_unknown_package(line, next(filter(None, found.groups())))
    if _NO_ADD_APT_REPOSITORY.search(output):
        return message(
            "The step `{line}` runs add-apt-repository. Add software-properties-common to lab.packages.", line=line
        )
    if found := _UNKNOWN_MODULE.search(output):
        return message(
            "The step `{line}` needs the Ansible module {name}, which the client lacks. List `ansible` under "
            "client.packages for the community's collections, or bring the collection with `carry`.",
            line=line,
            name=found[1],
        )
    if _KEY_CHECKSUM.search(output):
        return message(
            "The step `{line}` compares Docker's key file with a checksum, but in the lab that file also has the lab's "
            "key. Check the key's fingerprint instead, or leave out the checksum for the rehearsal.",
            line=line,
        )
    if found := _UNKNOWN_HOST.search(output):
        return message(
            "The step `{line}` downloads something that the lab cannot offer ({name}). List a Debian package under "
            "lab.packages, bring a file with `carry`, or permit its host under lab.allow.",
            line=line,
            name=next(filter(None, found.groups())),
        )
    return NO_MESSAGE


def describe_unknown_version(line: str, package: str, version: str, offered: Sequence[str]) -> Message:
    if not offered:
        return _describe_unknown_package(line, package)
    upstream = re.split("[-~]", version)[0]
    if same := [each for each in offered if re.split("[-~]", each)[0] == upstream]:
        return message(
            "The step `{line}` pins {package} to {version}, but the lab has that version as {offered}. Change the "
            "pin to '{pin}', which matches on any distribution. Do the same for every such pin, also in the rollback.",
            line=line,
            package=package,
            version=version,
            offered=same[0],
            pin=f"{package}={same[0][: len(upstream) + 1]}*",
        )
    return message(
        "The step `{line}` asks for {package}={version}, but the lab offers only {offered:,}. Change the pin, or "
        "--from and --to. To select a containerd.io, write a version as in --to=28.5.2+containerd1.7.29.",
        line=line,
        package=package,
        version=version,
        offered=offered,
    )


def _describe_unknown_package(line: str, package: str) -> Message:
    if package in (*docker_repository.PACKAGES, "docker.io"):
        return message(
            "The step `{line}` installs {package}, which is not among the packages of --from and --to. Check "
            "upgrade.packages. To move from docker.io to docker-ce, add +docker to --to.",
            line=line,
            package=package,
        )
    return message(
        "The step `{line}` installs {package}, which the lab does not offer. If Debian has it, list it under "
        "lab.packages. Otherwise leave it out for the rehearsal.",
        line=line,
        package=package,
    )
