"""Render the output of `upgrade --plan`: a tree of the stages and steps that the rehearsal would run."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import reduce

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.move_plan import LEADER, Move, SwarmSize, format_moves
from swarmdrill._internal.commands.upgrade.request import Depth, UpgradeRequest
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.execution.steps import title_of
from swarmdrill._internal.request.drill_file import Step, UpgradeSection

# Translated to ASCII in Japanese, where these characters have ambiguous width.
_TREE_PREFIXES = (message("├── "), message("└── "), message("│   "))
_INTERRUPTIONS = (
    message("daemon.json is invalid"),
    message("packages are half installed"),
    message("the power is cut (VMs only)"),
    message("the node and its disk are lost"),
)


def render_plan(
    request: UpgradeRequest,
    size: SwarmSize,
    probe_names: Sequence[str],
    restored_swarm: SwarmCopy | None = None,
    own_steps: UpgradeSection | None = None,
) -> Iterator[str]:
    """Yield the lines of the plan: a heading, the tree of stages, and the --moves option that repeats it."""
    original = request.versions[0]
    is_full = request.depth is Depth.FULL
    own_rollback = [*map(_describe_step, own_steps.rollback)] if own_steps else []
    downgrade = message("downgrade to {version}, keeping the state", version=original)
    rollbacks = [
        *(own_rollback or [downgrade]),
        message("restore the pre-upgrade backup on {version}", version=original),
        *([message("restore a post-upgrade backup on {version}", version=original)] if is_full else []),
    ]
    rollback_title = (
        message("test rollback from every step") if is_full else message("test rollback from the last step")
    )
    if restored_swarm:
        setup = message("restore the backup in an isolated lab: {nodes}", nodes=restored_swarm.describe_nodes())
    else:
        setup = message("deploy the stack and probe {pages:,}", pages=probe_names)
    stages: list[tuple[Message, Sequence[Message]]] = [  # (title, children)
        (setup, ()),
        (message("run preflight checks and take a backup"), ()),
        (message("upgrade under load, checking the swarm after each step"), [*_describe_steps(request, size)]),
        (message("compare all objects and acknowledged writes with the baseline"), ()),
        (rollback_title, rollbacks),
    ]
    if own_steps and own_steps.steps:
        stages[2] = (
            message("run your procedure under load, then check the swarm"),
            [*map(_describe_step, own_steps.steps)],
        )
    elif own_steps and own_steps.has_procedure:
        moves = tuple(replace(move, tests_mixed_versions=False) for move in request.moves)
        title = message("run your procedure under load, then check the swarm")
        stages[2] = (title, [*_describe_steps(replace(request, moves=moves), size)])
        stages.insert(3, (message("your procedure for each node"), [*_describe_own_steps(own_steps)]))
    if is_full:
        stages.append((message("test interrupted upgrades"), _INTERRUPTIONS))
    versions = reduce(lambda old, new: message("{old} to {new}", old=old, new=new), request.versions)
    swarm = message("managers: {managers}, workers: {workers}", managers=size.managers, workers=size.workers)
    order, seed = str(request.order), request.seed
    yield message("Docker {way} ({swarm}), {order}, seed {seed}", way=versions, swarm=swarm, order=order, seed=seed)
    yield from _draw_tree(stages)
    if not request.has_own_order:
        yield message("repeat this plan: --moves={moves}", moves=format_moves(request.moves))


def _describe_step(step: Step) -> Message:
    return message("{machines:,}: {line}", machines=[step.service or step.on], line=title_of(step))


def _describe_own_steps(section: UpgradeSection) -> Iterator[Message]:
    yield from map(_describe_step, section.before)
    yield (
        message("install the packages and reboot")
        if section.reboot
        else message("install the packages and restart Docker")
    )
    yield from map(_describe_step, section.after)


def _draw_tree(stages: Sequence[tuple[Message, Sequence[Message]]]) -> Iterator[str]:
    branch, last_branch, trunk = map(localized, _TREE_PREFIXES)
    for number, (text, children) in enumerate(stages, 1):
        connector, child_indent = (last_branch, "    ") if number == len(stages) else (branch, trunk)
        yield f"{connector}{localized(text)}"
        for position, child in enumerate(children, 1):
            yield f"{child_indent}{last_branch if position == len(children) else branch}{localized(child)}"


def _describe_steps(request: UpgradeRequest, size: SwarmSize) -> Iterator[Message]:
    """Describe each upgrade step, and the election that it causes.

    Steps name nodes by role, such as `leader`. Once the leader has been upgraded, it is unknown which manager leads,
    until all nodes run the same version and the roles are assigned again.
    """
    version_index_by_role = dict.fromkeys(size.roles, 0)
    leader_is_known = True
    for move, version_index in size.with_target_versions(request.moves):
        if len(set(version_index_by_role.values())) == 1:
            leader_is_known = True
        effects = [_describe_elections(move, size, leader_is_known=leader_is_known)]
        if move.tests_mixed_versions:
            effects.append(message("then test management commands"))
        if move.pause_seconds:
            effects.append(message("a pause of {seconds} s", seconds=move.pause_seconds))
        version = request.versions[version_index]
        if move.is_downgrade:
            yield message("{who:,} back to {version}: {after:;}", who=move.roles, version=version, after=effects)
        else:
            yield message("{who:,} to {version}: {after:;}", who=move.roles, version=version, after=effects)
        version_index_by_role |= dict.fromkeys(move.roles, version_index)
        if LEADER in move.roles:
            leader_is_known = False


def _describe_elections(move: Move, size: SwarmSize, *, leader_is_known: bool) -> Message:
    managers = [each for each in move.roles if each not in size.worker_roles]
    if managers and 2 * len(managers) >= size.managers:  # the others are too few for a quorum
        return message("one election, with a management outage")
    if managers and not leader_is_known:
        return message("an election, if that node is the leader by then")
    return message("one election") if LEADER in managers else message("no election")
