"""Read what identifies a run of `verify --drill` among the earlier ones, and the rules for its sizes."""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.verify.flags import VerifyOptions
from swarmdrill._internal.commands.verify.drill.report import DrillVerification
from swarmdrill._internal.commands.verify.history import store
from swarmdrill._internal.commands.verify.history.records import Origin, SizeRules
from swarmdrill._internal.pipeline.proof_rule import read_proof_rule
from swarmdrill._internal.request.age_entries import resolve_age_entry
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.size_rules import describe_unknown_name, find_size_rule_errors, resolve_sized_data
from swarmdrill._internal.request.stacks.loading import interpolated_nodes


def with_request(
    result: DrillVerification,
    declared: DeclaredData,
    states: Iterable[Iterable[Inspection]],
    drill_file: Path,
    options: VerifyOptions,
    settings: Settings,
) -> DrillVerification:
    """Add what is tested, and the user's rules for sizes. Raises UsageProblem if one names no listed data."""
    reports = settings.reports_dir
    swarm_ids = set()
    for inspections in states:
        swarm_ids |= {state.identity.cluster_id for state in inspections if state.identity}
    nodes = interpolated_nodes(declared.drill.spec, declared.stacks).values()
    origin = Origin(
        drill_file=store.relative_to_reports(drill_file, reports),
        backup_directory=store.relative_to_reports(options.backups[0], reports),
        swarm_ids=tuple(sorted(swarm_ids)),
        hosts=tuple(sorted(filter(None, (node.address or node.hostname for node in nodes)))),
    )
    return replace(result, origin=origin, size_rules=_read_size_rules(declared, options.accept_size))


def _read_size_rules(declared: DeclaredData, accepted: Iterable[str]) -> SizeRules:
    errors = [*find_size_rule_errors(declared)]
    for entry in accepted:
        if not resolve_sized_data(entry, declared):
            errors.append(message("{name}: {why}", name="--accept-size", why=describe_unknown_name(entry, declared)))
    if errors:
        raise UsageProblem(message("{lines:lines}", lines=errors))

    def resolve(entries: Iterable[str]) -> tuple[str, ...]:
        return tuple(sorted({name for entry in entries for name in resolve_sized_data(entry, declared)}))

    need_no_proof = tuple(sorted(read_proof_rule(declared).accepted))
    any_age = sorted(name for entry in declared.data.any_age for name in resolve_age_entry(entry, declared))
    return SizeRules(resolve(accepted), resolve(declared.data.may_shrink), need_no_proof, tuple(any_age))
