"""Describe Docker's own apt repository, which supplies the versions that the built-in `engines.toml` lacks."""

import re
from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.host.tools import parse_version

URL = "https://download.docker.com/linux/debian"
INSTALLER_URL = "https://get.docker.com"
EPOCH = "5:"  # starts the version of the engine's packages: 5:29.1.3-1~debian.12~bookworm
# Docker Release (CE deb), 9DC8 5822 9FC7 DD38 854A E2D8 8D81 803C 0EBF CD88, as in Debian's extrepo-offline-data.
SIGNING_KEY = Path(__file__).parents[1] / "nodes" / "docker.asc"
# The build replaces this placeholder with the key's real path, which would otherwise change the node image's digest.
SIGNED_BY = "[signed-by=docker.asc]"
CONTAINERD = "containerd.io"  # the package with containerd and runc
_ROOTLESS_EXTRAS = "docker-ce-rootless-extras"
USUAL_PLUGINS = ("docker-buildx-plugin", "docker-compose-plugin", _ROOTLESS_EXTRAS)  # Docker's guide installs these
PLUGINS = (*USUAL_PLUGINS, "docker-model-plugin", "docker-scan-plugin")
PACKAGES = ("docker-ce", "docker-ce-cli", CONTAINERD, *PLUGINS)
OLD_CONTAINERD = f"{CONTAINERD}=1.*"
_PINNED_CONTAINERD = re.compile(r"containerd\.io=(\d+\.\d+\.\d+)(?:-.*)?")
# 20.10.x, or MAJOR.MINOR.PATCH with a major version from 23 to 99. No number has a leading zero.
_VERSION = re.compile(r"(?:20\.10|(?:2[3-9]|[3-9][0-9])\.(?:0|[1-9][0-9]?))\.(?:0|[1-9][0-9]?)")


def is_full_version(name: str) -> bool:
    """Whether `name` is a full Docker version from 20.10 on. The repository is not contacted."""
    return bool(_VERSION.fullmatch(name))


def debian_suite(version: str) -> str:
    """Return the Debian suite for a version. Most versions share one, so that upgrades between them are in place."""
    return "bookworm" if parse_version(version) >= (23,) else "bullseye"


def package_patterns(version: str, containerd: str | None = None) -> tuple[str, ...]:
    """Return apt's patterns for a version.

    `containerd` is a version of containerd.io, "" for the newest, or None for the series that Docker was released with.
    """
    pattern = _version_pattern(version)
    runtime = f"{CONTAINERD}={containerd}-*" if containerd else CONTAINERD
    if containerd is None and parse_version(version) < (29,):
        runtime = OLD_CONTAINERD
    return f"docker-ce={pattern}", f"docker-ce-cli={pattern}", runtime


def plugin_pattern(name: str, version: str) -> str:
    """Return apt's pattern for one of `PLUGINS`. Only the rootless extras have the engine's version."""
    return f"{name}={_version_pattern(version)}" if name == _ROOTLESS_EXTRAS else name


def _version_pattern(version: str) -> str:
    # For example 5:29.1.3-1~debian.12~bookworm and 5:20.10.17~3-0~debian-bullseye.
    return f"{EPOCH}{version}-*" if parse_version(version) >= (23,) else f"{EPOCH}{version}~*"


def pinned_containerd(patterns: Iterable[str]) -> str:
    """Return the exact version of containerd.io that apt's patterns select; empty if they leave it open."""
    return next((match[1] for match in map(_PINNED_CONTAINERD.fullmatch, patterns) if match), "")
