"""Write the steps that start the backup services and restore from them."""

import json
import shlex
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.service_drill.coverage import Copy, Coverage
from swarmdrill._internal.commands.init.service_drill.destinations import DOWNLOADS, Destination, fill_in
from swarmdrill._internal.commands.init.service_drill.obstacles import describe_hidden_account
from swarmdrill._internal.request.backup_services.recognition import BackupService
from swarmdrill._internal.request.backup_services.tool_files import Commands
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.stack_service import StackService

Step = dict[str, Any]  # `run: None` is a line for the user to fill in. `certify` rejects the drill until then.
_STAGING = "/tmp/restore"
_OF_SERVICE = "docker ps --quiet --filter label=com.docker.swarm.service.name="
# While an official image initialises its database, the server listens only on a socket or on loopback.
_WAIT_FOR_LISTENER = 'until grep -qsE " 0+:[0-9A-F]+ [0:]+ 0A" /proc/net/tcp /proc/net/tcp6; do sleep 1; done'
_PUT_BACK = f"""put_back() {{
  docker exec "$backup" test -e "{_STAGING}$1" || {{ echo "The backup on this node has no $1" >&2; return; }}
  if docker exec "$backup" test -f "{_STAGING}$1"; then docker cp "$backup:{_STAGING}$1" - | tar -xO > "$2"; return; fi
  mkdir -p "$2" && find "$2" -mindepth 1 -delete
  docker cp "$backup:{_STAGING}$1/." - | tar -x --numeric-owner -C "$2"
}}"""


@dataclass
class Steps:
    """Collects the steps of all backup services. The restore reads every backup before it stops or changes anything."""

    applications: Sequence[StackService]
    seed: list[Step] = field(default_factory=list)
    backup: list[Step] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)
    _extract: list[Step] = field(default_factory=list)
    _put_back: list[Step] = field(default_factory=list)
    _load: list[Step] = field(default_factory=list)
    _copies: list[Copy] = field(default_factory=list)
    _databases: list[StackService] = field(default_factory=list)

    def add(self, coverage: Coverage, destination: Destination, obstacle: Message | None) -> None:
        """Add a service's backup, and its restore of what no earlier service restores. An obstacle leaves it blank."""
        backup, name = coverage.backup, coverage.backup.service.name
        self._add_backup(backup)
        databases = [each for each in coverage.databases if each not in self._databases]
        dumped = [*self._databases, *databases]
        copies = [each for each in coverage.copies if each.store.database not in dumped and self._is_new(each, backup)]
        if not (copies or databases) and self.restore:
            self.notes.append(message("The drill runs {name}, but restores nothing from it.", name=name))
        elif obstacle or not backup.settings:
            self.notes += filter(None, [obstacle])
            self._add_download(backup.service, destination)
            self._load.append({"name": "restore", "service": name, "run": None})
            self._add_hook_blanks(coverage, copies)
        else:
            self._add_restore(backup.service, backup.settings.tool.commands, destination, copies, databases)
            self.notes += describe_hidden_account(backup.settings, databases)
            self._add_hook_blanks(coverage, copies)

    def _add_hook_blanks(self, coverage: Coverage, copies: Sequence[Copy]) -> None:
        for each in coverage.hooked_databases:
            if each not in self._databases and not any(copy.store.database is each for copy in copies):
                self._databases.append(each)
                self._load.append({"name": "load the dump that your hook writes", "service": each.name, "run": None})

    def _add_download(self, service: StackService, destination: Destination) -> None:
        if destination.download and not service.is_on_demand:
            clear = f'rm -rf {DOWNLOADS}; docker exec "$backup" rm -rf {DOWNLOADS}'
            lines = [clear, destination.download, f'docker cp {DOWNLOADS} "$backup:{DOWNLOADS}"']
            self._extract.append(_on_its_nodes("download the backups", service, lines))

    @property
    def restore(self) -> list[Step]:
        users = [user for copy in self._copies for user in copy.store.users]
        stopped = [each for each in self.applications if each in users or self._is_client(each)]
        stopped = [each for each in stopped if not each.is_on_demand]
        waits = [{"name": "wait for the database", "service": each.name} for each in self._databases]
        return [
            *self._extract,
            *_stop(stopped),
            *self._put_back,
            *_start([each for each in stopped if each in self._databases]),
            *(each | {"run": _WAIT_FOR_LISTENER} for each in waits),
            *self._load,
            *_start([each for each in stopped if each not in self._databases]),
        ]

    def _is_new(self, copy: Copy, backup: BackupService) -> bool:
        """Return whether files still need a restore. Services on different hosts each restore their own copy."""
        is_pinned = bool(placement.host_selectors(backup.service.model))
        is_on_many_nodes = any(placement.is_global(each.model) for each in copy.store.users)
        return (is_pinned and is_on_many_nodes) or all(each.path != copy.path for each in self._copies)

    def _is_client(self, service: StackService) -> bool:
        texts = [service.command, *service.environment.values(), *map(str, service.model.get("depends_on") or ())]
        names_database = any(each.is_named_in(text) for each in self._databases for text in texts)
        return names_database and service not in self._databases

    def _add_backup(self, backup: BackupService) -> None:
        settings = backup.settings
        commands = settings.tool.commands if settings and not settings.is_other_version else Commands()
        name = backup.service.name
        # A tool may retry an unavailable destination for a long time. Ending it early could leave its lock behind.
        step: Step = {"name": "back up", "service": name, "timeout": "1h"}
        if not backup.is_on_demand:  # otherwise the step starts the service, as its scheduler would
            step["run"] = _script(commands.prelude, commands.backup) if commands.backup else None
        self.backup.append(step)
        if commands.initialize:
            script = _script(commands.prelude, commands.initialize)
            step = {"service": name, "run": script}
            if placement.is_global(backup.service.model) and not backup.is_on_demand:  # a seed runs in one task only
                run = f'for task in $({_OF_SERVICE}{name}); do docker exec "$task" sh -c "$(cat)"; done'
                step = {"on": "all", "order": "one-by-one", "run": run, "stdin": script}
            self.seed.append({"name": "create the repository"} | step)

    def _add_restore(
        self,
        service: StackService,
        commands: Commands,
        destination: Destination,
        copies: Sequence[Copy],
        databases: Sequence[StackService],
    ) -> None:
        def in_container(title: str, *lines: str) -> Step:
            script = fill_in(_script(commands.prelude, *lines), staging=_STAGING, destination=destination.expression)
            return {"name": title, "service": service.name, "run": script}

        self._add_download(service, destination)
        extract = [f"rm -rf {_STAGING} && mkdir {_STAGING}", commands.extract] if commands.extract else []
        if extract and not service.is_on_demand:
            self._extract.append(in_container("extract the newest backup", *extract))
        if copies:
            lines = [_put_back_line(each, service) for each in copies]
            self._put_back.append(_on_its_nodes("put the files back", service, [_PUT_BACK, *dict.fromkeys(lines)]))
        if databases:
            # Each step of a service without tasks gets a new container, which has nothing from the step before.
            self._load.append(in_container("load the dumps", *(extract if service.is_on_demand else ()), commands.load))
        self._copies += copies
        self._databases += databases


def _script(*parts: str) -> str:
    text = "\n".join(each.strip() for each in parts if each)
    return f"set -e\n{text}\n" if "\n" in text else text


def _on_its_nodes(title: str, service: StackService, lines: Sequence[str]) -> Step:
    find_task = f'backup=$({_OF_SERVICE}{service.name} | head -n 1)\n[ -n "$backup" ] || exit 0'
    return {"name": title, "on": "all", "run": _script("set -o pipefail", find_task, *lines)}


def _put_back_line(copy: Copy, service: StackService) -> str:
    """Return the call that restores a copy. Docker is asked for a path that may depend on this host."""
    mount, call = service.mount_at(copy.source), f"put_back {shlex.quote(str(copy.source))}"
    is_fixed = not copy.path.is_relative_to(Path.cwd()) and not any(
        value and value in str(copy.path) for value in service.stack.variables.values()
    )
    if is_fixed or not mount:
        return f"{call} {shlex.quote(str(copy.path))}"
    target = json.dumps(str(mount.target), ensure_ascii=False)  # also a valid string in Go
    template = "{{range .Mounts}}{{if eq .Destination " + target + "}}{{.Source}}{{end}}{{end}}"
    below = "".join(f"/{each}" for each in copy.source.relative_to(mount.target).parts)
    lookup = f'mount=$(docker inspect --format {shlex.quote(template)} "$backup")'
    return f'{lookup}\n{call} "${{mount:?}}"{shlex.quote(below) if below else ""}'


def _stop(services: Sequence[StackService]) -> Iterator[Step]:
    if not services:
        return
    yield {"name": "stop the services", "on": "leader", "run": _script(*map(_stop_line, services))}
    waits = [f'while [ -n "$({_OF_SERVICE}{each.name})" ]; do sleep 1; done' for each in services]
    yield {"name": "wait until they have stopped", "on": "all", "run": _script(*waits)}


def _stop_line(service: StackService) -> str:
    """Stop a service unless a failed restore has left it stopped, because a rollback undoes only the last update."""
    if placement.is_global(service.model):
        stopped, option = "node.id==none", "--constraint-add node.id==none"
    else:
        stopped, option = '"Replicas":0', "--replicas 0"
    return (
        f"docker service inspect --format '{{{{json .Spec}}}}' {service.name} | grep -qF '{stopped}' ||\n"
        f"  docker service update --detach {option} {service.name}"
    )


def _start(services: Sequence[StackService]) -> Iterator[Step]:
    if services:
        lines = [f"docker service rollback --detach {each.name}" for each in services]
        yield {"name": "start the services again", "on": "leader", "run": _script(*lines)}
