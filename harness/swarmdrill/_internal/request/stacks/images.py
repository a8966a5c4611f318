"""Find the source of each image, and pull images on the host."""

import json
import tarfile
from base64 import b64encode
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY
from swarmdrill._internal.request.drill_file import LoadedDrill, Login
from swarmdrill._internal.request.stacks.placement import MAX_MANAGERS, MAX_WORKERS, lab_nodes

TRANSFER_TIMEOUT_SECONDS = 1800
JOB_IMAGES_VARIABLE = "SWARMDRILL_JOB_IMAGES"
_LAUNCHER_VARIABLE = "_LAUNCHED"  # set by container/swarmdrill, whose job images are those of the user's own Docker
_LAB_MACHINES = {"client", *lab_nodes(MAX_MANAGERS, MAX_WORKERS, {})}
_DOCKER_HUB = "docker.io"
_MAX_MANIFEST_BYTES = 10_000_000


class Source(Enum):
    """The sources of an image, in order of precedence."""

    ARCHIVE = auto()
    STAND_IN = auto()  # a stub server that replaces the real image
    LAB = auto()  # the drill's steps, or a registry that the drill itself runs on a lab machine
    HOST = auto()
    REGISTRY = auto()
    BUILT_IN = auto()  # swarmdrill's own workload image; in its own stacks, it comes before the host's
    MISSING = auto()


@dataclass
class ImageSources:
    archived_names: Collection[str]  # the canonical names of the images in the drill's archives
    host: Host
    allows_pulls: bool = False  # whether the nodes may pull from a registry
    use_stand_ins: bool = False  # whether a stub server replaces each image that is in no archive
    archived_volumes: Mapping[str, Sequence[str]] = field(default_factory=dict)  # the archived images' VOLUME paths
    named: Collection[str] = ()  # the images that the drill lists by name, which no stub replaces
    archived_architectures: Mapping[str, str] = field(default_factory=dict)
    prefers_built_in: bool = False  # the stack is swarmdrill's own
    built: Collection[str] = ()  # the canonical names of the images that the deploy steps put on the nodes

    def source_of(self, image: str) -> Source:
        if any(name in self.archived_names for name in _possible_names(image)):
            return Source.ARCHIVE
        if self.use_stand_ins and canonical_image(image) not in map(canonical_image, self.named):
            return Source.STAND_IN
        if is_lab_registry(registry_of(image)) or canonical_image(image) in self.built:
            return Source.LAB
        if canonical_image(image) in job_images(self.host):  # supplied by a CI job, so it must not be pulled
            return Source.HOST
        if self.allows_pulls:  # a digest names the same image everywhere, and only a pull on the nodes keeps it
            return Source.HOST if self.is_on_host(image) and "@" not in image else Source.REGISTRY
        is_built_in = canonical_image(image) == WORKLOAD_IMAGE
        if not (is_built_in and self.prefers_built_in) and self.is_on_host(image):
            return Source.HOST
        return Source.BUILT_IN if is_built_in else Source.MISSING

    def is_on_host(self, image: str) -> bool:
        return canonical_image(image) in self._host_images | job_images(self.host)

    def describe_unpulled(self, images: Iterable[str]) -> Iterator[Message]:
        """Name the images that may be older than the registry's. A CI job reports on its own images."""
        is_launched = bool(self.host.environment().get(_LAUNCHER_VARIABLE))
        candidates = {*images} - (set() if is_launched else job_images(self.host))
        names = sorted(each for each in candidates if "@" not in each and self.is_on_host(each))
        if self.allows_pulls and names:
            yield message(
                "the lab takes {images:,} from this host without a pull; to refresh an image, run `docker pull IMAGE`",
                images=names,
            ).with_kind(NoteKind.ROUTINE)

    def architecture_of(self, image: str) -> str:
        """Return the processor, such as `arm64`, of an image from an archive or this host; empty if it is unknown."""
        if self.source_of(image) is Source.HOST:
            with suppress(ClientFailed):
                name = name_on_host(image, self.host)
                return self.host.docker("image", "inspect", "--format={{.Architecture}}", "--", name).strip()
        return next(filter(None, map(self.archived_architectures.get, _possible_names(image))), "")

    def volume_paths(self, images: Collection[str]) -> dict[str, Sequence[str]]:
        """Return the VOLUME paths of those images that an archive or the host's Docker has. Nothing is pulled."""
        archived = self.archived_volumes  # an image may be stored under any of its possible names
        paths = {image: archived[name] for image in images for name in _possible_names(image) if name in archived}
        on_host = sorted(each for each in images if each not in paths and self.is_on_host(each))
        if on_host:
            with suppress(ClientFailed, ValueError):  # the paths of these images then stay unknown
                names = [name_on_host(each, self.host) for each in on_host]
                lines = self.host.docker("image", "inspect", "--format={{json .Config}}", "--", *names).splitlines()
                paths |= dict(zip(on_host, (_volume_paths(json.loads(each)) for each in lines), strict=True))
        return paths

    @cached_property
    def _host_images(self) -> set[str]:
        with suppress(ClientFailed):  # a host that runs virtual machines needs no engine
            format_option = "--format={{.Repository}}:{{.Tag}} {{.Repository}}@{{.Digest}}"
            # Without --all, clients from 29 on hide an image that has a digest but no tag.
            return set(self.host.docker("images", "--all", "--digests", format_option).split())
        return set()


def has_only_built_in_stacks(drill: LoadedDrill) -> bool:
    files = (drill.resolve_path(each.file) for each in drill.spec.all_stacks)
    return not drill.spec.deploy and all(each.is_relative_to(locations.PACKAGE_DIRECTORY) for each in files)


def _possible_names(image: str) -> tuple[str, ...]:
    without_digest, _, _ = image.partition("@")
    return canonical_image(without_digest), canonical_image(image), image  # by tag, by digest, or by image id


def _volume_paths(config: object) -> tuple[str, ...]:
    paths = config.get("Volumes") if isinstance(config, dict) else None
    return tuple(paths) if isinstance(paths, dict) else ()


def canonical_image(image: str) -> str:
    """Return `name:tag` or `name@digest`, as `docker images` prints it."""
    name, _, digest = image.removeprefix("index.docker.io/").removeprefix(f"{_DOCKER_HUB}/").partition("@")
    namespace, slash, name_and_tag = name.removeprefix("library/").rpartition("/")  # the namespace may have a :port
    repository, _, tag = name_and_tag.partition(":")
    return f"{namespace}{slash}{repository}" + (f"@{digest}" if digest else f":{tag or 'latest'}")


def registry_of(image: str) -> str:
    """Return the registry's host, with its port."""
    first_part, slash, _ = canonical_image(image).partition("/")
    is_host = "." in first_part or ":" in first_part or first_part == "localhost"
    return first_part if slash and is_host else _DOCKER_HUB


def is_lab_registry(registry: str) -> bool:
    return registry.partition(":")[0] in _LAB_MACHINES


def pinned_tag(image: str) -> str:
    """Return the tag under which nodes get an image that is named by digest: `docker load` drops digests."""
    return f"{LOCAL_REGISTRY}/pinned:{image.rpartition(':')[2]}"


def job_images(host: Host) -> set[str]:
    """Return the canonical names of the images that a CI job has put into the host's Docker. None is pulled again."""
    return set(host.environment().get(JOB_IMAGES_VARIABLE, "").split())


def name_on_host(image: str, host: Host) -> str:
    """Return an image's name in the host's Docker. One that a CI job loaded by digest has only its `pinned_tag`."""
    return pinned_tag(image) if "@" in image and canonical_image(image) in job_images(host) else image


@dataclass(frozen=True)
class ArchivedImage:
    volume_paths: tuple[str, ...] = ()
    architecture: str = ""


def read_archived_images(archive: Path) -> dict[str, ArchivedImage] | None:
    """Return the images in a `docker save` archive by name and id, or None if it cannot be listed."""
    with suppress(tarfile.TarError, OSError, EOFError, ValueError, LookupError, TypeError):
        manifest, configs = _read_archive(archive)
        images: dict[str, ArchivedImage] = {}
        for entry in manifest:
            image_id = f"sha256:{Path(entry['Config']).stem}"
            tags = [canonical_image(str(tag)) for tag in entry["RepoTags"] or ()]
            images |= dict.fromkeys([image_id, *tags], configs.get(entry["Config"], ArchivedImage()))
        return images
    return None


def read_archived_volume_paths(archive: Path) -> dict[str, tuple[str, ...]] | None:
    """Return the VOLUME paths in a `docker save` archive by image name and id, or None if it cannot be listed."""
    images = read_archived_images(archive)
    return None if images is None else {name: each.volume_paths for name, each in images.items()}


def _read_archive(archive: Path) -> tuple[Any, dict[str, ArchivedImage]]:
    """Return the manifest, and the image configs by file name.

    The manifest comes last, so configs are recognized by their content. That takes one pass over a compressed archive.
    """
    manifest, configs = None, {}
    with tarfile.open(archive) as tar:
        for member in tar:
            name = member.name.removeprefix("./")
            file = tar.extractfile(member) if member.isfile() and member.size <= _MAX_MANIFEST_BYTES else None
            if not file:
                continue
            if name == "manifest.json":
                manifest = json.load(file)
            elif file.read(1) == b"{":  # JSON, so possibly an image config
                with suppress(ValueError, RecursionError):
                    document = json.loads(b"{" + file.read())
                    architecture = str(document.get("architecture") or "")
                    configs[name] = ArchivedImage(_volume_paths(document.get("config")), architecture)
    return manifest, configs


def pull(images: Iterable[str], host: Host, logins: Sequence[Login], environment: Mapping[str, str]) -> dict[str, str]:
    """Pull each image on the host, and return Docker's errors by image. The user's Docker config is not changed."""
    errors = {}
    # Append a dummy image name to each login's registry, so that `registry_of` spells it as it does for the images.
    login_by_registry = {registry_of(f"{each.registry.split('://')[-1]}/image"): each for each in logins}
    for image in images:
        with TemporaryDirectory() as config:
            server = registry_of(image)
            if login := login_by_registry.get(server):
                auth = b64encode(f"{login.username}:{environment[login.password_env]}".encode()).decode()
                auths = {f"https://index.{_DOCKER_HUB}/v1/" if server == _DOCKER_HUB else server: {"auth": auth}}
                Path(config, "config.json").write_text(json.dumps({"auths": auths}), encoding="utf-8")
            options = [f"--config={config}"] if login else []
            try:
                host.docker(*options, "pull", "--quiet", "--", image, timeout=TRANSFER_TIMEOUT_SECONDS)
            except ClientFailed as error:
                errors[image] = error.stderr
    return errors
