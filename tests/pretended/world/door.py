"""The one door to a pretended engine, as `swarm.engine.Engine` is to a real one; and python-on-whales behind it."""

import shlex
from collections.abc import Callable, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, TypeVar

from pretended.world.docker import client, membership, networks, nodes, objects, prepared, services, settings, stacks
from pretended.world.world import World
from swarmdrill.base.messages import UNSAID, Message
from swarmdrill.base.waiting import Condition, wait_until
from swarmdrill.machines.ssh import CommandTimeout
from swarmdrill.swarm.api.lists import Filters, Listed
from swarmdrill.swarm.engine import CALL_SECONDS, NOTHING, TYPED_SECONDS
from swarmdrill.swarm.replies import EngineSilent, Reply, late, reply

T = TypeVar("T")
# Who answers: each module makes its commands known as it is imported.
ANSWERING = (membership, networks, nodes, objects, prepared, services, settings, stacks)
NOBODY = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?"
NOBODY_THERE = 'error during connect: Get "http://engine.sock/v1.45/info": EOF'


class Door:
    """Every call to the engine of one machine: what the world answers, told apart by the real `replies.reply`."""

    def __init__(self, world: World, name: str) -> None:
        self.name = name
        self._world = world

    def docker(self, *words: str, why: Message = UNSAID, timeout: float = CALL_SECONDS, recorded: bool = True) -> Reply:
        """As the real one's."""
        return self._ask(words, NOBODY_THERE, timeout)

    def listed(
        self, what: Listed, filters: Filters = NOTHING, *, why: Message = UNSAID, timeout: float = CALL_SECONDS
    ) -> Reply:
        """As the real one's: the world answers the client's command, of all objects where that names each."""
        wanted = [(name, [each] if isinstance(each, str) else each) for name, each in filters.items()]
        options = [word for name, several in wanted for each in several for word in ("--filter", f"{name}={each}")]
        words = what.command.partition(" $(")[0].split()
        return self._ask([*words, *options, "--format", "{{json .}}"], NOBODY_THERE, timeout)

    def typed(self, line: str, *, why: Message = UNSAID, timeout: float = TYPED_SECONDS, stdin: str = "") -> Reply:
        """As the real one's."""
        return self._ask(shlex.split(line), NOBODY, timeout, stdin)

    def type_often(self, count: int, line: str, *, why: Message = UNSAID, timeout: float = TYPED_SECONDS) -> Reply:
        """As the real one's."""
        for number in range(1, count + 1):
            last = self.typed(line.replace("$n", str(number)), timeout=timeout)
            if not last.done:
                break
        return last

    def type_until(self, file: str, line: str, *, why: Message = UNSAID) -> None:
        """As the real one's."""
        self._world.loads[file] = self.name, line, 1

    def ask(self, question: Callable[[Any], T], *, why: Message = UNSAID, timeout: float = CALL_SECONDS) -> T:
        """As the real one's."""
        return question(whales(lambda *words: self._ask(words, NOBODY_THERE, timeout).or_raise().strip()))

    def wait(self, what: Message, condition: Condition[T], *, seconds: float) -> T:
        """As the real one's."""
        return wait_until(what, condition, timeout=seconds, clock=self._world.pace)

    def close(self) -> None:
        """As the real one's."""

    def end(self) -> None:
        """As the real one's."""

    def _ask(self, words: Sequence[str], nobody: str, timeout: float, stdin: str = "") -> Reply:
        line = shlex.join(words)
        try:
            return self._answered(words, line, nobody, timeout, stdin)
        except CommandTimeout:
            raise EngineSilent(self.name, line, late(timeout)) from None

    def _answered(self, words: Sequence[str], line: str, nobody: str, timeout: float, stdin: str) -> Reply:
        with self._world.at(self.name, line, timeout) as daemon:
            if not daemon.runs:
                return reply(self.name, line, 1, "", nobody, 0.1, limit=timeout)
            try:
                return reply(
                    self.name, line, 0, client.answer(self._world, daemon, words, stdin), "", 0.1, limit=timeout
                )
            except client.Refused as problem:
                return reply(self.name, line, 1, "", f"Error response from daemon: {problem}", 0.1, limit=timeout)


def whales(run: Callable[..., str]) -> SimpleNamespace:
    """A client with the verbs of python-on-whales that the harness uses; each is one docker command."""

    def options(**given: object) -> list[str]:
        return [word for name, value in given.items() if value for word in (f"--{name.replace('_', '-')}", str(value))]

    def create(kind: str) -> SimpleNamespace:
        return SimpleNamespace(
            create=lambda name, path: run(kind, "create", name, str(path)), remove=lambda name: run(kind, "rm", name)
        )

    def join(manager: str, *, advertise_address: str, token: str) -> None:
        run("swarm", "join", "--advertise-addr", advertise_address, "--token", token, manager)

    def deploy(name: str, files: Sequence[str | Path], resolve_image: str) -> None:
        run("stack", "deploy", "--compose-file", str(files[0]), name)

    return SimpleNamespace(
        config=create("config"),
        secret=create("secret"),
        network=SimpleNamespace(
            create=lambda name, driver, subnet=None, attachable=False: run(
                "network", "create", *options(subnet=subnet), *(["--attachable"] if attachable else []), name
            ),
            remove=lambda name: run("network", "rm", name),
        ),
        service=SimpleNamespace(remove=lambda name: run("service", "rm", name)),
        stack=SimpleNamespace(deploy=deploy, remove=lambda name: run("stack", "rm", name)),
        swarm=SimpleNamespace(
            init=lambda advertise_address: run("swarm", "init", "--advertise-addr", advertise_address),
            join=join,
            join_token=lambda role, rotate=False: run(
                "swarm", "join-token", "--quiet", *(["--rotate"] if rotate else []), role
            ),
        ),
        version=lambda: SimpleNamespace(server=SimpleNamespace(version=run("version"))),
        volume=SimpleNamespace(
            create=lambda name: run("volume", "create", name), remove=lambda name: run("volume", "rm", name)
        ),
    )
