"""Read a restored backup's volumes, and run the drill's queries: commands that print an application's data.

The data stays on the nodes or in the private log, a file that only its owner can read. Files in a volume do not prove
a restore, since a task may have created them. Only a file created while no task mounted the volume counts as restored.
"""

import json
import math
import re
import shlex
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime

from swarmdrill._internal.agent.file_list import to_glob
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.drill.ages import format_time
from swarmdrill._internal.commands.verify.drill.fresh import FreshDeployment
from swarmdrill._internal.commands.verify.drill.inner_stores import list_inner_patterns
from swarmdrill._internal.commands.verify.drill.privacy import PrivateLog
from swarmdrill._internal.commands.verify.drill.query_output import is_null_or_error, read_number, read_time
from swarmdrill._internal.data.containers import RunningContainer, running_containers
from swarmdrill._internal.data.nodes import READ_SECONDS
from swarmdrill._internal.execution.background import read_watcher_log, start_watcher
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.judge.expectation_model import (
    INCONCLUSIVE_OUTCOMES,
    QueryOutcome,
    RestoredQuery,
    RestoredVolume,
    VolumeContent,
)
from swarmdrill._internal.lab.swarm.api.lists import Document
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import FIND_DATA_ROOT, Machine
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.request.declared import DeclaredData, Mount
from swarmdrill._internal.request.drill_file import Query

_QUERY_TIMEOUT_SECONDS = 300
_MAX_OUTPUT_BYTES = 300
_QUERY_FILE = "/run/swarmdrill-query"
# The errors of PostgreSQL, MySQL and SQLite.
_MISSING_TABLE = re.compile(r"relation \S+ does not exist|Table \S+ doesn't exist|no such table")
# An awk program that reads a line per file: its birth time (0 if unknown) and its change time. `lifetimes` lists
# when tasks could create files, as "START END START END ...". It prints `found`, an index of `_CONTENT_BY_CODE`:
#   0: there are no files;
#   1: every file was born within a lifetime, so the tasks may have created them all;
#   2: a file was born outside all lifetimes, so it was restored. The first such file ends the search.
_CLASSIFY_FILES = """
BEGIN { count = split(lifetimes, limits) }
{ found = 2; born = $1 > 0 ? $1 : $2 }
{ for (i = 1; i < count; i += 2) if (born >= limits[i] && born <= limits[i + 1]) found = 1 }
found == 2 { exit }
END { print found + 0 }
"""
_SKIP_KNOWN = """awk 'FILENAME == "-" { known[$0]; next } !($3 in known)' -"""
_CONTENT_BY_CODE = (VolumeContent.EMPTY, VolumeContent.OWN_FILES, VolumeContent.RESTORED_FILES)
_DATED_OUTCOMES = (QueryOutcome.MET, QueryOutcome.TOO_OLD)
_CLOCK_LAG_SECONDS = 0.02  # file times come from a clock that can lag by a few milliseconds


@dataclass(frozen=True)
class NewestFile:
    """The modification time of the newest restored file in one copy of a listed volume or bind mount."""

    store: str
    machine: str
    written: datetime


def judge_output(query: Query, output: str, restore_began: float) -> QueryOutcome:
    """Compare a query's output with its `min` or `max_age`. A time without a zone is in UTC."""
    if not output.strip():
        return QueryOutcome.NO_OUTPUT
    if query.min is not None:
        number = read_number(output)
        if number is None:
            return QueryOutcome.NOT_A_NUMBER if is_null_or_error(output) else QueryOutcome.UNKNOWN_FORMAT
        return QueryOutcome.MET if number >= query.min else QueryOutcome.BELOW_MINIMUM
    if query.max_age is None:
        return QueryOutcome.NO_EXPECTATION
    moment = read_time(output)
    if moment is None:
        return QueryOutcome.NOT_A_TIME if is_null_or_error(output) else QueryOutcome.UNKNOWN_FORMAT
    age = restore_began - _to_unix_time(moment)
    if age < 0:  # the data is newer than the restore, so it cannot come from the backup
        return QueryOutcome.AFTER_RESTORE
    return QueryOutcome.TOO_OLD if age > query.max_age else QueryOutcome.MET


def _to_unix_time(moment: datetime) -> float:
    return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()


def lacks_time_zone(query: Query, output: str) -> bool:
    moment = None if query.max_age is None else read_time(output)
    return moment is not None and moment.tzinfo is None


def judge_error(error_output: str) -> QueryOutcome:
    return QueryOutcome.NO_TABLE if _MISSING_TABLE.search(error_output) else QueryOutcome.FAILED


def _find_files_command(path: str, ignored: Sequence[str]) -> str:
    """Return the start of a `find` command for the files that have content and are not ignored."""
    prune_options = "".join(f" -path {shlex.quote(to_glob(pattern, path))} -prune -o" for pattern in ignored)
    return f"find -H {shlex.quote(path)}{prune_options} -type f -size +0c"


def newest_file_command(path: str, before: float, ignored: Sequence[str]) -> str:
    """Return a command that prints the newest modification time up to `before`, or nothing if no file has one."""
    times = f"{_find_files_command(path, ignored)} ! -newermt @{before:.3f} -printf '%Ts\\n' 2>/dev/null"
    return f"{times} | awk '$1 > newest + 0 {{ newest = $1 }} END {{ print newest }}'"


def classify_files_command(
    path: str, lifetimes: Sequence[tuple[float, float]], ignored: Sequence[str], *, skips_known: bool = False
) -> str:
    """Return a command that runs `_CLASSIFY_FILES` on `path`. `lifetimes` are its tasks' (start, end) Unix times.

    With `skips_known`, it leaves out the files whose "TIME:SIZE" is a line of its standard input.
    """
    # A running task ends at infinity. Pass awk a finite time in the far future instead.
    limits = " ".join(f"{began - _CLOCK_LAG_SECONDS:.3f} {min(ended, 2**40):.3f}" for began, ended in lifetimes)
    stat = f"{_find_files_command(path, ignored)} -print0 2>/dev/null | LC_ALL=C xargs -0r stat"
    times = f"{stat} --format='%.3W %.3Z' 2>/dev/null"
    if skips_known:
        times = f"{_SKIP_KNOWN} <({stat} --format='%.3W %.3Z %Y:%s' 2>/dev/null)"
    return f"{times} | LC_ALL=C awk -v lifetimes='{limits}' {shlex.quote(_CLASSIFY_FILES)}"


def listed_mounts(declared: DeclaredData) -> list[Mount]:
    """Return each service's mount of the volumes and binds in the drill's `data`, including an image's VOLUME."""
    names = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
    mounts = [each for each in declared.mounts if each.name in names]
    # The remaining names have the form SERVICE:PATH, and refer to a VOLUME of the service's image.
    for name in sorted(names - {each.name for each in mounts}):
        service, _, path = name.partition(":")
        mounts.append(Mount("volume", f"{service}:{path}", service, target=path))
    return mounts


class DataReader:
    """Reads the data that a drill lists. Good results are cached, because real data is slow to read.

    Mounts are found by their path in the container: production's bind paths differ from those of a checkout.
    `copy_began` is when the backup entered the lab. A restored file was created after that time, whereas a restored
    row has a timestamp from before it. If the lab deployed the stacks, `fresh` has what they held without the backup.
    """

    def __init__(
        self,
        declared: DeclaredData,
        cluster: Cluster,
        log: PrivateLog,
        copy_began: float,
        fresh: FreshDeployment | None = None,
    ) -> None:
        self._declared = declared
        self._cluster = cluster
        self._log = log
        self._copy_began = copy_began
        self._fresh = fresh
        self._tasks: Sequence[RunningContainer] = ()  # at the last reading
        self._content_by_machine_and_path: dict[tuple[str, str], VolumeContent] = {}
        self._copies: dict[tuple[str, str], tuple[str, str]] = {}  # machine and path, by store and location
        self._query_results: dict[tuple[int, str], RestoredQuery] = {}  # by query number and container id
        self._query_times: dict[tuple[str, str], float] = {}  # by query name and machine

    def read(
        self, machines: Collection[str], placeholder_services: Collection[str]
    ) -> tuple[tuple[RestoredVolume, ...], tuple[RestoredQuery, ...]]:
        """Return the state of the listed volumes, and the results of the queries, for the tasks on these machines.

        `placeholder_services` run a placeholder image, so their tasks are skipped. Raises LabBroken or DaemonError.
        """
        containers = (each for name in machines for each in running_containers(self._cluster.machine(name)))
        tasks = [each for each in containers if each.service not in placeholder_services]
        self._tasks = tasks
        mounts = listed_mounts(self._declared)
        volumes: list[RestoredVolume] = []
        for name in dict.fromkeys(each.name for each in mounts):
            volume_mounts = [each for each in mounts if each.name == name]
            in_use = [(mount, task) for mount in volume_mounts for task in tasks if task.service == mount.service]
            volumes += [self._read_mounted_store(mount, task) for mount, task in in_use]
            if not in_use:  # no running task mounts it
                searchable_machines = () if volume_mounts[0].service in placeholder_services else machines
                volumes.append(self._find_unmounted_store(volume_mounts[0], searchable_machines))
        queries: list[RestoredQuery] = []
        for number in range(len(self._declared.data.queries)):
            queries += self._run_query(number, tasks)
        return tuple(dict.fromkeys(volumes)), tuple(dict.fromkeys(queries))  # without duplicates

    @property
    def query_times(self) -> dict[str, float]:
        """The Unix time that each query with a `max_age` printed, by its name. Of several copies, the oldest counts."""
        times: dict[str, float] = {}
        for (name, _), seconds in self._query_times.items():
            times[name] = min(seconds, times.get(name, seconds))
        return times

    @property
    def copies(self) -> Mapping[tuple[str, str], tuple[str, str]]:
        """The machine and path of each copy that was found, by its store and location."""
        return self._copies

    def measure_bytes(self) -> int:
        """Return the size of the listed volumes that were found."""
        total = 0
        copies = {
            self._shared_path(path) or (machine, path): (machine, path)
            for machine, path in self._content_by_machine_and_path
        }
        for machine, path in copies.values():
            command = f"du --summarize --bytes --dereference-args {shlex.quote(path)} 2>/dev/null | cut -f1"
            total += int(self._cluster.machine(machine).shell.quietly(command, timeout=READ_SECONDS) or 0)
        return total

    def find_newest_files(self) -> list[NewestFile]:
        """Return the newest file time in each listed store that was found, if the restore has kept the files' times."""
        before = self._fresh.began_at if self._fresh else self._copy_began
        newest = []
        for (store, location), (machine, path) in sorted(self._copies.items()):
            command = newest_file_command(path, before, self._list_ignored(path))
            if seconds := self._cluster.machine(machine).shell.quietly(command, timeout=READ_SECONDS).strip():
                newest.append(NewestFile(store, location, datetime.fromtimestamp(int(seconds), UTC)))
        return newest

    def _list_ignored(self, path: str) -> list[str]:
        return [*self._declared.data.ignore, *list_inner_patterns(path, self._declared, self._tasks)]

    def _shared_path(self, path: str) -> str:
        """Return the path on a share that a container's mount source leads to; empty if it is local."""
        volume = re.fullmatch(".*/volumes/([^/]+)/_data", path)
        return self._declared.shared_path_of(path) or (self._declared.shared_path_of(volume[1]) if volume else "")

    def _read_mounted_store(self, mount: Mount, task: RunningContainer) -> RestoredVolume:  # a store: volume or bind
        machine = self._cluster.machine(task.machine)
        containers = _inspect_all_containers(machine)
        path = _find_mount_source(containers, task.id, mount.target)
        content = self._classify_files(machine, path, containers) if path else VolumeContent.NOT_MOUNTED
        location = ON_SHARE if self._shared_path(path) else task.machine
        if path:
            self._copies[mount.name, location] = (task.machine, path)
        return RestoredVolume(mount.name, task.service, location, content, self._is_queried(mount))

    def _find_unmounted_store(self, mount: Mount, machines: Collection[str]) -> RestoredVolume:
        """Search the machines for a volume that no running task mounts: its service may be a job that has finished."""
        candidates = machines if mount.kind == "volume" else ()  # a bind mount's path is unknown without a container
        machine_with_data = next((each for each in candidates if self._has_restored_volume(each, mount.name)), "")
        content = VolumeContent.RESTORED_FILES if machine_with_data else VolumeContent.NO_TASK
        return RestoredVolume(mount.name, mount.service, machine_with_data, content)

    def _has_restored_volume(self, machine_name: str, volume: str) -> bool:
        machine = self._cluster.machine(machine_name)
        path = machine.shell.quietly(f"echo {FIND_DATA_ROOT}").strip() + f"/volumes/{volume}/_data"
        path = self._shared_path(path) or path  # Docker unmounts an unused volume
        if self._classify_files(machine, path, _inspect_all_containers(machine)) is not VolumeContent.RESTORED_FILES:
            return False
        self._copies[volume, ON_SHARE if self._shared_path(path) else machine_name] = (machine_name, path)
        return True

    def _classify_files(self, machine: Machine, path: str, containers: Sequence[Document]) -> VolumeContent:
        """Tell restored files from those that Docker copied from an image, or that an application created."""
        if self._content_by_machine_and_path.get((machine.name, path)) is VolumeContent.RESTORED_FILES:
            return VolumeContent.RESTORED_FILES
        shared_path = self._shared_path(path)

        def is_same(source: str) -> bool:
            return self._shared_path(source) == shared_path if shared_path else source == path

        others = [each for each in self._cluster.machines if shared_path and each != machine]  # they see it too
        for other in filter(dockerd_pids, others):
            containers = [*containers, *_inspect_all_containers(other)]
        tasks = (each for each in containers if "com.docker.swarm.task.id" in (each["Config"]["Labels"] or {}))
        lifetimes = [_lifetime(each) for each in tasks if any(is_same(mount["Source"]) for mount in each["Mounts"])]
        lifetimes += (each for node in (machine, *others) for each in _removed_task_lifetimes(node, is_same))
        # Files from before the backup entered the lab were not restored either, so add that period as a lifetime.
        lifetimes.append((0.0, self._copy_began))
        command = classify_files_command(path, lifetimes, self._list_ignored(path))
        content = _CONTENT_BY_CODE[int(machine.shell.quietly(command, timeout=READ_SECONDS))]
        is_volume = path.endswith("/_data")
        if content is VolumeContent.RESTORED_FILES and is_volume and self._fresh and self._fresh.old_files:
            # Docker also fills an empty volume from the image of a restore's helper container, which is no task.
            command = classify_files_command(path, lifetimes, self._list_ignored(path), skips_known=True)
            code = machine.shell.quietly(command, "\n".join(self._fresh.old_files), timeout=READ_SECONDS)
            if _CONTENT_BY_CODE[int(code)] is not VolumeContent.RESTORED_FILES:
                content = VolumeContent.OWN_FILES
        if content is VolumeContent.OWN_FILES and self._fresh:
            find_files = _find_files_command(path, self._list_ignored(path))
            if self._fresh.has_older_files(machine, find_files, self._copy_began):
                content = VolumeContent.RESTORED_FILES
        self._content_by_machine_and_path[machine.name, path] = content
        return content

    def _is_queried(self, mount: Mount) -> bool:
        """Return whether a query with a `min` or `max_age` checks this mount and no other mount."""
        declared = self._declared
        writable = {each.name for each in declared.mounts if each.service == mount.service and not each.read_only}
        trivial = self._fresh.met_queries if self._fresh else ()
        for query, name in zip(declared.data.queries, declared.data.query_names, strict=True):
            has_expectation = (query.min is not None or query.max_age is not None) and name not in trivial
            if has_expectation and mount.service in declared.resolve_services(query.service):
                checked_stores = declared.stores_for_query(query) or writable  # if it names none, it may check any
                if checked_stores == {mount.name}:
                    return True
        return False

    def _run_query(self, number: int, tasks: Sequence[RunningContainer]) -> Iterator[RestoredQuery]:
        query = self._declared.data.queries[number]
        name = self._declared.data.query_names[number]
        service = min(self._declared.resolve_services(query.service))  # the first by name, if several match
        service_tasks = [each for each in tasks if each.service == service]
        if not service_tasks:
            yield RestoredQuery(name, service, "", QueryOutcome.NO_TASK)
        for task in service_tasks:
            result = self._query_results.get((number, task.id))
            if not result or result.outcome not in (QueryOutcome.MET, *INCONCLUSIVE_OUTCOMES):  # retry failures
                exit_code, output, error = self._execute_query(name, query, task)
                outcome = judge_error(error) if exit_code else self._judge_output(query, name, output)
                assumes_utc = not exit_code and lacks_time_zone(query, output)
                printed_time = ""
                if query.max_age is not None and outcome in _DATED_OUTCOMES and (moment := read_time(output)):
                    self._query_times[name, task.machine] = max(0.0, _to_unix_time(moment))
                    printed_time = format_time(self._query_times[name, task.machine])
                    self._log.concealer.declare_public(printed_time)
                result = RestoredQuery(name, service, task.machine, outcome, exit_code, assumes_utc, printed_time)
                self._query_results[number, task.id] = result
            yield result

    def _judge_output(self, query: Query, name: str, output: str) -> QueryOutcome:
        if not self._fresh:
            return judge_output(query, output, self._copy_began)
        return self._fresh.judge(query, name, judge_output(query, output, self._fresh.began_at))

    def _execute_query(self, name: str, query: Query, task: RunningContainer) -> tuple[int, str, str]:
        """Return a query's exit code and the start of its output and errors. The rest never leaves the node."""
        machine = self._cluster.machine(task.machine)
        # `cat` drains the rest of the output, so that the query does not die of SIGPIPE.
        save_first_bytes = f"{{ head --bytes={_MAX_OUTPUT_BYTES} > {_QUERY_FILE}.out; cat > /dev/null; }}"
        # `typed` runs `docker LINE` in the node's shell. `$(cat)` reads the query from stdin. `echo` prints its status.
        command = f"exec {task.id} {query.container_command}"
        line = f'{command} 2>{_QUERY_FILE}.err | {save_first_bytes}; echo "${{PIPESTATUS[0]}}"'
        why = message("read the data")
        reply = machine.engine.typed(line, why=why, timeout=_QUERY_TIMEOUT_SECONDS, stdin=query.exec)
        output = machine.shell.quietly(f"cat {_QUERY_FILE}.out")
        error = machine.shell.quietly(f"head --bytes={_MAX_OUTPUT_BYTES} {_QUERY_FILE}.err")
        self._log.write(f"{name} on {task.machine} (exit {reply.stdout.strip()})", output + error)
        return int(reply.stdout), output, error


def _inspect_all_containers(machine: Machine) -> list[Document]:
    why = message("read the data")
    ids = machine.engine.docker("ps", "--all", "--quiet", why=why).or_raise().split()
    # A container that was removed meanwhile fails the command, but the others are still printed.
    return json.loads(machine.engine.docker("container", "inspect", *ids, why=why).stdout or "[]") if ids else []


def _find_mount_source(containers: Sequence[Document], container_id: str, target: str) -> str:
    """Return the path on the node that is mounted at `target` in the container, or "" if there is none."""
    mounts = next((each["Mounts"] for each in containers if each["Id"] == container_id), ())
    return next((each["Source"] for each in mounts if each["Destination"].rstrip("/") == target), "")


def watch_removed_containers(machine: Machine) -> None:
    """Start recording the containers that Swarm removes, as when a restore scales a service down."""
    start_watcher(machine, "watch-containers", machine.data_root())


def _removed_task_lifetimes(machine: Machine, is_same: Callable[[str], bool]) -> Iterator[tuple[float, float]]:
    for each in map(json.loads, read_watcher_log(machine, "watch-containers")):
        if any(is_same(path) for path in each["paths"] if path):
            yield datetime.fromisoformat(each["created"]).timestamp(), datetime.fromisoformat(each["ended"]).timestamp()


def _lifetime(container: Document) -> tuple[float, float]:
    """Return a container's lifetime. It starts at creation, when Docker fills volumes from the image."""
    created = datetime.fromisoformat(container["Created"]).timestamp()
    ended = math.inf
    with suppress(ValueError):
        if container["State"]["Status"] == "exited":
            ended = datetime.fromisoformat(container["State"]["FinishedAt"]).timestamp()
    return created, max(ended, created)
