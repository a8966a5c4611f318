"""Define the result of comparing a database's objects. It names objects and properties, but holds no value."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from swarmdrill._internal.base.serialization import Text


@dataclass(frozen=True)
class LeftOut:
    """The data that one `ignore` pattern excluded at the last backup."""

    pattern: Text
    objects: int = 0
    rows: int = 0
    tables: tuple[Text, ...] = ()  # those that have the rows
    is_counted: bool = True  # False if the rows of some could not be counted


@dataclass(frozen=True)
class Objects:
    """Each object of the baseline is in one count: `matched`, `different`, `ignored` or `not_compared`."""

    matched: int = 0
    different: int = 0
    properties: Mapping[str, tuple[Text, ...]] = field(default_factory=dict)  # those that differ, by changed object
    minor_properties: Mapping[str, tuple[Text, ...]] = field(default_factory=dict)  # likewise, for the details
    lowered: tuple[tuple[Text, str], ...] = ()  # each object, with the kind of its `Level` that has fallen
    lost_schema_version: bool = False  # it was lower when the application got the database
    short_lived_keys: int = 0  # they are back, with less than half of their lifetime
    unread: tuple[Text, ...] = ()  # a reading of them failed
    unstable: tuple[Text, ...] = ()  # they were created, altered or dropped during the backup
    reworded: tuple[Text, ...] = ()  # only their text differs, and so do the `versions`
    versions: tuple[Text, Text] = ("", "")  # of the server, at the backup and now
    omitted: tuple[Text, ...] = ()  # the parts that swarmdrill does not read
    left_out: tuple[LeftOut, ...] = ()
    unmatched_patterns: tuple[Text, ...] = ()
    is_all_ignored: bool = False  # the patterns leave none of the user's rows

    @property
    def ignored(self) -> int:
        return sum(each.objects for each in self.left_out)

    @property
    def not_compared(self) -> int:
        return len(self.unread) + len(self.unstable) + len(self.reworded)
