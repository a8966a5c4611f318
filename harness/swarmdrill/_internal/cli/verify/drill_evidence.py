"""Check a request of `verify --drill`, restore its backup in a lab, and gather the evidence."""

import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from itertools import filterfalse
from pathlib import Path

from swarmdrill._internal.backup.inspector.source import Exclusions
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.certify.drill_settings import derive_settings, with_drill_engine
from swarmdrill._internal.cli.certify.inputs import InputDigests, pull_images
from swarmdrill._internal.cli.engine_choice import with_custom_engine
from swarmdrill._internal.cli.hangup import interrupting_on_hangup
from swarmdrill._internal.cli.printing import print_message, print_to_stderr
from swarmdrill._internal.cli.verify import age_option, deploy_drill, night_request, unlock
from swarmdrill._internal.cli.verify.flags import VerifyOptions
from swarmdrill._internal.cli.verify.verify_in_lab import find_image_archives, single_use_settings
from swarmdrill._internal.commands.verify.drill import ages, layout, request, scope
from swarmdrill._internal.commands.verify.drill.absent_paths import warn_of_absent_paths
from swarmdrill._internal.commands.verify.drill.age_check import AgeCheck, AgeVerdict
from swarmdrill._internal.commands.verify.drill.backup_files import list_files
from swarmdrill._internal.commands.verify.drill.disk_space import describe_shortage
from swarmdrill._internal.commands.verify.drill.earlier_runs import EarlierRuns
from swarmdrill._internal.commands.verify.drill.evidence import Evidence
from swarmdrill._internal.commands.verify.drill.identities import (
    Identity,
    assign_identities,
    list_backed_up_nodes,
    warn_of_other_engines,
    with_listeners,
)
from swarmdrill._internal.commands.verify.drill.placeholders import list_placeholders
from swarmdrill._internal.commands.verify.drill.privacy import Concealer, PrivateLog
from swarmdrill._internal.commands.verify.drill.real_checks import list_test_checks, without_test_checks
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy
from swarmdrill._internal.commands.verify.drill.report import DrillVerification
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.commands.verify.drill.start import starts_bare, with_chosen_restore
from swarmdrill._internal.commands.verify.drill.states import inspect_states
from swarmdrill._internal.commands.verify.drill.suggestions import describe_missing_queries
from swarmdrill._internal.execution.logins import require_passwords
from swarmdrill._internal.judge.proof import merge_missing, without_missing_proof
from swarmdrill._internal.judge.reasons import Cause, Reason, without_warnings
from swarmdrill._internal.judge.recording import StageFinding
from swarmdrill._internal.pipeline.durations import format_size
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.pipeline.proof_rule import read_policy
from swarmdrill._internal.preflight.procedure_checks import find_missing_files
from swarmdrill._internal.reports.answer import is_for_page_only
from swarmdrill._internal.reports.proof import proof_rows
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.doubtful_values import find_doubtful_values
from swarmdrill._internal.request.drill_file import LoadedDrill, Step, read_drill
from swarmdrill._internal.request.host_names import choose_host_names
from swarmdrill._internal.request.stacks.loading import interpolated_nodes
from swarmdrill._internal.request.stacks.placement import lab_nodes
from swarmdrill._internal.request.stacks.resolved import KeyPath

SCENARIO = launcher.JOB_SCENARIOS_DIRECTORY / "verify_drill.py"
_SLOW_TO_READ_BYTES = 100_000_000
_REPEATED = message(
    "The restore was repeated on a copy of the backup, because it could not move, remove or link the mounted one."
)
_RestoreJob = Job[request.RealBackupRequest, RealBackupOutcome]


@dataclass(frozen=True)
class Gathered:
    """The measurements and evidence of a run, which are not judged yet.

    Args:
        request: all that the restore depends on. It is private, as are the next two, which name the backup's files.
    """

    result: DrillVerification
    evidence: Evidence = field(default_factory=Evidence)
    policy: BackupPolicy = field(default_factory=BackupPolicy)
    request: str = ""
    suggestions: Sequence[Message] = ()
    private_names: Sequence[str] = ()


def gather_evidence(
    drill_file: Path, options: VerifyOptions, result: DrillVerification, earlier: EarlierRuns | None
) -> Gathered:
    """Check the request, restore the backup, and return the evidence, with `result` filled in. Raises UsageProblem.

    With `--check`, stop before the lab. The result's notes are then the warnings that were printed.
    """
    original_drill = read_drill(drill_file, check_files=False)
    doubtful_values = [*find_doubtful_values(original_drill)]
    output.print_warnings(doubtful_values)
    drill = request.isolated_drill(original_drill, find_image_archives(options.images))
    environment = process_environment()
    settings = with_custom_engine(derive_settings(drill, options.given_settings), with_drill_engine(drill, options))
    provider = request.require_isolating_provider(settings)
    drill = with_chosen_restore(drill, settings.managers)
    if drill.spec.has_unknown_stacks:
        first_warnings = deploy_drill.check_without_stacks(drill, options, settings)
        if options.check:
            return Gathered(replace(result, notes=[*doubtful_values, *first_warnings]))
        drill = deploy_drill.with_deployment(drill, options, settings)
    real_drill = request.with_real_variables(drill, options.env, environment)
    stacks = request.load_checked_stacks(drill, settings, environment)
    is_bare = starts_bare(drill, settings.managers)
    restores_state = request.restores_managers_state(drill, starts_bare=is_bare)
    real_stacks = stacks if is_bare else request.with_real_values(stacks, real_drill, settings, environment)
    drill, real_drill = without_test_checks(drill), without_test_checks(real_drill)
    inputs = InputDigests(original_drill, stacks, procedure={}, daemon_json=settings.daemon_json)
    node_names = [*lab_nodes(settings.managers, settings.workers, declared={})]
    declared_nodes = interpolated_nodes(drill.spec, stacks)  # `lab.nodes` in drill.yaml, with variables filled in
    lab_names = layout.name_machines(node_names, declared_nodes)
    # Measure the backup's parts: the files or directories that are each copied to one machine or server.
    parts = layout.find_parts(options.backups[0], drill.spec, lab_names)
    size = layout.measure_backup(*(each.source for each in parts))
    if size.bytes > _SLOW_TO_READ_BYTES:
        print_message(message("Reading the backup: {size}", size=format_size(size.bytes)))
    result = replace(
        result,
        excluded_stores=sorted(DeclaredData(drill, stacks).resolve_stores(*drill.spec.data.exclude)),
        ignored_files=[*drill.spec.data.ignore],
        excluded_files=[*options.exclude],
        name=drill.spec.name,
        engine=settings.engine,
        backup_files=size.files,
        backup_bytes=size.bytes,
        backup_written=datetime.fromtimestamp(size.newest_mtime, UTC) if size.newest_mtime else None,
        inputs={each.name: each.sha256 for each in inputs.signed_digests},
    )
    age_limit, exclusions = _read_age_limit(options), Exclusions(options.exclude)
    unlock_keys = unlock.parse_keys(unlock.read_key_text(options))
    states = inspect_states(parts, unlock_keys, options.exclude, needs_state=restores_state)
    result = night_request.with_request(
        result, DeclaredData(drill, stacks), states.values(), drill_file, options, settings
    )
    policy = BackupPolicy(**vars(read_policy(DeclaredData(drill, stacks))), sizes=result.size_rules)
    asked = repr((size.listing, inputs.list_comparable_digests(), settings.engine, options.exclude, options.max_age))
    gathered = Gathered(result, policy=policy, request=asked)
    age_check = AgeCheck(
        DeclaredData(drill, stacks),
        list_files(parts, exclusions),
        ages.without_excluded(states, exclusions),
        age_limit,
        restores_state=restores_state,
    )
    findings = [*_check_backup_size_and_age(options.backups[0], size, age_limit)]
    if options.check:
        of_files = age_check.judge().report
        for suggestion in of_files.suggestions:  # an error's text would also go to a job summary
            print_to_stderr(suggestion)
        findings = findings or of_files.failures
        of_ages = of_files.missing_proof if age_check.lacks_evidence and size.bytes else []
        if missing := merge_missing([*of_ages, *describe_missing_queries(DeclaredData(drill, stacks))]):
            rows = proof_rows(missing, has_failed=False)
            raise UsageProblem(message("{lines:lines}", lines=[text for _, text in rows]))
    if findings and not options.check:
        return _with_ages(gathered, AgeVerdict(ages.AgeReport(findings), age_check.judge().oldest_part))
    if age_check.lacks_evidence and not options.check:
        return _with_ages(gathered, age_check.judge())
    reused = earlier.reuse_restore(result, asked) if earlier and options.accept_size else None
    if reused and not age_check.judge().report.failures:  # a part may have become too old since then
        return Gathered(*reused, policy, asked)
    # Give each lab machine an identity, which is the host name and address of a production node.
    backed_up_nodes = list_backed_up_nodes(states)
    if is_bare:
        identities = with_listeners(assign_identities(node_names, declared_nodes, backed_up_nodes), states)
    else:
        host_names = choose_host_names(drill.spec, stacks, settings)
        identities = {name: Identity(host_names.get(name, name)) for name in node_names}
    judged_parts = {file.part for file in age_check.watched_files}
    substitutions = [line for stack in stacks.values() for line in stack.adaptation.substitutions]
    warnings = [
        *_warn_of_lab_differences(original_drill, identities if restores_state else {}),
        *_warn_of_old_parts([part for part in parts if part not in judged_parts], age_limit),
        *warn_of_other_engines(backed_up_nodes, settings.engine),
        *substitutions,
    ]
    printed = [*filterfalse(is_for_page_only, warnings), *age_check.warn_of_unmatched_patterns()]
    printed += (finding.text for finding in findings)  # only a check gets here with any
    if options.check:
        printed += _warn_of_uncarried_files(drill)
        printed += warn_of_absent_paths(drill.spec.restore, parts)
    output.print_warnings(printed)
    if options.check:
        if not is_bare:
            require_passwords(drill, environment)
        return Gathered(replace(result, notes=[*doubtful_values, *printed]))
    node_descriptions = {name: f"{each.hostname} {each.address}".strip() for name, each in identities.items()}
    result = replace(result, nodes=node_descriptions, notes=warnings)
    watched, trace = age_check.watched_files, None
    try:
        provider.require()  # raises if this host cannot run the lab
        if not is_bare:
            require_passwords(drill, environment)
            pull_images(drill, real_stacks, settings, is_quiet=options.json or options.quiet)
        node_storage = [*provider.storage_directories()]
        storage = [*node_storage, settings.state_dir]
        if shortage := describe_shortage(node_storage):
            evidence = Evidence().with_host(lab_failures=(shortage,))
            return _with_ages(replace(gathered, result=result, evidence=evidence), age_check.judge())
        # Restore in a lab. The steps' output may hold real data, so it goes to a private log.
        log = PrivateLog(settings.state_dir, Concealer(request.list_public_names(drill, stacks, identities)))
        placeholders = [] if restores_state else list_placeholders(drill, stacks, environment, real=options.env)
        log.concealer.declare_public(*placeholders)
        result = replace(result, placeholders=placeholders)
        job = _RestoreJob(
            request.RealBackupRequest(
                real_drill,
                real_stacks,
                parts,
                size,
                identities,
                storage,
                log,
                policy,
                watched,
                starts_bare=is_bare,
                placeholders=placeholders,
                environment=environment,
            )
        )
        lab_settings = single_use_settings(
            settings, [address for each in identities.values() for address in each.addresses]
        )
        lab_settings = replace(lab_settings, record_states=False, limit_disks=False)
        untested = result
        result, evidence = _restore(job, lab_settings, options, untested)
        if job.results and job.results[0].is_hindered_by_mount and not evidence.judge(policy).has_restored:
            job = _RestoreJob(replace(job.request, may_mount=False))
            result, evidence = _restore(job, lab_settings, options, replace(untested, notes=[*warnings, _REPEATED]))
        test_checks = [*list_test_checks(original_drill)]
        log.concealer.declare_public(*(check.what for check in test_checks))
        evidence = evidence.with_lab(not_covered=(*evidence.recording.not_covered, *test_checks))
        trace = _read_trace(job.results[0], policy) if job.results else None
        if trace:
            opened = scope.describe_opened(trace.select_opened(watched), age_check.all_matches)
            result = replace(result, opened_files=opened)
        inputs.require_unchanged()  # the signed digests must describe the files that were used
    except LabBroken as problem:
        why = message("the lab broke: {problem}", problem=summarize_error(problem))
        evidence = Evidence().with_host(lab_failures=(why,))
    return _with_ages(replace(gathered, result=result, evidence=evidence), age_check.judge(trace))


def _read_trace(outcome: RealBackupOutcome, policy: BackupPolicy) -> ages.RestoreTrace:
    judgement = outcome.evidence.judge(policy)
    problems = [
        *without_warnings(judgement.findings),
        *without_missing_proof(judgement.unknown_causes),
    ]
    unproven = {missing.name for missing in judgement.missing_proof}
    return ages.RestoreTrace(outcome.unopened_files, outcome.query_times, is_complete=not problems, unproven=unproven)


def _read_age_limit(options: VerifyOptions) -> ages.AgeLimit | None:
    text = age_option.DEFAULT_MAX_AGE if options.max_age is None else options.max_age
    max_age = age_option.parse_age_limit(text)
    return None if max_age is None else ages.AgeLimit(text, time.time() - max_age.total_seconds())


def _check_backup_size_and_age(path: Path, size: layout.BackupSize, limit: ages.AgeLimit | None) -> Iterator[Reason]:
    """Report a backup that is empty or has no recent file at all, so that no lab is booted for it."""
    if not size.bytes:
        yield Reason(Cause.NOTHING_BACKED_UP, message("{path} holds no data", path=path))
    elif limit and not size.newest_mtime:
        text = message("Every file is dated in the future, or has no time. Check the clocks, and keep times in a copy.")
        yield Reason(Cause.STALE_BACKUP, text)
    elif limit and size.newest_mtime < limit.oldest_allowed:
        yield Reason(Cause.STALE_BACKUP, message("The backup's newest file is older than {age}", age=limit.text))


def _warn_of_old_parts(parts: Sequence[layout.BackupPart], limit: ages.AgeLimit | None) -> Iterator[Message]:
    """Warn of each part that is older than `--max-age`. That is no failure: some parts, like images, rarely change."""
    if not limit:
        return
    for part in parts:
        size = layout.measure_backup(part.source)
        if 0 < size.newest_mtime < limit.oldest_allowed:
            yield message("Every file in {path} is older than {age}.", path=part.source, age=limit.text)


def _with_ages(gathered: Gathered, age: AgeVerdict) -> Gathered:
    evidence = gathered.evidence.with_host(
        file_failures=tuple(map(StageFinding.from_reason, age.report.failures)),
        unproven_ages=tuple(age.report.missing_proof),
    )
    result = replace(
        gathered.result,
        notes=[*age.report.notes, *gathered.result.notes],
        oldest_part_written=None if age.oldest_part is None else datetime.fromtimestamp(age.oldest_part, UTC),
        dated_by_files=age.dated_by_files,
        any_age=age.any_age,
    )
    return Gathered(result, evidence, gathered.policy, gathered.request, age.report.suggestions, age.private_names)


def _warn_of_uncarried_files(drill: LoadedDrill) -> list[Message]:
    """Name the project's files that the restore needs, and that `carry` lacks. The backup's steps do not run here."""
    spec = drill.spec.model_copy(update={"backup": []})
    steps: dict[KeyPath, Sequence[Step]] = {(key,): getattr(spec, key) for key in ("provision", "prepare", "restore")}
    return [flaw.text for flaw in find_missing_files(LoadedDrill(drill.file, spec), steps)]


def _warn_of_lab_differences(drill: LoadedDrill, identities: Mapping[str, Identity]) -> Iterator[Message]:
    if drill.spec.lab.allow or drill.spec.lab.network == "open":
        yield message("A real backup runs in a fully isolated lab, so lab.network and lab.allow are ignored.")
    unknown = [name for name, each in identities.items() if not each.address]
    if unknown:
        yield message(
            "The backup does not show the production address of {machines:,}. Add it to lab.nodes.", machines=unknown
        )


def _restore(
    job: _RestoreJob, settings: Settings, options: VerifyOptions, result: DrillVerification
) -> tuple[DrillVerification, Evidence]:
    """Run the job in a lab, and add its measurements to `result`. Raises UsageProblem or KeyboardInterrupt."""
    log = job.request.private_log
    with log.filtering_events(), interrupting_on_hangup():
        status = launcher.run_job(job, SCENARIO, settings, options)
    if status is ExitStatus.INTERRUPTED:
        raise KeyboardInterrupt
    if not job.results:
        if status is ExitStatus.BAD_REQUEST:
            raise UsageProblem(launcher.explain_missing_result(job, settings))
        return result, Evidence().with_host(lab_failures=(launcher.explain_missing_result(job, settings),))
    outcome = job.results[0]
    evidence = outcome.evidence
    if outcome.bad_request:
        raise UsageProblem(message("{problem}\nThe private log is {file}", problem=outcome.bad_request, file=log.path))
    if job.errors and not evidence.judge(job.request.policy).unknown_causes:  # the lab could not be removed, say
        evidence = evidence.with_host(lab_failures=(launcher.explain_missing_result(job, settings),))
    result = replace(
        result,
        notes=[*result.notes, *outcome.notes],
        copy_seconds=_round_seconds(outcome.copy_seconds),
        restore_seconds=_round_seconds(outcome.restore_seconds),
        recovery_seconds=_round_seconds(outcome.recovery_seconds),
        restored_bytes=outcome.restored_bytes,
        sizes=outcome.sizes,
        newest_files=outcome.newest_files,
        passed_checks=outcome.passed_checks,
        private_log=str(log.path),
    )
    return result, evidence


def _round_seconds(seconds: float | None) -> float | None:
    return None if seconds is None else round(seconds, 2)
