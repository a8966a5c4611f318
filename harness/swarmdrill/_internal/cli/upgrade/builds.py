"""Choose the containerd that an upgrade installs, and describe the builds of Docker that a rehearsal uses."""

import re
from collections.abc import Iterator
from dataclasses import replace
from urllib.parse import unquote

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import engine_choice
from swarmdrill._internal.cli.certify.output import print_warnings
from swarmdrill._internal.commands.upgrade.procedure.apt_mirror import select_build_for_suite
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.lab.machines.build import docker_repository, releases, sandbox, sources
from swarmdrill._internal.lab.machines.build.releases import EngineRelease

# The series of Debian's package `containerd` in each suite. The report has the exact version that ran.
_DEBIAN_CONTAINERD = {"bullseye": "1.4", "bookworm": "1.6", "trixie": "1.7", "forky": "2.1"}
_CONTAINERD_FILE = re.compile(r"(?:moby-)?(containerd(?:\.io)?)_(?:\d+:)?(\d+(?:\.\d+)*)")


def choose_builds(
    request: UpgradeRequest, settings: Settings, *, is_offline: bool, is_stated: bool = False
) -> UpgradeRequest:
    """Give each target from Docker's repository the newest containerd.io, as Docker's installer does.

    Warn if the upgrade changes between Debian's and Docker's builds, unless the drill names production's (`is_stated`).
    Raises UsageProblem.
    """
    if not is_stated:
        print_warnings([*_find_mixed_builds(request)])
    builds = {}
    for name in request.versions[1:]:
        release = releases.find_release(name)
        if release.is_from_docker and not docker_repository.pinned_containerd(release.packages):
            containerd = "" if is_offline or not sources.has_apt() else _find_newest_containerd(release)
            build = f"{release.version}{releases.CONTAINERD_SUFFIX}{containerd}"
            builds[name] = engine_choice.resolve_engine(build, release.base, settings) if release.base else build
    return replace(request, builds=builds)


def _find_newest_containerd(release: EngineRelease) -> str:
    """Ask the repository each time, because it changes. Without an answer, return the previous one."""
    record = releases.engines_directory() / f"newest-containerd-for-{release.version}"
    try:
        with sandbox.build_lock() as scratch:
            versions = sources.open_repository_apt(release, scratch).versions(docker_repository.CONTAINERD)
    except UsageProblem as problem:
        if not record.is_file():
            return ""  # the download reports the problem, unless the packages are cached
        previous = record.read_text(encoding="utf-8")
        text = message("containerd.io {version} may no longer be the newest: {why}", version=previous, why=problem)
        print_warnings([text])
        return previous
    if not versions:
        return ""
    record.parent.mkdir(parents=True, exist_ok=True)
    record.write_text(versions[-1], encoding="utf-8")
    return versions[-1]


def name_sources(request: UpgradeRequest, *, are_offered: bool) -> dict[str, str]:
    """Return each version's source. If the versions `are_offered` to the user's steps, it suits the nodes' Debian."""
    suite = releases.find_release(request.versions[0]).suite
    sources_by_name = {}
    for name in request.versions:
        release = releases.find_release(request.build_of(name))
        sources_by_name[name] = (select_build_for_suite(release, suite) if are_offered else release).source
    return sources_by_name


def describe_builds(request: UpgradeRequest) -> Iterator[Message]:
    """Yield a line for each version: whose build it is, and its containerd."""
    for name in request.versions:
        release = releases.find_release(request.build_of(name))
        build = release.source
        if _is_debians(release):
            build = message("Debian's build ({source})", source=release.source)
        elif _is_dockers(release):
            build = message("Docker's own build ({source})", source=release.source)
        containerd = _describe_containerd(release)
        yield message("Docker {name}: {build}, with {containerd}", name=name, build=build, containerd=containerd)


def _describe_containerd(release: EngineRelease) -> str:
    if match := next(filter(None, (_CONTAINERD_FILE.match(unquote(each.name)) for each in release.debs)), None):
        return f"{match[1]} {match[2]}"
    if release.programs:
        return message("the containerd among its programs")
    if pinned := docker_repository.pinned_containerd(release.packages):
        return f"{docker_repository.CONTAINERD} {pinned}"
    if docker_repository.OLD_CONTAINERD in release.packages:
        return message("the newest containerd.io 1.x")
    if docker_repository.CONTAINERD in release.packages:
        return message("the newest containerd.io")
    if _is_debians(release) and not release.files and release.suite in _DEBIAN_CONTAINERD:
        return f"containerd {_DEBIAN_CONTAINERD[release.suite]}"
    return message("a containerd that is known only after the installation")


def _find_mixed_builds(request: UpgradeRequest) -> Iterator[Message]:
    debians = [name for name in request.versions if _is_debians(releases.find_release(name))]
    dockers = [name for name in request.versions if _is_dockers(releases.find_release(name))]
    if debians and dockers:
        yield message(
            "This upgrade mixes Debian's build of Docker {debians} with Docker's own build of {dockers}, and they come "
            "with different versions of containerd. If production uses Docker's packages (docker-ce) throughout, "
            "write {names}.",
            debians=debians,
            dockers=dockers,
            names=[releases.find_release(name).version + releases.DOCKER_BUILD_SUFFIX for name in debians],
        )


def _is_debians(release: EngineRelease) -> bool:
    return "docker.io" in _list_package_names(release)


def _is_dockers(release: EngineRelease) -> bool:
    return "docker-ce" in _list_package_names(release)


def _list_package_names(release: EngineRelease) -> list[str]:
    from_files = (each.name.partition("_")[0] for each in release.debs)
    return [*(each.partition("=")[0] for each in release.packages), *from_files]
