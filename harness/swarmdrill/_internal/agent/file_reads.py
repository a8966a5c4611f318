"""Carry out the `reads` command: report what each task reads and lists in some volumes and bind mounts.

Only a container's first process and its descendants count. A health check or `docker exec` is not the application.
"""

from __future__ import annotations

import os
import re
import select
import signal
import stat
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from . import linux
from .containers import Container, container_records, running_containers
from .owner_fixes import only_fixes_owners
from .processes import Process

_CONTAINER_ID = re.compile("[0-9a-f]{64}")
_SEARCH_SECONDS = 0.25
_BATCH_SECONDS = 0.01  # the kernel merges the notifications that arrive meanwhile


@dataclass
class ReadsRequest:
    sources: list[str]  # the names of volumes, and the paths of bind mounts
    # Whether the files are in place. Each reader then waits until it has been examined, so that none is missed.
    # Otherwise nothing is delayed, and only the reads of each file's final version are reported.
    is_complete: bool = False


@dataclass
class MountReads:
    """The files of one mount that one task has read, by their paths in that mount."""

    container: str
    service: str
    source: str
    paths: list[str]
    older_paths: list[str] = field(default_factory=list)  # they were in place when this earlier task started
    listings: list[str] = field(default_factory=list)  # the directories that it has listed


@dataclass
class ReadsReport:
    mounts: list[MountReads] = field(default_factory=list)
    problem: str = ""  # why reads may have been missed
    swapped_sources: list[str] = field(default_factory=list)  # a new task mounts a directory that was not watched


def watch_reads(request: ReadsRequest, ready: Callable[[], None]) -> ReadsReport:
    """Watch until SIGTERM."""
    stop, wake = os.pipe()
    os.set_blocking(wake, False)
    signal.set_wakeup_fd(wake)
    signal.signal(signal.SIGTERM, lambda *_: None)
    with ExitStack() as cleanup:
        try:
            events = cleanup.enter_context(closing(linux.FileEvents()))
            log = _CompleteLog(request, events, cleanup) if request.is_complete else _ArrivalLog(request, events)
        except OSError as error:
            cleanup.close()  # or the readers would wait
            ready()
            select.select([stop], [], [])
            return ReadsReport(problem=str(error) if isinstance(error, linux.NoPermissionEvents) else _reason(error))
        ready()
        while stop not in select.select([stop, events.fileno()], [], [], _SEARCH_SECONDS)[0]:
            log.handle_events()
        return log.report()


def _reason(error: OSError) -> str:
    """Describe an error without the name of its file, which is private."""
    return error.strerror or type(error).__name__


class _Task:
    """One container's mounts of the watched sources, and the files that it has read there."""

    def __init__(self, container: Container, sources: list[str]) -> None:
        self.container = container
        self.ctime_by_path: dict[str, int] = {}  # at the last read, by the path in the container
        self.directories: set[str] = set()  # those of these paths that were listed
        self.older_paths: set[str] = set()
        self._fixes_owners: dict[tuple[int, int, str], bool] = {}  # by a process's id, start and program
        with container.entered():
            self.sources = {os.path.realpath(place): source for place, source in container.mounts.items()}
        self.places = [place for place, source in self.sources.items() if source in sources]

    @property
    def started_at(self) -> float:
        seconds, _, fraction = self.container.started_at.rstrip("Z").partition(".")
        return datetime.fromisoformat(f"{seconds}+00:00").timestamp() + float(f"0.{fraction}")

    def note_read(self, event: linux.FileEvent) -> None:
        path, status = Process(os.getpid()).link(f"fd/{event.file}"), os.fstat(event.file)
        if stat.S_ISDIR(status.st_mode):
            if self._only_fixes_owners(Process(event.thread)):
                return
            self.directories.add(path)
        self.ctime_by_path[path] = status.st_ctime_ns

    def _only_fixes_owners(self, lister: Process) -> bool:
        """Examine each program once, since it may list many directories."""
        key = lister.pid, lister.started, lister.name
        if key not in self._fixes_owners:
            self._fixes_owners[key] = only_fixes_owners(lister)
        return self._fixes_owners[key]

    def note_mapped_files(self) -> None:
        """Add the files that it reads through memory, which causes no event."""
        for process in self.container.processes:
            if _find_first_process(process):
                for line in process.read("maps").splitlines():
                    self.ctime_by_path.setdefault(line.split(maxsplit=5)[-1], 0)

    def list_reads(self) -> Iterator[MountReads]:
        for place in self.places:
            paths = self._relative_to(place, list(self.ctime_by_path.keys() - self.directories))
            listings = self._relative_to(place, list(self.ctime_by_path.keys() & self.directories))
            older_paths = self._relative_to(place, list(self.older_paths))
            source = self.sources[place]
            yield MountReads(self.container.id, self.container.service, source, paths, older_paths, listings)

    def _relative_to(self, place: str, paths: list[str]) -> list[str]:
        inside = (path for path in paths if f"{path}/".startswith(f"{place}/"))
        return sorted(path[len(place) + 1 :] for path in inside)


def _find_first_process(thread: Process) -> Process | None:
    """Return the first process of a thread's container, if the thread descends from it."""
    namespace = thread.link("ns/pid")
    with suppress(ProcessLookupError):
        process = Process(thread.status("Tgid"))
        while namespace and process.link("ns/pid") == namespace:
            if re.search(r"^NSpid:.*\d\s+1$", process.read("status"), re.MULTILINE):
                return process
            process = Process(process.status("PPid"))
    return None


class _Log:
    def __init__(self, request: ReadsRequest, events: linux.FileEvents) -> None:
        self._request = request
        self._events = events
        self._tasks: dict[str, _Task] = {}  # by container id

    def _add_running_tasks(self) -> list[_Task]:
        """Add and return those that are new."""
        added = []
        for container in running_containers():
            if container.service and container.id not in self._tasks:
                with suppress(FileNotFoundError, ProcessLookupError):  # it has ended
                    self._tasks[container.id] = _Task(container, self._request.sources)
                    added.append(self._tasks[container.id])
        return [task for task in added if task.places]

    def _find_task(self, thread: Process) -> _Task | None:
        first = _find_first_process(thread)
        identifiers = _CONTAINER_ID.findall(first.read("cgroup")) if first else []
        if not first or not identifiers:
            return None
        identifier = identifiers[-1]  # the node may be a container too
        if identifier not in self._tasks:
            for record in container_records(identifier):
                container = Container(record)
                container.init = first  # dockerd records it only after the start
                self._tasks[identifier] = _Task(container, self._request.sources)
        return self._tasks.get(identifier)

    def _note_reads(self) -> None:
        for event in self._events.take():
            with suppress(OSError, ValueError):  # the task has ended
                if task := self._find_task(Process(event.thread)):
                    task.note_read(event)
            self._events.release(event)

    def _list_reads(self) -> list[MountReads]:
        return [reads for task in self._tasks.values() for reads in task.list_reads()]


class _ArrivalLog(_Log):
    """The reads during a restore. It misses those of a task that has just started, and of short-lived processes."""

    def __init__(self, request: ReadsRequest, events: linux.FileEvents) -> None:
        super().__init__(request, events)
        self._searched_at = 0.0
        self._subscribe_to_new_tasks()

    def _subscribe_to_new_tasks(self) -> None:
        self._searched_at = time.monotonic()
        for task in self._add_running_tasks():
            with suppress(OSError), task.container.entered():
                for place in task.places:
                    self._events.subscribe_to_mount(place, linux.ACCESS | linux.ON_DIRECTORY)

    def handle_events(self) -> None:
        self._note_reads()
        if time.monotonic() - self._searched_at >= _SEARCH_SECONDS:
            self._subscribe_to_new_tasks()
        time.sleep(_BATCH_SECONDS)

    def report(self) -> ReadsReport:
        for task in self._tasks.values():
            read, task.ctime_by_path = task.ctime_by_path, {}
            for path, ctime in read.items() if task.container.running else ():
                with suppress(OSError), task.container.entered():
                    if Path(path).stat().st_ctime_ns == ctime:
                        task.ctime_by_path[path] = ctime
        return ReadsReport(self._list_reads())


class _CompleteLog(_Log):
    """All reads in the directories that the tasks mount at first, also by the tasks that replace them."""

    def __init__(self, request: ReadsRequest, events: linux.FileEvents, cleanup: ExitStack) -> None:
        super().__init__(request, events)
        self._roots: set[tuple[int, int]] = set()  # the device and inode of each mount
        # All directories are listed first, because this process would wait for itself in one that it has subscribed to.
        directories_by_task = {task: self._survey(task) for task in self._add_running_tasks()}
        for task, directories in directories_by_task.items():
            with task.container.entered():
                for place in task.places:
                    # The subscriptions would end if Docker unmounted a share between two tasks.
                    status = os.fstat(cleanup.enter_context(linux.descriptor(place)))
                    self._roots.add((status.st_dev, status.st_ino))
                for directory in directories:
                    with suppress(FileNotFoundError):
                        events.subscribe(directory, linux.BEFORE_ACCESS | linux.ON_CHILDREN | linux.ON_DIRECTORY)

    def _survey(self, task: _Task) -> list[str]:
        """Note the files that a running task has mapped or started with, and return the directories of its mounts."""
        task.note_mapped_files()
        directories, started_at = [*task.places], task.started_at  # a file can be mounted by itself
        with task.container.entered():
            for place in task.places:
                paths = [place]
                for directory, subdirectories, names in os.walk(place):
                    below = [f"{directory}/{name}" for name in subdirectories]
                    directories += [path for path in below if not Path(path).is_symlink()]
                    paths += below + [f"{directory}/{name}" for name in names]
                for path in paths:
                    with suppress(FileNotFoundError):
                        if os.lstat(path).st_ctime < started_at:
                            task.older_paths.add(path)
        return directories

    def handle_events(self) -> None:
        self._note_reads()

    def report(self) -> ReadsReport:
        self._add_running_tasks()
        swapped = set()
        for task in self._tasks.values():
            if task.places and task.container.running:
                task.note_mapped_files()
                with suppress(FileNotFoundError), task.container.entered():
                    for place in task.places:
                        status = Path(place).stat()
                        if (status.st_dev, status.st_ino) not in self._roots:
                            swapped.add(task.sources[place])
        return ReadsReport(self._list_reads(), swapped_sources=sorted(swapped))
