"""Warn of the mount with which PostgreSQL's official image, and those built on it, refuse to start from version 18."""

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.stacks.images import ImageSources
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import StackService, list_services

_OLD_MOUNT = PurePosixPath("/var/lib/postgresql/data")
_DEFAULT_DIRECTORY = re.compile(r"(/var/lib/postgresql/\d+/docker)?")
_STARTS_SERVER = re.compile(r"$|-|(\S*/)?postgres(\s|$)|.*docker-entrypoint\.sh", re.DOTALL)
_NEW = r"(1[89]|[2-9]\d)\b"
# A tag without a version follows the newest one, unless its Debian release ended before version 18.
_NEW_IMAGE = re.compile(
    rf"(.*/)?(postgres|postgis)(:({_NEW}|latest|alpine|bookworm|trixie|forky).*)?"
    rf"|(.*/)?(pgvector|timescaledb):(.*-)?pg{_NEW}.*"
)


def find_refused_mounts(stacks: Mapping[str, ResolvedStack], sources: ImageSources | None = None) -> Iterator[Message]:
    """Yield a warning for each such service. Without `sources`, only the images' names are known."""
    services = [each for each in list_services(stacks) if _starts_with_old_mount(each)]
    volumes = sources.volume_paths({_image_of(each) for each in services}) if services and sources else {}
    for service in services:
        if _has_new_layout(_image_of(service), volumes.get(_image_of(service), ())):
            yield message(
                "From version 18, the image of {name} does not start with a mount at {path}. "
                "Name your version in its tag, or mount {parent} instead.",
                name=service.name,
                path=str(_OLD_MOUNT),
                parent=str(_OLD_MOUNT.parent),
            )


def _image_of(service: StackService) -> str:
    return str(service.model.get("image") or "")


def _starts_with_old_mount(service: StackService) -> bool:
    return (
        any(each.target == _OLD_MOUNT for each in service.mounts)
        and bool(_DEFAULT_DIRECTORY.fullmatch(service.environment.get("PGDATA", "")))
        and bool(_STARTS_SERVER.match(service.command))
    )


def _has_new_layout(image: str, volume_paths: Sequence[str]) -> bool:
    """Judge by the image's name, or by its VOLUME if the image is at hand."""
    has_new_volume = str(_OLD_MOUNT.parent) in volume_paths and str(_OLD_MOUNT) not in volume_paths
    return has_new_volume or bool(_NEW_IMAGE.fullmatch(image))
