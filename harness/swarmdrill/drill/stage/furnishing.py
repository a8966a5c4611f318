"""The machines as a user's procedure finds them: with its files, each other's names, and a client with keys to all."""

import io
import os
import shlex
import tarfile
from base64 import b64encode
from collections.abc import Mapping, Sequence
from pathlib import Path, PurePosixPath

from swarmdrill.base import trace
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import Drill, ReadDrill
from swarmdrill.drill.stage.background import WATCHERS, install, start_watcher
from swarmdrill.drill.stage.cast import Cast
from swarmdrill.drill.stage.steps import DIRECTORY, run_line
from swarmdrill.swarm import clock
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload.stack import as_option

# Where the client has the compose files, each at the path that it has on this host, so that they find each other.
FILES = "/opt/stacks"
LOAD_SECONDS = 300
DEPLOY_SECONDS = 120
_UNPACK = "base64 --decode | tar --extract --no-same-owner --directory="
_SSH = """Host *
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel ERROR
"""


def furnish(drill: ReadDrill, cast: Cast, machines: Sequence[Machine], *, images: bool = True) -> None:
    """Lay the procedure's files on these machines, load its images there, and let each find the others by name.

    Called again for machines that stand for others, without `images` where they have them. Raises CommandFailed.
    """
    with trace.phase("prepare {machines:,} for the procedure", machines=machines):
        carried = _packed([(drill.path(each), _name_there(each)) for each in drill.drill.carry])
        hosts = "".join(f"{machine.address} {machine.name}\\n" for machine in cast.everybody)

        def prepare(machine: Machine) -> None:
            install(machine)
            if cast.cluster.hypervisor.there:
                # Watchers tell times by it, and it stood still while the machine's golden state was kept.
                clock.set_right(machine)
            machine.shell.quietly(f"mkdir -p {DIRECTORY}; {_UNPACK}{DIRECTORY}", carried)
            if machine == cast.client:
                return
            for watcher in WATCHERS:
                start_watcher(machine, watcher)
            for image in drill.drill.images if images else ():
                words = ("load", "--quiet", "--input", str(drill.path(image)))
                reply = machine.engine.docker(*words, why=said("an image of the user's"), timeout=LOAD_SECONDS)
                if not reply.done:
                    raise UsageProblem(said("{file} cannot be loaded: {why}", file=image, why=reply.text))

        cast.cluster.on_each(prepare, machines)
        cast.cluster.on_each(
            lambda machine: machine.shell.quietly(
                f"sed -i '/ # lab$/d' /etc/hosts; printf '{hosts}' | sed 's/$/ # lab/' >> /etc/hosts"
            ),
            cast.everybody,
        )
        _equip(cast)


def _name_there(named: str) -> str:
    """Where a file lies below /opt/procedure: as it is named, or by its last name where that leads elsewhere."""
    path = PurePosixPath(os.path.normpath(named))
    return path.name if path.is_absolute() or ".." in path.parts else str(path)


def _equip(cast: Cast) -> None:
    """Give the client a key to all machines, and an inventory for Ansible."""
    inventory = _inventory({"managers": cast.cluster.managers, "workers": cast.cluster.workers})
    key = cast.cluster.lab.private_key.read_text(encoding="ascii")
    for path, text, mode in (
        ("/root/.ssh/id_ed25519", key, "600"),
        ("/root/.ssh/config", _SSH, "600"),
        ("/etc/ansible/hosts", inventory, "644"),
    ):
        cast.client.shell.quietly(f"mkdir -p $(dirname {path}); cat > {path}; chmod {mode} {path}", text)


def _inventory(groups: Mapping[str, Sequence[Machine]]) -> str:
    """Ansible's, as INI."""
    lines = []
    for name, machines in groups.items():
        lines += [f"[{name}]", *(f"{each.name} ansible_host={each.address}" for each in machines), ""]
    return "\n".join(lines)


def _whole(path: Path) -> str:
    """The whole path without `..`, but with its links: it is looked for by that name."""
    return os.path.normpath(path.absolute())


def _packed(files: Sequence[tuple[Path, str]]) -> str:
    """A tar of files under other names, in base64; modes and times are kept, owners are root."""

    def of_root(about: tarfile.TarInfo) -> tarfile.TarInfo:
        about.uid = about.gid = 0
        about.uname = about.gname = "root"
        return about

    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as archive:
        for path, name in files:
            archive.add(path, arcname=name.lstrip("/"), filter=of_root)
    return b64encode(packed.getvalue()).decode()


def deploy(drill: Drill, stacks: Mapping[str, ComposeFile], cast: Cast, *, as_host: bool) -> None:
    """Deploy the user's stacks from the client, as a person there would.

    Raises:
        UsageProblem: the engine or its client refuses one, in their words.
    """
    for name, compose in stacks.items():
        with trace.phase("deploy stack {name} from the client", name=name):
            # By the names that they have, also where those are links.
            named = [(path, _whole(path)) for path in dict.fromkeys(compose.named_files())]
            cast.client.shell.quietly(f"mkdir -p {FILES}; {_UNPACK}{FILES}", _packed(named))
            elsewhere = [(path, _whole(path)) for path in compose.absolute_files()]
            cast.client.shell.quietly(f"{_UNPACK}/", _packed(elsewhere))
            file = f"{FILES}{_whole(compose.file.path)}"
            if as_host:
                cast.client.shell.quietly(f"cat > {shlex.quote(file)}", compose.in_host_mode())
            option = shlex.quote(as_option(Path(file)))
            line = f"docker stack deploy --resolve-image never --with-registry-auth --compose-file {option} {name}"
            told = {**drill.variables, "DOCKER_HOST": f"ssh://{cast.cluster.managers[0].name}"}
            ended = run_line(cast.client, line, told, timeout=DEPLOY_SECONDS)
            if ended.status != 0:
                raise UsageProblem(
                    said("stack {name} cannot be deployed: {why}", name=name, why=ended.problem or ended.output.strip())
                )
