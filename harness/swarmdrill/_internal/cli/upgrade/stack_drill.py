"""Build the drill of `upgrade --stack` or `--from-backup`. The user never sees it, so no error may point into it."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.commands.upgrade.built_in import read_built_in_drill
from swarmdrill._internal.request.compose_file import ComposeFile, read_compose
from swarmdrill._internal.request.drill_file import Data, LoadedDrill, read_drill
from swarmdrill._internal.request.stacks.substitutes import SSH_PORT


class StackDrill(LoadedDrill):
    is_generated = True


class SwarmCopyDrill(LoadedDrill):
    is_generated = True

    @property
    def has_other_services(self) -> bool:
        return True


def build_swarm_copy_drill(excluded: Sequence[str]) -> SwarmCopyDrill:
    """Return the built-in drill, to run beside the services of a restored swarm."""
    drill = read_built_in_drill()
    return SwarmCopyDrill(drill.file, drill.spec.model_copy(update={"data": Data(exclude=[*excluded])}))


def build_stack_drill(
    stack_file: Path, http_ports: Sequence[int], template: Path, excluded: Sequence[str] = ()
) -> StackDrill:
    """Return the `template` drill for this stack, with a probe for each port. Raises UsageProblem."""
    stack = read_compose(stack_file, process_environment())
    ports = _select_ports(stack, http_ports)
    urls = [f"http://{{node}}:{port}/" for port in ports]
    document = {
        **yaml.safe_load(template.read_text(encoding="utf-8")),
        "stack": str(stack_file.resolve()),
        "probes": [{"name": url, "http": url} for url in urls],
        "data": {"exclude": [*excluded]},
    }
    with TemporaryDirectory() as directory:
        file = Path(directory, "drill.yaml")
        file.write_text(yaml.safe_dump(document), encoding="utf-8")
        loaded = read_drill(file)
    positions = dict.fromkeys(loaded.file.positions, (1, 1))
    for number, port in enumerate(ports):
        key_path = ("services", stack.tcp_ports_by_number[port].service, "ports")
        positions["probes", number, "http"] = stack.file.positions.get(key_path, (1, 1))
    return StackDrill(replace(loaded.file, path=stack_file.resolve(), positions=positions), loaded.spec)


def _select_ports(stack: ComposeFile, requested: Sequence[int]) -> Sequence[int]:
    usable = stack.tcp_ports_by_number.keys() - {0, SSH_PORT}  # Docker picks port 0; a node has its own SSH server
    published = [port.first for port in stack.ports() if not port.udp and port.first in usable]
    if not published:
        problem = message(
            "No service publishes a TCP port that the rehearsal can send HTTP requests to. In a copy of this file, "
            "publish a web server's port, or add such a service (docs/upgrade.md#choose-the-workload). Or rehearse "
            "with --from-backup. To check only the known risks, omit --from."
        )
        raise stack.file.error_at(("services",), problem)
    for port in (each for each in requested if each not in usable):
        error = message("{option} {word}: choose {choices:,}", option="--http-port", word=port, choices=published)
        raise UsageProblem(error)
    return requested or published
