"""Query and install Debian packages with apt."""

import os
import re
from collections.abc import Sequence
from pathlib import Path

from swarmdrill._internal.base import programs
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.host import tools
from swarmdrill._internal.host.setup import steps, sudo

PACKAGE_LISTS_DIRECTORY = Path("/var/lib/apt/lists")
_UPDATE_SECONDS = 600
INSTALL_TIMEOUT_SECONDS = 1800
# Recommended packages are skipped, because Vagrant's would install libvirt and QEMU on a containers-only host. The lock
# timeout waits for another running apt, as the `apt` command does.
_INSTALL_COMMAND = (
    *("env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "--yes", "--no-install-recommends"),
    *("-o", "DPkg::Lock::Timeout=120"),
)
UPDATE_COMMAND = ("apt-get", "update", "--quiet")
LISTS_DESCRIPTION = message("apt's package lists")


def root_prefix() -> tuple[str, ...] | None:
    """Return the prefix for commands that need root: empty for root, sudo, or None if neither works."""
    return () if os.geteuid() == 0 else sudo.prefix()


def has_package_lists() -> bool:
    """Whether apt knows any package: a fresh machine has no lists before the first update."""
    return any(PACKAGE_LISTS_DIRECTORY.glob("*_Packages*"))


def candidate_version(package: str, options: Sequence[str] = ()) -> str:
    """Return the version that apt would install with these `options`, without its epoch; empty if there is none."""
    if tools.find_program("apt-cache") is None:
        return ""
    command = ["apt-cache", "policy", package, *options]
    policy = programs.run(command, timeout=programs.CALL_TIMEOUT_SECONDS, more={"LC_ALL": "C"})
    match = re.search(r"^ +Candidate: (?:\d+:)?(\d\S*)$", policy.stdout, re.MULTILINE)
    return match.group(1) if match else ""


def index_targets(columns: str) -> list[str]:
    """Return one line per configured package list, in the `apt-get indextargets` format `columns`."""
    if tools.find_program("apt-get") is None:
        return []
    command = ["apt-get", "indextargets", "--format", columns, "Created-By: Packages"]
    return programs.run(command, timeout=programs.CALL_TIMEOUT_SECONDS).stdout.splitlines()


def resolve_alternatives(packages: Sequence[str]) -> tuple[list[str], list[str]]:
    """Split `packages` (`a|b` for alternatives) into the unique names to install and the unavailable entries."""
    first_available = {entry: _find_first_available(entry) for entry in packages}
    names = [name for name in first_available.values() if name]
    absent = [entry for entry in packages if first_available[entry] is None]
    return list(dict.fromkeys(names)), absent


def _find_first_available(entry: str) -> str | None:
    return next((name for name in entry.split("|") if candidate_version(name)), None)


def install_command(packages: Sequence[str], sudo_prefix: Sequence[str] = (), options: Sequence[str] = ()) -> list[str]:
    return [*sudo_prefix, *_INSTALL_COMMAND, *options, *packages]


def require_root_prefix(packages: Sequence[str]) -> tuple[str, ...]:
    """Return `root_prefix()`. Raises UserMustAct with instructions if the user cannot become root or has no apt."""
    names = names_to_suggest(packages)
    if tools.find_program("apt-get") is None:
        problem = message(
            "this system has no apt; install the equivalents of these Debian packages, then run `{setup}` again:"
            " {names}",
            setup=suggest_command("setup"),
            names=" ".join(names),
        )
        raise steps.UserMustAct(problem)
    if (prefix := root_prefix()) is None:
        raise root_needed_error(sudo.command_line([installation(packages)]))
    return prefix


def installation(packages: Sequence[str]) -> sudo.RootChange:
    """Return the change that installs `packages`. Its commands also work before apt's first update."""
    names = names_to_suggest(packages)
    undecided = [entry for entry in packages if "|" in entry and not _find_first_available(entry)]
    # Unlike a name, a pattern may match nothing (apt-patterns(7)).
    patterns = [f"?exact-name({name})" for entry in undecided for name in entry.split("|")[:-1]]
    commands = [UPDATE_COMMAND, install_command([*patterns, *names])]
    return sudo.RootChange(message("install {packages:,}", packages=names), commands)


def names_to_suggest(packages: Sequence[str]) -> list[str]:
    """Return the names that a user would give to apt for `packages` (`a|b` for alternatives)."""
    return list(dict.fromkeys(map(_name_to_suggest, packages)))


def _name_to_suggest(entry: str) -> str:
    older_name = entry.rpartition("|")[2]  # the last alternative
    if older_name == entry:
        return entry
    return _find_first_available(entry) or older_name  # before the first update, apt knows no candidates


def root_needed_error(command_line: str) -> steps.UserMustAct:
    problem = message(
        "root is needed; run this, then `{setup}` again:\n  {line}", setup=suggest_command("setup"), line=command_line
    )
    return steps.UserMustAct(problem)


def update(sudo_prefix: Sequence[str], options: Sequence[str] = (), description: Message = LISTS_DESCRIPTION) -> None:
    """Update the package lists, which the progress message calls `description`. Raises StepFailed."""
    with steps.step("update {what}", what=description):
        steps.run([*sudo_prefix, *UPDATE_COMMAND, *options], timeout=_UPDATE_SECONDS)


def install(packages: Sequence[str], sudo_prefix: Sequence[str]) -> None:
    """Install `packages` (`a|b` for alternatives). Raises UserMustAct if one is unavailable, or StepFailed."""
    available, absent = resolve_alternatives(packages)
    if absent:
        problem = message(
            "the package sources do not provide {absent:,}: install it from upstream, then run `{setup}` again",
            absent=absent,
            setup=suggest_command("setup"),
        )
        raise steps.UserMustAct(problem)
    with steps.step("install {packages:,}", packages=available):
        steps.run(install_command(available, sudo_prefix), timeout=INSTALL_TIMEOUT_SECONDS)
