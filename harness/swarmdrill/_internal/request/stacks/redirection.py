"""Apply the drill's `redirect` section to its stacks."""

from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.servers import sftp
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill
from swarmdrill._internal.request.redirects import Redirect
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import StackService, list_services


def redirect_services(drill: Drill, stack_name: str, stack: ResolvedStack) -> None:
    """Change a stack's model in place."""
    for name, redirect in drill.redirect.items():
        for service in list_services({stack_name: stack}):
            if name in (service.name, service.key):
                stack.removed_variables[name] = [each for each in redirect.unset if each in service.environment]
                _apply(redirect, service)


def find_redirect_errors(drill: LoadedDrill, stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    services = list_services(stacks)
    for name, redirect in drill.spec.redirect.items():
        matches = [each for each in services if name in (each.name, each.key)]
        if len(matches) != 1:
            text = message("Name one of these services: {names:,}", names=[each.name for each in matches or services])
            yield drill.file.error_at(("redirect", name), text).message
        if redirect.sftp and not drill.spec.servers.sftp:
            yield drill.file.error_at(("redirect", name, "sftp"), message("This needs servers.sftp.")).message


def find_unmatched_variables(drill: LoadedDrill, stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    """Warn of each name under `unset` that its service lacks: the credential that was meant may still be there."""
    for name, removed in _removed_variables(stacks).items():
        for number, variable in enumerate(drill.spec.redirect[name].unset):
            if variable not in removed:
                text = message(
                    "{service} has no variable {name}, so nothing is removed. Write the exact name, not a pattern.",
                    service=name,
                    name=variable,
                )
                yield drill.file.error_at(("redirect", name, "unset", number), text).message


def _removed_variables(stacks: Mapping[str, ResolvedStack]) -> dict[str, list[str]]:
    return {name: removed for stack in stacks.values() for name, removed in stack.removed_variables.items()}


def describe_redirects(drill: Drill, stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    """Yield a substitution for each change. None has a variable's value."""
    for name, redirect in drill.redirect.items():
        for change in _describe(redirect, _removed_variables(stacks).get(name, [])):
            yield message("{names:,}: {change}", names=[name], change=change)


def _describe(redirect: Redirect, removed: list[str]) -> Iterator[Message]:
    if removed:
        yield message("these variables are removed: {names:,}", names=removed)
    if redirect.environment:
        yield message("these variables have the lab's values: {names:,}", names=list(redirect.environment))
    for target, source in redirect.binds.items():
        yield message("the node's {source} is mounted at {target}", source=source, target=target)
    if redirect.sftp:
        yield message("ssh connects to the lab's SFTP server, with the lab's key")


def _apply(redirect: Redirect, service: StackService) -> None:
    if redirect.unset or redirect.environment:
        remaining = {name: value for name, value in service.environment.items() if name not in redirect.unset}
        service.model["environment"] = remaining | redirect.environment
        service.model.pop("env_file", None)  # Docker would read the removed variables from it again
    for target, source in redirect.binds.items():
        _mount(service, source, target)
    if redirect.sftp:
        _mount(service, sftp.CONTAINER_KEY, sftp.CONTAINER_KEY)
        _mount(service, sftp.CONTAINER_SSH, "/usr/local/bin/ssh")


def _mount(service: StackService, source: str, target: str) -> None:
    mounts = service.model.get("volumes") or ()
    others = [each for each in mounts if PurePosixPath(each.get("target", "")) != PurePosixPath(target)]
    service.model["volumes"] = [*others, {"type": "bind", "source": source, "target": target}]
