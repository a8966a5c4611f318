"""Run the preflight checks of `swarmdrill upgrade`, which need no lab, on a swarm, backups, stacks or settings."""

import json
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path

from swarmdrill._internal.backup.inspector.source import STDIN
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli import command_result
from swarmdrill._internal.cli.upgrade.flags import UpgradeOptions
from swarmdrill._internal.cli.upgrade.next_step import format_next_step
from swarmdrill._internal.cli.upgrade.own_swarm import OwnSwarm
from swarmdrill._internal.cli.upgrade.verdict_summary import summarize_checks
from swarmdrill._internal.cli.verify import reading, unlock
from swarmdrill._internal.commands.upgrade.offline_verdict import judge_checks
from swarmdrill._internal.commands.upgrade.preflight.checks import (
    Check,
    CheckResult,
    check_node_names,
    check_start_version,
    check_stated_version,
    run_preflight_checks,
    warn_of_leftover_vxlan_links,
)
from swarmdrill._internal.commands.upgrade.preflight.configuration import check_without_engine
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts, engine_version
from swarmdrill._internal.commands.upgrade.preflight.sources.backup import read_backups
from swarmdrill._internal.commands.upgrade.report.checks import format_answer, format_checks
from swarmdrill._internal.commands.upgrade.request import Depth
from swarmdrill._internal.commands.upgrade.risks.blind_spots import check_outside_clients, list_blind_spots
from swarmdrill._internal.commands.upgrade.risks.matching import (
    KNOWN_RISKS_CHECK_ID,
    check_current_version_known,
    check_risks,
)
from swarmdrill._internal.commands.upgrade.risks.rules import load_rules
from swarmdrill._internal.commands.upgrade.risks.subjects import current_versions
from swarmdrill._internal.commands.upgrade.risks.target_advice import check_with_advice, find_advised_version
from swarmdrill._internal.commands.upgrade.risks.unmatched import list_unmatched_risks
from swarmdrill._internal.lab.machines import daemon_json
from swarmdrill._internal.lab.machines.build import releases

# Providers and source readers are imported on demand: imports are most of an offline check's time.
lazy from swarmdrill._internal.cli import engine_choice, progress
lazy from swarmdrill._internal.commands.upgrade.preflight import engine
lazy from swarmdrill._internal.commands.upgrade.preflight.sources.context import read_context
lazy from swarmdrill._internal.commands.upgrade.preflight.sources.drill import read_drill_stacks
lazy from swarmdrill._internal.commands.upgrade.preflight.sources.stack import read_stack
lazy from swarmdrill._internal.host import client
lazy from swarmdrill._internal.lab.machines import registry
lazy from swarmdrill._internal.lab.machines.containers.provider import Containers
lazy from swarmdrill._internal.request.drill_file import UpgradeDrill, read_drill

_API_CLIENT = re.compile(r"(?:.+=)?1\.\d+")  # [NAME=]API_VERSION, such as traefik=1.24
# A version, also as a tag or a package version: docker-v29.0.0, 5:29.0.0-1~debian.13~trixie.
_VERSION = re.compile(r"(?:(?:docker-)?v|\d:)?([0-9]{1,4}(?:\.[0-9]{1,4}){0,2})(?:[-+~][\w.+~-]+)?")


def run(options: UpgradeOptions, settings: Settings) -> ExitStatus:
    """Print the verdict, the checks and the next command. Return FAILED for an error, or LAB_BROKE if undecided."""
    validate_inputs(options)
    # `options.after` is --to, the target version. The configured daemon.json can be checked only against a target.
    if options.after:
        options = replace(options, daemon_json=settings.daemon_json)
    if _has_rehearsal_option(options):
        error = message("rehearsal options require --from=VERSION; without it only the preflight checks run")
        raise UsageProblem(error)
    drill_stacks: list[SwarmFacts] = []
    if options.drill:
        if options.stack:
            raise UsageProblem(message("use --drill or --stack, not both"))
        drill = read_drill(options.drill, model=UpgradeDrill)
        drill_stacks = read_drill_stacks(drill, process_environment())
        if options.after and drill.spec.lab.daemon_json and not options.daemon_json:
            options = replace(options, daemon_json=drill.resolve_path(drill.spec.lab.daemon_json))
    target_version = "" if options.after is None else _resolve_target(options.after, options, settings)
    swarms = [*drill_stacks, *read_sources(options)]
    results = run_checks(options, settings, [target_version] if target_version else [], swarms)
    results += check_current_version_known(results)
    status = judge_checks(results)
    lines = [
        *format_answer(results, target_version),
        *format_checks(results, show_passed=options.verbose),
        *format_next_step(
            options, status, target_version, find_advised_version(results), OwnSwarm.from_sources(swarms)
        ),
    ]
    print(*lines, sep="\n")
    command_result.publish(summarize_checks(results, target_version, "\n".join(lines)))
    return status


def _has_rehearsal_option(options: UpgradeOptions) -> bool:
    """Whether an option is given that applies only to a rehearsal, which is a trial upgrade in a lab."""
    has_plan = options.via or options.order or options.trials or options.moves or options.plan
    has_workload = options.http_port or options.exclude_store or options.allow_failing
    has_limit = options.max_outage or options.max_failed is not None
    return bool(has_plan or has_workload or has_limit) or options.depth != Depth.QUICK


def run_checks(
    options: UpgradeOptions,
    settings: Settings,
    target_versions: Sequence[str],
    swarms: Sequence[SwarmFacts],
    current_version: str = "",
) -> list[Check]:
    """Check the swarms and the other inputs for each target in turn. `current_version` is --from, if given."""
    daemon_text = read_daemon_json(options)
    api_clients = options.api_client  # programs that use Docker's API, such as traefik=1.24
    rule_files = options.rules
    if not target_versions and (daemon_text or api_clients or rule_files):
        raise UsageProblem(message("--daemon-json, --api-client and --rules require --to=VERSION"))
    stated_version = _parse_current(options)
    rules = load_rules(rule_files)
    daemon_config = json.loads(daemon_text) if daemon_text else None
    results: list[Check] = []
    for swarm in swarms:
        is_compose_file = not swarm.nodes and not swarm.backups
        if is_compose_file and current_version:
            continue  # a rehearsal (--from) checks the deployed stack instead
        # The stacks of a drill can have the same file name, and then the same findings.
        results += [check for check in run_preflight_checks(swarm, *target_versions) if check not in results]
        if current_version:
            results += check_start_version(swarm, current_version)
        elif stated_version:
            results += check_stated_version(swarm, stated_version)
    if not target_versions:
        finding = message("not checked: add --to=VERSION")
        results.append(Check(KNOWN_RISKS_CHECK_ID, CheckResult.UNKNOWN, finding, source="Docker"))
    nodes = [node for swarm in swarms for node in swarm.nodes]
    has_node_versions = any(map(engine_version, nodes))
    # With "", the risk rules use the nodes' versions.
    start_version = "" if has_node_versions else current_version or stated_version
    for previous, target in pairwise([start_version, *target_versions]):  # each hop of the upgrade
        check = partial(check_risks, rules, swarms=swarms, daemon_config=daemon_config, previous_version=previous)
        results += check_with_advice(rules, target, check, current_versions(nodes, previous))
        results += [*list_unmatched_risks(rules, current_versions(nodes, previous), target, results)]
        min_api = rules.default_min_api(target)
        why = message(
            "only known problems were checked; a full check needs the target engine: "
            "rehearse with --from, or pass its packages as --to"
        )
        if (daemon_text or api_clients) and target in releases.known_releases():  # a lab can run this version
            try:
                results += [*_check_with_engine(target, daemon_text, api_clients, settings, min_api)]
                continue
            except (LabBroken, UsageProblem) as problem:
                if current_version:  # a rehearsal needs that engine anyway
                    raise
                why = message(
                    "only known problems were checked, because the target engine could not be run: {why}",
                    why=summarize_error(problem),
                )
        results += check_without_engine(target, daemon_config, api_clients, why, min_api)
    if target_versions and not current_version:  # a rehearsal has its own list of what it does not cover
        results += [*check_node_names(swarms), warn_of_leftover_vxlan_links()]
        if not api_clients:
            results += check_outside_clients(rules, target_versions[-1], swarms, daemon_config, start_version)
        results += list_blind_spots(rules, target_versions[-1], swarms, daemon_config)
    return results


def _parse_current(options: UpgradeOptions) -> str:
    """Return the numbers of --current; empty without it. Raises UsageProblem unless it is one exact version."""
    stated = options.current
    if stated is None:
        return ""
    version = _VERSION.fullmatch(stated)
    if not version or version[1].count(".") < 2:
        raise UsageProblem(message("--current {word!r}: expected a full version, such as 26.1.5", word=stated))
    return version[1]


def _resolve_target(requested: str, options: UpgradeOptions, settings: Settings) -> str:
    """Return the version number that --to names or, if a check must run that Docker, the name of an engine build."""
    name = releases.resolve_version(requested)
    if name in releases.known_releases():
        needs_engine = bool(options.daemon_json or options.api_client)  # both are tested on a running engine
    else:  # an engine is built from a path to packages; any other unknown name is only parsed as a version
        needs_engine = "/" in requested or (requested != "" and locations.resolve_in_project(requested).exists())
    if needs_engine:
        return engine_choice.resolve_engine(requested, options.base, settings)
    if version := _VERSION.fullmatch(name.removesuffix(releases.DOCKER_BUILD_SUFFIX)):
        return version[1]  # only the numbers
    error = message("--to {word!r}: expected a version such as 29.0.0, or a path to packages", word=requested)
    raise UsageProblem(error)


def read_sources(options: UpgradeOptions) -> Iterator[SwarmFacts]:
    if options.check_context:  # a live swarm, reached through this Docker context
        yield read_context(client.client_path(), options.check_context)
    if options.backup:
        keys = unlock.parse_keys(unlock.read_key_text(options))
        directories, errors = reading.read_all(options.backup)
        if errors:
            raise errors[0]
        yield read_backups(directories, keys)
    if stack := options.stack:
        yield read_stack(stack, process_environment())


def _check_with_engine(
    target: str, daemon_text: str, clients: Sequence[str], settings: Settings, default_min_api: str
) -> Iterator[Check]:
    """Test daemon.json and the API clients against the target engine, which runs in a container."""
    containers = Containers(registry.selected_provider(settings).host)
    stop_progress = progress.show_progress()  # building the node image can take minutes
    try:
        yield from engine.check_with_engine(
            releases.find_release(target), containers, daemon_text, clients, default_min_api
        )
    finally:
        stop_progress()


def validate_inputs(options: UpgradeOptions) -> None:
    """Raise UsageProblem if an --api-client is malformed or a --backup is missing."""
    if malformed := [each for each in options.api_client if not _API_CLIENT.fullmatch(each)]:
        raise UsageProblem(message("--api-client {word}: expected NAME=API, such as traefik=1.24", word=malformed[0]))
    for path in options.backup:
        # A parent may be a file, because a path can point into an archive: backup.tar/manager1.
        if path != STDIN and not path.exists() and not any(map(Path.is_file, path.parents)):
            raise UsageProblem(message("--backup {path}: there is no such file or directory", path=path))


def reject_piped_backups(options: UpgradeOptions) -> None:
    """Raise UsageProblem if a backup is a pipe, which only the first of several rehearsals could read."""
    for path in (*options.backup, *(options.from_backup or ())):
        if path == STDIN or path.is_fifo():
            text = message("{path} is a pipe, but each rehearsal reads the backup again. Save it to a file.", path=path)
            raise UsageProblem(text)


def read_daemon_json(options: UpgradeOptions) -> str:
    """Return the text of --daemon-json; empty without it. Raises UsageProblem unless it is a JSON object."""
    return daemon_json.read(Path(options.daemon_json)) if options.daemon_json else ""
