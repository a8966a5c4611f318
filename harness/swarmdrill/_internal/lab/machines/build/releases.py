"""Look up releases: the Docker versions that nodes can have.

A release comes from a catalogue (the built-in `engines.toml` or the user's), from Docker's apt repository, or from a
custom engine: files that the user supplied, stored with a one-entry catalogue in `engines_directory()/VERSION+DIGEST`.
"""

import hashlib
import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.documents.text_file import load_toml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host import docker_mirror
from swarmdrill._internal.lab.machines.build import docker_repository

CATALOGUE = Path(__file__).parents[1] / "nodes" / "engines.toml"
USER_CATALOGUE = "engines.toml"  # in the project directory
_USED_VERSIONS_DIRECTORY = "from-docker"  # has an empty file for each version that was used from Docker's repository
# Selects Docker's own build of a version that a catalogue also has, as in `28.5.2+docker`.
DOCKER_BUILD_SUFFIX = "+docker"
# Selects Docker's build with one version of containerd.io, as in `28.5.2+containerd2.2.1`, or else with the newest.
CONTAINERD_SUFFIX = "+containerd"
_REPOSITORY_NAME = re.compile(r"(?P<version>[\d.]+)(?:\+docker|\+containerd(?:\d+\.\d+\.\d+|))?")
SNAPSHOT_ID = r"\d{8}T\d{6}Z"
# For each suite whose support has ended, and which will therefore leave the mirrors, a snapshot from its last month.
_SUITE_SNAPSHOTS = {"bullseye": "20260801T000000Z"}
_ENTRY_KEYS = frozenset({"suite", "packages", "expired_release_ok", "repository", "files", "base", "origin", "archive"})


@dataclass(frozen=True)
class EngineRelease:
    """A Docker Engine version and its source.

    Args:
        version: the version that the engine reports.
        suite: the Debian suite that its nodes are built from.
        packages: the packages to install from the suite or the `repository`.
        expired_release_ok: whether apt accepts a Release file that is past its Valid-Until date.
        repository: an additional sources.list line, such as Docker's own; empty for none.
        files: a directory of Debian packages or of Docker's static binaries.
        content: a digest of `files`.
        base: an OCI image of that suite to build container nodes from; empty to build from packages.
        name: the name that selects it: the version, plus `+` and a digest for a custom engine.
        origin: the original source, if the files are a copy.
        archive: the URL or ID of a Debian snapshot, used once the mirror no longer has the suite or the version.
        mirror: the Debian archive to build from; set by `sources.locate_sources`.
    """

    version: str
    suite: str
    packages: tuple[str, ...]
    expired_release_ok: bool
    repository: str = ""
    files: Path | None = field(default=None, repr=False)
    content: str = ""
    base: str = ""
    name: str = ""
    origin: str = field(default="", repr=False)
    archive: str = field(default="", repr=False)
    mirror: str = field(default="", repr=False)

    @property
    def is_from_docker(self) -> bool:
        return docker_repository.SIGNED_BY in self.repository  # true for a mirror of Docker's repository too

    @property
    def debs(self) -> tuple[Path, ...]:
        return tuple(sorted(self.files.glob("*.deb"))) if self.files else ()

    @property
    def programs(self) -> Path | None:
        return self.files if self.files and not self.debs else None  # the directory of static binaries

    @property
    def source(self) -> str:
        source = str(self.origin or self.files or self.repository or f"Debian {self.suite}")
        return f"{source}, on {self.base}" if self.base else source


def builtin_releases() -> dict[str, EngineRelease]:
    """Return the built-in releases by version, oldest first."""
    return _read_catalogue(CATALOGUE)


def user_releases() -> dict[str, EngineRelease]:
    """Return the releases in the user's `engines.toml` by version. Raises UsageProblem if it is invalid."""
    file = locations.project_directory() / USER_CATALOGUE
    return _read_catalogue(file) if file.is_file() else {}


def engines_directory() -> Path:
    return locations.state_directory() / "engines"


def known_releases() -> dict[str, EngineRelease]:
    """Return by name the catalogues' releases, the custom engines, and Docker's builds used on this computer."""
    custom = {}
    for file in sorted(engines_directory().glob(f"*+*/{USER_CATALOGUE}")):  # VERSION+DIGEST/engines.toml
        custom.update(_read_catalogue(file))
    releases = {**builtin_releases(), **user_releases(), **custom}
    used_versions = sorted(file.name for file in engines_directory().glob(f"{_USED_VERSIONS_DIRECTORY}/*"))
    for name in used_versions:
        if is_docker_repository_name(name) and name not in releases:
            releases[name] = _release_from_docker_repository(name)
    return releases


def remember_release(release: EngineRelease) -> None:
    """Record a release from Docker's repository, so that `known_releases` lists it, whatever its containerd."""
    if release.is_from_docker:
        is_variant = CONTAINERD_SUFFIX in release.name
        name = resolve_version(release.version + DOCKER_BUILD_SUFFIX) if is_variant else release.name
        (engines_directory() / _USED_VERSIONS_DIRECTORY).mkdir(parents=True, exist_ok=True)
        (engines_directory() / _USED_VERSIONS_DIRECTORY / name).touch()


def resolve_version(name: str) -> str:
    """Return the release name for `v28.5.2`, a package version or a unique prefix like `28`; else return `name`."""
    catalogue = {**builtin_releases(), **user_releases()}
    # Extract 28.5.2 from `v28.5.2`, `28.5.2+docker`, or Debian package versions (`5:28.5.2-1`, `28.5.2+dfsg1`).
    match = re.fullmatch(r"(?:v|\d+:)?(\d+(?:\.\d+){0,2})(?:\+docker|(?:\+dfsg|[-~]\d)\S*)?", name)
    if name in catalogue or not match:  # already a release name, or not a version at all
        return name
    version = match[1]
    wants_docker_build = name.endswith(DOCKER_BUILD_SUFFIX)
    if docker_repository.is_full_version(version):
        needs_suffix = wants_docker_build and version in catalogue  # otherwise the plain version means Docker's build
        return f"{version}{DOCKER_BUILD_SUFFIX}" if needs_suffix else version
    if wants_docker_build:  # `+docker` needs a full version, so the prefix is not expanded
        return name
    # Expand a prefix. Try the catalogues alone first, so that other engines used earlier cannot make it ambiguous.
    prefix = f"{version}."
    catalogue_matches = [each for each in catalogue if each == version or each.startswith(prefix)]
    matches = catalogue_matches or [each for each in known_releases() if each.startswith(prefix)]
    return matches[0] if len(matches) == 1 else name


def find_release(name: str) -> EngineRelease:
    """Look a name up in the custom engines, the catalogues, then Docker's repository. Raises UsageProblem."""
    file = engines_directory() / name / USER_CATALOGUE
    is_custom_engine = "+" in name and file.is_file()
    releases = _read_catalogue(file) if is_custom_engine else {**builtin_releases(), **user_releases()}
    if name in releases:
        return releases[name]
    if is_docker_repository_name(name):
        return _release_from_docker_repository(name)
    problem = message(
        "Docker Engine '{version}' is not in the catalogue; choose one of {known:,}, "
        "or any full version from 20.10 on, such as 29.1.3",
        version=name,
        known=releases,
    )
    raise UsageProblem(problem)


def is_docker_repository_name(name: str) -> bool:
    match = _REPOSITORY_NAME.fullmatch(name)
    return match is not None and docker_repository.is_full_version(match["version"])


def _release_from_docker_repository(name: str) -> EngineRelease:
    version = name.partition("+")[0]
    _, has_containerd, containerd = name.partition(CONTAINERD_SUFFIX)
    suite = docker_repository.debian_suite(version)
    url = docker_mirror.repository_url(docker_repository.URL)
    return EngineRelease(
        version=version,
        suite=suite,
        packages=docker_repository.package_patterns(version, containerd if has_containerd else None),
        expired_release_ok=False,
        repository=f"deb {docker_repository.SIGNED_BY} {url} {suite} stable",
        name=name,
        origin=f"{url} {suite}",
        archive=_SUITE_SNAPSHOTS.get(suite, ""),
    )


def for_suite(release: EngineRelease, suite: str) -> EngineRelease:
    """Return a release of Docker's repository as it is built for another Debian suite."""
    repository = release.repository.replace(f" {release.suite} ", f" {suite} ")
    return replace(
        release, suite=suite, repository=repository, origin=release.origin.removesuffix(release.suite) + suite
    )


def _read_catalogue(file: Path) -> dict[str, EngineRelease]:
    try:
        document = load_toml(file)
        return {name: _parse_release(file, name, entry) for name, entry in document["engine"].items()}
    except KeyError, AttributeError, TypeError:
        example = '[engine."28.1.1"]'
        problem = message("{file}: each engine must be a TOML table, such as {table}", file=file, table=example)
        raise UsageProblem(problem) from None


def _parse_release(file: Path, name: str, entry: Mapping[str, Any]) -> EngineRelease:
    def entry_error(reason: str) -> UsageProblem:
        return UsageProblem(message("{file}: engine {version}: {what}", file=file, version=name, what=reason))

    if unknown := sorted(entry.keys() - _ENTRY_KEYS):
        raise entry_error(f"unknown field {unknown[0]}; the valid fields are {', '.join(sorted(_ENTRY_KEYS))}")
    if not isinstance(entry.get("suite"), str):
        raise entry_error("suite is missing: set it to the nodes' Debian release, such as trixie")
    if not re.fullmatch(r"[a-z][a-z0-9-]*", entry["suite"]):
        raise entry_error("suite must be the name of a Debian release in lower case, such as trixie")
    packages = entry.get("packages", [])
    if not isinstance(packages, list) or not all(isinstance(each, str) for each in packages):
        raise entry_error('packages must be a list of names: ["docker-ce"]')
    if not all(isinstance(entry.get(key, ""), str) for key in ("files", "repository", "base", "origin")):
        raise entry_error("files, repository and base must be strings")
    archive = entry.get("archive", _SUITE_SNAPSHOTS.get(entry["suite"], ""))
    if not isinstance(archive, str) or not re.fullmatch(rf"(https?://\S+|{SNAPSHOT_ID})?", archive):
        raise entry_error("archive must be the HTTP or HTTPS URL of a Debian archive, or the ID of a snapshot")
    repository = entry.get("repository", "")
    apt_options, _, _ = repository.partition("]")  # the line is `deb [OPTIONS] URL SUITE COMPONENT`
    may_skip_signature_check = re.search("trusted=|allow-", apt_options)
    if repository and ("signed-by=" not in repository or may_skip_signature_check):
        raise entry_error("its repository has to be signed: deb [signed-by=KEY] URL SUITE COMPONENT")
    files = file.parent / entry["files"] if "files" in entry else None
    if files is not None and not (list(files.glob("*.deb")) or (files / "dockerd").is_file()):
        raise entry_error(f"there are neither .deb files nor a dockerd in {files}")
    if not packages and files is None:
        raise entry_error("there is nothing to install: set packages or files")
    return EngineRelease(
        version=name.partition("+")[0],  # without a custom engine's digest
        suite=entry["suite"],
        packages=tuple(packages),
        expired_release_ok=entry.get("expired_release_ok", False),
        repository=repository,
        files=files,
        content=directory_digest(files) if files else "",
        base=entry.get("base", ""),
        name=name,
        origin=entry.get("origin", ""),
        archive=archive,
    )


@cache
def directory_digest(directory: Path) -> str:
    """Return a 12-digit hex digest of the names and contents of a directory's files."""
    digest = hashlib.sha256()
    for path in sorted(directory.iterdir()):
        if path.is_file():
            with path.open("rb") as content:
                digest.update(f"{path.name} {hashlib.file_digest(content, 'sha256').hexdigest()}\n".encode())
    return digest.hexdigest()[:12]
