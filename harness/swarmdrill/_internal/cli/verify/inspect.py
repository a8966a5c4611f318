"""Check offline whether manager backups can be restored (`swarmdrill inspect`).

Pydantic is imported only for JSON and policy files, because it would take a quarter of the run time.
"""

import sys
from collections.abc import Sequence
from dataclasses import replace
from datetime import UTC, datetime

from swarmdrill._internal.backup.inspector.backup_set import assess_backup_set
from swarmdrill._internal.backup.inspector.file_verdict import is_only_unread, judge_files
from swarmdrill._internal.backup.inspector.findings import Finding, Weight
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect, read_changes, state_at
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.verify import formatting, unlock
from swarmdrill._internal.cli.verify.flags import InspectOptions
from swarmdrill._internal.cli.verify.reading import (
    read_backup_arguments,
)

# These load pydantic.
lazy from swarmdrill._internal.backup.inspector import json_format
lazy from swarmdrill._internal.cli.verify import policy_check


def run(options: InspectOptions, _: Settings) -> ExitStatus:
    """Print a report on each backup. Fail if one cannot be restored or violates the policy."""
    now = datetime.now(UTC)
    keys = unlock.parse_keys(unlock.read_key_text(options))
    find_violations, judges_age = _read_policy_check(options)
    directories, read_errors, _newer_archives = read_backup_arguments(
        options.backups, keys, latest_only=options.latest, exclude=options.exclude
    )
    if not directories and is_only_unread(read_errors):
        raise read_errors[0]
    backups = [inspect(directory, now, unlock_keys=keys) for directory in directories]
    backup_set = assess_backup_set(list(zip(directories, backups, strict=True)), keys)  # how they fit together
    violations = [*find_violations(backups, backup_set, now)]
    status = judge_files(backups, backup_set, read_errors, violations)
    is_good = status is ExitStatus.GOOD
    problems = [*violations, *(problem.message for problem in read_errors)]
    displayed = backups
    if backups and options.at is not None:
        displayed = _rewind_to_entry(options.at, directories, backups, keys)
    if options.history:
        _show_history(directories, displayed, keys, as_json=options.json)
    elif options.json or options.status:
        document = json_format.Inspected(is_good, tuple(map(str, problems)), tuple(displayed), together=backup_set)
        print(json_format.statuses_as_json(backups) if options.status else json_format.inspection_as_json(document))
    else:
        for number, backup in enumerate(displayed):
            already_printed = displayed[:number]
            formatting.print_lines(
                formatting.format_backup(backup, now, already_printed, all_passed=is_good, judges_age=judges_age)
            )
        if backup_set:
            good_count = sum(each.is_good for each in backups)
            lines = formatting.format_backup_set(backup_set, good_count, with_advice=is_good)
            formatting.print_lines(lines)
    # These outputs have no report on each backup, so name the fatal findings on stderr.
    if options.json or options.status or options.history:
        for backup in backups:
            problems += [message("{backup}: {what}", backup=backup.name, what=what) for what in backup.fatal]
    formatting.print_lines((f"✗ {localized(problem)}" for problem in problems), sys.stderr)
    return status


def _rewind_to_entry(
    log_index: int, directories: Sequence[StateFiles], backups: Sequence[Inspection], unlock_keys: Sequence[bytes]
) -> list[Inspection]:
    """Return the backups with their state as of a log entry. Raises UsageProblem if none of them has that entry."""
    rewound: list[Inspection] = []
    problems: list[Message] = []
    for directory, backup in zip(directories, backups, strict=True):
        try:
            rewound.append(replace(backup, state=state_at(directory, log_index, unlock_keys=unlock_keys)))
        except LookupError as problem:
            what = message("its state at entry {entry} is not known: {why}", entry=log_index, why=quoted(str(problem)))
            problems.append(message("{backup}: {what}", backup=backup.name, what=what))
            if backup.log is not None and log_index > backup.log.last_index:
                why = message("the backup ends before that entry")
            else:
                why = message("that entry was compacted into a snapshot")
            note = Finding(Weight.NOTE, what, why)
            rewound.append(replace(backup, state=None, findings=(*backup.findings, note)))
    if len(problems) == len(backups):  # none has that entry
        raise UsageProblem(problems[0])
    return rewound


def _show_history(
    directories: Sequence[StateFiles], backups: Sequence[Inspection], unlock_keys: Sequence[bytes], *, as_json: bool
) -> None:
    change_logs = (read_changes(directory, unlock_keys=unlock_keys) for directory in directories)
    histories = zip(backups, change_logs, strict=True)
    if as_json:
        print(json_format.histories_as_json({backup.name: tuple(changes) for backup, changes in histories}))
        return
    for backup, changes in histories:
        formatting.print_lines(formatting.format_history(backup, changes))


def _read_policy_check(options: InspectOptions) -> tuple[policy_check.PolicyCheck, bool]:
    """Return a function that yields the violations of `--policy` and `--compare`, and whether it limits the age."""
    if not (options.policy or options.compare):
        return lambda *_: iter(()), False
    policy = policy_check.load_policy(options.policy) if options.policy else None
    return policy_check.load_check(policy, options.compare), policy is not None and policy.max_age_hours is not None
