"""Match drill.yaml's `data:` entries with the stacks' services and stores (volumes and bind mounts), without a lab.

`data.volumes` and `data.binds` list the stores whose files are checked. A query (`data.queries`) checks a store through
a command in a service's container instead. `data.exclude` lists the stores and images that are not checked.
"""

import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import partial
from itertools import chain

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.lab.servers.shares import EXPORTS_DIRECTORY, find_share
from swarmdrill._internal.request.carried_files import PROCEDURE_DIRECTORY
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.disaster_traits import DataImpact, traits_of
from swarmdrill._internal.request.drill_file import CustomName, LoadedDrill, Query
from swarmdrill._internal.request.stacks import binds
from swarmdrill._internal.request.stacks.images import canonical_image
from swarmdrill._internal.request.stacks.needs import is_bound_volume
from swarmdrill._internal.request.stacks.resolved import KeyPath, Model, section
from swarmdrill._internal.request.stacks.shares import plan_shares
from swarmdrill._internal.request.variables import interpolate

# What Docker keeps in its data root. People also put their own data there, even below `volumes`.
_DOCKER_ENTRIES = (
    "builder|buildkit|containerd|containers|engine-id|image|network|plugins|rootfs|runtimes|swarm|tmp|trust|"
    "aufs|btrfs|devicemapper|fuse-overlayfs|overlay|overlay2|vfs|zfs"
)
# The paths of a node's system, of Docker and of swarmdrill. Only those from `boot` on also match everything below them.
# Disks are mounted below /run/media.
_SYSTEM_PATH = re.compile(
    r"/+(|etc|opt|root|tmp|var(/lib|/log)?|etc/(hostname|hosts|localtime|timezone|passwd|group|resolv\.conf)|"
    r"usr(/local|/share)?|var/lib/docker(/volumes)?|"
    r"(boot|dev|proc|sys|(usr/)?(s?bin|lib)|(var/)?run(?!/media/)|etc/(docker|ssh|systemd)|"
    rf"var/lib/(docker/({_DOCKER_ENTRIES})|containerd|swarmdrill))(/.*)?)"
)


@dataclass(frozen=True)
class Mount:
    """A store as one service mounts it. `unsupported_reason` says why the drill cannot check its files, if so.

    `name` is Docker's name for the volume, `SERVICE:/target` for an anonymous one, or the bind's path. `aliases` are
    the volume's key in the Compose file, with and without the stack's prefix.
    """

    kind: str  # "volume" or "bind"
    name: str
    service: str
    aliases: tuple[str, ...] = ()
    unsupported_reason: Message = NO_MESSAGE
    target: str = ""  # the path in the container
    read_only: bool = False
    bound_path: str = ""  # the directory that a volume with `o: bind` stands for
    is_in_memory: bool = False  # a volume of the type tmpfs

    @property
    def node_path(self) -> str:
        """Its path on the nodes; empty for a volume whose place Docker chooses."""
        return self.name if self.kind == "bind" else self.bound_path

    @property
    def is_anonymous(self) -> bool:
        return self.kind == "volume" and self.name == anonymous_volume_name(self.service, self.target)


def anonymous_volume_name(service: str, target: str) -> str:
    return f"{service}:{os.path.normpath(target)}"


def why_bind_unsupported(path: str) -> Message:
    """Return why the drill must not check or empty a bind mount's path; empty if it may."""
    if os.path.normpath(path).startswith(f"{EXPORTS_DIRECTORY}/"):
        return NO_MESSAGE
    return message("It is part of the node's system") if _SYSTEM_PATH.fullmatch(os.path.normpath(path)) else NO_MESSAGE


def why_volume_unsupported(volume: Model) -> Message:
    """Return why the drill must not check or empty a volume with this `driver` and `driver_opts`; empty if it may."""
    driver = volume.get("driver") or "local"
    if driver != "local" or (volume.get("driver_opts") and not is_bound_volume(volume)):
        return message("It is not stored on the node's disk")
    return why_bind_unsupported(volume["driver_opts"]["device"]) if is_bound_volume(volume) else NO_MESSAGE


def matches_template(name: str, template: str) -> bool:
    """Return whether `name` equals `template`, or expands it, as `data-1` does `data-{{.Task.Slot}}`."""
    return name == template or ("{{" in template and fnmatchcase(name, re.sub("{{.*?}}", "*", template)))


def list_mounts(stacks: Mapping[str, ComposeFile]) -> Iterator[Mount]:
    for stack, compose in stacks.items():
        for service, settings in compose.services.items():
            for entry in settings.get("volumes") or ():
                if isinstance(entry, dict) and entry["type"] in ("bind", "volume"):
                    yield _parse_mount(entry, stack, f"{stack}_{service}", compose)


def _parse_mount(entry: Model, stack: str, service: str, compose: ComposeFile) -> Mount:
    """Parse an entry of a service's `volumes`: a bind mount, an anonymous volume or a named volume."""
    source, target = str(entry.get("source") or ""), os.path.normpath(entry.get("target") or "/")
    make_mount = partial(Mount, service=service, target=target, read_only=bool(entry.get("read_only")))
    if entry["type"] == "bind":
        return make_mount("bind", os.path.normpath(source), unsupported_reason=why_bind_unsupported(source))
    if not source:
        return make_mount("volume", anonymous_volume_name(service, target))
    deployed_stack = compose.adaptation.model or compose.file.data  # as changed for the lab, or else as written
    volume = section(deployed_stack, "volumes", source)
    prefixed = f"{stack}_{source}"
    name = str(volume.get("name") or (source if volume.get("external") else prefixed))
    bound_path = volume["driver_opts"]["device"] if is_bound_volume(volume) else ""
    why = why_volume_unsupported(volume)
    mount = make_mount("volume", name, aliases=(source, prefixed), unsupported_reason=why, bound_path=bound_path)
    return replace(mount, is_in_memory=section(volume, "driver_opts").get("type") == "tmpfs")


class DeclaredData:
    """The `data:` section, resolved to Docker's names and validated against the stacks."""

    def __init__(self, drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> None:
        self.drill, self.stacks = drill, stacks
        self.data = drill.spec.data  # `drill.spec` is the parsed content of drill.yaml, and `drill.file` its source
        self.share_plan = plan_shares(drill.spec, stacks)
        shared_paths = {each.name: each.path for each in self.share_plan.volumes}
        self.mounts = [
            replace(each, bound_path=shared_paths[each.name], unsupported_reason=NO_MESSAGE)
            if each.name in shared_paths
            else each
            for each in list_mounts(stacks)
        ]
        self._mounts_by_name = {each.name: each for each in self.mounts}
        self._mounts_by_service: dict[str, list[Mount]] = {}
        self._names_by_alias: dict[str, set[str]] = {}
        for mount in self.mounts:
            self._mounts_by_service.setdefault(mount.service, []).append(mount)
            for alias in mount.aliases:
                self._names_by_alias.setdefault(alias, set()).add(mount.name)
        self._variables = {name: each for stack in stacks.values() for name, each in stack.variables.items()}
        self.stand_in_services: set[str] = set()  # the services that run a placeholder image instead of their own
        self.images: dict[str, str] = {}  # the image of every service as written, without a digest, by service name
        for stack_name, stack in stacks.items():
            self.stand_in_services |= {f"{stack_name}_{name}" for name in stack.adaptation.stand_ins}
            for name, service in stack.services.items():
                self.images[f"{stack_name}_{name}"] = str(service.get("image")).partition("@")[0]

    def resolve_stores(self, *entries: str) -> set[str]:
        """Return the `Mount.name`s that match `entries`: volume names or aliases, bind paths or SERVICE:/path."""
        names = set[str]()
        for entry in (interpolate(each, self._variables) for each in entries):
            is_bind_path = entry.startswith(("/", "."))
            name = str(binds.entry_to_path(entry, self.drill.mount_directory)) if is_bind_path else entry
            names |= {name} if name in self._mounts_by_name else self._names_by_alias.get(name, set())
            service, _, path = entry.partition(":/")
            if path:  # the form SERVICE:/path
                names |= {self._mount_name_at(each, f"/{path}") for each in self.resolve_services(service)}
        return names

    def share_at(self, path: str) -> str:
        """Return the name of the share that holds a node's path; empty if there is none."""
        share = find_share(path, self.share_plan.shares)
        return share.name if share else ""

    def shared_path_of(self, source: str) -> str:
        """Return the path of a volume or bind mount if it is on a share; otherwise an empty string."""
        mount = self._mounts_by_name.get(source)
        path = os.path.normpath((mount and mount.bound_path) or source)
        return path if self.share_at(path) else ""

    @property
    def kept_volumes(self) -> set[str]:
        """The volumes under `keep`, which hold the backup."""
        entries = (each for each in self.drill.spec.keep if not each.startswith("/"))
        return self.resolve_stores(*entries, *self.drill.kept_volumes.values())

    @property
    def excluded_stores(self) -> set[str]:
        """The stores that hold no data to restore. If a query names an excluded store, only its files are waived."""
        queried = set[str]().union(*map(self.stores_for_query, self.data.queries))
        return (self.resolve_stores(*self.data.exclude) - queried) | self.kept_volumes

    @property
    def backup_agents(self) -> set[str]:
        """The services in which the procedure runs, unless the drill also treats them as the application."""
        drill, data = self.drill.spec, self.data
        application = [each.service for each in (*data.seed, *data.change, *data.traffic)]
        application += [each.service for each in data.queries] + [each.service for each in data.databases]
        application += [each.service for each in drill.probes]
        application += [f"{name}_{port.service}" for name, stack in self.stacks.items() for port in stack.ports()]

        def resolve(entries: Iterable[str | None]) -> set[str]:
            return {name for entry in entries if entry for name in self.resolve_services(entry)}

        return resolve(each.service for each in (*drill.backup, *drill.all_restore_steps)) - resolve(application)

    def stores_for_query(self, query: Query) -> set[str]:
        """Return the stores that a query's `volume` names. Empty if it is unset: only a running lab can tell then."""
        if query.volume is None:
            return set()
        names = self.resolve_stores(query.volume)
        if names or not query.volume.startswith("/"):
            return names
        # An absolute path that is no bind mount's source is a path inside the query's container.
        return {self._mount_name_at(each, query.volume) for each in self.resolve_services(query.service)}

    def _mount_name_at(self, service: str, target: str) -> str:
        """Return the name of the store at `target` in a service. If the stack mounts none, assume an image's VOLUME."""
        mounts = (each for each in self._mounts_by_service.get(service, ()) if each.target == os.path.normpath(target))
        return next((each.name for each in mounts), anonymous_volume_name(service, target))

    def resolve_services(self, entry: str) -> set[str]:
        """Return the full names of the services that match `entry`, a name with or without its stack's prefix."""
        services = self.images.keys()  # `images` has an entry for every service
        prefixed_names = {f"{stack}_{entry}" for stack in self.stacks}
        return {entry} if entry in services else prefixed_names & services

    def problems(self) -> Iterator[Message]:
        """Yield an error, with its line in drill.yaml, for each invalid entry."""
        for key_path, text in chain(self._store_problems(), self._keep_problems(), self._service_problems()):
            yield self.drill.file.error_at(key_path, text).message
        drill = self.drill.spec
        has_volumes = any(each.kind == "volume" and not each.unsupported_reason for each in self.mounts)
        for number, disaster in enumerate(drill.disaster_names):
            is_damageable = self.data.volumes or self.data.binds or self.data.databases
            if traits_of(disaster).data is DataImpact.DAMAGED and not is_damageable:
                text = message("{name} needs data.volumes, data.binds or data.databases.", name=disaster.value)
                yield self.drill.file.error_at(("disasters", number), text).message
            elif traits_of(disaster).hits_only_data and not (has_volumes or self.lists_data):
                text = message("{name} needs a local volume, or a bind mount listed under data.", name=disaster.value)
                yield self.drill.file.error_at(("disasters", number), text).message

    def warnings(self) -> Iterator[Message]:
        """Yield the entries that only a lab can match with a store."""
        listed_stores = self.resolve_stores(*self.data.volumes).union(*map(self.stores_for_query, self.data.queries))
        for name in sorted(listed_stores - self._mounts_by_name.keys()):  # given as a path in a container
            yield message("The stacks mount nothing at {name}, so its image must declare that VOLUME.", name=name)
        # A query without `volume` is ambiguous if its service has several stores. (`min` takes the only service that
        # matches. If none or several do, `problems` reports that.)
        without_volume = (each for each in self.data.queries if not each.volume)
        queried_services = {min(self.resolve_services(each.service), default="") for each in without_volume}
        for service in sorted(queried_services):
            mounts = self._mounts_by_service.get(service, ())
            checkable = [each for each in mounts if not each.read_only and not each.unsupported_reason]
            if len([each for each in checkable if each.name not in self.kept_volumes]) > 1:
                yield message("{service} has several mounts. Name the one that it reads in volume.", service=service)

    @property
    def lists_data(self) -> bool:
        return bool(self.data.volumes or self.data.binds or self.data.queries or self.data.databases)

    def _store_problems(self) -> Iterator[tuple[KeyPath, Message]]:
        """Yield the key path in drill.yaml and the error for each invalid store entry or ignore pattern."""
        for number, pattern in enumerate(self.data.ignore):
            if re.fullmatch(r"\*+", pattern.strip("/")):
                error = message("This ignores every file. To skip a whole volume, use data.exclude.")
                yield ("data", "ignore", number), error
        excluded = self.resolve_stores(*self.data.exclude)
        for number, query in enumerate(self.data.queries):
            if query.volume is not None:
                for error in self._entry_problems("queries", query.volume, self.stores_for_query(query), excluded):
                    yield ("data", "queries", number, "volume"), error
        for list_name in ("volumes", "binds", "exclude"):
            for number, entry in enumerate(getattr(self.data, list_name)):
                for error in self._entry_problems(list_name, entry, self.resolve_stores(entry), excluded):
                    yield ("data", list_name, number), error

    def _entry_problems(self, list_name: str, entry: str, stores: set[str], excluded: set[str]) -> Iterator[Message]:
        """Yield at most one error. `entry` in `data.<list_name>` matches `stores`; exactly one must suit that list."""
        if list_name == "exclude" and canonical_image(entry) in map(canonical_image, self.images.values()):
            return  # `data.exclude` may also name an image
        if list_name == "exclude" and not stores and self.drill.has_other_services:
            return  # only a lab shows their stores
        # Accept a name that no stack mounts: it may be an image's VOLUME, which only a lab can confirm.
        candidates = {name: self._mounts_by_name.get(name) or Mount("volume", name, service="") for name in stores}
        matches = _allowed_mounts(list_name, candidates)
        if stores and not matches:  # a volume is listed as a bind mount, or the reverse
            other_list = "binds" if list_name == "volumes" else "volumes"
            yield message("Move {name} to data.{key}.", name=entry, key=other_list)
        elif len(matches) != 1:  # unknown or ambiguous
            excludable_images = self.images.values() if list_name == "exclude" else ()
            choices = {*_allowed_mounts(list_name, self._mounts_by_name), *excludable_images}
            yield _no_unique_match_error(entry, set(matches), choices)
        else:
            (mount,) = matches.values()
            if list_name in ("volumes", "binds") and mount.unsupported_reason:
                yield message("The files of {name} cannot be checked: {why}", name=entry, why=mount.unsupported_reason)
            elif list_name in ("volumes", "binds") and mount.name in excluded:
                yield message("{name} is also under data.exclude. Remove one of the two.", name=entry)

    def _keep_problems(self) -> Iterator[tuple[KeyPath, Message]]:
        """Yield the key path and the error for each volume under `keep` that the lab cannot keep."""
        listed = self.resolve_stores(*self.data.volumes).union(*map(self.stores_for_query, self.data.queries))
        for number, entry in enumerate(self.drill.spec.keep):
            if entry.startswith("/"):
                continue
            volumes = {each.name for each in self.mounts if each.aliases}
            bind_paths = {mount.name for mount in self.mounts if mount.kind == "bind"}
            matches = self.resolve_stores(entry) & (volumes | bind_paths)
            if not matches and (entry == "." or "/" in entry):
                error = message(
                    "No service mounts {name}. If the steps write to it, write {path}, where they run.",
                    name=entry,
                    path=os.path.normpath(f"{PROCEDURE_DIRECTORY}/{entry}") + ("/" if entry.endswith("/") else ""),
                )
            elif not matches:
                error = message(
                    "{name} is neither an absolute path nor a volume that a service mounts. Volumes: {names:,}",
                    name=entry,
                    names=sorted(volumes) or [message("none")],
                )
            elif len(matches) > 1:
                error = _no_unique_match_error(entry, matches, volumes)
            elif matches & listed:
                error = message("{name} is also under data. Keep only the path of the backup's directory.", name=entry)
            elif self._mounts_by_name[min(matches)].unsupported_reason or "{{" in min(matches):
                error = message(
                    "The lab can keep only a local volume with a fixed name, which {name} is not.", name=entry
                )
            else:
                continue
            yield ("keep", number), error

    def _service_problems(self) -> Iterator[tuple[KeyPath, Message]]:
        """Yield the key path and the error for each entry whose `service` is unknown or ambiguous."""
        drill = self.drill.spec
        services: dict[KeyPath, str | None] = {}
        for key in ("seed", "change", "traffic", "queries", "databases"):
            services |= {("data", key, number): each.service for number, each in enumerate(getattr(self.data, key))}
        for place, procedure in (*drill.restores.items(), (("backup",), drill.backup)):
            services |= {(*place, number): step.service for number, step in enumerate(procedure)}
        for name, steps in drill.custom_disasters.items():
            position = drill.disaster_names.index(CustomName(name))
            services |= {("disasters", position, "steps", number): each.service for number, each in enumerate(steps)}
        for key_path, service in services.items():
            if service is not None and len(self.resolve_services(service)) != 1:
                error = _no_unique_match_error(service, self.resolve_services(service), choices=set(self.images))
                yield (*key_path, "service"), error


def _allowed_mounts(list_name: str, mounts: Mapping[str, Mount]) -> dict[str, Mount]:
    """Return the mounts that a list may name: `data.volumes` takes only volumes, and `data.binds` only bind mounts."""
    required_kind = {"volumes": "volume", "binds": "bind"}.get(list_name)  # None for `queries` and `exclude`
    return {name: each for name, each in mounts.items() if required_kind is None or each.kind == required_kind}


def _no_unique_match_error(entry: str, matches: set[str], choices: set[str]) -> Message:
    if matches:
        return message("{name} is ambiguous. Use one of: {names:,}", name=entry, names=sorted(matches))
    names = sorted(choices) or [message("none")]
    return message("The stacks do not use {name}. Valid here: {names:,}", name=entry, names=names)
