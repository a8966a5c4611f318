"""Derive the lab's settings and stacks from a user's drill file (drill.yaml), whose content is `drill.spec`."""

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings, ini_lookup, process_environment, read_raw_setting
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.certify.flags import CertifyOptions
from swarmdrill._internal.cli.engine_choice import choose_engine_for_version
from swarmdrill._internal.cli.shared_options import EngineOptions, GivenSettings
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.lab.machines.planning import needs_newer_client
from swarmdrill._internal.preflight.checks import check_drill
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill

_DRILL_SETTING = re.compile(r"\s(data|external|lab)\.[a-z]|under (images|provision|variables)")


def derive_settings(drill: LoadedDrill, given: GivenSettings, **overrides: object) -> Settings:
    """Return the requested lab settings, with the requested Docker version resolved to an available engine."""
    settings = read_requested_settings(drill, given, **overrides)
    settings = replace(settings, engine=choose_engine_for_version(settings.engine))
    packages = drill.spec.client.packages
    if packages and not settings.client and not drill.spec.servers.endpoints:
        # This host's apt fetches the packages for the running client. Otherwise they need an image of their own.
        needs_image = not sources.has_apt() or needs_newer_client(packages, settings.engine)
        return replace(settings, client=tuple(packages)) if needs_image else settings
    return settings


def read_requested_settings(drill: LoadedDrill, given: GivenSettings, **overrides: object) -> Settings:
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
        "client": "yes",  # a drill's lab always has a client machine
        **overrides,
    }
    drill_texts = {name: str(value) for name, value in from_drill.items() if value is not None}
    # An error in a value from the drill file names its place there, instead of a flag.
    set_by_drill = [name for name, text in drill_texts.items() if text and name not in given]
    origins = {name: f"{drill.file.path}: lab.{name}" for name in set_by_drill}
    settings = Settings.read({**drill_texts, **given}, ini_lookup(), origins)
    reject_sharding(settings)
    return settings


def with_network_setting(drill: LoadedDrill, given: GivenSettings) -> LoadedDrill:
    """Return the drill with the network that its lab will have, which an option or a variable may set."""
    network = given.get("network") or drill.spec.lab.network
    is_isolated = read_raw_setting("network", {"network": network}, ini_lookup()) != "open"
    if is_isolated == drill.spec.lab.is_isolated:
        return drill
    lab = drill.spec.lab.model_copy(update={"network": "isolated" if is_isolated else "open"})
    return type(drill)(drill.file, drill.spec.model_copy(update={"lab": lab}), drill.kept_volumes)


def with_drill_engine[Record: EngineOptions](drill: LoadedDrill, options: Record) -> Record:
    """Fill in an omitted `--engine-from` and `--base` from the drill file."""
    lab = drill.spec.lab
    engine_from = options.engine_from or None
    if lab.engine_from and not options.names_engine:
        engine_from = str(drill.resolve_path(lab.engine_from).absolute())
    return replace(options, engine_from=engine_from, base=options.base or lab.base)


def with_drill_options(drill: LoadedDrill, options: CertifyOptions) -> CertifyOptions:
    """Fill in omitted options from the drill file. This covers those that `Settings` lacks, such as `trials`."""
    return replace(
        with_drill_engine(drill, options),
        publish_as_host=options.publish_as_host or drill.spec.lab.publish_as_host,
        stand_in=options.stand_in or drill.spec.lab.stand_in,
        trials=drill.spec.trials if options.trials is None else options.trials,
    )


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
