"""Adapt the user's probes, which test their services, to the lab.

A probe is an HTTP request, a TCP connection, or a command in a service's container (`exec`).
A stand-in is a stub server that replaces a service's real image, so a probe cannot expect the real content from it.
A probe with `status: baseline` must keep returning the HTTP status that it returned before the first backup.
"""

import json
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from http import HTTPStatus

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.background import run_watcher_once
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.pipeline.monitoring import probe_counts
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Probe

_BASELINE_SECONDS = 30
_SUCCESSES = range(200, 300)
_REDIRECTS = range(300, 400)


def _reaches_stand_in(probe: Probe, stacks: Mapping[str, ComposeFile]) -> bool:
    short_names = {name for stack in stacks.values() for name in stack.adaptation.stand_ins}
    full_names = {f"{prefix}_{name}" for prefix, stack in stacks.items() for name in stack.adaptation.stand_ins}
    if probe.exec:
        return probe.service in short_names | full_names
    port = probe_counts.find_published_port(probe, stacks) if probe_counts.targets_lab_machine(probe) else None
    return port is not None and port.service in full_names


def adapt_probes(probes: Sequence[Probe], stacks: Mapping[str, ComposeFile]) -> list[Probe]:
    """Return the probes to run. An HTTP probe of a stand-in becomes a plain request, and an exec probe is dropped."""
    adapted = []
    for probe in probes:
        if probe.tcp or not _reaches_stand_in(probe, stacks):
            adapted.append(probe)
        elif probe.http:
            host = "{node}" if "{node}" in probe.url else probe_counts.host_of(probe)  # {node} stands for every node
            url = f"http://{host}:{probe_counts.port_of(probe)}/"
            adapted.append(Probe(name=url, http=url))
    return list(dict.fromkeys(adapted))  # several probes may have become the same plain request


def list_unchecked_probes(probes: Sequence[Probe], stacks: Mapping[str, ComposeFile]) -> Iterator[NotChecked]:
    """Yield the probes that a stand-in cannot pass, because it lacks the real service's content."""
    for probe in probes:
        if not probe.tcp and _reaches_stand_in(probe, stacks):
            yield NotChecked(f"probe/{probe.name}", message("A stand-in does not serve the real content"))


def failing_content_probes(
    monitor: Monitor, stacks: Mapping[str, ComposeFile], required_responses: Mapping[str, int]
) -> dict[str, str]:
    """Return the service behind each probe that checks content and does not pass now, by the probe's name."""
    service_by_probe = {}
    for probe, name in monitor.probe_names.items():
        service = find_probed_service(probe, stacks)
        if service and (probe.contains or probe.equals):
            service_by_probe[name] = service
    results = probe_counts.probe_results(monitor.fresh_samples(), required_responses) if service_by_probe else {}
    failing = {name for name, result in results.items() if result.good < result.wanted}  # too few good responses
    return {name: service for name, service in service_by_probe.items() if name in failing}


def find_probed_service(probe: Probe, stacks: Mapping[str, ComposeFile]) -> str | None:
    """Return the service that publishes a probe's port, or that an exec probe names, with its stack's prefix."""
    targets_lab = probe.url and probe_counts.targets_lab_machine(probe)
    port = probe_counts.find_published_port(probe, stacks) if targets_lab else None
    if port:
        return port.service
    full_names = (f"{prefix}_{probe.service}" for prefix, stack in stacks.items() if probe.service in stack.services)
    return next(full_names, probe.service)  # the probe may already give the full name


def is_answered(monitor: Monitor, probe: Probe) -> bool:
    """Whether an application answers a probe now, with any status. A proxy's gateway error says the opposite."""
    return bool(_send_once(monitor, probe) - {HTTPStatus.BAD_GATEWAY, HTTPStatus.GATEWAY_TIMEOUT})


def _read_statuses(monitor: Monitor, probe: Probe) -> list[int]:
    """Return the statuses below 500 that an HTTP probe gets now."""
    return sorted(each for each in _send_once(monitor, probe) if each < HTTPStatus.INTERNAL_SERVER_ERROR)


def _send_once(monitor: Monitor, probe: Probe) -> set[int]:
    """Send an HTTP or TCP probe once to each node, and return the statuses. No redirect is followed."""
    urls = sorted({probe.url.replace("{node}", each.address) for each in monitor.cluster.machines})
    # `ask-pages` is the script that sends HTTP probes. With "once", it requests each URL and prints the statuses.
    request = {"once": urls, "headers": probe.headers, "timeout": monitor.timeout_seconds}
    output = run_watcher_once(monitor.client, "ask-pages", json.dumps(request))
    return set(map(int, output.split()))


def _describe_statuses(monitor: Monitor) -> Iterator[Message]:
    """Yield a warning for each probe that merely tolerates a redirect, and the other pinned statuses."""
    for probe in monitor.probes:
        accepts_any_answer = probe.http and probe.status is None and probe.contains is None and probe.equals is None
        statuses = _read_statuses(monitor, probe) if accepts_any_answer else monitor.baseline_statuses.get(probe, [])
        if statuses and all(each in _REDIRECTS for each in statuses):
            yield message(
                "{probe} got only a redirect (status {statuses:,}), so it has seen no page. Probes follow no redirect: "
                "give it the page's own path, or the site's name as a Host header.",
                probe=probe.name,
                statuses=statuses,
            )
        elif probe in monitor.baseline_statuses:
            note = message(
                "{probe} answered with status {statuses:,} in the baseline", probe=probe.name, statuses=statuses
            )
            has_served_page = all(status in _SUCCESSES for status in statuses)
            yield note.with_kind(NoteKind.ROUTINE) if has_served_page else note


def pin_baseline_statuses(monitor: Monitor) -> list[Message]:
    """From now on, require the current status of each `status: baseline` probe. Return notes on the statuses."""

    def poll_statuses(probe: Probe) -> Answer[list[int]]:
        statuses = _read_statuses(monitor, probe)
        return Done(statuses) if statuses else NotYet(message("no probe was answered"))

    for probe in (each for each in monitor.probes if each.status == "baseline"):
        what = message("{probe} answers without a server error", probe=probe.name)
        statuses = monitor.cluster.wait(what, partial(poll_statuses, probe), seconds=_BASELINE_SECONDS)
        monitor.baseline_statuses[probe] = statuses
    if monitor.baseline_statuses:
        monitor.start_network_probes()  # restarts them with the required statuses
    return list(_describe_statuses(monitor))
