"""Describe how an upgrade changed the limits, capabilities, mount flags and address families of tasks."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.outcome import HOST_MAXIMUM, TaskChange, TaskComparison, TaskProperty

_MAX_PATHS = 4  # a bind mount of / has dozens of mounts below it


def summarize_task_comparison(comparison: TaskComparison | None) -> Iterator[Message]:
    """Say which services were compared. `describe_task_changes` has the differences."""
    if comparison and comparison.changes:
        yield message(
            "tasks were compared, and the notes list what changed (for information): {services:,}",
            services=comparison.compared,
        )
    yield from describe_tasks_without_changes(comparison)


def describe_tasks_without_changes(comparison: TaskComparison | None) -> Iterator[Message]:
    """Say if no task changed, and which tasks could not be compared."""
    if comparison is None:
        return
    if comparison.compared and not comparison.changes:
        yield message(
            "✓ tasks have the same limits, capabilities, mount flags and address families as before: {services:,}",
            services=comparison.compared,
        )
    if comparison.not_compared:
        yield message(
            "? tasks were not compared, because none could be read before or after the upgrade: {services:,}",
            services=comparison.not_compared,
        )


def describe_task_changes(comparison: TaskComparison | None) -> Iterator[Message]:
    """Yield one line for each difference. Mounts that changed in the same way share a line."""
    if comparison is None:
        return
    groups = defaultdict(list)
    for each in comparison.changes:
        subject = "" if each.property is TaskProperty.MOUNT_FLAGS else each.subject
        groups[each.property, subject, *map(tuple, (*_select_values(each), each.services))].append(each)
    for first, *others in groups.values():
        change = _describe_change(first, [each.subject for each in (first, *others)])
        if len(first.services) == 1 or len(first.services) < len(comparison.compared):
            yield message("Changed for {services:,}: {change}", services=first.services, change=change)
        elif comparison.not_compared:
            yield message("Changed for all compared services: {change}", change=change)
        else:
            yield message("Changed for all services: {change}", change=change)


def _select_values(change: TaskChange) -> tuple[Sequence[str], Sequence[str]]:
    """Return the values before and after. Of capabilities and mount flags, keep only those that differ."""
    if change.property not in (TaskProperty.CAPABILITIES, TaskProperty.MOUNT_FLAGS):
        return change.before, change.after
    return sorted({*change.before} - {*change.after}), sorted({*change.after} - {*change.before})


def _describe_change(change: TaskChange, subjects: Sequence[str]) -> Message:
    before, after = _select_values(change)
    what = _describe_property(change.property, subjects)
    if change.property in (TaskProperty.CAPABILITIES, TaskProperty.MOUNT_FLAGS) and not (before and after):
        if after:
            return message("{what}: {values:,} added", what=what, values=after)
        return message("{what}: {values:,} removed", what=what, values=before)
    return message("{what}: {before} → {after}", what=what, before=_name_values(before), after=_name_values(after))


def _name_values(values: Sequence[str]) -> list[str]:
    return [message("the host's maximum") if value == HOST_MAXIMUM else value for value in values]


def _describe_property(kind: TaskProperty, subjects: Sequence[str]) -> str:
    match kind:
        case TaskProperty.SOFT_LIMIT:
            return subjects[0]
        case TaskProperty.HARD_LIMIT:
            return message("{name} (hard limit)", name=subjects[0])
        case TaskProperty.CAPABILITIES:
            return message("capabilities")
        case TaskProperty.LOOPBACK_FAMILIES:
            return message("addresses of localhost")
        case TaskProperty.NETWORK_FAMILIES:
            return message("addresses on networks")
        case TaskProperty.MOUNT_FLAGS if len(subjects) > _MAX_PATHS:
            shown = subjects[: _MAX_PATHS - 1]
            return message("mount flags of {paths:,} and {count} more", paths=shown, count=len(subjects) - len(shown))
        case TaskProperty.MOUNT_FLAGS:
            return message("mount flags of {paths}", paths=subjects)
