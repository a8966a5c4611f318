"""Turn the options of `swarmdrill upgrade` into a request for a rehearsal, which is a trial upgrade in a lab."""

from dataclasses import replace

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import engine_choice
from swarmdrill._internal.cli.certify.drill_settings import prepare_stacks, with_network_setting
from swarmdrill._internal.cli.duration_options import parse_duration
from swarmdrill._internal.cli.own_deployment import learn_deployment
from swarmdrill._internal.cli.upgrade.flags import UpgradeOptions
from swarmdrill._internal.cli.upgrade.preflight import read_daemon_json
from swarmdrill._internal.cli.upgrade.stack_drill import build_stack_drill, build_swarm_copy_drill
from swarmdrill._internal.cli.upgrade.user_drill import with_load_server
from swarmdrill._internal.commands.upgrade.move_plan import MemberOrder, Move, Moves, SwarmSize
from swarmdrill._internal.commands.upgrade.request import Depth, UpgradeRequest
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.request.disaster_traits import choose_rebuild_disaster
from swarmdrill._internal.request.drill_file import LoadedDrill, UpgradeDrill, UpgradeSection, read_drill

WORKLOAD_DIRECTORY = locations.INTERNAL_DIRECTORY / "commands" / "upgrade" / "workload"


def resolve_engines(options: UpgradeOptions, settings: Settings) -> tuple[str, ...]:
    """Return the engine names in upgrade order: --from (`before`), --via, --to (`after`). Raises UsageProblem."""
    if options.before is None or options.after is None or options.names_engine:
        error = message(
            "specify --from=VERSION and --to=VERSION to rehearse an upgrade (available: {versions:,}), "
            "or --to=VERSION with --stack or --backup to check it offline",
            versions=releases.known_releases(),
        )
        raise UsageProblem(error)
    names = requested = (options.before, *options.via, options.after)
    if len(set(requested)) == len(requested):  # duplicates fail below, so spare them the copying of engine files
        names = tuple(engine_choice.resolve_engine(each, options.base, settings) for each in requested)
    if len(set(names)) < len(names):  # different requests can also resolve to the same engine
        raise UsageProblem(message("{versions:,}: the versions must be different", versions=names))
    return names


def build_request(
    options: UpgradeOptions, engine_names: tuple[str, ...], swarm_size: SwarmSize, section: UpgradeSection
) -> UpgradeRequest:
    """Build the request: the engines, the moves (steps on single nodes) and the limits. Raises UsageProblem."""
    if options.max_failed is not None and options.max_failed < 0:
        raise UsageProblem(message("--max-failed {number}: expected 0 or more", number=options.max_failed))
    max_outage = section.max_outage
    if options.max_outage is not None:
        max_outage = parse_duration("--max-outage", options.max_outage, "5s or 1m").total_seconds()
    order = _parse_choice(MemberOrder, "--order", options.order or MemberOrder.FOLLOWERS_FIRST)
    if options.moves is not None and options.order:
        raise UsageProblem(message("use --order or --moves, not both"))
    if options.trials is not None and (order is not MemberOrder.RANDOM or options.trials < 1):
        error = message("--trials {number}: expected 1 or more, together with --order=random", number=options.trials)
        raise UsageProblem(error)
    moves: Moves
    if section.steps:
        if options.order or options.moves is not None or options.via:
            raise UsageProblem(
                message("upgrade.steps is the whole procedure, so --order, --moves and --via do not apply")
            )
        moves, order_name = (Move(swarm_size.roles),), str(message("your procedure"))
    elif options.moves is None:
        moves, order_name = swarm_size.generate_moves(order, options.seed), order.value
    else:
        moves, order_name = swarm_size.parse_moves(options.moves), "moves as given"
    if section.has_procedure:  # the lab runs no commands between the operator's steps
        moves = tuple(replace(move, tests_mixed_versions=False) for move in moves)
    return UpgradeRequest(
        versions=engine_names,
        moves=moves,
        order=order_name,
        depth=_parse_choice(Depth, "--depth", options.depth),
        seed=options.seed,
        max_outage=max_outage,
        max_failed=section.max_failed if options.max_failed is None else options.max_failed,
        has_own_order=bool(section.steps),
        daemon_json=read_daemon_json(options),
        allow_failing=tuple(options.allow_failing),
    )


def load_upgrade_drill(options: UpgradeOptions) -> LoadedDrill:
    """Return the user's drill, one made from the user's Compose file, or the default one. Raises UsageProblem."""
    drill = _select_drill(options)
    if options.from_backup:  # a real backup is always isolated
        return drill
    drill = drill.for_disaster(choose_rebuild_disaster(drill.spec))  # a rollback restores the swarm itself
    return with_network_setting(drill, options.given_settings)


def _select_drill(options: UpgradeOptions) -> LoadedDrill:
    if options.drill and options.stack:
        raise UsageProblem(message("use --drill or --stack, not both"))
    if options.http_port and not options.stack:
        raise UsageProblem(message("--http-port requires --stack; a drill file defines its own probes"))
    excluded = options.exclude_store
    if options.from_backup:
        return build_swarm_copy_drill(excluded)
    if excluded and not options.stack:
        raise UsageProblem(message("--exclude-store requires --stack or --from-backup; a drill file has data.exclude"))
    if options.drill:
        drill = read_drill(options.drill, model=UpgradeDrill)
        return drill if drill.spec.has_unknown_stacks else _with_load(drill, options)
    if not options.stack:
        return read_drill(WORKLOAD_DIRECTORY / "drill.yaml")
    return build_stack_drill(options.stack, options.http_port or (), WORKLOAD_DIRECTORY / "document.yaml", excluded)


def learn_upgrade_drill(drill: LoadedDrill, options: UpgradeOptions, settings: Settings) -> LoadedDrill:
    """Complete a drill with what its `deploy` steps deploy. Raises UsageProblem or LabBroken."""
    prepare_stacks(drill, settings, publish_as_host=options.publish_as_host)  # refuses what needs no lab to be refused
    return _with_load(learn_deployment(drill, settings, options, show_names=options.show_names), options)


def _with_load(drill: LoadedDrill, options: UpgradeOptions) -> LoadedDrill:
    return with_load_server(drill, has_request_limits=(options.max_outage, options.max_failed) != (None, None))


def _parse_choice[Choice: (MemberOrder, Depth)](choices: type[Choice], option: str, value: str) -> Choice:
    if value not in list(choices):
        error = message("{option} {word}: choose {choices:,}", option=option, word=value, choices=list(choices))
        raise UsageProblem(error)
    return choices(value)
