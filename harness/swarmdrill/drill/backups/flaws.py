"""What is true of a backup before anything is restored from it: how it was made, and what it left."""

from collections.abc import Iterator, Mapping, Sequence

from swarmdrill.backup.inspector.findings import Weight
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.drill.backups.kept import Copy, KeptFile, LookedInto
from swarmdrill.drill.stage.background import written
from swarmdrill.drill.stage.steps import StepRun
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.raft.elections import StartPosition
from swarmdrill.swarm.cluster import Cluster

# A manager's keys and certificates alone have more, however they are packed.
LEAST_BYTES = 1000
_OUTPUT_LINES = 10
# The findings of `inspect` that mean a missing part. Its other findings concern the restore.
_MISSING = (
    "{path} is missing",
    "it has no log ({folder})",
    "{file} is truncated, so the log is incomplete",
    "the entries {first} to {last} are missing",
)
# Ups and downs, and reads, of each machine's engine: seconds since the epoch, and a word (`on_machines/watch-engine`).
Watched = Mapping[str, Sequence[tuple[float, str]]]


def watched(cluster: Cluster) -> Watched:
    """What the watchers of all machines have written so far."""

    def of(lines: Sequence[str]) -> list[tuple[float, str]]:
        return [(float(at), word) for at, word in (line.split() for line in lines)]

    return {
        name: of(lines)
        for name, lines in cluster.on_each(lambda each: written(each, "watch-engine"), cluster.machines).items()
    }


def of_steps(runs: Sequence[StepRun]) -> Iterator[Reason]:
    """The steps that did not end well."""
    for run in runs:
        if run.done:
            continue
        line, last = run.step.run.strip().splitlines()[0], run.result.output.strip().splitlines()[-_OUTPUT_LINES:]
        seen = (f"$ {run.step.run.strip()}", *last)
        if run.result.status is None or run.result.problem:
            text = said("{phase}: `{line}`: {problem}", phase=run.phase, line=line, problem=run.result.problem)
        else:
            text = said("{phase}: `{line}`: exit status {status}", phase=run.phase, line=line, status=run.result.status)
            text = said("{text}: {words}", text=text, words=last[-1]) if last else text
        cause = Cause.STEP_TIMED_OUT if run.result.status is None else Cause.STEP_FAILED
        yield Reason(cause, text, run.machine, run.step.allow_failure, seen)


def of_engines(watched: Watched, managers: Sequence[str], began: float, ended: float) -> Iterator[Reason]:
    """Whether a directory was copied under a running engine, and whether the managers kept their majority."""
    for name in managers:
        hot = [at for at, word in watched.get(name, ()) if word == "hot" and began <= at <= ended]
        if hot:
            text = said("Docker was running on {machine} while its state directory was read", machine=name)
            yield Reason(Cause.HOT_COPY, text, name)
    least = len(managers) // 2 + 1
    if (fewest := _fewest(watched, managers, began, ended)) < least:
        text = said("at one point only {number} of {all} managers were running", number=fewest, all=len(managers))
        yield Reason(Cause.QUORUM_LOST, text)


def of_restarts(watched: Watched, managers: Sequence[str], began: float) -> Iterator[Reason]:
    """Whether a manager was started on what was restored while another still ran on the state from before.

    An engine that still runs can lead, even while it stops. Its state is newer, so that state wins.
    """
    # A machine whose watcher has written nothing has none.
    managers = [name for name in managers if watched.get(name)]
    starts = [(at, name) for name in managers for at, word in watched.get(name, ()) if word == "up" and at >= began]
    if not starts:
        return
    at, earliest = min(starts)
    if late := [name for name in managers if name != earliest and _ran(watched.get(name, ()), at)]:
        text = said(
            "Docker was started on {machine} while it was still running on {others:,}", machine=earliest, others=late
        )
        yield Reason(Cause.NEWER_STILL_RAN, text)


def of_starts(started_on: Mapping[str, StartPosition]) -> Iterator[Reason]:
    """Whether managers were restored from copies of which one knows more to be committed than most others have.

    Those can elect a leader among themselves, from which it gets nothing any more, or it panics.
    """
    if len(started_on) < 2:
        return
    ahead, most = max(started_on.items(), key=lambda each: (each[1].term, each[1].commit))
    behind = [name for name, position in started_on.items() if position.last_index < most.commit]
    if len(behind) > len(started_on) // 2:
        text = said(
            "the backups are inconsistent: {machine}'s has {more} committed entries, and those of {others:,} have "
            "fewer",
            machine=ahead,
            more=most.commit,
            others=behind,
        )
        yield Reason(Cause.DIFFERENT_MOMENTS, text, ahead)


def _ran(changes: Sequence[tuple[float, str]], at: float) -> bool:
    """Whether an engine ran right before that moment."""
    return [True, *(word == "up" for when, word in changes if word in ("up", "down") and when < at)][-1]


def copied_hot(found: Mapping[str, LookedInto], watched: Watched, began: float, ended: float) -> Iterator[Reason]:
    """The copies that have what only a running engine leaves, and were read while none was stopped.

    It tells what the watcher cannot see: a copy that is made in the first seconds of an engine.
    """
    for name, looked in found.items():
        cold = any(word == "cold" and began <= at <= ended for at, word in watched.get(name, ()))
        if not cold and any(state.hot for state in looked.states):
            yield Reason(
                Cause.HOT_COPY, said("{machine}'s backup was copied while Docker was running", machine=name), name
            )


def _fewest(watched: Watched, managers: Sequence[str], began: float, ended: float) -> int:
    """How many managers' engines ran at the least in that time."""
    changes = sorted(
        (at, name, word == "up") for name in managers for at, word in watched.get(name, ()) if word in ("up", "down")
    )
    runs = dict.fromkeys(managers, True)
    for at, name, up in changes:
        if at < began:
            runs[name] = up
    fewest = sum(runs.values())
    for at, name, up in changes:
        if began <= at <= ended:
            runs[name] = up
            fewest = min(fewest, sum(runs.values()))
    return fewest


def of_copies(copies: Mapping[str, Copy], *, state_expected: bool) -> Iterator[Reason]:
    """Whether the second backup left anything new, over all machines together.

    `state_expected` is whether it has to hold the keys of managers.
    """
    files = [file for copy in copies.values() for file in copy.files]
    new = [file for copy in copies.values() for file in copy.new]
    size = sum(file.size for file in new)
    if not files:
        yield Reason(Cause.NOTHING_BACKED_UP, said("no files were found under the `keep` paths"))
    elif not new:
        newest = max(files, key=lambda file: file.changed)
        yield Reason(Cause.STALE_BACKUP, said("the newest file, {file}, is from an earlier run", file=newest.path))
    elif size == 0 or (state_expected and size < LEAST_BYTES):
        yield Reason(
            Cause.NOTHING_BACKED_UP,
            said("the new files total only {size} bytes: {files}", size=size, files=_names(new)),
        )


def _names(files: Sequence[KeptFile]) -> Message:
    return said("{files:,}", files=[file.path for file in files[:3]])


def of_contents(found: Mapping[str, LookedInto]) -> Iterator[Reason]:
    """The state directories of which parts are missing, and the archives that are cut off."""
    for name, looked in found.items():
        if looked.cut_off:
            yield Reason(Cause.INCOMPLETE_BACKUP, in_turn(looked.cut_off), name)
        for state in looked.states:
            missing = [
                each.what
                for each in state.findings
                if each.weight is Weight.FATAL and getattr(each.what, "key", "") in _MISSING
            ]
            if missing:
                yield Reason(Cause.INCOMPLETE_BACKUP, in_turn(missing), name)
