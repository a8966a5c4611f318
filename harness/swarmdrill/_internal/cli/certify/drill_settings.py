"""Derive the lab's settings and stacks from a user's drill file (drill.yaml), whose content is `drill.spec`."""

import argparse
import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import OPTIONS, Settings, ini_lookup, process_environment, read_raw_setting
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.engine_choice import choose_engine_for_version
from swarmdrill._internal.preflight.checks import check_drill
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill

_DRILL_SETTING = re.compile(r"\s(data|external|lab)\.[a-z]|under (images|provision|variables)")


def derive_settings(drill: LoadedDrill, arguments: argparse.Namespace, **overrides: object) -> Settings:
    """Return the requested lab settings, with the requested Docker version resolved to an available engine."""
    settings = read_requested_settings(drill, arguments, **overrides)
    return replace(settings, engine=choose_engine_for_version(settings.engine))


def read_requested_settings(drill: LoadedDrill, arguments: argparse.Namespace, **overrides: object) -> Settings:
    """Return the settings as given. Precedence: command line, `overrides`, drill file, environment, ini file."""
    lab = drill.spec.lab
    from_drill: Mapping[str, Any] = {
        "managers": lab.managers,
        "workers": lab.workers,
        "engine": lab.engine,
        "provider": lab.provider,
        "network": lab.network,
        "registry": lab.registry,
        "even_managers": lab.even_managers,
        "subnet": lab.subnet,
        "timeout_scale": lab.timeout_scale,
        "daemon_json": lab.daemon_json and drill.resolve_path(lab.daemon_json).absolute(),
        # A drill's lab always has a client machine; "yes" means one without extra packages.
        "client": ",".join(drill.spec.client_image_packages) or "yes",
        **overrides,
    }
    from_arguments = {option.name: getattr(arguments, option.name, None) for option in OPTIONS}
    drill_texts = {name: str(value) for name, value in from_drill.items() if value is not None}
    merged = {name: drill_texts.get(name) if value is None else value for name, value in from_arguments.items()}
    # An error in a value from the drill file names its place there, instead of a flag.
    set_by_drill = [name for name, value in merged.items() if value and from_arguments[name] is None]
    origins = {name: f"{drill.file.path}: lab.{name}" for name in set_by_drill}
    settings = Settings.read(merged, ini_lookup(), origins)
    reject_sharding(settings)
    return settings


def with_network_setting(drill: LoadedDrill, arguments: argparse.Namespace) -> LoadedDrill:
    """Return the drill with the network that its lab will have, which an option or a variable may set."""
    given = vars(arguments).get("network") or drill.spec.lab.network
    is_isolated = read_raw_setting("network", {"network": given}, ini_lookup()) != "open"
    if is_isolated == drill.spec.lab.is_isolated:
        return drill
    lab = drill.spec.lab.model_copy(update={"network": "isolated" if is_isolated else "open"})
    return type(drill)(drill.file, drill.spec.model_copy(update={"lab": lab}), drill.kept_volumes)


def with_drill_options(drill: LoadedDrill, arguments: argparse.Namespace) -> argparse.Namespace:
    """Fill in omitted options from the drill file. This covers those that `Settings` lacks, such as `trials`."""
    lab = drill.spec.lab
    command_line = vars(arguments)
    has_engine = command_line.get("engine") or command_line.get("engine_from")
    engine_files = str(drill.resolve_path(lab.engine_from).absolute()) if lab.engine_from and not has_engine else None
    from_drill = {
        "publish_as_host": lab.publish_as_host,
        "stand_in": lab.stand_in,
        "engine_from": engine_files,
        "base": lab.base,
    }
    merged = {name: command_line.get(name) or value for name, value in from_drill.items()}
    trials = drill.spec.trials if command_line.get("trials") is None else command_line["trials"]
    return argparse.Namespace(**{**command_line, **merged, "trials": trials})


def prepare_stacks(drill: LoadedDrill, settings: Settings, *, publish_as_host: bool) -> Mapping[str, ComposeFile]:
    """Return the stacks as an upgrade deploys them, and print warnings. Raises UsageProblem with every problem."""
    environment = process_environment()
    preflight = check_drill(drill, settings, environment, host_mode_ports=publish_as_host, causes_disasters=False)
    output.print_warnings(preflight.warnings)
    if drill.is_generated and any(map(_DRILL_SETTING.search, preflight.problems)):
        hint = message("Such settings need a drill file. Write one with `swarmdrill init`, and pass it with --drill.")
        preflight.problems.append(hint)
    preflight.raise_if_problems()
    return preflight.stacks


def reject_sharding(settings: Settings) -> None:
    """Raise UsageProblem for --shard or --profile: the command's result would claim more than was tested."""
    for option, value in (("shard", settings.shard), ("profile", settings.profile)):
        if value is not None:
            raise UsageProblem(message("{origin} does not apply to this command", origin=settings.origin[option]))
