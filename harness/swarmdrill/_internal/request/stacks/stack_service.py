"""Read what a service's container will see, from its stack alone: environment, command, mounts and files."""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base.documents.text_file import read_text
from swarmdrill._internal.base.durations import parse_seconds
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.needs import is_bound_volume
from swarmdrill._internal.request.stacks.resolved import Model, ResolvedStack, section
from swarmdrill._internal.request.stacks.substitutes import needs_remote_storage

_SCHEDULE_SECONDS = 900
_VOLUMES = PurePosixPath("/var/lib/docker/volumes")


@dataclass(frozen=True)
class NodeMount:
    """A named volume or a bind mount, with the `path` of its files on the node."""

    path: PurePosixPath
    target: PurePosixPath
    read_only: bool
    volume: str = ""  # STACK_KEY; empty for a bind mount
    is_remote: bool = False  # it needs a plugin or a file server

    def path_of(self, container_path: PurePosixPath) -> PurePosixPath:
        return self.path / container_path.relative_to(self.target)


@dataclass(frozen=True, eq=False)
class StackService:
    stack_name: str
    key: str
    stack: ResolvedStack

    @property
    def name(self) -> str:
        return f"{self.stack_name}_{self.key}"

    @property
    def model(self) -> Model:
        return section(self.stack.file.data, "services", self.key)

    @property
    def image(self) -> str:
        """The image's name, without a tag or digest."""
        return re.sub(r"(:[^/@]*)?(@.*)?$", "", str(self.model.get("image") or "")).lower()

    @property
    def command(self) -> str:
        parts = (self.model.get(key) or "" for key in ("entrypoint", "command"))
        return " ".join(" ".join(map(str, each)) if isinstance(each, list) else str(each) for each in parts).strip()

    @cached_property
    def environment(self) -> dict[str, str]:
        # Docker has merged the env files already, unless it rejected the stack.
        lines = [line for file in self.model.get("env_file") or () for line in read_if_text(Path(file)).splitlines()]
        assignments = [line for line in lines if re.match(r"\w+=", line)]
        return _as_mapping(assignments) | _as_mapping(self.model.get("environment"))

    @property
    def labels(self) -> dict[str, str]:
        return _as_mapping(self.model.get("labels")) | self.deploy_labels

    @property
    def deploy_labels(self) -> dict[str, str]:
        """The labels of the service itself, without those of its containers."""
        return _as_mapping(section(self.model, "deploy").get("labels"))

    @property
    def is_on_demand(self) -> bool:
        """Whether it is a job, has no replicas until something starts it, or has its schedule as its restart delay."""
        is_job = str(section(self.model, "deploy").get("mode")).endswith("-job")
        delay = parse_seconds(str(section(self.model, "deploy", "restart_policy").get("delay"))) or 0
        return is_job or delay >= _SCHEDULE_SECONDS or not placement.required_node_count(self.model)

    @cached_property
    def mounts(self) -> list[NodeMount]:
        entries = self.model.get("volumes") or ()
        return [self._mount(each) for each in entries if each.get("source") and each["type"] in ("bind", "volume")]

    def mount_at(self, container_path: PurePosixPath) -> NodeMount | None:
        """Return the innermost mount that holds a path."""
        holders = (each for each in self.mounts if container_path.is_relative_to(each.target))
        return max(holders, key=lambda each: len(each.target.parts), default=None)

    def is_named_in(self, text: str) -> bool:
        """Return whether a setting or command has one of this service's host names as a word."""
        networks = section(self.model, "networks")
        aliases = [alias for key in networks for alias in section(networks, key).get("aliases") or ()]
        names = filter(None, [self.key, self.model.get("hostname"), *aliases])
        choices = "|".join(re.escape(str(each)) for each in names)
        # Any stack prefix counts, because the name under which production deploys the stack may be unknown.
        return bool(re.search(rf"(?:^|[\s=@'\",]|//|\s-h)(tasks\.)?([\w-]+_)?({choices})(?![\w.-]|://)", text))

    def project_files(self, pattern: str) -> list[Path]:
        """Return the project's files that appear in the container under a path, whose last part may have wildcards."""
        wanted = PurePosixPath(pattern)
        found = []
        for target, source in self._supplied_paths():
            if wanted.name and target.match(pattern):
                found.append(source)
            elif wanted.name and wanted.parent.is_relative_to(target):
                directory = source / wanted.parent.relative_to(target)
                found += sorted(directory.glob(wanted.name)) if os.access(directory, os.R_OK) else []
        return [each for each in found if os.access(each, os.R_OK) and each.is_file()]

    def _supplied_paths(self) -> Iterator[tuple[PurePosixPath, Path]]:
        for kind, directory in (("configs", "/"), ("secrets", "/run/secrets")):
            for entry in self.model.get(kind) or ():
                if file := section(self.stack.file.data, kind, str(entry.get("source"))).get("file"):
                    yield PurePosixPath(directory, str(entry.get("target") or entry["source"])), Path(file)
        for mount in self.mounts:
            if mount.path.is_relative_to(Path.cwd()):  # other paths belong to the nodes, not to this host
                yield mount.target, Path(mount.path)

    def _mount(self, entry: Model) -> NodeMount:
        source, read_only = str(entry["source"]), bool(entry.get("read_only"))
        target = PurePosixPath("/", str(entry.get("target") or ""))
        if entry["type"] == "bind":
            return NodeMount(PurePosixPath(os.path.normpath(source)), target, read_only)
        volume, prefixed = section(self.stack.file.data, "volumes", source), f"{self.stack_name}_{source}"
        name = str(volume.get("name") or (source if volume.get("external") else prefixed))
        path = PurePosixPath(volume["driver_opts"]["device"]) if is_bound_volume(volume) else _VOLUMES / name / "_data"
        return NodeMount(path, target, read_only, prefixed, needs_remote_storage(volume))


def list_services(stacks: Mapping[str, ResolvedStack]) -> list[StackService]:
    return [StackService(name, key, stack) for name, stack in stacks.items() for key in stack.services]


def read_if_text(path: Path) -> str:
    """Return a file's text; empty if it is missing, unreadable or binary."""
    try:
        return read_text(path)
    except UsageProblem:
        return ""


def _as_mapping(entries: object) -> dict[str, str]:
    """Convert either Compose syntax, a mapping or a list of NAME=VALUE."""
    if isinstance(entries, dict):
        return {str(name): "" if value is None else str(value) for name, value in entries.items()}
    return dict(str(each).partition("=")[::2] for each in entries) if isinstance(entries, list) else {}
