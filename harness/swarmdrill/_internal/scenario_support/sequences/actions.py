"""Represent operator actions, such as backups and restores, as data, and turn a random list into valid steps."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, as_message, join_messages, message


class ActionKind(StrEnum):
    """The types of action, simplest first, because Hypothesis prefers earlier ones when it simplifies a sequence."""

    CHANGE = message("change")
    BACK_UP = message("back up")
    RESTORE = message("restore")
    START = message("start all")
    STOP = message("stop all")
    RESTART_LEADER = message("restart the leader")
    DEPLOY = message("deploy")


@dataclass(frozen=True)
class Action:
    """One operator action. `managers` is empty unless it is a backup or a restore.

    `mark` is the name of the object that a change or deployment creates, such as `change-1`. Whether that object exists
    later shows whether the change survived. `plan_steps` sets it.
    """

    kind: ActionKind
    managers: tuple[str, ...] = ()
    mark: str = ""

    def describe(self) -> Message:
        kind = as_message(self.kind)
        if self.managers:
            return message("{action} {managers}", action=kind, managers=self.managers)
        return message("{action} ({mark})", action=kind, mark=self.mark) if self.mark else kind


def plan_steps(actions: Iterable[Action], manager_names: Sequence[str]) -> tuple[Action, ...]:
    """Convert independently generated actions into a valid sequence of steps.

    All managers are stopped before a restore, and started before a step that needs a leader and at the end, so no
    sequence leaves a minority running. Pointless steps are dropped: restoring a manager without a backup, starting a
    running manager, and restarting the leader when no two others can elect a new one. Each change gets a unique mark.
    """
    steps: list[Action] = []
    is_running = True
    backed_up: set[str] = set()

    def set_running(should_run: bool) -> None:
        nonlocal is_running
        if is_running != should_run:
            steps.append(Action(ActionKind.START if should_run else ActionKind.STOP))
        is_running = should_run

    for action in actions:
        match action.kind:
            case ActionKind.START | ActionKind.STOP:
                set_running(action.kind is ActionKind.START)
            case ActionKind.BACK_UP:
                backed_up |= set(action.managers)
                steps.append(action)
            case ActionKind.RESTORE:
                if restorable := tuple(name for name in action.managers if name in backed_up):
                    set_running(False)
                    steps.append(Action(ActionKind.RESTORE, restorable))
            case ActionKind.RESTART_LEADER if len(manager_names) >= 3:
                set_running(True)
                steps.append(action)
            case ActionKind.CHANGE | ActionKind.DEPLOY:
                set_running(True)
                number = [step.kind for step in steps].count(action.kind) + 1
                steps.append(Action(action.kind, mark=f"{action.kind}-{number}"))
    set_running(True)
    return tuple(steps)


def rolls_back_changes(steps: Sequence[Action]) -> bool:
    """Return whether a restore undoes a change on some manager. If none does, all managers have the same marks."""
    change_count = 0
    count_at_backup: dict[str, int] = {}
    for step in steps:
        if step.mark:
            change_count += 1
        elif step.kind is ActionKind.BACK_UP:
            count_at_backup.update(dict.fromkeys(step.managers, change_count))
        elif step.kind is ActionKind.RESTORE and any(count_at_backup[name] != change_count for name in step.managers):
            return True
    return False


def describe_steps(steps: Iterable[Action]) -> Message:
    return join_messages((step.describe() for step in steps), if_empty=NO_MESSAGE)
