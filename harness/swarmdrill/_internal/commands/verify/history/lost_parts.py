"""Say for the private log where a store has shrunk: in which tables, or most of all in which directories."""

from collections.abc import Callable
from dataclasses import dataclass

from swarmdrill._internal.commands.verify.history.records import MAX_DIRECTORIES, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.rules import Anomalies

_MAX_SHOWN_DIRECTORIES = 10


@dataclass(frozen=True)
class LostPart:
    """A table or a directory, whose `name` is sealed. `now` says what is left of it."""

    store: str
    name: str
    now: str
    before: float

    def describe(self, open_name: Callable[[str], str]) -> str:
        return f"{self.store}: {open_name(self.name)}: {self.now}, before: {self.before:.0f}"


def list_lost_parts(size: StoreSize, anomalies: Anomalies) -> list[LostPart]:
    if size.unit is not Unit.ROWS:
        return _list_directories(size, anomalies.last_usual) if anomalies.losses and anomalies.last_usual else []
    tables = []
    for loss in anomalies.losses:
        if loss.part:
            now = "vanished" if loss.amount is None else f"rows: {loss.amount}"
            tables.append(LostPart(size.name, loss.part, now, loss.usual))
    return tables


def _list_directories(size: StoreSize, last_usual: StoreSize) -> list[LostPart]:
    # Only the largest directories are recorded, so one that is left out has at most as much as the smallest of them.
    most_if_absent = min(size.directories.values()) if len(size.directories) >= MAX_DIRECTORIES else 0
    shrunk = []
    for name, before in last_usual.directories.items():
        amount = size.directories.get(name, most_if_absent)
        bound = "at most " if amount and name not in size.directories else ""
        if amount < before:
            shrunk.append((before - amount, LostPart(size.name, name, f"{size.unit}: {bound}{amount}", before)))
    shrunk.sort(key=lambda item: item[0], reverse=True)
    return [directory for _, directory in shrunk[:_MAX_SHOWN_DIRECTORIES]]
