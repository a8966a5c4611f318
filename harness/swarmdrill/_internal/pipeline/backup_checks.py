"""Check how a backup or restore ran, and check the files that the backup wrote.

A hot copy is a copy of Swarm's state directory made while the engine ran, and a cold copy one made while it was
stopped. `keep` in drill.yaml lists the paths to which the backup writes.
"""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.backup.inspector.findings import MissingPart, MissingSnapshot
from swarmdrill._internal.backup.layout import SNAPSHOTS
from swarmdrill._internal.backup.raft.elections import StartPosition
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.execution.background import read_watcher_log
from swarmdrill._internal.execution.error_lines import quote_failure
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.symptoms import Symptom
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backup_transfer import BackupContents, MachineBackup, list_files
from swarmdrill._internal.pipeline.hollow_files import has_hollow_file

# The smallest plausible backup of a manager: its keys and certificates alone are larger, even when compressed.
MIN_STATE_BYTES = 1000
_OUTPUT_LINES = 10
_NOT_EXECUTABLE_OR_NOT_FOUND = (126, 127)  # a shell's exit statuses
_SYMPTOM_BY_PART = {MissingPart: Symptom.STATE_PART_MISSING, MissingSnapshot: Symptom.SNAPSHOT_MISSING}
# Each machine's log from `on_machines/watch-engine`: Unix time and event (`up`, `down`, `hot`, `cold` or `crashed`).
EngineActivity = Mapping[str, Sequence[tuple[float, str]]]


def read_engine_activity(cluster: Cluster) -> EngineActivity:
    logs = cluster.on_each(lambda machine: read_watcher_log(machine, "watch-engine"), cluster.machines)
    return {name: [(float(at), event) for at, event in map(str.split, lines)] for name, lines in logs.items()}


def check_steps(runs: Sequence[StepRun]) -> Iterator[Reason]:
    """Report each procedure step that failed or timed out, with its last output lines."""
    for run in runs:
        if run.succeeded:
            continue
        line = run.title
        output = run.result.masked_output.strip().splitlines()[-_OUTPUT_LINES:]
        evidence = (f"$ # {line}", *output)
        status = run.result.exit_code  # None after a timeout or a lost connection
        symptoms: tuple[Symptom, ...] = ()
        if status is None or run.result.interruption:
            text = message("{phase}: `{line}`: {problem}", phase=run.phase, line=line, problem=run.result.interruption)
        else:
            text = message("{phase}: `{line}`: exit status {status}", phase=run.phase, line=line, status=status)
            if error := quote_failure(run.result.masked_output, run.result.masked_errors):
                text = message("{text}: {words}", text=text, words=error)
            elif status in _NOT_EXECUTABLE_OR_NOT_FOUND:
                symptoms = (Symptom.PROGRAM_NOT_RUN,)
        cause = Cause.STEP_TIMED_OUT if status is None else Cause.STEP_FAILED
        yield Reason(cause, text, run.machine, allowed=run.step.allow_failure, evidence=evidence, symptoms=symptoms)


def check_engine_stops(
    activity: EngineActivity, managers: Sequence[str], started_at: float, ended_at: float
) -> Iterator[Reason]:
    """Report hot copies and a loss of quorum during the backup that ran from `started_at` to `ended_at`."""
    for name in managers:
        if any(event == "hot" and started_at <= at <= ended_at for at, event in activity.get(name, ())):
            text = message("Docker was running on {machine} while its state directory was read", machine=name)
            yield Reason(Cause.HOT_COPY, text, name)
    quorum = len(managers) // 2 + 1
    fewest = _min_running_managers(activity, managers, started_at, ended_at)
    if fewest < quorum:
        text = message("at one point only {number} of {all} managers were running", number=fewest, all=len(managers))
        yield Reason(Cause.QUORUM_LOST, text)


def check_restart_order(
    activity: EngineActivity, managers: Sequence[str], restore_started_at: float
) -> Iterator[Reason]:
    """Report a manager that started on restored state while another still ran on newer state.

    A running engine can lead even while it shuts down, and its newer state then wins.
    """
    watched = [name for name in managers if activity.get(name)]  # those whose watcher has logged anything
    all_starts = ((at, name) for name in watched for at, event in activity[name] if event == "up")
    starts = [(at, name) for at, name in all_starts if at >= restore_started_at]
    if not starts:
        return
    first_start_at, first_started = min(starts)
    others = [name for name in watched if name != first_started and _was_running(activity[name], first_start_at)]
    if others:
        text = message(
            "Docker was started on {machine} while it was still running on {others:,}",
            machine=first_started,
            others=others,
        )
        yield Reason(Cause.NEWER_STILL_RAN, text)


def check_log_positions(positions: Mapping[str, StartPosition]) -> Iterator[Reason]:
    """Report a restored manager whose commit index is beyond the logs of the majority.

    The majority can elect its own leader. The manager that is ahead then receives no more entries, or panics.
    """
    if len(positions) < 2:
        return
    furthest_ahead = max(positions, key=lambda name: (positions[name].term, positions[name].commit))
    behind = [name for name, position in positions.items() if position.last_index < positions[furthest_ahead].commit]
    if len(behind) > len(positions) // 2:  # a majority
        text = message(
            "the backups are inconsistent: {machine}'s has {more} committed entries, and those of {others:,} have "
            "fewer",
            machine=furthest_ahead,
            more=positions[furthest_ahead].commit,
            others=behind,
        )
        yield Reason(Cause.DIFFERENT_MOMENTS, text, furthest_ahead)


def _was_running(events: Sequence[tuple[float, str]], timestamp: float) -> bool:
    """Whether the engine was up just before `timestamp`. Without an earlier event, it counts as running."""
    earlier_states = [event for when, event in events if event in ("up", "down") and when < timestamp]
    return not earlier_states or earlier_states[-1] == "up"


def check_hot_copies(
    contents: Mapping[str, BackupContents], activity: EngineActivity, started_at: float, ended_at: float
) -> Iterator[Reason]:
    """Report backups that contain a running engine's files, unless `activity` shows a cold copy on that machine.

    This catches the hot copies that `watch-engine` misses: those made in an engine's first seconds.
    """
    for name, content in contents.items():
        saw_cold_copy = any(event == "cold" and started_at <= at <= ended_at for at, event in activity.get(name, ()))
        if not saw_cold_copy and any(state.hot for state in content.state_directories):
            text = message("{machine}'s backup was copied while Docker was running", machine=name)
            yield Reason(Cause.HOT_COPY, text, name)


def _min_running_managers(activity: EngineActivity, managers: Sequence[str], started_at: float, ended_at: float) -> int:
    events = sorted((at, name, event) for name in managers for at, event in activity.get(name, ()))
    is_running = {name: _was_running(sorted(activity.get(name, ())), started_at) for name in managers}
    fewest = sum(is_running.values())
    for at, name, event in events:
        if event in ("up", "down") and started_at <= at <= ended_at:
            is_running[name] = event == "up"
            fewest = min(fewest, sum(is_running.values()))
    return fewest


def check_new_data_written(copies: Mapping[str, MachineBackup], *, state_expected: bool) -> Iterator[Reason]:
    """Report a backup that wrote no new data. With `state_expected`, it must be large enough for a manager's keys."""
    files = [file for copy in copies.values() for file in copy.files]
    new_files = [file for copy in copies.values() for file in copy.new_files]
    size = sum(file.size_bytes for file in new_files)
    if not files:
        yield Reason(Cause.NOTHING_BACKED_UP, message("no files were found under the `keep` paths"))
    elif not new_files:
        newest = max(files, key=lambda file: file.written_at)
        text = message("the last backup changed no file; the newest is {file}", file=newest.path)
        yield Reason(Cause.STALE_BACKUP, text)
    elif size == 0 or (size < MIN_STATE_BYTES and (state_expected or any(map(has_hollow_file, copies.values())))):
        names = message("{files:,}", files=[file.path for file in new_files[:3]])
        text = message("the new files total only {size} bytes: {files}", size=size, files=names)
        yield Reason(Cause.NOTHING_BACKED_UP, text)


def check_keep_paths(
    paths: Sequence[str], copies: Mapping[str, MachineBackup], machines: Sequence[Machine]
) -> Iterator[Reason]:
    """Report the `keep` paths that have no file on any machine."""
    files = [PurePosixPath(file.path) for copy in copies.values() for file in copy.files]
    for path in paths:
        has_files = any(file.is_relative_to(path) for file in files)
        # Ask the machines too: `files` has resolved paths, and this path may lead through a symbolic link.
        if not has_files and not any(list_files(machine, [path]) for machine in machines):
            text = message("{path} has no files on any machine", path=path)
            yield Reason(Cause.KEEP_PATH_EMPTY, text, evidence=(text,))


def check_contents(contents: Mapping[str, BackupContents]) -> Iterator[Reason]:
    """Report backups with a truncated archive, or with a state directory that lacks an essential part."""
    for name, content in contents.items():
        if content.truncated_archives:
            yield Reason(Cause.INCOMPLETE_BACKUP, join_messages(content.truncated_archives), name)
        for state in content.state_directories:
            if parts := [finding for finding in state.findings if isinstance(finding, MissingPart)]:
                text = join_messages(map(_describe_missing_part, parts))
                symptoms = tuple(symptom for kind, symptom in _SYMPTOM_BY_PART.items() if kind in map(type, parts))
                yield Reason(Cause.INCOMPLETE_BACKUP, text, name, symptoms=symptoms)


def _describe_missing_part(part: MissingPart) -> str:
    """Add the directory to a gap before the log's first entry, which the inspector describes by its entries."""
    if isinstance(part, MissingSnapshot):
        return message("{gap}: {folder} has no intact snapshot of them", gap=part.what, folder=SNAPSHOTS)
    return part.what
