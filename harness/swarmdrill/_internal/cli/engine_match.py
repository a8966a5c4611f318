"""Choose the engine that is closest to a real swarm's Docker version, and explain any difference. An engine is a Docker
build that lab nodes can run. Its name is its version, perhaps with a suffix: `28.5.2+docker`.
"""

from dataclasses import dataclass

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, message_from_error
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.commands.verify.plan import nearest_engine
from swarmdrill._internal.host import api_versions, client
from swarmdrill._internal.lab.machines.build import docker_repository, releases, sandbox, sources


@dataclass(frozen=True)
class EngineMatch:
    """An engine's `name`, and a `warning` if it is not the wanted version, or may not be available."""

    name: str
    warning: Message = NO_MESSAGE


def match_engine(version: str, default: str, *, offline: bool = False) -> EngineMatch:
    """Return an engine of exactly this version if one is listed or Docker's repository has it, else the nearest one.

    With `offline`, the repository is assumed to have it. Without a version, return `default`.
    """
    nearest = nearest_engine(version, default)
    if not version:
        warning = message("the swarm's Docker version is unknown, so {engine} is used", engine=nearest)
        return EngineMatch(nearest, NO_MESSAGE if offline else warning)  # an offline check runs no engine
    if _without_suffix(nearest) == version:
        return EngineMatch(nearest)
    if not docker_repository.is_full_version(version):
        reason = message("only released versions from 20.10 on can be downloaded")
    elif offline:
        note = message(
            "Docker {version} has to be downloaded from Docker's repository; if that fails, {engine} is used",
            version=version,
            engine=nearest,
        )
        return EngineMatch(version, note)
    else:
        reason = _why_unavailable(version)
        if not reason:
            return EngineMatch(version)
    return EngineMatch(nearest, _describe_substitution(nearest, version, reason))


def match_requested_engine(requested: str) -> EngineMatch:
    """Return the engine that the user names. For a Docker package (`5:29.1.3-...`), Debian's build is the fallback."""
    name = releases.resolve_version(requested)
    if not _can_fall_back_to_debian(requested):
        return EngineMatch(name)  # there is no choice between two builds
    docker_build = f"{name}{releases.DOCKER_BUILD_SUFFIX}"
    if reason := _why_unavailable(docker_build):
        debian_build = f"{name} ({releases.find_release(name).source})"
        return EngineMatch(name, _describe_substitution(debian_build, requested, reason))
    return EngineMatch(docker_build)


def describe_substitute_build(requested: str, engine: str) -> list[Message]:
    """Return a line for the report if `engine` is Debian's build, although one of Docker's packages was requested."""
    if not _can_fall_back_to_debian(requested):
        return []
    release = releases.find_release(engine)
    if release.repository or release.files:  # from Docker's repository or the user's files, so not Debian's
        return []
    line = message(
        "Debian's build of Docker {version} instead of Docker's package {package}",
        version=release.version,
        package=requested,
    )
    return [line]


def match_drill_engine(version: str) -> EngineMatch:
    """Return the engine to write into a drill file. A full version is kept even if only other hosts can download it."""
    version = _without_suffix(version)
    if not docker_repository.is_full_version(version):
        default_engine = next(option.default for option in OPTIONS if option.name == "engine")
        return match_engine(version, default_engine)
    if version in {**releases.builtin_releases(), **releases.user_releases()}:
        return EngineMatch(version)
    warning = message(
        "The lab downloads the swarm's Docker {version} from Docker's repository. Without access to it, "
        "pass its packages with --engine-from.",
        version=version,
    )
    return EngineMatch(version, warning)


def _without_suffix(name: str) -> str:
    return name.partition("+")[0]


def _can_fall_back_to_debian(requested: str) -> bool:
    """Whether `requested` names one of Docker's own packages, and Debian's build of that version is built in."""
    name = releases.resolve_version(requested)
    is_debian_build = name in releases.builtin_releases() and name not in releases.user_releases()
    return requested.startswith(docker_repository.EPOCH) and is_debian_build


def _describe_substitution(engine: str, version: str, reason: Message) -> Message:
    return message(
        "Docker {engine} is used instead of the swarm's {version}: {reason}",
        engine=engine,
        version=version,
        reason=reason,
    )


def _why_unavailable(name: str) -> Message:
    """Return why this host cannot run Docker's own build of a version; empty if it can."""
    if not sources.has_apt():
        return message("this host has no apt to download it with")
    release = releases.find_release(name)
    try:
        api_versions.require_compatible_api(client.client_path(), release.version)
        with sandbox.build_lock() as scratch:
            sources.open_repository_apt(release, scratch)
    except (UsageProblem, LabBroken) as problem:
        return message_from_error(problem)
    return NO_MESSAGE
