"""Find out, without changing anything, why setup cannot make this host run labs."""

import os
import platform
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.host import pitfalls, tools
from swarmdrill._internal.host.setup import apt, requirements
from swarmdrill._internal.host.setup.requirements import Requirement


def find_obstacle(required: Sequence[Requirement], state_dir: Path) -> Message:
    """Return why setup cannot install what a quick start needs; empty if it can."""
    if problem := pitfalls.windows_drive_problem(state_dir) or pitfalls.old_keyring_problem():
        return problem
    packaged = [each for each in required if each.packages and not each.optional]
    statuses = requirements.check_requirements(packaged)
    missing = [each for each in packaged if not statuses[each.name].ok]
    for requirement in missing:
        if why := _installation_problem(requirement):
            return message("{name}: {why}", name=requirement.name, why=why)
    return NO_MESSAGE


def _installation_problem(requirement: Requirement) -> Message:
    if tools.find_program("apt-get") is None:
        return message("this system has no apt")
    if os.geteuid() != 0 and tools.find_program("sudo") is None:
        names = apt.names_to_suggest(requirement.packages)
        return message("root is needed to install {packages}", packages=" ".join(names))
    return upstream_advice(requirement)


def upstream_advice(requirement: Requirement) -> Message:
    """Return where to get a requirement that this system does not package in a usable version; otherwise nothing."""
    uses_apt = requirement.packages and tools.find_program("apt-get")
    if not requirement.upstream or not uses_apt or _is_packaged(requirement):
        return NO_MESSAGE
    return message(
        "this system's package sources have no version {needed} or later; install it from {url}",
        needed=tools.format_version(requirement.minimum_version),
        url=requirement.upstream,
    )


def _is_packaged(requirement: Requirement) -> bool:
    if offered := apt.candidate_version(requirement.packages[0]):
        return tools.parse_version(offered) >= requirement.minimum_version
    # apt's lists may be absent or incomplete until setup has updated them. Debian has every package.
    try:
        return platform.freedesktop_os_release()["ID"] == "debian"
    except OSError:
        return False
