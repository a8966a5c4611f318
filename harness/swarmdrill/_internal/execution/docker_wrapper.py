"""Put the script `docker-wrapper` on the machines while a step runs, and answer its questions.

The host asks over ssh, so no route out of the lab opens, and nothing listens on a machine.
"""

import shlex
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import copy_context
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

_SCRIPT = Path(__file__).with_name("docker-wrapper")
_REMOVE = "grep -ls execution.docker_wrapper /usr/local/*bin/docker | xargs -r rm"
# Only root has sbin in its PATH, so that serves only if the user's own client is in bin.
_INSTALL = f"""{_REMOVE}
real=$(command -v docker) || exit 0
file=/usr/local/bin/docker; [ ! -e $file ] || file=/usr/local/sbin/docker
sed "s|@REAL@|$real|" > $file.new && chmod 755 $file.new && mv $file.new $file && echo $file"""
# Prints the directory of a question, and ends early if the wrapper is gone.
_WAIT = """for _ in $(seq 100); do
    [ -e {wrapper} ] || break
    for question in /dev/shm/swarmdrill-docker.*/question; do
        [ ! -e $question ] || [ -e ${{question%/*}}/answer ] || {{ echo ${{question%/*}}; exit; }}
    done
    sleep 0.2
done"""
_SETUP_SECONDS = 60
_RETRY_SECONDS = 1


@dataclass(frozen=True)
class Question:
    """A command that waits on `machine`: the deployment of the stack `name`, or else one that may name an image."""

    machine: Machine
    name: str
    text: str = field(repr=False)  # what `docker stack config` prints, or the command's words, each ended by a NUL
    environment: dict[str, str] = field(repr=False)


@contextmanager
def wrapping_docker(
    cluster: Cluster,
    machines: Sequence[Machine],
    answer: Callable[[Question], str],
    *,
    supplies_images: bool,
    may_skip: bool = False,
) -> Iterator[None]:
    """Answer the wrapper on each machine that can be reached. At the end, raise the first error of `answer`.

    A stack is deployed as `answer` returns it, and not at all after an error, which the step may well ignore.
    Raises LabBroken if the wrapper cannot be installed, unless `may_skip` allows for a fault such as a full disk.
    """
    script = _SCRIPT.read_text(encoding="utf-8").replace("@SUPPLIES_IMAGES@", "yes" if supplies_images else "")
    has_ended, lock, errors = threading.Event(), threading.Lock(), list[Exception]()

    def answer_once(question: Question) -> str:
        with lock:
            try:
                return answer(question)
            except Exception as error:  # raised when the block ends; the waiting wrapper needs an answer first
                errors.append(error)
                return ""

    def listen(machine: Machine, wrapper: str) -> None:
        while not has_ended.is_set():
            try:
                _answer_next(machine, wrapper, answer_once)
            except LabBroken:  # a step may reboot the machine
                has_ended.wait(_RETRY_SECONDS)

    def run_if_possible(machine: Machine, command: str, stdin: str = "") -> str:
        # A fault or an earlier step may have shut the machine down, which other checks report.
        with suppress(LabBroken if may_skip else MachineUnreachable):
            return machine.shell.quietly(command, stdin, timeout=_SETUP_SECONDS).strip()
        return ""

    wrappers = cluster.on_each(lambda machine: run_if_possible(machine, _INSTALL, script), machines)
    wrapped = [machine for machine in machines if wrappers[machine.name]]
    for machine in wrapped:
        arguments = (listen, machine, wrappers[machine.name])
        threading.Thread(target=copy_context().run, args=arguments, daemon=True).start()
    try:
        yield
    finally:
        has_ended.set()
    cluster.on_each(lambda machine: run_if_possible(machine, _REMOVE), wrapped)
    if errors:
        raise errors[0]


def _answer_next(machine: Machine, wrapper: str, answer: Callable[[Question], str]) -> None:
    """Wait some seconds for a question, and answer it. Raises LabBroken."""
    directory = machine.shell.quietly(_WAIT.format(wrapper=wrapper)).strip()
    if not directory:
        return
    go_there = f"cd {shlex.quote(directory)}"
    name, _, text = machine.shell.quietly(f"{go_there} && cat question text").partition("\n")
    entries = machine.shell.quietly(f"{go_there} && cat environment").split("\0") if name else []
    environment = dict(entry.partition("=")[::2] for entry in entries)
    reply = answer(Question(machine, name, text, environment))
    machine.shell.quietly(f"{go_there} && cat > new && chmod 644 new && mv new answer", reply)
