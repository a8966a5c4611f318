"""One machine of the lab: its shell, its Docker Engine and service, its files."""

import shlex
import time
from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill.backup.layout import DATA_ROOT, NAME
from swarmdrill.base import trace
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.judge.engine_log import ENDED as ENDED  # noqa: PLC0414
from swarmdrill.machines import docker_unit
from swarmdrill.machines.plan import Node
from swarmdrill.machines.ssh import Completed, Remote
from swarmdrill.swarm.engine import Engine
from swarmdrill.swarm.shell import COMMAND_SECONDS, CommandFailed, Shell

ENGINE_LOG = "/var/log/docker.log"
# What the engine said that was there before this one; positions count from its beginning.
EARLIER_LOG = f"{ENGINE_LOG}.1"

_TELL_ENDED = f"echo '{ENDED}' >> {ENGINE_LOG}"

# After systemd has given up on a stop, until it has said so.
ANSWER_SECONDS = 10
# An engine that starts loads what it knows of containers and networks; beside ten labs that took more than a minute.
START_SECONDS = 180

# The `why` of commands that stop or start an engine. The code that times a restart recognises them by it.
STOPS = said("stop the docker service")
STARTS = said("start the docker service")

BOTH_LOGS = f"cat {EARLIER_LOG} {ENGINE_LOG} 2>/dev/null"
# A shell word for the data root. A lab that an earlier release left running lacks the command.
FIND_DATA_ROOT = f'"$(data-root 2>/dev/null || echo {DATA_ROOT})"'


class Taken(StrEnum):
    """What a scenario can take from a machine. The machine need not vouch for it until it is given back."""

    ENGINE = said("its engine")
    POWER = said("its power")
    DISK = said("room on its disk")
    CLOCK = said("the right time")


@dataclass(frozen=True, eq=False)
class Machine:
    """A machine by its plan, its shell and its engine. Commands run as root.

    It is known by its name: seen at another address (`Cluster.at`), it is the same machine. `taken` is what the
    scenario has taken from it and not given back; code that takes or gives back something records it there.
    """

    node: Node
    shell: Shell
    engine: Engine
    taken: set[Taken] = field(default_factory=set)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Machine) and self.name == other.name

    def __hash__(self) -> int:
        return hash(self.name)

    @property
    def name(self) -> str:
        return self.node.name

    @property
    def address(self) -> str:
        """IPv4 address on the lab's network."""
        return self.node.address

    @property
    def remote(self) -> Remote:
        """The connection that its shell and its engine use."""
        return self.shell.remote

    def run(
        self,
        command: str,
        *,
        why: Message = UNSAID,
        check: bool = True,
        timeout: float = COMMAND_SECONDS,
        stdin: str = "",
    ) -> Completed:
        """Run a shell command line, as `Shell.run` does."""
        return self.shell.run(command, why=why, check=check, timeout=timeout, stdin=stdin)

    def data_root(self) -> str:
        """Ask for the engine's data root, which a user's step may have moved. Docker need not be running.

        The path needs no shell quoting. Raises LabBroken if it would, or if the machine cannot be reached.
        """
        path = self.shell.quietly(f"echo {FIND_DATA_ROOT}").strip()
        if not path.startswith("/") or shlex.quote(path) != path:
            raise LabBroken(said("{machine}: unsupported data root {path!r}", machine=self.name, path=path))
        return path

    def swarm_dir(self) -> str:
        """Ask for the state directory, as `data_root` does."""
        return f"{self.data_root()}/{NAME}"

    def with_data_root(self, text: str) -> str:
        """Adapt a command that is written for the default data root to this machine."""
        return text.replace(DATA_ROOT, self.data_root())

    def stop_docker(self) -> None:
        """Stop Docker and wait until it has exited. docker.socket is stopped too, or any client would restart it.

        Raises CommandFailed if dockerd outlives its unit's stop timeout, which systemctl reports as success.
        """
        self.taken.add(Taken.ENGINE)
        seconds = docker_unit.stop_seconds() + ANSWER_SECONDS
        stop = "systemctl stop docker.socket docker && ! pgrep -x dockerd"
        done = self.run(stop, why=STOPS, check=False, timeout=seconds)
        if done.exit_status != 0:
            raise CommandFailed(
                said(
                    "{machine}: Docker did not stop (exit status {status} from: {command})\n{output}",
                    machine=self.name,
                    status=done.exit_status,
                    command=self.shell.pasteable(stop),
                    output=(done.stderr + done.stdout).strip(),
                )
            )

    def start_docker(self) -> None:
        """Start the docker service; returns when the engine is ready, has failed, or after 20 s where no manager leads.

        An engine that fails on the state that it finds says so in its log, where the caller can read it. Raises
        CommandFailed when the engine was not even started: systemctl alone gives status 1 in both cases.
        """
        self.taken.discard(Taken.ENGINE)
        start = "systemctl start docker || systemctl is-failed --quiet docker"
        self.run(start, why=STARTS, timeout=START_SECONDS)

    def wipe_engine(self) -> None:
        """Make the engine anew, as one that was never used, and start it: it keeps its images and nothing else."""
        self.tell_ended()
        self.taken.discard(Taken.ENGINE)
        self.run("wipe-engine", why=said("wipe the engine's state"))

    def send(self, path: str, to: "Machine") -> None:
        """Replace `path` on machine `to` by this machine's file or directory of that path.

        The content does not pass through the trace: a state directory holds keys.
        """
        started = time.monotonic()
        archive = self.shell.quietly(f"tar --create --sparse --gzip --file=- {path} | base64")
        to.shell.quietly(f"rm -rf {path} && base64 --decode | tar --extract --gzip --file=- --directory=/", archive)
        trace.command_finished(
            self.name,
            f"send {path} to {to.name}",
            exit_status=0,
            stdout=f"{len(archive)} characters of archive, not shown",
            stderr="",
            duration=time.monotonic() - started,
        )

    def tell_ended(self) -> None:
        """Say in the engine's log that it ends without a word, or has, and that the scenario did that."""
        self.run(_TELL_ENDED, why=said("mark the stop as deliberate in the engine log"))

    def engine_log_position(self) -> int:
        """Where the engine's log ends now, in bytes, to ask for what follows later."""
        with trace.polling():
            return int(self.run(f"{BOTH_LOGS} | wc -c", why=said("mark the engine log")).stdout)

    def engine_log(self, since: int) -> str:
        """The engine's log from byte `since` on."""
        with trace.polling():
            return self.run(f"{BOTH_LOGS} | tail -c +{since + 1}", why=said("read the engine log"), check=False).stdout

    def saved_log(self) -> str:
        """All of the engine's log, for `keep_log`."""
        return self.shell.quietly(BOTH_LOGS + " || true")

    def keep_log(self, text: str) -> None:
        """Have `text` as what the engine said before it was replaced."""
        self.shell.quietly(f"cat > {EARLIER_LOG}", text)
