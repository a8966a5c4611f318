"""Establish the age of each listed store and of the swarm's state, so that a fresh file cannot hide a stopped job."""

import math
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill import named_files
from swarmdrill._internal.commands.verify.drill.ages import (
    AgeLimit,
    AgeReport,
    RestoreTrace,
    check_state,
    format_time,
    time_of_state,
)
from swarmdrill._internal.commands.verify.drill.backup_files import (
    MAX_MATCHES,
    BackupFile,
    Matches,
    find_matches,
    select,
)
from swarmdrill._internal.commands.verify.drill.dated_stores import DatedStore, describe_swarm_state, list_dated_stores
from swarmdrill._internal.commands.verify.drill.suggestions import FileGroup, PatternAdvisor, group_files
from swarmdrill._internal.commands.verify.drill.unnamed_files import UnnamedFiles
from swarmdrill._internal.judge.proof import MissingProof, merge_missing
from swarmdrill._internal.request.declared import DeclaredData

_RUN_SECONDS = 6 * 3600
_LAST_NIGHT_SECONDS = 26 * 3600  # without a limit, the files this close to the newest one count as its night's
_CORRECT_PATTERN = message("Correct the pattern, or check that the backup job writes such files.")
_NO_STATE = message(
    "No swarm state could be inspected, as when it is encrypted, in a repository or excluded. "
    "To check its age, give it a pattern under the name swarm-state in data.backup_files."
)


@dataclass(frozen=True)
class AgeVerdict:
    """The result of checking the restored data's age, by its files and queries.

    Args:
        oldest_part: the Unix time of the oldest data; None if that of some store is unknown.
        dated_by_files: the databases whose age rests on a file's time instead of a query.
        any_age: the stores whose age is not checked.
        private_names: the paths that the report gives only by pattern and time, for the private log.
    """

    report: AgeReport
    oldest_part: float | None
    dated_by_files: Sequence[str] = ()
    any_age: Sequence[str] = ()
    private_names: Sequence[str] = ()


class AgeCheck:
    """The age rules for one backup. `files` are its files, the newest first, and `states` its readable swarm states."""

    def __init__(
        self,
        declared: DeclaredData,
        files: Sequence[BackupFile],
        states: Sequence[Inspection],
        limit: AgeLimit | None,
        *,
        restores_state: bool,
    ) -> None:
        self._declared, self._limit, self._restores_state = declared, limit, restores_state
        # A job that fails can leave an empty file, which is no evidence of any age.
        empty_files = [file for file in files if file.is_empty and not file.is_excluded]
        files = [file for file in files if not file.is_empty]
        judged = [file for file in files if not file.is_excluded]
        self._newest_time = files[0].written if files else 0.0
        stores = [*list_dated_stores(declared), describe_swarm_state(declared)]
        patterns = dict.fromkeys(pattern for store in stores for pattern in store.patterns)
        self._matches: dict[str, list[Matches]] = {}
        for pattern in patterns:
            found = find_matches(judged, pattern)
            self._matches[pattern] = [named_files.with_empty_dump(matches, empty_files) for matches in found]
        excluded = [file for file in files if file.is_excluded]
        self._excluded_patterns = {
            name for name in patterns if not self._matches[name] and find_matches(excluded, name)
        }
        *self._stores, self._state_entry = map(self._without_excluded_patterns, stores)
        groups = group_files(judged)
        self._advisor = PatternAdvisor(groups)
        self._state = max(states, key=time_of_state, default=None)
        self._state_group = next((group for group in groups if self._holds_state(group)), None)
        if self._state and self._has_newer_sealed_state(groups):
            self._state = self._state_group = None
        named = self._list_named_paths(judged)
        unnamed = [group for group in groups if group.newest.path not in named]
        self._unnamed = UnnamedFiles(
            unnamed, limit.oldest_allowed if limit else self._newest_time - _LAST_NIGHT_SECONDS
        )

    def _list_named_paths(self, files: Sequence[BackupFile]) -> set[Path]:
        """Return the patterns' matches. Others of the last run are left out: they may be further databases' dumps."""
        named: set[Path] = set()
        for pattern, found in self._matches.items():
            named |= {matches.newest.path for matches in found}
            run_began = found[0].newest.written - _RUN_SECONDS if found else 0.0
            named |= {file.path for file in select(files, pattern) if file.written < run_began}
        return named

    def _without_excluded_patterns(self, store: DatedStore) -> DatedStore:
        """Drop the patterns whose files `--exclude` exempts. That waives the age of a store without other evidence."""
        remaining = replace(store, patterns=[name for name in store.patterns if name not in self._excluded_patterns])
        return replace(remaining, is_waived=True) if store.patterns and remaining.lacks_evidence else remaining

    def _holds_state(self, group: FileGroup) -> bool:
        if not self._state:
            return False
        state_path = Path(self._state.name)
        return any(file.path == state_path or file.path in state_path.parents for file in group.files)

    def _has_newer_sealed_state(self, groups: Sequence[FileGroup]) -> bool:
        """Whether the job that wrote the readable state has since begun to encrypt its files."""
        if not (self._state_group and self._limit) or self._state_group.newest.written >= self._limit.oldest_allowed:
            return False
        for group in groups:
            is_like_named = group.pattern.startswith(self._state_group.pattern)
            if is_like_named and group.newest.written >= self._limit.oldest_allowed and group.is_sealed:
                return True
        return False

    @property
    def watched_files(self) -> list[BackupFile]:
        """The files for which it matters whether the restore opens them."""
        files = [file for matches in self.all_matches for file in matches.files]
        return [*dict.fromkeys([*files, *self._unnamed.watched_files])]

    @property
    def all_matches(self) -> list[Matches]:
        named = [matches for found in self._matches.values() for matches in found]
        return [*named, self._state_matches] if self._state_matches else named

    @property
    def _state_matches(self) -> Matches | None:
        """The nights of the readable state, which needs no pattern."""
        return Matches(self._state_group.pattern, self._state_group.files[:MAX_MATCHES]) if self._state_group else None

    @property
    def lacks_evidence(self) -> bool:
        """Whether no restore could prove the age of some store, so that a lab would be in vain."""
        return bool(self._find_missing_evidence())

    def warn_of_unmatched_patterns(self) -> list[Message]:
        """Name the patterns without a match. Only a restore can tell a missing file from a mistake in the drill."""
        return [missing.describe() for missing in self._find_unmatched_patterns()]

    def _find_missing_evidence(self) -> list[MissingProof]:
        undated = [store for store in self._stores if store.lacks_evidence]
        return self._advisor.describe_missing_evidence(undated) if self._limit and undated else []

    def _find_unmatched_patterns(self) -> Iterator[MissingProof]:
        for store in (*self._stores, self._state_entry):
            for pattern in store.patterns:
                if self._limit_for(store) and not self._matches[pattern]:
                    why = message("No file in the backup matches {pattern}", pattern=pattern)
                    yield store.report_unproven(why, _CORRECT_PATTERN)

    def _limit_for(self, store: DatedStore) -> AgeLimit | None:
        return None if store.is_waived else self._limit

    def judge(self, trace: RestoreTrace | None = None) -> AgeVerdict:
        """Judge the backup by the `trace` of its restore, or without one by its files alone."""
        trace = trace or RestoreTrace(unopened={file.path for file in self.watched_files})
        report = AgeReport(missing_proof=[*self._find_missing_evidence(), *self._find_unmatched_patterns()])
        report.suggestions += self._suggest_patterns()
        report.add(self._check_state(trace))
        is_age_known = True
        for store in self._stores:
            of_store = self._check_store(store, trace)
            report.add(of_store)
            is_age_known = is_age_known and bool(of_store.times or store.is_waived)
        report.add(self._check_store(self._state_entry, trace))
        report.add(self._unnamed.check_dumps(trace))
        of_unnamed = self._check_unnamed_ages(trace)
        report.add(of_unnamed)
        report.missing_proof = [*merge_missing(report.missing_proof)]
        oldest = min([self._newest_time, *report.times])
        is_too_old = self._limit is not None and oldest < self._limit.oldest_allowed  # whatever the unknown ages are
        has_age = bool(self._newest_time) and (is_too_old or (is_age_known and not of_unnamed.missing_proof))
        dated_by_files, any_age = self._list_weaker_checks()
        return AgeVerdict(report, oldest if has_age else None, dated_by_files, any_age, [*self._list_names(trace)])

    def _suggest_patterns(self) -> list[Message]:
        undated = [store for store in self._stores if store.lacks_evidence and self._limit]
        suggestions = self._advisor.suggest_patterns(undated)
        if any(self._find_unmatched_patterns()):
            suggestions += self._advisor.list_patterns()
        return [*dict.fromkeys(suggestions)]

    def _list_names(self, trace: RestoreTrace) -> Iterator[str]:
        for matches in self.all_matches:
            newest = matches.member.file if matches.member else matches.newest.path
            yield f"newest match of {matches.pattern}: {newest}"
        for file in trace.select_opened(self.watched_files):
            yield f"opened, from {format_time(file.written)}: {file.path}"

    def _list_weaker_checks(self) -> tuple[list[str], list[str]]:
        """Return the names of the databases that only a file dates, and of the stores whose age is not checked."""
        dated_by_files, any_age = [], []
        for store in self._stores:
            if store.queries:
                continue
            if not self._limit_for(store):
                any_age.append(store.name)
            elif store.is_database and store.patterns:
                dated_by_files.append(store.name)
        if self._state_entry.is_waived:
            any_age.append(self._state_entry.name)
        return dated_by_files, any_age

    def _check_store(self, store: DatedStore, trace: RestoreTrace) -> AgeReport:
        report = AgeReport()
        for pattern in store.patterns:
            report.add(named_files.check_pattern(store, self._matches[pattern], trace, self._limit_for(store)))
        if store.name in trace.unproven:
            found = [matches for pattern in store.patterns for matches in self._matches[pattern]]
            report.add(named_files.check_for_empty_archives(found, trace))
        if store.is_waived:
            report.times.clear()
        report.times += [trace.query_times[name] for name in store.queries if name in trace.query_times]
        return report

    def _check_state(self, trace: RestoreTrace) -> AgeReport:
        if self._state_entry.is_waived:
            return AgeReport()
        if not self._state:
            is_unjudged = self._restores_state and self._state_entry.lacks_evidence
            return AgeReport(notes=[_NO_STATE] if is_unjudged else [])
        report = check_state(self._state, self._limit)
        matches = self._state_matches
        if matches and (older := named_files.find_older_choice(matches.files, trace)):
            report.times.append(older.written)
            if self._limit:
                why = named_files.describe_older_choice(matches, older)
                report.missing_proof.append(self._state_entry.report_unproven(why, named_files.CHOOSE_NEWEST))
        return report

    def _check_unnamed_ages(self, trace: RestoreTrace) -> AgeReport:
        if not self._limit:
            return AgeReport()
        # A dump may be as old as the most lenient query allows, and of any age if a database's age is waived.
        allowed_ages = [query.max_age for query in self._declared.data.queries if query.max_age is not None]
        oldest_dump = min(self._limit.oldest_allowed, time.time() - max(allowed_ages, default=0))
        if any(store.is_database and (store.is_waived or store.lacks_evidence) for store in self._stores):
            oldest_dump = -math.inf
        is_state_unknown = self._restores_state and not self._state and self._state_entry.lacks_evidence
        return self._unnamed.check_ages(trace, oldest_dump, is_state_unknown=is_state_unknown)
