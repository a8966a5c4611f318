"""How many probes have to be good, and when they were: what a user of the stack would notice."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from urllib.parse import urlsplit

from swarmdrill.base.messages import in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.drill.request.compose_file import ComposeFile, PublishedPort
from swarmdrill.drill.request.drill_file import Probe, ReadDrill
from swarmdrill.drill.request.fields import MACHINE_NAME
from swarmdrill.drill.request.image_archives import require_loadable
from swarmdrill.drill.watch.pulse import ON, OWN, Sample, Samples
from swarmdrill.judge.observation import ProbeResult
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.workload.services import Running

_PORTS = {"http": 80, "https": 443}


def port_of(probe: Probe) -> int:
    """The port that a page is asked for at."""
    parts = urlsplit(str(probe.http).replace("{node}", "node"))
    return parts.port or _PORTS[parts.scheme]


def published(probe: Probe, stacks: Mapping[str, ComposeFile]) -> PublishedPort | None:
    """The port that a service publishes and a page is asked for at, its service by its full name; None without one."""
    for stack, compose in stacks.items():
        for port in compose.ports():
            if port.first <= port_of(probe) <= port.last:
                return PublishedPort(f"{stack}_{port.service}", port.first, port.last, port.mesh)
    return None


def _is_of_the_lab(address: str) -> bool:
    """Whether a page is asked for at a machine of the lab, and not at somebody else's."""
    return "{node}" in address or bool(MACHINE_NAME.fullmatch(urlsplit(address).hostname or ""))


def require_reachable(drill: ReadDrill, stacks: Mapping[str, ComposeFile], *, mesh: str) -> None:
    """Raise UsageProblem for a page that nobody can get here; `mesh` says why there is no ingress mesh, if so."""
    for number, probe in enumerate(drill.drill.probes):
        if probe.http is None or not _is_of_the_lab(probe.http):
            continue
        port, where = published(probe, stacks), ("probes", number, "http")
        if port is None and "{node}" in probe.http and not drill.drill.prepare:
            raise drill.file.problem(where, said("no service of the stack publishes port {port}", port=port_of(probe)))
        if mesh and port is not None and port.mesh:
            raise drill.file.problem(
                where,
                said(
                    "port {port} is published through the ingress mesh, which does not work on these machines ({why}): "
                    "publish it with `mode: host`, or say --publish-as-host, or --provider=libvirt",
                    port=port_of(probe),
                    why=mesh,
                ),
            )


def images(cluster: Cluster, running: Running) -> dict[str, str]:
    """The ids of the images that the user's tasks run, by the names that their services have for them."""
    found, why = dict[str, str](), said("see which images the tasks run")
    for machine in cluster.machines:
        own = [each for each in running.containers if each.machine == machine.name and not each.service.startswith(OWN)]
        if own:
            words = ("inspect", "--format={{.Config.Image}} {{.Image}}", *(each.container for each in own))
            # One that has ended since is not in the answer, and the others are.
            lines = machine.engine.docker(*words, why=why).stdout.splitlines()
            found |= {name: id_ for name, _, id_ in (line.partition(" ") for line in lines) if id_}
    return found


def expected_good(
    cluster: Cluster, probes: Mapping[Probe, str], stacks: Mapping[str, ComposeFile], running: Running, *, as_host: bool
) -> dict[str, int]:
    """How many answers have to be good, by the name of each probe.

    Of a page that is one from every machine, or from those that run its service.
    """
    found = {}
    for probe, name in probes.items():
        port = published(probe, stacks) if probe.http and "{node}" in probe.http else None
        if port is None:
            found[name] = 1
        else:
            number = len(cluster.machines) if port.mesh and not as_host else len(running.placement(port.service))
            found[name] = max(number, 1)
    return found


def at_least(samples: Samples, expected: Mapping[str, int]) -> dict[str, int]:
    """Raise each probe's expected count to its current count of good answers, even if none could be predicted."""
    good = _good({name: answers[-1] for name, answers in samples.items() if answers}, expected)
    return {name: max(number, good[name]) for name, number in expected.items()}


def _good(latest: Mapping[str, Sample], expected: Mapping[str, int]) -> dict[str, int]:
    """How many of the latest answers are good, by the name of their probe."""
    return {
        name: sum(each.good for asked, each in latest.items() if asked == name or asked.startswith(f"{name}{ON}"))
        for name in expected
    }


def probe_results(samples: Samples, expected: Mapping[str, int]) -> dict[str, ProbeResult]:
    """Summarise the latest answers to each probe."""
    latest, found = {name: answers[-1] for name, answers in samples.items() if answers}, {}
    for name, good in _good(latest, expected).items():
        own = {asked: each for asked, each in latest.items() if asked == name or asked.startswith(f"{name}{ON}")}
        problems = {asked[len(name + ON) :]: each.problem for asked, each in own.items() if not each.good}
        found[name] = ProbeResult(good, expected[name], problems)
    return found


def good_now(samples: Samples, expected: Mapping[str, int]) -> Answer[None]:
    """As many of the latest answers of each probe are good as have to be."""
    latest = {name: answers[-1] for name, answers in samples.items() if answers}
    if all(number >= expected[name] for name, number in _good(latest, expected).items()):
        return Done(None)
    bad = [said("{name}: {why}", name=name, why=each.problem) for name, each in latest.items() if not each.good]
    return NotYet(in_turn(bad[:3], none=said("no probe was answered")))


def together(samples: Samples, expected: Mapping[str, int]) -> list[Sample]:
    """All answers as one row: good is each moment at which as many were good as have to be."""
    latest: dict[str, Sample] = {}
    row = []
    for _, name, sample in sorted((each.at, name, each) for name, answers in samples.items() for each in answers):
        latest[name] = sample
        good = all(number >= expected[probe] for probe, number in _good(latest, expected).items())
        row.append(replace(sample, problem="" if good else sample.problem or "others are not good"))
    return row


def require_images(drill: ReadDrill, stacks: Mapping[str, ComposeFile], known: Sequence[str]) -> None:
    """Raise UsageProblem for a service without an image, or with one that no machine can have."""
    require_loadable(map(drill.path, drill.drill.images))
    for compose in stacks.values():
        for name, service in compose.services.items():
            where = ("services", name, "image")
            if not service.get("image"):
                raise compose.file.problem(where, said("service {name} has no image", name=name))
            image = compose.filled(service["image"])
            if known and not drill.drill.images and not drill.drill.prepare and image not in known:
                raise compose.file.problem(
                    where,
                    said(
                        "no registry is asked, and machines bring {known:,} alone: give {image} as an archive under "
                        "images: in the drill, or say --registry",
                        known=known,
                        image=image,
                    ),
                )
