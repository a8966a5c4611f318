"""Bound the writes with which a store's running users can explain data that no reading saw intact."""

from collections.abc import Collection, Mapping, Sequence

from swarmdrill._internal.data.restore_timeline import Timeline, usual_count


def count_own_writes(
    timeline: Timeline,
    exposure: Collection[int],
    writes: Mapping[int | None, int],
    *,
    backup_seconds: float,
    seconds_before_restore: float,
    counted_by_server: int = 0,
) -> int:
    """Return the most writes of one kind that the users made in the intervals of `exposure`.

    `writes` has those that were measured in later intervals, and under None those around the backups.
    A rate that was measured beside other users may be theirs, so it explains only one batch or what the server counted.
    """
    later = [each for each in writes if each is not None]
    running = timeline.users_in(exposure)
    alone = [each for each in later if timeline.users_in([each]) <= running]
    earlier = seconds_before_restore if 0 in exposure and timeline.impact != "erased" else 0.0
    seconds = earlier + timeline.seconds_of([each for each in exposure if each or not earlier])

    def at_rate_of(intervals: Sequence[int], duration: float) -> int:
        return usual_count(sum(writes[each] for each in intervals), timeline.seconds_of(intervals), duration)

    def at_rate_of_all(duration: float) -> int:
        at_backup = 0 if timeline.had_traffic else usual_count(writes[None], backup_seconds, duration)
        return max(at_backup, at_rate_of(later, duration))

    count = at_rate_of_all(seconds)
    if not timeline.users_in([len(timeline.intervals) - 1]) <= running:
        count = max(at_rate_of(alone, seconds), min(count, at_rate_of_all(0) + counted_by_server))
    # The traffic went on until the disaster, and what that spared still has its changes.
    return max(count, usual_count(writes[None], backup_seconds, earlier)) if earlier else count
