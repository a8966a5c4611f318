"""Define the records with which a drill compares restored data with the baseline, which is the data at the last backup.

The records describe stores (volumes and bind mounts) and queries (commands from drill.yaml that print an application's
data). They hold no file names, file contents or query output.

The marker is a file with random content that the drill puts in each store, to recognise it after the restore. A
content probe is a request to a service that passes only with the expected response body.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from swarmdrill._internal.base.serialization import Text

MARKER_FILE = ".swarmdrill-marker"
ANY_SLOT = "any"  # the slot (replica number) of a query that reads over the network, so that any task will do
# How a file's content compares with the baseline. `earlier`: it is that of the previous backup. `shrunk`: a file that
# only ever grew is now clearly shorter. `shorter`: it is smaller than in any scan. `other`: any other change.
Content = Literal["same", "absent", "earlier", "emptied", "shrunk", "shorter", "other"]


@dataclass(frozen=True)
class Store:
    """A volume or bind mount, and how drill.yaml asks for it to be checked.

    Args:
        policy: how drill.yaml lists it under `data:`: for its `files`, only for a `query`, as `excluded` or not at all.
        unsupported: why the drill neither reads nor changes the store's files; empty if it can.
        service, slot, target: the service, replica and mount path that identify an anonymous volume, whose name varies.
        inside: for an anonymous volume, the name of the listed store that encloses it and whose policy it shares.
    """

    kind: Literal["volume", "bind"]
    name: str
    path: str
    policy: Literal["files", "query", "excluded", "unlisted"] = "unlisted"
    unsupported: Text = ""
    service: str = ""
    slot: str = ""
    target: str = ""
    inside: str = ""

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"

    @property
    def is_anonymous(self) -> bool:
        return bool(self.target)  # only an anonymous volume has one; such a volume lasts only as long as its task

    @property
    def is_listed(self) -> bool:
        """Whether the `data:` section of drill.yaml requires this store to survive."""
        return self.policy in ("files", "query")

    @property
    def compares_files(self) -> bool:
        """Whether the drill reads this store's files, to compare them with the baseline."""
        return self.policy in ("files", "unlisted") and not self.unsupported


@dataclass(frozen=True)
class FileGroup:
    """A count of baseline files that have the same comparison result, such as unchanged or absent.

    Args:
        kind: `file`, `directory` or `marker`.
        busy: they changed during the backup.
        inherited: they existed before the tasks that mount them were created.
        rewritten: they were modified after those tasks were created, even if their content stayed the same.
        access: owner and mode in the baseline and now, if they differ.
        size: the baseline size of one of them, by which the user can find it.
        replaced: the application replaced them: they are `rewritten` with content that is in neither backup, or are
            absent because it rotated them to a name with another number.
    """

    kind: str
    content: Content
    busy: bool = False
    inherited: bool = False
    rewritten: bool = False
    access: tuple[str, str] | None = None
    count: int = 1
    size: int = 0
    replaced: bool = False


@dataclass(frozen=True)
class NodeCopy:
    """One node's copy of a store: the services that mount it there, and how its files compare with the baseline.

    Args:
        files: the result of comparing it with each node's baseline copy, by that node. Empty after a read `error`.
        volume: Docker's name for an anonymous volume.
        written: whether the application has written to an anonymous volume since its task started.
        late: whether the files arrived late: a task that mounts this copy had already started without them.
        elsewhere: where its service keeps data, if this copy holds only the marker.
    """

    store: str
    machine: str
    services: tuple[str, ...] = ()
    exists: bool = True
    files: Mapping[str, tuple[FileGroup, ...]] = field(default_factory=dict)
    error: Text = ""
    volume: str = ""
    written: bool = True
    late: bool = False
    elsewhere: tuple[Text, ...] = ()


@dataclass(frozen=True)
class QueryResult:
    """The result of a query in one task: its exit `status`, and the HMAC `digest` of its output (empty if none).

    Args:
        store: the store that holds the queried data; empty if there is none, or it is one of several `candidates`.
        query: its key in drill.yaml.
        slot: the task's replica number; empty for a global service.
        problem: why this result cannot serve as a baseline.
        trivial: whether the same output appears without the data that the backup has to restore.
    """

    store: str
    service: str
    machine: str = ""
    status: int | None = None
    digest: str = ""
    query: str = ""
    slot: str = ""
    candidates: tuple[str, ...] = ()
    problem: Text = ""
    trivial: bool = False

    def covers(self, store: Store) -> bool:
        """Whether the queried data is in this store, or in the store that it lies inside."""
        return bool(self.store) and self.store in (store.name, store.inside)


@dataclass(frozen=True)
class DataState:
    """The data at one moment: each node's copy of each store, and the result of each query in each task."""

    copies: tuple[NodeCopy, ...] = ()
    queries: Mapping[str, QueryResult] = field(default_factory=dict)  # by the query's key in drill.yaml plus its task


@dataclass(frozen=True)
class DataBaseline:
    """The stores, query results and images at the start of the last backup, and what the disaster left of them.

    Args:
        originals: the baseline's copies, which must survive: those in use, or all if no task mounts the store.
        earlier: the query results at the previous backup.
        survived: by store, the nodes that still had their copy when the restore began. None without a restore.
        images: the services that use each image.
        excluded_images: the images that `data.exclude` lists.
        lost_images: the images that the disaster destroyed.
        probes: the content probes that were not passing when the restore began, each with its service's name.
    """

    stores: tuple[Store, ...] = ()
    originals: tuple[NodeCopy, ...] = ()
    queries: Mapping[str, QueryResult] = field(default_factory=dict)
    earlier: Mapping[str, QueryResult] = field(default_factory=dict)
    survived: Mapping[str, tuple[str, ...]] | None = None
    images: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    excluded_images: tuple[str, ...] = ()
    lost_images: tuple[str, ...] = ()
    probes: Mapping[str, str] = field(default_factory=dict)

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
