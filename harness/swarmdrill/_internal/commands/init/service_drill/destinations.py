"""Find where each backup service writes, and choose what stands for that place in the lab."""

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.databases import find_servers, is_database_directory
from swarmdrill._internal.commands.init.mounts import (
    is_among_backups,
    is_for_backups,
    is_storage,
    may_hold_data,
    name_of,
)
from swarmdrill._internal.commands.init.service_drill.coverage import are_kept_apart
from swarmdrill._internal.commands.init.service_drill.mount_guesses import SETTINGS_WORD, Use, guess_uses
from swarmdrill._internal.lab.servers import s3, sftp
from swarmdrill._internal.request.backup_services.recognition import BackupService
from swarmdrill._internal.request.backup_services.tool_files import Remote, Setting
from swarmdrill._internal.request.backup_services.tool_settings import UNREADABLE, SettingValue, ToolSettings
from swarmdrill._internal.request.stacks.stack_service import NodeMount, StackService

# No name below .test exists on the internet (RFC 6761), so even an open lab reaches no real server.
_HOSTS = {"s3": "s3.swarmdrill.test", "sftp": "sftp.swarmdrill.test"}
_SFTP_USER = "backup"
_RCLONE = "rclone copy --s3-env-auth --s3-provider=Other"
DOWNLOADS = "/tmp/downloaded-backups"


@dataclass(frozen=True)
class Destination:
    """A backup's location, as the restore steps address it."""

    expression: str = ""  # for a shell in the container; empty if the tool cannot read from there
    download: str = ""  # a command that first copies it to DOWNLOADS on a node


def fill_in(template: str, **values: str) -> str:
    """Replace each @name@ in a text from a tool's file."""
    return re.sub(f"@({'|'.join(values)})@", lambda match: values[match[1]], template)


class Destinations:
    """Collects the destinations of all backup services, as sections of the drill and `notes` for the user."""

    def __init__(
        self, services: Sequence[StackService], applications: Sequence[StackService], shared_volumes: Collection[str]
    ) -> None:
        self._shared_volumes = shared_volumes  # the lab has a share for each
        self._services, self._applications = services, applications
        self._application_mounts = [mount for each in applications for mount in each.mounts if not mount.read_only]
        self._database_paths = {
            mount.path
            for server, engine in find_servers(applications).items()
            for mount in server.mounts
            if is_database_directory(server, engine, mount.target)
        }
        self._candidates: set[PurePosixPath] = set()  # the mounts that may be a destination
        self.guessed_sources: set[PurePosixPath] = set()  # of unknown tools
        self._remote_numbers: dict[tuple[str, ...], int] = {}  # services that share a real destination share the lab's
        # Where each service writes in production: on its own node, and on servers that every node reaches.
        self._node_paths: dict[StackService, set[PurePosixPath]] = defaultdict(set)
        self._remote_places: dict[StackService, set[tuple[str, ...]]] = defaultdict(set)
        self.kept: dict[PurePosixPath, str] = {}  # the entries of `keep`, by their path on a production node
        self.replaced: dict[PurePosixPath, str] = {}  # the lab's directories that replace mounts
        self.servers: dict[str, Any] = {}
        self.redirect: dict[str, dict[str, Any]] = {}
        self.client_packages: set[str] = set()
        self.node_packages: set[str] = set()
        self.notes: list[Message] = []

    def holds(self, path: PurePosixPath) -> bool:
        return any(path.is_relative_to(each) for each in (*self.kept, *self.replaced))

    def lies_below(self, path: PurePosixPath) -> bool:
        """Return whether a destination is a subdirectory of the path."""
        return any(path in each.parents for each in self.kept)

    def is_undecided(self, mount: NodeMount) -> bool:
        """Return whether only the user can say if a mount holds backups or data."""
        if self.holds(mount.path):
            return False
        is_around_backups = mount in self._application_mounts and may_hold_data(mount) and self.lies_below(mount.path)
        return mount.path in self._candidates or (is_around_backups and not is_among_backups(mount))

    def may_hold_backups(self, mount: NodeMount) -> bool:
        return self.holds(mount.path) or self.lies_below(mount.path) or self.is_undecided(mount)

    def is_shared(self, one: StackService, other: StackService) -> bool:
        """Return whether two services can write to the same directory in production."""
        if any(UNREADABLE not in place for place in self._remote_places[one] & self._remote_places[other]):
            return True
        return bool(self._node_paths[one] & self._node_paths[other]) and not are_kept_apart(one, other)

    def add(self, backup: BackupService) -> Destination:
        """Provide all of a service's destinations, and return the one to restore from."""
        if not backup.settings or backup.settings.lacks_config:
            self._guess(backup.service)
            return Destination()
        remote = self._add_storage_services(backup.settings) or self._add_remotes(backup.settings)
        local = self._add_directories(backup.settings, is_optional=bool(remote))
        self._unset_hindrances(backup.settings)
        return next(iter(local + remote), Destination())

    def _add_directories(self, settings: ToolSettings, *, is_optional: bool) -> list[Destination]:
        found, service = [], settings.service
        for value in settings.read(settings.tool.directory):
            path = PurePosixPath(_part(settings.tool.directory, value, "directory") or value.text)
            mount = service.mount_at(path)
            if not mount and is_optional:
                continue
            if not mount:
                text = message(
                    "{name} mounts nothing at its destination, so its backups are lost when its task is replaced.",
                    name=service.name,
                )
                self.notes.append(text)
            elif self._data_around(mount.path_of(path)) - self._database_paths == {mount.path_of(path)}:
                self._candidates.add(mount.path_of(path))  # the other service may only upload the backups
            elif self._data_around(mount.path_of(path)):
                text = message(
                    "{name} stores its backups inside the application's data, so they are lost together.",
                    name=service.name,
                )
                self.notes.append(text)
            else:
                self._keep(service, mount, mount.path_of(path))
                if mount.is_remote:
                    self._remote_places[service].add((str(mount.path_of(path)),))
                else:
                    self._node_paths[service].add(mount.path_of(path))
            found.append(Destination(value.expression))
        return found

    def _data_around(self, path: PurePosixPath) -> set[PurePosixPath]:
        """Return the mounts of running applications that hold a path, and are not named like a place for backups."""
        return {
            mount.path
            for each in self._applications
            for mount in each.mounts
            if path.is_relative_to(mount.path) and is_storage(mount) and not (mount.read_only or each.is_on_demand)
            if mount.path in self._database_paths or not (is_for_backups(mount) or is_among_backups(mount))
        }

    def _keep(self, service: StackService, mount: NodeMount, path: PurePosixPath) -> None:
        """Keep `path`, which is in the mount. Replace a mount that no lab has, or whose path depends on this host."""
        has_variable = any(each and each in str(mount.path) for each in _path_variables(service))
        is_host_specific = not mount.volume and (mount.path.is_relative_to(Path.cwd()) or has_variable)
        other_paths = (each.path for application in self._applications for each in application.mounts)
        holds_other_data = any(mount.path in each.parents for each in other_paths)
        is_unavailable = mount.is_remote and mount.volume not in self._shared_volumes
        if (is_unavailable or is_host_specific) and not holds_other_data:
            self.kept[mount.path] = self._replace(mount.path)
            text = message(
                "In the lab, a local directory replaces {name}, so the drill does not test that storage.",
                name=name_of(mount),
            )
            self.notes.append(text)
        elif holds_other_data or not is_storage(mount):
            self.kept[path] = str(path)
        else:
            self.kept[mount.path] = mount.volume or str(mount.path)

    def _replace(self, path: PurePosixPath) -> str:
        directory = self.replaced.setdefault(path, f"/srv/lab-backups-{len(self.replaced) + 1}")
        for service in self._services:
            for mount in service.mounts:
                if mount.path == path:
                    self.redirect.setdefault(service.name, {}).setdefault("binds", {})[str(mount.target)] = directory
        return directory

    def _add_storage_services(self, settings: ToolSettings) -> list[Destination]:
        """Keep the data of a destination that is itself a service of the stacks, such as MinIO."""
        found, tool = [], settings.tool
        for value in settings.read(tool.endpoint):
            address = _part(tool.endpoint, value, "address") or value.text
            host = re.split("[:/]", re.sub(r"^(\w*:?//)?([^/]*@)?", "", address))[0]
            for server in (each for each in self._applications if each.is_named_in(host)):
                for mount in server.mounts:
                    if not mount.read_only and is_storage(mount) and not SETTINGS_WORD.search(str(mount.target)):
                        self._keep(server, mount, mount.path)
                text = message(
                    "{name} stores its backups in {server}, on the same swarm. The drill spares that service's data.",
                    name=settings.service.name,
                    server=server.name,
                )
                self.notes.append(text)
                found.append(Destination("" if any(each.download for each in tool.remotes) else value.expression))
        return found

    def _add_remotes(self, settings: ToolSettings) -> list[Destination]:
        remotes: dict[SettingValue, Remote] = {}
        for remote in settings.tool.remotes:
            for value in settings.read(remote):
                remotes.setdefault(value, remote)
        found, redirected = [], []
        for value, remote in remotes.items():
            if not (remote.environment and remote in redirected):  # its variables can name only one place
                redirected.append(remote)
                found.append(self._add_remote(settings, remote, value))
        return found

    def _add_remote(self, settings: ToolSettings, remote: Remote, value: SettingValue) -> Destination:
        location = (each.text.strip("/") for each in settings.read(remote.location))
        place = (value.text, *sorted(filter(None, location)))
        self._remote_places[settings.service].add(place)
        number = self._remote_numbers.setdefault(place, len(self._remote_numbers) + 1)
        host, path = _HOSTS[remote.server], f"backups-{number}"
        if remote.server == "s3":
            paths = self.servers.setdefault("s3", {"endpoint": f"http://{host}", "buckets": []})["buckets"]
            download = f"{_RCLONE} --s3-endpoint=http://{host} :s3:{path}"
            self.node_packages |= {"rclone"} if remote.download else set()
        else:
            path = _part(remote, value, "directory") or f"/srv/{path}"
            paths = self.servers.setdefault("sftp", {"host": host, "directories": []})["directories"]
            download = f"scp -rp {host}:{path}"
        if path not in paths and path.strip("./"):
            paths.append(path)
        self.client_packages.update(remote.packages)
        self._redirect(settings, remote, path)
        return Destination(DOWNLOADS, f"{download} {DOWNLOADS}") if remote.download else Destination(value.expression)

    def _redirect(self, settings: ToolSettings, remote: Remote, path: str) -> None:
        """Give the service the lab's address and credentials, and remove its own."""
        service, credentials = settings.service, settings.tool.credentials
        values = {"host": _HOSTS[remote.server], "path": path, "user": _SFTP_USER, "key_file": sftp.CONTAINER_KEY}
        values |= {"access_key": s3.DEFAULT_ACCESS_KEY, "secret_key": s3.DEFAULT_SECRET_KEY}
        entry = self.redirect.setdefault(service.name, {})
        environment = entry.setdefault("environment", {})
        environment |= {name: fill_in(text, **values) for name, text in remote.environment.items()}
        entry["unset"] = [
            name
            for name in sorted(service.environment.keys() - environment.keys())
            if name.removesuffix("_FILE") in environment or (credentials and credentials.fullmatch(name))
        ]
        if remote.server == "sftp":
            entry["sftp"] = True
        text = message(
            "In the lab, {name} uses the lab's {server} server instead of its real destination.",
            name=service.name,
            server=remote.server.upper(),
        )
        self.notes.append(text)

    def _unset_hindrances(self, settings: ToolSettings) -> None:
        """Remove the variables that would make a good backup fail or wait in a lab."""
        service = settings.service
        if names := sorted({each.name for each in settings.read(settings.tool.unset_in_lab)}):
            self.redirect.setdefault(service.name, {}).setdefault("unset", []).extend(names)
            self.notes.append(message("In the lab, {name} runs without {names:,}.", name=service.name, names=names))

    def _guess(self, service: StackService) -> None:
        """Keep the probable destinations of an unknown tool, and record what its other mounts seem to be."""
        uses = guess_uses(service, self._application_mounts, self._database_paths)
        for mount, use in uses.items():
            if use is Use.DESTINATION:
                self._keep(service, mount, mount.path)
                text = message(
                    "The draft assumes that {name} stores its backups in {mount}.",
                    name=service.name,
                    mount=name_of(mount),
                )
                self.notes.append(text)
            elif use is Use.SOURCE:
                self.guessed_sources.add(mount.path)
            elif use is Use.UNKNOWN:
                self._candidates.add(mount.path)
        if Use.DESTINATION not in uses.values():
            # It may write through another container, with `docker exec`.
            named = (each for each in self._application_mounts if is_for_backups(each) and may_hold_data(each))
            self._candidates |= {each.path for each in named} - self.guessed_sources - self._database_paths
            text = message(
                "The destination of {name} is unknown. Add it to `keep`, or a remote one to `servers` and `redirect`.",
                name=service.name,
            )
            self.notes.append(text)


def _part(setting: Setting, value: SettingValue, group: str) -> str:
    match = setting.matches.fullmatch(value.text)
    return match.groupdict("").get(group, "") if match else ""


def _path_variables(service: StackService) -> list[str]:
    """Return the values of the variables that a service's mounts use."""
    key_path = ("services", service.key, "volumes")
    texts = " ".join(text for file in service.stack.sources for text in file.texts_under(key_path))
    return [service.stack.variables.get(name, "") for name in re.findall(r"\$\{?(\w+)", texts)]
