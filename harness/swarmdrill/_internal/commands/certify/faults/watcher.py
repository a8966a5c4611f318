"""Watch what a backup or restore does on every machine, and interrupt a backup with a signal at a chosen point.

A first backup is only watched, to learn which `TriggerPoint`s it reaches. A later one is signalled at one of them.
The watcher, `on_machines/watch-backup`, logs JSON events with a kind (`event`) and a Unix time (`at`). The kinds are
the trigger points, "ready", "triggered" (at the chosen point), "signalled" (with the `processes` that got the signal),
"unreached" (with those that write the backup and cannot be signalled) and "summary".
"""

import json
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field, replace
from functools import partial
from importlib.resources import files
from typing import Any, Literal

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, quoted
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill._internal.commands.certify.faults.destinations import S3_MIRROR, Destinations
from swarmdrill._internal.commands.certify.faults.injection import Injection, Injector, NotApplicable
from swarmdrill._internal.data.containers import running_containers
from swarmdrill._internal.execution.background import read_watcher_log, start_watcher, stop_watcher
from swarmdrill._internal.lab.servers import s3
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.pipeline.context import Deployment

# What a backup was seen to do: stop a service, stop an engine, write a file, or delete an old backup.
TriggerPoint = Literal["service", "engine", "write", "delete"]
_WATCHER = "watch-backup"
_SIGNALLER = files("swarmdrill._internal.execution") / "on_machines" / "signal-backup"
_SIGNALLER_PATH = "/var/lib/swarmdrill/signal-backup.py"
_EVENT_TIMEOUT_SECONDS = 30
# How long to wait for what survives the signal: traps and remote commands. In production they have a whole day.
_SURVIVOR_SECONDS = 60


@dataclass(frozen=True)
class Trigger:
    """The point of a backup at which to send `signal`. The last two fields apply only to the point "write"."""

    point: TriggerPoint
    signal: int = 0
    machine: str | None = None  # the address of the machine that writes
    ordinal: int = 0  # the position, among the files that the machine writes, of the one that sets off the signal


@dataclass
class Activity:
    """The events that the watchers logged, each with the name (`machine`) and `address` of its machine."""

    events: list[Mapping[str, Any]] = field(default_factory=list)

    def of_kind(self, *kinds: str) -> list[Mapping[str, Any]]:
        return sorted((each for each in self.events if each["event"] in kinds), key=lambda each: each["at"])

    def triggers(self) -> dict[TriggerPoint, Trigger]:
        """Return a trigger for each point that was reached. "write" targets the largest file, not a lock or a log."""
        points: tuple[TriggerPoint, ...] = ("service", "engine", "delete")  # these need no machine or file
        triggers = {each: Trigger(each) for each in points if self.of_kind(each)}
        # A machine's summary has the size and `Trigger.ordinal` of its largest file, if it wrote any.
        summaries_with_file = [each for each in self.of_kind("summary") if each["ordinal"]]
        if summaries_with_file:
            largest = max(summaries_with_file, key=lambda each: each["size"])
            triggers["write"] = Trigger("write", machine=largest["address"], ordinal=largest["ordinal"])
        return triggers

    def describe_stops(self) -> tuple[Message, ...]:
        return tuple(_describe_event(each["event"], each) for each in self.of_kind("engine", "service"))


def _describe_event(point: TriggerPoint, event: Mapping[str, Any]) -> Message:
    machine = event["machine"]
    match point:
        case "engine":
            return message("Docker stopped on {machine}", machine=machine)
        case "service":
            return message("{service} stopped on {machine}", service=event["service"], machine=machine)
        case "write":
            return message("the backup began to write {path} on {machine}", path=event["path"], machine=machine)
    return message("the backup deleted {path} on {machine}", path=event["path"], machine=machine)


@contextmanager
def watching(deployment: Deployment, destinations: Destinations, trigger: Trigger | None = None) -> Iterator[Activity]:
    """Run a watcher on every machine. The yielded activity is empty until the block ends. Raises ConditionNotMet."""
    roles = deployment.context.roles
    services = deployment.baseline.services or {}
    long_running = {name for name, each in services.items() if each.mode != "job" and not each.completed}
    application = {name for name in long_running if services[name].wanted}

    def start_watching(machine: Machine) -> None:
        is_client = machine == roles.client  # the machine outside the swarm, which hosts the S3 server
        containers = []
        with suppress(DaemonError):  # an earlier backup may have left the engine stopping
            containers = [] if is_client else running_containers(machine)
        config = {  # the script's docstring explains these keys
            "directories": [each for each in destinations.paths_on(machine) if each != S3_MIRROR],
            "bucket_url": s3.FILER_URL if is_client and "s3" in destinations.paths else "",  # instead of the mirror
            "containers": {each.id: each.service for each in containers if each.service in application},
            "services": sorted(application),
            "jobs": sorted(services.keys() - application),
            "probes": [["sh", "-c", each.exec] for each in deployment.context.spec.probes if each.exec],
            "signaller": _SIGNALLER_PATH,
            "data_root": machine.data_root(),
            "address": machine.address,
            "peers": [each.address for each in roles.all_machines],
            "trigger": asdict(trigger) if trigger else None,
        }
        machine.shell.quietly(f"cat > {_SIGNALLER_PATH}", _SIGNALLER.read_text(encoding="utf-8"))
        start_watcher(machine, _WATCHER, json.dumps(config))
        _wait_for_event(machine, "ready", count=1)

    roles.cluster.on_each(start_watching, roles.all_machines)
    activity = Activity()
    yield activity
    if trigger:  # give the backup's traps and remote commands time to end
        with suppress(ConditionNotMet):
            what = message("the signalled backup has ended")
            roles.cluster.wait_for_each(what, _why_still_busy, seconds=_SURVIVOR_SECONDS, machines=roles.all_machines)
    for events in roles.cluster.on_each(_stop_and_collect_events, roles.all_machines).values():
        activity.events += events


def _stop_and_collect_events(machine: Machine) -> list[Mapping[str, Any]]:
    events = _read_events_and_summary(machine)
    stop_watcher(machine, _WATCHER)
    return [{**each, "machine": machine.name, "address": machine.address} for each in events]


def _why_still_busy(machine: Machine) -> Message:
    busy = message("the backup's processes still run on {machine}", machine=machine)
    if machine.shell.quietly("systemctl list-jobs --no-legend docker.service").strip():  # a start or stop is pending
        return busy
    *_, summary = _read_events_and_summary(machine)
    return busy if summary.get("survivors") else NO_MESSAGE  # `survivors` counts the backup's remaining processes


def _parse_events(log: Sequence[str]) -> list[Mapping[str, Any]]:
    return [json.loads(line) for line in log if line.startswith("{")]


def _read_events_and_summary(machine: Machine) -> Sequence[Mapping[str, Any]]:
    """Make the watcher log a summary (SIGUSR1). Return its events without older summaries; the new one comes last."""
    earlier_events = _parse_events(read_watcher_log(machine, _WATCHER))
    earlier_summaries = [each for each in earlier_events if each["event"] == "summary"]
    machine.shell.quietly(f"systemctl kill --kill-who=main --signal=USR1 swarmdrill-watch@{_WATCHER}")
    events = _wait_for_event(machine, "summary", count=len(earlier_summaries) + 1)
    *_, new_summary = [each for each in events if each["event"] == "summary"]
    return [each for each in events if each["event"] != "summary"] + [new_summary]


def _wait_for_event(machine: Machine, kind: str, count: int) -> Sequence[Mapping[str, Any]]:
    def poll() -> Answer[Sequence[Mapping[str, Any]]]:
        log = read_watcher_log(machine, _WATCHER)
        events = _parse_events(log)
        if [each["event"] for each in events].count(kind) >= count:
            return Done(events)
        errors = [line for line in log if not line.startswith("{")]
        return NotYet(quoted(errors[-1]) if errors else message("it is still running"))

    what = message("the backup watcher answers on {machine}", machine=machine)
    return wait_until(what, poll, timeout=_EVENT_TIMEOUT_SECONDS, clock=machine.shell.clock)


def plan_signals(
    deployment: Deployment,
    destinations: Destinations,
    triggers: Mapping[TriggerPoint, Trigger],
    signal_to_send: signal.Signals,
) -> list[Injector]:
    """Return an injector for each point that a good backup was seen to reach. Raises NotApplicable."""
    if not triggers:
        raise NotApplicable(message("The backup was not seen to stop anything, or to write to a known destination"))
    return [partial(_signal_at_point, deployment, destinations, triggers, point, signal_to_send) for point in triggers]


@contextmanager
def _signal_at_point(
    deployment: Deployment,
    destinations: Destinations,
    triggers: Mapping[TriggerPoint, Trigger],
    point: TriggerPoint,
    signal_to_send: signal.Signals,
) -> Iterator[Injection]:
    injection = Injection()
    with watching(deployment, destinations, replace(triggers[point], signal=signal_to_send.value)) as activity:
        yield injection  # the backup runs here; afterwards, record in `injection` whether the signal hit it
    triggered, signalled = activity.of_kind("triggered"), activity.of_kind("signalled")  # earliest first
    if unreached := activity.of_kind("unreached"):
        injection.doubt = message(
            "The fault did not take effect: the backup is written by {processes:;}, which no step started and which "
            "got no signal. Run the backup's own command in a step.",
            processes=_describe_processes(unreached),
        )
    elif triggered and signalled:
        injection.effect = message(
            "{signal} reached {processes:;}, {delay:.0f} ms after {event}",
            signal=signal_to_send.name,
            processes=_describe_processes(signalled),
            delay=max(signalled[0]["at"] - triggered[0]["at"], 0) * 1000,
            event=_describe_event(point, triggered[0]),
        )
        processes = [process for event in signalled for process in event["processes"]]
        if killed := [each["name"] for each in processes if each["signal"] != signal_to_send]:
            injection.effect = message(
                "{effect}. As PID 1 without a handler, {names:,} ignores that signal, and got SIGKILL instead",
                effect=injection.effect,
                names=killed,
            )
    elif triggered:  # the point was reached, but no process was left to signal
        event = _describe_event(point, triggered[0])
        injection.miss_reason = message("The backup ended too soon after {event} to be signalled", event=event)
        # Retry a missed write, unless the file appeared whole (`is_complete`), as by a rename: no signal hits that.
        injection.missed_a_write = point == "write" and not triggered[0]["is_complete"]
    else:
        injection.miss_reason = message("The backup did not reach the point `{point}` again", point=point)


def _describe_processes(events: Sequence[Mapping[str, Any]]) -> list[Message]:
    """Name the programs in the `events`, with one description for each container or machine."""
    names_by_place: dict[tuple[str, str], list[str]] = {}
    for event in events:
        for process in event["processes"]:
            names = names_by_place.setdefault((event["machine"], process["container"]), [])
            if process["name"] not in names:
                names.append(process["name"])
    return [
        message("{names:,} in {container} on {machine}", names=names, container=container, machine=machine)
        if container
        else message("{names:,} on {machine}", names=names, machine=machine)
        for (machine, container), names in names_by_place.items()
    ]
