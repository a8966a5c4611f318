"""Draft the checks of the servers that have no adapter."""

import re
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.other_servers import OtherServer, load_other_servers
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import NodeMount, StackService, list_services

_DIFFERS_BY_TASK = re.compile(r"\.Task\.(ID|Name)")


def find_other_server(service: StackService) -> OtherServer | None:
    """Return the server without an adapter that a service runs on a mount."""
    if all(each.read_only for each in service.mounts):
        return None
    for server in load_other_servers():
        has_image = re.fullmatch(f"(.*/)?({server.images.pattern})", service.image)
        if has_image or server.program.match(service.command):
            return server
    return None


def draft_server_checks(stacks: Mapping[str, ResolvedStack]) -> dict[str, list[dict[str, Any]]]:
    """Return `change` and `queries` for the drill's `data` section; nothing if no server has them."""
    changes, queries = [], []
    for service, server in _list_servers(stacks):
        if mount := _find_data_mount(service, server):
            where = {"service": service.name, **({} if server.shell else {"shell": False})}
            changes.append({"name": f"write to {service.name}", **where, "run": server.change})
            queries.append({"name": f"read {service.name}", **where, "volume": str(mount.target), "exec": server.query})
    return {"change": changes, "queries": queries} if changes else {}


def find_probe_paths(stack: ResolvedStack) -> dict[str, str]:
    """Return the path to probe on each such server, by its service's name within the stack."""
    return {service.key: server.probe_path for service, server in _list_servers({"": stack})}


def describe_other_servers(stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    for service, server in _list_servers(stacks):
        if not server.change:
            yield message(
                "{name} runs {server}, whose contents swarmdrill cannot read. If you restore an export instead of its"
                " files, remove its store from data.volumes or data.binds, and write to it in data.change. Add a "
                "command that prints your test data to data.queries, along these lines: {query}",
                name=service.name,
                server=server.name,
                query=server.query,
            )
        elif _find_data_mount(service, server):
            yield message(
                "{name} runs {server}. The drill writes to it in data.change, and reads that back in data.queries. "
                "Adapt both if it needs a login or has another address, and add a query for what you seed.",
                name=service.name,
                server=server.name,
            )
            if _has_changing_name(service, server):
                yield message(
                    "Warning: {name} has no fixed `hostname`. {server} names its files after the host, so every new "
                    "task starts empty. In production, set the name that its present files have.",
                    name=service.name,
                    server=server.name,
                )


def _list_servers(stacks: Mapping[str, ResolvedStack]) -> list[tuple[StackService, OtherServer]]:
    running = (each for each in list_services(stacks) if not each.is_on_demand)
    return [(each, server) for each in running if (server := find_other_server(each))]


def _settings(service: StackService) -> str:
    return "\n".join([service.command, *(f"{name}={value}" for name, value in service.environment.items())])


def _find_data_mount(service: StackService, server: OtherServer) -> NodeMount | None:
    if setting := server.directory_setting.search(_settings(service)):
        mounts = [service.mount_at(PurePosixPath(setting[1]))]
    else:
        mounts = [each for each in service.mounts if server.directories.fullmatch(str(each.target))]
    return next((each for each in mounts if each and not each.read_only), None)


def _has_changing_name(service: StackService, server: OtherServer) -> bool:
    if not server.fixed_name or "bitnami" in service.image:  # those images name the node after localhost
        return False
    setting = server.fixed_name.search(_settings(service))
    host = setting[1] if setting else str(service.model.get("hostname") or "")
    return not host or bool(_DIFFERS_BY_TASK.search(host))
