"""Monitor a drill in the background: poll the leader, run the user's probes, and write marks.

A mark is a config that is created every few seconds. The marks that a restore loses measure the data loss.
Network probes (HTTP, TCP) are sent by the `ask-pages` script on the client, a machine outside the swarm. Exec probes
run a command in a container.
Engines are polled at an extra socket, because a request to /run/docker.sock would make systemd start a stopped engine.
"""

import json
import threading
import time
from bisect import insort
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from contextvars import copy_context
from dataclasses import dataclass, field
from functools import cached_property
from itertools import count
from operator import attrgetter
from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.background import read_watcher_log, start_watcher
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, Filters, Row
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.pipeline.monitoring import exec_probe
from swarmdrill._internal.pipeline.monitoring.leader_search import LeaderSearch, SettledLeader, may_have_quorum
from swarmdrill._internal.pipeline.monitoring.probe_restarts import ProbeRestarter
from swarmdrill._internal.request.drill_file import Probe

OWN_NAME_PREFIX = "swarmdrill-"  # of every object that swarmdrill creates; comparisons ignore these objects
MARK_PREFIX = f"{OWN_NAME_PREFIX}mark-"
DRILL_LABEL = f"{OWN_NAME_PREFIX}drill"
NOT_OBSERVED = "not observed"  # the error of a sample that the harness could not take, as after losing SSH
NODE_SEPARATOR = " on "  # between a probe's name and its target machine's
LEADER_POLL_SECONDS = 0.5
EXEC_INTERVAL_SECONDS = 2.0  # between two runs of an exec probe
EXEC_POLL_SECONDS = 0.5  # between checks for due exec probes
MARK_INTERVAL_SECONDS = 3.0
TASK_POLL_SECONDS = 1.0  # between listings of the running tasks
_MARK_CONTENT = b"a mark of the drill\n"
_TASK_FILTER: Filters = {"label": "com.docker.swarm.task.id", "health": ("healthy", "none")}  # none: it has no check
LATE_SECONDS = 1.0  # a slower response is an outage; a healthy manager answers within hundredths of a second
REQUEST_TIMEOUT_SECONDS = 2.0
REQUESTS_PER_SECOND = 20  # of all network probes together
MAX_INTERVAL_SECONDS = 0.5  # between two requests to one target
# Network probes count as stopped after this long without a sample. A response may take 2 s, or more on a busy client.
SILENCE_SECONDS = 20
# The same for exec probes, which try the machines in turn and can hang on one that is being replaced.
EXEC_SILENCE_SECONDS = 180


@dataclass(frozen=True)
class Sample:
    """One probe result, due `at` a Unix time and sent `delay_seconds` later. `error` is empty if it passed."""

    at: float
    error: str
    delay_seconds: float = 0.0
    duration_seconds: float = 0.0

    @property
    def passed(self) -> bool:
        return not self.error

    @property
    def was_observed(self) -> bool:
        """False if the sample says nothing about the swarm, because the harness could not reach it."""
        return self.error != NOT_OBSERVED


@dataclass(frozen=True)
class TimedWrite:
    """A mark: a config, with the Unix times at which its creation was requested and acknowledged."""

    name: str
    requested_at: float
    acknowledged_at: float


Samples = Mapping[str, Sequence[Sample]]  # by series: "PROBE on MACHINE" for a network probe, "PROBE" for an exec probe


def find_outages(samples: Sequence[Sample], since: float, until: float) -> list[tuple[float, float]]:
    """Return the start and end of each period from a failed sample to the next good one, or to `until`.

    Unobserved samples get the benefit of the doubt: for fail, unobserved, good, the outage ends at the unobserved one.
    """
    periods: list[tuple[float, float]] = []
    outage_began_at = None
    unobserved_since = None  # the start of the current run of unobserved samples
    for sample in (each for each in samples if since <= each.at <= until):
        if not sample.was_observed:
            if unobserved_since is None:
                unobserved_since = sample.at
            continue
        if sample.passed and outage_began_at is not None:
            periods.append((outage_began_at, sample.at if unobserved_since is None else unobserved_since))
            outage_began_at = None
        elif not sample.passed and outage_began_at is None:
            outage_began_at = sample.at
        unobserved_since = None
    if outage_began_at is not None:
        periods.append((outage_began_at, until if unobserved_since is None else unobserved_since))
    return periods


@dataclass
class Monitor:
    """The monitoring threads, which run from `start` to `stop`. Replace `cluster` when machines are replaced."""

    cluster: Cluster
    client: Machine
    probes: Sequence[Probe]
    resolve_service: Callable[[str], Sequence[str]]  # expands a probe's service to its full names
    mark_file: Path  # receives the content of a mark
    requests_per_second: float = REQUESTS_PER_SECOND
    interval_factor: float = 1.0  # lengthens all intervals
    max_interval_seconds: float = field(default=MAX_INTERVAL_SECONDS, kw_only=True)
    management_samples: list[Sample] = field(default_factory=list)  # each passes if a leader had a quorum
    exec_samples: dict[str, list[Sample]] = field(default_factory=dict)
    timed_writes: list[TimedWrite] = field(default_factory=list)  # the marks that were written
    services_by_task: dict[str, str] = field(default_factory=dict, init=False)  # for the ids in `task_samples`
    _stop_event: threading.Event = field(default_factory=threading.Event)
    _write_lock: threading.Lock = field(default_factory=threading.Lock)  # held while a mark is written
    _threads: list[threading.Thread] = field(default_factory=list)
    _network_probe_names: list[str] = field(default_factory=list)  # series names; `ask-pages` logs an index into them
    _network_samples: dict[str, list[Sample]] = field(default_factory=dict)
    _network_probes_started_at: float = 0.0
    _write_manager: Machine | None = None  # writes the marks; the manager that last named a leader
    _mark_numbers: Iterator[int] = field(default_factory=lambda: count(1))
    _previous_samples: Samples = field(default_factory=dict)  # from before the last `start_network_probes`
    readiness_samples: list[Sample] = field(default_factory=list)  # each passes if all nodes were ready
    # The time and the ids of the user's running tasks, from `watch_tasks` on.
    task_samples: list[tuple[float, frozenset[str]]] = field(default_factory=list)
    # For each probe with `status: baseline`, the HTTP statuses that it returned before the first backup.
    baseline_statuses: dict[Probe, list[int]] = field(default_factory=dict)
    timeout_seconds: float = REQUEST_TIMEOUT_SECONDS  # for a network probe
    waits_for_responses: bool = field(default=False, kw_only=True)  # or else network probes keep a fixed rate
    _nodes: Sequence[Row] = ()  # as `_write_manager` last listed them
    _lacks_quorum: bool = False  # the leader has lost it, but has not stepped down yet, which takes up to 20 s
    _settled_leader: SettledLeader = field(default_factory=SettledLeader, init=False)

    def start(self) -> None:
        """Start monitoring, or continue after `stop`."""
        self._stop_event.clear()
        self._threads.clear()
        self.mark_file.write_bytes(_MARK_CONTENT)
        self.start_network_probes()
        self._start_thread(message("in the background: check that the swarm can be managed"), self._poll_leader)
        self._start_thread(message("in the background: make timestamped writes"), self._run_timed_writes)
        if exec_probes := [probe for probe in self.probes if probe.exec]:
            title = message("in the background: run the probes in containers")
            self._start_thread(title, lambda: self._run_exec_probes(exec_probes))

    def watch_tasks(self) -> None:
        self._start_thread(message("in the background: list the running tasks"), self._poll_tasks)

    def restart_probe_tasks(self, has_service: Callable[[], bool]) -> None:
        """From now on, restart the tasks of the probe service (swarmdrill's own discovery test) in place of Swarm."""
        title = message("in the background: restart the drill's own tasks")
        self._start_thread(title, lambda: self._run_probe_restarts(has_service))

    def _run_probe_restarts(self, has_service: Callable[[], bool]) -> None:
        restarter = ProbeRestarter()
        while not self._stop_event.wait(TASK_POLL_SECONDS * self.interval_factor):
            manager = self._write_manager
            if not has_service():
                restarter = ProbeRestarter()
            elif manager and not self._lacks_quorum:
                with suppress(LabBroken, DaemonError):
                    # It may have stepped down just now; see `leader_search`.
                    if self._settled_leader.matches(manager) or manager.engine.may_lead():
                        restarter.poll(self.cluster, manager)

    def _poll_tasks(self) -> None:
        while not self._stop_event.wait(self.cluster.clock.seconds(TASK_POLL_SECONDS)):
            self.sample_tasks()

    def sample_tasks(self) -> None:
        """Record which of the user's tasks run now and are healthy, according to each node's own engine."""
        running: set[str] = set()
        why = message("list the node's task containers")
        for machine in self.cluster.machines:
            with suppress(LabBroken, DaemonError):
                reply = machine.engine.listed(CONTAINERS, _TASK_FILTER, why=why, timeout=REQUEST_TIMEOUT_SECONDS)
                running |= {each["Task"] for each in reply.rows() if not each["Service"].startswith(OWN_NAME_PREFIX)}
                self.services_by_task.update({each["Task"]: each["Service"] for each in reply.rows()})
        self.task_samples.append((time.time(), frozenset(running)))

    def _start_thread(self, title: Message, loop: Callable[[], None]) -> None:
        """Run `loop` in a thread with its own report step, so that polling does not clutter the drill's steps."""

        def run_in_step() -> None:
            with trace.titled_step(title), trace.polling():
                loop()

        self._threads.append(threading.Thread(target=copy_context().run, args=(run_in_step,), daemon=True))
        self._threads[-1].start()

    def stop(self) -> None:
        self._stop_event.set()
        for thread in self._threads:
            thread.join()

    @contextmanager
    def pause_writes(self) -> Iterator[None]:
        """Pause marks within the block, after waiting for any in progress."""
        with self._write_lock:
            yield

    def start_network_probes(self) -> None:
        """Start the client's network probes against the machines' current addresses."""
        self._previous_samples = self.samples()  # `ask-pages` starts a new log
        series_names = []
        checks = []  # for each series, the URL and the expected response, in the format of `ask-pages`
        for probe in (each for each in self.probes if each.url):
            status = self.baseline_statuses.get(probe, probe.status)
            machines = self.cluster.machines if "{node}" in probe.url else self.cluster.machines[:1]  # else probe once
            for machine in machines:
                series_names.append(f"{self.probe_names[probe]}{NODE_SEPARATOR}{machine.name}")
                url = probe.url.replace("{node}", machine.address)
                checks.append([url, probe.contains, probe.equals, status, probe.headers])
        self._network_probe_names = series_names
        self._network_samples = {name: [] for name in series_names}
        if checks:
            self._network_probes_started_at = time.time()
            request = {
                "interval": self.request_interval_seconds,
                "timeout": self.timeout_seconds,
                "one_at_a_time": self.waits_for_responses,
                "pages": checks,
            }
            start_watcher(self.client, "ask-pages", json.dumps(request))

    @property
    def request_interval_seconds(self) -> float:
        """The time between two requests to one target."""
        interval = len(self._network_probe_names) / self.requests_per_second
        return min(interval, self.max_interval_seconds) * self.interval_factor

    @property
    def nodes(self) -> Sequence[Row]:
        """The nodes, as a leader last listed them."""
        return self._nodes

    @property
    def is_running(self) -> bool:
        return all(thread.is_alive() for thread in self._threads)

    @property
    def network_probe_names(self) -> Sequence[str]:
        return self._network_probe_names

    @cached_property
    def probe_names(self) -> Mapping[Probe, str]:
        """A unique name for each probe: namesakes get a number, as in `web #2`. The private log gets their texts."""
        names: dict[Probe, str] = {}
        for number, probe in enumerate(dict.fromkeys(self.probes), 1):  # identical probes count once
            name = probe.name
            trace.log_privately(f"probe: {name}", mask_output(probe.exec or probe.url))
            names[probe] = f"{name} #{number}" if name in names.values() else name
        return names

    def fresh_samples(self) -> Samples:
        """Return all samples. Raises LabBroken if a probe has stopped, because its samples would be stale."""
        samples = self.samples()
        if self._network_probe_names:
            self._require_recent([samples[name][-1] for name in self._network_probe_names if samples[name]])
        exec_cutoff = time.time() - EXEC_SILENCE_SECONDS * self.interval_factor
        stale = [name for name, series in self.exec_samples.items() if samples[name] and series[-1].at < exec_cutoff]
        if stale:
            raise LabBroken(message("{probes:,} can no longer be probed", probes=stale))
        return samples

    def _require_recent(self, latest_samples: Sequence[Sample]) -> None:
        """Raise LabBroken if the network probes have stopped, or if their requests are sent far behind schedule."""
        cutoff = time.time() - SILENCE_SECONDS * self.interval_factor
        latest = max(latest_samples, key=attrgetter("at"), default=Sample(self._network_probes_started_at, ""))
        if max(latest.at, self._network_probes_started_at) >= cutoff:
            return
        if latest.at + latest.delay_seconds < cutoff:
            raise LabBroken(message("{machine} has stopped sending HTTP probes", machine=self.client))
        text = message(
            "{machine} sends its HTTP probes {seconds:.0f} s late, because the lab cannot keep up with them. "
            "Run it again on a less busy host.",
            machine=self.client,
            seconds=latest.delay_seconds,
        )
        raise LabBroken(text)

    def poll_write_since(self, timestamp: float) -> Answer[None]:
        """Return Done if a mark requested at or after `timestamp` (Unix time) has been written, else NotYet."""
        is_written = any(each.requested_at >= timestamp for each in self.timed_writes)
        return Done(None) if is_written else NotYet(message("no manager accepts a new config"))

    def discard_writes(self, names: Collection[str]) -> None:
        """Drop the named marks, which a restore was expected to remove."""
        with self.pause_writes():
            self.timed_writes = [each for each in self.timed_writes if each.name not in names]

    def samples_until(self, timestamp: float) -> Samples:
        """Return the samples up to a time, including those of machines that were since destroyed."""
        merged = dict(self._previous_samples)
        for name, series in self.samples().items():
            merged[name] = [*merged.get(name, ()), *series]
        return {name: [each for each in series if each.at < timestamp] for name, series in merged.items()}

    def samples(self) -> Samples:
        """Return the samples of the current machines, by probe and target."""
        # Each log line is one sample. Read only the new ones: callers poll twice a second, and each second adds twenty.
        lines_read = sum(map(len, self._network_samples.values()))
        new_lines = read_watcher_log(self.client, "ask-pages", lines_read) if self._network_probe_names else ()
        for line in new_lines:
            due_at, series_index, delay, duration, result = line.split(" ", 4)
            error = "" if result == "good" else mask_output(result)  # it may quote a page or a redirect's URL
            sample = Sample(float(due_at), error, float(delay), float(duration))
            series = self._network_samples[self._network_probe_names[int(series_index)]]
            insort(series, sample, key=attrgetter("at"))  # responses arrive out of order
        return {name: [*series] for name, series in {**self._network_samples, **self.exec_samples}.items()}

    def _poll_leader(self) -> None:
        while not self._stop_event.wait(LEADER_POLL_SECONDS * self.interval_factor):
            self._write_manager, problem, sent_at = self._find_manager()  # `problem` is empty if there is a leader
            if not problem and self._lacks_quorum:
                problem = "the leader has no quorum"
            # A starting engine holds requests until its swarm is up. So a late answer is a failure, then a success.
            if not problem and time.time() - sent_at > LATE_SECONDS * self.interval_factor:
                self.management_samples.append(Sample(sent_at, error="no answer yet"))  # the outage starts here
                sent_at = time.time()  # date the success at the answer, not at the request
            self.management_samples.append(Sample(sent_at, error=problem))

    def _run_timed_writes(self) -> None:
        """Check the quorum and write marks. This has its own thread, because both can hang."""
        last_mark_at = 0.0
        while not self._stop_event.wait(LEADER_POLL_SECONDS * self.interval_factor):
            manager = self._write_manager
            self._lacks_quorum = manager is not None and not may_have_quorum(self.cluster, self._nodes)
            if self._lacks_quorum:
                continue
            is_due = time.time() - last_mark_at > MARK_INTERVAL_SECONDS * self.interval_factor
            if manager and is_due and self._write_lock.acquire(blocking=False):  # skip this round during `pause_writes`
                last_mark_at = time.time()
                try:
                    with suppress(LabBroken, DaemonError):
                        self._write_mark(manager)
                finally:
                    self._write_lock.release()

    def _find_manager(self) -> tuple[Machine | None, str, float]:
        """Search for the leader, and record in `readiness_samples` whether all nodes are ready.

        Returns (machine, "", time of the request) for one that names a leader, else (None, error, time of the call).
        """
        search = LeaderSearch(self.cluster, REQUEST_TIMEOUT_SECONDS, self._settled_leader)
        manager = search.run(last_leader=self._write_manager)
        self._settled_leader.record(None if self._lacks_quorum else manager, search.nodes)
        if manager is None:
            # An unreachable majority may have a quorum among themselves.
            is_unknown = len(search.unreachable_managers) > len(self.cluster.managers) // 2
            return None, NOT_OBSERVED if is_unknown else search.problem, search.sent_at
        self._nodes = search.nodes
        are_all_ready = sum(node["Status"] == "Ready" for node in search.nodes) >= len(self.cluster.machines)
        self.readiness_samples.append(Sample(time.time(), "" if are_all_ready else "some nodes are not ready"))
        return manager, "", search.sent_at

    def _write_mark(self, machine: Machine) -> None:
        # A failed write may still have created the config, so names are never reused.
        name = f"{MARK_PREFIX}{next(self._mark_numbers)}"
        began_at = time.time()
        why = message("make a timestamped write")
        if machine.engine.create_config(name, _MARK_CONTENT, labels={DRILL_LABEL: "mark"}, why=why).succeeded:
            self.timed_writes.append(TimedWrite(name, requested_at=began_at, acknowledged_at=time.time()))

    def _run_exec_probes(self, probes: Sequence[Probe]) -> None:
        """Run each exec probe when due. Without a container, retry at each poll: it is cheap and times recovery."""
        due_at = dict.fromkeys(probes, 0.0)  # monotonic times
        slowdown = max(self.cluster.clock.seconds(1), self.interval_factor)  # longer pauses spare emulated machines
        while not self._stop_event.wait(EXEC_POLL_SECONDS * slowdown):
            for probe in (each for each in probes if due_at[each] <= time.monotonic()):
                sent_at = time.time()
                has_container = True  # after a lab failure, wait the full interval
                with suppress(LabBroken):
                    error, has_container = exec_probe.run(self.cluster, probe, self.resolve_service(str(probe.service)))
                    self.exec_samples.setdefault(self.probe_names[probe], []).append(Sample(sent_at, error))
                due_at[probe] = time.monotonic() + (EXEC_INTERVAL_SECONDS * slowdown if has_container else 0)
