"""Select the builds of Docker by the packages that production has, which `upgrade.packages` or --from names."""

from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.upgrade.flags import UpgradeOptions
from swarmdrill._internal.lab.machines.build import docker_repository, releases
from swarmdrill._internal.request.drill_file import LoadedDrill

_DOCKERS, _DEBIANS = "docker-ce", "docker.io"


def with_production_packages(options: UpgradeOptions, drill: LoadedDrill) -> UpgradeOptions:
    """Return the options with Docker's own builds, if production has those. Raises UsageProblem."""
    section = drill.spec.upgrade
    if not (options.before and options.after and (section.packages or section.installs_packages)):
        return options
    implied = _read_packages_from(options.before)
    if not section.packages and not implied and _is_built_by_both(options.before):
        problem = message(
            "Installing Docker's packages restarts Docker, and installing Debian's does not. Add one of these lines "
            "under `upgrade`, to say which production has (`dpkg -S /usr/bin/dockerd /usr/sbin/dockerd` shows it):\n"
            "  packages: docker-ce\n  packages: docker.io"
        )
        raise drill.file.error_at(("upgrade",), problem)
    if section.packages and implied and section.packages != implied:
        problem = message(
            "Production has {packages}, but --from={version} selects {other}. Change one of them. "
            "The lab has docker.io in the versions {versions:,}.",
            packages=section.packages,
            version=options.before,
            other=implied,
            versions=releases.builtin_releases(),
        )
        raise drill.file.error_at(("upgrade", "packages"), problem)
    if (section.packages or implied) != _DOCKERS:
        return options
    before, *via, after = map(_select_dockers_build, (options.before, *options.via, options.after))
    return replace(options, before=before, via=via, after=after)


def _is_built_by_both(version: str) -> bool:
    """Whether this is one of the built-in versions, which Docker's repository has too."""
    return releases.resolve_version(version) in releases.builtin_releases().keys() - releases.user_releases().keys()


def _read_packages_from(version: str) -> str:
    """Return whose packages a version selects; empty if it could be either's, or is the user's own build."""
    if _is_built_by_both(version):
        if version.startswith(docker_repository.EPOCH):
            return _DOCKERS
        return _DEBIANS if "+dfsg" in version else ""
    name = releases.resolve_version(version)
    is_dockers = name not in releases.user_releases() and releases.is_docker_repository_name(name)
    return _DOCKERS if is_dockers else ""


def _select_dockers_build(version: str) -> str:
    if _is_built_by_both(version) and "+dfsg" not in version:
        return releases.resolve_version(version) + releases.DOCKER_BUILD_SUFFIX
    return version
