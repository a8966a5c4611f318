"""Check a drill's `deploy` steps without a lab, and advise them where placeholders would leave a rebuild unproven."""

from collections.abc import Iterator, Sequence
from ipaddress import IPv4Network

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.host.tools import parse_version
from swarmdrill._internal.lab.machines.build.releases import find_release
from swarmdrill._internal.lab.machines.isolation import Destination
from swarmdrill._internal.request import repository
from swarmdrill._internal.request.deployment import PortAnswer
from swarmdrill._internal.request.disaster_traits import StateImpact, traits_of
from swarmdrill._internal.request.drill_file import Disaster, LoadedDrill
from swarmdrill._internal.request.stacks.file_servers import FILE_SERVER_PORTS
from swarmdrill._internal.request.stacks.resolved import FIRST_WITH_STACK_CONFIG

WAITS_FOR_LAB = message(
    "The stacks, their data and their probes are known only once the deploy steps have run. A run first executes them "
    "in a lab of its own, and then checks the rest of the drill."
)


def find_deploy_errors(drill: LoadedDrill, engine: str, *, use_stand_ins: bool) -> Iterator[Message]:
    """Yield each setting with which the steps could reach production, or which the lab cannot combine with them."""
    lab = drill.spec.lab
    if not lab.is_isolated:
        text = message(
            "A deploy command is written to change production, so its lab is never open. Remove network: open and "
            "--network=open, and add each test server to lab.allow."
        )
        yield drill.file.error_at(("lab", "network"), text).message
    for number, entry in enumerate(lab.allow):
        if _may_reach_unnamed_file_server(Destination.parse(entry)):
            text = message(
                "The deploy steps could mount any file server in {entry}. Name each host, or add the port that they "
                "need, as in {block}:443.",
                entry=entry,
                block=entry.partition(":")[0],
            )
            yield drill.file.error_at(("lab", "allow", number), text).message
    if use_stand_ins:
        text = message("Deploy steps need the real images. Remove lab.stand_in and --stand-in, or use `stacks`.")
        yield drill.file.error_at(("deploy",), text).message
    release = find_release(engine)
    if parse_version(release.version) < FIRST_WITH_STACK_CONFIG:
        text = message(
            "The client of Docker {version} cannot show the lab what it deploys. Use Docker 23 or later, or `stacks`.",
            version=release.version,
        )
        yield drill.file.error_at(("deploy",), text).message


def _may_reach_unnamed_file_server(entry: Destination) -> bool:
    is_block = not entry.is_hostname and IPv4Network(entry.host).num_addresses > 1
    return is_block and (not entry.port or entry.port in FILE_SERVER_PORTS)


def find_deploy_warnings(drill: LoadedDrill) -> Iterator[Message]:
    spec = drill.spec
    if not spec.carry and not repository.list_tracked_files(drill.directory):
        yield message(
            "Git tracks no file here, so the machines get only the scripts that the steps name. For the whole "
            "directory, add: {line}",
            line="carry: [.]",
        )
    ports = spec.deployment.ports if spec.deployment else {}
    if silent := [str(port) for port, answer in ports.items() if answer is PortAnswer.SILENT]:
        yield message(
            "These published ports did not answer, so only your own probes check them: {ports:,}", ports=silent
        )


def warn_of_replaced_placeholders(drill: LoadedDrill, variables: Sequence[str]) -> Iterator[Message]:
    """Name the made-up values that a rebuild has to create again. `variables` are those that have placeholders."""
    spec = drill.spec
    disasters = [name for name in spec.disaster_names if traits_of(name).state is StateImpact.DESTROYED]
    if spec.judge.ids == "same" or not disasters:
        return
    names = [*variables, *(file for file in spec.external.files if not drill.resolve_path(file).is_file())]
    if disasters != [Disaster.STACK_REMOVED]:  # which leaves the external objects
        names += [*spec.external.secrets, *spec.external.configs]
    if names:
        text = message(
            "The lab makes up {names:,}. If the restore creates them from your real values, they will not be proven. "
            "Put your own deploy command under `deploy` instead: docs/deploy.md",
            names=names,
        )
        yield drill.file.error_at(("external",), text).message
