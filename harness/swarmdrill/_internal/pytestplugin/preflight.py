"""Check the host before anything is booted, and clean up after dead runs."""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

import vagrant

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings, suggest_command
from swarmdrill._internal.host import resources
from swarmdrill._internal.lab.machines import network_policy, registry, removal, subnets
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.lab import default_lab
from swarmdrill._internal.lab.machines.planning import (
    check_daemon_json,
    prepare_engine,
    require_disk_size,
    require_matching_plan,
)


def check_host(settings: Settings, *, lab_count: int, needs_isolation: bool = False) -> None:
    """Raise UsageProblem, with a remedy, if this host cannot run `lab_count` labs at once with these settings.

    Also removes the labs of dead runs, and builds the node image so that parallel workers need not.
    """
    release = releases.find_release(settings.engine)
    if vagrant.get_vagrant_executable() is None:
        raise UsageProblem(message("Vagrant is missing: run `{setup}`", setup=suggest_command("setup")))
    resources.require_temp_space()
    provider = (
        registry.provider_for_run(default_lab(), settings) if settings.reuse else registry.selected_provider(settings)
    )
    provider.require()
    for skipped_lab in removal.remove_dead_labs(provider.host):
        print(localized(skipped_lab.describe()), file=sys.stderr)
    for line in check_daemon_json(settings):
        print(localized(message("warning: {reason}", reason=line)), file=sys.stderr)
    if settings.reuse:
        require_matching_plan(default_lab(), settings)
        if needs_isolation:
            network_policy.require_same_network(default_lab(), settings)
        return
    provider.require_room(lab_count * settings.machines)
    require_disk_size(provider, settings)
    if not subnets.is_auto(settings.subnet):
        subnets.validate_subnet(settings.subnet, provider.host, settings.origin["subnet"])
    if needs_isolation:
        network_policy.require_isolating_host(settings)
    prepare_engine(provider, release)


def prepare_engines(settings: Settings, versions: Iterable[str]) -> None:
    """Build the node images for these Docker versions in advance.

    Later, with ten clusters running, a build would take ten times as long, and scenarios would wait for it. Errors are
    ignored: the scenarios that need the image retry, and report them.
    """
    provider = registry.selected_provider(settings)
    for version in sorted(versions):
        with suppress(LabBroken, UsageProblem):
            provider.prepare(releases.find_release(version))


def require_writable(directory: Path, origin: str) -> None:
    """Create `directory` and check that it is writable. Raises UsageProblem, naming the setting's `origin`."""
    try:
        directory.mkdir(parents=True, exist_ok=True)
    except OSError as problem:
        why = problem.strerror or problem
        error = message("{origin} {directory}: {problem}", origin=origin, directory=directory, problem=why)
        raise UsageProblem(error) from None
    if not os.access(directory, os.W_OK | os.X_OK):
        error = message("{origin} {directory}: the directory is not writable", origin=origin, directory=directory)
        raise UsageProblem(error)
