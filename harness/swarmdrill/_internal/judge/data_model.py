"""Define the records with which a drill compares restored data with the baseline, which is the data at the last backup.

The records describe stores (volumes and bind mounts) and queries (commands from drill.yaml that print an application's
data). They hold no file names, file contents or query output.

The marker is a file with random content that the drill puts in each store, to recognise it after the restore. A
content probe is a request to a service that passes only with the expected response body. An anonymous volume is one
that Docker creates under a random name, and that lasts only as long as its task.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.control_model import Control
from swarmdrill._internal.judge.database_model import Database, DatabaseState
from swarmdrill._internal.judge.moments import Moment

MARKER_FILE = ".swarmdrill-marker"
ON_SHARE = "share"  # the location of a store that all nodes see; any other location is a node's name
ANY_SLOT = "any"  # the slot (replica number) of a query that reads over the network, so that any task will do
# How a file's content compares with the baseline. `earlier`: it is that of the previous backup. `shrunk`: a file that
# only ever grew is now clearly smaller. `shorter`: it is smaller than ever seen, but only slightly, or it has shrunk
# before. `other`: any other change. `returned`: it was deleted before the last backup, but is back.
Content = Literal["same", "absent", "earlier", "emptied", "shrunk", "shorter", "other", "returned"]
# `snapshot`: a known server's data came back in other files; `old-snapshot`: those predate the last backup.
# `new-set`: the tasks use new files beside those that they used before. `unopened`: a known server uses no files.
# `unread`: the lab could not see which files the tasks use, before the backup or now.
Layout = Literal["same", "snapshot", "old-snapshot", "new-set", "unopened", "unread"]
# Why the application may not use a restored SQLite file. `replaced`: a task still holds its deleted predecessor open.
# `unopened`: it arrived after the tasks had started, and none holds it open.
SqliteDoubt = Literal["", "replaced", "unopened"]
# How the modification time of a mount of one file compares with the one that the lab set before the last backup.
FileTime = Literal["", "same", "older", "newer"]


@dataclass(frozen=True)
class Store:
    """A volume or bind mount, and how drill.yaml asks for it to be checked."""

    kind: Literal["volume", "bind"]
    name: str
    path: str
    # How drill.yaml lists it under `data:`: for its `files`, only for a `query`, as `excluded`, or not at all.
    policy: Literal["files", "query", "excluded", "unlisted"] = "unlisted"
    unsupported: Text = ""  # why the drill neither reads nor changes the store's files; empty if it can
    # The remaining fields are set only for an anonymous volume, which cannot be identified by Docker's name for it.
    service: str = ""
    slot: str = ""  # the replica that mounts it
    target: str = ""  # the mount point in the container
    inside: str = ""  # the name of a listed store whose mount point encloses `target`; they share one policy
    has_database: bool = False  # it holds a database that `data.databases` lists; `policy` covers its other files
    share: str = ""  # the name of the share that holds it; empty if each node has a copy of its own
    never_ran: tuple[str, ...] = ()  # the services that would write to it, but did not run even before the backup
    is_unsearched: bool = False  # the search for databases in it failed
    refused_logins: tuple[str, ...] = ()  # the services whose unlisted databases in it refused the lab's login
    # An unlisted store has one of these two, except in the recordings of earlier versions.
    exemption: Text = ""  # why it may be lost
    exclusion: str = ""  # it must survive, unless the user excludes it with this setting

    # Its files are compared because a query or a database uses it, and not because the drill lists it by name.
    is_implied: bool = field(default=False, kw_only=True)

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"

    def location(self, machine: str) -> str:
        """Return the location of the copy that the tasks on `machine` use."""
        return ON_SHARE if self.share else machine

    @property
    def is_anonymous(self) -> bool:
        return bool(self.target)

    @property
    def is_listed(self) -> bool:
        """Whether the `data:` section of drill.yaml requires this store to survive."""
        return self.has_database or self.policy in ("files", "query")

    @property
    def relies_on_query(self) -> bool:
        """Whether only a query makes it listed data."""
        return self.policy == "query" or (self.is_implied and not self.has_database)

    @property
    def must_survive(self) -> bool:
        return self.is_listed or bool(self.exclusion)

    @property
    def compares_files(self) -> bool:
        """Whether the drill reads this store's files, to compare them with the baseline."""
        return self.policy in ("files", "unlisted") and not self.unsupported


@dataclass(frozen=True)
class FileGroup:
    """A count of baseline files that have the same comparison result, such as unchanged or absent."""

    kind: str  # `file`, `directory` or `marker`
    content: Content
    busy: bool = False  # the application changed the files between the start of the last backup and the disaster
    inherited: bool = False  # the files are older than the tasks that now mount them, so those did not create them
    rewritten: bool = False  # the files were modified after those tasks were created, even if to the same content
    access: tuple[str, str] | None = None  # "owner and mode" in the baseline and now; None if unchanged
    count: int = 1
    size: int = 0  # the baseline size of one of the files, by which the user can find it
    # The application replaced the files. Either they are `rewritten` with content that is in neither of the drill's
    # backups, or they are absent because of rotation, as from app.log.1 to app.log.2.
    replaced: bool = False
    database: bool = False  # a database's own files
    newest: bool = False  # the files are as in the last backup, and the previous backup did not have that content
    # When the files came to differ. None if they do not, or were read only at the end, as earlier versions did.
    moment: Moment | None = None
    is_usual: bool = False  # the application was measured to make that many such changes
    recreated: bool = False  # the files are intact, but were written again after the handover
    directory: str = ""  # a digest of its path, for files that changed after the handover
    is_link: bool = False  # they were symbolic links; set only if they differ
    users: tuple[str, ...] = ()  # the services that ran while the files arrived, and may have changed them
    server: bool = False  # the own files of a known server that has no adapter
    # For files that keep changing: whether they came back as the lab saw them at the end of the last backup. None for
    # other files, for those that need no comparison, such as logs, and in the recordings of earlier versions.
    matches_backup_end: bool | None = None
    time: FileTime = field(default="", kw_only=True)  # empty for the files of a directory


@dataclass(frozen=True)
class NodeCopy:
    """A store at one location: the services that mount it there, and how its files compare with the baseline."""

    store: str  # the store's name
    machine: str  # the location: a node's name, or ON_SHARE
    services: tuple[str, ...] = ()
    exists: bool = True
    # One comparison for each node that had a copy in the baseline, by that node's name. Empty after an `error`.
    files: Mapping[str, tuple[FileGroup, ...]] = field(default_factory=dict)
    error: Text = ""  # why the copy could not be read
    volume: str = ""  # Docker's name for an anonymous volume
    written: bool = True  # False for an anonymous volume that the application has not written to since its task began
    late: bool = False  # the files arrived after a task that mounts this copy had already started without them
    elsewhere: tuple[Text, ...] = ()  # if this copy holds only the marker: where its service keeps data instead
    server: str = ""  # the known server without an adapter that keeps its data here
    ignored: Mapping[str, int] = field(default_factory=dict)  # the number of files, by pattern of `data.ignore`
    layouts: Mapping[str, Layout] = field(default_factory=dict)  # keyed like `files`
    readers: tuple[str, ...] = ()  # the `services` that mount it read-only
    left_files: int = 0  # the disaster added them, and the restore has not removed them
    sqlite_doubt: SqliteDoubt = ""
    # The restore put files back, but not the marker, nor any other dot file beside it.
    lacks_hidden_files: bool = field(default=False, kw_only=True)

    def layout_of(self, original: NodeCopy) -> Layout:
        return self.layouts.get(original.machine, "same")


@dataclass(frozen=True)
class QueryResult:
    """The result of running a query in one task."""

    store: str  # the name of the store with the queried data; empty if there is none, or there are several `candidates`
    service: str
    machine: str = ""
    status: int | None = None  # the command's exit status
    digest: str = ""  # an HMAC of the output; empty without output
    query: str = ""  # the query's key in drill.yaml
    slot: str = ""  # the task's replica number, or ANY_SLOT; empty for a global service
    candidates: tuple[str, ...] = ()  # the stores that the query may have read, if `store` could not be determined
    problem: Text = ""  # why this result cannot serve as a baseline
    trivial: bool = False  # the output is the same without the backed-up data, so it cannot prove a restore
    was_hit: bool = field(default=False, kw_only=True)  # after the disaster, it no longer gave that output

    def covers(self, store: Store) -> bool:
        """Return whether the query reads `store`, or the store that encloses `store`."""
        return bool(self.store) and self.store in (store.name, store.inside)


@dataclass(frozen=True)
class DataState:
    """The data at one moment: each node's copy of each store, and the result of each query in each task."""

    copies: tuple[NodeCopy, ...] = ()
    queries: Mapping[str, QueryResult] = field(default_factory=dict)  # by the query's key in drill.yaml plus its task
    databases: Mapping[str, DatabaseState] = field(default_factory=dict)  # keyed like `DataBaseline.databases`
    unwatched: tuple[str, ...] = ()  # the machines on which the data could not be read before tasks started
    delays: tuple[Text, ...] = field(default=(), kw_only=True)  # an assumption for each task held for its server
    control: Control | None = field(default=None, kw_only=True)  # None before a restore, and in earlier versions
    # The restore opened a file that the last backup wrote, and none of an earlier one. Watched only if that can matter.
    opened_only_last_backup: bool = field(default=False, kw_only=True)


@dataclass(frozen=True)
class DataBaseline:
    """The stores, query results and images at the start of the last backup, and what the disaster left of them."""

    stores: tuple[Store, ...] = ()
    originals: tuple[NodeCopy, ...] = ()  # the copies that must survive: those in use, or all of an unmounted store
    queries: Mapping[str, QueryResult] = field(default_factory=dict)  # keyed like `DataState.queries`
    earlier: Mapping[str, QueryResult] = field(default_factory=dict)  # the query results at the previous backup
    # By store name: the nodes that still had their copy when the restore began. None without a restore.
    survived: Mapping[str, tuple[str, ...]] | None = None
    images: Mapping[str, tuple[str, ...]] = field(default_factory=dict)  # by image: the services that use it
    excluded_images: tuple[str, ...] = ()  # those that drill.yaml lists under `data.exclude`
    lost_images: tuple[str, ...] = ()  # those that the disaster destroyed
    # The content probes that were not passing when the restore began. The values are their services' names.
    probes: Mapping[str, str] = field(default_factory=dict)
    databases: Mapping[str, Database] = field(default_factory=dict)  # by name and task
    ignores_marker: bool = False  # `data.ignore` matches it, so it can prove a restore but not fail one
    # By store name: how many files `data-damaged` deleted or changed. None after another disaster.
    damaged_files: Mapping[str, int] | None = None
    is_first_backup: bool = field(default=False, kw_only=True)  # there is no earlier one that could come back instead

    @property
    def restore_has_begun(self) -> bool:
        return self.survived is not None

    def original_copies(self, store: Store) -> list[NodeCopy]:
        return [each for each in self.originals if each.store == store.name]

    def destroyed_copies(self, store: Store) -> list[NodeCopy]:
        """Return the copies of a store that only a restore could bring back."""
        if self.survived is None:  # no restore was tested
            return []
        return [each for each in self.original_copies(store) if each.machine not in self.survived.get(store.name, ())]

    def has_query(self, store: Store) -> bool:
        return any(each.covers(store) and not each.problem for each in self.queries.values())
