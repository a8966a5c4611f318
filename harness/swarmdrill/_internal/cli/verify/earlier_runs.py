"""Link a run of `verify --drill` to the earlier ones in its reports directory, and judge its sizes by theirs."""

from collections.abc import Iterable
from dataclasses import replace
from pathlib import Path

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.private_log import append_entry
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.verify.flags import VerifyOptions
from swarmdrill._internal.commands.verify.drill.report import DrillVerification
from swarmdrill._internal.commands.verify.history import baseline, store
from swarmdrill._internal.commands.verify.history.records import Origin, PastRun, SizeRules
from swarmdrill._internal.commands.verify.history.sealing import Seal
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.proof import list_refusals, merge_missing
from swarmdrill._internal.pipeline.proof_rule import read_proof_rule
from swarmdrill._internal.reports import signature
from swarmdrill._internal.request.age_entries import resolve_age_entry
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Drill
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


def with_history(result: DrillVerification, key: Path, settings: Settings) -> DrillVerification:
    """Give the result its place in the chain, and compare its stores. An unusual one makes a pass unknown."""
    reports = settings.reports_dir
    private_key = signature.read_private_key(key)
    history, seal = store.read_history(reports, private_key.public_key()), Seal(private_key)
    run = PastRun(
        name=result.name,
        verdict=result.verdict,
        issued=result.issued,
        backup=result.backup,
        backup_written=result.backup_written,
        origin=result.origin,
        sizes=[*map(seal.apply, result.sizes)],
    )
    has_own_name = result.name != Drill.model_fields["name"].default
    # Search the good runs afresh: a run that found them damaged does not lead to them, even after their repair.
    good_runs = {digest: past for digest, past in history.runs.items() if past.verdict is BackupVerdict.GOOD}
    last_good = store.find_predecessor(good_runs, run, reports, has_own_name=has_own_name)
    follows = store.find_predecessor(history.runs, run, reports, has_own_name=has_own_name)
    earlier = dict(store.walk_back(history.runs, last_good)) | dict(store.walk_back(history.runs, follows))
    earlier = dict(sorted(earlier.items(), key=lambda item: item[1].issued))
    comparison = baseline.compare_with_earlier(run, earlier, result.size_rules, history)
    if comparison.losses and result.private_log:
        lines = comparison.list_lost_parts(seal.open_name)
        append_entry(Path(result.private_log), "tables that have vanished or shrunk", "\n".join(lines))
    refusals = list_refusals(comparison.missing_proof)
    if refusals and result.good:
        result = replace(result, verdict=BackupVerdict.UNKNOWN, recovery_seconds=None)
    missing_proof = merge_missing([*result.missing_proof, *comparison.missing_proof])
    if result.verdict is BackupVerdict.UNKNOWN:
        causes = dict.fromkeys([*result.unknown_causes, *list_refusals(missing_proof)])
        result = replace(result, unknown_causes=[*causes])
    return replace(
        result,
        previous=history.find_newest(result.issued),
        follows=follows,
        sizes=comparison.sizes,
        missing_proof=missing_proof,
        notes=[*comparison.notes, *result.notes],
    )
