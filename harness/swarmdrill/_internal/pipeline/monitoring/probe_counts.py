"""Decide how many nodes must answer each probe, and count the nodes that do.

A probe is the user's test of a service. One with `{node}` in its URL is sent to every node, and its samples are named
`PROBE on NODE`. `required_responses` maps each probe's name to the number of nodes whose response must pass.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from urllib.parse import urlsplit

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.judge.observation import ProbeResult
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.services import RunningContainers
from swarmdrill._internal.pipeline.monitoring.monitor import NODE_SEPARATOR, OWN_NAME_PREFIX, Sample, Samples
from swarmdrill._internal.request.compose_file import ComposeFile, PublishedPort
from swarmdrill._internal.request.drill_file import LoadedDrill, Probe
from swarmdrill._internal.request.fields import MACHINE_NAME
from swarmdrill._internal.request.stacks.substitutes import SSH_PORT

_DEFAULT_PORTS = {"http": 80, "https": 443}
# Errors from `ask-pages` and `exec_probe`. A server that is still starting refuses, stalls or answers 5xx instead.
_WRONG_ANSWER = re.compile(r"^status [234]\d\d|^another answer|returned unexpected output$")


def port_of(probe: Probe) -> int:
    parts = urlsplit(probe.url.replace("{node}", "node"))
    return parts.port or _DEFAULT_PORTS[parts.scheme]


def find_published_port(probe: Probe, stacks: Mapping[str, ComposeFile]) -> PublishedPort | None:
    """Return the published port that a probe targets, with its service's full name, or None."""
    for stack, compose in stacks.items():
        port = compose.tcp_ports_by_number.get(port_of(probe)) if compose.tcp_ports_by_number else None
        if port:
            return PublishedPort(f"{stack}_{port.service}", port.first, port.last, port.uses_routing_mesh)
    return None


def host_of(probe: Probe) -> str:
    return urlsplit(probe.url).hostname or ""


def targets_lab_machine(probe: Probe) -> bool:
    return "{node}" in probe.url or bool(MACHINE_NAME.fullmatch(host_of(probe)))


def find_probe_errors(
    drill: LoadedDrill, stacks: Mapping[str, ComposeFile], *, no_mesh_reason: str
) -> Iterator[Message]:
    """Yield an error for each probe that can never pass. `no_mesh_reason` is empty if the lab has an ingress mesh."""
    services = {key for stack in stacks.values() for key in stack.services}  # a probe may omit the stack's prefix
    services |= {f"{name}_{key}" for name, stack in stacks.items() for key in stack.services}
    # Setup steps and packages can start services that the stacks do not list.
    knows_all_services = not drill.spec.has_setup_steps and not drill.spec.lab.packages
    for number, probe in enumerate(drill.spec.probes):
        port = find_published_port(probe, stacks) if targets_lab_machine(probe) else None
        if probe.service and probe.service not in services and knows_all_services:
            choices = sorted(services)
            text = message("There is no service {name}. Choose from {names:,}.", name=probe.service, names=choices)
        elif port is None and "{node}" in probe.url and knows_all_services:
            text = message(
                "no service of the stack publishes port {port} over TCP. Correct the probe.", port=port_of(probe)
            )
        elif port is not None and port_of(probe) == SSH_PORT:
            text = message("Port 22 of a lab node is its own SSH server. Use an exec probe.")
        elif no_mesh_reason and port is not None and port.uses_routing_mesh:
            text = message(
                "port {port} is published through the ingress mesh, which does not work in this lab ({why}). "
                "Use --publish-as-host (in a drill file, `publish_as_host: true` under `lab`), `mode: host` or "
                "--provider=libvirt.",
                port=port_of(probe),
                why=no_mesh_reason,
            )
        else:
            continue
        yield drill.file.error_at(("probes", number, "http"), text).message


def read_image_ids(cluster: Cluster, running: RunningContainers) -> dict[str, str]:
    """Return the ids of the images that the user's tasks run, by image name."""
    ids: dict[str, str] = {}
    user_containers = [each for each in running.containers if not each.service.startswith(OWN_NAME_PREFIX)]
    for machine in cluster.machines:
        if containers := [each for each in user_containers if each.machine == machine.name]:
            argv = ("inspect", "--format={{.Config.Image}} {{.Image}}", *(each.container_id for each in containers))
            # Ignore the exit status: Docker fails for a container that has exited, but still prints the others.
            lines = machine.engine.docker(*argv, why=message("list the tasks' images")).stdout.splitlines()
            for line in lines:
                name, _, image_id = line.partition(" ")
                if image_id:
                    ids[name] = image_id
    return ids


def expected_responses(
    cluster: Cluster,
    probes: Mapping[Probe, str],  # each probe's name
    stacks: Mapping[str, ComposeFile],
    running: RunningContainers,
    *,
    host_mode_ports: bool,
) -> dict[str, int]:
    """Return how many nodes must answer each probe, by the probe's name.

    An ingress port answers on every node, and a host port on the nodes that run its service. Other probes need one.
    `host_mode_ports` means that the lab publishes every port as a host port.
    """
    expected = {}
    for probe, name in probes.items():
        port = find_published_port(probe, stacks) if "{node}" in probe.url else None
        if port is None:  # not sent to every node, or no stack publishes its port
            expected[name] = 1
        elif port.uses_routing_mesh and not host_mode_ports:
            expected[name] = max(len(cluster.machines), 1)
        else:
            expected[name] = max(len(running.placement(port.service)), 1)
    return expected


def increase_required_responses(samples: Samples, required_responses: Mapping[str, int]) -> dict[str, int]:
    """Return, for each probe, the higher of `required_responses` and its number of currently passing responses."""
    return {name: max(each.good, each.wanted) for name, each in probe_results(samples, required_responses).items()}


def _samples_by_node(latest: Mapping[str, Sample], probe: str) -> dict[str, Sample]:
    prefix = f"{probe}{NODE_SEPARATOR}"  # an exec probe's one sample names no node, so it gets the key ""
    return {name[len(prefix) :]: sample for name, sample in latest.items() if name == probe or name.startswith(prefix)}


def _has_required_responses(latest: Mapping[str, Sample], required_responses: Mapping[str, int]) -> bool:
    return all(
        sum(each.passed for each in _samples_by_node(latest, probe).values()) >= required
        for probe, required in required_responses.items()
    )


def probe_results(samples: Samples, required_responses: Mapping[str, int]) -> dict[str, ProbeResult]:
    """Return each probe's passing and required responses, and its errors by node, from the latest samples."""
    latest = {name: answers[-1] for name, answers in samples.items() if answers}
    results = {}
    for name, required in required_responses.items():
        by_node = _samples_by_node(latest, name)
        problems = {node: each.error for node, each in by_node.items() if not each.passed}
        wrong = sum(bool(_WRONG_ANSWER.search(each)) for each in problems.values())
        results[name] = ProbeResult(good=len(by_node) - len(problems), wanted=required, problems=problems, wrong=wrong)
    return results


def poll_probes(samples: Samples, required_responses: Mapping[str, int]) -> Answer[None]:
    latest = {name: answers[-1] for name, answers in samples.items() if answers}
    if _has_required_responses(latest, required_responses):
        return Done(None)
    errors = [message("{name}: {why}", name=name, why=each.error) for name, each in latest.items() if not each.passed]
    return NotYet(join_messages(errors[:3], if_empty=message("no probe was answered")))


def combine_samples(samples: Samples, required_responses: Mapping[str, int]) -> list[Sample]:
    """Merge all samples into one series, which passes whenever every probe has its required number of responses."""
    latest: dict[str, Sample] = {}  # the newest sample so far from each probe and node
    series = []
    in_time_order = sorted((each.at, name, each) for name, answers in samples.items() for each in answers)
    for _time, name, sample in in_time_order:
        latest[name] = sample
        error = sample.error or "the probe fails on other nodes"  # used only if too few responses pass
        series.append(replace(sample, error="" if _has_required_responses(latest, required_responses) else error))
    return series
